#include "consul/model/app/settings.h"

#include "consul/model/app/guess.h"
#include "consul/model/inventory/client_pods.h"
#include "consul/model/inventory/credentials.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "util/json.h"

enum field {
	ADDRESS,
	PORT,
	SCHEME,
	NO_TLS, /* A client that has this setting uses TLS by default. */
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
	bool is_java;        /* The client expands ${NAME}. */
};

/*
 * This table lists the names of the settings that each Consul client library or program reads, according to its
 * documentation. The order matters: find_library chooses the first row whose address setting the pod defines.
 */
/* clang-format off */
static const struct library libraries[] = {
	{ /* the injector's init container, and the controllers of consul-k8s */
		.names = {
			[ADDRESS] = "CONSUL_ADDRESSES",
			[PORT] = "CONSUL_GRPC_PORT",
			[SCHEME] = "CONSUL_USE_TLS",
			[CA_FILE] = "CONSUL_CACERT_FILE",
			[CA_PEM] = "CONSUL_CACERT_PEM",
			[SERVER_NAME] = "CONSUL_TLS_SERVER_NAME",
			[TOKEN] = "CONSUL_ACL_TOKEN",
			[TOKEN_FILE] = "CONSUL_ACL_TOKEN_FILE",
		},
		.default_port = PORT_GRPC,
		.uses_grpc = true,
	},
	{ /* consul-dataplane */
		.names = {
			[ADDRESS] = "-addresses DP_CONSUL_ADDRESSES",
			[PORT] = "-grpc-port DP_CONSUL_GRPC_PORT",
			[NO_TLS] = "-tls-disabled DP_TLS_DISABLED",
			[CA_FILE] = "-ca-certs DP_CA_CERTS",
			[SERVER_NAME] = "-tls-server-name DP_TLS_SERVER_NAME",
			[SKIP_VERIFY] = "-tls-insecure-skip-verify DP_TLS_INSECURE_SKIP_VERIFY",
			[TOKEN] = "-static-token DP_CREDENTIAL_STATIC_TOKEN",
		},
		.markers = "DP_CONSUL_ADDRESSES -tls-disabled -ca-certs -consul-dns-bind-port -credential-type",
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
			[CA_FILE] = "-consul-ssl-ca-cert --consul.ca-file consul.ssl.ca_cert consul.ca_file",
			[TOKEN] = "-consul-token consul.token CONSUL_TOKEN",
			[TOKEN_FILE] = "-consul-token-file consul.token_file",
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
			[CLIENT_CERT] = "-client-cert",
		},
		.uses_go_client = true,
	},
	{ /* names that are common in applications */
		.names = {
			[ADDRESS] = "CONSUL_ADDR CONSUL_ADDRESS CONSUL_URL CONSUL_HOST consul.url consul.host",
			[PORT] = "CONSUL_PORT consul.port",
			[SCHEME] = "CONSUL_SCHEME consul.scheme",
			[CA_FILE] = "consul.ca_file",
			[TOKEN] = "consul.token",
			[TOKEN_FILE] = "consul.token_file",
		},
		.default_port = PORT_HTTP,
		.uses_go_client = true,
	},
};
/* clang-format on */

enum { LIBRARY_PATRONI = 2, LIBRARY_CLI = 7, LIBRARY_CLI_FLAGS = 8, LIBRARY_COMMON = 9 };

struct reader {
	const struct kube_scope *scope;
	const struct library *library;
	struct app_settings *settings;
};

static struct kube_value first_of(const struct kube_scope *scope, const char *names)
{
	_cleanup_strv_ struct strv list = STRV_INIT;
	struct kube_value value = { .is_set = fact_of(false) };

	if (names)
		strv_split(&list, names, ' ');
	for (size_t i = 0; i < list.count && !fact_is_yes(value.is_set); i++)
		kube_value_fall_back(&value, process_setting(scope, list.items[i]));
	return value;
}

static struct kube_value field_of(const struct reader *reader, enum field field)
{
	struct kube_value value = first_of(reader->scope, reader->library->names[field]);

	if (!fact_is_yes(value.is_set) && reader->library->uses_go_client)
		kube_value_fall_back(&value, first_of(reader->scope, libraries[LIBRARY_CLI].names[field]));
	if (reader->library->is_java)
		process_expand(reader->scope, &value);
	if (fact_is_unknown(value.is_set) || (fact_is_yes(value.is_set) && !value.text && field != TOKEN))
		reader->settings->is_complete = fact_unknown("some of its settings could not be read");
	return value;
}

static bool field_is(const struct reader *reader, enum field field, bool wanted)
{
	static const char *const yes[] = { "true", "True", "TRUE", "1", "https", NULL };
	static const char *const no[] = { "false", "False", "FALSE", "0", NULL };
	_cleanup_value_ struct kube_value value = field_of(reader, field);

	return value.text && str_is_one_of(value.text, wanted ? yes : no);
}

/* Returns whether the container's command line has one of the phrases. Each word is surrounded by single spaces. */
static bool command_has(const struct kube_scope *scope, const char *const *phrases)
{
	_cleanup_(strv_release_secret) struct strv words = STRV_INIT;
	_cleanup_secret_ char *text = NULL;

	strv_add(&words, "");
	process_add_words(scope, &words);
	text = strv_join(&words, " ", " ");
	return str_has_any(text, phrases);
}

static bool has_address(const struct kube_scope *scope, const struct library *library)
{
	_cleanup_value_ struct kube_value address = first_of(scope, library->names[ADDRESS]);
	_cleanup_value_ struct kube_value marker = first_of(scope, library->markers);

	/* Other programs use a flag -http-addr for their own listener. */
	if (library == &libraries[LIBRARY_CLI_FLAGS] && !command_has(scope, WORDS("consul")))
		return false;
	return fact_is_yes(address.is_set) && (!library->markers || fact_is_yes(marker.is_set));
}

/*
 * Chooses the first entry of `libraries` whose address setting is present in one of the containers. Otherwise, chooses
 * the Consul CLI and the first container that runs no agent.
 */
static void find_library(const struct kube_spec *spec, struct reader *reader)
{
	ARRAY_FOR_EACH (library, libraries, ARRAY_SIZE(libraries))
		ARRAY_FOR_EACH (scope, spec->scopes, spec->count)
			if (has_address(scope, library)) {
				reader->scope = scope;
				reader->library = library;
				return;
			}
	reader->library = &libraries[LIBRARY_CLI];
	reader->scope = &spec->scopes[spec->count > 1 && spec->scopes->json == pod_agent_container(spec->scopes->pod)];
}

/*
 * Returns the name of a flag or variable that seems to hold Consul's address, and sets reader->scope. Returns NULL if
 * there is none, or if the library's own address setting is present, unless that is a flag with an unknown value.
 */
static char *guess_address(const struct kube_spec *spec, struct reader *reader)
{
	_cleanup_value_ struct kube_value address = first_of(reader->scope, reader->library->names[ADDRESS]);

	if (address.text || (fact_is_yes(address.is_set) && *address.name != '-'))
		return NULL;
	ARRAY_FOR_EACH (scope, spec->scopes, spec->count) {
		char *name = scope->json == pod_agent_container(scope->pod) ? NULL : app_guess_address_name(scope);

		if (name) {
			reader->scope = scope;
			return name;
		}
	}
	return NULL;
}

static int64_t default_port(const struct reader *reader, bool uses_tls)
{
	_cleanup_value_ struct kube_value port = field_of(reader, PORT);
	int64_t number;

	if (str_to_int64(port.text, &number) == 0)
		return number;
	if (reader->library == &libraries[LIBRARY_COMMON])
		reader->settings->is_complete = fact_unknown("its spec does not show the port");
	if (reader->library->default_port)
		return reader->library->default_port;
	return uses_tls ? 443 : 80;
}

static void read_address(const struct reader *reader, struct app_settings *settings)
{
	const char *text, *separator;
	_cleanup_secret_ char *authority = NULL;

	settings->address = field_of(reader, ADDRESS);
	settings->uses_tls =
	    reader->library->names[NO_TLS] ? !field_is(reader, NO_TLS, true) : field_is(reader, SCHEME, true);
	settings->is_full_url = !reader->library->default_port;
	text = settings->address.text;
	if (fact_is_no(settings->address.is_set) && pod_agent_container(reader->scope->pod))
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
		settings->port = default_port(reader, settings->uses_tls);
	if (settings->port < 0 || settings->port > UINT16_MAX)
		settings->port = 0;
	/* An address such as ":8500" means the local host. */
	if (!*settings->host && settings->port > 0)
		replace_string(&settings->host, xstrdup("127.0.0.1"));
	/* Vault's Helm chart replaces HOST_IP in the configuration file when the container starts. */
	if (str_equal(settings->host, "HOST_IP") && !settings->address.is_variable)
		replace_string(&settings->host, xstrdup_null(json_string_at(reader->scope->pod, "status.hostIP")));
}

static void read_tls(const struct reader *reader, struct app_settings *settings)
{
	_cleanup_value_ struct kube_value certificate = field_of(reader, CLIENT_CERT);

	settings->ca = field_of(reader, CA_PEM);
	if (!fact_is_yes(settings->ca.is_set)) {
		kube_value_release(&settings->ca);
		settings->ca_path = field_of(reader, CA_FILE);
		if (fact_is_no(settings->ca_path.is_set) && settings->uses_tls)
			kube_value_fall_back(&settings->ca_path, process_setting(reader->scope, APP_SYSTEM_CA));
		settings->ca = process_file(reader->scope, &settings->ca_path);
	}
	settings->server_name = field_of(reader, SERVER_NAME);
	settings->skips_verification = field_is(reader, VERIFY, false) || field_is(reader, SKIP_VERIFY, true);
	/* Patroni verifies the certificate whenever it has a CA. */
	settings->skips_verification &= reader->library != &libraries[LIBRARY_PATRONI] || !settings->ca.name;
	settings->has_client_certificate = !fact_is_no(certificate.is_set);
}

/* As in the Consul CLI, a flag takes precedence over a variable, and otherwise a token file over a token. */
static void read_token(const struct reader *reader, struct app_settings *settings)
{
	_cleanup_value_ struct kube_value path = field_of(reader, TOKEN_FILE);

	settings->token = field_of(reader, TOKEN);
	if (!fact_is_yes(path.is_set) || (settings->token.name && *settings->token.name == '-' && *path.name != '-'))
		return;
	kube_value_release(&settings->token);
	settings->token = process_file(reader->scope, &path);
}

/* A program that takes its address from the Consul CLI's variable is expected to take its token from there too. */
static bool may_have_other_token(const struct reader *reader, const struct app_settings *settings)
{
	if (settings->token.text)
		return command_has(reader->scope, WORDS(" . /", " source ", " eval ", "-token"));
	return !reader->library->markers &&
	       (!fact_is_no(settings->token.is_set) || !str_equal(settings->address.name, "CONSUL_HTTP_ADDR") ||
	        !fact_is_yes(settings->is_complete) ||
	        command_has(reader->scope, WORDS("token", "Token", "TOKEN", ".sh")));
}

static void read_service(const struct reader *reader, struct app_settings *settings)
{
	const bool uses_cli = command_has(reader->scope, WORDS("consul services register"));
	_cleanup_value_ struct kube_value service =
	    uses_cli ? process_setting(reader->scope, "-name") : field_of(reader, SERVICE);

	if (!reader->library->names[REGISTERS] || field_is(reader, REGISTERS, true))
		settings->service = TAKE(service.text);
	settings->registers = uses_cli || field_is(reader, REGISTERS, true) ||
	                      command_has(reader->scope, WORDS("/v1/agent/service/register"));
}

static int64_t read_grpc_port(const struct kube_scope *scope)
{
	_cleanup_value_ struct kube_value address = process_setting(scope, "CONSUL_GRPC_ADDR");
	const char *colon = address.text ? strrchr(address.text, ':') : NULL;
	int64_t port;

	return colon && str_to_int64(colon + 1, &port) == 0 ? port : 0;
}

void app_settings_read(const cJSON *pod, struct kube_contents *objects, struct app_settings *ret_settings)
{
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(pod, NULL, objects);
	struct reader reader = { .settings = ret_settings };
	struct library guessed = libraries[LIBRARY_COMMON];
	_cleanup_free_ char *guess = NULL;

	if (spec.count == 0)
		return;
	find_library(&spec, &reader);
	guessed.names[ADDRESS] = guess = guess_address(&spec, &reader);
	ret_settings->is_complete = fact_of(true);
	if (guess)
		reader.library = &guessed;
	else if (reader.library == &libraries[LIBRARY_CLI] &&
	         command_has(reader.scope, WORDS(" consul ", "/consul ", "(consul ")))
		reader.library = &libraries[LIBRARY_CLI_FLAGS];
	if (guess || command_has(reader.scope, WORDS(" . /", " source ", " eval ", " unset ")))
		ret_settings->is_complete = fact_unknown("it may have settings that its spec does not show");
	ret_settings->is_guess = guess != NULL;
	ret_settings->container = reader.scope->json;
	ret_settings->uses_grpc = reader.library->uses_grpc;
	ret_settings->auth_method = credentials_auth_method(&spec);
	read_address(&reader, ret_settings);
	ret_settings->grpc_port = read_grpc_port(reader.scope);
	app_guess_address_in_commands(&spec, ret_settings);
	read_tls(&reader, ret_settings);
	read_token(&reader, ret_settings);
	ret_settings->may_have_other_token = may_have_other_token(&reader, ret_settings);
	read_service(&reader, ret_settings);
}

void app_settings_release(struct app_settings *settings)
{
	kube_value_release(&settings->address);
	kube_value_release(&settings->ca_path);
	kube_value_release(&settings->ca);
	kube_value_release(&settings->server_name);
	kube_value_release(&settings->token);
	free(settings->host);
	free(settings->auth_method);
	free(settings->service);
	strv_release(&settings->prefixes);
	*settings = (struct app_settings){ 0 };
}
