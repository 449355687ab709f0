/*
 * tasks/backup/restore/key_history.h - finds the stored snapshots in which one key changed.
 *
 * Call key_history_init, key_history_read and key_history_compare, in this order. Each snapshot is streamed through the
 * temporary pod of `places` and verified. Only a SHA-256 sum of the value is kept, and nothing is written to disk.
 */
#ifndef TASKS_BACKUP_RESTORE_KEY_HISTORY_H
#define TASKS_BACKUP_RESTORE_KEY_HISTORY_H

#include "tasks/backup/storage/places.h"
#include "tasks/backup/restore/keys.h"

/* Compares a snapshot with the previous readable snapshot of the same schedule. */
enum key_change {
	KEY_CHANGE_UNREAD,
	KEY_CHANGE_ABSENT,
	KEY_CHANGE_PRESENT, /* There is no earlier snapshot to compare with. */
	KEY_CHANGE_CREATED,
	KEY_CHANGE_CHANGED, /* The value or the flags differ. */
	KEY_CHANGE_UNCHANGED,
	KEY_CHANGE_DELETED,
};

/* Describes the key in one snapshot or undo copy. */
struct key_version {
	const struct stored_snapshot *item;   /* The file in the PVC, if both locations have the snapshot. */
	const struct stored_snapshot *second; /* In that case, the file in the remote. Otherwise NULL. */
	bool is_read, has_key;
	uint64_t flags;
	unsigned char sum[KEY_SUM_BYTES]; /* Never print the sum, because a short value can be guessed from it. */
	char *error;                      /* Why the snapshot could not be read, or NULL if it was read or not tried. */
	enum key_change change;
	const struct key_version *previous; /* The version that `change` compares with, or NULL. */
};

/* Borrows the key's name and the list of `places`, which must not change while the history exists. */
struct key_history {
	const char *key;
	struct key_version *versions; /* Oldest first. */
	size_t count;
};

/* Adds an unread version for each listed snapshot and undo copy for which places_is_own is true. Sends no requests. */
void key_history_init(struct key_history *history, const struct places *places, const char *key);

/*
 * Reads the snapshots, newest first, and blocks. A snapshot is read from the remote only if the PVC has no intact copy.
 * A snapshot that cannot be read stays unread. The function fails only after Ctrl-C or a timeout, and the versions that
 * were read until then remain valid.
 */
int key_history_read(struct key_history *history, struct places *places, struct err *err)
	__attribute__((warn_unused_result));

/* Sets `change` and `previous` in each version. Sends no requests. */
void key_history_compare(struct key_history *history, const struct places *places);

/* These functions return the version of a listed file, the newest read version, and the newest change or deletion. */
const struct key_version *key_history_find(const struct key_history *history, const struct stored_snapshot *item);
const struct key_version *key_history_newest(const struct key_history *history);
const struct key_version *key_history_last_change(const struct key_history *history);

/* Returns the number of versions that were not read. */
size_t key_history_count_unread(const struct key_history *history);
void key_history_release(struct key_history *history);

/* Returns a word such as "unchanged". */
const char *key_change_name(enum key_change change);

#endif
