/*
 * consul/run/owned_servers.h - changes servers that have an owner (Helm, Argo CD or Flux; see
 * consul/model/owners/owner.h), or whose rolling update is held back by a partition. The texts come from
 * consul/model/owners/owner_advice.h.
 */
#ifndef CONSUL_RUN_OWNED_SERVERS_H
#define CONSUL_RUN_OWNED_SERVERS_H

#include "consul/observe/cluster.h"
#include "consul/plan/plan.h"

/*
 * Adds to `lines` the notes that the user should read before confirming a change with this goal. The notes concern the
 * owner, which is the tool that manages the servers, such as Helm. The function might read the Helm release. Fails if
 * it is interrupted, or if the cluster cannot be observed.
 */
int owner_notes(struct consul_cluster *cluster, struct cluster_state *state, const struct goal *goal,
		struct strv *lines, struct err *err) __attribute__((warn_unused_result));

/*
 * Restores the StatefulSet's update strategy if the change overrode it, and makes the owner (such as Helm) the field
 * manager of `replicas` again; see consul/run/partition_override.h. The override stays while pods are missing, or while
 * some servers run with the old template and others with the new one. Adds notes about what the user must still do.
 * Call it after a change, whether the change succeeded or failed. Blocks while it observes the cluster. Fails if that
 * observation fails, if a partition cannot be restored, or if it is interrupted.
 */
int owner_finish(struct consul_cluster *cluster, const struct goal *goal, struct strv *lines, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns whether the servers have an owner and were not created by `deploy`. For such servers, `upgrade` and `rotate`
 * only print instructions for making the change through the owner.
 */
bool owner_is_other(const struct cluster_state *state);

/*
 * Sets the error with which `upgrade` or `rotate` refuses to change servers that have an owner. `what` describes the
 * change, for example "an upgrade". `way` holds the instructions for making the change through the owner, which become
 * the hint. Always returns -1.
 */
int owner_refuse(const struct cluster_state *state, const char *what, const struct strv *way, struct err *err);

#endif
