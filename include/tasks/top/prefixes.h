/*
 * tasks/top/prefixes.h - finds the key prefixes that hold most of the data. Memory usage does not grow with the number
 * of keys. This module sends no requests.
 *
 * A prefix ends with one of the characters "/", ":", "_", "-" and ".". Consul writes the keys of a snapshot in sorted
 * order, so all keys of a prefix arrive together, and the prefix's total is final when the next prefix starts. By
 * default, the tree keeps only the prefixes that hold at least a thousandth of the bytes (see prefix_tree_keep_small).
 * Smaller prefixes are included in the totals of their parents.
 */
#ifndef TASKS_TOP_PREFIXES_H
#define TASKS_TOP_PREFIXES_H

#include "tasks/top/tally.h"

/*
 * A key prefix that holds more than this percentage of all bytes always appears in the result. Either it has its own
 * row, or a longer prefix that starts with it has a row. If two snapshots are compared, the percentage refers to growth
 * instead (see prefix_tree_rows).
 */
#define PREFIX_ALWAYS_PERCENT 5

struct prefix_tree;

/* Creates an empty tree. The tree ignores keys that do not start with `base`, which may be empty. */
struct prefix_tree *prefix_tree_new(const char *base) __attribute__((warn_unused_result));
void prefix_tree_free(struct prefix_tree *tree);

/*
 * Makes the tree keep every prefix that holds at least 0.001% of all bytes, as far as the tree's memory limit allows.
 * Call this function before adding the first key if two snapshots will be compared, because even a small prefix can
 * account for all of the growth between them.
 */
void prefix_tree_keep_small(struct prefix_tree *tree);

/* Adds a key. `bytes` is the size of the key's record. The key may contain any bytes. */
void prefix_tree_add(struct prefix_tree *tree, const void *key, size_t length, uint64_t bytes);

/* Call this once, after the last prefix_tree_add and before the functions below. */
void prefix_tree_finish(struct prefix_tree *tree);

/*
 * Adds a key of the earlier snapshot in a comparison. The key is counted in the `before` totals of the prefixes that
 * are already in the tree, and creates no new prefix. These keys can arrive in any order.
 */
void prefix_tree_add_before(struct prefix_tree *tree, const void *key, size_t length, uint64_t bytes);

/*
 * Moves the prefixes that only `earlier` has into `tree`, and returns whether there were any. `earlier` is the finished
 * tree of the earlier snapshot. Such a prefix has either disappeared or become too small to be kept. To find out which,
 * pass all keys of the newer snapshot to prefix_tree_recount if the result is true.
 */
bool prefix_tree_adopt(struct prefix_tree *tree, struct prefix_tree *earlier);
void prefix_tree_recount(struct prefix_tree *tree, const void *key, size_t length, uint64_t bytes);

/*
 * Returns whether the keys arrived in sorted order. If they did not, some of a row's keys may be counted in the row of
 * a shorter prefix instead.
 */
bool prefix_tree_is_exact(const struct prefix_tree *tree);

struct prefix_row {
	char *path;   /* untrusted text; a NUL byte in the key is written as \0 */
	bool is_key;  /* path is a whole key rather than a prefix */
	bool is_rest; /* the row counts only those keys under `path` that no other row covers */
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
 * Fills ret_rows with the most specific prefixes whose share of all bytes exceeds a threshold, and with a row for the
 * remaining keys. If two snapshots are compared, a prefix's share is instead its growth, as a percentage of the largest
 * growth of any prefix.
 *
 * The threshold starts at PREFIX_ALWAYS_PERCENT. To show more detail, it is lowered in steps to as little as 1%, as
 * long as the result has at most `wanted` rows. It is not lowered for names that look generated, such as UUIDs.
 *
 * A comparison also has rows for the prefixes that lost more than PREFIX_ALWAYS_PERCENT of all lost bytes. Smaller
 * losses are included as long as the losses add at most `wanted` rows, and no more than 100.
 */
void prefix_tree_rows(const struct prefix_tree *tree, size_t wanted, struct prefix_rows *ret_rows);

void prefix_rows_release(struct prefix_rows *rows);

#endif
