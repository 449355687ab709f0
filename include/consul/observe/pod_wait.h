/*
 * consul/observe/pod_wait.h - waits until one server's pod has stopped, started or become ready, without observing the
 * rest of the cluster. The function blocks.
 *
 * The wait is a watch on that pod. If the watch fails, for example because the user's Role does not allow "watch", the
 * pod is read once per second instead. The result is only a reason to observe the cluster again: no step may be based
 * on it.
 */
#ifndef CONSUL_OBSERVE_POD_WAIT_H
#define CONSUL_OBSERVE_POD_WAIT_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* This struct describes one wait. Its pointers are borrowed. */
struct pod_wait {
	const char *namespace_name;
	const struct server *server; /* The server as it was last observed. It may have no pod. */
	bool has_successor;          /* Kubernetes recreates a deleted pod, so a watch continues until then. */
	int64_t deadline_ms;         /* The monotonic time at which the wait ends, even if the pod has not changed. */

	/* The event loop calls this function once per second, so that the caller can show the elapsed time. */
	void (*tick)(void *context);
	void *context;
};

/*
 * Returns 0 when the pod has changed, when it cannot be read, or at the deadline. A change is the pod's creation or
 * deletion, a change of its readiness, or a container that starts, exits or cannot start. Fails only if the wait is
 * interrupted.
 *
 * The function sets *is_watch_forbidden if the API server denies the watch. Pass the same flag to later waits, so that
 * they do not repeat that request.
 */
int pod_wait(struct kube_client *client, const struct pod_wait *wait, bool *is_watch_forbidden, struct err *err)
	__attribute__((warn_unused_result));

#endif
