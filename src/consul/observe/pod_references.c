#include "consul/observe/pod_references.h"

#include <stdlib.h>

#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

static char *object_of(const struct kube_need *need)
{
	return xasprintf("%s/%s", need->kind, need->name);
}

static void on_done(void *context, struct kube_call *call)
{
	struct pod_references *reading = context;

	(void)call;
	reading->running--;
}

static bool all_done(void *context)
{
	return ((const struct pod_references *)context)->running == 0;
}

void pod_references_start(struct pod_references *reading, const char *namespace_name, const cJSON *template,
                          int64_t deadline_ms)
{
	kube_needs_of(json_get(template, "spec"), &reading->needs);
	reading->calls = xcalloc(reading->needs.count + 1, sizeof(*reading->calls));
	for (size_t i = 0; i < reading->needs.count; i++) {
		const struct kube_need *need = &reading->needs.items[i];
		_cleanup_free_ char *object = object_of(need), *resource = xasprintf("%ss", need->kind);

		if (reading->provided && strv_contains(reading->provided, object))
			continue;
		strv_take(&reading->paths, kube_path("/api/v1", namespace_name, resource, need->name));
		reading->calls[i] = (struct kube_call){
			.method = KUBE_GET,
			.path = reading->paths.items[reading->paths.count - 1],
			.wants_own_metadata = !reading->with_keys || need->keys.count == 0,
		};
		reading->running++;
		kube_client_start(reading->client, &reading->calls[i], deadline_ms, on_done, reading);
	}
}

void pod_references_note_unchecked(struct start_blockers *blockers, const char *right, const struct err *why)
{
	if (why->kind == ERR_FORBIDDEN)
		strv_add_once(&blockers->not_allowed, right);
	else
		strv_addf(&blockers->failed, "cannot %s: %s", right, why->message);
}

static void add_missing(const struct kube_need *need, struct cluster_state *state)
{
	char *object = object_of(need);
	struct start_blocker *blocker = start_blockers_add(
	    &state->blockers, need->for_variables ? BLOCKER_CONTAINER : BLOCKER_POD, "%s does not exist", object);

	blocker->object = object;
	blocker->hint = xstrdup("create it again first; for the ways: kubectl consul explain object-missing");
}

static void check_keys(const struct kube_need *need, const cJSON *json, struct cluster_state *state)
{
	for (size_t i = 0; i < need->keys.count; i++) {
		const char *key = need->keys.items[i];

		if (!json_get(json_get(json, "data"), key) && !json_get(json_get(json, "binaryData"), key))
			start_blockers_add(&state->blockers, BLOCKER_POD, "%s/%s has no key \"%s\"", need->kind,
			                   need->name, key)
			    ->hint = xstrdup("add the key again first");
	}
}

int pod_references_finish(struct pod_references *reading, struct cluster_state *state, struct err *err)
{
	/* Each call ends at its deadline by itself. */
	if (reading->running > 0 &&
	    loop_run(kube_client_loop(reading->client), all_done, reading, CLOCK_NEVER, err) < 0)
		return -1;
	for (size_t i = 0; i < reading->needs.count; i++) {
		const struct kube_need *need = &reading->needs.items[i];
		const struct kube_call *call = &reading->calls[i];
		_cleanup_free_ char *right = xasprintf("get %ss", need->kind);

		if (call->err.kind == ERR_NOT_FOUND)
			add_missing(need, state);
		else if (err_is_set(&call->err))
			pod_references_note_unchecked(&state->blockers, right, &call->err);
		else if (call->path && !call->wants_own_metadata)
			check_keys(need, call->json, state);
	}
	return 0;
}

void pod_references_release(struct pod_references *reading)
{
	for (size_t i = 0; i < reading->needs.count; i++) {
		kube_client_cancel(reading->client, &reading->calls[i]);
		kube_call_release(&reading->calls[i]);
	}
	free(reading->calls);
	strv_release(&reading->paths);
	kube_needs_release(&reading->needs);
	*reading = (struct pod_references){ 0 };
}
