/*
 * This file generates the Consul configuration of the servers, and reads the TLS, ACL and mesh modes from an existing
 * configuration.
 */
#include <string.h>

#include "consul/manifest/manifest.h"

#include "consul/manifest/host_ports.h"
#include "consul/model/image_reference.h"
#include "consul/manifest/user_config.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "consul/model/tls/tls_secret.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * Returns true if the servers open the port named "grpc", which the service mesh uses. With TLS fully enabled, the
 * plugin configures Consul 1.14 and later to open only the separate TLS port for gRPC. Earlier versions have only the
 * port "grpc", which uses TLS if the HTTP API does.
 */
bool manifest_has_grpc(const struct manifest_settings *settings)
{
	return settings->mesh && (settings->tls != MANIFEST_TLS_ON || settings->names < MANIFEST_NAMES_1_14);
}

bool manifest_has_grpc_tls(const struct manifest_settings *settings)
{
	return settings->mesh && settings->tls != MANIFEST_TLS_OFF && settings->names >= MANIFEST_NAMES_1_14;
}

char *manifest_join_host(const struct manifest_settings *settings)
{
	if (settings->migrations.is_pending[MIGRATION_SHORT_JOIN])
		return xasprintf("%s.%s.svc", settings->name, settings->namespace_name);
	return xstrdup(settings->name);
}

/* The functions below are formatted to resemble the YAML that they produce. */
/* clang-format off */

static void add_tls_oldest(cJSON *config, enum manifest_tls mode)
{
	json_set(config, "ca_file", json_string(TLS_SECRET_DIRECTORY MANIFEST_KEY_AUTHORITY));
	json_set(config, "cert_file", json_string(TLS_SECRET_DIRECTORY MANIFEST_KEY_CERTIFICATE));
	json_set(config, "key_file", json_string(TLS_SECRET_DIRECTORY MANIFEST_KEY_KEY));
	json_set(config, "verify_outgoing", json_bool(mode >= MANIFEST_TLS_SPOKEN));
	json_set(config, "verify_server_hostname", json_bool(mode >= MANIFEST_TLS_SPOKEN));
	json_set(config, "verify_incoming_rpc", json_bool(mode == MANIFEST_TLS_ON));
}

/* Returns the same settings as add_tls_oldest, in the tls stanza of Consul 1.12 and later. */
static cJSON *tls_stanza(enum manifest_tls mode)
{
	return json_object(
		"defaults", json_object("ca_file", json_string(TLS_SECRET_DIRECTORY MANIFEST_KEY_AUTHORITY),
					"cert_file", json_string(TLS_SECRET_DIRECTORY MANIFEST_KEY_CERTIFICATE),
					"key_file", json_string(TLS_SECRET_DIRECTORY MANIFEST_KEY_KEY),
					"verify_outgoing", json_bool(mode >= MANIFEST_TLS_SPOKEN),
					NULL),
		"internal_rpc", json_object("verify_incoming", json_bool(mode == MANIFEST_TLS_ON),
					    "verify_server_hostname", json_bool(mode >= MANIFEST_TLS_SPOKEN),
					    NULL),
		NULL);
}

/*
 * For RPC, a server needs a certificate from the CA for the name "server.DATACENTER.consul". HTTPS clients need no
 * certificate.
 */
static void add_tls(cJSON *config, const struct manifest_settings *settings)
{
	if (settings->tls == MANIFEST_TLS_OFF)
		return;
	if (settings->names >= MANIFEST_NAMES_1_12)
		json_set(config, "tls", tls_stanza(settings->tls));
	else
		add_tls_oldest(config, settings->tls);
	if (settings->reloads && settings->names >= MANIFEST_NAMES_1_12)
		json_set(config, "auto_reload_config", json_bool(true));
	if (settings->tls == MANIFEST_TLS_ON)
		json_set(config, "addresses", json_object("http", json_string("127.0.0.1"), NULL));
}

cJSON *manifest_acl_stanza(enum manifest_acls mode)
{
	return json_object("enabled", json_bool(true),
			   "default_policy", json_string(mode == MANIFEST_ACLS_ALLOW ? "allow" : "deny"),
			   "down_policy", json_string("extend-cache"),
			   NULL);
}

/*
 * -bind, -advertise, -client and -node are not set here. They differ for each pod, so they are command-line arguments.
 */
cJSON *manifest_server_config(const struct manifest_settings *settings)
{
	const struct host_ports ports = host_ports_of(settings->values);
	_cleanup_free_ char *host = manifest_join_host(settings);
	cJSON *config = json_object(
		"datacenter", json_string(settings->datacenter),
		"data_dir", json_string("/consul/data"),
		"retry_join", json_array(json_string(host)),
		"retry_interval", json_string("3s"),
		"leave_on_terminate", json_bool(true),
		"skip_leave_on_interrupt", json_bool(true),
		"performance", json_object("raft_multiplier", json_int(1),
					   /* A server that has left fails every request until it exits. */
					   "leave_drain_time", json_string("1s"),
					   NULL),
		"autopilot", json_object("cleanup_dead_servers", json_bool(true),
					 "last_contact_threshold", json_string("200ms"),
					 "max_trailing_logs", json_int(250),
					 "server_stabilization_time", json_string("10s"),
					 NULL),
		"connect", json_object("enabled", json_bool(settings->mesh), NULL),
		"disable_update_check", json_bool(true),
		"ports", json_object("server", json_int(ports.rpc),
				     "serf_lan", json_int(ports.gossip),
				     "serf_wan", json_int(ports.wan_gossip),
				     "http", json_int(PORT_HTTP),
				     "https", json_int(settings->tls == MANIFEST_TLS_OFF ? -1 : PORT_HTTPS),
				     "grpc", json_int(manifest_has_grpc(settings) ? PORT_GRPC : -1),
				     "grpc_tls", settings->names >= MANIFEST_NAMES_1_14 ?
					     json_int(manifest_has_grpc_tls(settings) ? PORT_GRPC_TLS : -1) : NULL,
				     "dns", json_int(PORT_DNS),
				     NULL),
		NULL);

	/*
	 * Client agents use retry_join only when they start. After all servers have been replaced, the servers must
	 * therefore contact the agents.
	 */
	json_set(config, "rejoin_after_leave", json_bool(true));
	add_tls(config, settings);
	if (settings->acls)
		json_set(config, "acl", manifest_acl_stanza(settings->acls));
	if (settings->mesh && settings->tls == MANIFEST_TLS_ON)
		json_set(config, "auto_encrypt", json_object("allow_tls", json_bool(true), NULL));
	/* Without disable_hostname, the name of each gauge would contain the server's name. */
	if (settings->metrics)
		json_set(config, "telemetry", json_object("prometheus_retention_time", json_string("5m"),
							  "disable_hostname", json_bool(true), NULL));
	return config;
}

/* clang-format on */

int manifest_configuration(const cJSON *pod_template, cJSON **ret_server, cJSON **ret_extra, struct err *err)
{
	const cJSON *annotations = json_at(pod_template, "metadata.annotations");
	const cJSON *server = json_get(annotations, MANIFEST_ANNOTATION_SERVER);
	const cJSON *extra = json_get(annotations, MANIFEST_ANNOTATION_SETTINGS);

	if (cJSON_IsString(server) && json_parse(server->valuestring, strlen(server->valuestring), ret_server, err) < 0)
		return err_wrap(err, "annotation " MANIFEST_ANNOTATION_SERVER " of the pod template");
	if (cJSON_IsString(extra) && user_config_from_stored(extra->valuestring, ret_extra, err) < 0)
		return err_wrap(err, "annotation " MANIFEST_ANNOTATION_SETTINGS " of the pod template");
	return 0;
}

/* ------------------------------------------------------------------------------------------- names */

enum manifest_names manifest_names_of_image(const char *image)
{
	_cleanup_free_ char *tag = image_reference_tag(image);
	int64_t minor = tag ? parse_version_minor(tag + (*tag == 'v')) : -1;

	if (minor >= 14)
		return MANIFEST_NAMES_1_14;
	if (minor >= 12)
		return MANIFEST_NAMES_1_12;
	return minor >= 11 ? MANIFEST_NAMES_1_11 : MANIFEST_NAMES_OLDEST;
}

/* This is the first minor version of Consul Enterprise 1.x that needs a license to start. */
enum { LICENSE_MINOR = 10 };

bool manifest_needs_license(const char *image)
{
	_cleanup_free_ char *tag = image_reference_tag(image);
	int64_t minor = tag ? parse_version_minor(tag + (*tag == 'v')) : -1;

	return (strstr(image, "consul-enterprise") || (tag && strstr(tag, "-ent"))) &&
	       (minor < 0 || minor >= LICENSE_MINOR);
}

/* ------------------------------------------------------------------------------------------- modes */

bool manifest_mesh_of(const cJSON *config)
{
	return json_bool_at(config, "connect.enabled", false);
}
