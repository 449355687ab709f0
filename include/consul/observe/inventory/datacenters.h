/*
 * consul/observe/inventory/datacenters.h - fills in the other datacenters (consul/model/inventory/datacenters.h) from
 * the servers' responses. Sends no requests.
 */
#ifndef CONSUL_OBSERVE_DATACENTERS_H
#define CONSUL_OBSERVE_DATACENTERS_H

#include "consul/model/cluster_state.h"

/* Returns whether the server probably has cluster peering, because its image is not known to be too old. */
bool datacenters_expect_peering(const struct server *server);

/* Sets state->inventory.datacenters. Call it once, after the servers have been queried. */
void datacenters_take(struct cluster_state *state);

#endif
