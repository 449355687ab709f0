/*
 * consul/plan/datacenters.h - reports which peers and federated datacenters a change of the servers can cut off. Pure.
 *
 * A peering has its own CA and secret, so no rotation affects it. It reconnects after a restart, provided that the dialing
 * side still knows an address of the accepting side.
 */
#ifndef CONSUL_PLAN_DATACENTERS_H
#define CONSUL_PLAN_DATACENTERS_H

#include "consul/plan/applications.h"

/* Adds notes and the corresponding risks. fates has one entry for each server in the state. */
void datacenters_plan_stops(const struct cluster_state *state, const enum agent_fate *fates, struct strv *notes,
			    struct promises *risks);

/* Returns whether the peering is established, and the other side opens its connection. */
bool peering_is_dialed(const struct peering *peering);

/*
 * Returns the command that ends the peering, as a new string. It ends both sides only if the other side is recorded and
 * connected, because that cluster may no longer exist.
 */
char *datacenters_remove_command(const struct peering *peering, struct command_target target)
	__attribute__((warn_unused_result));

#endif
