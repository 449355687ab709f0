/*
 * util/json_stream.h - reads a long JSON array of objects while it arrives, one object at a time. Pure.
 *
 * An item may be long, too. So each object in an array that is a member of the item is given first and alone, as a part; the
 * item then has 0 in its place. Text and values are wiped, since they may be secret.
 */
#ifndef UTIL_JSON_STREAM_H
#define UTIL_JSON_STREAM_H

#include "util/buf.h"
#include "util/json.h"

/* Of one item without its parts, and of one part. */
#define JSON_STREAM_ITEM_MAX ((size_t)4 * 1024 * 1024)

/* json is borrowed. -1 ends the stream. */
typedef int json_stream_fn(void *context, const cJSON *json, struct err *err);

struct json_stream {
	json_stream_fn *take_item;
	json_stream_fn *take_part; /* NULL: items stay whole */
	void *context;

	/* internal */
	struct buf item, part;
	size_t depth;
	bool in_string, escaped, member_is_array, has_ended;
};

#define JSON_STREAM(...)                                                                                               \
	{ .item = { .max = JSON_STREAM_ITEM_MAX, .secret = true },                                                     \
	  .part = { .max = JSON_STREAM_ITEM_MAX, .secret = true }, __VA_ARGS__ }

/* A kube_sink, whose context is the stream. No error shows a part of the text. */
int json_stream_feed(void *context, const void *data, size_t length, struct err *err) __attribute__((warn_unused_result));

/* ERR_PROTOCOL unless the whole array has arrived. */
int json_stream_finish(const struct json_stream *stream, struct err *err) __attribute__((warn_unused_result));
void json_stream_release(struct json_stream *stream);

#endif
