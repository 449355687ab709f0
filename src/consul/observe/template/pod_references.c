#include "consul/observe/template/pod_references.h"

#include "changes.h"
#include "util/json.h"
#include "util/mem.h"

static char *object_of(const struct kube_need *need)
{
	return xasprintf("%s/%s", need->kind, need->name);
}

/* Returns the API call that reads the object, and starts the call if it has not been started yet. */
static const struct kube_call *call_of(struct pod_references *reading, const char *namespace_name,
                                       const struct kube_need *need)
{
	_cleanup_free_ char *path = kube_object_path(kube_need_resource(need), namespace_name, need->name);
	const struct kube_call request = { .wants_own_metadata = true };
	const struct kube_call *call = reading->beside ? kube_batch_find(reading->beside, path) : NULL;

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

int pod_references_finish(struct pod_references *reading, struct cluster_state *state, struct err *err)
{
	if (kube_batch_wait(&reading->batch, err) < 0)
		return -1;
	ARRAY_FOR_EACH (need, reading->needs.items, reading->needs.count) {
		const struct kube_call *call = call_of(reading, state->namespace_name, need);
		_cleanup_free_ char *right = xasprintf("get %ss", need->kind);

		if (reading->missing && call->err.kind == ERR_NOT_FOUND)
			strv_take(reading->missing, object_of(need));
		if (reading->missing)
			continue;
		if (call->err.kind == ERR_NOT_FOUND)
			start_blockers_add_missing(&state->blockers, need);
		else if (err_is_set(&call->err))
			gaps_add(&state->blockers.gaps, GAP_POD_START, right, &call->err, NULL);
		else if (kube_need_resource(need) != KUBE_SERVICE_ACCOUNTS)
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
