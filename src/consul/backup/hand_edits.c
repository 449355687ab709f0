#include "consul/backup/hand_edits.h"

#include "consul/manifest/merge.h"
#include "consul/manifest/settings.h"
#include "consul/manifest/snapshot_pod.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static const cJSON *container_of(const cJSON *cron_job, const char *name)
{
	return snapshot_pod_container(json_at(cron_job, SCHEDULE_TEMPLATE), name);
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

cJSON *hand_edits_moved(const cJSON *wanted, const cJSON *live)
{
	_cleanup_json_ cJSON *edits = merge_part_of_others(live);
	const cJSON *edited = container_of(edits, SNAPSHOT_POD_CONTAINER);
	cJSON *container;

	/*
	 * If another field manager owns the container's `command`, a tool has applied the whole CronJob, so the fields
	 * in `edited` are not manual edits.
	 */
	if (!edited || json_get(edited, "command") || str_equal(list_of_saver(wanted), list_of_saver(live)))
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
