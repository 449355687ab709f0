/*
 * All keys of a values file. Source: Kubernetes API reference, core/v1 (1.20 to 1.34).
 */
#include "values_fields.h"

#include <stddef.h>

#include "consul/manifest/network_policy.h"
#include "consul/manifest/snapshot_resources.h"
#include "consul/manifest/values.h"
#include "util/mem.h"

#define TEXT(name_)                                                                                                    \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_TEXT                                                                   \
	}
#define NEEDED(name_)                                                                                                  \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_TEXT, .is_required = true                                              \
	}
#define TEXT_LIST(name_)                                                                                               \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_TEXT, .is_list = true                                                  \
	}
#define CHOICE(name_, choices_)                                                                                        \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_TEXT, .choices = (choices_)                                            \
	}
#define NUMBER(name_)                                                                                                  \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_NUMBER                                                                 \
	}
#define FLAG(name_)                                                                                                    \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_FLAG                                                                   \
	}
#define QUANTITY(name_)                                                                                                \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_QUANTITY                                                               \
	}
#define TEXTS(name_)                                                                                                   \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_TEXTS                                                                  \
	}
#define FREE(name_)                                                                                                    \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_FREE                                                                   \
	}
#define OBJECT(name_, fields_)                                                                                         \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_OBJECT, .fields = (fields_)                                            \
	}
#define LIST(name_, fields_)                                                                                           \
	{                                                                                                              \
		.name = (name_), .kind = VALUES_OBJECT, .is_list = true, .fields = (fields_)                           \
	}

/* -------------------------------------------------------------------------------------- selectors */

static const char *const label_operators[] = { "In", "NotIn", "Exists", "DoesNotExist", NULL };
static const char *const node_operators[] = { "In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt", NULL };

static const struct values_field label_expression[] = {
	NEEDED("key"),
	CHOICE("operator", label_operators),
	TEXT_LIST("values"),
	{ 0 },
};

static const struct values_field label_selector[] = {
	TEXTS("matchLabels"),
	LIST("matchExpressions", label_expression),
	{ 0 },
};

static const struct values_field node_expression[] = {
	NEEDED("key"),
	CHOICE("operator", node_operators),
	TEXT_LIST("values"),
	{ 0 },
};

static const struct values_field node_term[] = {
	LIST("matchExpressions", node_expression),
	LIST("matchFields", node_expression),
	{ 0 },
};

/* --------------------------------------------------------------------------------------- placement */

static const struct values_field node_terms[] = { LIST("nodeSelectorTerms", node_term), { 0 } };

static const struct values_field node_preference[] = {
	NUMBER("weight"),
	OBJECT("preference", node_term),
	{ 0 },
};

static const struct values_field node_affinity[] = {
	OBJECT("requiredDuringSchedulingIgnoredDuringExecution", node_terms),
	LIST("preferredDuringSchedulingIgnoredDuringExecution", node_preference),
	{ 0 },
};

static const struct values_field pod_term[] = {
	OBJECT("labelSelector", label_selector),
	NEEDED("topologyKey"),
	TEXT_LIST("namespaces"),
	OBJECT("namespaceSelector", label_selector),
	TEXT_LIST("matchLabelKeys"),
	TEXT_LIST("mismatchLabelKeys"),
	{ 0 },
};

static const struct values_field pod_preference[] = {
	NUMBER("weight"),
	OBJECT("podAffinityTerm", pod_term),
	{ 0 },
};

static const struct values_field pod_affinity[] = {
	LIST("requiredDuringSchedulingIgnoredDuringExecution", pod_term),
	LIST("preferredDuringSchedulingIgnoredDuringExecution", pod_preference),
	{ 0 },
};

static const struct values_field affinity[] = {
	OBJECT("nodeAffinity", node_affinity),
	OBJECT("podAffinity", pod_affinity),
	OBJECT("podAntiAffinity", pod_affinity),
	{ 0 },
};

static const char *const toleration_operators[] = { "Exists", "Equal", "Lt", "Gt", NULL };
static const char *const taint_effects[] = { "NoSchedule", "PreferNoSchedule", "NoExecute", NULL };

static const struct values_field toleration[] = {
	TEXT("key"),
	CHOICE("operator", toleration_operators),
	TEXT("value"),
	CHOICE("effect", taint_effects),
	NUMBER("tolerationSeconds"),
	{ 0 },
};

static const char *const unsatisfiable[] = { "DoNotSchedule", "ScheduleAnyway", NULL };
static const char *const honor[] = { "Honor", "Ignore", NULL };

static const struct values_field spread_constraint[] = {
	NUMBER("maxSkew"),
	NEEDED("topologyKey"),
	{ .name = "whenUnsatisfiable", .kind = VALUES_TEXT, .choices = unsatisfiable, .is_required = true },
	OBJECT("labelSelector", label_selector),
	NUMBER("minDomains"),
	CHOICE("nodeAffinityPolicy", honor),
	CHOICE("nodeTaintsPolicy", honor),
	TEXT_LIST("matchLabelKeys"),
	{ 0 },
};

/* ------------------------------------------------------------------------------------- environment */

static const struct values_field key_of_object[] = {
	NEEDED("name"),
	NEEDED("key"),
	FLAG("optional"),
	{ 0 },
};

static const struct values_field field_of_pod[] = { TEXT("apiVersion"), NEEDED("fieldPath"), { 0 } };

static const struct values_field resource_of_container[] = {
	TEXT("containerName"),
	NEEDED("resource"),
	QUANTITY("divisor"),
	{ 0 },
};

static const struct values_field value_from[] = {
	OBJECT("secretKeyRef", key_of_object),
	OBJECT("configMapKeyRef", key_of_object),
	OBJECT("fieldRef", field_of_pod),
	OBJECT("resourceFieldRef", resource_of_container),
	{ 0 },
};

static const struct values_field variable[] = {
	NEEDED("name"),
	TEXT("value"),
	OBJECT("valueFrom", value_from),
	{ 0 },
};

static const struct values_field whole_object[] = { NEEDED("name"), FLAG("optional"), { 0 } };

static const struct values_field variables_from[] = {
	TEXT("prefix"),
	OBJECT("secretRef", whole_object),
	OBJECT("configMapRef", whole_object),
	{ 0 },
};

/* ----------------------------------------------------------------------------------------- volumes */

static const struct values_field key_to_path[] = { NEEDED("key"), NEEDED("path"), NUMBER("mode"), { 0 } };

static const struct values_field config_map_volume[] = {
	NEEDED("name"), LIST("items", key_to_path), NUMBER("defaultMode"), FLAG("optional"), { 0 },
};

static const struct values_field secret_volume[] = {
	NEEDED("secretName"), LIST("items", key_to_path), NUMBER("defaultMode"), FLAG("optional"), { 0 },
};

static const struct values_field claim_volume[] = { NEEDED("claimName"), FLAG("readOnly"), { 0 } };
static const struct values_field empty_volume[] = { TEXT("medium"), QUANTITY("sizeLimit"), { 0 } };
static const struct values_field host_volume[] = { NEEDED("path"), TEXT("type"), { 0 } };
static const struct values_field nfs_volume[] = { NEEDED("server"), NEEDED("path"), FLAG("readOnly"), { 0 } };
static const struct values_field image_volume[] = { TEXT("reference"), TEXT("pullPolicy"), { 0 } };

static const struct values_field csi_volume[] = {
	NEEDED("driver"),
	FLAG("readOnly"),
	TEXT("fsType"),
	TEXTS("volumeAttributes"),
	OBJECT("nodePublishSecretRef", whole_object),
	{ 0 },
};

static const struct values_field path_of_pod[] = {
	NEEDED("path"),
	OBJECT("fieldRef", field_of_pod),
	OBJECT("resourceFieldRef", resource_of_container),
	NUMBER("mode"),
	{ 0 },
};

static const struct values_field pod_volume[] = {
	LIST("items", path_of_pod),
	NUMBER("defaultMode"),
	{ 0 },
};

static const struct values_field projected_keys[] = {
	NEEDED("name"),
	LIST("items", key_to_path),
	FLAG("optional"),
	{ 0 },
};

static const struct values_field token_volume[] = {
	TEXT("audience"),
	NUMBER("expirationSeconds"),
	NEEDED("path"),
	{ 0 },
};

static const struct values_field projected_source[] = {
	OBJECT("secret", projected_keys),
	OBJECT("configMap", projected_keys),
	OBJECT("downwardAPI", pod_volume),
	OBJECT("serviceAccountToken", token_volume),
	FREE("clusterTrustBundle"),
	FREE("podCertificate"),
	{ 0 },
};

static const struct values_field projected_volume[] = {
	LIST("sources", projected_source),
	NUMBER("defaultMode"),
	{ 0 },
};

static const struct values_field volume[] = {
	NEEDED("name"),
	OBJECT("configMap", config_map_volume),
	OBJECT("secret", secret_volume),
	OBJECT("persistentVolumeClaim", claim_volume),
	OBJECT("emptyDir", empty_volume),
	OBJECT("hostPath", host_volume),
	OBJECT("nfs", nfs_volume),
	OBJECT("csi", csi_volume),
	OBJECT("projected", projected_volume),
	OBJECT("downwardAPI", pod_volume),
	OBJECT("image", image_volume),
	FREE("ephemeral"),
	FREE("iscsi"),
	FREE("fc"),
	FREE("rbd"),
	FREE("cephfs"),
	FREE("flexVolume"),
	{ 0 },
};

static const struct values_field volume_mount[] = {
	NEEDED("name"),      NEEDED("mountPath"),      FLAG("readOnly"),          TEXT("subPath"),
	TEXT("subPathExpr"), TEXT("mountPropagation"), TEXT("recursiveReadOnly"), { 0 },
};

/* ---------------------------------------------------------------------------------------- security */

static const char *const profile_types[] = { "RuntimeDefault", "Localhost", "Unconfined", NULL };
static const char *const group_changes[] = { "OnRootMismatch", "Always", NULL };

static const struct values_field profile[] = { CHOICE("type", profile_types), TEXT("localhostProfile"), { 0 } };
static const struct values_field selinux[] = { TEXT("user"), TEXT("role"), TEXT("type"), TEXT("level"), { 0 } };
static const struct values_field sysctl[] = { NEEDED("name"), NEEDED("value"), { 0 } };
static const struct values_field capabilities[] = { TEXT_LIST("add"), TEXT_LIST("drop"), { 0 } };

static const struct values_field pod_security[] = {
	NUMBER("runAsUser"),
	NUMBER("runAsGroup"),
	FLAG("runAsNonRoot"),
	NUMBER("fsGroup"),
	CHOICE("fsGroupChangePolicy", group_changes),
	{ .name = "supplementalGroups", .kind = VALUES_NUMBER, .is_list = true },
	TEXT("supplementalGroupsPolicy"),
	OBJECT("seccompProfile", profile),
	OBJECT("appArmorProfile", profile),
	OBJECT("seLinuxOptions", selinux),
	TEXT("seLinuxChangePolicy"),
	LIST("sysctls", sysctl),
	{ 0 },
};

static const struct values_field container_security[] = {
	NUMBER("runAsUser"),
	NUMBER("runAsGroup"),
	FLAG("runAsNonRoot"),
	FLAG("privileged"),
	FLAG("allowPrivilegeEscalation"),
	FLAG("readOnlyRootFilesystem"),
	TEXT("procMount"),
	OBJECT("capabilities", capabilities),
	OBJECT("seccompProfile", profile),
	OBJECT("appArmorProfile", profile),
	OBJECT("seLinuxOptions", selinux),
	{ 0 },
};

/* ------------------------------------------------------------------------------------------ others */

static const struct values_field resource_claim[] = { NEEDED("name"), TEXT("request"), { 0 } };

static const struct values_field resources[] = {
	{ .name = "requests", .kind = VALUES_QUANTITIES },
	{ .name = "limits", .kind = VALUES_QUANTITIES },
	LIST("claims", resource_claim),
	{ 0 },
};

static const struct values_field pull_secret[] = { NEEDED("name"), { 0 } };

static const char *const service_types[] = { "ClusterIP", "NodePort", "LoadBalancer", NULL };
static const char *const traffic_policies[] = { "Cluster", "Local", NULL };

static const struct values_field service[] = {
	CHOICE("type", service_types),
	TEXT("clusterIP"),
	TEXTS("annotations"),
	TEXTS("labels"),
	TEXT("loadBalancerClass"),
	TEXT("loadBalancerIP"),
	TEXT_LIST("loadBalancerSourceRanges"),
	CHOICE("externalTrafficPolicy", traffic_policies),
	{ 0 },
};

/* ---------------------------------------------------------------------------------------- the file */

static const struct values_field issuer[] = { NEEDED("name"), TEXT("kind"), TEXT("group"), { 0 } };

static const struct values_field ip_block[] = { NEEDED("cidr"), TEXT_LIST("except"), { 0 } };

static const struct values_field peer[] = {
	OBJECT("podSelector", label_selector),
	OBJECT("namespaceSelector", label_selector),
	OBJECT("ipBlock", ip_block),
	{ 0 },
};

static const struct values_field policy_port[] = {
	{ .name = "port", .kind = VALUES_PORT },
	NUMBER("endPort"),
	TEXT("protocol"),
	{ 0 },
};

static const struct values_field ingress_rule[] = { LIST("from", peer), LIST("ports", policy_port), { 0 } };
static const struct values_field egress_rule[] = { LIST("to", peer), LIST("ports", policy_port), { 0 } };

static const struct values_field network_policy[] = {
	LIST("clients", peer),
	LIST("ingress", ingress_rule),
	LIST("egress", egress_rule),
	LIST("healthCheckEgress", egress_rule),
	LIST("snapshotEgress", egress_rule),
	{ 0 },
};

const struct values_field values_fields[] = {
	{ .name = "resources",
	  .kind = VALUES_OBJECT,
	  .fields = resources,
	  .is_of_pods = true,
	  .help = "CPU and memory of each server." },
	{ .name = VALUES_SNAPSHOT_RESOURCES,
	  .kind = VALUES_OBJECT,
	  .fields = resources,
	  .help = "CPU and memory of snapshot jobs and temporary pods. Defaults to the servers' limits." },
	{ .name = "nodeSelector",
	  .kind = VALUES_TEXTS,
	  .is_of_pods = true,
	  .help = "Labels of the nodes that may run servers." },
	{ .name = "tolerations",
	  .kind = VALUES_OBJECT,
	  .is_list = true,
	  .fields = toleration,
	  .is_of_pods = true,
	  .help = "Taints of nodes that servers tolerate." },
	{ .name = "affinity",
	  .kind = VALUES_OBJECT,
	  .fields = affinity,
	  .is_of_pods = true,
	  .help = "Affinity rules of the server pods. podAntiAffinity replaces the default rule, which prefers "
	          "different nodes and zones." },
	{ .name = "topologySpreadConstraints",
	  .kind = VALUES_OBJECT,
	  .is_list = true,
	  .fields = spread_constraint,
	  .is_of_pods = true,
	  .help = "How servers are spread over nodes and zones. A constraint without a labelSelector applies to the "
	          "servers." },
	{ .name = "priorityClassName", .kind = VALUES_TEXT, .is_of_pods = true, .help = "PriorityClass of the pods." },
	{ .name = "imagePullSecrets",
	  .kind = VALUES_OBJECT,
	  .is_list = true,
	  .fields = pull_secret,
	  .is_of_pods = true,
	  .help = "Secrets with the credentials for the image registry." },
	{ .name = "securityContext",
	  .kind = VALUES_OBJECT,
	  .fields = pod_security,
	  .is_of_pods = true,
	  .keeps_null = true,
	  .help = "Security context of the pods: user, groups and profiles. Each key overrides its default, and null "
	          "removes the default." },
	{ .name = "containerSecurityContext",
	  .kind = VALUES_OBJECT,
	  .fields = container_security,
	  .is_of_pods = true,
	  .keeps_null = true,
	  .help = "Security context of the Consul container. Each key overrides its default, and null removes the "
	          "default." },
	{ .name = "env",
	  .kind = VALUES_OBJECT,
	  .is_list = true,
	  .fields = variable,
	  .is_of_pods = true,
	  .help = "Additional environment variables for the Consul container." },
	{ .name = "envFrom",
	  .kind = VALUES_OBJECT,
	  .is_list = true,
	  .fields = variables_from,
	  .is_of_pods = true,
	  .help = "Secrets and ConfigMaps whose keys become environment variables." },
	{ .name = "volumes",
	  .kind = VALUES_OBJECT,
	  .is_list = true,
	  .fields = volume,
	  .is_of_pods = true,
	  .help = "Additional volumes for the pods." },
	{ .name = "volumeMounts",
	  .kind = VALUES_OBJECT,
	  .is_list = true,
	  .fields = volume_mount,
	  .is_of_pods = true,
	  .help = "Where to mount the additional volumes in the Consul container." },
	{ .name = "podAnnotations",
	  .kind = VALUES_TEXTS,
	  .is_of_pods = true,
	  .help = "Additional annotations for the pods." },
	{ .name = "podLabels", .kind = VALUES_TEXTS, .is_of_pods = true, .help = "Additional labels for the pods." },
	{ .name = "annotations", .kind = VALUES_TEXTS, .help = "Additional annotations for all objects except pods." },
	{ .name = "labels", .kind = VALUES_TEXTS, .help = "Additional labels for all objects except pods." },
	{ .name = "serviceAccountAnnotations",
	  .kind = VALUES_TEXTS,
	  .help = "Additional annotations for the servers' ServiceAccount, for example to assign a cloud role." },
	{ .name = "service",
	  .kind = VALUES_OBJECT,
	  .fields = service,
	  .help = "Type, annotations and load balancer settings of NAME-client, the Service for clients." },
	{ .name = VALUES_NAMES,
	  .kind = VALUES_TEXT,
	  .is_list = true,
	  .help =
	      "Additional DNS names and IP addresses for the server certificate, for example for a load balancer." },
	{ .name = VALUES_ISSUER,
	  .kind = VALUES_OBJECT,
	  .fields = issuer,
	  .is_of_pods = true,
	  .help = "The cert-manager Issuer or ClusterIssuer that issues and renews the server certificate." },
	{ .name = VALUES_TLS_SECRET,
	  .kind = VALUES_TEXT,
	  .is_of_pods = true,
	  .help = "A Secret with tls.crt, tls.key and ca.crt for the servers, which another tool renews." },
	{ .name = VALUES_NETWORK_POLICY,
	  .kind = VALUES_OBJECT,
	  .fields = network_policy,
	  .help = "Creates NetworkPolicies for servers, client agents and jobs. The key clients lists the peers that "
	          "may connect." },
	{ .name = "config",
	  .kind = VALUES_SETTINGS,
	  .is_of_pods = true,
	  .help = "Additional Consul settings, as with --set-config: either a map of keys and values, or a string in "
	          "HCL." },
	{ 0 },
};

const struct values_field *values_find_field(const struct values_field *fields, const char *name)
{
	for (const struct values_field *field = fields; field->name; field++)
		if (str_equal(field->name, name))
			return field;
	return NULL;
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

	for (const struct values_field *field = values_fields; field->name; field++)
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
	for (const struct values_field *field = values_fields; field->name; field++)
		fields[count++] = *field;
	return fields;
}
