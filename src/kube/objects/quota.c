#include "kube/objects/quota.h"

#include <math.h>
#include <stdlib.h>

#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define ONE        1000.0 /* The number 1, in thousandths. */
#define DIGITS     "0123456789"
#define DIGITS_MAX 20
#define OF_CLASS   ".storageclass.storage.k8s.io/"

/* Returns the multiplier for a quantity suffix, or 0 if the suffix is unknown. */
static double factor_of(const char *suffix)
{
	static const struct {
		const char *suffix;
		double factor;
	} factors[] = { { "", 1 },        { "k", 1e3 },     { "M", 1e6 },     { "G", 1e9 },     { "T", 1e12 },
		        { "P", 1e15 },    { "E", 1e18 },    { "Ki", 0x1p10 }, { "Mi", 0x1p20 }, { "Gi", 0x1p30 },
		        { "Ti", 0x1p40 }, { "Pi", 0x1p50 }, { "Ei", 0x1p60 } };

	for (size_t i = 0; i < ARRAY_SIZE(factors); i++)
		if (str_equal(suffix, factors[i].suffix))
			return factors[i].factor;
	return 0;
}

double kube_quantity(const char *text)
{
	_cleanup_free_ char *number = NULL;
	size_t whole, fraction, length;
	double factor;

	if (!text)
		return -1;
	whole = strspn(text, DIGITS);
	fraction = text[whole] == '.' ? strspn(text + whole + 1, DIGITS) : 0;
	length = text[whole] == '.' ? whole + 1 + fraction : whole;
	if (whole + fraction == 0 || length > DIGITS_MAX)
		return -1;
	number = xstrndup(text, length);
	/* Divide instead of multiplying by 0.001, so that 500m is exactly 0.5. */
	if (str_equal(text + length, "m"))
		return strtod(number, NULL) / 1000;
	factor = factor_of(text + length);
	return factor > 0 ? strtod(number, NULL) * factor : -1;
}

double kube_amount_of(const cJSON *amounts, const char *key)
{
	const cJSON *value = json_get(amounts, key);

	return round(ONE * (cJSON_IsNumber(value) ? value->valuedouble : kube_quantity(cJSON_GetStringValue(value))));
}

/*
 * Returns the container's request or limit for a resource. `side` is "requests" or "limits". A missing request defaults
 * to the limit.
 */
static double container_takes(const cJSON *container, const char *side, const char *name)
{
	const cJSON *resources = json_get(container, "resources");
	double amount = kube_amount_of(json_get(resources, side), name);

	return fmax(0, amount >= 0 ? amount : kube_amount_of(json_get(resources, "limits"), name));
}

/*
 * Returns the peak total of a resource over the pod's containers. Init containers run one at a time, except for
 * sidecars, which keep running alongside the other containers.
 */
static double containers_take(const cJSON *spec, const char *side, const char *name)
{
	double running = 0, starting = 0;

	JSON_FOR_EACH (container, json_get(spec, "initContainers")) {
		double amount = container_takes(container, side, name);

		starting = fmax(starting, running + amount);
		if (kube_is_native_sidecar(container))
			running += amount;
	}
	JSON_FOR_EACH (container, json_get(spec, "containers"))
		running += container_takes(container, side, name);
	return fmax(running, starting);
}

double kube_pod_takes(const cJSON *spec, const char *resource)
{
	if (str_equal(resource, "pods") || str_equal(resource, "count/pods"))
		return ONE;
	if (str_starts_with(resource, "limits."))
		return containers_take(spec, "limits", resource + strlen("limits."));
	return containers_take(spec, "requests",
	                       str_starts_with(resource, "requests.") ? resource + strlen("requests.") : resource);
}

double kube_claim_takes(const cJSON *claim, const char *resource)
{
	const char *class = json_string_at(claim, "spec.storageClassName");

	if (class && str_starts_with(resource, class) && str_starts_with(resource + strlen(class), OF_CLASS))
		resource += strlen(class) + strlen(OF_CLASS);
	if (str_equal(resource, "persistentvolumeclaims") || str_equal(resource, "count/persistentvolumeclaims"))
		return ONE;
	if (str_equal(resource, "requests.storage"))
		return fmax(0, kube_amount_of(json_at(claim, "spec.resources.requests"), "storage"));
	return 0;
}

struct kube_limit *kube_limits_of(const cJSON *quotas, size_t *ret_count)
{
	struct kube_limit *limits = NULL;

	*ret_count = 0;
	JSON_FOR_EACH (quota, quotas) {
		const cJSON *all_hard = json_at(quota, "status.hard"), *all_used = json_at(quota, "status.used");

		JSON_FOR_EACH (hard, all_hard) {
			const char *resource = hard->string ? hard->string : "";
			struct kube_limit limit = {
				.quota = json_string_at(quota, "metadata.name"),
				.resource = resource,
				.is_scoped = json_at(quota, "spec.scopes") || json_at(quota, "spec.scopeSelector"),
				.hard = kube_amount_of(all_hard, resource),
				.used = kube_amount_of(all_used, resource),
				.hard_text = cJSON_GetStringValue(hard),
				.used_text = cJSON_GetStringValue(json_get(all_used, resource)),
			};

			if (limit.quota && limit.hard >= 0 && limit.used >= 0)
				*ARRAY_PUSH(limits, *ret_count) = limit;
		}
	}
	return limits;
}
