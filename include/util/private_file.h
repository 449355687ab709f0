/*
 * util/private_file.h - writes a file that only its owner can read, and that has a temporary name until it is complete.
 * It is used for snapshots, copies of Raft directories, reports and the configuration files of client machines.
 */
#ifndef UTIL_PRIVATE_FILE_H
#define UTIL_PRIVATE_FILE_H

#include <stdbool.h>
#include <stddef.h>

#include "util/err.h"

/* This struct holds the state of a file that is being written. */
struct private_file {
	char *shown;  /* The path, escaped for use in messages. */
	char *name;   /* The final file name, without the directory. */
	char *beside; /* The temporary file name, or NULL if there is no temporary file. */
	int directory;
	int fd;
	bool replaces; /* Set this before private_file_open to replace an existing regular file. */
};

#define PRIVATE_FILE_INIT { .directory = -1, .fd = -1 }

/*
 * Creates the temporary file for `path`. Fails with ERR_CONFIG if the file cannot be created, or if `path` already
 * exists. An existing regular file is allowed if file->replaces is set.
 */
int private_file_open(struct private_file *file, const char *path, struct err *err) __attribute__((warn_unused_result));

/* Appends data. Fails with ERR_CONFIG if the disk is full or an I/O error occurs. */
int private_file_write(struct private_file *file, const void *data, size_t length, struct err *err)
	__attribute__((warn_unused_result));

/* Truncates the file, so that writing starts again from the beginning. */
int private_file_restart(struct private_file *file, struct err *err) __attribute__((warn_unused_result));

/*
 * Flushes the file to disk and gives it its final name. Fails with ERR_CONFIG if another file has taken that name in
 * the meantime, or if writing fails.
 */
int private_file_commit(struct private_file *file, struct err *err) __attribute__((warn_unused_result));

/*
 * Frees the struct's fields, and deletes the file unless it was committed. It is safe to call this function on
 * PRIVATE_FILE_INIT.
 */
void private_file_release(struct private_file *file);

#endif
