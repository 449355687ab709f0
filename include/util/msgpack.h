/* util/msgpack.h - reads MessagePack in place. Pure. Source: the MessagePack specification. */
#ifndef UTIL_MSGPACK_H
#define UTIL_MSGPACK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MSGPACK_HEAD_MAX 5

enum msgpack_kind { MSGPACK_INVALID, MSGPACK_NIL, MSGPACK_INTEGER, MSGPACK_BYTES, MSGPACK_ARRAY, MSGPACK_MAP, MSGPACK_OTHER };

/* The beginning of a value. Text counts as bytes. */
struct msgpack_head {
	enum msgpack_kind kind;
	size_t size;       /* of the head itself */
	uint64_t payload;  /* bytes that follow */
	uint64_t children; /* values that follow: a map has a name and a value for each member */
};

/* Borrowed bytes. Where a value is expected, it stands at their beginning; no bytes are an absent value. */
struct msgpack {
	const unsigned char *data;
	size_t length;
};

/* False: the bytes end before the head does. */
bool msgpack_read_head(struct msgpack value, struct msgpack_head *ret_head);

/* Whether it is neither absent nor nil. */
bool msgpack_is_set(struct msgpack value);

/* Absent if there is no such member or item. */
struct msgpack msgpack_member(struct msgpack map, const char *name);
struct msgpack msgpack_item(struct msgpack array, size_t index);

/* The content of text or bytes; empty for other values. */
struct msgpack msgpack_bytes(struct msgpack value);
bool msgpack_is_text(struct msgpack value, const char *text);
char *msgpack_text(struct msgpack value) __attribute__((warn_unused_result)); /* a new string, up to the first NUL */

/* Of an integer that is not negative; 0 for other kinds. */
uint64_t msgpack_unsigned(struct msgpack value);

#endif
