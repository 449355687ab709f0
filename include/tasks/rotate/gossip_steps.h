/*
 * tasks/rotate/gossip_steps.h - derives the next step of a rotation of the gossip key. Pure.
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
 * Sources: Consul's api-docs operator/keyring; Serf's keymanager (a key in use cannot be removed).
 */
#ifndef TASKS_ROTATE_GOSSIP_STEPS_H
#define TASKS_ROTATE_GOSSIP_STEPS_H

#include "consul/agent/gossip_keys.h"
#include "consul/model/cluster_state.h"

/* This struct holds the Secret and the keyring. It owns all members except `entry`. */
struct gossip_state {
	bool is_chart;
	char *secret_name;
	const char *entry; /* the Secret's entry for the current key */
	char *next_entry;  /* the Secret's entry for the new key */
	cJSON *secret;
	bool is_applied;      /* `kubectl apply` has written the Secret. */
	char *current, *next; /* Both keys are secret. `next` is NULL unless a rotation is in progress. */
	struct keyring ring;

	bool has_begun;       /* This run has taken a step, so no second rotation starts. */
	bool was_told_to_use; /* Consul before 1.8 does not report the key in use. */
};

void gossip_state_release(struct gossip_state *gossip);

enum keyring_step_kind {
	KEYRING_STEP_PREPARE, /* write a new key to the Secret, as "next" */
	KEYRING_STEP_INSTALL, /* install the new key on all agents */
	KEYRING_STEP_USE,     /* make all agents use the new key */
	KEYRING_STEP_STORE,   /* write the new key to gossip.json, and remove "next" */
	KEYRING_STEP_REMOVE,  /* remove an old key from all agents */
	KEYRING_STEP_DONE,
};

struct keyring_step {
	enum keyring_step_kind kind;
	const char *key; /* for INSTALL, USE, STORE and REMOVE; borrowed from the arguments of keyring_next */
};

/* Fails with ERR_REFUSED if an agent has not responded, or if the agents use neither key of the Secret. */
int keyring_next(const struct cluster_state *state, const struct gossip_state *gossip, struct keyring_step *ret_step,
		 struct err *err) __attribute__((warn_unused_result));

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

/* Returns the server that receives the keyring requests, or NULL if no server responds. */
const struct server *keyring_server(const struct cluster_state *state);

/* Returns a gossip pool in which fewer agents responded than expected, or NULL. A LAN pool takes precedence. */
const struct keyring_pool *keyring_incomplete_pool(const struct cluster_state *state, const struct keyring *ring);

/*
 * PVCs that are left over from scaling down keep the old key. The first function adds their names, and the second
 * returns a new string with advice, or NULL if there is no such PVC.
 */
void keyring_leftovers(const struct cluster_state *state, struct strv *ret_claims);
char *keyring_describe_leftovers(const struct cluster_state *state) __attribute__((warn_unused_result));

/* Adds lines about the machines and the agents' pods that the new key does or does not reach. */
void keyring_describe_outsiders(const struct cluster_state *state, struct strv *lines);

/*
 * Fails with ERR_REFUSED unless every holder of the key is known to get the new key and to keep it after a restart,
 * without any action of the user.
 */
int keyring_check_holders(const struct cluster_state *state, const struct gossip_state *gossip, struct err *err)
	__attribute__((warn_unused_result));

#endif
