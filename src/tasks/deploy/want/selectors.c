#include "selectors.h"

#include "consul/manifest/merge.h"
#include "kube/objects/selector.h"

#define SELECTOR        "spec.selector"
#define TEMPLATE_LABELS "spec.template.metadata.labels"

static bool selects_next_pods(const cJSON *selector, const struct deploy_existing *existing)
{
	const cJSON *restored = existing->earlier.template;

	if (restored && !kube_labels_match(selector, json_at(restored, "metadata.labels")))
		return false;
	return kube_labels_match(selector, json_at(existing->set, TEMPLATE_LABELS));
}

/* Returns whether `next` is known to select every existing pod that `present` selects. */
static bool keeps_endpoints(const cJSON *next, const cJSON *present, const struct deploy_existing *existing)
{
	if (!deploy_has_servers(existing))
		return true;
	JSON_FOR_EACH (pod, json_get(existing->selected_pods, "items")) {
		const cJSON *labels = json_at(pod, "metadata.labels");

		if (kube_labels_match(present, labels) && !kube_labels_match(next, labels))
			return false;
	}
	return existing->selected_pods != NULL;
}

static bool can_select_with(const cJSON *own, const cJSON *shared, const cJSON *live,
                            const struct deploy_existing *existing)
{
	if (!selects_next_pods(own, existing))
		return false;
	return !json_equal(live, shared) || keeps_endpoints(own, shared, existing);
}

static bool is_set_by_others(const cJSON *live)
{
	_cleanup_json_ cJSON *others = merge_part_of_others(live);

	return json_at(others, SELECTOR) != NULL;
}

static void set_selector(cJSON *service, const cJSON *selector)
{
	if (service)
		json_set(json_member(service, "spec"), "selector", cJSON_Duplicate(selector, true));
}

void selectors_choose(const struct deploy_request *request, const struct deploy_existing *existing,
                      struct apply_object *service, cJSON *before)
{
	_cleanup_json_ cJSON *own = json_copy_at(service->json, SELECTOR),
	                     *shared = manifest_selector_of(request->name);
	const cJSON *live = json_at(service->live, SELECTOR);
	const bool is_rendered = json_equal(live, own) || json_equal(live, shared);
	const cJSON *chosen = own;

	if (!existing->set || json_equal(own, shared))
		return;
	if (!can_select_with(own, shared, live, existing))
		chosen = shared;
	if (live && !request->overwrites && (!is_rendered || is_set_by_others(service->live)))
		chosen = live;
	if (json_equal(chosen, own) && !is_rendered)
		return;
	/* The merge changes only the fields in which the wanted object differs from `before`. */
	set_selector(before, is_rendered ? live : chosen);
	set_selector(service->json, chosen);
}

void selectors_spare_headless(const char *name, struct apply_list *objects)
{
	struct apply_object *headless = apply_list_find(objects, "Service", name);
	const cJSON *shared = json_at(headless->live, SELECTOR);

	ARRAY_FOR_EACH (object, objects->items, shared ? objects->count : 0)
		if (apply_is_kind(object, "Service") && json_equal(json_at(object->live, SELECTOR), shared) &&
		    !json_equal(json_at(object->json, SELECTOR), shared))
			headless->create_only = !deploy_object_changes(headless);
}
