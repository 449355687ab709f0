/*
 * consul/plan/data_guard.h - checks that a server can be stopped without losing the last copy of Consul's data. Pure.
 *
 * This module checks every step that stops a server's process, deletes its pod, or removes its replica or its PVC. A
 * step is checked when it is planned, so that the user is informed immediately, and again just before it is performed.
 * A step is allowed if one of these conditions holds:
 *
 * 1. The data is on a volume that survives the step (consul/model/settings/data_volume.h).
 * 2. There is no data to lose: the server has no pod or reports that it has no data, the container that had the data
 *    has already exited, or the data is kept in a pod in which Consul has never run. Data with which Consul fails to
 *    start is still protected, because it might be the only copy left to repair.
 * 3. The other servers have the data, which means that a quorum of voters is still alive after the step. A majority has
 *    every write that Consul has acknowledged, and only a server that has these writes can become the leader. These
 *    voters must belong to the same cluster, because a server that lost its data might have bootstrapped a new cluster.
 *    The stopped server returns empty, with a new node ID, and copies the data from the leader.
 *
 * Because of condition 3, a healthy cluster of three servers without volumes can be restarted one server at a time, if
 * each server is a voter again before the next server stops. This is not possible for a single server, or while there
 * is no quorum. It is also refused for two servers, because only one copy would remain.
 *
 * A PVC that a server uses is deleted only under condition 3.
 *
 * A step is refused if the server would restart without data and with bootstrap_expect 1, because that server would
 * bootstrap a separate cluster.
 *
 * Condition 3 does not apply when the plugin kills a server's process. During a recovery, there is no quorum, and
 * raft/peers.json must survive the process. A failover test does not justify losing a copy of the data.
 */
#ifndef CONSUL_DATA_GUARD_H
#define CONSUL_DATA_GUARD_H

#include "consul/model/cluster_state.h"
#include "consul/plan/plan.h"
#include "util/err.h"

/* plan_predict_template gives this revision to a pod template that has not been applied. */
#define PREDICTED_REVISION "predicted"

/*
 * Checks whether the step, which was planned from `state`, could lose data. Returns 0 if the step is safe.
 *
 * Fails with ERR_REFUSED if the step is unsafe. The error explains why, and how to save the data first.
 *
 * Fails with ERR_UNAVAILABLE if `state` has too little information, or if the step replaces a volume while the other
 * servers do not form a quorum. After ERR_UNAVAILABLE, a later observation might allow the step.
 */
int data_guard_step(const struct cluster_state *state, const struct goal *goal, const struct step *step, struct err *err)
	__attribute__((warn_unused_result));

/* Like data_guard_step, but checks whether this server's process can be killed abruptly. */
int data_guard_crash(const struct cluster_state *state, const struct server *server, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Like data_guard_step, but checks that deleting this server's pod loses none of the server's own data. Copies on other
 * servers do not count, so condition 3 at the top of this file does not apply.
 */
int data_guard_pod(const struct cluster_state *state, const struct server *server, struct err *err)
	__attribute__((warn_unused_result));

/* Returns whether a server reports that it has had a leader. Otherwise, no quorum is known that a rollout must protect. */
bool data_guard_has_had_leader(const struct cluster_state *state);

#endif
