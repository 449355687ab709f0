/*
 * tasks/backup/snapshot/reader.h - verifies a snapshot, and keeps it available for a restore.
 *
 * A stream is copied to a temporary file without a name, which the system frees even if the plugin is killed.
 */
#ifndef TASKS_BACKUP_SNAPSHOT_READER_H
#define TASKS_BACKUP_SNAPSHOT_READER_H

#include <stdio.h>

#include "consul/run/progress.h"
#include "tasks/backup/snapshot/save.h"

/* Holds a snapshot that has been read and verified. Initialize it with SNAPSHOT_FILE_INIT. */
struct snapshot_file {
	struct snapshot_visitor visitor; /* Optional. The caller sets it before the file is read. */
	bool accepts_bare; /* Set by the caller if a state.bin without an archive is acceptable. */
	bool is_read_twice; /* Set by the caller to allow snapshot_file_visit_again without `keep`. */
	char *shown; /* The name to use in messages, such as "standard input". */
	char *label; /* The time or name that selects a scheduled snapshot, or NULL for a local file. */
	char *stored_name; /* The file name of that scheduled snapshot. */
	bool is_own_backup; /* That snapshot belongs to the cluster's own schedule. */
	struct snapshot_info info;
	struct snapshot_services services; /* Filled only if snapshot_file_verify had `keep` set. */
	struct snapshot_credentials credentials; /* Filled only if snapshot_file_verify had `keep` set. */
	int fd;      /* A regular file with the whole snapshot, for pread. Requires `keep` in snapshot_file_verify. */
	FILE *copy;  /* A private, unnamed temporary copy of input that cannot be read twice, or NULL. */
};

#define SNAPSHOT_FILE_INIT { .fd = -1 }

/*
 * Prepares a download into `file`, whose `shown` must be set. A successful download to *ret_target, with its result in
 * file->info, has the same effect as snapshot_file_verify with `keep`.
 */
int snapshot_file_receive(struct snapshot_file *file, struct snapshot_target *ret_target, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads and verifies the snapshot in file->fd. If `keep` is true, the snapshot can then be read again through file->fd.
 * Blocks until the end of the file or Ctrl-C. Fails with ERR_INVALID if the snapshot is damaged.
 */
int snapshot_file_verify(struct snapshot_file *file, bool keep, int interrupt_fd, struct err *err)
	__attribute__((warn_unused_result));
void snapshot_file_release(struct snapshot_file *file);

/* Reads the snapshot again, and calls file->visitor. The file must have been read with `keep` or is_read_twice. */
int snapshot_file_visit_again(const struct snapshot_file *file, int interrupt_fd, struct err *err)
	__attribute__((warn_unused_result));

/* Works like snapshot_file_visit_again, but extracts what `options` selects, and checks the Lease between chunks. */
int snapshot_file_read_again(const struct snapshot_file *file, struct snapshot_check_options options,
			     const struct lease_check *lease, int interrupt_fd, struct snapshot_info *ret_info,
			     struct err *err) __attribute__((warn_unused_result));

/* Fails with ERR_CONFIG and the text of errno, because a temporary file for the snapshot `shown` cannot be written. */
int snapshot_fail_to_keep(const char *shown, struct err *err);

#endif
