/*
 * tasks/backup/snapshot/splice.h. The generator knows which of its records are access records, and the result is
 * unpacked with zlib and fixed offsets, so the expectation shares no parser with the splice.
 */
#include <criterion/criterion.h>

#include <inttypes.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tasks/backup/snapshot/splice.h"
#include "tasks/backup/snapshot/state_bin.h"
#include "sim/random.h"
#include "support/archive.h"
#include "util/file.h"
#include "util/gzip.h"

#define HEADER "\x81\xa9LastIndex\x05"
#define KEY    "\x02\x81\xa3Key\xa1k"
#define TOKEN  "\x11\x81\xa8SecretID\xa1s"

/* Only the top-level Size may change. A double cannot hold the other numbers. */
#define META_START                                                                                                     \
	"{\"Version\":1,\"ID\":\"\\\"Size\\\":1,\",\"Index\":5,\"Term\":2,\"Later\":{\"a\":1,\"Size\":7},\"Size\": "
#define META_END " ,\"ConfigurationIndex\":18446744073709551615,\"Odd\":9007199254740993}\n"

enum { SEEDS = 300, DEPTH_MAX = 3, LARGE_BYTES = 700 * 1000 };

static struct snapshot_file source;
static struct splice *built;
static struct lease_check lease;
static struct err err;
static struct buf state, kept, records;
static uint64_t seed;

static void set_up(void)
{
	source = (struct snapshot_file)SNAPSHOT_FILE_INIT;
	state = kept = records = (struct buf)BUF_INIT(ARCHIVE_MAX);
}

static void tear_down(void)
{
	splice_free(TAKE(built));
	snapshot_file_release(&source);
	err_release(&err);
	buf_release(&state);
	buf_release(&kept);
	buf_release(&records);
}

TestSuite(splice, .init = set_up, .fini = tear_down, .timeout = 300);

/* ------------------------------------------------------------------------------------ random records */

static void add_number(struct buf *out, uint64_t number, int bytes)
{
	while (bytes-- > 0)
		archive_append(out, &(unsigned char){ (unsigned char)(number >> (8 * bytes)) }, 1);
}

/* Half of the payloads cannot be compressed. */
static void add_payload(struct random *random, struct buf *out, size_t length)
{
	const uint64_t mask = random_chance(random, 500) ? UINT64_MAX : 0x0101010101010101;

	for (size_t at = 0; at < length; at += sizeof(mask)) {
		const uint64_t word = random_next(random) & mask;

		archive_append(out, &word, length - at < sizeof(word) ? length - at : sizeof(word));
	}
}

/* These are the formats of the MessagePack specification. A format without length_bytes may have a length in `mask`. */
static const struct form {
	unsigned char first, mask;
	int length_bytes;
	size_t fixed;       /* The number of bytes that follow regardless of the length. */
	bool has_payload;   /* Whether the length counts bytes. */
	size_t values_each; /* The number of nested values for each unit of the length. */
} forms[] = {
	{ 0x00, .mask = 0x7f },
	{ 0xe0, .mask = 0x1f },
	{ 0xc0, .fixed = 0 },
	{ 0xc2, .mask = 1 },
	{ 0xca, .fixed = 4 },
	{ 0xcb, .fixed = 8 },
	{ 0xcc, .fixed = 1 },
	{ 0xcd, .fixed = 2 },
	{ 0xce, .fixed = 4 },
	{ 0xcf, .fixed = 8 },
	{ 0xd0, .fixed = 1 },
	{ 0xd1, .fixed = 2 },
	{ 0xd2, .fixed = 4 },
	{ 0xd3, .fixed = 8 },
	{ 0xd4, .fixed = 2 },
	{ 0xd5, .fixed = 3 },
	{ 0xd6, .fixed = 5 },
	{ 0xd7, .fixed = 9 },
	{ 0xd8, .fixed = 17 },
	{ 0xa0, .mask = 0x1f, .has_payload = true },
	{ 0xc4, .length_bytes = 1, .has_payload = true },
	{ 0xc5, .length_bytes = 2, .has_payload = true },
	{ 0xc6, .length_bytes = 4, .has_payload = true },
	{ 0xd9, .length_bytes = 1, .has_payload = true },
	{ 0xda, .length_bytes = 2, .has_payload = true },
	{ 0xdb, .length_bytes = 4, .has_payload = true },
	{ 0xc7, .length_bytes = 1, .fixed = 1, .has_payload = true },
	{ 0xc8, .length_bytes = 2, .fixed = 1, .has_payload = true },
	{ 0xc9, .length_bytes = 4, .fixed = 1, .has_payload = true },
	{ 0x90, .mask = 0x0f, .values_each = 1 },
	{ 0xdc, .length_bytes = 2, .values_each = 1 },
	{ 0xdd, .length_bytes = 4, .values_each = 1 },
	{ 0x80, .mask = 0x0f, .values_each = 2 },
	{ 0xde, .length_bytes = 2, .values_each = 2 },
	{ 0xdf, .length_bytes = 4, .values_each = 2 },
};

static size_t random_length(struct random *random, const struct form *form, int depth)
{
	if (random_chance(random, 150))
		return 0;
	if (form->values_each > 0)
		return depth < DEPTH_MAX ? (size_t)random_int(random, 0, 6) : 0;
	if (form->length_bytes == 0)
		return (size_t)random_int(random, 0, form->mask);
	if (form->length_bytes == 1 || random_chance(random, 970))
		return (size_t)random_int(random, 0, UINT8_MAX);
	return (size_t)random_int(random, 0, form->length_bytes == 2 ? UINT16_MAX : LARGE_BYTES);
}

static void add_value(struct random *random, struct buf *out, int depth)
{
	const struct form *form = &forms[random_int(random, 0, (int)ARRAY_SIZE(forms) - 1)];
	const size_t length = random_length(random, form, depth);

	add_number(out, form->first | (length & form->mask), 1);
	add_number(out, length, form->length_bytes);
	add_payload(random, out, form->fixed + (form->has_payload ? length : 0));
	for (size_t i = 0; i < length * form->values_each; i++)
		add_value(random, out, depth + 1);
}

static void add_text(struct random *random, struct buf *out, const char *text)
{
	if (random_chance(random, 500)) {
		add_number(out, 0xa0 | strlen(text), 1);
	} else {
		add_number(out, 0xda, 1);
		add_number(out, strlen(text), 2);
	}
	archive_append(out, text, strlen(text));
}

/* Adds a map with the member Key between two random members, and returns whether that key makes an access record. */
static bool add_keyed_value(struct random *random, struct buf *out, int type)
{
	static const struct {
		const char *key;
		int access_in; /* The only type in which the key makes an access record, or -1. */
	} keys[] = {
		{ "acl-tokens", 16 }, { "acl-token-bootstrap", 16 },      { "acl-", 16 },
		{ "acl", -1 },        { "server-management-token", 31 },  { "kvs", -1 },
		{ "", -1 },           { "server-management-tokens", -1 }, { "service.acl-tokens", -1 },
	};
	const int chosen = random_int(random, 0, (int)ARRAY_SIZE(keys) - 1);

	add_number(out, 0x83, 1);
	add_text(random, out, "Before");
	add_value(random, out, 1);
	add_text(random, out, "Key");
	add_text(random, out, keys[chosen].key);
	add_text(random, out, "Value");
	add_value(random, out, 1);
	return keys[chosen].access_in == type;
}

static int random_type(struct random *random)
{
	if (random_chance(random, 300))
		return random_chance(random, 500) ? 16 : 31;
	return random_int(random, 0, random_chance(random, 700) ? 43 : UINT8_MAX);
}

/* Returns whether the new record is an access record. */
static bool add_record(struct random *random, struct buf *out)
{
	const int type = random_type(random);
	bool is_access = type == 4 || type == 11 || type == 17 || type == 19 || type == 23 || type == 25 || type == 27;

	is_access |= type == 35 || type == 38 || type == 40;
	add_number(out, (uint64_t)type, 1);
	if (random_chance(random, 600))
		is_access |= add_keyed_value(random, out, type);
	else
		add_value(random, out, 0);
	return is_access;
}

/* Fills `state`, and puts what must be copied from it into `kept`. */
static void make_random_state(struct random *random)
{
	buf_adds(&state, HEADER);
	buf_adds(&kept, HEADER);
	for (int count = random_int(random, 0, random_chance(random, 200) ? 3 : 200); count > 0; count--) {
		const size_t start = state.len;

		if (!add_record(random, &state))
			archive_append(&kept, state.data + start, state.len - start);
	}
}

/* ---------------------------------------------------------------------------------------- the archives */

/* Makes `source` from `state`. Like Consul's archives, it starts with meta.json. */
static void make_source(int level)
{
	_cleanup_free_ char *meta = xasprintf(META_START "%zu" META_END, state.len);
	_cleanup_buf_ struct buf packed = BUF_INIT(ARCHIVE_MAX);

	archive_pack(&packed, meta, strlen(meta), buf_text(&state), state.len, level);
	snapshot_file_release(&source);
	source.shown = xstrdup("old.snap");
	source.copy = tmpfile();
	cr_assert_not_null(source.copy);
	source.fd = fileno(source.copy);
	cr_assert_eq(file_write_all(source.fd, packed.data, packed.len), 0);
}

static int begin(int interrupt_fd)
{
	splice_free(TAKE(built));
	err_release(&err);
	return splice_begin(&source, &lease, interrupt_fd, &built, &err);
}

static int finish(int interrupt_fd)
{
	uint64_t size;
	int fd;

	err_release(&err);
	return splice_finish(built, &records, &lease, interrupt_fd, &fd, &size, &err);
}

/* Returns the size of the archive. */
static uint64_t finish_and_unpack(struct buf *tar)
{
	_cleanup_free_ char *packed = NULL;
	struct stat info;
	uint64_t size = 0;
	int fd = -1;

	err_release(&err);
	cr_assert_eq(splice_finish(built, &records, &lease, -1, &fd, &size, &err), 0, "seed %" PRIu64 ": %s", seed,
	             err.message);
	cr_assert_eq(fstat(fd, &info), 0);
	cr_assert_eq((uint64_t)info.st_size, size);
	cr_assert_eq(info.st_nlink, 0);
	packed = xmalloc(size);
	cr_assert_eq(pread(fd, packed, size, 0), (ssize_t)size);
	cr_assert_eq(gzip_decompress(packed, size, tar), 0, "seed %" PRIu64, seed);
	return size;
}

/* Checks the file at *at, and advances *at to the next file. */
static void expect_file(const struct buf *tar, size_t *at, const char *name, const struct buf *content)
{
	const char *header = tar->data + *at;

	*at += ARCHIVE_BLOCK + (content->len + ARCHIVE_BLOCK - 1) / ARCHIVE_BLOCK * ARCHIVE_BLOCK;
	cr_assert_leq(*at, tar->len, "seed %" PRIu64 ": %s", seed, name);
	cr_assert_str_eq(header, name, "seed %" PRIu64, seed);
	cr_assert_eq(strtoull(header + 124, NULL, 8), content->len, "seed %" PRIu64 ": %s", seed, name);
	cr_assert_eq(memcmp(header + ARCHIVE_BLOCK, content->data, content->len), 0, "seed %" PRIu64 ": %s", seed,
	             name);
}

/* Finishes the splice, expects `kept` followed by `records`, and returns the size of the archive. */
static uint64_t expect_spliced(void)
{
	_cleanup_buf_ struct buf tar = BUF_INIT(ARCHIVE_MAX), wanted = BUF_INIT(ARCHIVE_MAX);
	_cleanup_buf_ struct buf meta = BUF_TEXT, sums = BUF_TEXT;
	const uint64_t size = finish_and_unpack(&tar);
	size_t at = 0;

	archive_append(&wanted, kept.data, kept.len);
	archive_append(&wanted, buf_text(&records), records.len);
	buf_addf(&meta, META_START "%zu" META_END, wanted.len);
	archive_add_sum(&sums, "meta.json", meta.data, meta.len);
	archive_add_sum(&sums, "state.bin", wanted.data, wanted.len);
	expect_file(&tar, &at, "state.bin", &wanted);
	expect_file(&tar, &at, "meta.json", &meta);
	expect_file(&tar, &at, "SHA256SUMS", &sums);
	cr_assert_eq(tar.len, at + 2 * ARCHIVE_BLOCK, "Consul refuses padding");
	return size;
}

static void expect_failure(int status, enum err_kind kind, const char *message)
{
	cr_assert_eq(status, -1, "seed %" PRIu64 ": no error: %s", seed, message);
	cr_assert_str_eq(err.message, message);
	cr_assert_eq(err.kind, kind);
}

static void expect_source_refused(void)
{
	make_source(0);
	expect_failure(begin(-1), ERR_INVALID,
	               "cannot restore old.snap: its state.bin has an invalid or incomplete record");
	cr_assert_null(built);
}

static void begin_with_small_source(void)
{
	buf_adds(&state, HEADER TOKEN KEY);
	buf_adds(&kept, HEADER KEY);
	make_source(1);
	cr_assert_eq(begin(-1), 0, "%s", err.message);
}

/* Makes a snapshot with one key, and returns the key's value, which is zeroed. */
static char *make_large_state(size_t value_bytes)
{
	_cleanup_free_ char *zeros = xcalloc(value_bytes, 1);

	buf_adds(&state, HEADER "\x02\xc6");
	add_number(&state, value_bytes, 4);
	archive_append(&state, zeros, value_bytes);
	return state.data + state.len - value_bytes;
}

/* ------------------------------------------------------------------------------------------ properties */

Test(splice, random_snapshots_give_exactly_the_expected_records)
{
	for (seed = 1; seed <= SEEDS; seed++) {
		struct random random = { seed };

		buf_clear(&state);
		buf_clear(&kept);
		make_random_state(&random);
		make_source(random_chance(&random, 200));
		cr_assert_eq(begin(-1), 0, "seed %" PRIu64 ": %s", seed, err.message);
		snapshot_file_release(&source);
		for (int rounds = random_int(&random, 1, 3); rounds > 0; rounds--) {
			buf_clear(&records);
			for (int count = random_int(&random, 0, 20); count > 0; count--)
				add_record(&random, &records);
			expect_spliced();
		}
	}
}

Test(splice, refuses_random_snapshots_that_do_not_end_with_a_record)
{
	for (seed = 1; seed <= SEEDS / 3; seed++) {
		struct random random = { seed };
		size_t end;

		buf_clear(&state);
		buf_clear(&kept);
		make_random_state(&random);
		end = state.len;
		add_record(&random, &state);
		buf_truncate(&state, (size_t)random_between(&random, (int64_t)end + 1, (int64_t)state.len - 1));
		expect_source_refused();
		buf_truncate(&state, end);
		add_number(&state, (uint64_t)random_type(&random), 1);
		expect_source_refused();
		buf_adds(&state, "\xc1" KEY); /* No value starts with 0xc1. */
		expect_source_refused();
	}
}

Test(splice, refuses_a_snapshot_without_a_whole_header)
{
	for (size_t length = 0; length < strlen(HEADER); length++) {
		buf_clear(&state);
		buf_addn(&state, HEADER, length);
		expect_source_refused();
	}
}

static int collect(void *out, const void *data, size_t length, struct err *unused)
{
	(void)unused;
	return buf_add(out, data, length);
}

/* The gzip reader delivers large chunks, which rarely end inside a record's type or a value's length. */
Test(splice, the_filter_copies_the_same_bytes_from_chunks_of_any_size)
{
	for (seed = 1; seed <= SEEDS / 3; seed++) {
		struct random random = { seed };
		_cleanup_(state_bin_release) struct state_bin reader = STATE_BIN_INIT;

		buf_clear(&state);
		buf_clear(&kept);
		buf_clear(&records);
		make_random_state(&random);
		reader.filter = (struct snapshot_filter){ splice_may_be_access, splice_is_access, collect, &records };
		for (size_t at = 0, step; at < state.len; at += step) {
			step = (size_t)random_int(&random, 1, 40);
			step = step < state.len - at ? step : state.len - at;
			if (state_bin_feed(&reader, (const unsigned char *)state.data + at, step, &err) < 0)
				cr_assert_fail("seed %" PRIu64, seed);
		}
		cr_assert(state_bin_is_whole(&reader), "seed %" PRIu64, seed);
		cr_assert(records.len == kept.len && !memcmp(records.data, kept.data, kept.len), "seed %" PRIu64, seed);
	}
}

/* ------------------------------------------------------------------------------------------------ sizes */

Test(splice, copies_a_record_that_is_too_large_to_hold_in_memory)
{
	make_large_state(STATE_BIN_RECORD_MAX + 1);
	archive_append(&kept, state.data, state.len);
	make_source(1);
	cr_assert_eq(begin(-1), 0, "%s", err.message);
	cr_assert_lt(expect_spliced(), state.len / 100);
}

Test(splice, compresses_text_without_repetitions)
{
	char *value = make_large_state(LARGE_BYTES);
	struct random random = { 1 };

	for (size_t i = 0; i < LARGE_BYTES; i++)
		value[i] = (char)('0' + random_int(&random, 0, 63));
	archive_append(&kept, state.data, state.len);
	make_source(0);
	cr_assert_eq(begin(-1), 0, "%s", err.message);
	cr_assert_lt(expect_spliced(), LARGE_BYTES * 4 / 5);
}

Test(splice, compresses_data_that_follows_incompressible_data)
{
	const size_t noise_bytes = 3 * 1000 * 1000;
	char *value = make_large_state(5 * noise_bytes);
	struct random random = { 1 };

	for (size_t i = 0; i < noise_bytes; i++)
		value[i] = (char)random_next(&random);
	archive_append(&kept, state.data, state.len);
	make_source(0);
	cr_assert_eq(begin(-1), 0, "%s", err.message);
	cr_assert_lt(expect_spliced(), 2 * noise_bytes);
}

/* --------------------------------------------------------------------------------------------- failures */

Test(splice, refuses_incomplete_new_records_and_can_then_be_finished_again)
{
	begin_with_small_source();
	buf_adds(&records, TOKEN "\x11");
	expect_failure(finish(-1), ERR_INVALID,
	               "the archive that was built from old.snap has an invalid or incomplete record");
	buf_truncate(&records, strlen(TOKEN));
	expect_spliced();
}

Test(splice, refuses_a_source_that_was_damaged_after_its_verification)
{
	begin_with_small_source();
	cr_assert_eq(ftruncate(source.fd, 100), 0);
	expect_failure(begin(-1), ERR_INVALID,
	               "old.snap is damaged: the archive is truncated: it ends after 100 bytes");
}

Test(splice, notices_damage_to_the_copied_data)
{
	uint64_t size;
	int fd;

	begin_with_small_source();
	cr_assert_eq(splice_finish(built, &records, &lease, -1, &fd, &size, &err), 0, "%s", err.message);
	cr_assert_eq(pwrite(fd, "?", 1, (off_t)ARCHIVE_BLOCK + 25), 1);
	expect_failure(finish(-1), ERR_INVALID,
	               "the archive that was built from old.snap is damaged: the archive is damaged (incorrect data "
	               "check)");
}

static int lose_lease_after(void *context, struct err *lease_err)
{
	int *checks_left = context;

	return (*checks_left)-- > 0 ? 0 : err_set(lease_err, ERR_FAILED, "the Lease was lost");
}

Test(splice, checks_the_lease_between_chunks)
{
	struct random random = { 1 };
	char *value = make_large_state(LARGE_BYTES);
	int checks_left = 5;

	for (size_t i = 0; i < LARGE_BYTES; i++)
		value[i] = (char)random_next(&random);
	make_source(0);
	lease = (struct lease_check){ lose_lease_after, &checks_left };
	expect_failure(begin(-1), ERR_FAILED, "the Lease was lost");
	checks_left = 1000;
	cr_assert_eq(begin(-1), 0, "%s", err.message);
	checks_left = 5;
	expect_failure(finish(-1), ERR_FAILED, "the Lease was lost");
}

Test(splice, stops_at_an_interrupt)
{
	int ends[2];

	begin_with_small_source();
	cr_assert_eq(pipe(ends), 0);
	close(ends[1]);
	expect_failure(finish(ends[0]), ERR_INTERRUPTED, "interrupted");
	expect_failure(begin(ends[0]), ERR_INTERRUPTED, "interrupted");
	close(ends[0]);
}

Test(splice, reports_a_full_disk)
{
	static const char message[] = "cannot write a temporary file in /tmp for old.snap: File too large";
	const struct rlimit limit = { .rlim_cur = ARCHIVE_BLOCK, .rlim_max = ARCHIVE_BLOCK };

	begin_with_small_source();
	signal(SIGXFSZ, SIG_IGN);
	cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
	expect_failure(finish(-1), ERR_CONFIG, message);
	expect_failure(begin(-1), ERR_CONFIG, message);
}
