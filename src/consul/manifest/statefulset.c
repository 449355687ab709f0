/* This file renders the StatefulSet of the servers, for include/consul/manifest/manifest.h. */
#include "consul/manifest/manifest.h"

#include "consul/manifest/host_ports.h"
#include "consul/manifest/pod.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/volume_guard.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "consul/model/stored_format.h"
#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"

#define ACL_DIRECTORY     "/consul/acl"
#define LICENSE_DIRECTORY "/consul/license"
#define LICENSE_VOLUME    "license"

/*
 * This is the script of the readiness probe. A server is ready if it is the leader, or if it can reach a leader that
 * lists the server's current address as a voter. As a result, rollouts and node drains wait until the server is a
 * voter, and clients are not sent to an isolated server.
 *
 * The script looks for the server's address, because the node name may be unknown. A Raft entry that still has the
 * server's previous address does not count. The leader is ready even if its own Raft entry has an old address, because
 * a leader does not correct that address while there are fewer than three peers (tested on 1.8.7; see Consul's
 * joinConsulServer). If there is no leader, the script sends no further requests, because Consul would block them and
 * log an error.
 *
 * A peer without a vote keeps asking for most of the probe's period, so that it is ready soon after its promotion. A
 * shorter period would cost CPU time for as long as the server runs.
 *
 * The script uses plain HTTP on the loopback address. It uses curl, which the official images contain, and otherwise
 * BusyBox wget. It does not pass -T to wget, because that option crashes Debian's static build. wget accepts a header
 * only on its command line, which would expose the token. Without curl, the script therefore sends the token with nc
 * and the shell builtin printf.
 *
 * If the request with the token fails, the script retries without a token. Consul rejects a token that it does not know
 * yet, even if the request needs no token.
 */
static const char readiness_script[] =
    "api=http://127.0.0.1:8500/v1\n"
    "peers=operator/raft/configuration\n"
    "token=" ACL_DIRECTORY "/" MANIFEST_KEY_PROBE "\n"
    "get() {\n"
    "  if command -v curl >/dev/null; then curl -fsS -m 2 \"$api/$1\"; else wget -q -O - \"$api/$1\"; fi\n"
    "}\n"
    "get_with_token() {\n"
    "  [ -r $token ] || return\n"
    "  if command -v curl >/dev/null; then\n"
    "    curl -fsS -m 2 -H @$token \"$api/$1\"\n"
    "  elif command -v nc >/dev/null; then\n"
    "    printf 'GET /v1/%s HTTP/1.0\\r\\n%s\\r\\n\\r\\n' \"$1\" \"$(cat $token)\" | nc -w 2 127.0.0.1 8500\n"
    "  fi\n"
    "}\n"
    "vote() { tr '{' '\\n' | grep -F \"\\\"Address\\\":\\\"$address\\\"\" | grep -F '\"Voter\":'; }\n"
    "case $(get status/leader) in\n"
    "\"\\\"$address\\\"\") exit 0 ;;\n"
    "*:*) ;;\n"
    "*) echo \"$address knows no leader\"; exit 1 ;;\n"
    "esac\n"
    "for _ in 1 2 3 4 5 6 7 8; do\n"
    "  case $(get_with_token $peers | vote || get $peers | vote) in\n"
    "  *'\"Voter\":true'*) exit 0 ;;\n"
    "  *'\"Voter\":false'*) sleep 0.3 ;;\n"
    "  *) break ;;\n"
    "  esac\n"
    "done\n"
    "echo \"$address is not a voter of raft, or does not reach the leader\"\n"
    "exit 1\n";

static cJSON *probe_script(const struct manifest_settings *settings)
{
	const struct host_ports ports = host_ports_of(settings->values);
	const char *variable = ports.enabled ? HOST_PORTS_ADDRESS_VARIABLE : "POD_IP";

	return json_stringf("address=$%s:%d\n"
	                    "case $%s in *:*) address=\"[$%s]:%d\" ;; esac\n"
	                    "%s",
	                    variable, ports.rpc, variable, variable, ports.rpc, readiness_script);
}

/* The functions below are formatted to resemble the YAML that they produce. */
/* clang-format off */

static cJSON *container_port(const char *name, int port, const char *protocol)
{
	return pod_port("containerPort", name, port, protocol);
}

static cJSON *readiness_probe(const struct manifest_settings *settings)
{
	return json_object(
		"exec", json_object(
			"command", json_array(json_string("/bin/sh"), json_string("-c"), probe_script(settings)),
			NULL),
		"initialDelaySeconds", json_int(2),
		"periodSeconds", json_int(3),
		"timeoutSeconds", json_int(5),
		"successThreshold", json_int(1),
		"failureThreshold", json_int(3),
		NULL);
}

/*
 * The container runs consul directly, because the image's entry point tries to change file owners as root. The API
 * listens on the pod's address (IPv4 or IPv6) and on the loopback address. With TLS, the setting "addresses" in the
 * configuration restricts plain HTTP to the loopback address.
 */
static cJSON *container(const struct manifest_settings *settings)
{
	const struct host_ports ports = host_ports_of(settings->values);

	return json_object(
		"name", json_string("consul"),
		"image", json_string(settings->image),
		"command", json_array(json_string("consul"), json_string("agent")),
		"args", json_array(json_string("-server"),
				   json_string("-ui"),
				   json_string("-config-dir=/consul/config"),
				   json_string("-node=$(POD_NAME)"),
				   json_string("-bind=$(POD_IP)"),
				   host_ports_advertise_flag(&ports),
				   json_string("-client=$(POD_IP) 127.0.0.1")),
		"env", json_array(pod_field_env("POD_NAME", "metadata.name"),
				  pod_field_env("POD_IP", "status.podIP"),
				  ports.enabled ? pod_field_env(HOST_PORTS_ADDRESS_VARIABLE, "status.hostIP") : NULL,
				  pod_env("CONSUL_LICENSE_PATH", settings->license_secret
					  ? json_string(LICENSE_DIRECTORY "/" MANIFEST_KEY_LICENSE) : NULL)),
		"ports", json_array(host_ports_container_port(&ports, "server", ports.rpc, "TCP"),
				    host_ports_container_port(&ports, "serf-lan-tcp", ports.gossip, "TCP"),
				    host_ports_container_port(&ports, "serf-lan-udp", ports.gossip, "UDP"),
				    host_ports_container_port(&ports, "serf-wan-tcp", ports.wan_gossip, "TCP"),
				    host_ports_container_port(&ports, "serf-wan-udp", ports.wan_gossip, "UDP"),
				    settings->tls == MANIFEST_TLS_ON ? NULL : container_port("http", PORT_HTTP, "TCP"),
				    settings->tls == MANIFEST_TLS_OFF ? NULL : container_port("https", PORT_HTTPS, "TCP"),
				    manifest_has_grpc(settings) ? container_port("grpc", PORT_GRPC, "TCP") : NULL,
				    manifest_has_grpc_tls(settings) ? container_port("grpc-tls", PORT_GRPC_TLS, "TCP") : NULL,
				    container_port("dns-tcp", PORT_DNS, "TCP"),
				    container_port("dns-udp", PORT_DNS, "UDP")),
		"readinessProbe", readiness_probe(settings),
		"resources", json_object(
			"requests", json_object("cpu", json_string("100m"),
						"memory", json_string(MANIFEST_MEMORY), NULL),
			NULL),
		"securityContext", pod_container_security(),
		"volumeMounts", json_array(pod_mount("data", "/consul/data", false),
					   pod_mount("config", "/consul/config", true),
					   settings->tls == MANIFEST_TLS_OFF ? NULL : pod_mount("tls", "/consul/tls", true),
					   settings->acls ? pod_mount("acl", ACL_DIRECTORY, true) : NULL,
					   pod_mount("tmp", "/tmp", false),
					   settings->license_secret ? pod_mount(LICENSE_VOLUME, LICENSE_DIRECTORY, true) : NULL),
		NULL);
}

/* Returns the volume source that exposes the configuration in the pod's own annotations as files. */
static cJSON *own_configuration(const struct manifest_settings *settings)
{
	return json_object(
		"downwardAPI", json_object(
			"items", json_array(pod_annotation_file(MANIFEST_ANNOTATION_SERVER, MANIFEST_SERVER_FILE),
					    pod_annotation_file(MANIFEST_ANNOTATION_SETTINGS, user_config_file(settings->extra))),
			NULL),
		NULL);
}

/*
 * This projected volume combines the configuration files from ConfigMaps and Secrets in one directory, which Consul
 * reads with -config-dir.
 */
static cJSON *config_volume(const struct manifest_settings *settings)
{
	const char *tokens = settings->names_recovery ? MANIFEST_AGENT_FILE_1_11 : MANIFEST_AGENT_FILE;

	return pod_projected("config", json_array(
	    own_configuration(settings),
	    pod_key_source("configMap", settings->name, "-server", MANIFEST_SERVER_FILE, MANIFEST_EXPECT_FILE),
	    pod_key_source("secret", settings->name, "-gossip", MANIFEST_GOSSIP_FILE, MANIFEST_GOSSIP_FILE),
	    settings->acls ? pod_key_source("secret", settings->name, "-acl", tokens, MANIFEST_AGENT_FILE) : NULL));
}

/*
 * The whole Secret is mounted, so that its three files change together. A server that presents a new certificate
 * therefore also has the new CA bundle.
 */
static cJSON *tls_volume(const struct manifest_settings *settings)
{
	if (settings->tls == MANIFEST_TLS_OFF)
		return NULL;
	return json_object("name", json_string("tls"),
			   "secret", json_object("secretName", manifest_tls_secret(settings),
						 "defaultMode", json_int(MODE_GROUP_READ),
						 NULL),
			   NULL);
}

/*
 * This volume contains the token header for the readiness probe. It is optional, so that the token can be added later.
 */
static cJSON *acl_volume(const struct manifest_settings *settings)
{
	if (!settings->acls)
		return NULL;
	return json_object("name", json_string("acl"),
			   "secret", json_object("secretName", json_stringf("%s-acl", settings->name),
						 "defaultMode", json_int(MODE_GROUP_READ),
						 "items", json_array(pod_key_file(MANIFEST_KEY_PROBE, MANIFEST_KEY_PROBE)),
						 "optional", json_bool(true),
						 NULL),
			   NULL);
}

static cJSON *license_volume(const struct manifest_settings *settings)
{
	if (!settings->license_secret)
		return NULL;
	return json_object("name", json_string(LICENSE_VOLUME),
			   "secret", json_object("secretName", json_string(settings->license_secret),
						 "defaultMode", json_int(MODE_GROUP_READ),
						 NULL),
			   NULL);
}

static cJSON *apart(const struct manifest_settings *settings, const char *topology, int weight)
{
	return json_object(
		"weight", json_int(weight),
		"podAffinityTerm", json_object(
			"topologyKey", json_string(topology),
			"labelSelector", json_object("matchLabels", manifest_selector_of(settings->name), NULL),
			NULL),
		NULL);
}

/*
 * The anti-affinity is only a preference, because two servers on one node are better than a server that cannot be
 * scheduled.
 */
static cJSON *affinity(const struct manifest_settings *settings)
{
	return json_object(
		"podAntiAffinity", json_object(
			"preferredDuringSchedulingIgnoredDuringExecution",
			json_array(apart(settings, "kubernetes.io/hostname", 100),
				   apart(settings, "topology.kubernetes.io/zone", 50)),
			NULL),
		NULL);
}

/*
 * Returns a topology spread constraint for the servers. With only the anti-affinity, the scheduler might prefer an idle
 * node in a zone that already has a server to a busy node in a zone that has none.
 */
static cJSON *spread_over(const struct manifest_settings *settings, const char *topology)
{
	return json_object("maxSkew", json_int(1),
			   "topologyKey", json_string(topology),
			   "whenUnsatisfiable", json_string("ScheduleAnyway"),
			   "labelSelector", json_object("matchLabels", manifest_selector_of(settings->name), NULL),
			   NULL);
}

static cJSON *configuration_annotations(const struct manifest_settings *settings)
{
	_cleanup_json_ cJSON *server = manifest_server_config(settings);
	_cleanup_free_ char *server_text = json_text(server);
	_cleanup_free_ char *settings_text = user_config_text(settings->extra);

	return json_object(MANIFEST_ANNOTATION_SERVER, json_string(server_text),
			   MANIFEST_ANNOTATION_SETTINGS, json_string(settings_text),
			   NULL);
}

static cJSON *pod_template(const struct manifest_settings *settings)
{
	cJSON *consul = container(settings);

	volume_guard_add(consul, settings->name);
	return json_object(
		"metadata", json_object("labels", manifest_labels_of(settings->name),
					"annotations", configuration_annotations(settings),
					NULL),
		"spec", json_object(
			"serviceAccountName", json_string(settings->name),
			"automountServiceAccountToken", json_bool(false),
			"enableServiceLinks", json_bool(false),
			"terminationGracePeriodSeconds", json_int(60),
			"securityContext", pod_security(!settings->platform_ids),
			"affinity", affinity(settings),
			"topologySpreadConstraints", json_array(
				spread_over(settings, "topology.kubernetes.io/zone"),
				spread_over(settings, "kubernetes.io/hostname")),
			"containers", json_array(consul),
			"volumes", json_array(config_volume(settings),
					      tls_volume(settings),
					      acl_volume(settings),
					      pod_empty_dir("tmp"),
					      license_volume(settings)),
			NULL),
		NULL);
}

/*
 * podManagementPolicy is "Parallel" because the first election needs all servers at the same time, and no server is
 * ready before that election. A Kubernetes rolling update starts at the highest ordinal, and might not wait for a lower
 * pod that is down. deploy therefore replaces the pods itself, using the OnDelete strategy.
 * The PodDisruptionBudget limits only evictions. A rolling update counts all unready pods only with the feature gate
 * MaxUnavailableStatefulSet, which is disabled by default in Kubernetes 1.34.
 */
cJSON *manifest_statefulset(const struct manifest_settings *settings)
{
	cJSON *metadata = manifest_metadata(settings, "");
	cJSON *claim_metadata = json_object("name", json_string("data"), "labels", manifest_selector_of(settings->name), NULL);
	_cleanup_free_ char *former_ports = settings->former_ports ? json_text(settings->former_ports) : NULL;
	cJSON *set;

	json_set(metadata, "annotations", json_object(
		MANIFEST_ANNOTATION_TLS, json_string(manifest_tls_name(settings->tls_wanted)),
		MANIFEST_ANNOTATION_MEMORY, json_string(MANIFEST_MEMORY),
		MANIFEST_ANNOTATION_BACK, json_string(settings->going_back_to),
		HOST_PORTS_ANNOTATION_FORMER, json_string(former_ports),
		NULL));
	set = json_object(
		"apiVersion", json_string("apps/v1"),
		"kind", json_string("StatefulSet"),
		"metadata", metadata,
		"spec", json_object(
			"serviceName", json_string(settings->name),
			"replicas", json_int(settings->replicas),
			"podManagementPolicy", json_string("Parallel"),
			"updateStrategy", json_object("type", json_string("RollingUpdate"), NULL),
			"selector", json_object("matchLabels", manifest_selector_of(settings->name), NULL),
			"template", pod_template(settings),
			"volumeClaimTemplates", json_array(pod_claim(claim_metadata, settings->storage_class, settings->storage_size)),
			NULL),
		NULL);
	stored_format_set(set);
	migrations_hold_back(&settings->migrations, set);
	return set;
}

/* clang-format on */

/*
 * The PVC templates are copied exactly, including their status and default values. Server-side apply treats
 * volumeClaimTemplates as a single value, so any difference would cause a conflict with the field manager that created
 * the list.
 */
void manifest_keep_immutable(cJSON *set, const cJSON *live)
{
	static const char *const immutable[] = { "serviceName", "podManagementPolicy", "selector",
		                                 "volumeClaimTemplates" };
	cJSON *spec = json_member(set, "spec");
	const cJSON *live_spec = json_get(live, "spec");

	for (size_t i = 0; i < ARRAY_SIZE(immutable); i++)
		json_set(spec, immutable[i], cJSON_Duplicate(json_get(live_spec, immutable[i]), true));
	manifest_complete(set);
}

/*
 * Kubernetes adds a default value for rollingUpdate, but rejects that field together with the strategy OnDelete. For
 * OnDelete, the function therefore sets rollingUpdate to null, which removes the field.
 */
void manifest_set_rolling(cJSON *set, bool rolling)
{
	cJSON *strategy = json_object("type", json_string(rolling ? "RollingUpdate" : "OnDelete"), NULL);
	cJSON *metadata = json_member(set, "metadata");
	cJSON *annotations = json_member(metadata, "annotations");

	if (!rolling)
		cJSON_AddItemToObject(strategy, "rollingUpdate", cJSON_CreateNull());
	json_set(json_member(set, "spec"), "updateStrategy", strategy);
	if (rolling && annotations) {
		json_set(annotations, MANIFEST_ANNOTATION_BACK, NULL);
		json_set(annotations, MANIFEST_ANNOTATION_MIGRATION, NULL);
	}
}

bool manifest_is_rolling(const cJSON *set)
{
	const cJSON *status = json_get(set, "status");

	if (str_equal(json_string_at(set, "spec.updateStrategy.type"), "OnDelete"))
		return true;
	if (json_int_at(status, "observedGeneration", 0) < json_int_at(set, "metadata.generation", 0))
		return true;
	return json_int_at(status, "replicas", 0) > json_int_at(status, "updatedReplicas", 0) &&
	       !str_equal(json_string_at(status, "currentRevision"), json_string_at(status, "updateRevision"));
}

static void complete_ports(const cJSON *owner, const char *key)
{
	cJSON *port;

	cJSON_ArrayForEach (port, json_get(owner, key))
		if (cJSON_IsObject(port) && !json_get(port, "protocol"))
			json_set(port, "protocol", json_string("TCP"));
}

static void complete_claims(const cJSON *spec)
{
	cJSON *claim;

	cJSON_ArrayForEach (claim, json_get(spec, "volumeClaimTemplates")) {
		if (cJSON_IsObject(claim) && !json_get(claim, "apiVersion"))
			json_set(claim, "apiVersion", json_string("v1"));
		if (cJSON_IsObject(claim) && !json_get(claim, "kind"))
			json_set(claim, "kind", json_string("PersistentVolumeClaim"));
	}
}

void manifest_complete(cJSON *object)
{
	static const char *const lists[] = { "initContainers", "containers" };
	const cJSON *spec = json_get(object, "spec");

	if (str_equal(json_string_at(object, "kind"), "Service"))
		complete_ports(spec, "ports");
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		JSON_FOR_EACH (container_object, json_get(json_at(spec, "template.spec"), lists[i]))
			complete_ports(container_object, "ports");
	complete_claims(spec);
}

/*
 * Returns true if the last path component starts with "consul", as in "registry:5000/hashicorp/consul:1.8.7@sha256:…".
 */
static bool is_consul_image(const char *image)
{
	const char *slash = image ? strrchr(image, '/') : NULL;
	const char *base = slash ? slash + 1 : image;

	return base && str_starts_with(base, "consul");
}

static bool mentions(const cJSON *list, const char *text)
{
	JSON_FOR_EACH (item, list)
		if (cJSON_IsString(item) && strstr(item->valuestring, text))
			return true;
	return false;
}

const char *const *manifest_probe_needs(const cJSON *set)
{
	static const char *const programs[] = { "tr", "grep", "curl wget", NULL };

	return manifest_probe_of(set) ? programs : NULL;
}

void manifest_set_image(cJSON *set, const char *image)
{
	static const char *const lists[] = { "initContainers", "containers" };
	_cleanup_free_ char *old = xstrdup_null(json_string_at(manifest_consul_container(set), "image"));
	cJSON *template = json_member(json_member(set, "spec"), "template");
	cJSON *spec = json_member(template, "spec"), *container;

	for (size_t i = 0; old && i < ARRAY_SIZE(lists); i++)
		cJSON_ArrayForEach (container, json_member(spec, lists[i]))
			if (str_equal(json_string_at(container, "image"), old))
				json_set(container, "image", json_string(image));
}

const char *manifest_license_secret_of(const cJSON *set)
{
	return json_string_at(json_named(json_at(set, "spec.template.spec.volumes"), LICENSE_VOLUME),
	                      "secret.secretName");
}

bool manifest_runs_consul(const cJSON *set)
{
	const cJSON *containers = kube_containers(json_at(set, "spec.template"));

	JSON_FOR_EACH (item, containers) {
		bool is_consul =
		    is_consul_image(json_string_at(item, "image")) || str_equal(json_string_at(item, "name"), "consul");

		if (is_consul && (cJSON_GetArraySize(containers) == 1 || mentions(json_get(item, "args"), "-server") ||
		                  mentions(json_get(item, "command"), "-server")))
			return true;
	}
	return false;
}
