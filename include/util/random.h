/* util/random.h - generates random strings for keys and tokens. */
#ifndef UTIL_RANDOM_H
#define UTIL_RANDOM_H

#include <stddef.h>

#include "util/err.h"

#define RANDOM_BYTES_MAX ((size_t)64)

/* Sets *ret_text to `count` random bytes, encoded in base64. Free the string with free_secret. */
int random_base64(size_t count, char **ret_text, struct err *err) __attribute__((warn_unused_result));

/* Sets *ret_text to a random UUID (RFC 9562, version 4). Free the string with free_secret. */
int random_uuid(char **ret_text, struct err *err) __attribute__((warn_unused_result));

#endif
