#include "consul/observe/template/pod_references.h"

#include "changes.h"
#include "util/json.h"
#include "util/mem.h"

static char *object_of(const struct kube_need *need)
{
	return xasprintf("%s/%s", need->kind, need->name);
}

static enum kube_resource resource_of(const struct kube_need *need)
{
	if (str_equal(need->kind, "secret"))
		return KUBE_SECRETS;
	return str_equal(need->kind, "configmap") ? KUBE_CONFIGMAPS : KUBE_SERVICE_ACCOUNTS;
}

/*
 * Returns the API call that reads the object, and starts the call if it has not been started yet. Returns NULL if the
 * object is in reading->provided, the list of objects to skip.
 */
static const struct kube_call *call_of(struct pod_references *reading, const char *namespace_name,
                                       const struct kube_need *need)
{
	_cleanup_free_ char *object = object_of(need);
	_cleanup_free_ char *path = kube_object_path(resource_of(need), namespace_name, need->name);
	const struct kube_call request = { .wants_own_metadata = !reading->with_keys || need->keys.count == 0 };
	const struct kube_call *call = reading->beside ? kube_batch_find(reading->beside, path) : NULL;

	if (reading->provided && strv_contains(reading->provided, object))
		return NULL;
	if (!call)
		call = kube_batch_find(&reading->batch, path);
	return call ? call : kube_batch_add(&reading->batch, TAKE(path), request);
}

void pod_references_start(struct pod_references *reading, const char *namespace_name, const cJSON *template,
                          int64_t deadline_ms)
{
	kube_needs_of(json_get(template, "spec"), &reading->needs);
	reading->batch = KUBE_BATCH(reading->client, deadline_ms);
	ARRAY_FOR_EACH (need, reading->needs.items, reading->needs.count)
		call_of(reading, namespace_name, need);
}

void pod_references_note_unchecked(struct start_blockers *blockers, const char *right, const struct err *why)
{
	gaps_add(&blockers->gaps, GAP_POD_START, right, why, NULL);
}

static void add_missing(const struct kube_need *need, struct cluster_state *state)
{
	char *object = object_of(need);
	struct start_blocker *blocker = start_blockers_add(
	    &state->blockers, need->for_variables ? BLOCKER_CONTAINER : BLOCKER_POD, "%s does not exist", object);

	blocker->object = object;
	blocker->hint = xstrdup("recreate it first; for instructions: kubectl consul explain object-missing");
}

static void check_keys(const struct kube_need *need, const cJSON *json, struct cluster_state *state)
{
	for (size_t i = 0; i < need->keys.count; i++) {
		const char *key = need->keys.items[i];

		if (!json_get(json_get(json, "data"), key) && !json_get(json_get(json, "binaryData"), key))
			start_blockers_add(&state->blockers, BLOCKER_POD, "%s/%s has no key \"%s\"", need->kind,
			                   need->name, key)
			    ->hint = xstrdup("restore the key first");
	}
}

int pod_references_finish(struct pod_references *reading, struct cluster_state *state, struct err *err)
{
	if (kube_batch_wait(&reading->batch, err) < 0)
		return -1;
	ARRAY_FOR_EACH (need, reading->needs.items, reading->needs.count) {
		const struct kube_call *call = call_of(reading, state->namespace_name, need);
		_cleanup_free_ char *right = xasprintf("get %ss", need->kind);

		if (call && reading->missing && call->err.kind == ERR_NOT_FOUND)
			strv_take(reading->missing, object_of(need));
		if (!call || reading->missing)
			continue;
		if (call->err.kind == ERR_NOT_FOUND)
			add_missing(need, state);
		else if (err_is_set(&call->err))
			pod_references_note_unchecked(&state->blockers, right, &call->err);
		else if (reading->with_keys)
			check_keys(need, call->json, state);
		else if (resource_of(need) != KUBE_SERVICE_ACCOUNTS)
			changes_take_object(need->kind, call->json, &state->diagnostics.investigation);
	}
	return 0;
}

void pod_references_release(struct pod_references *reading)
{
	kube_batch_release(&reading->batch);
	kube_needs_release(&reading->needs);
	*reading = (struct pod_references){ 0 };
}
