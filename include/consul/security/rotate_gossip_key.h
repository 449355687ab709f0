/*
 * consul/security/rotate_gossip_key.h - replaces the gossip key of a running cluster without restarts.
 *
 * In the Secret NAME-gossip, gossip.json ({"encrypt": KEY}) contains the key for servers that start without data.
 * During a rotation, the entry "next" contains the new key. Each step is derived from the Secret and from Consul's
 * keyring, so the next run continues after an interruption:
 *   1. Write a new key to the Secret as "next".
 *   2. Install the key on all agents, until the keyring lists it.
 *   3. Make all agents use the key.
 *   4. Write the key to gossip.json, and remove "next".
 *   5. Remove the old keys from the keyring.
 * At the start, all servers must see each other as alive. Before each step, all agents must respond to a keyring query.
 * A server that is down would return with only the old key, and could not join.
 *
 * With HashiCorp's chart, the steps are the same, but the Secret's entry contains only the key, and the new key is in the
 * entry that chart_secret_next_entry names.
 *
 * A server that starts without data between steps 3 and 4 gets the old key and cannot join. Its serf/local.keyring
 * keeps that key even after gossip.json changes (tested on 1.8.7). Step 4 therefore immediately follows step 3. To fix
 * such a server, delete /consul/data/serf in its pod, and then delete the pod. PVCs left over from scaling down have
 * the same problem, so the final message lists them.
 *
 * If all agents use the Secret's key but the keyring also has other keys, an earlier rotation was interrupted, and this
 * run only removes the other keys. A run that only finishes an earlier rotation reports this, because a user who is
 * replacing a leaked key must know that no new key was generated.
 *
 * The required ACL permissions are keyring:write, and node:read for reading the state. Sources: Consul's api-docs
 * operator/keyring; Serf's keymanager (a key in use cannot be removed).
 */
#ifndef CONSUL_SECURITY_ROTATE_GOSSIP_KEY_H
#define CONSUL_SECURITY_ROTATE_GOSSIP_KEY_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/agent/gossip_keys.h"
#include "consul/model/owners/chart_secrets.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Rotates the gossip key. `state` must be recent. Fails with ERR_REFUSED if a server is missing, gossip is not
 * encrypted, or `deploy` did not create the Secret. Fails with ERR_FORBIDDEN, and reports the permission, if an RBAC or
 * ACL permission is missing. Errors from the callbacks in `progress` are returned unchanged.
 *
 * `chart` is the gossip key of HashiCorp's chart, or NULL for a cluster that `deploy` created.
 */
int rotate_gossip_key(struct kube_client *client, const struct cluster_state *state, const struct access *access,
		      const struct chart_secret *chart, const struct progress *progress, int64_t deadline_ms,
		      struct err *err) __attribute__((warn_unused_result));

/* ----------------------------------------------------------------------------------------------------- pure */

/* Returns the contents of gossip.json for this key. Free the result with free_secret. */
char *keyring_gossip_file(const char *key) __attribute__((warn_unused_result));

/*
 * Checks that the gossip key can be rotated. Fails with ERR_REFUSED in these cases:
 *  - Gossip is not encrypted.
 *  - A server's pod is missing or being deleted.
 *  - A server does not see another server as alive.
 *  - A member, which may be a client agent, has a status other than "alive" or "left".
 *  - A member list cannot be read. If the cause is a missing permission, the error is ERR_FORBIDDEN instead.
 */
int keyring_check(const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* Returns the number of alive agents in the LAN gossip pool, including client agents. */
int64_t keyring_alive(const struct cluster_state *state);

#endif
