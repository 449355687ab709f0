/*
 * kube/objects/dry_run_pod.h - lets the API server test a pod, as a dry run: Pod Security, quotas, policies and webhooks
 * see it.
 *
 * Admission may let an administrator create a pod that it refuses to the controller. So the request is made as the
 * controller, if the user may impersonate it. RBAC: create on pods, or impersonate on the ServiceAccounts of kube-system.
 */
#ifndef KUBE_OBJECTS_DRY_RUN_POD_H
#define KUBE_OBJECTS_DRY_RUN_POD_H

#include "kube/rest/batch.h"

enum kube_admission {
	KUBE_ADMITTED,
	KUBE_ADMISSION_UNKNOWN,    /* the user may not create pods, or the request failed */
	KUBE_ADMISSION_NO_ACCOUNT, /* its ServiceAccount does not exist */
	KUBE_ADMISSION_NO_ROOM,    /* a ResourceQuota has no room for one more pod */
	KUBE_ADMISSION_REFUSED,    /* by Pod Security, a LimitRange, a policy, a webhook, or a quota that wants limits */
};

/* The API server's answer. All is borrowed from the batch. */
struct kube_pod_test {
	enum kube_admission admission;
	const char *reason;           /* in the API server's words; NULL if the pod is admitted */
	const struct kube_call *call; /* its json is the pod, with what the namespace adds */
};

/* The caller sets the first two members, and zeros. */
struct kube_dry_run {
	struct kube_batch *batch;
	const char *namespace_name;
	struct kube_call *review; /* whether the user may impersonate the controllers; asked once */
};

/* Takes pod. owner_kind, such as "StatefulSet", chooses the controller. Blocks; fails only when interrupted. */
int kube_dry_run_pod(struct kube_dry_run *run, const char *owner_kind, cJSON *pod, struct kube_pod_test *ret_test,
		     struct err *err) __attribute__((warn_unused_result));

#endif
