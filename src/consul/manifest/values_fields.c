/* This file defines the nested types of the values file. Source: Kubernetes API reference, core/v1 (1.20 to 1.34). */
#include "consul/manifest/values_fields.h"

#include <stddef.h>

#include "util/str.h"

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

const struct values_field values_affinity[] = {
	OBJECT("nodeAffinity", node_affinity),
	OBJECT("podAffinity", pod_affinity),
	OBJECT("podAntiAffinity", pod_affinity),
	{ 0 },
};

static const char *const toleration_operators[] = { "Exists", "Equal", "Lt", "Gt", NULL };
static const char *const taint_effects[] = { "NoSchedule", "PreferNoSchedule", "NoExecute", NULL };

const struct values_field values_toleration[] = {
	TEXT("key"),
	CHOICE("operator", toleration_operators),
	TEXT("value"),
	CHOICE("effect", taint_effects),
	NUMBER("tolerationSeconds"),
	{ 0 },
};

static const char *const unsatisfiable[] = { "DoNotSchedule", "ScheduleAnyway", NULL };
static const char *const honor[] = { "Honor", "Ignore", NULL };

const struct values_field values_spread_constraint[] = {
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

const struct values_field values_variable[] = {
	NEEDED("name"),
	TEXT("value"),
	OBJECT("valueFrom", value_from),
	{ 0 },
};

static const struct values_field whole_object[] = { NEEDED("name"), FLAG("optional"), { 0 } };

const struct values_field values_variables_from[] = {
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

const struct values_field values_volume[] = {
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

const struct values_field values_volume_mount[] = {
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

const struct values_field values_pod_security[] = {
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

const struct values_field values_container_security[] = {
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

const struct values_field values_resources[] = {
	{ .name = "requests", .kind = VALUES_QUANTITIES },
	{ .name = "limits", .kind = VALUES_QUANTITIES },
	LIST("claims", resource_claim),
	{ 0 },
};

const struct values_field values_pull_secret[] = { NEEDED("name"), { 0 } };

static const char *const service_types[] = { "ClusterIP", "NodePort", "LoadBalancer", NULL };
static const char *const traffic_policies[] = { "Cluster", "Local", NULL };

const struct values_field values_service[] = {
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

const struct values_field values_issuer[] = { NEEDED("name"), TEXT("kind"), TEXT("group"), { 0 } };

/* -------------------------------------------------------------------------------- network policies */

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

const struct values_field values_network_policy[] = {
	LIST("clients", peer),
	LIST("ingress", ingress_rule),
	LIST("egress", egress_rule),
	LIST("healthCheckEgress", egress_rule),
	LIST("snapshotEgress", egress_rule),
	{ 0 },
};

const struct values_field *values_find_field(const struct values_field *fields, const char *name)
{
	for (const struct values_field *field = fields; field->name; field++)
		if (str_equal(field->name, name))
			return field;
	return NULL;
}
