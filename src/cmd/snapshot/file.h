/*
 * cmd/snapshot/file.h - a snapshot that the user gives, by name or on standard input, and how snapshots are shown.
 */
#ifndef CMD_SNAPSHOT_FILE_H
#define CMD_SNAPSHOT_FILE_H

#include <stdio.h>

#include "cmd/cmd.h"
#include "consul/snapshot/save.h"
#include "util/buf.h"
#include "util/err.h"

/* Initialise with SNAPSHOT_FILE_INIT. */
struct snapshot_file {
	struct snapshot_visitor visitor; /* the caller may set it before the file is read */
	char *shown; /* its name for messages: "standard input" */
	struct snapshot_info info;
	struct snapshot_services services; /* only if it is kept */
	struct snapshot_credentials credentials; /* only if it is kept */
	int fd;      /* a regular file with all of it, for pread; only if it is kept */
	FILE *copy;  /* what cannot be read twice: has no name, and only its user may read it */
};

#define SNAPSHOT_FILE_INIT { .fd = -1 }

/*
 * Reads and checks path; "-" is standard input. keep: to be read again by fd. ERR_INVALID: it is damaged, and why. Blocks until
 * the end of the file or Ctrl-C.
 */
int snapshot_file_read(const struct cmd_context *context, const char *path, bool keep, struct snapshot_file *ret_file,
                       struct err *err) __attribute__((warn_unused_result));
void snapshot_file_release(struct snapshot_file *file);

/* Reads a kept file once more, for its visitor. */
int snapshot_file_visit_again(const struct cmd_context *context, const struct snapshot_file *file, struct err *err)
	__attribute__((warn_unused_result));

/* The warning if the file is of a cluster with ACLs, and this server needs no token; else NULL. Pure. */
const char *snapshot_file_open_warning(const struct snapshot_info *info, const struct self *server);

/* A kube_sink that writes to a FILE, as standard output is. */
int snapshot_file_write(void *file, const void *data, size_t length, struct err *err) __attribute__((warn_unused_result));

/* ERR_USAGE: "-", and standard output is a terminal. */
int snapshot_file_check_output(const struct cmd_context *context, const char *path, struct err *err)
    __attribute__((warn_unused_result));

/* Says on standard output, or beside the snapshot on standard error, where it is (path "-": standard output) and what it has. */
int snapshot_file_print_saved(const struct cmd_context *context, const char *path, const struct snapshot_info *info,
			      int64_t now_s, struct err *err) __attribute__((warn_unused_result));

/* When it was saved, index, term, size, and what it has. now_s: to tell its age. Pure. */
void snapshot_file_describe(const struct snapshot_info *info, int64_t now_s, struct buf *out);

/* "2026-01-31T10:00:00Z (3m ago)", or "?". Pure, a new string. */
char *snapshot_file_time(const struct snapshot_info *info, int64_t now_s) __attribute__((warn_unused_result));

#endif
