/* consul/model/inventory/membership.h - compares the pods of client agents with the gossip members. Pure. */
#ifndef CONSUL_MODEL_MEMBERSHIP_H
#define CONSUL_MODEL_MEMBERSHIP_H

#include "consul/model/cluster_state.h"

/*
 * Returns whether the member list of `view` is known to be complete. ACLs can hide members, and Consul Enterprise lists
 * only one network segment and one partition.
 */
bool membership_is_complete(const struct cluster_state *state, const struct agent_view *view);

/* If the installation has no client agents any more, returns how many `view` lists as left. Otherwise returns 0. */
size_t membership_count_removed(const struct cluster_state *state, const struct agent_view *view);

/* Returns whether the pod runs a client agent that is configured to join these servers. */
bool membership_is_expected(const struct inventory_workload *workload, const struct inventory_pod *pod);

/* Returns whether `view` has an alive member with the pod's address. */
bool membership_is_alive(const struct agent_view *view, const struct inventory_pod *pod);

/* Returns whether the members with the pod's address include one that is leaving or has left, and none that is alive. */
bool membership_has_left(const struct agent_view *view, const struct inventory_pod *pod);

/* Returns the command that replaces these pods of the workload as a new string, or NULL if they would not return. */
char *membership_restart_command(const struct inventory_workload *workload, const struct strv *pods,
				 struct command_target target) __attribute__((warn_unused_result));

#endif
