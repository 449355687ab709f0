/* tasks/backup/snapshot/key_lookup.h - finds one key in a snapshot while the snapshot is read. Sends no requests. */
#ifndef TASKS_BACKUP_SNAPSHOT_KEY_LOOKUP_H
#define TASKS_BACKUP_SNAPSHOT_KEY_LOOKUP_H

#include "tasks/backup/snapshot/save.h"

/* Zero-initialize the struct, and set `name`. The results are valid only after key_lookup_finish has succeeded. */
struct key_lookup {
	const char *name; /* Borrowed. */
	bool is_found;
	struct buf value; /* Secret. May contain NUL bytes. */
	uint64_t flags;
};

/* Returns the visitor with which to read the snapshot. The visitor borrows `lookup`. */
struct snapshot_visitor key_lookup_visitor(struct key_lookup *lookup);

/*
 * Call this function after the snapshot has been verified. It fails with ERR_INVALID if the key was not found, but
 * could be among records that the plugin cannot parse.
 */
int key_lookup_finish(const struct key_lookup *lookup, const struct snapshot_info *info, struct err *err)
	__attribute__((warn_unused_result));
void key_lookup_release(struct key_lookup *lookup);

/* Returns the key or prefix that the user means. A leading slash is ignored, as it is by `consul kv`. */
const char *key_name_of(const char *argument);

/* Fails with ERR_USAGE if the argument names no key. `what` is the option or operand, such as "--key". */
int key_name_check(const char *argument, const char *what, struct err *err) __attribute__((warn_unused_result));

/* Returns true if a record of SNAPSHOT_KEYS has exactly this name, and is in the default namespace and partition. */
bool key_record_is(struct msgpack record, const char *name);

#endif
