/*
 * tasks/backup/restore/keys.h - restores keys from a snapshot, which are selected by their names or prefixes.
 *
 * The file is read twice, so that only key names and SHA-256 sums are held in memory. Read it with the visitor
 * keys_collect, call keys_compare, read it again with the visitor keys_write, and then call keys_flush. Each write is a
 * check-and-set with the index that keys_compare found. No key is deleted.
 *
 * If Consul rejects a key because of its name, its size or an ACL rule, the key becomes KEY_REJECTED and the functions
 * continue. They fail only for errors that affect all keys, such as a lost connection or a cluster without a leader.
 *
 * This requires the RBAC permissions listed in consul/agent/http.h, and the ACL permission key:write on the selected
 * keys. See the pages "kv" and "txn" in Consul's API documentation.
 */
#ifndef TASKS_BACKUP_RESTORE_KEYS_H
#define TASKS_BACKUP_RESTORE_KEYS_H

#include "consul/security/acl_token.h"
#include "tasks/backup/snapshot/save.h"

enum key_status {
	KEY_MISSING,
	KEY_DIFFERS, /* The value or the flags differ. */
	KEY_SAME,
	KEY_LOCKED,     /* Skipped: the key differs, but a session currently holds its lock. */
	KEY_WAS_LOCKED, /* Skipped: a session held the key's lock when the snapshot was saved. */
	KEY_WRITTEN,
	KEY_CHANGED,  /* Skipped: the key has changed since the comparison. */
	KEY_REJECTED, /* Consul refused to read or write the key. */
};

enum key_rejection { KEY_REJECTION_OTHER, KEY_REJECTION_SIZE, KEY_REJECTION_ACL };

#define KEY_SUM_BYTES 32

/* This is the maximum number of operations in a transaction before Consul 1.14. */
#define KEYS_BATCH_MAX 64

struct saved_key {
	char *name;
	uint64_t flags;
	uint64_t index; /* The key's ModifyIndex in the cluster, or 0 if the key is missing. */
	unsigned char sum[KEY_SUM_BYTES];
	enum key_status status;
	enum key_rejection rejection; /* Set only for KEY_REJECTED. */
	char *reason;                 /* For KEY_REJECTED, Consul's response as one printable line. */
};

struct pending_key {
	struct saved_key *key;
	struct buf value; /* May contain secrets. */
};

/* Holds the state of a key restore. Zero-initialize the struct, and then set `names` or `prefixes`. */
struct saved_keys {
	struct strv names;        /* Owned. Each name selects exactly one key, and occurs once. */
	struct strv prefixes;     /* Owned. Prefixes may overlap, and "" matches all keys. */
	struct acl_caller caller; /* Must be set before keys_compare is called. */
	int64_t idle_ms;          /* Each response extends caller.deadline_ms to now + idle_ms. */
	struct saved_key *items;  /* keys_compare sorts these by name. */
	size_t count;
	size_t only_in_cluster;
	/* The number of keys skipped for a non-default namespace or partition, or a NUL in the name. */
	size_t left_out;

	/* These internal members hold the next transaction. */
	struct pending_key batch[KEYS_BATCH_MAX];
	size_t batch_count, batch_bytes;
};

/*
 * keys_collect and keys_write are visitors for SNAPSHOT_KEYS, and their context is a struct saved_keys. keys_collect
 * sends no requests. keys_write, keys_compare and keys_flush send requests and block.
 */
snapshot_visit_fn keys_collect, keys_write;

int keys_compare(struct saved_keys *keys, struct err *err) __attribute__((warn_unused_result));
int keys_flush(struct saved_keys *keys, struct err *err) __attribute__((warn_unused_result));

/* These functions return whether a collected key has this name, or starts with this prefix. */
bool keys_have_name(const struct saved_keys *keys, const char *name);
bool keys_have_prefix(const struct saved_keys *keys, const char *prefix);

size_t keys_count(const struct saved_keys *keys, enum key_status status);
void keys_release(struct saved_keys *keys);

#endif
