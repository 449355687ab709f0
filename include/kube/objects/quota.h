/*
 * kube/objects/quota.h - quantities, and what pods and claims take of a ResourceQuota. Pure.
 *
 * Source: Kubernetes' pkg/quota/v1/evaluator/core (pods.go, persistent_volume_claims.go); apimachinery's Quantity.
 */
#ifndef KUBE_QUOTA_H
#define KUBE_QUOTA_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

/* "500m", "1Gi", "2" as a number; -1: it is NULL or no quantity, or has an exponent. */
double kube_quantity(const char *text);

/*
 * What a pod with this spec takes of a resource, named as a quota does: "pods", "memory", "limits.cpu". In thousandths, so
 * that sums are exact. 0: nothing, or it is no resource of pods.
 */
double kube_pod_takes(const cJSON *spec, const char *resource);

/* The same for a claim: "persistentvolumeclaims", "requests.storage", and both for one storage class. */
double kube_claim_takes(const cJSON *claim, const char *resource);

/* The quantity of this key in an object such as status.hard, in thousandths; negative: there is none. */
double kube_amount_of(const cJSON *amounts, const char *key);

/* One resource of one quota. The strings are borrowed. */
struct kube_limit {
	const char *quota;
	const char *resource;
	bool is_scoped;    /* only the API server knows whether it includes an object */
	double hard, used; /* in thousandths */
	const char *hard_text, *used_text;
};

/* The limits of these ResourceQuotas whose use is known. The caller frees the array. */
struct kube_limit *kube_limits_of(const cJSON *quotas, size_t *ret_count) __attribute__((warn_unused_result));

#endif
