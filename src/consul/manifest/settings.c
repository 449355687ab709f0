#include "consul/manifest/settings.h"

#include <stdlib.h>
#include <string.h>

#include "consul/manifest/host_ports.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/snapshot_resources.h"
#include "consul/manifest/ui_service.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "consul/model/tls/lifetime.h"
#include "util/json.h"
#include "util/mem.h"

static const char *const policies[] = { "allow", "deny", NULL };

/*
 * This macro defines a setting's key, and the command-line option that stores the setting in a member of struct
 * cluster_settings.
 */
#define WITH_OPTION(key_, member_, kind_, option_, ...)                                                                \
	.field = { .name = (key_),                                                                                     \
		   .kind = VALUES_OPTION,                                                                              \
		   .option = &(const struct option)OPTION(struct cluster_settings, member_, kind_, option_,            \
		                                          .key = (key_), __VA_ARGS__) },                               \
	.merge = SETTING_CUSTOM

/* Each row has the key and its type, then the help text, then the objects that the value applies to. */
/* clang-format off */
const struct setting settings_table[] = {
	{ WITH_OPTION("replicas", replicas, OPTION_INT, "replicas", .min = 1, .max = MANIFEST_REPLICAS_MAX, .value_name = "N",
	              .shown_default = "3",
	              .help = "Number of servers, usually 3 (the default) or 5. An existing cluster is scaled last, in "
	                      "the same way as with `kubectl consul scale`."),
	  .default_text = "3" },
	{ WITH_OPTION("image", image, OPTION_STRING, "image", .value_name = "IMAGE",
	              .shown_default = MANIFEST_IMAGE,
	              .help = "Container image of the servers, or only a version such as 1.21. Defaults to " MANIFEST_IMAGE
	                      " for a new cluster."),
	  .default_text = MANIFEST_IMAGE, .targets = SETTING_CONTAINER | SETTING_JOBS | SETTING_AGENTS },
	{ WITH_OPTION("datacenter", datacenter, OPTION_STRING, "datacenter", .value_name = "NAME",
	              .shown_default = MANIFEST_DATACENTER,
	              .help = "Name of the Consul datacenter. Default: " MANIFEST_DATACENTER ". Cannot be changed later."),
	  .default_text = MANIFEST_DATACENTER, .targets = SETTING_SERVER_POD | SETTING_AGENTS },
	{ WITH_OPTION("tls", tls, OPTION_FLAG, "tls",
	              .shown_default = "true",
	              .help = "Encrypt RPC and the HTTP API (the default for a new cluster). Enabling TLS in an existing "
	                      "cluster restarts each server three times."),
	  .default_text = "true", .targets = SETTING_SERVER_POD | SETTING_SNAPSHOT_JOBS | SETTING_AGENTS,
	  .strong_text = "true", .weakening = "RPC and the HTTP API are no longer encrypted" },
	{ WITH_OPTION("acls", acls, OPTION_FLAG, "acls",
	              .shown_default = "true",
	              .help = "Enable ACLs (the default for a new cluster). An existing cluster allows requests without "
	                      "a token until you set --acl-default-policy deny."),
	  .default_text = "true", .targets = SETTING_SERVER_POD | SETTING_SNAPSHOT_JOBS | SETTING_AGENTS },
	{ WITH_OPTION("aclDefaultPolicy", acl_policy, OPTION_CHOICE, "acl-default-policy", .choices = policies,
	              .first_choice = ACL_POLICY_ALLOW,
	              .help = "Policy for requests that no ACL rule covers: deny (the default for a new cluster) or allow. "
	                      "Implies --acls. A change restarts the servers."),
	  .targets = SETTING_SERVER_POD | SETTING_AGENTS,
	  .strong_text = "deny", .weakening = "requests without a token will be allowed to read and write" },
	{ WITH_OPTION("mesh", mesh, OPTION_FLAG, "mesh",
	              .help = "Enable the service mesh: Consul's CA for services and client agents, and gRPC ports for "
	                      "consul-dataplane. A change restarts the servers."),
	  .default_text = "false", .targets = SETTING_SERVER_POD | SETTING_AGENTS,
	  .strong_text = "true", .weakening = "services no longer receive certificates" },
	{ WITH_OPTION("metrics", metrics, OPTION_FLAG, "metrics",
	              .help = "Enable metrics for Prometheus. A change restarts the servers. See `kubectl consul explain "
	                      "monitoring`."),
	  .default_text = "false", .targets = SETTING_SERVER_POD,
	  .strong_text = "true", .weakening = "Prometheus no longer receives metrics" },
	{ WITH_OPTION("storageSize", storage_size, OPTION_STRING, "storage-size", .value_name = "SIZE",
	              .shown_default = MANIFEST_STORAGE_SIZE,
	              .help = "Size of each server's volume, " MANIFEST_STORAGE_SIZE " by default. Existing volumes are "
	                      "expanded if possible, or else replaced. Volumes cannot shrink."),
	  .default_text = MANIFEST_STORAGE_SIZE },
	{ WITH_OPTION("storageClass", storage_class, OPTION_STRING, "storage-class", .value_name = "NAME",
	              .help = "StorageClass of the volumes. Defaults to the default StorageClass. A change replaces the "
	                      "existing volumes, one at a time.") },
	{ WITH_OPTION("clusterDomain", cluster_domain, OPTION_STRING, "cluster-domain", .value_name = "DOMAIN",
	              .shown_default = CERTIFICATE_DOMAIN,
	              .help = "Kubernetes DNS domain for the names in the server certificate, " CERTIFICATE_DOMAIN " by "
	                      "default. To change it later, use `rotate certs`.") },
	{ WITH_OPTION("licenseSecret", license_secret, OPTION_STRING, "license-secret", .value_name = "NAME",
	              .help = "Existing Secret with the Enterprise license in the key \"" MANIFEST_KEY_LICENSE "\"."),
	  .targets = SETTING_SERVER_POD },

	{ .field = { .name = "resources", .kind = VALUES_OBJECT, .fields = values_resources,
	             .help = "CPU and memory of each server." },
	  .targets = SETTING_CONTAINER | SETTING_IMAGE_CHECK, .path = "resources" },
	{ .field = { .name = VALUES_SNAPSHOT_RESOURCES, .kind = VALUES_OBJECT, .fields = values_resources,
	             .help = "CPU and memory of snapshot jobs and temporary pods. Defaults to the servers' limits." },
	  .targets = SETTING_SNAPSHOT_JOBS, .merge = SETTING_CUSTOM },
	{ .field = { .name = "nodeSelector", .kind = VALUES_TEXTS,
	             .help = "Labels that a node must have to run servers." },
	  .targets = SETTING_SERVER_POD | SETTING_JOBS, .path = "spec.nodeSelector" },
	{ .field = { .name = "tolerations", .kind = VALUES_OBJECT, .is_list = true, .fields = values_toleration,
	             .help = "Node taints that the servers tolerate." },
	  .targets = SETTING_SERVER_POD | SETTING_JOBS, .path = "spec.tolerations" },
	{ .field = { .name = "affinity", .kind = VALUES_OBJECT, .fields = values_affinity,
	             .help = "Affinity rules of the server pods. podAntiAffinity replaces the default rule, which "
	                     "prefers different nodes and zones." },
	  .targets = SETTING_SERVER_POD | SETTING_JOBS, .path = "spec.affinity", .merge = SETTING_ADD_ENTRIES,
	  .shared_entry = "nodeAffinity" },
	{ .field = { .name = "topologySpreadConstraints", .kind = VALUES_OBJECT, .is_list = true,
	             .fields = values_spread_constraint,
	             .help = "How servers are spread over nodes and zones. A constraint without a labelSelector "
	                     "applies to the servers." },
	  .targets = SETTING_SERVER_POD, .path = "spec.topologySpreadConstraints" },
	{ .field = { .name = "priorityClassName", .kind = VALUES_TEXT,
	             .help = "PriorityClass of the pods." },
	  .targets = SETTING_SERVER_POD | SETTING_JOBS, .path = "spec.priorityClassName" },
	{ .field = { .name = "runtimeClassName", .kind = VALUES_TEXT, .help = "RuntimeClass of the pods." },
	  .targets = SETTING_SERVER_POD | SETTING_JOBS, .path = "spec.runtimeClassName" },
	{ .field = { .name = "imagePullSecrets", .kind = VALUES_OBJECT, .is_list = true, .fields = values_pull_secret,
	             .help = "Secrets with the credentials for the image registry." },
	  .targets = SETTING_SERVER_POD | SETTING_JOBS, .path = "spec.imagePullSecrets", .is_inherited = true },
	{ .field = { .name = "securityContext", .kind = VALUES_OBJECT, .fields = values_pod_security,
	             .keeps_null = true,
	             .help = "Security context of the pods: user, groups and profiles. Each key that you set overrides "
	                     "the default for that key. Set a key to null to remove its default." },
	  .targets = SETTING_SERVER_POD | SETTING_JOBS | SETTING_AGENTS, .path = "spec.securityContext",
	  .merge = SETTING_ADD_ENTRIES, .is_inherited = true },
	{ .field = { .name = "containerSecurityContext", .kind = VALUES_OBJECT, .fields = values_container_security,
	             .keeps_null = true,
	             .help = "Security context of the Consul container. Each key overrides its default, and null "
	                     "removes the default." },
	  .targets = SETTING_CONTAINER | SETTING_JOBS | SETTING_AGENTS, .path = "securityContext",
	  .merge = SETTING_ADD_ENTRIES, .is_inherited = true },
	{ .field = { .name = "env", .kind = VALUES_OBJECT, .is_list = true, .fields = values_variable,
	             .help = "Additional environment variables for the Consul container." },
	  .targets = SETTING_CONTAINER, .path = "env", .merge = SETTING_ADD_ITEMS, .item_key = "name" },
	{ .field = { .name = "envFrom", .kind = VALUES_OBJECT, .is_list = true, .fields = values_variables_from,
	             .help = "Secrets and ConfigMaps whose keys become environment variables." },
	  .targets = SETTING_CONTAINER, .path = "envFrom" },
	{ .field = { .name = "volumes", .kind = VALUES_OBJECT, .is_list = true, .fields = values_volume,
	             .help = "Additional volumes for the pods." },
	  .targets = SETTING_SERVER_POD, .path = "spec.volumes", .merge = SETTING_ADD_ITEMS, .item_key = "name" },
	{ .field = { .name = "volumeMounts", .kind = VALUES_OBJECT, .is_list = true, .fields = values_volume_mount,
	             .help = "Where to mount the additional volumes in the Consul container." },
	  .targets = SETTING_CONTAINER, .path = "volumeMounts", .merge = SETTING_ADD_ITEMS, .item_key = "mountPath" },
	{ .field = { .name = "podAnnotations", .kind = VALUES_TEXTS,
	             .help = "Additional annotations for the pods." },
	  .targets = SETTING_SERVER_POD | SETTING_SNAPSHOT_JOBS, .path = "metadata.annotations",
	  .merge = SETTING_ADD_ENTRIES },
	{ .field = { .name = "podLabels", .kind = VALUES_TEXTS,
	             .help = "Additional labels for the pods." },
	  .targets = SETTING_SERVER_POD | SETTING_SNAPSHOT_JOBS, .path = "metadata.labels",
	  .merge = SETTING_ADD_ENTRIES },
	{ .field = { .name = "annotations", .kind = VALUES_TEXTS,
	             .help = "Additional annotations for all objects except pods." },
	  .targets = SETTING_METADATA, .path = "metadata.annotations", .merge = SETTING_ADD_ENTRIES },
	{ .field = { .name = "labels", .kind = VALUES_TEXTS,
	             .help = "Additional labels for all objects except pods." },
	  .targets = SETTING_METADATA, .path = "metadata.labels", .merge = SETTING_ADD_ENTRIES },
	{ .field = { .name = "serviceAccountAnnotations", .kind = VALUES_TEXTS,
	             .help = "Additional annotations for the servers' ServiceAccount, for example to assign a cloud "
	                     "role." },
	  .targets = SETTING_METADATA, .path = "metadata.annotations", .merge = SETTING_ADD_ENTRIES,
	  .object_kind = "ServiceAccount" },
	{ .field = { .name = "service", .kind = VALUES_OBJECT, .fields = values_service,
	             .help = "Type, annotations and load balancer settings of NAME-client, the Service for clients." },
	  .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_UI, .kind = VALUES_OBJECT, .fields = values_ui,
	             .help = "A permanent address for the web UI and the HTTP API: a node port, an Ingress, or both." },
	  .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_NAMES, .kind = VALUES_TEXT, .is_list = true,
	             .help = "Additional DNS names and IP addresses for the server certificate, for example for a "
	                     "load balancer." },
	  .merge = SETTING_CUSTOM },
	{ .field = { .name = LIFETIME_KEY, .kind = VALUES_NUMBER, .min = 1, .max = LIFETIME_DAYS_MAX,
	             .help = "Lifetime in days of the certificates that the plugin issues. By default, they are valid "
	                     "for as long as their CA. Apple's verifier accepts at most 825 days." },
	  .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_ISSUER, .kind = VALUES_OBJECT, .fields = values_issuer,
	             .help = "The cert-manager Issuer or ClusterIssuer that issues and renews the server "
	                     "certificate." },
	  .targets = SETTING_SERVER_POD | SETTING_SNAPSHOT_JOBS | SETTING_AGENTS, .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_TLS_SECRET, .kind = VALUES_TEXT,
	             .help = "Name of a Secret that contains tls.crt, tls.key and ca.crt for the servers. Another tool "
	                     "must renew the certificate in this Secret." },
	  .targets = SETTING_SERVER_POD | SETTING_SNAPSHOT_JOBS | SETTING_AGENTS, .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_NODE_ADDRESSES, .kind = VALUES_FLAG,
	             .help = "Make the servers and client agents reachable at their nodes' addresses, through host ports, "
	                     "for machines that cannot route to pod IPs. A change restarts the servers." },
	  .targets = SETTING_SERVER_POD | SETTING_AGENTS, .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_HOST_PORTS, .kind = VALUES_OBJECT, .fields = values_host_ports,
	             .help = "The port numbers for " VALUES_NODE_ADDRESSES "." },
	  .targets = SETTING_SERVER_POD | SETTING_AGENTS, .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_NETWORK_POLICY, .kind = VALUES_OBJECT, .fields = values_network_policy,
	             .help = "Creates NetworkPolicies for servers, client agents and jobs. The key \"clients\" lists "
	                     "the NetworkPolicy peers (pods, namespaces or IP blocks) that are allowed to connect." },
	  .merge = SETTING_CUSTOM },
	{ .field = { .name = "config", .kind = VALUES_SETTINGS,
	             .help = "Additional Consul settings, as with --set-config: either a map of keys and values, or "
	                     "a string in HCL." },
	  .targets = SETTING_SERVER_POD | SETTING_IMAGE_CHECK, .merge = SETTING_CUSTOM },
	{ .field = { .name = NULL } },
};
/* clang-format on */

struct cluster_settings settings_defaults(void)
{
	struct cluster_settings defaults = { 0 };

	FOR_EACH_OPTION_SETTING (setting) {
		_cleanup_err_ struct err invalid = ERR_INIT;

		if (setting->default_text &&
		    option_store(setting->field.option, &defaults, setting->default_text, &invalid) < 0)
			abort(); /* the table has an invalid default */
	}
	return defaults;
}

static bool is_omitted(const struct option *option, const struct cluster_settings *settings)
{
	static const struct cluster_settings none;

	return memcmp((const char *)settings + option->offset, (const char *)&none + option->offset, option->size) == 0;
}

void settings_complete(struct cluster_settings *settings, const struct cluster_settings *other)
{
	FOR_EACH_OPTION_SETTING (setting) {
		const struct option *option = setting->field.option;

		if (is_omitted(option, settings))
			memcpy((char *)settings + option->offset, (const char *)other + option->offset, option->size);
	}
}

cJSON *setting_value(const struct setting *setting, const struct cluster_settings *settings)
{
	const struct option *option = setting->field.option;
	const void *member = (const char *)settings + option->offset;

	if (is_omitted(option, settings))
		return NULL;
	if (option->kind == OPTION_FLAG)
		return json_bool(*(const enum tristate *)member == TRISTATE_YES);
	if (option->kind == OPTION_INT)
		return json_int(*(const int64_t *)member);
	if (option->kind == OPTION_CHOICE)
		return json_string(option->choices[*(const int *)member - option->first_choice]);
	return json_string(*(const char *const *)member);
}

const struct setting *settings_find(const char *key)
{
	FOR_EACH_SETTING (setting)
		if (str_equal(setting->field.name, key))
			return setting;
	return NULL;
}

const cJSON *settings_server_field(const struct setting *setting, const cJSON *set)
{
	if (setting->targets & SETTING_CONTAINER)
		return json_at(manifest_consul_container(set), setting->path);
	return json_at(json_at(set, "spec.template"), setting->path);
}

static size_t add_options(const struct option *table, struct values_field *fields)
{
	size_t count = 0;

	for (const struct option *option = table; option->name; option++)
		if (option->key)
			fields[count++] =
			    (struct values_field){ .name = option->key, .kind = VALUES_OPTION, .option = option };
	return count;
}

struct values_field *values_all_fields(const struct values_options *options)
{
	size_t most = 2, count = 0;
	struct values_field *fields, *group;

	FOR_EACH_SETTING (setting)
		most++;
	for (const struct values_options *set = options; set && set->table; set++, most++)
		for (const struct option *option = set->table; option->name; option++)
			most++;
	fields = xcalloc(2 * most, sizeof(*fields));
	group = fields + most;
	FOR_EACH_SETTING (setting)
		fields[count++] = setting->field;
	fields[count++] = values_clients;
	for (const struct values_options *set = options; set && set->table; set++) {
		fields[count++] = (struct values_field){
			.name = set->group, .kind = VALUES_OBJECT, .fields = group, .help = set->help
		};
		group += add_options(set->table, group) + 1;
	}
	return fields;
}
