#include "util/msgpack.h"

#include <string.h>

#include "util/mem.h"

/*
 * Each row describes the formats whose first byte is in the range from `first` to `last`. `length_bytes` and `fixed`
 * are the sizes for the format `first`. The sizes double for each subsequent format in the range. For example, the
 * formats 0xcc, 0xcd, 0xce and 0xcf are integers of 1, 2, 4 and 8 bytes.
 */
static const struct format {
	enum msgpack_kind kind;
	unsigned char first, last;
	unsigned char mask;         /* The bits of the first byte that contain the length. */
	unsigned char length_bytes; /* The size of the length field after the first byte. */
	unsigned char fixed;        /* The size of a fixed-length payload. */
	unsigned char type_bytes;   /* The size of an extension's type field. */
} formats[] = {
	{ MSGPACK_BYTES, 0xa0, 0xbf, .mask = 0x1f },
	{ MSGPACK_INTEGER, 0x00, 0x7f, .fixed = 0 },
	{ MSGPACK_MAP, 0x80, 0x8f, .mask = 0x0f },
	{ MSGPACK_ARRAY, 0x90, 0x9f, .mask = 0x0f },
	{ MSGPACK_NIL, 0xc0, 0xc0, .fixed = 0 },
	{ MSGPACK_OTHER, 0xc2, 0xc3, .fixed = 0 }, /* false, true */
	{ MSGPACK_BYTES, 0xc4, 0xc6, .length_bytes = 1 },
	{ MSGPACK_OTHER, 0xc7, 0xc9, .length_bytes = 1, .type_bytes = 1 },
	{ MSGPACK_OTHER, 0xca, 0xcb, .fixed = 4 }, /* floats */
	{ MSGPACK_INTEGER, 0xcc, 0xcf, .fixed = 1 },
	{ MSGPACK_INTEGER, 0xd0, 0xd3, .fixed = 1 },
	{ MSGPACK_OTHER, 0xd4, 0xd8, .fixed = 1, .type_bytes = 1 },
	{ MSGPACK_BYTES, 0xd9, 0xdb, .length_bytes = 1 },
	{ MSGPACK_ARRAY, 0xdc, 0xdd, .length_bytes = 2 },
	{ MSGPACK_MAP, 0xde, 0xdf, .length_bytes = 2 },
	{ MSGPACK_OTHER, 0xe0, 0xff, .fixed = 0 }, /* negative fixint */
	{ MSGPACK_INVALID, 0x00, 0xff, .fixed = 0 },
};

static uint64_t big_endian(const unsigned char *data, size_t length)
{
	uint64_t number = 0;

	for (size_t i = 0; i < length; i++)
		number = number << 8 | data[i];
	return number;
}

bool msgpack_read_head(struct msgpack value, struct msgpack_head *ret_head)
{
	const struct format *format = formats;
	struct msgpack_head head = { .size = 1 };
	uint64_t length;

	if (value.length == 0)
		return false;
	while (*value.data < format->first || *value.data > format->last)
		format++;
	length = *value.data & format->mask;
	if (format->fixed)
		length = (uint64_t)format->fixed << (*value.data - format->first);
	if (format->length_bytes) {
		head.size += (size_t)format->length_bytes << (*value.data - format->first);
		if (head.size > value.length)
			return false;
		length = big_endian(value.data + 1, head.size - 1);
	}
	head.kind = format->kind;
	if (head.kind == MSGPACK_MAP || head.kind == MSGPACK_ARRAY)
		head.children = head.kind == MSGPACK_MAP ? 2 * length : length;
	else
		head.payload = length + format->type_bytes;
	*ret_head = head;
	return true;
}

/*
 * Returns the next header, and advances `rest` past the header and its payload. If either is invalid or truncated, the
 * result has the kind MSGPACK_INVALID, and `rest` is emptied.
 */
static struct msgpack_head take_head(struct msgpack *rest)
{
	struct msgpack_head head = { 0 };

	if (!msgpack_read_head(*rest, &head) || head.kind == MSGPACK_INVALID ||
	    head.payload > rest->length - head.size) {
		rest->length = 0;
		return (struct msgpack_head){ 0 };
	}
	rest->data += head.size + head.payload;
	rest->length -= head.size + (size_t)head.payload;
	return head;
}

static struct msgpack skip(struct msgpack rest, uint64_t values)
{
	for (; values > 0 && rest.length > 0; values--)
		values += take_head(&rest).children;
	return rest;
}

size_t msgpack_size(struct msgpack value)
{
	struct msgpack rest = value;

	for (uint64_t values = 1; values > 0; values--) {
		const struct msgpack_head head = take_head(&rest);

		if (head.kind == MSGPACK_INVALID)
			return 0;
		values += head.children;
	}
	return value.length - rest.length;
}

bool msgpack_is_set(struct msgpack value)
{
	return take_head(&value).kind > MSGPACK_NIL;
}

struct msgpack msgpack_member(struct msgpack map, const char *name)
{
	const struct msgpack_head head = take_head(&map);

	for (uint64_t i = 0; head.kind == MSGPACK_MAP && i < head.children && map.length > 0; i += 2) {
		if (msgpack_is_text(map, name))
			return skip(map, 1);
		map = skip(map, 2);
	}
	return (struct msgpack){ 0 };
}

struct msgpack msgpack_item(struct msgpack array, size_t index)
{
	const struct msgpack_head head = take_head(&array);

	return head.kind == MSGPACK_ARRAY && index < head.children ? skip(array, index) : (struct msgpack){ 0 };
}

struct msgpack msgpack_bytes(struct msgpack value)
{
	const struct msgpack_head head = take_head(&value);

	if (head.kind != MSGPACK_BYTES)
		return (struct msgpack){ (const unsigned char *)"", 0 };
	return (struct msgpack){ value.data - head.payload, (size_t)head.payload };
}

bool msgpack_is_text(struct msgpack value, const char *text)
{
	const struct msgpack bytes = msgpack_bytes(value);

	return bytes.length == strlen(text) && memcmp(bytes.data, text, bytes.length) == 0;
}

char *msgpack_text(struct msgpack value)
{
	const struct msgpack bytes = msgpack_bytes(value);

	return xstrndup((const char *)bytes.data, bytes.length);
}

uint64_t msgpack_unsigned(struct msgpack value)
{
	const struct msgpack_head head = take_head(&value);
	const size_t length = head.payload > 0 ? (size_t)head.payload : 1;

	return head.kind == MSGPACK_INTEGER ? big_endian(value.data - length, length) : 0;
}
