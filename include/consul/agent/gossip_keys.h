/* consul/agent/gossip_keys.h - decodes the gossip keys in Consul's keyring. This module sends no requests. */
#ifndef CONSUL_GOSSIP_KEYS_H
#define CONSUL_GOSSIP_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/err.h"

/*
 * A gossip key consists of this many random bytes, encoded in base64, like the keys from `consul keygen`
 * (util/random.h).
 */
#define GOSSIP_KEY_BYTES 32

/* Describes one key in one gossip pool (LAN or WAN). */
struct keyring_entry {
	size_t pool;   /* The index in keyring.pools. */
	char *key;     /* The key, which is secret. */
	int64_t holders; /* The number of agents that have the key. */
	int64_t users; /* The number of agents that encrypt with the key, or -1 if unknown (before Consul 1.8). */
};

struct keyring_pool {
	bool is_wan;
	int64_t nodes; /* The number of live agents in the pool, as the queried server sees it (NumNodes). */
};

struct keyring {
	struct keyring_pool *pools;
	size_t pool_count;
	struct keyring_entry *entries;
	size_t entry_count;
};

#define KEYRING_INIT { 0 }

/*
 * Decodes the response to GET /v1/operator/keyring. Fails with ERR_PROTOCOL, and never quotes the response in the
 * error.
 */
int keyring_decode(const char *text, size_t length, struct keyring *ret_ring, struct err *err)
    __attribute__((warn_unused_result));
void keyring_release(struct keyring *ring); /* Also wipes the keys from memory. */

/*
 * Returns false if an agent that has only this key is known to be unable to join. All agents of the LAN pool must
 * encrypt with the key, which they no longer do in the middle of a rotation.
 */
bool keyring_admits(const struct keyring *ring, const char *key);

/*
 * Extracts the key from gossip.json, the file in the Secret that `deploy` creates. The caller frees *ret_key with
 * free_secret. Fails with ERR_INVALID, and never quotes the file in the error.
 */
int keyring_decode_gossip(const char *text, char **ret_key, struct err *err) __attribute__((warn_unused_result));

#endif
