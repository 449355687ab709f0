/*
 * consul/observe/start/gossip_key.h - checks whether a server that starts without data would get a gossip key that is
 * in the other servers' keyring.
 *
 * A server with data uses the keyring on its volume, and only a server without data uses the key in the Secret.
 * Therefore, a difference between the two goes unnoticed until a server starts without data. The check reads the Secret
 * that `deploy` created. In other clusters, it reads the Secret referenced by an environment variable with GOSSIP in
 * its name, which is how Helm charts pass the key.
 */
#ifndef CONSUL_OBSERVE_START_GOSSIP_KEY_H
#define CONSUL_OBSERVE_START_GOSSIP_KEY_H

#include "consul/observe/cluster.h"

/*
 * Adds a blocker to state->blockers if the key in the Secret is not in the leader's keyring. Fails only when
 * interrupted. If ret_unread is not NULL, it receives the error of reading the Secret.
 */
int startcheck_gossip_key(const struct consul_cluster *cluster, struct cluster_state *state, struct err *ret_unread,
			  struct err *err) __attribute__((warn_unused_result));

#endif
