/*
 * consul/run/ops.h - everything that a change does to the outside: Kubernetes and Consul (consul/run/ops_kube.h), or the
 * simulated cluster of the tests.
 */
#ifndef CONSUL_RUN_OPS_H
#define CONSUL_RUN_OPS_H

#include <stdint.h>

#include "consul/agent/crash.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/data_dir.h"
#include "consul/plan/plan.h"
#include "util/err.h"

/*
 * Each function blocks for at most its own time limit, and returns -1 with err. A change that fails with ERR_TIMEOUT,
 * ERR_UNREACHABLE, ERR_PROTOCOL or ERR_UNAVAILABLE may have been made all the same. ERR_INTERRUPTED ends every loop.
 */
struct cluster_ops {
	void *context;

	/* One observation, with autopilot's settings. The caller releases ret_state (CLUSTER_STATE_INIT) in either case. */
	int (*observe)(void *context, struct cluster_state *ret_state, struct err *err);

	/* Fills seen->blockers (consul/startcheck/startcheck.h). May be NULL. */
	int (*check_start)(void *context, struct cluster_state *seen, struct err *err);

	/* Fills the servers' registrations in seen, as far as the goal needs them. May be NULL, together with the next one. */
	int (*read_registrations)(void *context, const struct goal *goal, struct cluster_state *seen, struct err *err);

	/* See registration_files_save (consul/run/registration_files.h). */
	int (*save_registrations)(void *context, const struct cluster_state *seen, const struct server *server,
				  struct err *ret_unstored, struct err *err);

	/* Checks the Lease: no other run may change this cluster. Called before every observation and every change. */
	int (*check_lease)(void *context, struct err *err);

	/* spec.replicas. ERR_CONFLICT: the StatefulSet has changed since it was observed; it is left as it is. */
	int (*set_replicas)(void *context, const struct cluster_state *seen, int64_t replicas, struct err *err);

	/* A step that an agent carries out: see consul/agent/operation.h for its errors. */
	int (*send)(void *context, const struct cluster_state *seen, const struct step *step, struct err *err);

	/* bootstrap_expect in the ConfigMap that deploy made. ERR_CONFLICT as for set_replicas. */
	int (*set_expect)(void *context, const struct cluster_state *seen, int64_t expect, struct err *err);

	/* Deletes the claim of this name, unless it has changed since it was observed. */
	int (*delete_claim)(void *context, const struct cluster_state *seen, const char *name, struct err *err);

	/* Deletes the pod of this name, never by force, and unless it has changed since it was observed. */
	int (*delete_pod)(void *context, const struct cluster_state *seen, const char *name, struct err *err);

	/*
	 * Ends the processes of these servers at once, all at the same time. A server whose order has a peers.json gets that
	 * first. Nothing is retried. Errors: see consul/agent/crash.h. Use reconcile_crash (consul/run/reconcile.h), which
	 * protects the data.
	 */
	int (*crash)(void *context, const struct cluster_state *seen, struct crash_order *orders, size_t count, struct err *err);

	/* Removes a peers.json that waits in this server's data directory. */
	int (*remove_peers)(void *context, const struct cluster_state *seen, const struct crash_order *order, struct err *err);

	/* What is in the servers' data directories: see data_dir_read (consul/observe/data_dir.h). */
	int (*inspect)(void *context, const struct cluster_state *seen, struct data_dir *ret_dirs, struct err *err);

	/* Adds to plan->text what Kubernetes' events say about why this server does not start. May be NULL. */
	int (*explain)(void *context, const struct cluster_state *seen, struct decision *decision, struct err *err);

	int64_t (*now_ms)(void *context); /* monotonic */
	int (*sleep)(void *context, int64_t milliseconds, struct err *err);
};

#endif
