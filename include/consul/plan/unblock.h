/*
 * consul/plan/unblock.h - GOAL_UNBLOCK: two states in which new servers would wait for ever. Pure.
 */
#ifndef CONSUL_PLAN_UNBLOCK_H
#define CONSUL_PLAN_UNBLOCK_H

#include "consul/model/cluster_state.h"
#include "util/str.h"

/*
 * A rolling update waits for each new pod before it replaces the next one. After a first deploy with an image that cannot be
 * pulled it waits for ever: the new pod cannot become a voter alone. (Kubernetes calls the cure "forced rollback".)
 *
 * Adds the pods that can be deleted safely, highest ordinal first. For each of them:
 *  - its ordinal is wanted, it belongs to the StatefulSet, and it is of an older revision; the status is current
 *  - its Consul container has never run: its image, name or configuration is wrong, or it has no node
 *  - no server lists a raft peer or a live member of its name or address, and all running servers have answered
 * There are none while another wanted pod that has run is being deleted.
 */
void unblock_stuck_pods(const struct cluster_state *state, struct strv *names);

/*
 * A server that starts when DNS has only its own name joins itself, and does not try again.
 *
 * Returns the running server of the lowest ordinal, and adds those that have no member in common with it. There are none, unless
 * for every running server:
 *  - it answers with its members, its raft peers and its own state
 *  - it is not the leader and knows none, and has no raft peers and no log: it has never been part of a cluster
 *  - the live servers among its members are pods of this StatefulSet
 */
const struct server *unblock_unjoined(const struct cluster_state *state, struct strv *names);

#endif
