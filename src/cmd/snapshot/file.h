/* cmd/snapshot/file.h - reads a snapshot from a file or from standard input, and prints information about snapshots. */
#ifndef CMD_SNAPSHOT_FILE_H
#define CMD_SNAPSHOT_FILE_H

#include "cmd/cmd.h"
#include "tasks/backup/snapshot/reader.h"
#include "util/buf.h"
#include "util/err.h"

/* Opens `path`, where "-" means standard input, and calls snapshot_file_verify. */
int snapshot_file_read(const struct cmd_context *context, const char *path, bool keep, struct snapshot_file *ret_file,
                       struct err *err) __attribute__((warn_unused_result));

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
