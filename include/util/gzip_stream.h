/*
 * util/gzip_stream.h - decompresses and verifies gzip data that arrives in chunks, in about 2 MiB of memory.
 *
 * A long stream is decompressed on a second thread, while the caller's thread processes the output. The sink always
 * runs on the caller's thread, but a chunk's output or error can be delayed until a later call.
 */
#ifndef UTIL_GZIP_STREAM_H
#define UTIL_GZIP_STREAM_H

#include <stddef.h>

#include "util/err.h"

struct gzip_stream;

/* A function of this type receives the decompressed data in order. */
typedef int gzip_sink(void *context, const void *data, size_t length, struct err *err);

struct gzip_stream *gzip_stream_new(gzip_sink *sink, void *context) __attribute__((warn_unused_result));
void gzip_stream_free(struct gzip_stream *stream);

/*
 * gzip_stream_feed adds a chunk. gzip_stream_finish delivers the remaining output, and verifies that the data is
 * complete. Both fail with ERR_INVALID or with the sink's error. After a failure, the stream can only be freed.
 */
int gzip_stream_feed(struct gzip_stream *stream, const void *data, size_t length, struct err *err)
	__attribute__((warn_unused_result));
int gzip_stream_finish(struct gzip_stream *stream, struct err *err) __attribute__((warn_unused_result));

#endif
