/*
 * consul/plan/data_guard.h - whether a server may be stopped without losing the last copy of Consul's data. Pure.
 *
 * Every step that ends a server's process, deletes its pod, or takes its replica or claim away is checked here: when it
 * is planned, so that the user knows at once, and again right before it is done. It is allowed if one of these is true:
 *
 * 1. The data is on a volume that outlives the step (consul/model/settings/data_volume.h).
 * 2. There is no data to lose: the server runs and has none, or the container that had it has ended already. Data with
 *    which Consul does not start counts as data: it may be the only copy left to repair.
 * 3. The other servers have the data: after the step enough voters are alive for a quorum. A majority has everything
 *    that Consul has acknowledged, and only a server that has it can become the leader. These voters must be of the
 *    same cluster, since a server that lost its data may have started a new one. The stopped server returns empty, with
 *    another node id, and copies the data from the leader.
 *
 * Because of 3, a healthy cluster of three servers without volumes can be restarted one server at a time, each a voter
 * again before the next one stops. A single server cannot, nor can any server while there is no quorum. Nor can one of
 * two servers: a single copy would be left.
 *
 * A claim that a server uses is deleted only by 3.
 *
 * A server that restarts without data and with bootstrap_expect 1 would start a separate cluster: refused.
 *
 * 3 does not count for a crash. A recovery has no quorum, and its raft/peers.json must outlive the process; and a drill
 * is not worth a copy of the data.
 */
#ifndef CONSUL_DATA_GUARD_H
#define CONSUL_DATA_GUARD_H

#include "consul/model/cluster_state.h"
#include "consul/plan/plan.h"
#include "util/err.h"

/*
 * 0: the step may be done, as planned from this state. ERR_REFUSED: why not, and how to save the data first.
 * ERR_UNAVAILABLE: this state does not tell; the next one may.
 */
int data_guard_step(const struct cluster_state *state, const struct goal *goal, const struct step *step, struct err *err)
	__attribute__((warn_unused_result));

/* The same for a crash: the process of this server ends at once. */
int data_guard_crash(const struct cluster_state *state, const struct server *server, struct err *err)
	__attribute__((warn_unused_result));

/* The same for deleting its pod, no matter what the other servers have. */
int data_guard_pod(const struct cluster_state *state, const struct server *server, struct err *err)
	__attribute__((warn_unused_result));

#endif
