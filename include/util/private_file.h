/*
 * util/private_file.h - a file that only its user may read, and that has another name until it is complete: for
 * snapshots, copies of raft directories, and reports.
 */
#ifndef UTIL_PRIVATE_FILE_H
#define UTIL_PRIVATE_FILE_H

#include <stdbool.h>
#include <stddef.h>

#include "util/err.h"

/* One such file. */
struct private_file {
	char *shown;  /* the path, for messages */
	char *name;   /* without the directory */
	char *beside; /* its present name; NULL: there is no file */
	int directory;
	int fd;
	bool replaces; /* set it before private_file_open: a regular file of that name is replaced */
};

#define PRIVATE_FILE_INIT { .directory = -1, .fd = -1 }

/* ERR_CONFIG: path exists and is not replaced, or cannot be created. */
int private_file_open(struct private_file *file, const char *path, struct err *err) __attribute__((warn_unused_result));

/* ERR_CONFIG: the disk is full, or fails. */
int private_file_write(struct private_file *file, const void *data, size_t length, struct err *err)
	__attribute__((warn_unused_result));

/* Empties the file. */
int private_file_restart(struct private_file *file, struct err *err) __attribute__((warn_unused_result));

/* Gives the file its name when all of it is on the disk. ERR_CONFIG: another file has the name now, or as write. */
int private_file_commit(struct private_file *file, struct err *err) __attribute__((warn_unused_result));

/* Removes the file unless it was kept. Safe on PRIVATE_FILE_INIT. */
void private_file_release(struct private_file *file);

#endif
