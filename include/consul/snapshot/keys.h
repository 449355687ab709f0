/*
 * consul/snapshot/keys.h - restores the keys with some prefixes from a snapshot.
 *
 * The file is read twice, so that only names and SHA-256 sums are held in memory: visit it with keys_collect, call
 * keys_compare, visit it with keys_write, and end with keys_flush. Each write is a check-and-set with the index that
 * keys_compare has seen, and no key is deleted.
 *
 * If Consul rejects a key because of its name, its size or an ACL rule, the key becomes KEY_REJECTED and the functions
 * continue. They fail only for errors that affect all keys, such as a lost connection or a cluster without a leader.
 *
 * RBAC: as consul/agent/http.h. ACLs: key:write on the prefixes. Source: Consul's api-docs kv and txn.
 */
#ifndef CONSUL_SNAPSHOT_KEYS_H
#define CONSUL_SNAPSHOT_KEYS_H

#include "consul/security/acl_token.h"
#include "consul/snapshot/save.h"

enum key_status {
	KEY_MISSING,
	KEY_DIFFERS, /* in its value or flags */
	KEY_SAME,
	KEY_LOCKED,     /* skipped: it differs, and a session holds its lock now */
	KEY_WAS_LOCKED, /* skipped: a session held its lock when the snapshot was saved */
	KEY_WRITTEN,
	KEY_CHANGED,  /* skipped: it has changed since the comparison */
	KEY_REJECTED, /* Consul refused to read or to write it */
};

enum key_rejection { KEY_REJECTION_OTHER, KEY_REJECTION_SIZE, KEY_REJECTION_ACL };

#define KEY_SUM_BYTES 32

/* The limit of a transaction before Consul 1.14. */
#define KEYS_BATCH_MAX 64

struct saved_key {
	char *name;
	uint64_t flags;
	uint64_t index; /* its ModifyIndex in the cluster; 0: it is missing */
	unsigned char sum[KEY_SUM_BYTES];
	enum key_status status;
	enum key_rejection rejection; /* for KEY_REJECTED */
	char *reason;                 /* for KEY_REJECTED: Consul's response, as one printable line */
};

struct pending_key {
	struct saved_key *key;
	struct buf value; /* secret */
};

/* Starts as zeros with the prefixes. */
struct saved_keys {
	struct strv prefixes;     /* owned; they may overlap, and "" matches all keys */
	struct acl_caller caller; /* from keys_compare on */
	int64_t idle_ms;          /* each answer moves the caller's deadline that far ahead */
	struct saved_key *items;  /* sorted by keys_compare */
	size_t count;
	size_t only_in_cluster;
	size_t left_out; /* of the file: in another namespace or partition of Consul Enterprise, or with NUL in the name */

	/* internal: the next transaction */
	struct pending_key batch[KEYS_BATCH_MAX];
	size_t batch_count, batch_bytes;
};

/* Visitors for SNAPSHOT_KEYS, whose context is a struct saved_keys. keys_collect is pure; the others block. */
snapshot_visit_fn keys_collect, keys_write;

int keys_compare(struct saved_keys *keys, struct err *err) __attribute__((warn_unused_result));
int keys_flush(struct saved_keys *keys, struct err *err) __attribute__((warn_unused_result));

/* Returns whether a collected key starts with prefix. */
bool keys_have_prefix(const struct saved_keys *keys, const char *prefix);

size_t keys_count(const struct saved_keys *keys, enum key_status status);
void keys_release(struct saved_keys *keys);

#endif
