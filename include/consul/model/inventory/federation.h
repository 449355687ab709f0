/* consul/model/inventory/federation.h - names the datacenters that share the servers' CA and gossip key. Pure. */
#ifndef CONSUL_MODEL_FEDERATION_H
#define CONSUL_MODEL_FEDERATION_H

#include "consul/model/cluster_state.h"

/*
 * Adds "datacenter NAME" for each datacenter in the WAN pool. If the servers report other datacenters, but the pool could
 * not be read, adds "another datacenter".
 */
void federation_add_names(const struct cluster_state *state, struct strv *names);

/* Returns those names as one new string, or NULL if there are none. */
char *federation_text(const struct cluster_state *state) __attribute__((warn_unused_result));

#endif
