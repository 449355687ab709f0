#include "util/str_index.h"

#include "util/str.h"

enum { FIRST_CAPACITY = 16 };

struct str_index_slot {
	char *key; /* NULL if the slot is free. */
	size_t position;
};

/* This is FNV-1a, with the upper half folded in, because only the lowest bits choose a slot. */
static size_t hash_of(const char *key)
{
	uint64_t hash = UINT64_C(14695981039346656037);

	for (; *key; key++)
		hash = (hash ^ (unsigned char)*key) * UINT64_C(1099511628211);
	return (size_t)(hash ^ (hash >> 32));
}

/* Returns the key's slot, or the free slot where it belongs. The capacity is a power of two, and at most half used. */
static struct str_index_slot *slot_of(const struct str_index *index, const char *key)
{
	size_t at = hash_of(key) & (index->capacity - 1);

	while (index->slots[at].key && !str_equal(index->slots[at].key, key))
		at = (at + 1) & (index->capacity - 1);
	return &index->slots[at];
}

static void double_capacity(struct str_index *index)
{
	const struct str_index old = *index;

	index->capacity = old.capacity > 0 ? old.capacity * 2 : FIRST_CAPACITY;
	index->slots = xcalloc(index->capacity, sizeof(*index->slots));
	ARRAY_FOR_EACH (slot, old.slots, old.capacity)
		if (slot->key)
			*slot_of(index, slot->key) = *slot;
	free(old.slots);
}

void str_index_set(struct str_index *index, const char *key, size_t position)
{
	struct str_index_slot *slot;

	if (index->count >= index->capacity / 2)
		double_capacity(index);
	slot = slot_of(index, key);
	if (!slot->key) {
		slot->key = xstrdup(key);
		index->count++;
	}
	slot->position = position;
}

bool str_index_find(const struct str_index *index, const char *key, size_t *ret_position)
{
	const struct str_index_slot *slot;

	if (!key || index->count == 0)
		return false;
	slot = slot_of(index, key);
	if (slot->key && ret_position)
		*ret_position = slot->position;
	return slot->key != NULL;
}

void str_index_release(struct str_index *index)
{
	ARRAY_FOR_EACH (slot, index->slots, index->capacity)
		free_secret(slot->key);
	free(index->slots);
	*index = (struct str_index){ 0 };
}
