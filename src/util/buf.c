#include "util/buf.h"

#include <assert.h>
#include <string.h>

#include "util/mem.h"

#define FIRST_CAPACITY ((size_t)256)

/*
 * Ensures capacity for `need` bytes plus the terminating NUL. `need` is at most buf->max, so doubling cannot overflow.
 */
static void grow(struct buf *buf, size_t need)
{
	size_t capacity = buf->capacity ? buf->capacity : FIRST_CAPACITY;
	char *data;

	if (need + 1 <= buf->capacity)
		return;
	while (capacity < need + 1)
		capacity *= 2;
	if (!buf->secret) {
		data = xreallocarray(buf->data, capacity, 1);
	} else {
		data = xmalloc(capacity);
		if (buf->data)
			memcpy(data, buf->data, buf->len + 1);
		mem_wipe(buf->data, buf->capacity);
		free(buf->data);
	}
	buf->data = data;
	buf->capacity = capacity;
}

int buf_add(struct buf *buf, const void *bytes, size_t count)
{
	if (count > buf->max || buf->len > buf->max - count)
		return -1;
	grow(buf, buf->len + count);
	if (count)
		memcpy(buf->data + buf->len, bytes, count);
	buf->len += count;
	buf->data[buf->len] = '\0';
	return 0;
}

void buf_addn(struct buf *buf, const char *text, size_t length)
{
	int status = buf_add(buf, text, length);

	assert(status == 0);
	(void)status;
}

void buf_adds(struct buf *buf, const char *text)
{
	buf_addn(buf, text, strlen(text));
}

void buf_addc(struct buf *buf, char character)
{
	buf_addn(buf, &character, 1);
}

void buf_addf(struct buf *buf, const char *format, ...)
{
	char *text = FORMAT_ARGUMENTS(format);

	buf_adds(buf, text);
	if (buf->secret)
		mem_wipe(text, strlen(text));
	free(text);
}

static bool is_unreserved(unsigned char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
	       c == '_' || c == '~';
}

void buf_add_url(struct buf *buf, const char *text)
{
	for (; *text; text++) {
		unsigned char c = (unsigned char)*text;

		if (is_unreserved(c))
			buf_addc(buf, *text);
		else
			buf_addf(buf, "%%%02X", c);
	}
}

void buf_add_query(struct buf *url, const char *name, const char *value)
{
	if (!value)
		return;
	buf_addf(url, "%c%s=", strchr(buf_text(url), '?') ? '&' : '?', name);
	buf_add_url(url, value);
}

void buf_add_utf8(struct buf *buf, uint32_t point)
{
	if (point < 0x80) {
		buf_addc(buf, (char)point);
		return;
	}
	if (point < 0x800) {
		buf_addc(buf, (char)(0xc0 | point >> 6));
	} else {
		if (point >= 0x10000)
			buf_addc(buf, (char)(0xf0 | point >> 18));
		buf_addc(buf, (char)(point >= 0x10000 ? 0x80 | (point >> 12 & 0x3f) : 0xe0 | point >> 12));
		buf_addc(buf, (char)(0x80 | (point >> 6 & 0x3f)));
	}
	buf_addc(buf, (char)(0x80 | (point & 0x3f)));
}

void buf_truncate(struct buf *buf, size_t length)
{
	assert(length <= buf->len);
	if (length == buf->len)
		return;
	if (buf->secret)
		mem_wipe(buf->data + length, buf->len - length);
	buf->len = length;
	buf->data[length] = '\0';
}

void buf_clear(struct buf *buf)
{
	if (buf->secret)
		mem_wipe(buf->data, buf->capacity);
	buf->len = 0;
	if (buf->data)
		buf->data[0] = '\0';
}

const char *buf_text(const struct buf *buf)
{
	return buf->data ? buf->data : "";
}

char *buf_detach(struct buf *buf)
{
	char *data = buf->data ? buf->data : xstrdup("");

	buf->data = NULL;
	buf->len = 0;
	buf->capacity = 0;
	return data;
}

void buf_release(struct buf *buf)
{
	if (buf->secret)
		mem_wipe(buf->data, buf->capacity);
	free(buf->data);
	buf->data = NULL;
	buf->len = 0;
	buf->capacity = 0;
}
