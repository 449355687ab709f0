/* This file finds the Services of other applications that would begin to send their requests to the servers. */
#include "kube/objects/selector.h"
#include "planner.h"

#define TEMPLATE_LABELS "spec.template.metadata.labels"

/* Returns whether the selector can match only pods of this plugin, or of this very StatefulSet. */
static bool is_meant_for_servers(const cJSON *selector, const char *name)
{
	_cleanup_json_ cJSON *of_set = manifest_selector_of(name);

	if (str_equal(cJSON_GetStringValue(json_get(selector, "app.kubernetes.io/managed-by")), MANIFEST_MANAGED_BY))
		return true;
	return kube_labels_match(of_set, selector);
}

/* `present` holds the labels of the running servers, and is NULL if there are no such servers. */
static bool begins_to_select(const cJSON *service, const cJSON *present, const cJSON *next)
{
	const cJSON *selector = json_at(service, "spec.selector");

	if (!json_first(selector) || str_equal(json_string_at(service, "spec.type"), "ExternalName"))
		return false;
	return kube_labels_match(selector, next) && !kube_labels_match(selector, present);
}

static void ask_about(struct stage_planner *planner, const char *name, const cJSON *selector)
{
	_cleanup_strv_ struct strv pairs = STRV_INIT;
	_cleanup_free_ char *labels = NULL;

	JSON_FOR_EACH (label, selector)
		if (label->string && cJSON_IsString(label))
			strv_addf(&pairs, "%s=%s", label->string, label->valuestring);
	labels = strv_join(&pairs, ", ", " and ");
	strv_addf(&planner->plan->warnings,
	          "service/%s would also select the new server pods, and send them some of its requests, because its "
	          "selector is only %s; to prevent that, first add a label that only its own pods have to the selector",
	          name, labels);
	promises_add(&planner->plan->promises, RISK_INTERRUPTS, name, "service/%s selects the servers", name);
}

void plan_other_services(struct stage_planner *planner)
{
	const struct deploy_existing *existing = planner->existing;
	const struct apply_list *objects = &planner->wanted->objects.applied;
	const cJSON *next = json_at(apply_list_find(objects, "StatefulSet", NULL)->json, TEMPLATE_LABELS);
	const cJSON *present = deploy_has_servers(existing) ? json_at(existing->set, TEMPLATE_LABELS) : NULL;

	if (kube_labels_match(next, present))
		return;
	if (err_is_set(&existing->services_err))
		strv_addf(&planner->plan->warnings,
		          "could not check whether another Service would select the new server pods: %s",
		          existing->services_err.message);
	JSON_FOR_EACH (service, json_get(existing->services, "items")) {
		const char *name = json_string_at(service, "metadata.name");
		const cJSON *selector = json_at(service, "spec.selector");

		if (!name || apply_list_find(objects, "Service", name) ||
		    is_meant_for_servers(selector, planner->request->name))
			continue;
		if (begins_to_select(service, present, next))
			ask_about(planner, name, selector);
	}
}
