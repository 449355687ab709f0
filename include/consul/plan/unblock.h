/*
 * consul/plan/unblock.h - implements GOAL_UNBLOCK, which resolves three situations in which new servers would wait
 * forever: an outdated pod that never ran blocks a rolling update, the servers have not found each other, or their
 * bootstrap_expect is too high. Pure.
 */
#ifndef CONSUL_PLAN_UNBLOCK_H
#define CONSUL_PLAN_UNBLOCK_H

#include "consul/model/cluster_state.h"
#include "util/str.h"

/*
 * Adds the names of the stuck pods that can be deleted safely, highest ordinal first.
 *
 * A rolling update waits for each new pod before it replaces the next pod. After a first deploy with an image that
 * cannot be pulled, the update waits forever, because the new pod cannot become a voter on its own. The Kubernetes
 * documentation calls the fix a "forced rollback".
 *
 * A pod is added only if all of these conditions hold:
 *  - The pod belongs to the StatefulSet, is within the desired replicas, and has an outdated revision. The
 *    StatefulSet's status is up to date.
 *  - Its Consul container has never run, because its image, image name or configuration is invalid, or because the pod
 *    is not scheduled.
 *  - No server lists a Raft peer or a live member with the pod's name or address, and all running servers have
 *    responded.
 * No pod is added while another pod within the desired replicas, in which Consul has run, is being deleted.
 */
void unblock_stuck_pods(const struct cluster_state *state, struct strv *names);

/*
 * Finds new servers that have failed to join each other. This happens if a server starts while DNS lists only its own
 * address: the server joins itself and does not try again.
 *
 * Returns the server that the others should join, which is the running server with the lowest ordinal. Adds to `names`
 * each running server whose gossip member list does not overlap with that of the returned server.
 *
 * This applies only to a new cluster. The function returns NULL and adds no names if any running server fails one of
 * these conditions:
 *  - It reports its members, its Raft peers and its own state.
 *  - It has never been part of a cluster: it is not the leader, knows no leader, and has no Raft peers and no log.
 *  - All live servers in its member list are pods of this StatefulSet.
 */
const struct server *unblock_unjoined(const struct cluster_state *state, struct strv *names);

/*
 * Returns a server of `deploy` whose bootstrap_expect is higher than the number of servers, or NULL. A cluster is in
 * that state if it was scaled down, and has then lost all data. The conditions of unblock_unjoined apply.
 */
const struct server *unblock_expecting_more(const struct cluster_state *state);

#endif
