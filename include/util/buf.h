/*
 * util/buf.h - provides a growable byte buffer with an explicit maximum size.
 *
 * `data` is either NULL or terminated by a NUL that is not counted in `len`. The content may also contain NUL bytes.
 * Use this buffer for all external data. An append that would exceed `max` fails and changes nothing, so that a remote
 * peer cannot control how much memory the plugin uses.
 *
 * For text that the plugin generates, use BUF_TEXT and buf_addf. Exceeding BUF_TEXT_MAX is a programming error, which
 * triggers an assertion.
 */
#ifndef UTIL_BUF_H
#define UTIL_BUF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* This is the maximum size of text that the plugin generates, such as screens, manifests and requests. */
#define BUF_TEXT_MAX ((size_t)64 * 1024 * 1024)

struct buf {
	char *data; /* NULL if nothing has been added yet. */
	size_t len;
	size_t capacity;
	size_t max;  /* The upper limit for len. */
	bool secret; /* If true, the memory is wiped when it is reallocated or released. */
};

#define BUF_INIT(maximum) { .max = (maximum) }
#define BUF_TEXT { .max = BUF_TEXT_MAX }

/* Appends all bytes, or none and returns -1 if they would exceed max. */
int buf_add(struct buf *buf, const void *bytes, size_t count) __attribute__((warn_unused_result));

/* These functions append text that the plugin generated. They assert that the text fits. */
void buf_adds(struct buf *buf, const char *text);
void buf_addn(struct buf *buf, const char *text, size_t length);
void buf_addc(struct buf *buf, char character);
void buf_addf(struct buf *buf, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Appends text as one URL component: everything except ALPHA DIGIT - . _ ~ is percent-encoded. */
void buf_add_url(struct buf *buf, const char *text);

/* Appends "?name=value" to a URL, or "&name=value" if the URL already has a query. Does nothing if value is NULL. */
void buf_add_query(struct buf *url, const char *name, const char *value);

/* Appends a code point, at most U+10FFFF, as UTF-8. */
void buf_add_utf8(struct buf *buf, uint32_t point);

/* Empties the buffer, but keeps its memory allocated. */
void buf_clear(struct buf *buf);

/* Shortens the content to length bytes, which must not exceed its current length. Wipes the rest if it is secret. */
void buf_truncate(struct buf *buf, size_t length);

/* Returns the content as a string, which may be "". The string is valid until the buffer is next modified. */
const char *buf_text(const struct buf *buf);

/* Returns the content as a new string (never NULL), and empties buf. */
char *buf_detach(struct buf *buf) __attribute__((warn_unused_result));

void buf_release(struct buf *buf);

#define _cleanup_buf_ __attribute__((cleanup(buf_release)))

#endif
