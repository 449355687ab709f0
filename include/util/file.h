/*
 * util/file.h - reads files and directories up to a maximum size.
 *
 * Errors are kubectl's: "open /nope: no such file or directory". They are ERR_CONFIG, or ERR_TOO_LARGE. The functions
 * may block (a path may be a FIFO).
 */
#ifndef UTIL_FILE_H
#define UTIL_FILE_H

#include <stdbool.h>

#include "util/buf.h"
#include "util/err.h"
#include "util/str.h"

/* Maximum number of files for file_list. */
#define FILE_LIST_MAX ((size_t)10000)

/*
 * Appends the whole file to out, whose max is the limit. For a secret the caller sets out->secret. On failure out may
 * hold a part of the file.
 */
int file_read(const char *path, struct buf *out, struct err *err) __attribute__((warn_unused_result, nonnull));

/*
 * The same for a text that people write: converted to UTF-8 (util/encoding.h). Other encodings are an error that names the
 * line.
 */
int file_read_text(const char *path, struct buf *out, struct err *err) __attribute__((warn_unused_result, nonnull));

/* Writes all bytes, and waits if fd is not ready: other processes may have made it non-blocking. -1 with errno. */
int file_write_all(int fd, const void *bytes, size_t count) __attribute__((warn_unused_result));

/* Fails with "stat PATH: reason" if the path does not exist or cannot be checked. */
int file_stat(const char *path, struct err *err) __attribute__((warn_unused_result, nonnull));

/* Whether path exists and is not a directory. */
bool file_exists(const char *path) __attribute__((nonnull));

/* Whether path is a directory. */
bool file_is_directory(const char *path) __attribute__((nonnull));

/* Adds the names of the regular files in the directory, sorted, without hidden ones. */
int file_list(const char *directory, struct strv *names, struct err *err) __attribute__((warn_unused_result, nonnull));

/* The same for directories, without symbolic links. */
int file_list_directories(const char *directory, struct strv *names, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/* "directory/name", or name if it is absolute; a new string. */
char *file_join(const char *directory, const char *name) __attribute__((warn_unused_result, nonnull));

/* Resolves a path that is written in the file beside, relative to that file's directory. A new string. Pure. */
char *file_beside(const char *beside, const char *path) __attribute__((warn_unused_result, nonnull));

/* The path without "." and empty parts, and without each "NAME/.."; links are not followed. A new string. Pure. */
char *file_clean(const char *path) __attribute__((warn_unused_result, nonnull));

#endif
