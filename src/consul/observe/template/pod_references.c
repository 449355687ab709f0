#include "consul/observe/template/pod_references.h"

#include "changes.h"
#include "kube/objects/template.h"
#include "util/json.h"
#include "util/mem.h"

static const struct store_entry *request(struct store *store, const char *namespace_name, const struct kube_need *need)
{
	return store_get_metadata(store, kube_need_resource(need), namespace_name, need->name);
}

void pod_references_request(struct store *store, const char *namespace_name, const cJSON *template)
{
	_cleanup_(kube_needs_release) struct kube_needs needs = { 0 };

	kube_needs_of(json_get(template, "spec"), &needs);
	ARRAY_FOR_EACH (need, needs.items, needs.count)
		request(store, namespace_name, need);
}

void pod_references_take(struct store *store, const cJSON *template, struct cluster_state *state)
{
	_cleanup_(kube_needs_release) struct kube_needs needs = { 0 };

	kube_needs_of(json_get(template, "spec"), &needs);
	ARRAY_FOR_EACH (need, needs.items, needs.count) {
		const struct store_entry *entry = request(store, state->namespace_name, need);
		_cleanup_free_ char *right = xasprintf("get %ss", need->kind);
		const cJSON *object = store_read(entry, &state->blockers.gaps, GAP_POD_START, right, NULL);

		if (store_is_absent(entry))
			start_blockers_add_missing(&state->blockers, need);
		else if (object && kube_need_resource(need) != KUBE_SERVICE_ACCOUNTS)
			changes_take_object(need->kind, object, &state->diagnostics.investigation);
	}
}

void pod_references_take_for_jobs(struct store *store, const cJSON *template, struct cluster_state *state)
{
	_cleanup_(kube_needs_release) struct kube_needs needs = { 0 };

	kube_needs_of(json_get(template, "spec"), &needs);
	ARRAY_FOR_EACH (need, needs.items, needs.count) {
		const struct store_entry *entry = request(store, state->namespace_name, need);

		store_read_visible(entry, &state->gaps, GAP_SCHEDULE, "the objects that the snapshot jobs need");
		if (store_is_absent(entry))
			strv_addf(&state->schedule.missing, "%s/%s", need->kind, need->name);
	}
}
