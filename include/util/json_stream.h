/*
 * util/json_stream.h - parses a long JSON array of objects incrementally, one object at a time. Performs no I/O.
 *
 * An item of the array may itself be large. Therefore, if a member of the item is an array of objects, each of those
 * objects is delivered separately as a "part", before the item. In the item, each part is replaced with 0. The text and
 * the parsed values are wiped after use, because they may be secret.
 */
#ifndef UTIL_JSON_STREAM_H
#define UTIL_JSON_STREAM_H

#include "util/buf.h"
#include "util/json.h"

/* This is the maximum size in bytes of an item or a part (see above). An item's parts do not count toward its size. */
#define JSON_STREAM_ITEM_MAX ((size_t)4 * 1024 * 1024)

/* Receives a parsed item or part (see the top of this file). `json` is borrowed. Returning -1 aborts the stream. */
typedef int json_stream_fn(void *context, const cJSON *json, struct err *err);

struct json_stream {
	json_stream_fn *take_item;
	json_stream_fn *take_part; /* If NULL, items are not split into parts. */
	void *context;

	/* The following fields are private. */
	struct buf item, part;
	size_t depth;
	bool in_string, escaped, member_is_array, has_ended;
};

#define JSON_STREAM(...)                                                                                               \
	{ .item = { .max = JSON_STREAM_ITEM_MAX, .secret = true },                                                     \
	  .part = { .max = JSON_STREAM_ITEM_MAX, .secret = true }, __VA_ARGS__ }

/*
 * Parses the next chunk of the JSON text. `context` is the struct json_stream, so that this function can be used as a
 * kube_sink callback. Error messages never quote the text, which may be secret.
 */
int json_stream_feed(void *context, const void *data, size_t length, struct err *err) __attribute__((warn_unused_result));

/* Fails with ERR_PROTOCOL unless the whole array has been received. */
int json_stream_finish(const struct json_stream *stream, struct err *err) __attribute__((warn_unused_result));
void json_stream_release(struct json_stream *stream);

#endif
