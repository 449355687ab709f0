/*
 * consul/security/rotate_gossip_key.h - replaces the gossip key of a running cluster, without restarts.
 *
 * In Secret NAME-gossip, gossip.json {"encrypt": KEY} is the key of servers that start without data, and "next" the new
 * key during a rotation. Each step is derived from the Secret and Consul's keyring, so that after an interruption the
 * next run continues:
 *   1. write a new key to the Secret as "next"
 *   2. install it on all agents, until the keyring shows it
 *   3. make all agents use it
 *   4. write it to gossip.json, and remove "next"
 *   5. remove the old keys from the keyring
 * Before each step all servers must see each other alive: a server that is down would return with only the old key, and
 * could not join.
 *
 * A server that starts without data between steps 3 and 4 gets the old key and cannot join; its serf/local.keyring
 * keeps that key whatever gossip.json says later (tried on 1.8.7). So step 4 follows step 3 at once; the remedy is to
 * delete /consul/data/serf in the pod, then the pod. Data left from scaling down has the same problem: the last message
 * names its claims.
 *
 * If all agents use the Secret's key and the keyring has others, an earlier rotation was interrupted: this run only
 * removes the others. A run that only finishes an earlier rotation says so, for users who replace a leaked key.
 *
 * Source: Consul's api-docs operator/keyring; serf's keymanager (a key in use is not removed). ACL: keyring:write,
 * and node:read for the state.
 */
#ifndef CONSUL_SECURITY_ROTATE_GOSSIP_KEY_H
#define CONSUL_SECURITY_ROTATE_GOSSIP_KEY_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/agent/gossip_keys.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Rotates the gossip key. state must be recent. ERR_REFUSED: a server is missing, gossip is not encrypted, or deploy
 * did not create the Secret. ERR_FORBIDDEN names the missing RBAC or ACL permission. Errors of progress are passed on.
 */
int rotate_gossip_key(struct kube_client *client, const struct cluster_state *state, const struct access *access,
		      const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* ----------------------------------------------------------------------------------------------------- pure */

/* The text of gossip.json; freed by free_secret. */
char *keyring_gossip_file(const char *key) __attribute__((warn_unused_result));

/* ERR_REFUSED: gossip is not encrypted, or a server does not see another one alive. */
int keyring_check(const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* The number of agents alive in the LAN gossip, clients included. */
int64_t keyring_alive(const struct cluster_state *state);

#endif
