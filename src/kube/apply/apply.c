/* Sending, and telling what changed. Where objects belong is in discovery.c. */
#include "kube/apply/apply.h"

#include <stdlib.h>
#include <string.h>

#include "kube/rest/patch.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

struct apply_object *apply_list_add(struct apply_list *list, cJSON *json)
{
	struct apply_object *object = ARRAY_PUSH(list->items, list->count);

	object->json = json;
	return object;
}

void apply_list_release(struct apply_list *list)
{
	for (size_t i = 0; i < list->count; i++) {
		json_free_secret(list->items[i].json);
		json_free_secret(list->items[i].live);
		json_free_secret(list->items[i].result);
		free(list->items[i].source);
		free(list->items[i].resource);
		free(list->items[i].collection);
		free(list->items[i].path);
	}
	free(list->items);
	*list = (struct apply_list)APPLY_LIST_INIT;
}

const char *apply_change_name(enum apply_change change)
{
	switch (change) {
	case APPLY_CREATED:
		return "created";
	case APPLY_CONFIGURED:
		return "configured";
	case APPLY_UNCHANGED:
		return "unchanged";
	case APPLY_NOT_DONE:
		break;
	}
	return "not applied";
}

/* --------------------------------------------------------------------------------------- comparing */

static cJSON *without_bookkeeping(const cJSON *object)
{
	static const char *const kept_by_server[] = { "managedFields", "resourceVersion", "generation" };
	cJSON *copy = cJSON_Duplicate(object, true);
	cJSON *metadata = cJSON_GetObjectItemCaseSensitive(copy, "metadata");

	json_set(copy, "status", NULL);
	for (size_t i = 0; metadata && i < ARRAY_SIZE(kept_by_server); i++)
		json_set(metadata, kept_by_server[i], NULL);
	return copy;
}

/* Apart from status, managed fields and versions. */
static bool is_same(const cJSON *a, const cJSON *b)
{
	cJSON *left = without_bookkeeping(a), *right = without_bookkeeping(b);
	bool same = cJSON_Compare(left, right, true);

	json_free_secret(left);
	json_free_secret(right);
	return same;
}

/* The item of live that has item's name (ports, containers, volumes: their order is the server's); otherwise at. */
static const cJSON *counterpart(const cJSON *item, const cJSON *live, const cJSON *at)
{
	const char *name = json_string_at(item, "name");
	const cJSON *other;

	if (!name)
		return at;
	cJSON_ArrayForEach (other, live)
		if (str_equal(json_string_at(other, "name"), name))
			return other;
	return at;
}

bool apply_is_part(const cJSON *wanted, const cJSON *live)
{
	const cJSON *item, *other;

	if (cJSON_IsObject(wanted)) {
		cJSON_ArrayForEach (item, wanted) {
			other = json_get(live, item->string);
			if (!other && cJSON_IsNull(item))
				continue;
			if (!other || !apply_is_part(item, other))
				return false;
		}
		return cJSON_IsObject(live);
	}
	if (!cJSON_IsArray(wanted))
		return cJSON_Compare(wanted, live, true);
	if (!cJSON_IsArray(live) || cJSON_GetArraySize(wanted) != cJSON_GetArraySize(live))
		return false;
	other = live->child;
	cJSON_ArrayForEach (item, wanted) {
		if (!apply_is_part(item, counterpart(item, live, other)))
			return false;
		other = other->next;
	}
	return true;
}

/*
 * Server-side apply treats these as single values ("structType: atomic", "listType: atomic" in the Kubernetes API
 * reference), and the API server adds defaults inside them. The path is not needed: no other field of a workload has
 * these names.
 */
static bool is_single_value(const char *key)
{
	static const char *const keys[] = { "fieldRef", "resourceFieldRef",     "sources", "items",
		                            "selector", "volumeClaimTemplates", NULL };

	return str_is_one_of(key, keys);
}

void apply_take_defaults(cJSON *wanted, const cJSON *live)
{
	const cJSON *other = live ? live->child : NULL;
	cJSON *item, *next;

	for (item = wanted->child; item; item = next) {
		const cJSON *same = item->string ? json_get(live, item->string) : counterpart(item, live, other);

		next = item->next;
		other = other ? other->next : NULL;
		if (!same || (!cJSON_IsObject(item) && !cJSON_IsArray(item)))
			continue;
		if (item->string && is_single_value(item->string) && apply_is_part(item, same))
			cJSON_ReplaceItemInObjectCaseSensitive(wanted, item->string, cJSON_Duplicate(same, true));
		else
			apply_take_defaults(item, same);
	}
}

static enum apply_change change_of(const cJSON *before, const cJSON *after)
{
	if (!before)
		return APPLY_CREATED;
	return is_same(before, after) ? APPLY_UNCHANGED : APPLY_CONFIGURED;
}

/* ----------------------------------------------------------------------------------------- sending */

static int create(struct kube_client *client, struct apply_object *object, const struct apply_options *options,
                  cJSON **ret_after, struct err *err)
{
	_cleanup_free_ char *path = xasprintf("%s?fieldManager=%s%s", object->collection, object->manager,
	                                      options->mode == APPLY_ON_SERVER ? "&dryRun=All" : "");
	_cleanup_secret_ char *body = json_text(object->json);
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_POST, .path = path, .body = body };

	if (kube_client_do(client, &call, options->deadline_ms, err) < 0)
		return -1;
	*ret_after = TAKE(call.json);
	return 0;
}

static int create_once(struct kube_client *client, struct apply_object *object, const struct apply_options *options,
                       struct err *err)
{
	struct err failure = ERR_INIT;
	cJSON *after = NULL;

	object->change = APPLY_UNCHANGED;
	if (object->live)
		return 0;
	if (create(client, object, options, &after, &failure) < 0) {
		/* It exists already: another user was faster, or it may not be read. */
		if (failure.kind != ERR_CONFLICT)
			return err_move(err, &failure);
		if (object->must_be_new) {
			err_hint(&failure,
			         "another user is deploying at the same time: run the same command again to continue");
			return err_move(err, &failure);
		}
		err_release(&failure);
		return 0;
	}
	object->change = APPLY_CREATED;
	object->result = after;
	return 0;
}

static int patch(struct kube_client *client, const struct apply_object *object, const struct apply_options *options,
                 cJSON **ret_after, struct err *err)
{
	/* An apply removes the fields that its manager has applied before and that it lacks: a part has another
	 * manager. */
	_cleanup_free_ char *manager = xasprintf("%s%s", object->manager, object->is_part ? "-part" : "");
	const struct kube_patch request = { .path = object->path,
		                            .type = KUBE_PATCH_APPLY,
		                            .manager = manager,
		                            .force = options->force_conflicts,
		                            .dry_run = options->mode == APPLY_ON_SERVER,
		                            .deadline_ms = options->deadline_ms };

	return kube_patch(client, &request, cJSON_Duplicate(object->json, true), ret_after, err);
}

/* A conflict with another field manager, not a changed object. */
static bool is_field_conflict(const struct err *err)
{
	return err->kind == ERR_CONFLICT && strstr(err->message, "Apply failed with ");
}

static bool has_replicas(const struct apply_object *object)
{
	return json_at(object->live, "spec.replicas") && json_at(object->json, "spec.replicas");
}

/*
 * Sends the number of replicas that was read, with the resource version as a precondition: a scale between the two must
 * not be undone. (Fields set through the scale subresource are not always a conflict.) After a conflict the object is
 * read again.
 */
static int patch_as_read(struct kube_client *client, struct apply_object *object, const struct apply_options *options,
                         cJSON **ret_after, struct err *err)
{
	cJSON *spec = cJSON_GetObjectItemCaseSensitive(object->json, "spec");
	cJSON *metadata = cJSON_GetObjectItemCaseSensitive(object->json, "metadata");
	struct err failure = ERR_INIT;
	int status = -1;

	for (int tries = 1;; tries++) {
		json_set(spec, "replicas", cJSON_Duplicate(json_at(object->live, "spec.replicas"), true));
		json_set(metadata, "resourceVersion",
		         json_string(json_string_at(object->live, "metadata.resourceVersion")));
		status = patch(client, object, options, ret_after, &failure);
		json_set(metadata, "resourceVersion", NULL);
		if (status == 0 || failure.kind != ERR_CONFLICT || is_field_conflict(&failure) ||
		    tries == KUBE_UPDATE_TRIES)
			return err_move(err, &failure);
		err_release(&failure);
		json_free_secret(TAKE(object->live));
		if (kube_client_get(client, object->path, options->deadline_ms, &object->live, err) < 0)
			return -1;
	}
}

/* Kubernetes 1.36 refused some valid applies of new objects with "Required value": those are created instead. */
static bool is_wrongly_invalid(const struct apply_object *object, const struct err *err)
{
	return !object->live && err->kind == ERR_INVALID && strstr(err->message, "Required value");
}

static int patch_object(struct kube_client *client, struct apply_object *object, const struct apply_options *options,
                        cJSON **ret_after, struct err *err)
{
	if (has_replicas(object))
		return patch_as_read(client, object, options, ret_after, err);
	return patch(client, object, options, ret_after, err);
}

/* A dry run cannot take over fields: the strategy is left out, and added to the result. */
static int try_without_strategy(struct kube_client *client, struct apply_object *object,
                                const struct apply_options *options, cJSON **ret_after, struct err *err)
{
	cJSON *spec = cJSON_GetObjectItemCaseSensitive(object->json, "spec");
	cJSON *strategy = cJSON_DetachItemFromObjectCaseSensitive(spec, "updateStrategy");
	int status = patch_object(client, object, options, ret_after, err);

	if (status == 0)
		json_set(cJSON_GetObjectItemCaseSensitive(*ret_after, "spec"), "updateStrategy",
		         cJSON_Duplicate(strategy, true));
	cJSON_AddItemToObject(spec, "updateStrategy", strategy);
	return status;
}

static int apply(struct kube_client *client, struct apply_object *object, const struct apply_options *options,
                 struct err *err)
{
	struct err failure = ERR_INIT, second = ERR_INIT;
	cJSON *after = NULL;
	int status;

	if (options->mode == APPLY_ON_SERVER && apply_is_shared(object))
		status = try_without_strategy(client, object, options, &after, &failure);
	else if (apply_take_strategy(client, object, options->deadline_ms, &failure) < 0)
		status = -1;
	else
		status = patch_object(client, object, options, &after, &failure);
	if (status < 0 && is_wrongly_invalid(object, &failure)) {
		status = create(client, object, options, &after, &second);
		if (status == 0)
			err_release(&failure);
		err_release(&second);
	}
	if (status < 0) {
		if (is_field_conflict(&failure))
			err_hint(&failure, "another tool has set these fields; --force-conflicts overwrites them");
		return err_move(err, &failure);
	}
	object->change = change_of(object->live, after);
	object->result = after;
	return 0;
}

int apply_send(struct kube_client *client, struct apply_object *object, const struct apply_options *options,
               struct err *err)
{
	int status = 0;

	json_free_secret(TAKE(object->result));
	if (options->mode == APPLY_ON_CLIENT) {
		bool same = object->live && !apply_is_shared(object) &&
		            (object->create_only || apply_is_part(object->json, object->live));

		object->change = !object->live ? APPLY_CREATED : same ? APPLY_UNCHANGED : APPLY_CONFIGURED;
		return 0;
	}
	if (object->create_only)
		status = create_once(client, object, options, err);
	else
		status = apply(client, object, options, err);
	if (status == 0)
		return 0;
	if (err->kind == ERR_NOT_FOUND && str_starts_with(err->message, "namespaces "))
		err_hint(err, "create it with `kubectl create namespace`, or choose another with -n");
	return object->source ? err_wrap(err, "%s: %s", object->source, object->resource)
	                      : err_wrap(err, "%s", object->resource);
}

int apply_try_new(struct kube_client *client, struct apply_list *list, int64_t deadline_ms, struct err *err)
{
	const struct apply_options options = { .mode = APPLY_ON_SERVER, .deadline_ms = deadline_ms };

	for (size_t i = 0; i < list->count; i++) {
		struct apply_object *object = &list->items[i];
		_cleanup_err_ struct err refusal = ERR_INIT;

		if (!object->live && apply_send(client, object, &options, &refusal) < 0 &&
		    (!object->source || refusal.kind == ERR_INVALID || refusal.kind == ERR_INTERRUPTED))
			return err_move(err, &refusal);
	}
	return 0;
}
