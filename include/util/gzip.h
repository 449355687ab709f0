/* util/gzip.h - decompresses gzip data that is in memory. Performs no I/O. */
#ifndef UTIL_GZIP_H
#define UTIL_GZIP_H

#include <stddef.h>

#include "util/buf.h"

/*
 * Decompresses `size` bytes and appends the result to `out`. Returns -1 if the data is damaged or incomplete, or if the
 * result exceeds out->max. After a failure, `out` may contain partial data.
 */
int gzip_decompress(const void *data, size_t size, struct buf *out) __attribute__((warn_unused_result));

#endif
