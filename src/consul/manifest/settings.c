#include "consul/manifest/settings.h"

#include "consul/manifest/manifest.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/snapshot_resources.h"
#include "consul/manifest/values.h"
#include "util/json.h"
#include "util/mem.h"

/* Each row has the key and its type, then the help, then where the value applies. */
/* clang-format off */
const struct setting settings_table[] = {
	{ .field = { .name = "resources", .kind = VALUES_OBJECT, .fields = values_resources,
	             .help = "CPU and memory of each server." },
	  .targets = SETTING_CONTAINER | SETTING_IMAGE_CHECK, .path = "resources" },
	{ .field = { .name = VALUES_SNAPSHOT_RESOURCES, .kind = VALUES_OBJECT, .fields = values_resources,
	             .help = "CPU and memory of snapshot jobs and temporary pods. Defaults to the servers' limits." },
	  .targets = SETTING_SNAPSHOT_JOBS, .merge = SETTING_CUSTOM },
	{ .field = { .name = "nodeSelector", .kind = VALUES_TEXTS,
	             .help = "Labels of the nodes that may run servers." },
	  .targets = SETTING_SERVER_POD | SETTING_JOBS, .path = "spec.nodeSelector" },
	{ .field = { .name = "tolerations", .kind = VALUES_OBJECT, .is_list = true, .fields = values_toleration,
	             .help = "Taints of nodes that servers tolerate." },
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
	             .help = "Security context of the pods: user, groups and profiles. Each key overrides its "
	                     "default, and null removes the default." },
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
	{ .field = { .name = VALUES_NAMES, .kind = VALUES_TEXT, .is_list = true,
	             .help = "Additional DNS names and IP addresses for the server certificate, for example for a "
	                     "load balancer." },
	  .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_ISSUER, .kind = VALUES_OBJECT, .fields = values_issuer,
	             .help = "The cert-manager Issuer or ClusterIssuer that issues and renews the server "
	                     "certificate." },
	  .targets = SETTING_SERVER_POD | SETTING_SNAPSHOT_JOBS | SETTING_AGENTS, .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_TLS_SECRET, .kind = VALUES_TEXT,
	             .help = "A Secret with tls.crt, tls.key and ca.crt for the servers, which another tool renews." },
	  .targets = SETTING_SERVER_POD | SETTING_SNAPSHOT_JOBS | SETTING_AGENTS, .merge = SETTING_CUSTOM },
	{ .field = { .name = VALUES_NETWORK_POLICY, .kind = VALUES_OBJECT, .fields = values_network_policy,
	             .help = "Creates NetworkPolicies for servers, client agents and jobs. The key clients lists the "
	                     "peers that may connect." },
	  .merge = SETTING_CUSTOM },
	{ .field = { .name = "config", .kind = VALUES_SETTINGS,
	             .help = "Additional Consul settings, as with --set-config: either a map of keys and values, or "
	                     "a string in HCL." },
	  .targets = SETTING_SERVER_POD | SETTING_IMAGE_CHECK, .merge = SETTING_CUSTOM },
	{ .field = { .name = NULL } },
};
/* clang-format on */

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
			fields[count++] = (struct values_field){
				.name = option->key, .kind = VALUES_OPTION, .option = option, .help = option->help
			};
	return count;
}

struct values_field *values_all_fields(const struct values_options *options)
{
	size_t most = 1, count = 0;
	struct values_field *fields, *group;

	FOR_EACH_SETTING (setting)
		most++;
	for (const struct values_options *set = options; set && set->table; set++, most++)
		for (const struct option *option = set->table; option->name; option++)
			most++;
	fields = xcalloc(2 * most, sizeof(*fields));
	group = fields + most;
	for (const struct values_options *set = options; set && set->table; set++) {
		if (!set->group) {
			count += add_options(set->table, fields + count);
			continue;
		}
		fields[count++] = (struct values_field){
			.name = set->group, .kind = VALUES_OBJECT, .fields = group, .help = set->help
		};
		group += add_options(set->table, group) + 1;
	}
	FOR_EACH_SETTING (setting)
		fields[count++] = setting->field;
	return fields;
}
