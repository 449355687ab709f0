/*
 * consul/agent/gossip_keys.h - the gossip keys in Consul's keyring. Pure.
 */
#ifndef CONSUL_GOSSIP_KEYS_H
#define CONSUL_GOSSIP_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/err.h"

/* A gossip key, as `consul keygen` makes it: so many random bytes in base64 (util/random.h). */
#define GOSSIP_KEY_BYTES 32

/* One key in one pool: LAN or WAN. */
struct keyring_entry {
	size_t pool;   /* index in keyring.pools */
	char *key;     /* secret */
	int64_t holders; /* agents that have it */
	int64_t users; /* agents that encrypt with it; -1: unknown (Consul before 1.8) */
};

struct keyring_pool {
	bool is_wan;
	int64_t nodes; /* agents that answered */
};

struct keyring {
	struct keyring_pool *pools;
	size_t pool_count;
	struct keyring_entry *entries;
	size_t entry_count;
};

#define KEYRING_INIT { 0 }

/* The answer to GET /v1/operator/keyring. ERR_PROTOCOL does not quote it. */
int keyring_decode(const char *text, size_t length, struct keyring *ret_ring, struct err *err)
    __attribute__((warn_unused_result));
void keyring_release(struct keyring *ring); /* wipes */

/* The key in gossip.json, the file in the Secret of deploy; freed by free_secret. ERR_INVALID does not quote it. */
int keyring_decode_gossip(const char *text, char **ret_key, struct err *err) __attribute__((warn_unused_result));

#endif
