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
	SAVING_DIVISOR = 16, /* Compression must save this fraction of a chunk. */
	PAUSE_MAX = 32,      /* The maximum number of chunks that are stored without an attempt to compress them. */
};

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
	z_stream zlib;
	unsigned pause;      /* The number of chunks to store after the next chunk that does not shrink. */
	unsigned pause_left; /* The number of chunks to store before the next attempt. */
	size_t filled;
	unsigned char chunk[CHUNK_BYTES];
	unsigned char compressed[CHUNK_BYTES];
};

struct gzip_file *gzip_file_new(int fd, size_t head_size)
{
	struct gzip_file *file = xcalloc(1, sizeof(*file));

	assert(head_size <= STORED_MAX);
	file->fd = fd;
	file->head_size = head_size;
	file->end.offset = sizeof(gzip_header) + STORED_HEAD_BYTES + head_size;
	file->mark = file->end;
	/* A negative window size selects raw deflate. This call fails only if memory is exhausted. */
	if (deflateInit2(&file->zlib, Z_BEST_SPEED, Z_DEFLATED, -MAX_WBITS, DEFLATE_MEMORY, Z_DEFAULT_STRATEGY) != Z_OK)
		abort();
	return file;
}

void gzip_file_free(struct gzip_file *file)
{
	if (!file)
		return;
	deflateEnd(&file->zlib);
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

/* Returns the size of the compressed chunk, or 0 if compression does not save enough. */
static size_t deflate_chunk(struct gzip_file *file)
{
	const size_t room = file->filled - file->filled / SAVING_DIVISOR;
	z_stream *zlib = &file->zlib;

	deflateReset(zlib);
	zlib->next_in = file->chunk;
	zlib->avail_in = (uInt)file->filled;
	zlib->next_out = file->compressed;
	zlib->avail_out = (uInt)room;
	if (deflate(zlib, Z_SYNC_FLUSH) != Z_OK || zlib->avail_out == 0)
		return 0;
	return room - zlib->avail_out;
}

/*
 * Works like deflate_chunk, but pauses after each failure, because zlib is slowest on data that does not shrink. The
 * pause doubles, so it is never longer than the data that caused it.
 */
static size_t compress_chunk(struct gzip_file *file)
{
	size_t size;

	if (file->pause_left > 0) {
		file->pause_left--;
		return 0;
	}
	size = deflate_chunk(file);
	if (size > 0) {
		file->pause = 0;
		return size;
	}
	file->pause_left = file->pause;
	if (file->pause < PAUSE_MAX)
		file->pause = file->pause ? 2 * file->pause : 1;
	return 0;
}

static int flush_chunk(struct gzip_file *file)
{
	size_t size;
	int status;

	if (file->filled == 0)
		return 0;
	size = compress_chunk(file);
	status = size > 0 ? put(file->fd, &file->end.offset, file->compressed, size) : store_chunk(file);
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
	file->pause = 0;
	file->pause_left = 0;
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
