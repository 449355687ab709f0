/* StatefulSets, and other controllers of pods. */
#include "objects_decode.h"

#include <stdlib.h>
#include <string.h>

#include "util/json.h"
#include "util/mem.h"

const char *kube_workload_kind(enum kube_workload workload)
{
	static const char *const kinds[] = { "StatefulSet", "Deployment", "DaemonSet" };

	return kinds[workload];
}

const char *kube_workload_word(enum kube_workload workload)
{
	static const char *const words[] = { "statefulset", "deployment", "daemonset" };

	return words[workload];
}

/*
 * A Deployment creates ReplicaSets, which create pods. The length of its name in the ReplicaSet's name; 0: not from
 * a Deployment.
 */
static size_t deployment_length(const char *replicaset)
{
	const char *dash = strrchr(replicaset, '-');

	return dash ? (size_t)(dash - replicaset) : 0;
}

static const cJSON *find_controller(const cJSON *pod)
{
	const cJSON *owner;

	cJSON_ArrayForEach (owner, json_at(pod, "metadata.ownerReferences"))
		if (json_bool_at(owner, "controller", false))
			return owner;
	return NULL;
}

char *kube_pod_workload(const cJSON *json, enum kube_workload *ret_workload)
{
	const cJSON *owner = find_controller(json);
	const char *kind = json_string_at(owner, "kind"), *name = json_string_at(owner, "name");
	const char *version = json_string_at(owner, "apiVersion");

	if (!kind || !name || (version && !str_starts_with(version, "apps/")))
		return NULL;
	if (str_equal(kind, "ReplicaSet") && deployment_length(name) > 0 &&
	    json_get(json_at(json, "metadata.labels"), "pod-template-hash")) {
		*ret_workload = KUBE_DEPLOYMENT;
		return xstrndup(name, deployment_length(name));
	}
	if (!str_equal(kind, "StatefulSet") && !str_equal(kind, "DaemonSet"))
		return NULL;
	*ret_workload = str_equal(kind, "DaemonSet") ? KUBE_DAEMONSET : KUBE_STATEFULSET;
	return xstrdup(name);
}

bool kube_workload_owns(const struct kube_statefulset *set, const struct kube_pod *pod)
{
	if (!pod->owner_name)
		return false;
	if (set->workload == KUBE_DEPLOYMENT)
		return str_equal(pod->owner_kind, "ReplicaSet") && str_starts_with(pod->owner_name, set->name) &&
		       deployment_length(pod->owner_name) == strlen(set->name);
	return str_equal(pod->owner_kind, kube_workload_kind(set->workload)) && str_equal(pod->owner_name, set->name) &&
	       (!pod->owner_uid || !set->uid || str_equal(pod->owner_uid, set->uid));
}

/* ------------------------------------------------------------------------------------------ decoding */

static const struct json_field fields[] = {
	JSON_FIELD(struct kube_statefulset, name, JSON_STRING, "metadata.name", true),
	JSON_FIELD(struct kube_statefulset, namespace_name, JSON_STRING, "metadata.namespace", false),
	JSON_FIELD(struct kube_statefulset, uid, JSON_STRING, "metadata.uid", false),
	JSON_FIELD(struct kube_statefulset, resource_version, JSON_STRING, "metadata.resourceVersion", false),
	JSON_FIELD(struct kube_statefulset, generation, JSON_INT, "metadata.generation", false),
	JSON_FIELD(struct kube_statefulset, service_name, JSON_STRING, "spec.serviceName", false),
	JSON_FIELD(struct kube_statefulset, pod_management, JSON_STRING, "spec.podManagementPolicy", false),
	JSON_FIELD(struct kube_statefulset, update_strategy, JSON_STRING, "spec.updateStrategy.type", false),
	JSON_FIELD(struct kube_statefulset, partition, JSON_INT, "spec.updateStrategy.rollingUpdate.partition", false),
	JSON_FIELD(struct kube_statefulset, replicas, JSON_INT, "spec.replicas", false),
	JSON_FIELD(struct kube_statefulset, ordinal_start, JSON_INT, "spec.ordinals.start", false),
	JSON_FIELD(struct kube_statefulset, grace_seconds, JSON_INT, "spec.template.spec.terminationGracePeriodSeconds",
	           false),
	JSON_FIELD(struct kube_statefulset, observed_generation, JSON_INT, "status.observedGeneration", false),
	JSON_FIELD(struct kube_statefulset, status_replicas, JSON_INT, "status.replicas", false),
	JSON_FIELD(struct kube_statefulset, ready_replicas, JSON_INT, "status.readyReplicas", false),
	JSON_FIELD(struct kube_statefulset, updated_replicas, JSON_INT, "status.updatedReplicas", false),
	JSON_FIELD(struct kube_statefulset, current_revision, JSON_STRING, "status.currentRevision", false),
	JSON_FIELD(struct kube_statefulset, update_revision, JSON_STRING, "status.updateRevision", false),
	JSON_FIELD(struct kube_statefulset, max_unavailable, JSON_TEXT,
	           "spec.updateStrategy.rollingUpdate.maxUnavailable", false),
	JSON_FIELD(struct kube_statefulset, created_at, JSON_TIME, "metadata.creationTimestamp", false),
	JSON_FIELD(struct kube_statefulset, managed_by, JSON_STRING, "metadata.labels|app.kubernetes.io/managed-by",
	           false),
	JSON_FIELD(struct kube_statefulset, label_app, JSON_STRING, "metadata.labels|app", false),
	JSON_FIELD(struct kube_statefulset, label_name, JSON_STRING, "metadata.labels|app.kubernetes.io/name", false),
	JSON_FIELD(struct kube_statefulset, label_component, JSON_STRING, "metadata.labels|component", false),
	JSON_FIELD(struct kube_statefulset, label_chart, JSON_STRING, "metadata.labels|chart", false),
	JSON_FIELD(struct kube_statefulset, label_chart, JSON_STRING, "metadata.labels|helm.sh/chart", false),
	{ 0 },
};

/* matchLabels as "a=b,c=d", sorted, so that the same selector is always the same text. */
static int decode_selector(const cJSON *json, struct kube_statefulset *set, struct err *err)
{
	const cJSON *labels = json_at(json, "spec.selector.matchLabels"), *expressions, *label;
	_cleanup_strv_ struct strv parts = STRV_INIT;

	if (objects_list(json, "spec.selector.matchExpressions", &expressions, err) < 0)
		return -1;
	if (labels && !cJSON_IsNull(labels) && !cJSON_IsObject(labels))
		return err_set(err, ERR_INVALID, "spec.selector.matchLabels is not an object");
	cJSON_ArrayForEach (label, labels) {
		if (!cJSON_IsString(label))
			return err_set(err, ERR_INVALID,
			               "spec.selector.matchLabels contains a value that is not a string");
		strv_addf(&parts, "%s=%s", label->string, label->valuestring);
	}
	strv_sort(&parts);
	replace_string(&set->selector, strv_join(&parts, ",", ","));
	set->selector_exact = !expressions || !expressions->child;
	return 0;
}

/* Larger numbers would break the arithmetic in other modules. */
static int check_numbers(const struct kube_statefulset *set, struct err *err)
{
	if (set->replicas < 0 || set->replicas > INT32_MAX)
		return err_set(err, ERR_INVALID, "spec.replicas is out of range");
	if (set->ordinal_start < 0 || set->ordinal_start > INT32_MAX)
		return err_set(err, ERR_INVALID, "spec.ordinals.start is out of range");
	return 0;
}

/* A projected volume has several sources. */
static int decode_secrets(const cJSON *json, struct kube_statefulset *set, struct err *err)
{
	const cJSON *volumes, *volume;

	if (objects_strings(json, "spec.template.spec.volumes", "secret.secretName", &set->secrets, err) < 0 ||
	    objects_list(json, "spec.template.spec.volumes", &volumes, err) < 0)
		return -1;
	cJSON_ArrayForEach (volume, volumes)
		if (objects_strings(volume, "projected.sources", "secret.name", &set->secrets, err) < 0)
			return -1;
	return 0;
}

/* A claim template replaces a volume of the same name, as in Kubernetes. */
static int decode_volumes(const cJSON *json, struct kube_statefulset *set, struct err *err)
{
	if (objects_strings(json, "spec.volumeClaimTemplates", "metadata.name", &set->claim_templates, err) < 0)
		return -1;
	set->volumes = xcalloc(set->claim_templates.count, sizeof(*set->volumes));
	for (size_t i = 0; i < set->claim_templates.count; i++)
		set->volumes[set->volume_count++].name = xstrdup(set->claim_templates.items[i]);
	return objects_volumes(json, "spec.template.spec.volumes", &set->volumes, &set->volume_count, err);
}

static int decode(const cJSON *json, struct kube_statefulset *set, struct err *err)
{
	if (json_decode(json, fields, set, err) < 0)
		return -1;
	if (set->workload == KUBE_DAEMONSET)
		set->replicas = json_int_at(json, "status.desiredNumberScheduled", 0);
	if (check_numbers(set, err) < 0 || decode_selector(json, set, err) < 0 ||
	    objects_containers(json, "spec.template.spec.containers", NULL, &set->containers, &set->container_count,
	                       err) < 0 ||
	    decode_secrets(json, set, err) < 0 || decode_volumes(json, set, err) < 0)
		return -1;
	if (!set->pod_management)
		set->pod_management = xstrdup("OrderedReady");
	if (!set->update_strategy)
		set->update_strategy = xstrdup("RollingUpdate");
	set->claims_go =
	    str_equal(json_string_at(json, "spec.persistentVolumeClaimRetentionPolicy.whenScaled"), "Delete");
	return 0;
}

int kube_workload_decode(const cJSON *json, enum kube_workload workload, struct kube_statefulset *ret, struct err *err)
{
	ret->workload = workload;
	if (objects_check(json, kube_workload_kind(workload), err) < 0 || decode(json, ret, err) < 0)
		return objects_wrap(json, kube_workload_word(workload), err);
	if (workload != KUBE_STATEFULSET)
		replace_string(&ret->pod_management, xstrdup("Parallel"));
	return 0;
}

int kube_statefulset_decode(const cJSON *json, struct kube_statefulset *ret, struct err *err)
{
	return kube_workload_decode(json, KUBE_STATEFULSET, ret, err);
}

/* Source: kubernetes pkg/controller/statefulset, getStatefulSetMaxUnavailable and recreateDeleteAndWait. */
int64_t kube_statefulset_at_once(const struct kube_statefulset *set)
{
	int64_t number = set->max_unavailable ? kube_scaled_value(set->max_unavailable, set->replicas, false) : 1;

	if (str_equal(set->update_strategy, "OnDelete"))
		return 0;
	if (str_equal(set->update_strategy, "Recreate") || number > set->replicas)
		return set->replicas;
	return number > 1 ? number : 1;
}

void kube_statefulset_release(struct kube_statefulset *set)
{
	json_release(fields, set);
	free(set->selector);
	objects_release_containers(set->containers, set->container_count);
	objects_release_volumes(set->volumes, set->volume_count);
	strv_release(&set->claim_templates);
	strv_release(&set->secrets);
	*set = (struct kube_statefulset)KUBE_STATEFULSET_INIT;
}

bool kube_statefulset_updates_all(const struct kube_statefulset *set)
{
	return !str_equal(set->update_strategy, "OnDelete") && set->partition == 0;
}

bool kube_statefulset_is_newest(const struct kube_statefulset *set, const struct kube_pod *pod)
{
	return !kube_statefulset_updates_all(set) || !pod->revision || !set->update_revision ||
	       str_equal(pod->revision, set->update_revision);
}
