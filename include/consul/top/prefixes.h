/*
 * consul/top/prefixes.h - finds the key prefixes that hold most of the data. Memory usage does not grow with the number
 * of keys. This module sends no requests.
 *
 * A prefix ends after one of the characters / : _ - and the period. Consul writes the keys of a snapshot in sorted
 * order, so all keys of a prefix arrive together, and the prefix's total is final when the next prefix starts. The tree
 * keeps only the prefixes that hold at least a thousandth of the bytes. All others are included in the totals of their
 * parents.
 */
#ifndef CONSUL_TOP_PREFIXES_H
#define CONSUL_TOP_PREFIXES_H

#include "consul/top/tally.h"

/*
 * A prefix with more than this share of the bytes always appears in the result, as a row or as the start of a row's
 * path.
 */
#define PREFIX_ALWAYS_PERCENT 5

struct prefix_tree;

/* The tree ignores keys that do not start with base, which may be empty. */
struct prefix_tree *prefix_tree_new(const char *base) __attribute__((warn_unused_result));
void prefix_tree_free(struct prefix_tree *tree);

/*
 * Makes the tree keep prefixes down to 0.001% of the bytes, as far as its memory limit allows, because even a small prefix can
 * account for all of the growth. Call this before the first key if snapshots will be compared.
 */
void prefix_tree_keep_small(struct prefix_tree *tree);

/* Adds a key. `bytes` is the size of the key's record. The key may contain any bytes. */
void prefix_tree_add(struct prefix_tree *tree, const void *key, size_t length, uint64_t bytes);

/* Call this once, after the last prefix_tree_add and before the functions below. */
void prefix_tree_finish(struct prefix_tree *tree);

/* Adds a key of an earlier snapshot to the prefixes that the tree has kept. These keys may arrive in any order. */
void prefix_tree_add_before(struct prefix_tree *tree, const void *key, size_t length, uint64_t bytes);

/*
 * Returns whether the keys arrived in sorted order. If they did not, some of a row's keys may be counted in the row of
 * a shorter prefix instead.
 */
bool prefix_tree_is_exact(const struct prefix_tree *tree);

struct prefix_row {
	char *path;   /* untrusted text; a NUL byte in the key is written as \0 */
	bool is_key;  /* path is a whole key rather than a prefix */
	bool is_rest; /* keys under `path` that have their own rows are not counted in this row */
	struct measure measure;
};

/*
 * This struct lists the rows, sorted by descending growth. Every key is counted in exactly one row. Initialize the
 * struct to zero.
 */
struct prefix_rows {
	struct prefix_row *items;
	size_t count;
};

/*
 * Fills ret_rows with the longest prefixes that have more than PREFIX_ALWAYS_PERCENT of the bytes, and a row for the
 * remaining keys. If two snapshots are compared, a prefix's growth is measured instead, as a percentage of the largest
 * growth of any prefix.
 *
 * To show more detail, the threshold is then lowered in steps to as little as 1%, as long as the result has at most
 * `wanted` rows. Names that look generated, such as UUIDs, must still exceed PREFIX_ALWAYS_PERCENT.
 */
void prefix_tree_rows(const struct prefix_tree *tree, size_t wanted, struct prefix_rows *ret_rows);

void prefix_rows_release(struct prefix_rows *rows);

#endif
