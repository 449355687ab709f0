/* tasks/uninstall/read.h - reads what the plan of `uninstall` needs. The functions block until cluster->deadline_ms. */
#ifndef TASKS_UNINSTALL_READ_H
#define TASKS_UNINSTALL_READ_H

#include "consul/observe/cluster.h"
#include "tasks/uninstall/plan.h"

/* Returns true if the error from listing this kind can be treated as an empty list. */
bool uninstall_may_fail(const struct uninstall_kind *kind, const struct err *err);

/* Adds the cluster's objects to the plan. For Secrets, only the metadata is requested. */
int uninstall_read_objects(const struct consul_cluster *cluster, struct uninstall_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Finds the PersistentVolumes with the reclaim policy Retain. A failed request is not an error, because few users are
 * allowed to read PersistentVolumes.
 */
int uninstall_read_volumes(const struct consul_cluster *cluster, struct uninstall_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* Fills ret_state->inventory. Fails only when interrupted, because a cluster that cannot be observed can be deleted. */
int uninstall_read_clients(struct consul_cluster *cluster, const struct uninstall_plan *plan,
			   struct cluster_state *ret_state, struct err *err) __attribute__((warn_unused_result));

#endif
