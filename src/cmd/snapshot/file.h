/* cmd/snapshot/file.h - reads a snapshot from a file or from standard input, and prints information about snapshots. */
#ifndef CMD_SNAPSHOT_FILE_H
#define CMD_SNAPSHOT_FILE_H

#include <stdio.h>

#include "cmd/cmd.h"
#include "consul/snapshot/save.h"
#include "util/buf.h"
#include "util/err.h"

/* Holds a snapshot that has been read and verified. Initialize it with SNAPSHOT_FILE_INIT. */
struct snapshot_file {
	struct snapshot_visitor visitor; /* Optional. The caller sets it before the file is read. */
	bool accepts_bare; /* Set by the caller if a state.bin without an archive is acceptable. */
	bool is_read_twice; /* Set by the caller to allow snapshot_file_visit_again without `keep`. */
	char *shown; /* The name to use in messages, such as "standard input". */
	struct snapshot_info info;
	struct snapshot_services services; /* Filled only if snapshot_file_read had `keep` set. */
	struct snapshot_credentials credentials; /* Filled only if snapshot_file_read had `keep` set. */
	int fd;      /* A regular file with the whole snapshot, for pread. Requires `keep` in snapshot_file_read. */
	FILE *copy;  /* A private, unnamed temporary copy of input that cannot be read twice, or NULL. */
};

#define SNAPSHOT_FILE_INIT { .fd = -1 }

/*
 * Reads and verifies the snapshot at `path`, where "-" means standard input. If `keep` is true, the snapshot can be
 * read again through ret_file->fd. Blocks until the end of the file or Ctrl-C. Fails with ERR_INVALID if the snapshot
 * is damaged.
 */
int snapshot_file_read(const struct cmd_context *context, const char *path, bool keep, struct snapshot_file *ret_file,
                       struct err *err) __attribute__((warn_unused_result));
void snapshot_file_release(struct snapshot_file *file);

/* Reads the snapshot again, and calls file->visitor. The file must have been read with `keep` or is_read_twice. */
int snapshot_file_visit_again(const struct cmd_context *context, const struct snapshot_file *file, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns a warning if the snapshot comes from a cluster with ACLs and this server allows access without a token.
 * Otherwise returns NULL.
 */
const char *snapshot_file_open_warning(const struct snapshot_info *info, const struct self *server);

/* Implements a kube_sink that writes to a FILE, such as standard output. */
int snapshot_file_write(void *file, const void *data, size_t length, struct err *err) __attribute__((warn_unused_result));

/* Fails with ERR_USAGE if `path` is "-" and standard output is a terminal. */
int snapshot_file_check_output(const struct cmd_context *context, const char *path, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Prints where the snapshot was saved and what it contains. If `path` is "-", the snapshot itself went to standard
 * output, so the text goes to standard error.
 */
int snapshot_file_print_saved(const struct cmd_context *context, const char *path, const struct snapshot_info *info,
			      int64_t now_s, struct err *err) __attribute__((warn_unused_result));

/* Appends the snapshot's time, index, term, size and contents. now_s is used to compute its age. */
void snapshot_file_describe(const struct snapshot_info *info, int64_t now_s, struct buf *out);

/*
 * Returns the snapshot's time, such as "2026-01-31T10:00:00Z (3m ago)", or "?" if it is unknown. The caller frees the
 * result.
 */
char *snapshot_file_time(const struct snapshot_info *info, int64_t now_s) __attribute__((warn_unused_result));

#endif
