#include "util/gzip_stream.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include <zlib.h>

#include "util/mem.h"

#define BLOCK_BYTES ((size_t)256 * 1024)

enum { RING_BLOCKS = 4 };

/* A gzip stream ends with the CRC-32 and the size of its data, as little-endian 32-bit numbers (RFC 1952). */
enum { TRAILER_BYTES = 8 };

struct block {
	unsigned char *data;
	size_t length;
	size_t dirty; /* the number of bytes to wipe */
};

/* The blocks from `taken` up to `given` belong to the ring's consumer, and all others to its producer. */
struct ring {
	struct block blocks[RING_BLOCKS];
	uint64_t given, taken;
};

enum outcome { RUNNING, ENDED, DAMAGED, EXCESS_DATA };

struct gzip_stream {
	/* Only the caller's thread uses these members. */
	gzip_sink *sink;
	void *context;
	uint64_t bytes_in;
	uint32_t crc, bytes_out;
	unsigned char trailer[TRAILER_BYTES];
	bool has_thread;
	pthread_t thread;

	/* Only the decompressing thread uses these members, until the stream has failed. */
	z_stream zlib;
	bool is_inside_block;

	/* The lock protects the rings' counters and the members after them. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct ring input, output;
	enum outcome outcome;
	bool is_stopping;
};

static struct block *block_at(struct ring *ring, uint64_t position)
{
	return &ring->blocks[position % RING_BLOCKS];
}

static uint64_t queued(const struct ring *ring)
{
	return ring->given - ring->taken;
}

static void set_length(struct block *block, size_t length)
{
	block->length = length;
	block->dirty = length > block->dirty ? length : block->dirty;
}

/* --------------------------------------------------------------------------------------- decompressing */

static bool has_failed(const struct gzip_stream *stream)
{
	return stream->outcome == DAMAGED || stream->outcome == EXCESS_DATA;
}

/* Decompresses until `input` is used up or `output` is full. */
static enum outcome inflate_block(struct gzip_stream *stream, const struct block *input, struct block *output)
{
	z_stream *zlib = &stream->zlib;
	int status;

	if (!stream->is_inside_block) {
		zlib->next_in = input->data;
		zlib->avail_in = (uInt)input->length;
	}
	zlib->next_out = output->data + output->length;
	zlib->avail_out = (uInt)(BLOCK_BYTES - output->length);
	status = inflate(zlib, Z_NO_FLUSH);
	if (status == Z_MEM_ERROR)
		abort();
	set_length(output, BLOCK_BYTES - zlib->avail_out);
	stream->is_inside_block = status == Z_OK && zlib->avail_out == 0;
	if (status == Z_STREAM_END)
		return zlib->avail_in > 0 ? EXCESS_DATA : ENDED;
	/* Z_BUF_ERROR only means that all input was consumed and all output was returned. */
	return status == Z_OK || status == Z_BUF_ERROR ? RUNNING : DAMAGED;
}

/* Moves data from the input ring to the output ring. The caller holds the lock, which is released meanwhile. */
static void decompress(struct gzip_stream *stream)
{
	struct block *input = block_at(&stream->input, stream->input.taken);
	struct block *output = block_at(&stream->output, stream->output.given);
	enum outcome outcome;

	pthread_mutex_unlock(&stream->lock);
	outcome = inflate_block(stream, input, output);
	pthread_mutex_lock(&stream->lock);
	stream->outcome = outcome;
	if (!stream->is_inside_block) {
		input->length = 0;
		stream->input.taken++;
	}
	if (output->length == BLOCK_BYTES || queued(&stream->input) == 0 || outcome != RUNNING) {
		stream->output.given++;
		pthread_cond_signal(&stream->changed);
	}
}

static void *run_thread(void *context)
{
	struct gzip_stream *stream = context;

	pthread_mutex_lock(&stream->lock);
	while (!stream->is_stopping && !has_failed(stream)) {
		if (queued(&stream->input) > 0 && queued(&stream->output) < RING_BLOCKS)
			decompress(stream);
		else
			pthread_cond_wait(&stream->changed, &stream->lock);
	}
	pthread_mutex_unlock(&stream->lock);
	return NULL;
}

/* The thread receives no signals. If it cannot be created, the caller's thread continues to decompress. */
static void start_thread(struct gzip_stream *stream)
{
	sigset_t all, previous;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &previous);
	stream->has_thread = pthread_create(&stream->thread, NULL, run_thread, stream) == 0;
	pthread_sigmask(SIG_SETMASK, &previous, NULL);
}

/* ---------------------------------------------------------------------------------- the caller's thread */

static int fail(const struct gzip_stream *stream, struct err *err)
{
	const char *why = stream->zlib.msg ? stream->zlib.msg : "unreadable";

	if (stream->outcome == EXCESS_DATA)
		return err_set(err, ERR_INVALID, "there is data after the end of the archive");
	if (stream->zlib.total_out == 0 && strstr(why, "header"))
		return err_set(err, ERR_INVALID, "it is not a gzip archive");
	return err_set(err, ERR_INVALID, "the archive is damaged (%s)", why);
}

/* Passes the oldest output block to the sink. The caller holds the lock, which is released meanwhile. */
static int deliver(struct gzip_stream *stream, struct err *err)
{
	struct block *block = block_at(&stream->output, stream->output.taken);
	int status;

	pthread_mutex_unlock(&stream->lock);
	stream->crc = (uint32_t)crc32(stream->crc, block->data, (uInt)block->length);
	stream->bytes_out += (uint32_t)block->length;
	status = stream->sink(stream->context, block->data, block->length, err);
	block->length = 0;
	pthread_mutex_lock(&stream->lock);
	stream->output.taken++;
	pthread_cond_signal(&stream->changed);
	return status;
}

/* Queues the current input block, and delivers output until at most `backlog` input blocks remain. */
static int submit(struct gzip_stream *stream, uint64_t backlog, struct err *err)
{
	int status = 0;

	pthread_mutex_lock(&stream->lock);
	stream->input.given++;
	pthread_cond_signal(&stream->changed);
	while (status == 0) {
		const bool has_output = queued(&stream->output) > 0;

		if (has_failed(stream))
			status = fail(stream, err);
		else if (queued(&stream->input) <= backlog && (backlog > 0 || !has_output))
			break;
		else if (has_output)
			status = deliver(stream, err);
		else if (stream->has_thread)
			pthread_cond_wait(&stream->changed, &stream->lock);
		else
			decompress(stream);
	}
	pthread_mutex_unlock(&stream->lock);
	return status;
}

static void keep_trailer(struct gzip_stream *stream, const unsigned char *data, size_t length)
{
	const size_t count = length < TRAILER_BYTES ? length : TRAILER_BYTES;

	memmove(stream->trailer, stream->trailer + count, TRAILER_BYTES - count);
	memcpy(stream->trailer + TRAILER_BYTES - count, data + length - count, count);
}

int gzip_stream_feed(struct gzip_stream *stream, const void *data, size_t length, struct err *err)
{
	const unsigned char *bytes = data;

	while (length > 0) {
		struct block *block = block_at(&stream->input, stream->input.given);
		const size_t room = BLOCK_BYTES - block->length, count = length < room ? length : room;

		/* The start is decompressed immediately, so that data in another format is rejected without delay. */
		if (!stream->has_thread && stream->bytes_in >= BLOCK_BYTES)
			start_thread(stream);
		memcpy(block->data + block->length, bytes, count);
		set_length(block, block->length + count);
		keep_trailer(stream, bytes, count);
		stream->bytes_in += count;
		bytes += count;
		length -= count;
		if (stream->has_thread && count < room)
			break;
		if (submit(stream, stream->has_thread ? RING_BLOCKS - 1 : 0, err) < 0)
			return -1;
	}
	return 0;
}

static uint32_t little_endian(const unsigned char *bytes)
{
	return bytes[0] | (uint32_t)bytes[1] << 8 | (uint32_t)bytes[2] << 16 | (uint32_t)bytes[3] << 24;
}

int gzip_stream_finish(struct gzip_stream *stream, struct err *err)
{
	if (submit(stream, 0, err) < 0)
		return -1;
	if (stream->outcome != ENDED)
		return err_set(err, ERR_INVALID, "the archive is truncated: it ends after %" PRIu64 " bytes",
		               stream->bytes_in);
	if (little_endian(stream->trailer) != stream->crc || little_endian(stream->trailer + 4) != stream->bytes_out)
		return err_set(err, ERR_INVALID, "the archive is damaged (incorrect data check)");
	return 0;
}

struct gzip_stream *gzip_stream_new(gzip_sink *sink, void *context)
{
	struct gzip_stream *stream = xcalloc(1, sizeof(*stream));

	stream->sink = sink;
	stream->context = context;
	for (size_t i = 0; i < RING_BLOCKS; i++) {
		stream->input.blocks[i].data = xmalloc(BLOCK_BYTES);
		stream->output.blocks[i].data = xmalloc(BLOCK_BYTES);
	}
	/* Adding 16 to the window size selects the gzip format. These calls fail only if memory is exhausted. */
	if (inflateInit2(&stream->zlib, 16 + MAX_WBITS) != Z_OK || pthread_mutex_init(&stream->lock, NULL) != 0 ||
	    pthread_cond_init(&stream->changed, NULL) != 0)
		abort();
	/* Decompression is the slower half of the work, so the caller's thread computes the CRC instead of zlib. */
	inflateValidate(&stream->zlib, 0);
	return stream;
}

static void release_ring(struct ring *ring)
{
	ARRAY_FOR_EACH (block, ring->blocks, RING_BLOCKS) {
		mem_wipe(block->data, block->dirty);
		free(block->data);
	}
}

void gzip_stream_free(struct gzip_stream *stream)
{
	if (!stream)
		return;
	if (stream->has_thread) {
		pthread_mutex_lock(&stream->lock);
		stream->is_stopping = true;
		pthread_cond_signal(&stream->changed);
		pthread_mutex_unlock(&stream->lock);
		pthread_join(stream->thread, NULL);
	}
	pthread_cond_destroy(&stream->changed);
	pthread_mutex_destroy(&stream->lock);
	inflateEnd(&stream->zlib);
	release_ring(&stream->input);
	release_ring(&stream->output);
	free(stream);
}
