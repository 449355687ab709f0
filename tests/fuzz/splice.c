/*
 * The input is the state.bin of a snapshot, or its meta.json if the input starts with "{". The reader must accept
 * exactly the snapshots that consist of whole records, in chunks of any size. The splice of an accepted snapshot must
 * have all records other than access records, followed by the new ones.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include "support/archive.h"
#include "tasks/backup/snapshot/splice.h"
#include "tasks/backup/snapshot/state_bin.h"
#include "util/file.h"
#include "util/gzip.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Building and verifying an archive is slow, so only one input in this many gets that far. All stored inputs do. */
enum { SAMPLE = 32 };

static const char good_meta[] = "{\"Index\":1,\"Term\":1}\n";
static const char good_state[] = "\x81\xa9LastIndex\x05\x13\x80";
static const char new_token[] = "\x11\x81\xa8SecretID\xa3new";
static const struct lease_check no_lease;

/* Filters the records in memory, without the streaming reader. Returns false if they are not whole. */
static bool keep_data(const uint8_t *state, size_t size, struct buf *kept)
{
	size_t at = msgpack_size((struct msgpack){ state, size });

	if (at == 0)
		return false;
	archive_append(kept, state, at);
	while (at < size) {
		struct msgpack value = { state + at + 1, size - at - 1 };

		value.length = msgpack_size(value);
		if (value.length == 0)
			return false;
		if (!splice_is_access(state[at], value))
			archive_append(kept, state + at, 1 + value.length);
		at += 1 + value.length;
	}
	return true;
}

static int collect(void *out, const void *data, size_t length, struct err *err)
{
	(void)err;
	return buf_add(out, data, length);
}

static void check_reader(const uint8_t *state, size_t size, bool is_whole, const struct buf *wanted)
{
	_cleanup_(state_bin_release) struct state_bin reader = STATE_BIN_INIT;
	_cleanup_buf_ struct buf copy = BUF_INIT(ARCHIVE_MAX);
	_cleanup_err_ struct err err = ERR_INIT;
	const size_t step = size % 23 + 1;

	reader.filter = (struct snapshot_filter){ splice_may_be_access, splice_is_access, collect, &copy };
	for (size_t at = 0; at < size; at += step)
		if (state_bin_feed(&reader, state + at, size - at < step ? size - at : step, &err) < 0)
			abort();
	if (state_bin_is_whole(&reader) != is_whole)
		abort();
	if (is_whole && (copy.len != wanted->len || memcmp(buf_text(&copy), buf_text(wanted), copy.len) != 0))
		abort();
}

static void expect_state(int fd, size_t size, const struct buf *wanted)
{
	_cleanup_free_ char *packed = xmalloc(size);
	_cleanup_buf_ struct buf tar = BUF_INIT(ARCHIVE_MAX);

	if (pread(fd, packed, size, 0) != (ssize_t)size || gzip_decompress(packed, size, &tar) < 0)
		abort();
	if (strtoull(tar.data + 124, NULL, 8) != wanted->len)
		abort();
	if (memcmp(tar.data + ARCHIVE_BLOCK, wanted->data, wanted->len) != 0)
		abort();
}

/* splice_finish verifies the archive, so both steps must succeed. */
static void check_splice(const struct snapshot_file *source, struct buf *wanted)
{
	_cleanup_buf_ struct buf records = BUF_TEXT;
	_cleanup_splice_ struct splice *built = NULL;
	_cleanup_err_ struct err err = ERR_INIT;
	uint64_t size;
	int fd;

	if (splice_begin(source, &no_lease, -1, &built, &err) < 0)
		abort();
	buf_adds(&records, new_token);
	archive_append(wanted, records.data, records.len);
	if (splice_finish(built, &records, &no_lease, -1, &fd, &size, &err) < 0)
		abort();
	expect_state(fd, size, wanted);
}

static void check(const void *meta, size_t meta_size, const void *state, size_t state_size, bool is_sampled)
{
	_cleanup_(snapshot_file_release) struct snapshot_file source = SNAPSHOT_FILE_INIT;
	_cleanup_buf_ struct buf packed = BUF_INIT(ARCHIVE_MAX), wanted = BUF_INIT(ARCHIVE_MAX);
	_cleanup_err_ struct err err = ERR_INIT;
	const bool is_whole = keep_data(state, state_size, &wanted);
	FILE *file;

	check_reader(state, state_size, is_whole, &wanted);
	if (!is_whole || !is_sampled)
		return;
	file = tmpfile();
	archive_pack(&packed, meta, meta_size, state, state_size, 0);
	if (!file || file_write_all(fileno(file), packed.data, packed.len) < 0)
		abort();
	source.shown = xstrdup("the input");
	source.fd = dup(fileno(file));
	fclose(file);
	if (snapshot_file_verify(&source, true, -1, &err) == 0)
		check_splice(&source, &wanted);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const bool is_sampled = crc32(0, data, (uInt)size) % SAMPLE == 0;

	if (size > 0 && data[0] == '{')
		check(data, size, good_state, strlen(good_state), is_sampled);
	else
		check(good_meta, strlen(good_meta), data, size, is_sampled);
	return 0;
}
