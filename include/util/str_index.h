/*
 * util/str_index.h - finds the position of a string, such as that of an array's item with this name, in constant time.
 * Performs no I/O.
 *
 * A zero-initialized index is empty. The index copies its keys, and wipes them on release, so a key may be a secret.
 */
#ifndef UTIL_STR_INDEX_H
#define UTIL_STR_INDEX_H

#include <stdbool.h>
#include <stddef.h>

struct str_index {
	struct str_index_slot *slots;
	size_t capacity;
	size_t count; /* The number of distinct keys. */
};

/* Adds the key, or replaces its position. */
void str_index_set(struct str_index *index, const char *key, size_t position) __attribute__((nonnull));

/* Returns whether the index has the key. `key` and ret_position may be NULL. */
bool str_index_find(const struct str_index *index, const char *key, size_t *ret_position);

void str_index_release(struct str_index *index);

#endif
