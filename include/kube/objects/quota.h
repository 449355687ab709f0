/*
 * kube/objects/quota.h - parses resource quantities, and computes how much of a ResourceQuota a pod or a PVC uses.
 * Sends no requests.
 *
 * Source: Kubernetes' pkg/quota/v1/evaluator/core (pods.go, persistent_volume_claims.go); apimachinery's Quantity.
 */
#ifndef KUBE_QUOTA_H
#define KUBE_QUOTA_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

/*
 * Converts a quantity such as "500m", "1Gi" or "2" to a number. Returns -1 if text is NULL, is not a quantity, or has
 * an exponent.
 */
double kube_quantity(const char *text);

/*
 * Returns how much of a resource a pod with this spec uses. `resource` is a quota key such as "pods", "memory" or
 * "limits.cpu". The result is in thousandths, so that sums are exact. Returns 0 if the pod does not use the resource.
 */
double kube_pod_takes(const cJSON *spec, const char *resource);

/*
 * Returns how much of a resource a PVC uses, in thousandths. The supported resources are "persistentvolumeclaims" and
 * "requests.storage", including their variants for a specific StorageClass.
 */
double kube_claim_takes(const cJSON *claim, const char *resource);

/*
 * Returns the quantity for `key` in an object such as status.hard, in thousandths. The result is negative if the
 * quantity is missing or invalid.
 */
double kube_amount_of(const cJSON *amounts, const char *key);

/* This struct describes the limit for one resource in one ResourceQuota. The strings are borrowed. */
struct kube_limit {
	const char *quota;
	const char *resource;
	bool is_scoped;    /* True if the quota has scopes. Only the API server knows which objects they match. */
	double hard, used; /* The limit and the current usage, in thousandths of a unit: 1 CPU is 1000. */
	const char *hard_text, *used_text;
};

/*
 * Returns the limits of these ResourceQuotas, except those whose current usage is unknown. The caller frees the array.
 */
struct kube_limit *kube_limits_of(const cJSON *quotas, size_t *ret_count) __attribute__((warn_unused_result));

#endif
