#include "kube/objects/objects.h"

#include <stdlib.h>
#include <string.h>

#include "kube/objects/selector.h"
#include "objects_decode.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define NAME_SHOWN ((size_t)200)

/* ----------------------------------------------------------------------------------- parts of objects */

int objects_wrap(const cJSON *json, const char *kind, struct err *err)
{
	const char *name = json_string_at(json, "metadata.name");

	return err_wrap(err, "%s \"%s\"", kind, name ? name : "");
}

/* Items of a list have no kind. */
int objects_check(const cJSON *json, const char *kind, struct err *err)
{
	const char *actual = json_string_at(json, "kind");

	if (!cJSON_IsObject(json))
		return err_set(err, ERR_INVALID, "not a %s: not a JSON object", kind);
	if (!actual || str_equal(actual, kind))
		return 0;
	return err_set(err, ERR_INVALID, "not a %s but a %s", kind, actual);
}

int objects_list(const cJSON *json, const char *path, const cJSON **ret_list, struct err *err)
{
	const cJSON *list = json_at(json, path);

	if (list && !cJSON_IsNull(list) && !cJSON_IsArray(list))
		return err_set(err, ERR_INVALID, "%s is not a list", path);
	*ret_list = cJSON_IsArray(list) ? list : NULL;
	return 0;
}

int objects_strings(const cJSON *json, const char *path, const char *item_path, struct strv *strings, struct err *err)
{
	const cJSON *list = NULL, *item;

	if (objects_list(json, path, &list, err) < 0)
		return -1;
	cJSON_ArrayForEach (item, list) {
		const cJSON *value = item_path ? json_at(item, item_path) : item;

		if (cJSON_IsString(value))
			strv_add(strings, value->valuestring);
		else if (value || !item_path)
			return err_set(err, ERR_INVALID, "%s%s%s contains a value that is not a string", path,
			               item_path ? "[]." : "", item_path ? item_path : "");
	}
	return 0;
}

/* More than any number of pods. */
#define SCALED_MAX 1000000

int64_t kube_scaled_value(const char *text, int64_t total, bool round_up)
{
	size_t length = text ? strlen(text) : 0;
	_cleanup_free_ char *digits = NULL;
	int64_t number;

	if (length == 0)
		return -1;
	digits = xstrndup(text, length - (text[length - 1] == '%'));
	if (str_to_int64(digits, &number) < 0 || number < 0 || number > SCALED_MAX)
		return -1;
	return text[length - 1] == '%' ? (number * total + (round_up ? 99 : 0)) / 100 : number;
}

static bool is_deleting(const cJSON *json)
{
	return json_string_at(json, "metadata.deletionTimestamp") != NULL;
}

/* -------------------------------------------------------------------------------------------- Pod */

static const struct json_field pod_fields[] = {
	JSON_FIELD(struct kube_pod, name, JSON_STRING, "metadata.name", true),
	JSON_FIELD(struct kube_pod, namespace_name, JSON_STRING, "metadata.namespace", false),
	JSON_FIELD(struct kube_pod, uid, JSON_STRING, "metadata.uid", false),
	JSON_FIELD(struct kube_pod, resource_version, JSON_STRING, "metadata.resourceVersion", false),
	JSON_FIELD(struct kube_pod, phase, JSON_STRING, "status.phase", false),
	JSON_FIELD(struct kube_pod, status_reason, JSON_STRING, "status.reason", false),
	JSON_FIELD(struct kube_pod, node, JSON_STRING, "spec.nodeName", false),
	JSON_FIELD(struct kube_pod, ip, JSON_STRING, "status.podIP", false),
	JSON_FIELD(struct kube_pod, created_at, JSON_TIME, "metadata.creationTimestamp", false),
	JSON_FIELD(struct kube_pod, revision, JSON_STRING, "metadata.labels|controller-revision-hash", false),
	JSON_FIELD(struct kube_pod, service_account, JSON_STRING, "spec.serviceAccountName", false),
	JSON_FIELD(struct kube_pod, user, JSON_INT, "spec.securityContext.runAsUser", false),
	JSON_FIELD(struct kube_pod, group, JSON_INT, "spec.securityContext.runAsGroup", false),
	JSON_FIELD(struct kube_pod, default_container, JSON_STRING,
	           "metadata.annotations|kubectl.kubernetes.io/default-container", false),
	{ 0 },
};

static const struct json_field owner_fields[] = {
	JSON_FIELD(struct kube_pod, owner_kind, JSON_STRING, "kind", false),
	JSON_FIELD(struct kube_pod, owner_name, JSON_STRING, "name", false),
	JSON_FIELD(struct kube_pod, owner_uid, JSON_STRING, "uid", false),
	{ 0 },
};

static int decode_owner(const cJSON *json, struct kube_pod *pod, struct err *err)
{
	const cJSON *owners = NULL, *owner;

	if (objects_list(json, "metadata.ownerReferences", &owners, err) < 0)
		return -1;
	cJSON_ArrayForEach (owner, owners) {
		if (!json_bool_at(owner, "controller", false))
			continue;
		if (json_decode(owner, owner_fields, pod, err) < 0)
			return err_wrap(err, "metadata.ownerReferences");
		return 0;
	}
	return 0;
}

/*
 * The kubelet sets Ready when all containers are ready, unless a readiness gate (another controller's condition) is
 * false.
 */
static bool has_gates(const cJSON *json)
{
	const cJSON *gates = json_at(json, "spec.readinessGates");

	return gates && gates->child;
}

static int decode_conditions(const cJSON *json, struct kube_pod *pod, struct err *err)
{
	const cJSON *conditions = NULL, *condition;
	bool containers_ready = false;

	if (objects_list(json, "status.conditions", &conditions, err) < 0)
		return -1;
	cJSON_ArrayForEach (condition, conditions) {
		const char *type = json_string_at(condition, "type"), *status = json_string_at(condition, "status");

		if (str_equal(type, "Ready"))
			pod->ready = str_equal(status, "True");
		if (str_equal(type, "ContainersReady"))
			containers_ready = str_equal(status, "True");
		if (str_equal(type, "PodScheduled") && str_equal(status, "False")) {
			const char *message = json_string_at(condition, "message");

			replace_string(&pod->unscheduled_message, xstrdup(message ? message : "not scheduled"));
		}
	}
	pod->node_lost = pod->node && ((containers_ready && !pod->ready && !has_gates(json)) ||
	                               str_equal(pod->status_reason, "NodeLost"));
	return 0;
}

static int decode_pod(const cJSON *json, struct kube_pod *pod, struct err *err)
{
	if (json_decode(json, pod_fields, pod, err) < 0 || decode_owner(json, pod, err) < 0 ||
	    decode_conditions(json, pod, err) < 0 ||
	    objects_containers(json, "spec.containers", "status.containerStatuses", &pod->containers,
	                       &pod->container_count, err) < 0 ||
	    objects_containers(json, "spec.initContainers", "status.initContainerStatuses", &pod->init_containers,
	                       &pod->init_count, err) < 0 ||
	    objects_volumes(json, "spec.volumes", &pod->volumes, &pod->volume_count, err) < 0)
		return -1;
	pod->deleting = is_deleting(json);
	return objects_strings(json, "spec.volumes", "persistentVolumeClaim.claimName", &pod->claims, err);
}

int kube_pod_decode(const cJSON *json, struct kube_pod *ret, struct err *err)
{
	if (objects_check(json, "Pod", err) < 0 || decode_pod(json, ret, err) < 0)
		return objects_wrap(json, "pod", err);
	return 0;
}

/*
 * "1 node(s) had volume node affinity conflict"; in newer versions "… didn't match PersistentVolume's node
 * affinity".
 */
bool kube_pod_is_tied_by_volume(const struct kube_pod *pod)
{
	const char *message = pod->node ? NULL : pod->unscheduled_message;

	return message &&
	       (strstr(message, "PersistentVolume's node affinity") || strstr(message, "volume node affinity"));
}

void kube_pod_release(struct kube_pod *pod)
{
	json_release(pod_fields, pod);
	json_release(owner_fields, pod);
	free(pod->unscheduled_message);
	objects_release_containers(pod->containers, pod->container_count);
	objects_release_containers(pod->init_containers, pod->init_count);
	objects_release_volumes(pod->volumes, pod->volume_count);
	strv_release(&pod->claims);
	*pod = (struct kube_pod)KUBE_POD_INIT;
}

const struct kube_container *kube_pod_blocker(const struct kube_pod *pod)
{
	for (size_t i = 0; i < pod->init_count; i++) {
		const struct kube_container *container = &pod->init_containers[i];

		if (container->always ? !container->started : !container->ready)
			return container;
	}
	return NULL;
}

/* ------------------------------------------------------------------------------------------ claims */

static const struct json_field claim_fields[] = {
	JSON_FIELD(struct kube_claim, name, JSON_STRING, "metadata.name", true),
	JSON_FIELD(struct kube_claim, uid, JSON_STRING, "metadata.uid", false),
	JSON_FIELD(struct kube_claim, resource_version, JSON_STRING, "metadata.resourceVersion", false),
	JSON_FIELD(struct kube_claim, phase, JSON_STRING, "status.phase", false),
	JSON_FIELD(struct kube_claim, storage_class, JSON_STRING, "spec.storageClassName", false),
	JSON_FIELD(struct kube_claim, requested, JSON_STRING, "spec.resources.requests.storage", false),
	JSON_FIELD(struct kube_claim, capacity, JSON_STRING, "status.capacity.storage", false),
	JSON_FIELD(struct kube_claim, growth, JSON_STRING, "status.allocatedResourceStatuses.storage", false),
	JSON_FIELD(struct kube_claim, volume, JSON_STRING, "spec.volumeName", false),
	JSON_FIELD(struct kube_claim, created_at, JSON_TIME, "metadata.creationTimestamp", false),
	JSON_FIELD(struct kube_claim, node, JSON_STRING, "metadata.annotations|volume.kubernetes.io/selected-node",
	           false),
	{ 0 },
};

int kube_claim_decode(const cJSON *json, struct kube_claim *ret, struct err *err)
{
	if (objects_check(json, "PersistentVolumeClaim", err) < 0 || json_decode(json, claim_fields, ret, err) < 0)
		return objects_wrap(json, "persistentvolumeclaim", err);
	ret->deleting = is_deleting(json);
	return 0;
}

void kube_claim_release(struct kube_claim *claim)
{
	json_release(claim_fields, claim);
	free(claim->mounted_by);
	*claim = (struct kube_claim)KUBE_CLAIM_INIT;
}

/* -------------------------------------------------------------------------------- disruption budgets */

static const struct json_field budget_fields[] = {
	JSON_FIELD(struct kube_budget, name, JSON_STRING, "metadata.name", true),
	JSON_FIELD(struct kube_budget, disruptions_allowed, JSON_INT, "status.disruptionsAllowed", false),
	JSON_FIELD(struct kube_budget, expected_pods, JSON_INT, "status.expectedPods", false),
	JSON_FIELD(struct kube_budget, min_available, JSON_TEXT, "spec.minAvailable", false),
	JSON_FIELD(struct kube_budget, max_unavailable, JSON_TEXT, "spec.maxUnavailable", false),
	{ 0 },
};

static int decode_budget(const cJSON *json, struct kube_budget *budget, struct err *err)
{
	const cJSON *selector = json_at(json, "spec.selector");

	if (json_decode(json, budget_fields, budget, err) < 0 || kube_selector_check(selector, err) < 0)
		return -1;
	if (cJSON_IsObject(selector))
		budget->selector = cJSON_Duplicate(selector, true);
	return 0;
}

int kube_budget_decode(const cJSON *json, struct kube_budget *ret, struct err *err)
{
	if (objects_check(json, "PodDisruptionBudget", err) < 0 || decode_budget(json, ret, err) < 0)
		return objects_wrap(json, "poddisruptionbudget", err);
	return 0;
}

void kube_budget_release(struct kube_budget *budget)
{
	json_release(budget_fields, budget);
	cJSON_Delete(budget->selector);
	*budget = (struct kube_budget)KUBE_BUDGET_INIT;
}

/* ------------------------------------------------------------------------------------ lists and names */

/* Go may write an empty list as null. */
int kube_list_items(const cJSON *list, const cJSON **ret_items, struct err *err)
{
	static const cJSON empty = { .type = cJSON_Array };
	const cJSON *items = json_get(list, "items");
	const char *kind = json_string_at(list, "kind");

	if (kind && !str_ends_with(kind, "List"))
		return err_set(err, ERR_INVALID, "not a list but a %s", kind);
	if (!items || (!cJSON_IsArray(items) && !cJSON_IsNull(items)))
		return err_set(err, ERR_INVALID, "not a list: it has no items");
	*ret_items = cJSON_IsArray(items) ? items : &empty;
	return 0;
}

int64_t kube_ordinal(const char *set_name, const char *pod_name)
{
	size_t length = strlen(set_name);
	const char *digits;
	int64_t ordinal;

	if (!str_starts_with(pod_name, set_name) || pod_name[length] != '-')
		return -1;
	digits = pod_name + length + 1;
	if (*digits < '0' || *digits > '9' || (*digits == '0' && digits[1]) || str_to_int64(digits, &ordinal) < 0)
		return -1;
	return ordinal;
}
