/*
 * consul/recover/apply.h - observes a cluster without a quorum, and carries its recovery out, through its operations
 * (consul/run/ops.h). Blocks.
 *
 * Nothing is stored: an interrupted run is started again. Interrupted before the processes were killed, it has changed nothing.
 * Interrupted while they were, the servers without a peers.json still vote for the best one, which is one of their voters;
 * without a leader all is done again, and with one the servers that lack its peers get them (RECOVERY_TIDY).
 */
#ifndef CONSUL_RECOVER_APPLY_H
#define CONSUL_RECOVER_APPLY_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/recover/recovery.h"
#include "consul/run/reconcile.h"
#include "util/err.h"

/* One observation, and the plan from it. recovery borrows the others. */
struct recovery_observation {
	struct cluster_state state;
	struct data_dir *dirs; /* one for each server */
	struct recovery recovery;
};

#define RECOVERY_OBSERVATION_INIT { .state = CLUSTER_STATE_INIT, .recovery = RECOVERY_INIT }
void recovery_observation_release(struct recovery_observation *observation);

struct recovery_apply_options {
	struct recovery_options recovery;
	int64_t deadline_ms;      /* of ops->now_ms */
	bool has_timeout; /* the user chose that deadline: the wait for a leader has no other limit */
	reconcile_notify *notify; /* may be NULL. RECONCILE_STEP and RECONCILE_DONE have a text, but no step */
	void *notify_context;
};

/* How long a reason against the recovery that may pass is waited for, even if --force ignores it. */
#define RECOVERY_GRACE_MS ((int64_t)20 * 1000)

/*
 * Observes the cluster, every second, until its plan does not change by itself any more, for RECOVERY_GRACE_MS and until
 * options->deadline_ms at most. options->tell hears what it waits for. Returns 0 also if the plan is a refusal. The caller
 * releases ret_observation (RECOVERY_OBSERVATION_INIT) in either case.
 */
int recovery_observe(const struct cluster_ops *ops, const struct recovery_apply_options *options,
		     struct recovery_observation *ret_observation, struct err *err) __attribute__((warn_unused_result));

/*
 * Carries agreed (RECOVERY_GO or RECOVERY_TIDY) out if the cluster still needs the same; else ERR_CONFLICT, and nothing is
 * changed. Kills the process of each server that remains after it got its peers.json. Then waits until all servers agree on a
 * leader that has these servers as peers, each of them has the leader's peers, and no peers.json waits; what an order that
 * was lost has left undone is repeated. To complete the cluster is a goal of consul/plan/plan.h: GOAL_SCALE to spec.replicas.
 * *ret_begun: something was, or may have been, changed. ERR_TIMEOUT names what is missing.
 */
int recovery_apply(const struct cluster_ops *ops, const struct recovery_apply_options *options,
		   const struct recovery *agreed, bool *ret_begun, struct err *err) __attribute__((warn_unused_result));

#endif
