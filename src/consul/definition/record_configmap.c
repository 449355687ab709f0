#include "consul/definition/record_configmap.h"

#include "consul/definition/claim_retention.h"
#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "consul/model/stored_format.h"
#include "kube/rest/batch.h"
#include "kube/rest/patch.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* The record omits the mark of a pause, so it must not change when that mark is set or removed. */
static bool owns_only_pause(const cJSON *entry)
{
	const cJSON *annotations = json_at(entry, "fieldsV1.f:metadata.f:annotations");

	return cJSON_GetArraySize(annotations) == 1 && json_get(annotations, "f:" MANIFEST_ANNOTATION_PAUSED) &&
	       !json_at(entry, "fieldsV1.f:spec");
}

/*
 * Returns the StatefulSet's managedFields in the form that is saved in the record ConfigMap. They show which fields
 * were set explicitly, and which are Kubernetes defaults (consul/manifest/merge.h).
 */
static cJSON *managers_of(const cJSON *set)
{
	cJSON *managers = cJSON_CreateArray();

	JSON_FOR_EACH (entry, json_at(set, "metadata.managedFields")) {
		_cleanup_json_ cJSON *fields = json_object("f:metadata", json_copy_at(entry, "fieldsV1.f:metadata"),
		                                           "f:spec", json_copy_at(entry, "fieldsV1.f:spec"), NULL);

		if (!fields->child || owns_only_pause(entry))
			continue;
		cJSON_AddItemToArray(managers, json_object("manager", json_string(MANIFEST_MANAGED_BY), "operation",
		                                           json_string("Apply"), "fieldsV1", TAKE(fields), NULL));
	}
	return managers;
}

static char *record_text(const cJSON *live)
{
	_cleanup_json_ cJSON *set = claim_retention_original(live);
	cJSON *annotations = json_copy_at(set, "metadata.annotations"), *spec = json_copy_at(set, "spec");

	if (annotations) {
		json_set(annotations, "kubectl.kubernetes.io/last-applied-configuration", NULL);
		json_set(annotations, MANIFEST_ANNOTATION_PAUSED, NULL);
		json_set(annotations, STORED_FORMAT_ANNOTATION, NULL);
	}
	if (spec)
		json_set(spec, "updateStrategy", NULL);
	return json_text_take(json_object(
	    "apiVersion", json_string("apps/v1"), "kind", json_string("StatefulSet"), "metadata",
	    json_object("name", json_copy_at(set, "metadata.name"), "labels", json_copy_at(set, "metadata.labels"),
	                "annotations", annotations, "managedFields", managers_of(set), NULL),
	    "spec", spec, NULL));
}

cJSON *record_read(const cJSON *config_map)
{
	const char *text = json_string_at(config_map, "data|" RECORD_KEY);
	_cleanup_json_ cJSON *set = text && manifest_is_ours(config_map) ? cJSON_Parse(text) : NULL;

	return manifest_is_ours(set) && cJSON_IsObject(json_at(set, "spec.template.metadata")) ? TAKE(set) : NULL;
}

int64_t record_stopped_s(const cJSON *config_map)
{
	const char *text = json_string_at(config_map, "data|" RECORD_STOPPED);
	int64_t stopped_s;

	return text && clock_parse_rfc3339(text, &stopped_s) == 0 ? stopped_s : 0;
}

bool record_is_current(const cJSON *config_map, const cJSON *set)
{
	_cleanup_free_ char *text = record_text(set);

	if (stored_format_of(config_map) != STORED_FORMAT_CURRENT)
		return false;
	return str_equal(json_string_at(config_map, "data|" RECORD_KEY), text) && record_stopped_s(config_map) == 0;
}

/* The record gets the labels of the StatefulSet, because an admission policy may require them on every object. */
cJSON *record_render(const cJSON *set, const char *stopped)
{
	_cleanup_free_ char *text = record_text(set);
	cJSON *name = json_stringf("%s" RECORD_SUFFIX, json_string_at(set, "metadata.name"));
	cJSON *record =
	    manifest_config_map(json_object("name", name, "labels", json_copy_at(set, "metadata.labels"), NULL),
	                        json_object(RECORD_KEY, json_string(text), RECORD_STOPPED, json_string(stopped), NULL));

	stored_format_set(record);
	return record;
}

static int write_record(struct kube_client *client, const char *path, const cJSON *set, const char *stopped,
                        int64_t deadline_ms, struct err *err)
{
	const struct kube_patch patch = { .path = path,
		                          .type = KUBE_PATCH_APPLY,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .force = true,
		                          .deadline_ms = deadline_ms };

	return kube_patch(client, &patch, record_render(set, stopped), NULL, err);
}

static int update_record(struct kube_batch *batch, const char *namespace_name, const char *name,
                         const char *record_name, enum apply_change *ret_change, struct err *err)
{
	struct kube_call *set = kube_batch_get(batch, kube_object_path(KUBE_STATEFULSETS, namespace_name, name));
	struct kube_call *record =
	    kube_batch_get(batch, kube_object_path(KUBE_CONFIGMAPS, namespace_name, record_name));

	if (kube_batch_wait(batch, err) < 0 || (set->err.kind != ERR_NOT_FOUND && err_move(err, &set->err) < 0))
		return -1;
	if (!manifest_is_ours(set->json) || record_is_current(record->json, set->json))
		return 0;
	if (record->err.kind != ERR_NOT_FOUND && err_move(err, &record->err) < 0)
		return -1;
	if (record->json && !manifest_is_ours(record->json))
		return err_set(err, ERR_REFUSED, "it exists and was not created by kubectl consul");
	if (stored_format_check_objects(set->json, record->json,
	                                kube_client_target(batch->client, namespace_name, name), err) < 0)
		return -1;
	if (write_record(batch->client, record->path, set->json, NULL, batch->deadline_ms, err) < 0)
		return -1;
	if (ret_change)
		*ret_change = record->json ? APPLY_CONFIGURED : APPLY_CREATED;
	return 0;
}

int record_save(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
                enum apply_change *ret_change, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_free_ char *record_name = xasprintf("%s" RECORD_SUFFIX, name);

	if (update_record(&batch, namespace_name, name, record_name, ret_change, err) < 0)
		return err_wrap(err, "cannot write configmap/%s", record_name);
	return 0;
}

void record_save_if_possible(const struct consul_cluster *cluster)
{
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (record_save(cluster->client, cluster->namespace_name, cluster->name,
	                cluster_deadline(cluster, REQUEST_VERDICT), NULL, &ignored) < 0)
		err_release(&ignored);
}

int record_save_stopped(struct kube_client *client, const char *namespace_name, const char *name, const cJSON *set,
                        int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *record_name = xasprintf("%s" RECORD_SUFFIX, name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, namespace_name, record_name);
	_cleanup_free_ char *now = clock_format_rfc3339(clock_wall_s());

	if (write_record(client, path, set, now, deadline_ms, err) < 0)
		return err_wrap(err, "cannot write configmap/%s", record_name);
	return 0;
}
