#include "util/json_stream.h"

#include <string.h>

/*
 * These constants give the number of brackets that are already open when an item, a member or a part begins. An item is
 * an object in the top-level array, and a member is one of its fields. A part is an object in a member's array (see
 * util/json_stream.h). In [{"a":[{"b":1}]}], the outer object is an item, "a" is a member, and {"b":1} is a part.
 */
enum { DEPTH_OF_ITEM = 1, DEPTH_OF_MEMBER = 2, DEPTH_OF_PART = 3 };

static int fail_malformed(struct err *err)
{
	return err_set(err, ERR_PROTOCOL, "the response is not a complete JSON list of objects");
}

static int add(struct buf *text, char byte, struct err *err)
{
	return buf_add(text, &byte, 1) < 0
	           ? err_set(err, ERR_TOO_LARGE, "a list item in the JSON response exceeds the limit of %zu bytes",
	                     text->max)
	           : 0;
}

static int give(const struct json_stream *stream, struct buf *text, json_stream_fn *take, struct err *err)
{
	_cleanup_json_secret_ cJSON *json = json_parse_or_null(buf_text(text), text->len);

	buf_clear(text);
	return json ? take(stream->context, json, err) : fail_malformed(err);
}

static int take_between_items(struct json_stream *stream, char byte, struct err *err)
{
	if (byte && strchr(stream->depth == 0 ? " \t\r\n" : " \t\r\n,", byte))
		return 0;
	if (stream->has_ended || byte != (stream->depth == 0 ? '[' : ']'))
		return fail_malformed(err);
	stream->has_ended = byte == ']';
	stream->depth = stream->has_ended ? 0 : DEPTH_OF_ITEM;
	return 0;
}

static int take_byte(struct json_stream *stream, char byte, struct err *err)
{
	const bool begins_part = !stream->in_string && byte == '{' && stream->depth == DEPTH_OF_PART &&
	                         stream->member_is_array && stream->take_part;

	if (stream->depth == 0 || (stream->depth == DEPTH_OF_ITEM && byte != '{'))
		return take_between_items(stream, byte, err);
	if (add(begins_part || stream->part.len > 0 ? &stream->part : &stream->item, byte, err) < 0)
		return -1;
	if (stream->in_string) {
		stream->in_string = stream->escaped || byte != '"';
		stream->escaped = !stream->escaped && byte == '\\';
		return 0;
	}
	stream->in_string = byte == '"';
	if ((byte == '{' || byte == '[') && stream->depth++ == DEPTH_OF_MEMBER)
		stream->member_is_array = byte == '[';
	if (byte != '}' && byte != ']')
		return 0;
	if (--stream->depth == DEPTH_OF_PART && stream->part.len > 0 && stream->take_part)
		return add(&stream->item, '0', err) < 0 ? -1 : give(stream, &stream->part, stream->take_part, err);
	return stream->depth == DEPTH_OF_ITEM ? give(stream, &stream->item, stream->take_item, err) : 0;
}

int json_stream_feed(void *context, const void *data, size_t length, struct err *err)
{
	const char *bytes = data;

	for (size_t i = 0; i < length; i++)
		if (take_byte(context, bytes[i], err) < 0)
			return -1;
	return 0;
}

int json_stream_finish(const struct json_stream *stream, struct err *err)
{
	return stream->has_ended ? 0 : fail_malformed(err);
}

void json_stream_release(struct json_stream *stream)
{
	buf_release(&stream->item);
	buf_release(&stream->part);
}
