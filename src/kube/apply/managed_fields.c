/*
 * Makes us the only field manager of a StatefulSet's updateStrategy.
 *
 * An apply removes the fields that its manager had and does not send any more. So the fields of the others are written
 * down as ours, as client-go's csaupgrade does it; nothing else of the object changes, and the next apply removes them.
 */
#include "kube/apply/apply.h"

#include "kube/rest/patch.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static cJSON *member(cJSON *object, const char *key)
{
	return cJSON_GetObjectItemCaseSensitive(object, key);
}

static bool is_ours(const cJSON *entry, const char *manager)
{
	return str_equal(json_string_at(entry, "manager"), manager) &&
	       str_equal(json_string_at(entry, "operation"), "Apply");
}

static bool is_shared_by(const cJSON *entry, const char *manager)
{
	return !is_ours(entry, manager) && json_at(entry, "fieldsV1.f:spec.f:updateStrategy");
}

bool apply_is_shared(const struct apply_object *object)
{
	const cJSON *entry;

	if (!object->takes_strategy)
		return false;
	cJSON_ArrayForEach (entry, json_at(object->live, "metadata.managedFields"))
		if (is_shared_by(entry, object->manager))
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
static cJSON *own_spec(cJSON *managers, const char *manager)
{
	cJSON *entry, *fields;

	cJSON_ArrayForEach (entry, managers)
		if (is_ours(entry, manager))
			break;
	if (!entry) {
		entry = json_object("manager", json_string(manager), "operation", json_string("Apply"), "apiVersion",
		                    json_string("apps/v1"), "fieldsType", json_string("FieldsV1"), "fieldsV1",
		                    cJSON_CreateObject(), NULL);
		cJSON_AddItemToArray(managers, entry);
	}
	fields = member(entry, "fieldsV1");
	if (!member(fields, "f:spec"))
		json_set(fields, "f:spec", cJSON_CreateObject());
	return member(fields, "f:spec");
}

/* The managers of live, with manager as the only owner of updateStrategy. New. */
static cJSON *managers_after(const cJSON *live, const char *manager)
{
	cJSON *managers = cJSON_Duplicate(json_at(live, "metadata.managedFields"), true), *entry, *next;

	for (entry = managers->child; entry; entry = next) {
		cJSON *fields = member(entry, "fieldsV1"), *spec = member(fields, "f:spec");

		next = entry->next;
		if (!is_shared_by(entry, manager))
			continue;
		cJSON_DeleteItemFromObjectCaseSensitive(spec, "f:updateStrategy");
		if (!spec->child)
			cJSON_DeleteItemFromObjectCaseSensitive(fields, "f:spec");
		if (!fields->child)
			cJSON_Delete(cJSON_DetachItemViaPointer(managers, entry));
	}
	json_set(own_spec(managers, manager), "f:updateStrategy", whole_strategy(live));
	return managers;
}

static int make_patch(void *context, const cJSON *live, cJSON **ret_body, struct err *err)
{
	const struct apply_object *object = context;
	const char *version = json_string_at(live, "metadata.resourceVersion");

	(void)err;
	if (apply_is_shared(object))
		*ret_body = json_object("metadata",
		                        json_object("resourceVersion", json_string(version), "managedFields",
		                                    managers_after(live, object->manager), NULL),
		                        NULL);
	return 0;
}

int apply_take_strategy(struct kube_client *client, struct apply_object *object, int64_t deadline_ms, struct err *err)
{
	const struct kube_patch patch = { .path = object->path,
		                          .manager = object->manager,
		                          .deadline_ms = deadline_ms };

	if (apply_is_shared(object) && kube_update(client, &patch, make_patch, object, &object->live, err) < 0)
		return err_wrap(err, "%s: cannot take over its updateStrategy", object->resource);
	return 0;
}
