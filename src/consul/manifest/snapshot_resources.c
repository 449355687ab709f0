#include "consul/manifest/snapshot_resources.h"

#include "consul/manifest/manifest.h"
#include "consul/manifest/values.h"
#include "kube/objects/quota.h"
#include "util/json.h"

/*
 * A snapshot job derives its CPU and memory from the servers' resources. `request` is the most that the job
 * normally requests. `limit` is used if a ResourceQuota requires a limit and the servers have none. If the servers
 * request more than `limit`, their request becomes the job's limit.
 */
static const struct resource {
	const char *name, *request, *limit;
} resources[] = { { "cpu", "100m", "1" }, { "memory", "256Mi", "1Gi" } };

static bool range_has(const cJSON *ranges, const char *rule, const char *name)
{
	JSON_FOR_EACH (range, json_get(ranges, "items"))
		JSON_FOR_EACH (limit, json_at(range, "spec.limits"))
			if (json_get(json_get(limit, rule), name))
				return true;
	return false;
}

/*
 * Returns true if a quota requires this request or limit, and no LimitRange provides a default for it. In a quota,
 * "cpu" means "requests.cpu".
 */
static bool is_demanded(const cJSON *quotas, const cJSON *ranges, bool as_limit, const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s.%s", as_limit ? "limits" : "requests", name);

	JSON_FOR_EACH (quota, json_get(quotas, "items")) {
		const cJSON *hard = json_at(quota, "spec.hard");

		if (json_get(hard, key) || (!as_limit && json_get(hard, name)))
			return !range_has(ranges, as_limit ? "default" : "defaultRequest", name);
	}
	return false;
}

/*
 * Returns the request of a snapshot job for one resource. Normally, this is the servers' request, but no more than
 * resource->request. If a LimitRange sets `min` or `maxLimitRequestRatio`, the servers' request is returned unchanged,
 * because the LimitRange might reject a lower one. If the servers have only a limit, that limit counts as their
 * request, as it does in Kubernetes.
 */
static const char *request_for(const struct resource *resource, const char *of_servers, const char *limit,
                               const cJSON *ranges)
{
	const char *request = of_servers ? of_servers : limit;

	if (range_has(ranges, "min", resource->name) || range_has(ranges, "maxLimitRequestRatio", resource->name))
		return request;
	return kube_quantity(request) > kube_quantity(resource->request) ? resource->request : request;
}

cJSON *snapshot_resources(const cJSON *set, const cJSON *quotas, const cJSON *ranges)
{
	const cJSON *of_servers = json_get(manifest_consul_container(set), "resources");
	_cleanup_json_ cJSON *values = values_of(set), *requests = cJSON_CreateObject(), *limits = cJSON_CreateObject();
	bool is_needed = json_get(values, "resources");

	if (json_get(values, VALUES_SNAPSHOT_RESOURCES))
		return cJSON_Duplicate(json_get(values, VALUES_SNAPSHOT_RESOURCES), true);
	ARRAY_FOR_EACH (resource, resources, ARRAY_SIZE(resources)) {
		const bool needs_limit = is_demanded(quotas, ranges, true, resource->name);
		const bool needs_request = is_demanded(quotas, ranges, false, resource->name);
		const char *limit = json_string_at(json_get(of_servers, "limits"), resource->name);
		const char *request = json_string_at(json_get(of_servers, "requests"), resource->name);

		if (!limit && needs_limit)
			limit = kube_quantity(request) > kube_quantity(resource->limit) ? request : resource->limit;
		request = request_for(resource, request, limit, ranges);
		json_set(requests, resource->name,
		         json_string(!request && needs_request ? resource->request : request));
		json_set(limits, resource->name, json_string(limit));
		is_needed |= needs_limit || needs_request;
	}
	if (!is_needed)
		return NULL;
	return json_object("requests", requests->child ? TAKE(requests) : NULL, "limits",
	                   limits->child ? TAKE(limits) : NULL, NULL);
}
