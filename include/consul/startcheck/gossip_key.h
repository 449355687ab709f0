/*
 * consul/startcheck/gossip_key.h - checks whether a server without data would get a gossip key that the other servers
 * have.
 *
 * Servers with data use the keyring on their volumes. Therefore, a difference between the key in the Secret and the
 * keyring goes unnoticed until a server starts without data. The check reads the Secret that deploy created. For other
 * clusters, it reads the Secret of an environment variable with GOSSIP in its name, as used by Helm charts.
 */
#ifndef CONSUL_STARTCHECK_GOSSIP_KEY_H
#define CONSUL_STARTCHECK_GOSSIP_KEY_H

#include "consul/observe/cluster.h"

/*
 * Adds a blocker to state->blockers if the key in the Secret is not in the leader's keyring. Fails only when
 * interrupted.
 */
int startcheck_gossip_key(const struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

#endif
