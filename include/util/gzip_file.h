/*
 * util/gzip_file.h - writes one gzip member to a regular file, in about 1 MiB of memory.
 *
 * The start and the end of the data can be replaced without compressing the middle again. The start is the head, whose
 * size is fixed and whose content is supplied last. The end is everything that was written after the mark.
 *
 * Speed matters more than size. Samples of the data decide how it is compressed, and data that hardly shrinks is stored.
 * The functions that return an int return -1 and set errno if the file cannot be written.
 */
#ifndef UTIL_GZIP_FILE_H
#define UTIL_GZIP_FILE_H

#include <stddef.h>
#include <stdint.h>

struct gzip_file;

/* `fd` is borrowed, and its offset is changed. */
struct gzip_file *gzip_file_new(int fd, size_t head_size) __attribute__((warn_unused_result));
void gzip_file_free(struct gzip_file *file);

int gzip_file_write(struct gzip_file *file, const void *data, size_t length) __attribute__((warn_unused_result));

/* Sets the mark after the data that was written so far. */
int gzip_file_mark(struct gzip_file *file) __attribute__((warn_unused_result));

/* Discards the data after the mark. This also reopens a file that was finished, or that could not be finished. */
void gzip_file_rewind(struct gzip_file *file);

/* Completes the file, with head_size bytes from `head` as the start of its data. *ret_size is the size of the file. */
int gzip_file_finish(struct gzip_file *file, const void *head, uint64_t *ret_size) __attribute__((warn_unused_result));

#endif
