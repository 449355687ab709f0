#include "consul/manifest/clients.h"

#include "consul/manifest/host_ports.h"
#include "consul/manifest/pod.h"
#include "consul/manifest/values.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"

#define CONFIG_FILE   "client.json"
#define TLS_DIRECTORY "/consul/tls/"

static const char agent_readiness[] = "leader=http://127.0.0.1:8500/v1/status/leader\n"
                                      "{ curl -fsS -m 2 $leader 2>/dev/null || wget -q -O - $leader; } | grep -q :\n";

bool clients_have_certificate(const struct manifest_settings *settings)
{
	return settings->tls != MANIFEST_TLS_OFF && !(settings->mesh && settings->tls == MANIFEST_TLS_ON);
}

/* The functions below are formatted to resemble the YAML that they produce. */
/* clang-format off */

/* ---------------------------------------------------------------------------------- client agents */

static cJSON *agent_labels(const struct manifest_settings *settings)
{
	return json_object("app.kubernetes.io/name", json_string(CLIENT_AGENT_NAME),
			   "app.kubernetes.io/instance", json_string(settings->name),
			   "app.kubernetes.io/component", json_string("client"),
			   NULL);
}

static cJSON *agent_metadata(const struct manifest_settings *settings)
{
	return json_object("name", json_stringf("%s-agent", settings->name),
			   "namespace", json_string(settings->namespace_name),
			   "labels", agent_labels(settings),
			   NULL);
}

static void add_agent_tls(cJSON *config, const struct manifest_settings *settings, const struct clients_tls_files *tls)
{
	cJSON *files = json_object("ca_file", json_string(tls->ca),
				   "cert_file", json_string(tls->certificate),
				   "key_file", json_string(tls->key),
				   "verify_outgoing", json_bool(true),
				   NULL);
	cJSON *item;

	if (settings->names >= MANIFEST_NAMES_1_12) {
		json_set(config, "tls", json_object(
			"defaults", files,
			"internal_rpc", json_object("verify_server_hostname", json_bool(true), NULL),
			NULL));
		return;
	}
	while ((item = cJSON_DetachItemFromArray(files, 0)))
		cJSON_AddItemToArray(config, item);
	cJSON_Delete(files);
	json_set(config, "verify_server_hostname", json_bool(true));
}

static void add_agent_security(cJSON *config, const struct manifest_settings *settings, const struct clients_tls_files *tls)
{
	if (settings->tls != MANIFEST_TLS_OFF)
		add_agent_tls(config, settings, tls);
	if (settings->tls != MANIFEST_TLS_OFF && !tls->certificate)
		json_set(config, "auto_encrypt", json_object("tls", json_bool(true), NULL));
	if (settings->acls != MANIFEST_ACLS_OFF)
		json_set(config, "acl", manifest_acl_stanza(settings->acls));
}

/* The short name keeps agents that are copied to another namespace from joining the original servers. */
static cJSON *agent_join_host(const struct manifest_settings *settings)
{
	_cleanup_free_ char *host = manifest_join_host(settings);

	return json_string(host);
}

/*
 * Agents leave when they stop. Disabling leave_on_terminate would not reliably keep their sessions, because gossip
 * detects a stopped agent within seconds. The cluster would also reject the new pod's address for about a minute, and
 * the agents of removed nodes would remain in the member list as failed.
 *
 * In one measurement with Consul 1.14.11, an agent that was replaced after 3 seconds worked after 8 seconds if it had
 * left, and after about 58 seconds otherwise, even with the same node ID. With a fixed IP address, a session survived a
 * pause of 3 seconds, but not of 6. A session without health checks survives if the agent does not leave, but the
 * application cannot renew the session while the agent is down.
 */
static char *agent_config(const struct manifest_settings *settings)
{
	const struct clients_tls_files tls = {
		.ca = TLS_DIRECTORY MANIFEST_KEY_AUTHORITY,
		.certificate = clients_have_certificate(settings) ? TLS_DIRECTORY MANIFEST_KEY_CERTIFICATE : NULL,
		.key = clients_have_certificate(settings) ? TLS_DIRECTORY MANIFEST_KEY_KEY : NULL,
	};
	_cleanup_json_ cJSON *config = json_object(
		"datacenter", json_string(settings->datacenter),
		"data_dir", json_string("/consul/data"),
		"retry_join", json_array(agent_join_host(settings)),
		"retry_interval", json_string("5s"),
		"leave_on_terminate", json_bool(true),
		"disable_update_check", json_bool(true),
		"ports", json_object("http", json_int(PORT_HTTP),
				     "dns", json_int(PORT_DNS),
				     "grpc", json_int(settings->mesh ? PORT_GRPC : -1),
				     "grpc_tls", settings->names >= MANIFEST_NAMES_1_14 ? json_int(-1) : NULL,
				     NULL),
		NULL);

	host_ports_configure_agent(settings->values, config);
	add_agent_security(config, settings, &tls);
	return json_text_pretty(config);
}

static cJSON *agent_config_map(const struct manifest_settings *settings)
{
	_cleanup_free_ char *text = agent_config(settings);

	return manifest_config_map(agent_metadata(settings), json_object(CONFIG_FILE, json_string(text), NULL));
}

static cJSON *agent_ports(const struct manifest_settings *settings, const char *key)
{
	return json_array(pod_port(key, "http", PORT_HTTP, "TCP"),
			  pod_port(key, "dns-tcp", PORT_DNS, "TCP"),
			  pod_port(key, "dns-udp", PORT_DNS, "UDP"),
			  settings->mesh ? pod_port(key, "grpc", PORT_GRPC, "TCP") : NULL);
}

/*
 * Returns a Service that routes a pod's requests to the client agent on the same node. The pod needs that agent,
 * because the agent registers the pod's services and runs their health checks.
 */
static cJSON *agent_service(const struct manifest_settings *settings)
{
	return json_object(
		"apiVersion", json_string("v1"),
		"kind", json_string("Service"),
		"metadata", agent_metadata(settings),
		"spec", json_object("internalTrafficPolicy", json_string("Local"),
				    "selector", agent_labels(settings),
				    "ports", agent_ports(settings, "port"),
				    NULL),
		NULL);
}

static cJSON *field_env(const char *name, const char *field)
{
	return json_object("name", json_string(name),
			   "valueFrom", json_object("fieldRef", json_object("fieldPath", json_string(field), NULL), NULL),
			   NULL);
}

static cJSON *agent_container(const struct manifest_settings *settings)
{
	return json_object(
		"name", json_string("consul"),
		"image", json_string(settings->image),
		"command", json_array(json_string("consul"), json_string("agent")),
		"args", json_array(json_string("-config-dir=/consul/config"),
				   json_string("-node=$(NODE_NAME)"),
				   json_string("-bind=$(POD_IP)"),
				   json_string("-advertise=$(POD_IP)"),
				   json_string("-client=$(POD_IP) 127.0.0.1")),
		"env", json_array(field_env("NODE_NAME", "spec.nodeName"), field_env("POD_IP", "status.podIP")),
		"ports", agent_ports(settings, "containerPort"),
		"readinessProbe", json_object(
			"exec", json_object("command", json_array(json_string("/bin/sh"), json_string("-c"),
								  json_string(agent_readiness)), NULL),
			"periodSeconds", json_int(5),
			"timeoutSeconds", json_int(5),
			NULL),
		"resources", json_object(
			"requests", json_object("cpu", json_string("50m"), "memory", json_string("64Mi"), NULL),
			NULL),
		"volumeMounts", json_array(pod_mount("data", "/consul/data", false),
					   pod_mount("config", "/consul/config", false),
					   settings->tls == MANIFEST_TLS_OFF ? NULL : pod_mount("tls", "/consul/tls", false),
					   pod_mount("tmp", "/tmp", false)),
		NULL);
}

static cJSON *agent_ca_source(const struct manifest_settings *settings)
{
	if (settings->bundle)
		return pod_key_source("configMap", settings->name, AUTHORITY_CONFIGMAP_SUFFIX, MANIFEST_KEY_AUTHORITY,
				      MANIFEST_KEY_AUTHORITY);
	return pod_source("secret", manifest_tls_secret(settings),
			  json_array(pod_key_file(MANIFEST_KEY_AUTHORITY, MANIFEST_KEY_AUTHORITY)));
}

static cJSON *agent_volumes(const struct manifest_settings *settings)
{
	const char *name = settings->name;
	cJSON *config = json_array(
	    pod_key_source("configMap", name, "-agent", CONFIG_FILE, CONFIG_FILE),
	    pod_key_source("secret", name, "-gossip", MANIFEST_GOSSIP_FILE, MANIFEST_GOSSIP_FILE),
	    settings->acls ? pod_key_source("secret", name, "-agent", MANIFEST_AGENT_FILE, MANIFEST_AGENT_FILE) : NULL);
	cJSON *tls = settings->tls == MANIFEST_TLS_OFF ? NULL : json_array(
	    agent_ca_source(settings),
	    !clients_have_certificate(settings) ? NULL :
	        pod_source("secret", json_stringf("%s-agent", name),
	                   json_array(pod_key_file(MANIFEST_KEY_CERTIFICATE, MANIFEST_KEY_CERTIFICATE),
	                              pod_key_file(MANIFEST_KEY_KEY, MANIFEST_KEY_KEY))));

	return json_array(pod_projected("config", config),
	                  tls ? pod_projected("tls", tls) : NULL,
	                  pod_empty_dir("data"),
	                  pod_empty_dir("tmp"));
}

static cJSON *agent_daemon_set(const struct manifest_settings *settings, const cJSON *set)
{
	cJSON *template = json_object(
		"metadata", json_object("labels", agent_labels(settings), NULL),
		"spec", json_object(
			"automountServiceAccountToken", json_bool(false),
			"enableServiceLinks", json_bool(false),
			"containers", json_array(agent_container(settings)),
			"volumes", agent_volumes(settings),
			NULL),
		NULL);

	host_ports_add_to_agent(settings->values, template);
	values_add_to_pod(set, SETTING_AGENTS, template);
	return json_object(
		"apiVersion", json_string("apps/v1"),
		"kind", json_string("DaemonSet"),
		"metadata", agent_metadata(settings),
		"spec", json_object(
			"selector", json_object("matchLabels", agent_labels(settings), NULL),
			"template", template,
			NULL),
		NULL);
}

cJSON *clients_agent(const struct manifest_settings *settings, const cJSON *set)
{
	return json_array(agent_config_map(settings), agent_service(settings), agent_daemon_set(settings, set));
}

char *clients_host_path(const struct manifest_settings *settings)
{
	return xasprintf("/var/lib/kubectl-consul/%s/%s", settings->namespace_name, settings->name);
}

/*
 * Returns an init container that makes `user` the owner of the directory with the agent's registrations. It is needed
 * because the kubelet creates a hostPath directory that is owned by root, and fsGroup does not apply to such a
 * directory.
 */
static cJSON *chown_container(const cJSON *agent, int64_t user)
{
	return json_object(
		"name", json_string("own-registrations"),
		"image", json_string(json_string_at(agent, "image")),
		"command", json_array(json_string("chown"), json_string("-hR"), json_stringf("%lld", (long long)user)),
		"resources", json_copy_at(agent, "resources"),
		"securityContext", json_object(
			"runAsUser", json_int(0),
			"runAsNonRoot", json_bool(false),
			"allowPrivilegeEscalation", json_bool(false),
			"readOnlyRootFilesystem", json_bool(true),
			"capabilities", json_object("drop", json_array(json_string("ALL")),
						    "add", json_array(json_string("CHOWN"), json_string("DAC_OVERRIDE")),
						    NULL),
			NULL),
		"volumeMounts", cJSON_CreateArray(),
		NULL);
}

bool clients_keep_registrations(const struct manifest_settings *settings, cJSON *daemon_set)
{
	static const char *const folders[] = { CLIENTS_SERVICES_VOLUME, "checks" };
	cJSON *spec = json_member(json_member(json_member(daemon_set, "spec"), "template"), "spec");
	cJSON *agent = cJSON_GetArrayItem(json_member(spec, "containers"), 0), *init;
	int64_t user = json_int_at(agent, "securityContext.runAsUser", json_int_at(spec, "securityContext.runAsUser", -1));
	_cleanup_free_ char *host_path = clients_host_path(settings);

	if (user < 0)
		return false;
	init = chown_container(agent, user);
	for (size_t i = 0; i < ARRAY_SIZE(folders); i++) {
		_cleanup_free_ char *path = xasprintf("/consul/data/%s", folders[i]);

		cJSON_AddItemToArray(json_member(init, "command"), json_string(path));
		cJSON_AddItemToArray(json_member(init, "volumeMounts"), pod_mount(folders[i], path, false));
		cJSON_AddItemToArray(json_member(agent, "volumeMounts"), pod_mount(folders[i], path, false));
		cJSON_AddItemToArray(json_member(spec, "volumes"), json_object(
			"name", json_string(folders[i]),
			"hostPath", json_object("path", json_stringf("%s/%s", host_path, folders[i]),
						"type", json_string("DirectoryOrCreate"),
						NULL),
			NULL));
	}
	json_set(spec, "initContainers", json_array(init));
	return true;
}

const cJSON *clients_http_port(const cJSON *daemon_set)
{
	return json_named(json_get(kube_named_container(json_at(daemon_set, "spec.template"), "consul"), "ports"), "http");
}

void clients_set_host_port(cJSON *daemon_set, int64_t port, const char *host_ip)
{
	cJSON *spec = json_member(json_member(json_member(daemon_set, "spec"), "template"), "spec");
	cJSON *agent = cJSON_GetArrayItem(json_member(spec, "containers"), 0);
	cJSON *http = cJSON_GetArrayItem(json_member(agent, "ports"), 0);

	json_set(http, "hostPort", json_int(port));
	json_set(http, "hostIP", json_string(host_ip));
}

/* --------------------------------------------------------------------------------------- machines */

/*
 * bind_addr is set because an agent otherwise refuses to start on a machine that has several private addresses.
 * rejoin_after_leave is set so that a restarted agent also tries to join the members that it last knew. This helps if
 * the servers have moved to other nodes.
 */
cJSON *clients_machine(const struct manifest_settings *settings, const char *name, const struct strv *join_addresses,
		       const struct clients_tls_files *tls)
{
	cJSON *config = json_object(
		"node_name", json_string(name),
		"datacenter", json_string(settings->datacenter),
		"data_dir", json_string("data"),
		"bind_addr", json_string("{{ GetPrivateIP }}"),
		"retry_join", json_strings(join_addresses),
		"retry_interval", json_string("5s"),
		"rejoin_after_leave", json_bool(true),
		"disable_update_check", json_bool(true),
		NULL);

	add_agent_security(config, settings, tls);
	return config;
}

/*
 * The token is also set as the agent's "default" token, which the agent uses for DNS queries and for the services in
 * its configuration.
 */
cJSON *clients_machine_secrets(const char *gossip_key, const char *token)
{
	return json_object(
		"encrypt", json_string(gossip_key),
		"acl", !token ? NULL : json_object(
			"tokens", json_object("agent", json_string(token), "default", json_string(token), NULL),
			NULL),
		NULL);
}

/* ------------------------------------------------------------------------------- consul-dataplane */

static int grpc_port(const struct manifest_settings *settings)
{
	return manifest_has_grpc_tls(settings) ? PORT_GRPC_TLS : PORT_GRPC;
}

/*
 * Returns whether dataplanes must find the servers only through DNS. The server watch returns the addresses that the
 * servers advertise, and the gRPC port is not open at a node's address.
 */
static bool skips_server_watch(const struct manifest_settings *settings)
{
	return host_ports_of(settings->values).enabled;
}

static cJSON *secret_env(const struct manifest_settings *settings, const char *name, const char *suffix)
{
	if (settings->acls == MANIFEST_ACLS_OFF)
		return NULL;
	return json_object(
		"name", json_string(name),
		"valueFrom", json_object(
			"secretKeyRef", json_object("name", json_stringf("%s%s", settings->name, suffix),
						    "key", json_string(MANIFEST_KEY_TOKEN),
						    NULL),
			NULL),
		NULL);
}

static cJSON *dataplane_ca_volume(const struct manifest_settings *settings)
{
	cJSON *items = json_array(pod_key_file(MANIFEST_KEY_AUTHORITY, MANIFEST_KEY_AUTHORITY));

	if (settings->bundle)
		return json_object(
			"name", json_string("consul-ca"),
			"configMap", json_object("name", json_stringf("%s" AUTHORITY_CONFIGMAP_SUFFIX, settings->name),
						 "items", items,
						 NULL),
			NULL);
	return json_object(
		"name", json_string("consul-ca"),
		"secret", json_object("secretName", manifest_tls_secret(settings), "items", items, NULL),
		NULL);
}

/* The address names the namespace, because an application's pod can run in any namespace that has a copy of the CA. */
cJSON *clients_dataplane(const struct manifest_settings *settings)
{
	bool tls = settings->tls != MANIFEST_TLS_OFF, acls = settings->acls != MANIFEST_ACLS_OFF;
	cJSON *container = json_object(
		"name", json_string("consul-dataplane"),
		"env", json_array(
			pod_env("DP_CONSUL_ADDRESSES", json_stringf("%s.%s.svc", settings->name, settings->namespace_name)),
			pod_env("DP_CONSUL_GRPC_PORT", json_stringf("%d", grpc_port(settings))),
			pod_env("DP_SERVER_WATCH_DISABLED", skips_server_watch(settings) ? json_string("true") : NULL),
			pod_env("DP_TLS_DISABLED", tls ? NULL : json_string("true")),
			pod_env("DP_CA_CERTS", tls ? json_string(TLS_DIRECTORY MANIFEST_KEY_AUTHORITY) : NULL),
			pod_env("DP_TLS_SERVER_NAME", tls ? json_stringf("server.%s.consul", settings->datacenter) : NULL),
			pod_env("DP_CREDENTIAL_TYPE", acls ? json_string("static") : NULL),
			secret_env(settings, "DP_CREDENTIAL_STATIC_TOKEN", "-dataplane")),
		"volumeMounts", tls ? json_array(pod_mount("consul-ca", "/consul/tls", false)) : NULL,
		NULL);

	return json_object("spec", json_object("containers", json_array(container),
					       "volumes", tls ? json_array(dataplane_ca_volume(settings)) : NULL,
					       NULL),
			   NULL);
}

/* --------------------------------------------------------------------------------- HashiCorp's chart */

static cJSON *secret_reference(cJSON *name, const char *key)
{
	return json_object("secretName", name, "secretKey", json_string(key), NULL);
}

/*
 * The chart expects the namespace selector as a string. This selector replaces the chart's default, so it repeats the
 * system namespaces that the default excludes.
 */
static cJSON *other_namespaces(const struct manifest_settings *settings)
{
	return json_stringf("matchExpressions:\n"
			    "  - key: kubernetes.io/metadata.name\n"
			    "    operator: NotIn\n"
			    "    values: [\"%s\", kube-system, local-path-storage, openebs, gmp-system, gke-managed-cim]\n"
			    "  - key: openshift.io/cluster-monitoring\n"
			    "    operator: DoesNotExist\n",
			    settings->namespace_name);
}

/*
 * The servers validate a pod's token by calling the API server. They run inside the Kubernetes cluster, so
 * k8sAuthMethodHost is the API server's in-cluster name.
 */
cJSON *clients_helm(const struct manifest_settings *settings, bool excludes_namespace)
{
	bool tls = settings->tls != MANIFEST_TLS_OFF, acls = settings->acls != MANIFEST_ACLS_OFF;

	return json_object(
		"global", json_object(
			"enabled", json_bool(false),
			"datacenter", json_string(settings->datacenter),
			"tls", !tls ? NULL : json_object(
				"enabled", json_bool(true),
				"caCert", secret_reference(manifest_tls_secret(settings), MANIFEST_KEY_AUTHORITY),
				NULL),
			"acls", !acls ? NULL : json_object(
				"manageSystemACLs", json_bool(true),
				"bootstrapToken", secret_reference(json_stringf("%s-acl-bootstrap", settings->name), MANIFEST_KEY_TOKEN),
				NULL),
			NULL),
		"server", json_object("enabled", json_bool(false), NULL),
		"externalServers", json_object(
			"enabled", json_bool(true),
			"hosts", json_array(json_stringf("%s.%s.svc", settings->name, settings->namespace_name)),
			"httpsPort", json_int(tls ? PORT_HTTPS : PORT_HTTP),
			"grpcPort", json_int(grpc_port(settings)),
			"skipServerWatch", skips_server_watch(settings) ? json_bool(true) : NULL,
			"tlsServerName", tls ? json_stringf("server.%s.consul", settings->datacenter) : NULL,
			"k8sAuthMethodHost", acls ? json_string("https://kubernetes.default.svc:443") : NULL,
			NULL),
		"connectInject", json_object(
			"enabled", json_bool(true),
			/* The chart's default budget allows no eviction of an injector, which blocks node drains. */
			"replicas", json_int(2),
			"disruptionBudget", json_object("minAvailable", json_int(1), NULL),
			"namespaceSelector", excludes_namespace ? other_namespaces(settings) : NULL,
			NULL),
		NULL);
}

/* clang-format on */
