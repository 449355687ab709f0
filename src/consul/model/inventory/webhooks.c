/* This file implements collect_webhooks, which finds the webhooks of connect injectors. */
#include "consul/model/inventory/collect.h"

#include "consul/model/owners/injector.h"
#include "kube/objects/selector.h"
#include "util/json.h"

static bool has_injector(const cJSON *deployments, const char *namespace_name)
{
	JSON_FOR_EACH (deployment, json_get(deployments, "items"))
		if (str_equal(json_string_at(deployment, "metadata.namespace"), namespace_name) &&
		    str_equal(json_string_at(deployment, "spec.template.metadata.labels.component"),
		              "connect-injector"))
			return true;
	return false;
}

/*
 * Returns true if it is certain that no pod serves the webhook, because its Service is missing or selects no pod.
 * Looking for the injector's Deployment is not enough, because a fork of the chart can give that Deployment other
 * labels.
 */
static bool is_unserved(const struct webhook_input *input, const char *service_name)
{
	const cJSON *service = kube_find_named(json_get(input->services, "items"), service_name);
	const cJSON *selector = json_at(service, "spec.selector");

	if (!service)
		return input->services != NULL;
	JSON_FOR_EACH (pod, json_get(input->pods, "items"))
		if (kube_labels_match(selector, json_at(pod, "metadata.labels")))
			return false;
	return input->pods && json_first(selector);
}

static struct inventory_webhook webhook_of(const cJSON *json, const struct webhook_input *input, const char *home)
{
	const char *place = json_string_at(json, "clientConfig.service.namespace");
	const char *service = json_string_at(json, "clientConfig.service.name");

	return (struct inventory_webhook){
		.name = str_visible(json_string_at(json, "name"), 0),
		.injector_namespace = xstrdup_null(place),
		.fails_closed = !str_equal(json_string_at(json, "failurePolicy"), "Ignore"),
		.has_ca_bundle = !str_is_empty(json_string_at(json, "clientConfig.caBundle")),
		.lacks_injector = str_equal(place, home) && service && input->deployments &&
		                  !has_injector(input->deployments, place) && is_unserved(input, service),
		.blocks_servers = input->namespace_object &&
		                  kube_webhook_is_required(json, json_at(input->namespace_object, "metadata.labels"),
		                                           json_at(input->set, "spec.template.metadata.labels")),
	};
}

void collect_webhooks(struct cluster_state *state, const struct webhook_input *input)
{
	struct inventory *inventory = &state->inventory;

	JSON_FOR_EACH (configuration, json_get(input->configurations, "items")) {
		JSON_FOR_EACH (json, json_get(configuration, "webhooks")) {
			struct inventory_webhook *added;

			if (!injector_is_webhook(json_string_at(json, "name")))
				continue;
			added = ARRAY_PUSH(inventory->webhooks, inventory->webhook_count);
			*added = webhook_of(json, input, state->namespace_name);
			added->configuration = xstrdup_null(json_string_at(configuration, "metadata.name"));
		}
	}
}
