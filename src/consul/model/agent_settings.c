#include "consul/model/agent_settings.h"

#include <stdlib.h>

#include "agent_config.h"
#include "consul/model/ports.h"
#include "util/mem.h"
#include "util/str.h"

enum { PORT_MAX = 65535 };

void agent_settings_release(struct agent_settings *settings)
{
	free(settings->ca_file);
	free(settings->cert_file);
	free(settings->key_file);
	free(settings->data_dir);
	free(settings->expect_place);
	strv_release(&settings->missing);
	*settings = (struct agent_settings)AGENT_SETTINGS_INIT;
}

/* -------------------------------------------------------------------------------------------- where */

/* From CONSUL_HTTP_ADDR of the container, which the consul command in it uses. */
struct hint {
	int64_t port; /* of this pod's agent; 0: not known */
	bool https;
	bool on_pod_address;
};

static bool is_loopback(const char *host)
{
	static const char *const names[] = { "localhost", "127.0.0.1", "[::1]", "", NULL };

	return str_is_one_of(host, names);
}

/* "$(POD_IP)", a variable that Kubernetes sets. */
static bool is_pod_address(const struct kube_container *container, const char *host)
{
	for (size_t i = 0; i < container->env_count; i++) {
		const struct kube_env *env = &container->env[i];
		_cleanup_free_ char *reference = xasprintf("$(%s)", env->name);

		if (str_equal(env->field, "status.podIP") && str_equal(host, reference))
			return true;
	}
	return false;
}

/* An address outside the pod belongs to another agent. */
static struct hint hint_of(const struct kube_container *container, const struct agent_command *command)
{
	const char *address = agent_command_variable(command, "CONSUL_HTTP_ADDR");
	const char *ssl = agent_command_variable(command, "CONSUL_HTTP_SSL"), *scheme, *colon;
	_cleanup_free_ char *host = NULL;
	struct hint hint = { 0 };

	if (!address)
		return hint;
	hint.https = str_starts_with(address, "https://") || str_equal(ssl, "true");
	scheme = strstr(address, "://");
	address = scheme ? scheme + 3 : address;
	colon = strrchr(address, ':');
	host = xstrndup(address, colon ? (size_t)(colon - address) : strcspn(address, "/"));
	hint.on_pod_address = is_pod_address(container, host);
	if (!hint.on_pod_address && !is_loopback(host))
		return (struct hint){ 0 };
	if (!colon || str_to_int64(colon + 1, &hint.port) < 0 || hint.port <= 0 || hint.port > PORT_MAX)
		hint.port = hint.https ? PORT_HTTPS : PORT_HTTP;
	return hint;
}

static int64_t port_named(const struct kube_container *container, const char *name)
{
	for (size_t i = 0; i < container->port_count; i++)
		if (str_equal(container->ports[i].name, name))
			return container->ports[i].number;
	return 0;
}

static bool has_port(const struct kube_container *container, int64_t number)
{
	for (size_t i = 0; i < container->port_count; i++)
		if (container->ports[i].number == number)
			return true;
	return false;
}

/* If the configuration does not have the ports: part of it may be in the image, or in a Secret. */
static void guess_ports(const struct kube_container *container, const struct hint *hint,
                        struct agent_settings *settings)
{
	bool is_https_said = settings->https_port != 0;

	if (settings->https_port == 0 && hint->https)
		settings->https_port = hint->port;
	if (settings->https_port == 0 && has_port(container, PORT_HTTPS))
		settings->https_port = PORT_HTTPS;
	if (settings->https_port == 0)
		settings->https_port = port_named(container, "https");
	if (settings->http_port != 0)
		return;
	if (hint->port > 0 && !hint->https)
		settings->http_port = hint->port;
	else if (has_port(container, PORT_HTTP) || settings->https_port == 0 || is_https_said)
		settings->http_port = PORT_HTTP;
	if (!has_port(container, PORT_HTTP) && !hint->port && port_named(container, "http"))
		settings->http_port = port_named(container, "http");
}

static int64_t valid_port(int64_t port)
{
	return port > 0 && port <= PORT_MAX ? port : 0;
}

static void take_ports(const struct kube_container *container, const struct agent_config *config,
                       const struct hint *hint, struct agent_settings *settings)
{
	settings->http_port = config->http_port;
	settings->https_port = config->https_port;
	guess_ports(container, hint, settings);
	settings->http_port = valid_port(settings->http_port);
	settings->https_port = valid_port(settings->https_port);
	settings->prefers_https = hint->https && hint->port == settings->https_port;
}

/* Consul's default is the loopback address. There may be several addresses, and templates. */
static bool is_on_loopback(const char *address)
{
	static const char *const words[] = { "127.", "localhost", "0.0.0.0", "::", "GetAllInterfaces" };

	for (size_t i = 0; address && i < ARRAY_SIZE(words); i++)
		if (strstr(address, words[i]))
			return true;
	return str_is_empty(address);
}

static void take_address(const struct agent_config *config, struct agent_settings *settings)
{
	bool is_https = settings->http_port == 0 || settings->prefers_https;
	const char *address = is_https ? config->https_addr : config->http_addr;

	settings->on_pod_address = !is_on_loopback(address ? address : config->client_addr);
}

/* If only the container knows the environment, it is assumed to be right. */
static void take_cli(const struct agent_command *command, const struct agent_config *config, const struct hint *hint,
                     struct agent_settings *settings)
{
	bool has_address = agent_command_has_variable(command, "CONSUL_HTTP_ADDR");
	int64_t port = settings->prefers_https || settings->http_port == 0 ? settings->https_port : settings->http_port;

	if (!has_address)
		settings->cli_needs_address = settings->on_pod_address || config->http_port < 0 ||
		                              (settings->http_port != 0 && settings->http_port != PORT_HTTP);
	else if (agent_command_variable(command, "CONSUL_HTTP_ADDR"))
		settings->cli_needs_address = hint->port != port || (settings->on_pod_address && !hint->on_pod_address);
	settings->cli_has_certificate = agent_command_has_variable(command, "CONSUL_CLIENT_CERT");
}

/* -------------------------------------------------------------------------------------- one container */

static char *known(char *value)
{
	if (value && agent_command_is_open(value)) {
		free(value);
		return NULL;
	}
	return value;
}

static enum agent_kind kind_of(const struct agent_config *config, bool is_complete)
{
	if (config->server == 1 || (config->dev && config->server != 0))
		return AGENT_SERVER;
	return is_complete ? AGENT_CLIENT : AGENT_UNKNOWN;
}

static void take_config(struct agent_config *config, struct agent_settings *ret)
{
	ret->in_memory = config->dev;
	ret->wants_certificate =
	    config->verify_incoming_https >= 0 ? config->verify_incoming_https == 1 : config->verify_incoming == 1;
	ret->ca_file = known(TAKE(config->ca_file));
	ret->cert_file = known(TAKE(config->cert_file));
	ret->key_file = known(TAKE(config->key_file));
	ret->data_dir = known(TAKE(config->data_dir));
	ret->leave_on_terminate = config->leave_on_terminate;
	ret->expect = config->expect == AGENT_CONFIG_OPEN ? -1 : config->expect;
	ret->expect_place = TAKE(config->expect_place);
	ret->missing = config->missing;
	config->missing = (struct strv)STRV_INIT;
}

static void read_container(const struct agent_source *source, const struct kube_container *container,
                           struct agent_settings *ret)
{
	const struct agent_volumes where = { .container = container,
		                             .volumes = source->volumes,
		                             .volume_count = source->volume_count,
		                             .config_maps = source->config_maps };
	_cleanup_agent_command_ struct agent_command command = AGENT_COMMAND_INIT;
	_cleanup_agent_config_ struct agent_config config = AGENT_CONFIG_INIT;
	struct hint hint;
	bool is_complete;

	agent_command_read(container, source->config_maps, &command);
	hint = hint_of(container, &command);
	if (command.start == AGENT_START_KNOWN)
		agent_config_read(&where, &command, &config);
	for (size_t i = 0; i < command.missing.count; i++)
		strv_add_once(&config.missing, command.missing.items[i]);
	is_complete = command.start == AGENT_START_KNOWN && !config.hidden && config.missing.count == 0;
	ret->container = container;
	ret->kind = command.start == AGENT_START_NONE ? AGENT_NONE : kind_of(&config, is_complete);
	ret->is_agent = command.start == AGENT_START_KNOWN;
	take_ports(container, &config, &hint, ret);
	take_address(&config, ret);
	take_cli(&command, &config, &hint, ret);
	take_config(&config, ret);
}

/* ------------------------------------------------------------------------------------- all containers */

/* How certain it is that this container runs the server. */
static int rank_of(const struct agent_source *source, const struct agent_settings *settings)
{
	static const int ranks[] = { [AGENT_NONE] = 0, [AGENT_CLIENT] = 1, [AGENT_UNKNOWN] = 2, [AGENT_SERVER] = 3 };
	int rank = 4 * ranks[settings->kind];

	if (source->default_container && str_equal(settings->container->name, source->default_container))
		rank += 2;
	if (str_equal(settings->container->name, "consul"))
		rank += 1;
	return rank;
}

/* The container with the highest rank. If two have it, it is not known which one runs the agent. */
void agent_settings_read(const struct agent_source *source, struct agent_settings *ret)
{
	int highest = -1;
	bool is_alone = false;

	for (size_t i = 0; i < source->container_count; i++) {
		_cleanup_agent_settings_ struct agent_settings settings = AGENT_SETTINGS_INIT;
		int rank;

		read_container(source, &source->containers[i], &settings);
		rank = rank_of(source, &settings);
		is_alone = rank > highest || (is_alone && rank < highest);
		if (rank <= highest)
			continue;
		highest = rank;
		agent_settings_release(ret);
		*ret = settings;
		settings = (struct agent_settings)AGENT_SETTINGS_INIT;
	}
	if (!is_alone)
		ret->container = NULL;
}

void agent_settings_of_set(const struct kube_statefulset *set, const cJSON *config_maps, struct agent_settings *ret)
{
	const struct agent_source source = { .containers = set->containers,
		                             .container_count = set->container_count,
		                             .volumes = set->volumes,
		                             .volume_count = set->volume_count,
		                             .config_maps = config_maps };

	agent_settings_read(&source, ret);
}

void agent_settings_of_pod(const struct kube_pod *pod, const cJSON *config_maps, struct agent_settings *ret)
{
	const struct agent_source source = { .containers = pod->containers,
		                             .container_count = pod->container_count,
		                             .volumes = pod->volumes,
		                             .volume_count = pod->volume_count,
		                             .default_container = pod->default_container,
		                             .config_maps = config_maps };

	agent_settings_read(&source, ret);
}

struct agent_endpoint agent_endpoint_of(const struct agent_settings *agent)
{
	bool https = agent->https_port > 0 && (agent->http_port == 0 || agent->prefers_https);
	int64_t port = https ? agent->https_port : agent->http_port;

	return (struct agent_endpoint){ .port = (uint16_t)(port > 0 ? port : PORT_HTTP), .https = https };
}

struct agent_endpoint agent_certificate_endpoint_of(const struct agent_settings *agent)
{
	if (agent->https_port > 0)
		return (struct agent_endpoint){ .port = (uint16_t)agent->https_port, .https = true };
	return agent_endpoint_of(agent);
}

/* TLS is not verified: both ends are in the pod. */
static void add_address(const struct agent_settings *agent, const char *pod_ip, struct strv *ret)
{
	struct agent_endpoint endpoint = agent_endpoint_of(agent);
	const char *host = agent->on_pod_address && pod_ip ? pod_ip : "127.0.0.1";
	bool has_colons = strchr(host, ':') != NULL;

	strv_addf(ret, "CONSUL_HTTP_ADDR=%s%s%s:%u", has_colons ? "[" : "", host, has_colons ? "]" : "",
	          (unsigned int)endpoint.port);
	strv_addf(ret, "CONSUL_HTTP_SSL=%s", endpoint.https ? "true" : "false");
	if (endpoint.https)
		strv_add(ret, "CONSUL_HTTP_SSL_VERIFY=false");
}

void agent_cli_environment(const struct agent_settings *agent, const char *pod_ip, struct strv *ret)
{
	if (agent->cli_needs_address)
		add_address(agent, pod_ip, ret);
	if (!agent_endpoint_of(agent).https || !agent->wants_certificate || agent->cli_has_certificate ||
	    !agent->cert_file || !agent->key_file)
		return;
	strv_addf(ret, "CONSUL_CLIENT_CERT=%s", agent->cert_file);
	strv_addf(ret, "CONSUL_CLIENT_KEY=%s", agent->key_file);
}
