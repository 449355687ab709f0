/*
 * Makes us the only field manager of a StatefulSet's updateStrategy.
 *
 * An apply removes the fields that its manager had and does not send any more. So the fields of the others are written
 * down as ours, as client-go's csaupgrade does it; nothing else of the object changes, and the next apply removes them.
 */
#include "consul/manifest/apply.h"

#include <stdlib.h>

#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* How often the object is read again when it changes between. */
enum { TAKE_TRIES = 5 };

static cJSON *member(cJSON *object, const char *key)
{
	return cJSON_GetObjectItemCaseSensitive(object, key);
}

static bool is_ours(const cJSON *entry)
{
	return str_equal(json_string_at(entry, "manager"), MANIFEST_MANAGED_BY) &&
	       str_equal(json_string_at(entry, "operation"), "Apply");
}

static bool is_shared_by(const cJSON *entry)
{
	return !is_ours(entry) && json_at(entry, "fieldsV1.f:spec.f:updateStrategy");
}

bool apply_is_shared(const struct apply_object *object)
{
	const cJSON *entry;

	if (!object->takes_strategy)
		return false;
	cJSON_ArrayForEach (entry, json_at(object->live, "metadata.managedFields"))
		if (is_shared_by(entry))
			return true;
	return false;
}

/* {"f:spec": {"f:updateStrategy": ...}} with every field that the live object has there. New. */
static cJSON *whole_strategy(const cJSON *live)
{
	cJSON *rolling = cJSON_CreateObject();
	const cJSON *item;

	cJSON_ArrayForEach (item, json_at(live, "spec.updateStrategy.rollingUpdate")) {
		_cleanup_free_ char *name = xasprintf("f:%s", item->string);

		json_set(rolling, name, cJSON_CreateObject());
	}
	return json_object("f:type", cJSON_CreateObject(), "f:rollingUpdate", rolling, NULL);
}

/* Our entry of managers, which is made where there is none: an object that was created and never applied has none. */
static cJSON *own_spec(cJSON *managers)
{
	cJSON *entry, *fields;

	cJSON_ArrayForEach (entry, managers)
		if (is_ours(entry))
			break;
	if (!entry) {
		entry = json_object("manager", json_string(MANIFEST_MANAGED_BY), "operation", json_string("Apply"),
		                    "apiVersion", json_string("apps/v1"), "fieldsType", json_string("FieldsV1"),
		                    "fieldsV1", cJSON_CreateObject(), NULL);
		cJSON_AddItemToArray(managers, entry);
	}
	fields = member(entry, "fieldsV1");
	if (!member(fields, "f:spec"))
		json_set(fields, "f:spec", cJSON_CreateObject());
	return member(fields, "f:spec");
}

/* The managers of live, with kubectl-consul as the only owner of updateStrategy. New. */
static cJSON *managers_after(const cJSON *live)
{
	cJSON *managers = cJSON_Duplicate(json_at(live, "metadata.managedFields"), true), *entry, *next;

	for (entry = managers->child; entry; entry = next) {
		cJSON *fields = member(entry, "fieldsV1"), *spec = member(fields, "f:spec");

		next = entry->next;
		if (!is_shared_by(entry))
			continue;
		cJSON_DeleteItemFromObjectCaseSensitive(spec, "f:updateStrategy");
		if (!spec->child)
			cJSON_DeleteItemFromObjectCaseSensitive(fields, "f:spec");
		if (!fields->child)
			cJSON_Delete(cJSON_DetachItemViaPointer(managers, entry));
	}
	json_set(own_spec(managers), "f:updateStrategy", whole_strategy(live));
	return managers;
}

static cJSON *make_patch(const cJSON *live)
{
	return json_object("metadata",
	                   json_object("resourceVersion", json_string(json_string_at(live, "metadata.resourceVersion")),
	                               "managedFields", managers_after(live), NULL),
	                   NULL);
}

static int request(struct kube_client *client, struct apply_object *object, enum kube_method method, const char *path,
                   const char *body, int64_t deadline_ms, struct err *err)
{
	struct kube_call call = { .method = method,
		                  .path = path,
		                  .content_type = body ? "application/merge-patch+json" : NULL,
		                  .body = body };
	int status = kube_client_do(client, &call, deadline_ms, err);

	if (status == 0) {
		cJSON_Delete(object->live);
		object->live = TAKE(call.json);
	}
	kube_call_release(&call);
	return status;
}

int apply_take_strategy(struct kube_client *client, struct apply_object *object, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *path = xasprintf("%s?fieldManager=" MANIFEST_MANAGED_BY, object->path);

	for (int tries = 1; apply_is_shared(object); tries++) {
		_cleanup_json_ cJSON *patch = make_patch(object->live);
		_cleanup_free_ char *body = json_text(patch);

		if (request(client, object, KUBE_PATCH, path, body, deadline_ms, err) == 0)
			return 0;
		if (err->kind != ERR_CONFLICT || tries == TAKE_TRIES)
			return err_wrap(err, "%s: cannot take over its updateStrategy", object->resource);
		err_release(err);
		if (request(client, object, KUBE_GET, object->path, NULL, deadline_ms, err) < 0)
			return -1;
	}
	return 0;
}
