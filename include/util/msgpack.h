/*
 * util/msgpack.h - reads MessagePack data without copying it. Performs no I/O. Source: the MessagePack specification.
 */
#ifndef UTIL_MSGPACK_H
#define UTIL_MSGPACK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MSGPACK_HEAD_MAX 5

enum msgpack_kind { MSGPACK_INVALID, MSGPACK_NIL, MSGPACK_INTEGER, MSGPACK_BYTES, MSGPACK_ARRAY, MSGPACK_MAP, MSGPACK_OTHER };

/* This struct describes the header of a value. Strings have the kind MSGPACK_BYTES. */
struct msgpack_head {
	enum msgpack_kind kind;
	size_t size;       /* The size of the header itself, in bytes. */
	uint64_t payload;  /* The number of payload bytes after the header. */
	uint64_t children; /* The number of nested values. A map has two (key and value) for each member. */
};

/*
 * This struct is a borrowed range of bytes. When it represents a value, the value starts at the first byte. An empty
 * range represents an absent value.
 */
struct msgpack {
	const unsigned char *data;
	size_t length;
};

/* Decodes the header of a value. Returns false if the header is truncated. */
bool msgpack_read_head(struct msgpack value, struct msgpack_head *ret_head);

/* Returns the size of the value in bytes, including its children, or 0 if the value is incomplete or invalid. */
size_t msgpack_size(struct msgpack value);

/* Returns true if the value is neither absent nor nil. */
bool msgpack_is_set(struct msgpack value);

/*
 * These functions return a member of a map or an item of an array. The result is an absent value if there is no such
 * member or item.
 */
struct msgpack msgpack_member(struct msgpack map, const char *name);
struct msgpack msgpack_item(struct msgpack array, size_t index);

/* Returns the content of a string or binary value, or an empty range for other values. */
struct msgpack msgpack_bytes(struct msgpack value);
bool msgpack_is_text(struct msgpack value, const char *text);
/* Returns the content of a string or binary value as a new string, up to the first NUL. Returns "" for other values. */
char *msgpack_text(struct msgpack value) __attribute__((warn_unused_result));

/* Returns the integer in `value`, or 0 if `value` is not an integer. The result is wrong for a negative integer. */
uint64_t msgpack_unsigned(struct msgpack value);

#endif
