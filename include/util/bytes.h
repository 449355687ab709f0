/* util/bytes.h - comparing long texts. Pure. */
#ifndef UTIL_BYTES_H
#define UTIL_BYTES_H

#include <stddef.h>

/* As memcmp, but by words: that of musl, the C library of a release, takes one byte at a time. */
int bytes_compare(const char *left, const char *right, size_t length);

#endif
