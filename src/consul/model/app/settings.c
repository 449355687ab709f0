#include "consul/model/app/settings.h"

#include "consul/model/app/address_guess.h"
#include "consul/model/inventory/client_pods.h"
#include "consul/model/inventory/client_spec.h"
#include "consul/model/inventory/credentials.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "util/json.h"

enum field {
	ADDRESS,
	PORT,
	SCHEME,
	CA_FILE,
	CA_PEM,
	SERVER_NAME,
	VERIFY,
	SKIP_VERIFY,
	CLIENT_CERT,
	TOKEN,
	TOKEN_FILE,
	SERVICE,
	REGISTERS,
	FIELDS
};

/*
 * This struct lists the setting names that one kind of Consul client uses. Each field has a list of names, in order of
 * precedence.
 */
struct library {
	const char *names[FIELDS]; /* separated by spaces */
	/*
	 * The settings that only this kind of client uses, or NULL. If it is not NULL, the row applies only to an
	 * application that has one of these settings. This distinguishes clients that use the same `names`.
	 */
	const char *markers;
	int default_port; /* 0 means the default port of the URL scheme. */
	bool uses_grpc;
	bool uses_go_client; /* The client also reads the variables of the Consul CLI. */
	bool is_java;        /* The client expands ${NAME}, and reads CAs from a trust store. */
};

/*
 * This table lists the names of the settings that each Consul client library or program reads, according to its
 * documentation. The order matters: find_library chooses the first row whose address setting the pod defines.
 */
/* clang-format off */
static const struct library libraries[] = {
	{ /* the injector's init container, the controllers of consul-k8s, and consul-dataplane */
		.names = {
			[ADDRESS] = "CONSUL_ADDRESSES DP_CONSUL_ADDRESSES",
			[PORT] = "CONSUL_GRPC_PORT DP_CONSUL_GRPC_PORT",
			[SCHEME] = "CONSUL_USE_TLS",
			[CA_FILE] = "CONSUL_CACERT_FILE DP_CA_CERTS",
			[CA_PEM] = "CONSUL_CACERT_PEM",
			[SERVER_NAME] = "CONSUL_TLS_SERVER_NAME DP_TLS_SERVER_NAME",
			[TOKEN] = "CONSUL_ACL_TOKEN DP_CREDENTIAL_STATIC_TOKEN",
			[TOKEN_FILE] = "CONSUL_ACL_TOKEN_FILE",
		},
		.default_port = PORT_GRPC,
		.uses_grpc = true,
	},
	{ /* Patroni */
		.names = {
			[ADDRESS] = "PATRONI_CONSUL_URL PATRONI_CONSUL_HOST consul.url consul.host",
			[PORT] = "PATRONI_CONSUL_PORT consul.port",
			[SCHEME] = "PATRONI_CONSUL_SCHEME consul.scheme",
			[CA_FILE] = "PATRONI_CONSUL_CACERT consul.cacert",
			[VERIFY] = "PATRONI_CONSUL_VERIFY consul.verify",
			[CLIENT_CERT] = "PATRONI_CONSUL_CERT consul.cert",
			[TOKEN] = "PATRONI_CONSUL_TOKEN consul.token",
			[SERVICE] = "PATRONI_SCOPE",
			[REGISTERS] = "PATRONI_CONSUL_REGISTER_SERVICE consul.register_service",
		},
		.markers = "PATRONI_CONSUL_URL PATRONI_CONSUL_HOST PATRONI_NAME PATRONI_SCOPE restapi.listen",
		.default_port = PORT_HTTP,
	},
	{ /* Spring Cloud Consul */
		.names = {
			[ADDRESS] = "--spring.cloud.consul.host SPRING_CLOUD_CONSUL_HOST spring.cloud.consul.host",
			[PORT] = "--spring.cloud.consul.port SPRING_CLOUD_CONSUL_PORT spring.cloud.consul.port",
			[SCHEME] = "--spring.cloud.consul.scheme SPRING_CLOUD_CONSUL_SCHEME spring.cloud.consul.scheme",
			[TOKEN] = ("SPRING_CLOUD_CONSUL_DISCOVERY_ACL_TOKEN SPRING_CLOUD_CONSUL_DISCOVERY_ACLTOKEN "
				  "SPRING_CLOUD_CONSUL_CONFIG_ACL_TOKEN SPRING_CLOUD_CONSUL_TOKEN CONSUL_TOKEN "
				  "spring.cloud.consul.discovery.acl-token spring.cloud.consul.config.acl-token"),
			[SERVICE] = "SPRING_APPLICATION_NAME spring.application.name",
		},
		.default_port = PORT_HTTP,
		.is_java = true,
	},
	{ /* Vault */
		.names = {
			[ADDRESS] = "storage.consul.address service_registration.consul.address",
			[SCHEME] = "storage.consul.scheme service_registration.consul.scheme",
			[CA_FILE] = "storage.consul.tls_ca_file service_registration.consul.tls_ca_file",
			[SKIP_VERIFY] = "storage.consul.tls_skip_verify service_registration.consul.tls_skip_verify",
			[CLIENT_CERT] = "storage.consul.tls_cert_file service_registration.consul.tls_cert_file",
			[TOKEN] = "storage.consul.token service_registration.consul.token",
			[SERVICE] = "storage.consul.service service_registration.consul.service",
		},
		.uses_go_client = true,
	},
	{ /* Traefik */
		.names = {
			[ADDRESS] = ("--providers.consulcatalog.endpoint.address TRAEFIK_PROVIDERS_CONSULCATALOG_ENDPOINT_ADDRESS "
				    "providers.consulCatalog.endpoint.address"),
			[SCHEME] = ("--providers.consulcatalog.endpoint.scheme TRAEFIK_PROVIDERS_CONSULCATALOG_ENDPOINT_SCHEME "
				   "providers.consulCatalog.endpoint.scheme"),
			[CA_FILE] = ("--providers.consulcatalog.endpoint.tls.ca TRAEFIK_PROVIDERS_CONSULCATALOG_ENDPOINT_TLS_CA "
				    "providers.consulCatalog.endpoint.tls.ca"),
			[SKIP_VERIFY] = ("--providers.consulcatalog.endpoint.tls.insecureskipverify "
					"providers.consulCatalog.endpoint.tls.insecureSkipVerify"),
			[TOKEN] = ("--providers.consulcatalog.endpoint.token TRAEFIK_PROVIDERS_CONSULCATALOG_ENDPOINT_TOKEN "
				  "providers.consulCatalog.endpoint.token"),
		},
		.uses_go_client = true,
	},
	{ /* consul-template, envconsul and consul_exporter */
		.names = {
			[ADDRESS] = "-consul-addr --consul.server consul.address",
			[SCHEME] = "consul.ssl.enabled",
			[CA_FILE] = "-consul-ssl-ca-cert --consul.ca-file consul.ssl.ca_cert",
			[TOKEN] = "-consul-token consul.token CONSUL_TOKEN",
		},
		.uses_go_client = true,
	},
	{ /* the Consul CLI, and libraries that read the same variables */
		.names = {
			[ADDRESS] = "CONSUL_HTTP_ADDR",
			[SCHEME] = "CONSUL_HTTP_SSL",
			[CA_FILE] = "CONSUL_CACERT PATRONI_CONSUL_CACERT",
			[CA_PEM] = "CONSUL_CACERT_PEM",
			[SERVER_NAME] = "CONSUL_TLS_SERVER_NAME",
			[VERIFY] = "CONSUL_HTTP_SSL_VERIFY",
			[CLIENT_CERT] = "CONSUL_CLIENT_CERT",
			[TOKEN] = "PATRONI_CONSUL_TOKEN CONSUL_HTTP_TOKEN CONSUL_TOKEN",
			[TOKEN_FILE] = "CONSUL_HTTP_TOKEN_FILE",
		},
	},
	{ /* the flags of the Consul CLI */
		.names = {
			[ADDRESS] = "-http-addr",
			[CA_FILE] = "-ca-file",
			[SERVER_NAME] = "-tls-server-name",
			[TOKEN] = "-token",
			[TOKEN_FILE] = "-token-file",
		},
		.uses_go_client = true,
	},
	{ /* names that are common in applications */
		.names = {
			[ADDRESS] = "CONSUL_ADDR CONSUL_ADDRESS CONSUL_URL CONSUL_HOST consul.url consul.host",
			[PORT] = "CONSUL_PORT consul.port",
			[SCHEME] = "CONSUL_SCHEME consul.scheme",
			[TOKEN] = "consul.token",
		},
		.default_port = PORT_HTTP,
		.uses_go_client = true,
	},
};
/* clang-format on */

enum { LIBRARY_CLI = 6, LIBRARY_CLI_FLAGS = 7, LIBRARY_COMMON = 8 };

static struct app_value first_of(const struct app_container *scope, const char *names)
{
	_cleanup_strv_ struct strv list = STRV_INIT;
	struct app_value value = { 0 };

	if (names)
		strv_split(&list, names, ' ');
	for (size_t i = 0; i < list.count && value.state == VALUE_UNSET; i++)
		value = app_value_of(scope, list.items[i]);
	return value;
}

static struct app_value field_of(const struct app_container *scope, const struct library *library, enum field field)
{
	struct app_value value = first_of(scope, library->names[field]);

	if (value.state == VALUE_UNSET && library->uses_go_client)
		value = first_of(scope, libraries[LIBRARY_CLI].names[field]);
	if (library->is_java)
		app_value_expand(scope, &value);
	return value;
}

static bool field_is(const struct app_container *scope, const struct library *library, enum field field, bool wanted)
{
	static const char *const yes[] = { "true", "True", "TRUE", "1", "https", NULL };
	static const char *const no[] = { "false", "False", "FALSE", "0", NULL };
	_cleanup_value_ struct app_value value = field_of(scope, library, field);

	return value.text && str_is_one_of(value.text, wanted ? yes : no);
}

static bool command_has(const cJSON *container, const char *const *words)
{
	static const char *const lists[] = { "command", "args", "lifecycle.postStart.exec.command" };

	ARRAY_FOR_EACH (list, lists, ARRAY_SIZE(lists))
		JSON_FOR_EACH (item, json_at(container, *list))
			if (cJSON_IsString(item) && str_has_any(item->valuestring, words))
				return true;
	return false;
}

static bool has_address(const struct app_container *scope, const struct library *library)
{
	_cleanup_value_ struct app_value address = first_of(scope, library->names[ADDRESS]);
	_cleanup_value_ struct app_value marker = first_of(scope, library->markers);

	if (library->markers && marker.state == VALUE_UNSET)
		return false;
	/* The command must mention consul, because other programs use a flag -http-addr for their own listener. */
	if (library == &libraries[LIBRARY_CLI_FLAGS] &&
	    !command_has(scope->container, (const char *const[]){ "consul", NULL }))
		return false;
	return address.state != VALUE_UNSET;
}

/*
 * Determines which Consul client library the pod uses. Returns the first entry of `libraries` whose address setting is
 * present in one of the containers, and sets scope->container to that container. Init containers are searched last. If
 * no container has an address setting, returns the entry for the Consul CLI.
 */
static const struct library *find_library(struct app_container *scope)
{
	static const char *const lists[] = { "spec.containers", "spec.initContainers" };

	ARRAY_FOR_EACH (library, libraries, ARRAY_SIZE(libraries))
		ARRAY_FOR_EACH (list, lists, ARRAY_SIZE(lists))
			JSON_FOR_EACH (container, json_at(scope->pod, *list)) {
				scope->container = container;
				if (has_address(scope, library))
					return library;
			}
	scope->container = json_first(json_at(scope->pod, "spec.containers"));
	if (scope->container && scope->container->next && scope->container == pod_agent_container(scope->pod))
		scope->container = scope->container->next;
	return &libraries[LIBRARY_CLI];
}

/*
 * Returns the name of a flag or variable that seems to hold Consul's address, and sets scope->container. Returns NULL
 * if there is none. The function guesses in only two cases:
 * - The address setting of `library` is unset.
 * - A script passes -http-addr to the Consul CLI, but the flag's value is unknown.
 */
static char *guess_address(struct app_container *scope, const struct library *library)
{
	_cleanup_value_ struct app_value address = first_of(scope, library->names[ADDRESS]);

	if (address.state != VALUE_UNSET && (address.text || library != &libraries[LIBRARY_CLI_FLAGS]))
		return NULL;
	JSON_FOR_EACH (container, json_at(scope->pod, "spec.containers")) {
		const struct app_container candidate = { scope->pod, container, scope->objects };
		char *name = container == pod_agent_container(scope->pod) ? NULL : app_guess_address_name(&candidate);

		if (name) {
			scope->container = container;
			return name;
		}
	}
	return NULL;
}

static int64_t default_port(const struct app_container *scope, const struct library *library, bool uses_tls)
{
	_cleanup_value_ struct app_value port = field_of(scope, library, PORT);
	int64_t number;

	if (str_to_int64(port.text, &number) == 0)
		return number;
	if (library->default_port)
		return library->default_port;
	return uses_tls ? 443 : 80;
}

static void read_address(const struct app_container *scope, const struct library *library,
                         struct app_settings *settings)
{
	const char *text, *separator;
	_cleanup_secret_ char *authority = NULL;

	settings->address = field_of(scope, library, ADDRESS);
	settings->uses_tls = field_is(scope, library, SCHEME, true);
	settings->is_full_url = !library->default_port;
	text = settings->address.text;
	if (settings->address.state == VALUE_UNSET && pod_agent_container(scope->pod))
		text = "127.0.0.1:8500";
	/*
	 * The host remains unknown for a Unix socket, and for "exec=", which runs a program that prints the addresses.
	 */
	if (!text || str_starts_with(text, "unix://") || str_starts_with(text, "exec="))
		return;
	separator = strstr(text, "://");
	settings->uses_tls |= str_starts_with(text, "https://");
	text = separator ? separator + strlen("://") : text;
	authority = xstrndup(text, strcspn(text, "/?"));
	/* A password in the URL must not be printed. */
	text = strchr(authority, '@') ? strrchr(authority, '@') + 1 : authority;
	settings->host = parse_split_address(text, &settings->port);
	if (settings->port == 0 && (!strchr(text, ':') || str_ends_with(text, "]")))
		settings->port = default_port(scope, library, settings->uses_tls);
	if (settings->port < 0 || settings->port > UINT16_MAX)
		settings->port = 0;
	/* An address such as ":8500" means the local host. */
	if (!*settings->host && settings->port > 0)
		replace_string(&settings->host, xstrdup("127.0.0.1"));
	/* Vault's Helm chart replaces HOST_IP in the configuration file when the container starts. */
	if (str_equal(settings->host, "HOST_IP") && !settings->address.is_variable)
		replace_string(&settings->host, xstrdup_null(json_string_at(scope->pod, "status.hostIP")));
}

static void read_tls(const struct app_container *scope, const struct library *library, struct app_settings *settings)
{
	_cleanup_value_ struct app_value certificate = field_of(scope, library, CLIENT_CERT);

	settings->ca = field_of(scope, library, CA_PEM);
	if (settings->ca.state == VALUE_UNSET) {
		settings->ca_path = field_of(scope, library, CA_FILE);
		settings->ca = app_value_of_file(scope, &settings->ca_path);
	}
	settings->server_name = field_of(scope, library, SERVER_NAME);
	settings->skips_verification =
	    field_is(scope, library, VERIFY, false) || field_is(scope, library, SKIP_VERIFY, true);
	settings->has_client_certificate = certificate.state != VALUE_UNSET;
	settings->has_own_trust_store = library->is_java;
}

/* As in the Consul CLI, a token file takes precedence over a token. */
static void read_token(const struct app_container *scope, const struct library *library, struct app_settings *settings)
{
	_cleanup_value_ struct app_value path = field_of(scope, library, TOKEN_FILE);
	_cleanup_(credentials_release) struct held_credentials held =
	    credentials_read(json_get(scope->pod, "spec"), NULL, &(struct known_sources){ 0 });

	settings->auth_method = TAKE(held.token.auth_method);
	settings->token = path.state == VALUE_UNSET ? field_of(scope, library, TOKEN) : app_value_of_file(scope, &path);
}

static void read_service(const struct app_container *scope, const struct library *library,
                         struct app_settings *settings)
{
	static const char *const registrations[] = { "services register", "/v1/agent/service/register", NULL };
	_cleanup_value_ struct app_value service = field_of(scope, library, SERVICE);

	settings->service = TAKE(service.text);
	settings->registers = field_is(scope, library, REGISTERS, true);
	FOR_EACH_CONTAINER (container, json_get(scope->pod, "spec")) {
		settings->registers |= command_has(container, registrations);
	}
}

void app_settings_read(const cJSON *pod, struct app_objects *objects, struct app_settings *ret_settings)
{
	struct app_container scope = { .pod = pod, .objects = objects };
	const struct library *library = find_library(&scope);
	_cleanup_free_ char *guess = guess_address(&scope, library);
	struct library guessed = libraries[LIBRARY_COMMON];

	if (guess) {
		guessed.names[ADDRESS] = guess;
		library = &guessed;
	}
	ret_settings->container = scope.container;
	ret_settings->uses_grpc = library->uses_grpc;
	read_address(&scope, library, ret_settings);
	read_tls(&scope, library, ret_settings);
	read_token(&scope, library, ret_settings);
	read_service(&scope, library, ret_settings);
}

void app_settings_release(struct app_settings *settings)
{
	app_value_release(&settings->address);
	app_value_release(&settings->ca_path);
	app_value_release(&settings->ca);
	app_value_release(&settings->server_name);
	app_value_release(&settings->token);
	free(settings->host);
	free(settings->auth_method);
	free(settings->service);
	*settings = (struct app_settings){ 0 };
}
