/*
 * consul/snapshot/keys.h - brings the keys of one prefix back from a snapshot.
 *
 * The file is read twice, so that only names and SHA-256 sums are held in memory: visit it with keys_collect, call
 * keys_compare, visit it with keys_write, and end with keys_flush. Each write is a check-and-set with the index that
 * keys_compare has seen, and no key is deleted.
 *
 * RBAC: as consul/agent/http.h. ACLs: key:write on the prefix. Source: Consul's api-docs kv and txn.
 */
#ifndef CONSUL_SNAPSHOT_KEYS_H
#define CONSUL_SNAPSHOT_KEYS_H

#include "consul/security/acl_token.h"
#include "consul/snapshot/save.h"

enum key_status {
	KEY_MISSING,
	KEY_DIFFERS, /* in its value or flags */
	KEY_SAME,
	KEY_LOCKED,  /* it differs, and a session holds it now: it is left to its holder */
	KEY_WRITTEN,
	KEY_CHANGED, /* since the comparison: it was left */
};

#define KEY_SUM_BYTES 32

struct saved_key {
	char *name;
	uint64_t flags;
	uint64_t index; /* its ModifyIndex in the cluster; 0: it is missing */
	unsigned char sum[KEY_SUM_BYTES];
	enum key_status status;
};

/* Starts as zeros with a prefix. */
struct saved_keys {
	const char *prefix;
	struct acl_caller caller; /* from keys_compare on */
	int64_t idle_ms;          /* each answer moves the caller's deadline that far ahead */
	struct saved_key *items;  /* sorted by keys_compare */
	size_t count;
	size_t only_in_cluster;
	size_t left_out; /* of the file: in another namespace or partition of Consul Enterprise, or with NUL in the name */

	/* internal: the next transaction */
	cJSON *operations;
	size_t operation_bytes;
};

/* Visitors for SNAPSHOT_KEYS, whose context is a struct saved_keys. keys_collect is pure; the others block. */
snapshot_visit_fn keys_collect, keys_write;

int keys_compare(struct saved_keys *keys, struct err *err) __attribute__((warn_unused_result));
int keys_flush(struct saved_keys *keys, struct err *err) __attribute__((warn_unused_result));

size_t keys_count(const struct saved_keys *keys, enum key_status status);
void keys_release(struct saved_keys *keys);

#endif
