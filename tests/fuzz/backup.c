/*
 * An archive of Consul's, in pieces. The first byte says how big they are (low bits) and what the rest is: bytes as
 * they come, a tar archive (packed, its checksums made right), or one file of an archive that is right otherwise:
 * meta.json; or SHA256SUMS and state.bin.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "support/archive.h"
#include "tasks/backup/restore/keys.h"
#include "tasks/top/raft_files.h"
#include "tasks/top/space.h"
#include "tasks/top/writes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char good_meta[] = "{\"Index\":1,\"Term\":1}\n";

static void check(const char *bytes, size_t length, size_t step)
{
	struct snapshot_info info = { 0 };
	struct err err = ERR_INIT;
	struct snapshot_services services = { 0 };
	struct saved_keys keys = { 0 };
	const struct snapshot_visitor visitor = { .kind = SNAPSHOT_KEYS, .visit = keys_collect, .context = &keys };
	struct snapshot_check *archive =
	    snapshot_check_new((struct snapshot_check_options){ .visitor = visitor, .services = &services });
	int status = 0;

	strv_add(&keys.prefixes, "");
	for (size_t at = 0; status == 0 && at < length; at += step)
		status = snapshot_check_feed(archive, bytes + at, length - at < step ? length - at : step, &err);
	if (status == 0)
		status = snapshot_check_finish(archive, &info, &err);
	if (err_is_set(&err) != (status < 0) || (status == 0 && info.bytes != length))
		abort();
	err_release(&err);
	snapshot_check_free(archive);
	keys_release(&keys);
	strv_release(&services.of_agents);
	strv_release(&services.external);
}

static bool measure(struct space *space, const uint8_t *data, size_t size, size_t step)
{
	struct snapshot_check *archive = snapshot_check_new(
	    (struct snapshot_check_options){ .visitor = space_visitor(space), .accepts_bare = true });
	_cleanup_err_ struct err err = ERR_INIT;
	struct snapshot_info info = { 0 };
	int status = 0;

	for (size_t at = 0; status == 0 && at < size; at += step)
		status = snapshot_check_feed(archive, data + at, size - at < step ? size - at : step, &err);
	if (status == 0 && (status = snapshot_check_finish(archive, &info, &err)) == 0)
		space_end_snapshot(space, &info);
	snapshot_check_free(archive);
	return status == 0;
}

/* `top` compares the input with itself, read in other pieces. Nothing may have grown, and the rows must add up. */
static void check_top(const uint8_t *data, size_t size, size_t step)
{
	_cleanup_(space_release) struct space space = space_make("");
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	struct measure sum = { 0 };

	if (!measure(&space, data, size, step))
		return;
	prefix_tree_rows(space.keys, SIZE_MAX, &rows);
	ARRAY_FOR_EACH (row, rows.items, rows.count)
		measure_add(&sum, &row->measure);
	if (sum.now.bytes != space.kinds[SNAPSHOT_KEYS].now.bytes || !measure(&space, data, size, size))
		abort();
	for (int kind = 0; kind < SPACE_KINDS; kind++)
		if (measure_growth(&space.kinds[kind]) != 0)
			abort();
	space_rank(&space);
}

/* `top` also reads text from pods: the list of Raft's files, and log lines. */
static void check_top_text(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = xstrndup((const char *)data, size);
	_cleanup_(writes_release) struct writes writes = { 0 };
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	struct raft_files files = { 0 };

	raft_files_decode(text, &files);
	free(files.newest.id);
	writes_take_log_line(&writes, (struct sampled_agent){ "agent", false }, text, strlen(text));
	writes_rank(&writes);
	writes_prefix_rows(&writes, "", SIZE_MAX, &rows);
}

static void check_tar(const struct buf *tar, size_t step)
{
	struct buf packed = BUF_INIT(ARCHIVE_MAX);

	archive_gzip(&packed, buf_text(tar), tar->len, 0);
	check(packed.data, packed.len, step);
	buf_release(&packed);
}

static void check_sealed(const uint8_t *data, size_t size, size_t step)
{
	struct buf tar = BUF_INIT(ARCHIVE_MAX);

	archive_append(&tar, data, size);
	for (size_t at = 0; at + ARCHIVE_BLOCK <= size; at += ARCHIVE_BLOCK)
		if (memcmp(tar.data + at + 257, "ustar", 5) == 0)
			archive_seal((unsigned char *)tar.data + at);
	check_tar(&tar, step);
	buf_release(&tar);
}

static void check_files(const void *meta, size_t meta_length, const void *sums, size_t sums_length, size_t step)
{
	struct buf tar = BUF_INIT(ARCHIVE_MAX);

	archive_add(&tar, "meta.json", meta, meta_length);
	if (meta == good_meta)
		archive_add(&tar, "state.bin", sums, sums_length);
	else
		archive_add(&tar, "state.bin", "state", 5);
	archive_add(&tar, "SHA256SUMS", sums, sums_length);
	archive_end(&tar);
	check_tar(&tar, step);
	buf_release(&tar);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf sums = BUF_TEXT;
	size_t step;

	if (size == 0)
		return 0;
	step = (data[0] & 0x3f) * 17u + 1u;
	switch (data[0] >> 6) {
	case 0:
		check((const char *)data + 1, size - 1, step);
		check_top(data + 1, size - 1, step);
		check_top_text(data + 1, size - 1);
		break;
	case 1:
		check_sealed(data + 1, size - 1, step);
		break;
	case 2:
		archive_add_sum(&sums, "meta.json", data + 1, size - 1);
		archive_add_sum(&sums, "state.bin", "state", 5);
		check_files(data + 1, size - 1, sums.data, sums.len, step);
		break;
	default:
		check_files(good_meta, sizeof(good_meta) - 1, data + 1, size - 1, step);
		break;
	}
	buf_release(&sums);
	return 0;
}
