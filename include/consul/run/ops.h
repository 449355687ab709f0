/*
 * consul/run/ops.h - the interface through which a change accesses the cluster. consul/run/ops_kube.h implements it for
 * Kubernetes and Consul, and the tests implement it for a simulated cluster.
 */
#ifndef CONSUL_RUN_OPS_H
#define CONSUL_RUN_OPS_H

#include <stdint.h>

#include "consul/agent/crash.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/diagnostics/data_dir.h"
#include "consul/observe/pod_wait.h"
#include "consul/plan/plan.h"
#include "util/err.h"

/*
 * Each function blocks for at most its own timeout, and returns -1 and sets `err` on failure. A change that fails with
 * ERR_TIMEOUT, ERR_UNREACHABLE, ERR_PROTOCOL or ERR_UNAVAILABLE may still have taken effect. Callers never retry after
 * ERR_INTERRUPTED.
 */
struct cluster_ops {
	void *context;

	/*
	 * Observes the cluster once, including autopilot's settings. The caller initializes *ret_state with
	 * CLUSTER_STATE_INIT, and releases it even after a failure.
	 */
	int (*observe)(void *context, struct cluster_state *ret_state, struct err *err);

	/* Searches the servers' logs for damage (consul/observe/diagnostics/damage.h). This member may be NULL. */
	int (*read_damage)(void *context, struct cluster_state *seen, struct err *err);

	/*
	 * Checks whether new pods can start, and fills seen->blockers (consul/run/start_check.h). This member may
	 * be NULL.
	 */
	int (*check_start)(void *context, struct cluster_state *seen, struct err *err);

	/*
	 * Reads the servers' service registrations into `seen`, as far as the goal needs them. This member may be NULL
	 * if save_registrations is also NULL.
	 */
	int (*read_registrations)(void *context, const struct goal *goal, struct cluster_state *seen, struct err *err);

	/* Saves a server's service registrations. See registration_files_save (consul/run/registration_files.h). */
	int (*save_registrations)(void *context, const struct cluster_state *seen, const struct server *server,
				  struct err *ret_unstored, struct err *err);

	/*
	 * Checks that this run still holds the Lease, so that no other run is changing the cluster. It is called before
	 * every observation and every change.
	 */
	int (*check_lease)(void *context, struct err *err);

	/*
	 * Sets the StatefulSet's spec.replicas. Fails with ERR_CONFLICT and changes nothing if the StatefulSet has
	 * changed since it was observed.
	 */
	int (*set_replicas)(void *context, const struct cluster_state *seen, int64_t replicas, struct err *err);

	/* Sends a step to the Consul agent that performs it. The errors are described in consul/agent/operation.h. */
	int (*send)(void *context, const struct cluster_state *seen, const struct step *step, struct err *err);

	/*
	 * Performs a STEP_EXPECT in the ConfigMap created by `deploy`. Fails with ERR_CONFLICT if the ConfigMap has
	 * changed since it was observed.
	 */
	int (*set_expect)(void *context, const struct cluster_state *seen, const struct step *step, struct err *err);

	/*
	 * Shortens or restores autopilot's server_stabilization_time (consul/plan/promotion.h). It works even after an
	 * interrupt or a timeout, and then blocks for a few seconds at most. This member may be NULL.
	 */
	int (*set_stabilization)(void *context, const struct cluster_state *seen, bool is_short, struct err *err);

	/* Deletes the named PVC, unless the PVC has changed since it was observed. */
	int (*delete_claim)(void *context, const struct cluster_state *seen, const char *name, struct err *err);

	/* Deletes the named pod, unless the pod has changed since it was observed. The pod is never force-deleted. */
	int (*delete_pod)(void *context, const struct cluster_state *seen, const char *name, struct err *err);

	/*
	 * Kills the processes of these servers simultaneously. If a server's order includes a peers.json, that file is
	 * written first. Nothing is retried. The errors are described in consul/agent/crash.h. Call this function
	 * through reconcile_crash (consul/run/reconcile.h), which protects the data.
	 */
	int (*crash)(void *context, const struct cluster_state *seen, struct crash_order *orders, size_t count, struct err *err);

	/* Removes an unused peers.json from this server's data directory. */
	int (*remove_peers)(void *context, const struct cluster_state *seen, const struct crash_order *order, struct err *err);

	/* Reads the contents of the servers' data directories. See data_dir_read (consul/observe/diagnostics/data_dir.h). */
	int (*inspect)(void *context, const struct cluster_state *seen, struct data_dir *ret_dirs, struct err *err);

	/*
	 * Appends to decision->text the reason why the server does not start, according to Kubernetes events. This
	 * member may be NULL.
	 */
	int (*explain)(void *context, const struct cluster_state *seen, struct decision *decision, struct err *err);

	/*
	 * Waits until one server's pod changes. See pod_wait (consul/observe/pod_wait.h). The deadline refers to
	 * now_ms. This member may be NULL.
	 */
	int (*wait_for_pod)(void *context, const struct pod_wait *wait, struct err *err);

	int64_t (*now_ms)(void *context); /* Returns the monotonic time. */
	int (*sleep)(void *context, int64_t milliseconds, struct err *err);
};

#endif
