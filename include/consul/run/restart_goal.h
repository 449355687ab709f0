/*
 * consul/run/restart_goal.h - turns the request of `restart` into a goal for consul/run/reconcile.h, and checks what
 * the restart would activate. The functions block.
 */
#ifndef CONSUL_RUN_RESTART_GOAL_H
#define CONSUL_RUN_RESTART_GOAL_H

#include "consul/plan/plan.h"
#include "consul/run/progress.h"

struct restart_request {
	const struct strv *servers; /* The named pods. An empty list selects all servers. */
	int64_t created_before;     /* Only older pods are restarted. */
	bool has_age_limit;         /* The user has chosen created_before. */
	bool skips_preflight;
	bool force; /* Only warn about a change of version that Consul does not support. */
};

/*
 * Observes the cluster, and waits until the StatefulSet controller has processed the current generation. Right after
 * `helm upgrade`, the controller may not have seen the new pod template yet.
 */
int restart_observe(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Sets *ret, which borrows from `state` and the request. If the user has selected no servers and an update is pending,
 * the goal finishes that update. Warns about changed configuration, and fails with ERR_REFUSED if the restart could not
 * finish.
 */
int restart_choose_goal(struct consul_cluster *cluster, struct cluster_state *state,
			const struct restart_request *request, const struct progress *progress, struct goal *ret,
			struct err *err) __attribute__((warn_unused_result));

#endif
