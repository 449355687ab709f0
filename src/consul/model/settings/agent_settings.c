/*
 * This file reads an agent's configuration in the same order as Consul, where a later value overrides an earlier one.
 * Files come first (-config-dir, -config-file, CONSUL_LOCAL_CONFIG), then the other flags, and then -hcl.
 *
 * Sources: Consul's agent configuration reference; agent/config/builder.go and flags.go.
 */
#include "consul/model/settings/agent_settings.h"

#include <stdlib.h>

#include "consul/model/settings/agent_command.h"
#include "consul/model/ports.h"
#include "util/hcl.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* This value stands for a number that is known only at run time, such as "$(echo $peers | wc -w)". */
#define AGENT_CONFIG_OPEN INT64_MIN

/*
 * This struct holds the merged configuration. Unset values are -1 or NULL, except that unset ports, expect and mesh are
 * 0. The struct owns its strings, which may contain unexpanded variables (agent_command_is_open).
 */
struct agent_config {
	int64_t server;
	bool dev;
	int64_t http_port; /* -1 if disabled. */
	int64_t https_port;
	char *client_addr;
	char *http_addr; /* addresses.http */
	char *https_addr;
	int64_t verify_incoming;
	int64_t verify_incoming_https;
	char *ca_file;
	char *cert_file;
	char *key_file;
	char *data_dir;
	int64_t expect;     /* bootstrap_expect, or 1 if only the setting "bootstrap" is enabled. */
	char *expect_place; /* "-bootstrap-expect=3", "server.json in configmap/registry" */
	int64_t mesh;
	struct setting_list *all; /* The result of agent_settings_list, or NULL if it is not needed. Borrowed. */

	struct strv missing; /* The ConfigMaps that may contain more configuration but were not read. */
	bool hidden;         /* There may be more configuration in the image, a Secret or a script. */
};

#define AGENT_CONFIG_INIT                                                                                              \
	{                                                                                                              \
		.server = -1, .verify_incoming = -1, .verify_incoming_https = -1                                       \
	}

/* Bitnami's image stores its data in this directory. Earlier versions of the image use a subdirectory. */
#define BITNAMI_DATA_DIR "/bitnami/consul"

/* This configuration directory is empty in the official image, so the image adds no unknown settings there. */
#define OFFICIAL_CONFIG_DIR "/consul/config"

enum { PORT_MAX = 65535 };

#define LOCAL_CONFIG "CONSUL_LOCAL_CONFIG"

static void agent_config_release(struct agent_config *config)
{
	free(config->client_addr);
	free(config->http_addr);
	free(config->https_addr);
	free(config->ca_file);
	free(config->cert_file);
	free(config->key_file);
	free(config->data_dir);
	free(config->expect_place);
	strv_release(&config->missing);
	*config = (struct agent_config)AGENT_CONFIG_INIT;
}

/* ------------------------------------------------------------------------------------ one configuration */

/*
 * Returns the setting at a dot-separated path. Like Consul, it treats a list of one object as that object, because
 * parsing HCL produces such lists.
 */
static const cJSON *find(const cJSON *config, const char *path)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;

	strv_split(&keys, path, '.');
	for (size_t i = 0; i < keys.count && config; i++) {
		if (cJSON_IsArray(config) && cJSON_GetArraySize(config) == 1)
			config = config->child;
		config = json_get(config, keys.items[i]);
	}
	return config;
}

static void take_text(const cJSON *config, const char *path, char **target)
{
	const cJSON *value = find(config, path);

	if (cJSON_IsString(value))
		replace_string(target, xstrdup(value->valuestring));
}

/* Reads a boolean setting. Like Consul, it also accepts the string "true" and the number 1. */
static void take_bool(const cJSON *config, const char *path, int64_t *target)
{
	const cJSON *value = find(config, path);

	if (cJSON_IsBool(value))
		*target = cJSON_IsTrue(value);
	else if (cJSON_IsNumber(value))
		*target = value->valuedouble != 0;
	else if (cJSON_IsString(value) && !agent_command_is_open(value->valuestring))
		*target = str_equal_nocase(value->valuestring, "true") || str_equal(value->valuestring, "1") ||
		          str_equal_nocase(value->valuestring, "t");
}

static bool take_number(const cJSON *config, const char *path, int64_t *target)
{
	const cJSON *value = find(config, path);

	if (cJSON_IsNumber(value)) {
		*target = (int64_t)value->valuedouble;
		return true;
	}
	if (!cJSON_IsString(value))
		return false;
	if (agent_command_is_open(value->valuestring)) {
		*target = AGENT_CONFIG_OPEN;
		return true;
	}
	return str_to_int64(value->valuestring, target) == 0;
}

/*
 * Reads bootstrap_expect. The value 0 counts as not set. If bootstrap_expect is not set, "bootstrap": true counts as
 * the value 1.
 */
static void take_expect(const cJSON *config, const char *place, struct agent_config *ret)
{
	int64_t expect = 0, alone = 0;

	take_number(config, "bootstrap_expect", &expect);
	take_bool(config, "bootstrap", &alone);
	if (expect == 0 && alone != 1)
		return;
	ret->expect = expect != 0 ? expect : 1;
	replace_string(&ret->expect_place, xstrdup(place));
}

static void take_config(const cJSON *config, const char *place, struct agent_config *ret)
{
	take_bool(config, "server", &ret->server);
	take_number(config, "ports.http", &ret->http_port);
	take_number(config, "ports.https", &ret->https_port);
	take_text(config, "client_addr", &ret->client_addr);
	take_text(config, "addresses.http", &ret->http_addr);
	take_text(config, "addresses.https", &ret->https_addr);
	take_bool(config, "verify_incoming", &ret->verify_incoming);
	take_bool(config, "tls.defaults.verify_incoming", &ret->verify_incoming);
	take_bool(config, "verify_incoming_https", &ret->verify_incoming_https);
	take_bool(config, "tls.https.verify_incoming", &ret->verify_incoming_https);
	take_text(config, "data_dir", &ret->data_dir);
	take_bool(config, "connect.enabled", &ret->mesh);
	for (size_t i = 0; i < 3; i++) {
		static const char *const names[] = { "ca_file", "cert_file", "key_file" };
		static const char *const parents[] = { "", "tls.defaults.", "tls.https." };
		char **const targets[] = { &ret->ca_file, &ret->cert_file, &ret->key_file };

		for (size_t k = 0; k < ARRAY_SIZE(parents); k++) {
			_cleanup_free_ char *path = xasprintf("%s%s", parents[k], names[i]);

			take_text(config, path, targets[i]);
		}
	}
	take_expect(config, place, ret);
}

static void list_settings(const cJSON *config, const char *prefix, const cJSON *source, cJSON *all)
{
	JSON_FOR_EACH (item, config) {
		_cleanup_free_ char *name =
		    item->string ? xasprintf("%s%s%s", prefix, *prefix ? "." : "", item->string) : xstrdup(prefix);

		if (cJSON_IsObject(item) || cJSON_IsObject(item->child)) {
			list_settings(item, name, source, all);
			continue;
		}
		json_set(all, name, cJSON_Duplicate(source, true));
		json_set(json_member(all, name), "value", cJSON_Duplicate(item, true));
	}
}

/* Each level can be one object or a list, because HCL allows several blocks with the same name. */
static void list_entries(const cJSON *json, const char *const *keys, const cJSON *source, cJSON *entries)
{
	cJSON *entry;

	if (cJSON_IsArray(json)) {
		JSON_FOR_EACH (item, json)
			list_entries(item, keys, source, entries);
	} else if (json && *keys) {
		list_entries(json_get(json, *keys), keys + 1, source, entries);
	} else if (json) {
		entry = cJSON_Duplicate(source, true);
		json_set(entry, "value", cJSON_Duplicate(json, true));
		cJSON_AddItemToArray(entries, entry);
	}
}

/* Records that a source was not read. That source may override any setting that has been read so far. */
static void note_unread(struct agent_config *config)
{
	cJSON *settings = config->all ? config->all->settings : NULL, *setting;

	config->hidden = true;
	cJSON_ArrayForEach (setting, settings)
		json_set(setting, "mayBeOverridden", json_bool(true));
}

/* Merges one configuration text into ret. If the text cannot be parsed, the configuration is marked as incomplete. */
static void take_fragment(const char *text, const char *place, const cJSON *source, struct agent_config *ret)
{
	_cleanup_json_secret_ cJSON *config = NULL;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (hcl_parse(text, strlen(text), &config, &unreadable) < 0)
		note_unread(ret);
	else
		take_config(config, place, ret);
	if (!ret->all)
		return;
	list_settings(config, "", source, ret->all->settings);
	list_entries(config, WORDS("config_entries", "bootstrap"), source, ret->all->config_entries);
}

/* -------------------------------------------------------------------------------------------- files */

static char *bitnami_text(const struct agent_volumes *where, const struct agent_command *command)
{
	const char *http = agent_command_variable(command, "CONSUL_HTTP_PORT_NUMBER");
	const char *https = agent_command_variable(command, "CONSUL_HTTPS_PORT_NUMBER");
	const char *address = agent_command_variable(command, "CONSUL_CLIENT_LAN_ADDRESS");
	const char *expect = agent_command_variable(command, "CONSUL_BOOTSTRAP_EXPECT");
	const struct kube_mount *data = kube_container_mount(where->container, BITNAMI_DATA_DIR "/data");
	_cleanup_json_ cJSON *config = json_object(
	    "bootstrap_expect", json_string(expect ? expect : "1"), "data_dir",
	    json_string(data && str_starts_with(data->path, BITNAMI_DATA_DIR "/data") ? BITNAMI_DATA_DIR "/data"
	                                                                              : BITNAMI_DATA_DIR),
	    "ports",
	    json_object("http", json_string(http ? http : "8500"), "https", json_string(https ? https : "-1"), NULL),
	    "addresses", json_object("http", json_string(address ? address : "0.0.0.0"), NULL), NULL);

	return json_text(config);
}

static bool has_file(const struct agent_files *files, const char *name)
{
	for (size_t i = 0; i < files->count; i++)
		if (str_equal(files->files[i].name, name))
			return true;
	return false;
}

static void take_file(const struct agent_file *file, struct agent_config *ret)
{
	_cleanup_free_ char *object = file->from ? xasprintf("%s/%s", file->from->kind, file->from->name) : NULL;
	_cleanup_free_ char *place = object ? xasprintf("%s in %s", file->name, object) : xstrdup(file->variable);
	_cleanup_json_ cJSON *source = json_object(
	    "file", json_string(file->name), "object", json_string(object), "variable", json_string(file->variable),
	    "isSecret", json_bool(file->from && str_equal(file->from->kind, "secret")), NULL);

	take_fragment(file->text, place, source, ret);
}

/*
 * Merges the configuration files at `path` into `ret`. This includes the files that the image's entrypoint writes there
 * when the container starts.
 */
static void take_files(const struct agent_volumes *where, const struct agent_command *command, const char *path,
                       struct agent_config *ret)
{
	bool is_written = str_equal(path, command->config_dir);
	bool is_bitnami = is_written && command->entrypoint == AGENT_ENTRYPOINT_BITNAMI;
	const char *local = agent_command_variable(command, LOCAL_CONFIG);
	_cleanup_agent_files_ struct agent_files files = AGENT_FILES_INIT;

	agent_files_find(where, path, &files);
	if (is_bitnami && !has_file(&files, "consul.json"))
		agent_files_add(&files, (struct agent_file){ xstrdup("consul.json"), bitnami_text(where, command), NULL,
		                                             "CONSUL_BOOTSTRAP_EXPECT" });
	if (is_written && !str_is_empty(local))
		agent_files_add(&files,
		                (struct agent_file){ xstrdup("local.json"), xstrdup(local), NULL, LOCAL_CONFIG });
	for (size_t i = 0; i < files.count; i++)
		take_file(&files.files[i], ret);
	if (ret->all)
		strv_merge(&ret->all->unread_secrets, &files.missing_secrets);
	strv_merge(&ret->missing, &files.missing);
	if (files.hidden || files.missing.count > 0 ||
	    (is_written && !local && agent_command_has_variable(command, LOCAL_CONFIG)) ||
	    (files.in_image && !is_bitnami &&
	     !(str_equal(path, OFFICIAL_CONFIG_DIR) && agent_command_is_official(where->container->image))))
		note_unread(ret);
}

/* -------------------------------------------------------------------------------------------- flags */

struct flag {
	const char *name;
	const char *key; /* The corresponding key in a configuration file, or NULL. */
	bool is_switch;  /* The flag means true if it has no value. */
};

static const struct flag flags[] = {
	{ "server", "server", true },
	{ "dev", NULL, true },
	{ "bootstrap", "bootstrap", true },
	{ "bootstrap-expect", "bootstrap_expect", false },
	{ "data-dir", "data_dir", false },
	{ "client", "client_addr", false },
	{ "http-port", "http", false },
	{ "https-port", "https", false },
	{ "config-file", NULL, false },
	{ "config-dir", NULL, false },
	{ "hcl", NULL, false },
};

/* This is one use of a flag on the command line. */
struct given_flag {
	const struct flag *flag;
	const char *word, *value;
};

static const struct flag *flag_of(const char *word, const char **ret_value)
{
	const char *name = word + (*word == '-') + (*word == '-' && word[1] == '-');
	size_t length = strcspn(name, "=");

	if (*word != '-')
		return NULL;
	*ret_value = name[length] ? name + length + 1 : NULL;
	for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
		if (strlen(flags[i].name) == length && strncmp(flags[i].name, name, length) == 0)
			return &flags[i];
	return NULL;
}

/* Reads the next known flag at or after *index. A flag can be written as "-x=VALUE" or "-x VALUE". */
static bool next_flag(const struct strv *words, size_t *index, struct given_flag *ret)
{
	while (*index < words->count) {
		ret->word = words->items[(*index)++];
		ret->flag = flag_of(ret->word, &ret->value);
		if (!ret->flag)
			continue;
		if (!ret->value && ret->flag->is_switch)
			ret->value = "true";
		else if (!ret->value && *index < words->count)
			ret->value = words->items[(*index)++];
		if (ret->value)
			return true;
	}
	return false;
}

static void take_value_flag(const struct given_flag *given, struct agent_config *ret)
{
	const struct flag *flag = given->flag;
	_cleanup_json_ cJSON *config = NULL;
	bool is_whole = flag->is_switch || strchr(given->word, '=');
	_cleanup_free_ char *place = is_whole ? xstrdup(given->word) : xasprintf("%s %s", given->word, given->value);

	if (str_equal(flag->name, "dev"))
		ret->dev = str_equal(given->value, "true");
	if (!flag->key)
		return;
	config = json_object(flag->key, json_string(given->value), NULL);
	if (str_ends_with(flag->name, "-port"))
		config = json_object("ports", config, NULL);
	take_config(config, place, ret);
}

/* ------------------------------------------------------------------------------------------- all of it */

/* Reads the whole configuration into ret, which must be AGENT_CONFIG_INIT. command->start must be AGENT_START_KNOWN. */
static void agent_config_read(const struct agent_volumes *where, const struct agent_command *command,
                              struct agent_config *ret)
{
	_cleanup_json_ cJSON *hcl_source = json_object("flag", json_string("-hcl"), NULL);
	struct given_flag given = { 0 };

	for (size_t i = 0; next_flag(&command->flags, &i, &given);) {
		if (!str_starts_with(given.flag->name, "config-"))
			continue;
		if (agent_command_is_open(given.value))
			note_unread(ret);
		else
			take_files(where, command, given.value, ret);
	}
	for (size_t i = 0; next_flag(&command->flags, &i, &given);)
		take_value_flag(&given, ret);
	for (size_t i = 0; next_flag(&command->flags, &i, &given);)
		if (str_equal(given.flag->name, "hcl"))
			take_fragment(given.value, "-hcl", hcl_source, ret);
	if (command->has_others)
		note_unread(ret);
	if (command->has_others && ret->expect != 0)
		ret->expect = AGENT_CONFIG_OPEN;
}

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

/*
 * This struct holds the parsed value of the container's CONSUL_HTTP_ADDR, which is a hint about where the agent
 * listens.
 */
struct hint {
	int64_t port; /* The port of this pod's agent, or 0 if unknown. */
	bool https;
	bool on_pod_address;
};

static bool is_loopback(const char *host)
{
	return str_is_one_of(host, WORDS("localhost", "127.0.0.1", "[::1]", ""));
}

/* Returns true if host is a reference such as "$(POD_IP)" to a variable that Kubernetes sets to the pod's address. */
static bool is_pod_address(const struct kube_container *container, const char *host)
{
	ARRAY_FOR_EACH (env, container->env, container->env_count) {
		_cleanup_free_ char *reference = xasprintf("$(%s)", env->name);

		if (str_equal(env->field, "status.podIP") && str_equal(host, reference))
			return true;
	}
	return false;
}

/*
 * Parses the container's CONSUL_HTTP_ADDR. An address outside the pod is ignored, because it belongs to another agent.
 */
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

/*
 * Guesses the ports that the visible configuration does not set. Part of the configuration may be in the image or in a
 * Secret.
 */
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

/*
 * Returns true if an agent with this address setting accepts loopback connections, which is Consul's default. The
 * setting can contain several addresses and templates.
 */
static bool is_on_loopback(const char *address)
{
	return str_is_empty(address) ||
	       str_has_any(address, WORDS("127.", "localhost", "0.0.0.0", "::", "GetAllInterfaces"));
}

static void take_address(const struct agent_config *config, struct agent_settings *settings)
{
	bool is_https = settings->http_port == 0 || settings->prefers_https;
	const char *address = is_https ? config->https_addr : config->http_addr;

	settings->on_pod_address = !is_on_loopback(address ? address : config->client_addr);
}

/*
 * Determines whether the consul command in the container can reach the agent. If CONSUL_HTTP_ADDR is known only at run
 * time, it is assumed to be correct.
 */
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

/* Moves the string out of *value and returns it. Returns NULL if the string is unset or known only at run time. */
static char *take_known(char **value)
{
	return *value && !agent_command_is_open(*value) ? TAKE(*value) : NULL;
}

static enum agent_kind kind_of(const struct agent_config *config, bool is_complete)
{
	if (config->server == 1 || (config->dev && config->server != 0))
		return AGENT_SERVER;
	return is_complete ? AGENT_CLIENT : AGENT_UNKNOWN;
}

static void take_settings(struct agent_config *config, struct agent_settings *ret)
{
	ret->in_memory = config->dev;
	ret->has_mesh = config->mesh == 1;
	ret->wants_certificate =
	    config->verify_incoming_https >= 0 ? config->verify_incoming_https == 1 : config->verify_incoming == 1;
	ret->ca_file = take_known(&config->ca_file);
	ret->cert_file = take_known(&config->cert_file);
	ret->key_file = take_known(&config->key_file);
	ret->data_dir = take_known(&config->data_dir);
	ret->expect = config->expect == AGENT_CONFIG_OPEN ? -1 : config->expect;
	ret->expect_place = TAKE(config->expect_place);
	ret->missing = config->missing;
	config->missing = (struct strv)STRV_INIT;
}

static void read_container(const struct agent_volumes *where, struct agent_settings *ret)
{
	const struct kube_container *container = where->container;
	_cleanup_agent_command_ struct agent_command command = AGENT_COMMAND_INIT;
	_cleanup_(agent_config_release) struct agent_config config = AGENT_CONFIG_INIT;
	struct hint hint;
	bool is_complete;

	agent_command_read(container, where->config_maps, &command);
	hint = hint_of(container, &command);
	if (command.start == AGENT_START_KNOWN)
		agent_config_read(where, &command, &config);
	strv_merge(&config.missing, &command.missing);
	is_complete = command.start == AGENT_START_KNOWN && !config.hidden && config.missing.count == 0;
	ret->container = container;
	ret->kind = command.start == AGENT_START_NONE ? AGENT_NONE : kind_of(&config, is_complete);
	ret->is_agent = command.start == AGENT_START_KNOWN;
	take_ports(container, &config, &hint, ret);
	take_address(&config, ret);
	take_cli(&command, &config, &hint, ret);
	take_settings(&config, ret);
}

/* ------------------------------------------------------------------------------------- all containers */

/* Returns a score for how likely this container is to run the server. */
static int rank_of(const struct agent_settings *settings, const char *default_container)
{
	static const int ranks[] = { [AGENT_NONE] = 0, [AGENT_CLIENT] = 1, [AGENT_UNKNOWN] = 2, [AGENT_SERVER] = 3 };
	int rank = 4 * ranks[settings->kind];

	if (default_container && str_equal(settings->container->name, default_container))
		rank += 2;
	if (str_equal(settings->container->name, "consul"))
		rank += 1;
	return rank;
}

/*
 * Reads the settings of the container that most likely runs the agent, which is the container with the highest rank_of.
 * If several containers share the highest rank, ret->container is NULL. default_container is the pod's annotation
 * kubectl.kubernetes.io/default-container, or NULL.
 */
static void read_agent_container(struct agent_volumes where, const struct kube_container *containers, size_t count,
                                 const char *default_container, struct agent_settings *ret)
{
	int highest = -1;
	bool is_alone = false;

	ARRAY_FOR_EACH (container, containers, count) {
		_cleanup_agent_settings_ struct agent_settings settings = AGENT_SETTINGS_INIT;
		int rank;

		where.container = container;
		read_container(&where, &settings);
		rank = rank_of(&settings, default_container);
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
	const struct agent_volumes where = { .volumes = set->volumes,
		                             .volume_count = set->volume_count,
		                             .config_maps = config_maps };

	read_agent_container(where, set->containers, set->container_count, NULL, ret);
}

void agent_settings_of_pod(const struct kube_pod *pod, const cJSON *config_maps, struct agent_settings *ret)
{
	const struct agent_volumes where = { .volumes = pod->volumes,
		                             .volume_count = pod->volume_count,
		                             .config_maps = config_maps };

	read_agent_container(where, pod->containers, pod->container_count, pod->default_container, ret);
}

/* Returns the name of the setting that a flag such as "-log-level=debug" overrides, as a new string. */
static char *setting_of_flag(const char *word)
{
	const char *start = word + strspn(word, "-");
	_cleanup_free_ char *name = xstrndup(start, strcspn(start, "="));

	for (char *at = name; (at = strchr(at, '-'));)
		*at = '_';
	if (str_ends_with(name, "_port"))
		return xasprintf("ports.%.*s", (int)(strlen(name) - strlen("_port")), name);
	if (str_equal(name, "bind") || str_equal(name, "client") || str_equal(name, "advertise"))
		return xasprintf("%s_addr", name);
	if (str_equal(name, "node"))
		return xstrdup("node_name");
	return str_equal(name, "recursor") ? xstrdup("recursors") : TAKE(name);
}

struct setting_list agent_settings_list(const struct agent_volumes *where)
{
	struct setting_list list = { .settings = cJSON_CreateObject(), .config_entries = cJSON_CreateArray() };
	_cleanup_agent_command_ struct agent_command command = AGENT_COMMAND_INIT;
	_cleanup_(agent_config_release) struct agent_config config = AGENT_CONFIG_INIT;

	config.all = &list;
	agent_command_read(where->container, where->config_maps, &command);
	if (command.start == AGENT_START_KNOWN)
		agent_config_read(where, &command, &config);
	ARRAY_FOR_EACH (word, command.flags.items, command.flags.count) {
		_cleanup_free_ char *name = setting_of_flag(*word);

		if (**word == '$' || str_equal(name, "config_format") || str_equal(name, "dev"))
			note_unread(&config);
		else if (**word == '-')
			json_set(list.settings, name,
			         json_object("flag", json_stringf("%.*s", (int)strcspn(*word, "= "), *word), NULL));
		if (str_starts_with(*word, "-encrypt="))
			json_set(json_member(list.settings, name), "value", json_string(strchr(*word, '=') + 1));
	}
	list.is_complete = command.start == AGENT_START_KNOWN && !config.hidden && command.missing.count == 0;
	strv_add_all(&list.unread_maps, &config.missing);
	strv_add_except(&list.unread_maps, &command.missing, &config.missing);
	return list;
}

void setting_list_release(struct setting_list *list)
{
	json_free_secret(list->settings);
	json_free_secret(list->config_entries);
	strv_release(&list->unread_maps);
	strv_release(&list->unread_secrets);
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

/*
 * Adds the variables that point the consul command to the agent. The certificate is not verified, because both ends of
 * the connection are in the same pod.
 */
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
