/*
 * util/buf.h - a growing byte buffer with a named maximum.
 *
 * data is NULL or ends with a NUL that len does not count; bytes may contain NULs. Use it for all bytes from outside:
 * adding past max fails and changes nothing, so that no peer decides how much memory we use.
 *
 * Our own texts use BUF_TEXT and buf_addf. Text past BUF_TEXT_MAX is a programming error (asserted).
 */
#ifndef UTIL_BUF_H
#define UTIL_BUF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Maximum size of our own texts (screens, manifests, requests). */
#define BUF_TEXT_MAX ((size_t)64 * 1024 * 1024)

struct buf {
	char *data; /* NULL: nothing was added yet */
	size_t len;
	size_t capacity;
	size_t max;  /* maximum of len */
	bool secret; /* the content is wiped when it is moved or released */
};

#define BUF_INIT(maximum) { .max = (maximum) }
#define BUF_TEXT { .max = BUF_TEXT_MAX }

/* Appends all bytes, or none and returns -1 if they would exceed max. */
int buf_add(struct buf *buf, const void *bytes, size_t count) __attribute__((warn_unused_result));

/* Appends our own text; asserts that it fits. */
void buf_adds(struct buf *buf, const char *text);
void buf_addn(struct buf *buf, const char *text, size_t length);
void buf_addc(struct buf *buf, char character);
void buf_addf(struct buf *buf, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Appends text as one URL component: everything except ALPHA DIGIT - . _ ~ is percent-encoded. */
void buf_add_url(struct buf *buf, const char *text);

/* Appends "?name=value" to a URL, or "&name=value" if it has a query; nothing if value is NULL. */
void buf_add_query(struct buf *url, const char *name, const char *value);

/* Appends a code point, at most U+10FFFF, as UTF-8. */
void buf_add_utf8(struct buf *buf, uint32_t point);

/* Empties it and keeps the memory. */
void buf_clear(struct buf *buf);

/* The content as a string, maybe "". Borrowed until the next change. */
const char *buf_text(const struct buf *buf);

/* Returns the content as a new string (never NULL), and empties buf. */
char *buf_detach(struct buf *buf) __attribute__((warn_unused_result));

void buf_release(struct buf *buf);

#define _cleanup_buf_ __attribute__((cleanup(buf_release)))

#endif
