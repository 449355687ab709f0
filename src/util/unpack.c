#include "util/unpack.h"

#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "libarchive.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/str.h"

#define BUFFER_BYTES ((size_t)128 * 1024)
#define NESTING_MAX  3 /* Enough for a compressed archive of compressed files. */
#define GZIP_MAGIC   "\x1f\x8b"

struct walk {
	const struct libarchive *library;
	const struct unpack_visitor *visitor;
	int fd, interrupt_fd;
	struct err read_error;
	size_t damage_count; /* The number of calls to on_damage. */
};

/* Each layer of a file is a stream that reads the layer around it. */
struct stream {
	struct unpacked file; /* Must be the first member. */
	struct walk *walk;
	struct stream *outer;
	int nesting;
	size_t (*read)(struct stream *stream, char *out, size_t size); /* Returns 0 at the end. */
	char *buffer;
	size_t start, end;
	bool has_ended;
	z_stream *zlib;
	int zlib_status;
	struct archive *archive;
	const void *block; /* The unread rest of libarchive's current block. */
	size_t block_length;
};

static void stream_release(struct stream *stream)
{
	free(stream->buffer);
}

static struct stream stream_inside(struct stream *outer, size_t (*read)(struct stream *, char *, size_t))
{
	struct stream inner = { outer->file, outer->walk, outer, outer->nesting + 1, .read = read };

	inner.file.is_damaged = false;
	return inner;
}

size_t unpack_peek(struct unpacked *file, char **ret_data)
{
	struct stream *stream = (struct stream *)file;

	if (!stream->buffer)
		stream->buffer = xmalloc(BUFFER_BYTES);
	memmove(stream->buffer, stream->buffer + stream->start, stream->end - stream->start);
	stream->end -= stream->start;
	stream->start = 0;
	while (stream->end < BUFFER_BYTES && !stream->has_ended) {
		const size_t count = stream->read(stream, stream->buffer + stream->end, BUFFER_BYTES - stream->end);

		stream->end += count;
		stream->has_ended = count == 0 || file->is_damaged;
	}
	*ret_data = stream->buffer;
	return stream->end;
}

void unpack_consume(struct unpacked *file, size_t length)
{
	((struct stream *)file)->start += length;
}

/* Consumes the next chunk, and returns its length. */
static size_t take_chunk(struct stream *stream, char **ret_data)
{
	const size_t length = unpack_peek(&stream->file, ret_data);

	unpack_consume(&stream->file, length);
	return length;
}

/* -------------------------------------------------------------------------------------------- sources */

static size_t read_descriptor(struct stream *stream, char *out, size_t size)
{
	struct walk *walk = stream->walk;
	size_t count;

	if (file_read_piece(walk->fd, walk->interrupt_fd, stream->file.name, out, size, &count, &walk->read_error) < 0)
		return 0;
	return count;
}

/* Log shippers append one gzip member for each batch. */
static size_t read_gzip(struct stream *stream, char *out, size_t size)
{
	z_stream *zlib = stream->zlib;

	zlib->next_out = (unsigned char *)out;
	zlib->avail_out = (uInt)size;
	while (zlib->avail_out > 0 && !stream->file.is_damaged) {
		if (zlib->avail_in == 0) {
			char *data;

			zlib->avail_in = (uInt)take_chunk(stream->outer, &data);
			zlib->next_in = (unsigned char *)data;
		}
		if (stream->zlib_status == Z_STREAM_END && zlib->avail_in == 0)
			break;
		if (stream->zlib_status == Z_STREAM_END)
			inflateReset(zlib);
		stream->zlib_status = inflate(zlib, Z_NO_FLUSH);
		stream->file.is_damaged = stream->zlib_status != Z_OK && stream->zlib_status != Z_STREAM_END;
	}
	return size - zlib->avail_out;
}

/* archive_read_data would discard the bytes that precede an error. */
static size_t read_entry(struct stream *stream, char *out, size_t size)
{
	while (stream->block_length == 0) {
		la_int64_t offset;
		const int status = stream->walk->library->read_data_block(stream->archive, &stream->block,
		                                                          &stream->block_length, &offset);

		if (status == ARCHIVE_OK)
			continue;
		stream->file.is_damaged = status != ARCHIVE_EOF;
		/* Only a member has a size. Any other entry is complete if the layer around it is. */
		if (stream->walk->library->format(stream->archive) == ARCHIVE_FORMAT_RAW)
			stream->file.is_damaged |= stream->outer->file.is_damaged;
		return 0;
	}
	if (size > stream->block_length)
		size = stream->block_length;
	memcpy(out, stream->block, size);
	stream->block = (const char *)stream->block + size;
	stream->block_length -= size;
	return size;
}

static la_ssize_t feed_libarchive(struct archive *archive, void *stream, const void **ret_data)
{
	char *data;
	const size_t length = take_chunk(stream, &data);

	(void)archive;
	*ret_data = data;
	return (la_ssize_t)length;
}

/* --------------------------------------------------------------------------------------------- layers */

static int visit(struct stream *stream, bool is_plain, struct err *err);

static int visit_gzip(struct stream *outer, struct err *err)
{
	_cleanup_(stream_release) struct stream inner = stream_inside(outer, read_gzip);
	z_stream zlib = { 0 };
	int status;

	if (inflateInit2(&zlib, MAX_WBITS + 16) != Z_OK)
		abort(); /* Out of memory. */
	inner.zlib = &zlib;
	status = visit(&inner, false, err);
	inflateEnd(&zlib);
	return status;
}

/* libarchive presents a file that is no archive as one entry in the format "raw". */
static int visit_entry(struct stream *outer, struct archive *archive, struct archive_entry *entry, size_t number,
                       struct err *err)
{
	const struct libarchive *library = outer->walk->library;
	_cleanup_(stream_release) struct stream inner = stream_inside(outer, read_entry);
	const char *path = library->entry_pathname(entry);
	/* libarchive has no name that it cannot convert to the locale. */
	_cleanup_free_ char *name = path ? str_visible(path, 0) : xasprintf("file-%zu", number);

	inner.archive = archive;
	if (library->format(archive) != ARCHIVE_FORMAT_RAW) {
		inner.file = (struct unpacked){ .name = name, .is_member = true };
		return library->entry_filetype(entry) == AE_IFREG ? visit(&inner, false, err) : 0;
	}
	if (library->filter_code(archive, 0) == ARCHIVE_FILTER_NONE)
		return visit(&inner, true, err);
	inner.file.compression = library->filter_name(archive, 0);
	return visit(&inner, false, err);
}

static int visit_archive(struct stream *stream, struct err *err)
{
	const struct libarchive *library = stream->walk->library;
	struct archive *archive = library->read_new();
	int result, status = 0;
	char *rest;

	if (!archive)
		abort(); /* Out of memory. */
	library->read_support_filter_bzip2(archive);
	library->read_support_filter_xz(archive);
	library->read_support_filter_zstd(archive);
	library->read_support_format_tar(archive);
	library->read_support_format_zip_streamable(archive);
	library->read_support_format_raw(archive);
	library->read_support_format_empty(archive);
	result = library->read_open(archive, stream, NULL, feed_libarchive, NULL);
	for (size_t number = 1; status == 0 && (result == ARCHIVE_OK || result == ARCHIVE_WARN); number++) {
		struct archive_entry *entry;

		result = library->read_next_header(archive, &entry);
		if (result == ARCHIVE_OK || result == ARCHIVE_WARN)
			status = visit_entry(stream, archive, entry, number, err);
	}
	library->read_free(archive);
	/* The checksum of the layer around an archive follows the archive's end. */
	while (status == 0 && result == ARCHIVE_EOF && take_chunk(stream, &rest) > 0)
		continue;
	stream->file.is_damaged |= result != ARCHIVE_EOF;
	return status;
}

static int visit(struct stream *stream, bool is_plain, struct err *err)
{
	struct walk *walk = stream->walk;
	const size_t damage_count = walk->damage_count;
	char *head;
	const size_t length = unpack_peek(&stream->file, &head);
	int status;

	/* A log that logrotate has truncated starts with NUL bytes, which libarchive takes for an empty tar archive. */
	if (is_plain || stream->nesting >= NESTING_MAX || length < strlen(GZIP_MAGIC) || *head == '\0')
		status = walk->visitor->on_file(walk->visitor->context, &stream->file, err);
	else if (memcmp(head, GZIP_MAGIC, strlen(GZIP_MAGIC)) == 0)
		status = visit_gzip(stream, err);
	else
		status = visit_archive(stream, err);
	if (status == 0 && stream->file.is_damaged && walk->damage_count == damage_count) {
		walk->damage_count++;
		walk->visitor->on_damage(walk->visitor->context, stream->file.name);
	}
	return status;
}

int unpack_file(int fd, int interrupt_fd, const char *name, const struct unpack_visitor *visitor, struct err *err)
{
	struct walk walk = { .visitor = visitor, .fd = fd, .interrupt_fd = interrupt_fd };
	_cleanup_free_ char *shown = str_visible(name, 0);
	_cleanup_(stream_release) struct stream stream = { .file.name = shown, .walk = &walk, .read = read_descriptor };
	_cleanup_err_ struct err failure = ERR_INIT;

	if (libarchive_load(&walk.library, err) < 0)
		return -1;
	if (visit(&stream, false, &failure) == 0 || err_is_set(&walk.read_error))
		return err_move(err, &walk.read_error);
	return err_move(err, &failure);
}
