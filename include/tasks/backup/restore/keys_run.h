/*
 * tasks/backup/restore/keys_run.h - a restore of selected keys, which keys.h compares and writes. The caller runs
 * these steps in order:
 *
 *     keys_run_select        then reads the snapshot into run->file, with `keep`
 *     keys_run_check_file
 *     keys_run_plan          for the approval (consul/run/approval.h); blocks
 *     keys_run_execute       with the Lease; blocks
 */
#ifndef TASKS_BACKUP_RESTORE_KEYS_RUN_H
#define TASKS_BACKUP_RESTORE_KEYS_RUN_H

#include "consul/plan/promise.h"
#include "tasks/backup/restore/keys.h"
#include "tasks/backup/snapshot/reader.h"

/* The struct must not be moved in memory. */
struct keys_run {
	/* The caller sets the members of this group before keys_run_plan. All pointers are borrowed. */
	struct consul_cluster *cluster;
	const struct progress *progress;
	const char *undo_file; /* The new file for a snapshot of the current data, or NULL. */
	int interrupt_fd;

	struct cluster_state state;
	struct snapshot_file file;
	struct saved_keys keys;
	bool is_compared;
	bool has_begun; /* Keys may have been written. */
};

#define KEYS_RUN_INIT { .state = CLUSTER_STATE_INIT, .file = SNAPSHOT_FILE_INIT }
void keys_run_release(struct keys_run *run);

/* Takes the values of --key and --key-prefix. Fails with ERR_USAGE. */
int keys_run_select(struct keys_run *run, const struct strv *names, const struct strv *prefixes, struct err *err)
	__attribute__((warn_unused_result));

/* Fails if the snapshot cannot be parsed completely, or has no key for one of the names or prefixes. */
int keys_run_check_file(const struct keys_run *run, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

int keys_run_plan(struct keys_run *run, struct promises *ret, struct err *err) __attribute__((warn_unused_result));

/* Writes the keys that are missing or differ. A key that Consul rejects does not cause a failure here. */
int keys_run_execute(struct keys_run *run, struct err *err) __attribute__((warn_unused_result));

/* Fails if Consul has rejected any key, with a hint for each kind of rejection. */
int keys_check_rejected(const struct saved_keys *keys, struct err *err) __attribute__((warn_unused_result));

size_t keys_count_to_write(const struct saved_keys *keys);

/* Returns `the key "a/b"` or `2 keys with the prefix "a/"` as a new string. */
char *keys_describe_selection(const struct saved_keys *keys) __attribute__((warn_unused_result));

#endif
