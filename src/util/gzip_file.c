/*
 * The data is divided into chunks. Each chunk is compressed independently and ends at a byte boundary, so the deflate
 * stream can be cut after any chunk. See RFC 1951 for deflate, and RFC 1952 for gzip.
 */
#include "util/gzip_file.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#define ZLIB_CONST
#include <zlib.h>

#include "util/file.h"
#include "util/mem.h"

/* A stored block has a byte of flags, the length of its data, the complement of that length, and the data. */
#define STORED_HEAD_BYTES ((size_t)5)
#define STORED_MAX        ((size_t)UINT16_MAX)
#define CHUNK_BYTES       (4 * STORED_MAX)

enum {
	DEFLATE_MEMORY = 8,
	SAVING_DIVISOR = 16, /* A slower method must save this fraction of a chunk. */
	RUN_MAX = 32,        /* The maximum number of chunks for which a method is chosen at once. */
};

/* The methods are ordered by speed. Searching for matches is slowest on data that has none, such as base64 of keys. */
enum method { METHOD_STORE, METHOD_HUFFMAN, METHOD_MATCH };

/* The magic number, the method deflate, no flags, no time, and an unknown operating system. */
static const unsigned char gzip_header[] = { 0x1f, 0x8b, Z_DEFLATED, 0, 0, 0, 0, 0, 0, 0xff };

struct position {
	uint64_t offset; /* The offset in the file. */
	uint64_t length; /* The length of the data between the head and that offset. */
	uint32_t crc;    /* The checksum of that data. */
};

struct gzip_file {
	int fd;
	size_t head_size;
	struct position end, mark;
	z_stream huffman, match;
	enum method method;
	unsigned run, run_left; /* The number of chunks for which the method was chosen, and how many of them remain. */
	size_t filled;
	unsigned char chunk[CHUNK_BYTES];
	unsigned char compressed[CHUNK_BYTES];
};

static void init_zlib(z_stream *zlib, int strategy)
{
	/* A negative window size selects raw deflate. This call fails only if memory is exhausted. */
	if (deflateInit2(zlib, Z_BEST_SPEED, Z_DEFLATED, -MAX_WBITS, DEFLATE_MEMORY, strategy) != Z_OK)
		abort();
}

struct gzip_file *gzip_file_new(int fd, size_t head_size)
{
	struct gzip_file *file = xcalloc(1, sizeof(*file));

	assert(head_size <= STORED_MAX);
	file->fd = fd;
	file->head_size = head_size;
	file->end.offset = sizeof(gzip_header) + STORED_HEAD_BYTES + head_size;
	file->mark = file->end;
	init_zlib(&file->huffman, Z_HUFFMAN_ONLY);
	init_zlib(&file->match, Z_DEFAULT_STRATEGY);
	return file;
}

void gzip_file_free(struct gzip_file *file)
{
	if (!file)
		return;
	deflateEnd(&file->huffman);
	deflateEnd(&file->match);
	mem_wipe(file, sizeof(*file));
	free(file);
}

/* ------------------------------------------------------------------------------------------ blocks */

/* Writes at *offset, and advances it. */
static int put(int fd, uint64_t *offset, const void *bytes, size_t count)
{
	if (lseek(fd, (off_t)*offset, SEEK_SET) < 0)
		return -1;
	*offset += count;
	return file_write_all(fd, bytes, count);
}

static void set_little_endian(unsigned char *bytes, size_t count, uint64_t number)
{
	for (size_t i = 0; i < count; i++)
		bytes[i] = (unsigned char)(number >> (8 * i));
}

static int put_stored_block(int fd, uint64_t *offset, const void *data, size_t length)
{
	unsigned char head[STORED_HEAD_BYTES] = { 0 };

	set_little_endian(head + 1, 2, length);
	set_little_endian(head + 3, 2, ~length);
	if (put(fd, offset, head, sizeof(head)) < 0)
		return -1;
	return put(fd, offset, data, length);
}

/* ------------------------------------------------------------------------------------------ chunks */

static int store_chunk(struct gzip_file *file)
{
	for (size_t at = 0; at < file->filled; at += STORED_MAX) {
		const size_t left = file->filled - at, length = left < STORED_MAX ? left : STORED_MAX;

		if (put_stored_block(file->fd, &file->end.offset, file->chunk + at, length) < 0)
			return -1;
	}
	return 0;
}

/* Fills file->compressed, and returns its length. Returns the length of the chunk if the chunk is to be stored. */
static size_t compress_chunk(struct gzip_file *file, enum method method)
{
	z_stream *zlib = method == METHOD_HUFFMAN ? &file->huffman : &file->match;

	if (method == METHOD_STORE)
		return file->filled;
	deflateReset(zlib);
	zlib->next_in = file->chunk;
	zlib->avail_in = (uInt)file->filled;
	zlib->next_out = file->compressed;
	zlib->avail_out = (uInt)file->filled;
	if (deflate(zlib, Z_SYNC_FLUSH) != Z_OK)
		return file->filled;
	return file->filled - zlib->avail_out;
}

/* Returns the fastest method whose result for the current chunk is close to the smallest result. */
static enum method best_method(struct gzip_file *file)
{
	const size_t acceptable = compress_chunk(file, METHOD_MATCH) + file->filled / SAVING_DIVISOR;

	if (file->filled <= acceptable)
		return METHOD_STORE;
	if (compress_chunk(file, METHOD_HUFFMAN) <= acceptable)
		return METHOD_HUFFMAN;
	return METHOD_MATCH;
}

/* A run doubles while the choice stays the same, so a wrong method is never used for much longer than it was right. */
static void begin_run(struct gzip_file *file)
{
	const enum method method = best_method(file);

	if (method != file->method || file->run == 0)
		file->run = 1;
	else if (file->run < RUN_MAX)
		file->run *= 2;
	file->method = method;
	file->run_left = file->run;
}

static int flush_chunk(struct gzip_file *file)
{
	size_t size;
	int status;

	if (file->filled == 0)
		return 0;
	if (file->run_left == 0)
		begin_run(file);
	file->run_left--;
	size = compress_chunk(file, file->method);
	status = size < file->filled ? put(file->fd, &file->end.offset, file->compressed, size) : store_chunk(file);
	file->end.crc = (uint32_t)crc32(file->end.crc, file->chunk, (uInt)file->filled);
	file->end.length += file->filled;
	file->filled = 0;
	return status;
}

int gzip_file_write(struct gzip_file *file, const void *data, size_t length)
{
	const unsigned char *bytes = data;

	while (length > 0) {
		const size_t room = CHUNK_BYTES - file->filled, count = length < room ? length : room;

		memcpy(file->chunk + file->filled, bytes, count);
		file->filled += count;
		bytes += count;
		length -= count;
		if (file->filled == CHUNK_BYTES && flush_chunk(file) < 0)
			return -1;
	}
	return 0;
}

/* ------------------------------------------------------------------------------- the start and end */

int gzip_file_mark(struct gzip_file *file)
{
	if (flush_chunk(file) < 0)
		return -1;
	file->mark = file->end;
	return 0;
}

void gzip_file_rewind(struct gzip_file *file)
{
	file->end = file->mark;
	file->filled = 0;
	file->run = 0;
	file->run_left = 0;
}

static int put_head(const struct gzip_file *file, const void *head)
{
	uint64_t offset = 0;

	if (put(file->fd, &offset, gzip_header, sizeof(gzip_header)) < 0)
		return -1;
	return put_stored_block(file->fd, &offset, head, file->head_size);
}

/* Writes an empty stored block that is flagged as the last, and then the checksum and length of all data. */
static int put_trailer(struct gzip_file *file, const void *head)
{
	const uLong head_crc = crc32(0, head, (uInt)file->head_size);
	unsigned char trailer[STORED_HEAD_BYTES + 8] = { 1, 0, 0, 0xff, 0xff };

	set_little_endian(trailer + STORED_HEAD_BYTES, 4,
	                  crc32_combine(head_crc, file->end.crc, (z_off_t)file->end.length));
	set_little_endian(trailer + STORED_HEAD_BYTES + 4, 4, file->head_size + file->end.length);
	return put(file->fd, &file->end.offset, trailer, sizeof(trailer));
}

int gzip_file_finish(struct gzip_file *file, const void *head, uint64_t *ret_size)
{
	if (flush_chunk(file) < 0 || put_trailer(file, head) < 0 || put_head(file, head) < 0)
		return -1;
	if (ftruncate(file->fd, (off_t)file->end.offset) < 0)
		return -1;
	*ret_size = file->end.offset;
	return 0;
}
