/*
 * kube/objects/dry_run_pod.h - submits a pod as a server-side dry run, so that Pod Security, quotas, policies and
 * webhooks evaluate it.
 *
 * Admission control may accept a pod from an administrator but reject the same pod from a controller. Therefore the
 * request impersonates the controller if the user has permission to do so.
 *
 * The user needs one of these RBAC permissions: create on pods, or impersonate on the ServiceAccounts in kube-system.
 */
#ifndef KUBE_OBJECTS_DRY_RUN_POD_H
#define KUBE_OBJECTS_DRY_RUN_POD_H

#include "kube/rest/batch.h"

#define POD_SECURITY_LABEL "pod-security.kubernetes.io/enforce"

enum kube_admission {
	KUBE_ADMITTED,
	KUBE_ADMISSION_UNKNOWN,    /* The user is not allowed to create pods, or the request failed. */
	KUBE_ADMISSION_NO_ACCOUNT, /* The pod's ServiceAccount does not exist. */
	KUBE_ADMISSION_NO_ROOM,    /* The pod would exceed a ResourceQuota. */
	/*
	 * The pod was rejected by Pod Security, a LimitRange, a policy or a webhook, or by a ResourceQuota that
	 * requires resource limits.
	 */
	KUBE_ADMISSION_REFUSED,
};

/* This struct holds the result of the dry run. All pointers are borrowed from the batch. */
struct kube_pod_test {
	enum kube_admission admission;
	const char *reason;           /* The API server's message, or NULL if the pod was admitted. */
	const struct kube_call *call; /* The request. call->json is the pod after admission control modified it. */
};

/*
 * This struct holds the state that all dry runs in one namespace share. The caller sets `batch` and namespace_name, and
 * initializes `review` to NULL.
 */
struct kube_dry_run {
	struct kube_batch *batch;
	const char *namespace_name;
	struct kube_call *review; /* The check whether the user can impersonate controllers. Sent only once. */
};

/*
 * Submits the pod as a dry run, and takes ownership of `pod`. owner_kind, such as "StatefulSet", selects the controller
 * to impersonate. Blocks until the API server responds, and fails only if it is interrupted.
 */
int kube_dry_run_pod(struct kube_dry_run *run, const char *owner_kind, cJSON *pod, struct kube_pod_test *ret_test,
		     struct err *err) __attribute__((warn_unused_result));

#endif
