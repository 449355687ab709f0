/*
 * consul/startcheck/gossip_key.h - whether a server without data gets a gossip key that the others have.
 *
 * Servers with data use the keyring on their volumes, so nothing shows that the key in the Secret has changed, or was not
 * changed with the keyring. The Secret is that of deploy, or the one of a variable with GOSSIP in its name, as charts have it.
 */
#ifndef CONSUL_STARTCHECK_GOSSIP_KEY_H
#define CONSUL_STARTCHECK_GOSSIP_KEY_H

#include "consul/observe/cluster.h"

/* Adds to state->blockers. Fails only when interrupted. */
int startcheck_gossip_key(const struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

#endif
