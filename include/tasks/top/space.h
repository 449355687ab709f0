/*
 * tasks/top/space.h - measures which data uses the space in a snapshot, from the records that the snapshot reader
 * delivers. This module sends no requests.
 *
 * Sizes are the sizes of the records in state.bin. Only names are kept. Values, check outputs and secrets are measured
 * and then discarded. All names are untrusted text.
 *
 * Read a snapshot with space_visitor, and call space_end_snapshot. To compare it with an earlier snapshot, repeat both
 * steps for the earlier one. Then call space_rank.
 */
#ifndef TASKS_TOP_SPACE_H
#define TASKS_TOP_SPACE_H

#include "tasks/backup/snapshot/save.h"
#include "tasks/top/prefixes.h"

/* These additional kinds continue the numbering of enum snapshot_kind. */
enum {
	SPACE_TOMBSTONES = SNAPSHOT_KINDS, /* markers of deleted keys, which Consul keeps for some minutes */
	SPACE_INTERNAL,                    /* other known records, such as coordinates, indexes and the mesh CA */
	SPACE_UNKNOWN,                     /* records of a newer Consul or of Consul Enterprise */
	SPACE_KINDS,
};

/* These functions return the name of a kind for display ("ACL tokens") and for JSON ("aclTokens"). */
const char *space_kind_name(int kind);
const char *space_kind_key(int kind);

struct space {
	struct measure total;
	struct measure kinds[SPACE_KINDS];
	struct prefix_tree *keys;
	struct prefix_tree *earlier_keys; /* the prefixes of the earlier snapshot, for prefix_tree_adopt */
	struct tally services;      /* instances and their bytes, by service name */
	struct tally check_outputs; /* the size of each health check's output, by "NODE/CHECK" */
	struct tally auth_methods;  /* tokens and their bytes, by auth method; "" for tokens that no login created */
	struct tally lasting_logins; /* the tokens that never expire and name no pod, by auth method */
	struct measure vault_leases, vault_tokens; /* the keys of Vault's leases and tokens, recognized by their paths */
	/* True once the main snapshot has been read. Further records come from the earlier snapshot in a comparison. */
	bool has_first;
};

/*
 * Only the keys that start with `prefix`, which may be empty, appear in the breakdown by key prefix. The totals for
 * each kind of data always include all keys.
 */
struct space space_make(const char *prefix);
void space_release(struct space *space);

struct snapshot_visitor space_visitor(struct space *space);

/* Returns a visitor that passes the keys to prefix_tree_recount. */
struct snapshot_visitor space_recounter(struct space *space);

/* Finishes reading a snapshot. Any data that could not be parsed is counted as SPACE_UNKNOWN. */
void space_end_snapshot(struct space *space, const struct snapshot_info *info);

/* Sorts the tallies by descending growth. */
void space_rank(struct space *space);

/* Returns whether Vault's leases and tokens are a large part of the data, or of its growth. */
bool space_is_filled_by_vault(const struct space *space);

#endif
