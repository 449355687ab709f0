#include "tasks/backup/schedule/hand_edits.h"

#include "consul/manifest/merge.h"
#include "consul/manifest/settings.h"
#include "consul/manifest/snapshot_pod.h"
#include "consul/model/labels.h"
#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static const cJSON *container_of(const cJSON *cron_job, const char *name)
{
	return kube_any_named_container(json_at(cron_job, SCHEDULE_TEMPLATE), name);
}

/*
 * Preserves the CPU and memory resources that the user has set. If the user has edited only the main container, the
 * other container gets the same resources, because a ResourceQuota requires them on both.
 */
static void keep_resources(cJSON *containers, const cJSON *live, const cJSON *edits)
{
	cJSON *container;

	cJSON_ArrayForEach (container, containers) {
		const char *name = json_string_at(container, "name");

		if (!json_get(container_of(edits, name), "resources"))
			name = SNAPSHOT_POD_CONTAINER;
		if (json_first(json_get(container_of(edits, name), "resources")))
			json_set(container, "resources", json_copy_at(container_of(live, name), "resources"));
	}
}

/* Returns whether this field of the job's pod spec comes entirely from the values file. */
static bool is_set_by_values(const char *field)
{
	_cleanup_free_ char *path = xasprintf("spec.%s", field);

	FOR_EACH_SETTING (setting)
		if ((setting->targets & SETTING_SNAPSHOT_JOBS) && str_equal(setting->path, path))
			return !setting->is_inherited && setting->merge != SETTING_ADD_ITEMS;
	return false;
}

void hand_edits_keep(cJSON *wanted, const cJSON *live, bool with_resources)
{
	_cleanup_json_ cJSON *edits = merge_part_of_others(live);
	cJSON *job = json_member(json_member(json_member(wanted, "spec"), "jobTemplate"), "spec");
	cJSON *spec = json_member(json_member(job, "template"), "spec");

	JSON_FOR_EACH (field, json_at(edits, SCHEDULE_TEMPLATE ".spec"))
		if (is_set_by_values(field->string))
			json_set(spec, field->string, NULL);
	if (!with_resources)
		return;
	keep_resources(json_member(spec, "initContainers"), live, edits);
	keep_resources(json_member(spec, "containers"), live, edits);
}

static const char *list_of_saver(const cJSON *cron_job)
{
	return manifest_remote_of(json_at(cron_job, SCHEDULE_TEMPLATE)) ? "initContainers" : "containers";
}

cJSON *hand_edits_of(const cJSON *live)
{
	_cleanup_json_ cJSON *edits = merge_part_of_others(live);
	cJSON *annotations = json_member(json_member(edits, "metadata"), "annotations");

	/* A field manager that owns the container's `command` has applied the whole CronJob. */
	if (!edits || json_get(container_of(edits, SNAPSHOT_POD_CONTAINER), "command"))
		return NULL;
	json_set(edits, "status", NULL);
	if (annotations)
		json_set(annotations, "kubectl.kubernetes.io/last-applied-configuration", NULL);
	return edits->child ? TAKE(edits) : NULL;
}

/* Returns the item of `list` that server-side apply treats as the same as `item`, or NULL. */
static const cJSON *same_item(const cJSON *list, const cJSON *item)
{
	const char *path = json_string_at(item, "mountPath");

	return path ? json_find(list, "mountPath", path) : json_named(list, json_string_at(item, "name"));
}

/* Removes each value from `json` that `other` also sets. List items keep the fields that identify them. */
static void omit_fields(cJSON *json, const cJSON *other)
{
	static const char *const identifiers[] = { "name", "mountPath", NULL };
	cJSON *next;

	for (cJSON *item = json->child; item; item = next) {
		const cJSON *same = item->string ? json_get(other, item->string) : same_item(other, item);
		const bool has_named_items = cJSON_IsArray(item) && json_get(item->child, "name");

		next = item->next;
		if (!same || str_is_one_of(item->string, identifiers))
			continue;
		if (cJSON_IsObject(item) || has_named_items)
			omit_fields(item, same);
		else
			cJSON_Delete(cJSON_DetachItemViaPointer(json, item));
	}
}

static cJSON *template_of(cJSON *cron_job)
{
	return json_member(json_member(json_member(json_member(cron_job, "spec"), "jobTemplate"), "spec"), "template");
}

/* Removes the edits that no longer fit the CronJob `wanted`. `before` is the CronJob that was edited. */
static void drop_outdated(cJSON *edits, const cJSON *before, const cJSON *wanted)
{
	_cleanup_json_ cJSON *address = cJSON_Parse("[{\"name\":\"CONSUL_HTTP_ADDR\",\"value\":\"\"}]");
	cJSON *spec = json_member(template_of(edits), "spec"), *container;

	if (spec && !str_equal(list_of_saver(wanted), list_of_saver(before))) {
		json_set(spec, "initContainers", NULL);
		json_set(spec, "containers", NULL);
	}
	if (snapshot_pod_settings(json_at(before, SCHEDULE_TEMPLATE)).https ==
	    snapshot_pod_settings(json_at(wanted, SCHEDULE_TEMPLATE)).https)
		return;
	cJSON_ArrayForEach (container, json_member(spec, list_of_saver(before)))
		if (json_get(container, "env"))
			omit_fields(json_member(container, "env"), address);
}

void hand_edits_yield(cJSON *wanted, const cJSON *live)
{
	_cleanup_json_ cJSON *edits = hand_edits_of(live);

	if (!edits)
		return;
	drop_outdated(edits, live, wanted);
	omit_fields(wanted, edits);
}

/* Returns the member of `json` with this key, which is created as an empty object if it is missing. */
static cJSON *ensure_member(cJSON *json, const char *key)
{
	if (!cJSON_IsObject(json_get(json, key)))
		json_set(json, key, cJSON_CreateObject());
	return json_member(json, key);
}

/* The copies of earlier releases list no edits, so these fields are taken from the copied spec. */
static void add_state(cJSON *edits, const cJSON *copy)
{
	static const char *const keys[] = { SCHEDULE_ANNOTATION_RELEASED, SCHEDULE_ANNOTATION_RESTORED };
	static const char *const path[] = { "spec", "jobTemplate", "spec", "template", "metadata", "annotations" };

	if (json_bool_at(copy, "spec.suspend", false))
		json_set(ensure_member(edits, "spec"), "suspend", json_bool(true));
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const cJSON *value = json_get(json_at(copy, SCHEDULE_TEMPLATE ".metadata.annotations"), keys[i]);
		cJSON *place = edits;

		if (!value)
			continue;
		for (size_t j = 0; j < ARRAY_SIZE(path); j++)
			place = ensure_member(place, path[j]);
		json_set(place, keys[i], cJSON_Duplicate(value, true));
	}
}

cJSON *hand_edits_restored(const cJSON *wanted, const cJSON *copy, bool overrides)
{
	const cJSON *kept = json_get(copy, HAND_EDITS_KEY);
	_cleanup_json_ cJSON *edits = cJSON_IsObject(kept) ? cJSON_Duplicate(kept, true) : cJSON_CreateObject();

	drop_outdated(edits, copy, wanted);
	if (!overrides)
		omit_fields(edits, wanted);
	add_state(edits, copy);
	if (!edits->child)
		return NULL;
	json_set(edits, "apiVersion", json_string("batch/v1"));
	json_set(edits, "kind", json_string("CronJob"));
	json_set(ensure_member(edits, "metadata"), "name", json_copy_at(wanted, "metadata.name"));
	return TAKE(edits);
}

cJSON *hand_edits_moved(const cJSON *wanted, const cJSON *live)
{
	_cleanup_json_ cJSON *edits = hand_edits_of(live);
	const cJSON *edited = container_of(edits, SNAPSHOT_POD_CONTAINER);
	cJSON *container;

	if (!edited || str_equal(list_of_saver(wanted), list_of_saver(live)))
		return NULL;
	container = cJSON_Duplicate(edited, true);
	if (json_get(container, "resources"))
		json_set(container, "resources",
		         json_copy_at(container_of(wanted, SNAPSHOT_POD_CONTAINER), "resources"));
	/* clang-format off */
	return json_object(
		"apiVersion", json_string("batch/v1"),
		"kind", json_string("CronJob"),
		"metadata", json_object("name", json_string(json_string_at(live, "metadata.name")), NULL),
		"spec", json_object("jobTemplate", json_object("spec", json_object("template", json_object(
			"spec", json_object(list_of_saver(wanted), json_array(container), NULL),
			NULL), NULL), NULL), NULL),
		NULL);
	/* clang-format on */
}
