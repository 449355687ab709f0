/*
 * util/file.h - reads files and directories, with size limits.
 *
 * Error messages follow kubectl, for example "open /nope: no such file or directory". The error kind is ERR_CONFIG or
 * ERR_TOO_LARGE. These functions may block, because a path may refer to a FIFO.
 */
#ifndef UTIL_FILE_H
#define UTIL_FILE_H

#include <stdbool.h>
#include <stdio.h>

#include "util/buf.h"
#include "util/err.h"
#include "util/str.h"

/* This is the maximum number of files that file_list accepts in a directory. */
#define FILE_LIST_MAX ((size_t)10000)

/*
 * Appends the whole file to `out`, up to the limit out->max. If the content is secret, the caller must set out->secret.
 * After a failure, `out` may contain part of the file.
 */
int file_read(const char *path, struct buf *out, struct err *err) __attribute__((warn_unused_result, nonnull));

/*
 * Works like file_read, for text files that users write. The text is converted to UTF-8 (util/encoding.h). An
 * unsupported encoding causes an error that includes the line number.
 */
int file_read_text(const char *path, struct buf *out, struct err *err) __attribute__((warn_unused_result, nonnull));

/*
 * Reads the next chunk from fd, and sets *ret_count to 0 at the end of the file. Fails on a read error, whose message
 * includes `name`, and with ERR_INTERRUPTED when interrupt_fd becomes readable.
 */
int file_read_piece(int fd, int interrupt_fd, const char *name, void *piece, size_t size, size_t *ret_count,
		    struct err *err) __attribute__((warn_unused_result));

/*
 * Writes all bytes. Waits if fd is not ready, because another process may have made it non-blocking. On failure,
 * returns -1 and sets errno.
 */
int file_write_all(int fd, const void *bytes, size_t count) __attribute__((warn_unused_result));

/*
 * Opens an unbuffered temporary file without a name, which the system frees even if the plugin is killed. Child
 * processes do not inherit it, because they could outlive the plugin. On failure, returns NULL and sets errno.
 */
FILE *file_open_unnamed(void) __attribute__((warn_unused_result));

/* Fails with "stat PATH: reason" if the path does not exist or cannot be checked. */
int file_stat(const char *path, struct err *err) __attribute__((warn_unused_result, nonnull));

/* Returns true if the path exists and is not a directory. */
bool file_exists(const char *path) __attribute__((nonnull));

/* Returns true if the path is a directory. */
bool file_is_directory(const char *path) __attribute__((nonnull));

/* Adds the names of the regular files in the directory to `names`, and sorts the list. Hidden files are skipped. */
int file_list(const char *directory, struct strv *names, struct err *err) __attribute__((warn_unused_result, nonnull));

/* Works like file_list, but lists subdirectories. Symbolic links are skipped. */
int file_list_directories(const char *directory, struct strv *names, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/* Returns "directory/name" as a new string, or a copy of `name` if it is an absolute path. */
char *file_join(const char *directory, const char *name) __attribute__((warn_unused_result, nonnull));

/*
 * Resolves `path` relative to the directory of the file `beside`, and returns a new string. Does not access the file
 * system.
 */
char *file_beside(const char *beside, const char *path) __attribute__((warn_unused_result, nonnull));

/*
 * Returns a normalized copy of the path, without "." components, empty components and "NAME/.." pairs. Does not access
 * the file system, so symbolic links are not resolved.
 */
char *file_clean(const char *path) __attribute__((warn_unused_result, nonnull));

#endif
