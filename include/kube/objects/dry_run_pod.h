/*
 * kube/objects/dry_run_pod.h - lets the API server test a pod, as a dry run: Pod Security, quotas, policies and webhooks
 * see it.
 *
 * Admission may let an administrator create a pod that it refuses to the controller. So the request is made as the
 * controller, if the user may impersonate it. RBAC: create on pods, or impersonate on the ServiceAccounts of kube-system.
 */
#ifndef KUBE_OBJECTS_DRY_RUN_POD_H
#define KUBE_OBJECTS_DRY_RUN_POD_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/rest/client.h"

/* Whether the user may act as Kubernetes' controllers; false if that is not known. Blocks; fails only when interrupted. */
int kube_dry_run_pod_may_impersonate(struct kube_client *client, int64_t deadline_ms, bool *ret_may, struct err *err)
	__attribute__((warn_unused_result));

/*
 * pod is JSON. owner_kind: "StatefulSet", to ask as its controller; NULL: as the user. The answer is in ret_call, which the
 * caller releases. Blocks; fails only when interrupted.
 */
int kube_dry_run_pod_send(struct kube_client *client, const char *namespace_name, const char *owner_kind, const char *pod,
			  int64_t deadline_ms, struct kube_call *ret_call, struct err *err)
	__attribute__((warn_unused_result));

enum kube_admission {
	KUBE_ADMITTED,
	KUBE_ADMISSION_UNKNOWN,    /* the user may not create pods, or the request failed */
	KUBE_ADMISSION_NO_ACCOUNT, /* its ServiceAccount does not exist */
	KUBE_ADMISSION_NO_ROOM,    /* a ResourceQuota has no room for one more pod */
	KUBE_ADMISSION_REFUSED,    /* by Pod Security, a LimitRange, a policy, a webhook, or a quota that wants limits */
};

/* What the API server's answer to a trial means. *ret_reason: its words, borrowed from call; NULL if admitted. */
enum kube_admission kube_admission_of(const struct kube_call *call, const char **ret_reason);

#endif
