/*
 * util/base64.h - encodes and decodes base64 (RFC 4648, section 4), as Kubernetes uses it in Secrets, kubeconfig data
 * and patches. Performs no I/O.
 */
#ifndef UTIL_BASE64_H
#define UTIL_BASE64_H

#include <stddef.h>

#include "util/buf.h"
#include "util/err.h"

/*
 * Decodes the text and appends the bytes to `out`. The text must use the standard alphabet with padding. Line breaks
 * are ignored. Invalid text fails with ERR_INVALID and Go's message "illegal base64 data at input byte N". Fails with
 * ERR_TOO_LARGE if the result exceeds out->max.
 */
int base64_decode(const char *text, struct buf *out, struct err *err) __attribute__((warn_unused_result, nonnull));

/* Returns the encoded bytes as a new string. Free it with free_secret if the bytes are secret. */
char *base64_encode(const void *bytes, size_t count) __attribute__((warn_unused_result));

#endif
