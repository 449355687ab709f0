/*
 * tasks/recover/apply.h - observes a cluster that has lost quorum, and performs its recovery using struct cluster_ops
 * (consul/run/ops.h). All functions block.
 *
 * No progress is stored, so an interrupted recovery is simply started again. If it was interrupted before the Consul
 * processes were killed, nothing has changed. If it was interrupted while they were being killed, some servers have no
 * peers.json. These servers can still vote for the server with the newest data, because it is a voter in their old Raft
 * configuration. If no leader is elected, the next run repeats the whole recovery. Otherwise, the next run gives the
 * leader's list of peers to the servers that do not have it (RECOVERY_TIDY).
 */
#ifndef TASKS_RECOVER_APPLY_H
#define TASKS_RECOVER_APPLY_H

#include <stdbool.h>
#include <stdint.h>

#include "tasks/recover/recovery.h"
#include "consul/run/reconcile.h"
#include "util/err.h"

/* Holds one observation and the plan derived from it. `recovery` borrows from the other members. */
struct recovery_observation {
	struct cluster_state state;
	struct data_dir *dirs; /* One element for each server. */
	struct recovery recovery;
};

#define RECOVERY_OBSERVATION_INIT { .state = CLUSTER_STATE_INIT, .recovery = RECOVERY_INIT }
void recovery_observation_release(struct recovery_observation *observation);

struct recovery_apply_options {
	struct recovery_options recovery;
	int64_t deadline_ms;      /* On the clock of ops->now_ms. */
	bool has_timeout; /* Whether the user chose the deadline. If so, it is the only limit on the wait for a leader. */
	reconcile_notify *notify; /* May be NULL. RECONCILE_STEP and RECONCILE_DONE events have a text, but no step. */
	void *notify_context;
};

/*
 * Some reasons to refuse a recovery are temporary, such as a server that is still starting. This is how long to wait
 * for such a reason to disappear. The wait also applies with --force. An unfinished step of a recovery is also repeated
 * after this time.
 */
#define RECOVERY_GRACE_MS ((int64_t)20 * 1000)

/*
 * Observes the cluster and computes a recovery plan. While the plan is based on a condition that may be temporary, such
 * as an election, repeats the observation every second and reports the reason to options->notify.
 *
 * The wait lasts at most RECOVERY_GRACE_MS. That period starts again whenever the steps of a RECOVERY_TIDY plan change,
 * because the servers are then still catching up. The wait never extends beyond options->deadline_ms.
 *
 * Returns 0 even if the plan is RECOVERY_REFUSED. Fails with ERR_REFUSED if the plan restarts a server that would not
 * start again (consul/plan/start_guard.h). Initialize ret_observation with RECOVERY_OBSERVATION_INIT, and release it
 * even after a failure.
 */
int recovery_observe(const struct cluster_ops *ops, const struct recovery_apply_options *options,
		     struct recovery_observation *ret_observation, struct err *err) __attribute__((warn_unused_result));

/*
 * Performs the plan `agreed` (RECOVERY_GO or RECOVERY_TIDY). If the cluster now needs a worse plan, fails with
 * ERR_CONFLICT and changes nothing.
 *
 * Writes a peers.json to each surviving server (for RECOVERY_TIDY, only to those that lack the leader's peers) and then
 * kills its process. Then waits until all servers agree on a leader whose peers are these servers, each server has the
 * leader's peers, and no unread peers.json is left. If a request to a server was lost, its unfinished steps are
 * repeated. The function does not add missing servers. For that, use GOAL_SCALE with spec.replicas
 * (consul/plan/plan.h).
 *
 * *ret_begun is true if something was, or may have been, changed. The message of ERR_TIMEOUT describes what is still
 * missing.
 */
int recovery_apply(const struct cluster_ops *ops, const struct recovery_apply_options *options,
		   const struct recovery *agreed, bool *ret_begun, struct err *err) __attribute__((warn_unused_result));

#endif
