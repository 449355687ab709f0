/*
 * buf_consume.h - for tests that read a protocol from the front of a buffer.
 */
#ifndef SUPPORT_BUF_CONSUME_H
#define SUPPORT_BUF_CONSUME_H

#include <assert.h>
#include <string.h>

#include "util/buf.h"

/* Removes count bytes from the front; count <= len (asserted). */
static inline void buf_consume(struct buf *buf, size_t count)
{
	assert(count <= buf->len);
	if (!buf->data)
		return;
	memmove(buf->data, buf->data + count, buf->len - count + 1);
	buf->len -= count;
}

#endif
