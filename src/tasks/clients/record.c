#include "tasks/clients/record.h"

#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "kube/objects/delete.h"
#include "kube/rest/patch.h"
#include "util/json.h"

static char *path_of(const struct client_record *record)
{
	const struct cluster_state *state = record->client->state;
	_cleanup_free_ char *name = xasprintf("%s%s", state->set.name, record->suffix);

	return kube_object_path(KUBE_CONFIGMAPS, state->namespace_name, name);
}

int client_record_read(const struct client_record *record, cJSON **ret_live, struct err *err)
{
	_cleanup_free_ char *path = path_of(record);

	if (kube_client_get(record->client->caller->client, path, record->client->caller->deadline_ms, ret_live, err) <
	    0)
		return err_ignore(err, ERR_NOT_FOUND);
	if (manifest_is_ours(*ret_live))
		return 0;
	err_set(err, ERR_REFUSED, "the ConfigMap was not created by kubectl consul");
	return err_hint(err, "rename or delete that ConfigMap, and run this command again");
}

/* Takes ownership of `body`. */
static int send_patch(const struct client_record *record, cJSON *body, struct err *err)
{
	_cleanup_free_ char *path = path_of(record);
	const struct kube_patch patch = { .path = path,
		                          .manager = MANIFEST_STATE_MANAGER,
		                          .dry_run = record->dry_run,
		                          .deadline_ms = record->client->caller->deadline_ms };

	return kube_patch(record->client->caller->client, &patch, body, NULL, err);
}

/* Sets the key name in the ConfigMap, or removes it if value is JSON null. Takes ownership of value. */
static int patch_key(const struct client_record *record, const char *name, cJSON *value, struct err *err)
{
	return send_patch(record, json_object("data", json_object(name, value, NULL), NULL), err);
}

/* Takes ownership of `data`. */
static int create(const struct client_record *record, cJSON *data, struct err *err)
{
	const struct cluster_state *state = record->client->state;
	cJSON *metadata = manifest_metadata_of(state->namespace_name, state->set.name, record->suffix);
	_cleanup_free_ char *path =
	    kube_list_path(KUBE_CONFIGMAPS, state->namespace_name,
	                   record->dry_run ? "fieldManager=" MANIFEST_STATE_MANAGER "&dryRun=All"
	                                   : "fieldManager=" MANIFEST_STATE_MANAGER);
	_cleanup_json_ cJSON *object = NULL;

	json_set(json_member(metadata, "labels"), "app.kubernetes.io/component", json_string(record->suffix + 1));
	object = manifest_config_map(metadata, data);
	return kube_create(record->client->caller->client, path, object, record->client->caller->deadline_ms, NULL,
	                   err);
}

static int save(const struct client_record *record, const char *name, const char *value, struct err *err)
{
	_cleanup_json_ cJSON *live = NULL;

	if (client_record_read(record, &live, err) < 0)
		return -1;
	if (!live) {
		if (create(record, json_object(name, json_string(value), NULL), err) == 0)
			return 0;
		/* A conflict means that a run for another client has just created the ConfigMap. */
		if (err_ignore(err, ERR_CONFLICT) < 0)
			return -1;
	}
	return patch_key(record, name, json_string(value), err);
}

int client_record_save(const struct client_record *record, const char *name, char *text, struct err *err)
{
	_cleanup_free_ char *value = text;

	if (save(record, name, value, err) < 0)
		return err_wrap(err, "cannot record %s in configmap/%s%s", name, record->client->state->set.name,
		                record->suffix);
	return 0;
}

static int remove_key(const struct client_record *record, const char *name, bool *ret_existed, struct err *err)
{
	_cleanup_free_ char *path = path_of(record);
	_cleanup_json_ cJSON *live = NULL;
	const char *uid;
	bool deleted = false;

	if (client_record_read(record, &live, err) < 0)
		return -1;
	*ret_existed = json_get(json_get(live, "data"), name) != NULL;
	if (!*ret_existed)
		return 0;
	uid = json_string_at(live, "metadata.uid");
	if (uid && !record->dry_run && cJSON_GetArraySize(json_get(live, "data")) == 1 &&
	    kube_delete_as_seen(record->client->caller->client, path, uid,
	                        json_string_at(live, "metadata.resourceVersion"), record->client->caller->deadline_ms,
	                        &deleted, err) < 0)
		return -1;
	return deleted ? 0 : patch_key(record, name, cJSON_CreateNull(), err);
}

int client_record_remove(const struct client_record *record, const char *name, bool *ret_existed, struct err *err)
{
	if (remove_key(record, name, ret_existed, err) < 0)
		return err_wrap(err, "cannot remove %s from configmap/%s%s", name, record->client->state->set.name,
		                record->suffix);
	return 0;
}

static int delete_unchanged(const struct client_record *record, const cJSON *live, struct err *err)
{
	const struct acl_caller *caller = record->client->caller;
	_cleanup_free_ char *path = path_of(record);
	bool deleted = false;

	if (kube_delete_as_seen(caller->client, path, json_string_at(live, "metadata.uid"),
	                        json_string_at(live, "metadata.resourceVersion"), caller->deadline_ms, &deleted,
	                        err) < 0)
		return -1;
	return deleted ? 0 : err_set(err, ERR_CONFLICT, "the ConfigMap has changed");
}

/* Returns the merge patch that turns the entries in `before` into those in `after`. */
static cJSON *changed_entries(const cJSON *before, const cJSON *after)
{
	_cleanup_(json_index_release) struct json_index old = json_index_of(before), wanted = json_index_of(after);
	cJSON *changes = cJSON_CreateObject();

	JSON_FOR_EACH (value, after)
		if (!json_equal(value, json_index_get(&old, value->string)))
			cJSON_AddItemToObject(changes, value->string, cJSON_Duplicate(value, true));
	JSON_FOR_EACH (value, before)
		if (value->string && !json_index_get(&wanted, value->string))
			cJSON_AddItemToObject(changes, value->string, cJSON_CreateNull());
	return changes;
}

int client_record_replace(const struct client_record *record, const cJSON *live, const cJSON *data, struct err *err)
{
	cJSON *changes, *metadata;

	if (!live)
		return create(record, cJSON_Duplicate(data, true), err);
	if (!json_first(data) && json_string_at(live, "metadata.uid"))
		return delete_unchanged(record, live, err);
	changes = changed_entries(json_get(live, "data"), data);
	metadata = json_object("resourceVersion", json_string(json_string_at(live, "metadata.resourceVersion")), NULL);
	if (send_patch(record, json_object("metadata", metadata, "data", changes, NULL), err) == 0)
		return 0;
	if (err->kind == ERR_NOT_FOUND)
		err->kind = ERR_CONFLICT;
	return -1;
}
