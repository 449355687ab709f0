/* Tests streams that are long enough for the second thread. The tests of snapshots cover short streams. */
#include <criterion/criterion.h>

#include "support/archive.h"
#include "util/gzip_stream.h"
#include "util/mem.h"

#define MIB ((size_t)1024 * 1024)

static unsigned char plain[9 * MIB];
static struct buf packed = BUF_INIT(sizeof(plain));
static size_t received, accepted;

/* The zeros in the middle make one input block fill many output blocks. */
static void set_up(void)
{
	uint64_t random = 1;

	for (size_t i = 0; i < sizeof(plain); i++) {
		random = random * 6364136223846793005u + 1;
		plain[i] = i < 2 * MIB || i > 8 * MIB ? (unsigned char)(random >> 57) : 0;
	}
	archive_gzip(&packed, (const char *)plain, sizeof(plain), 1);
	accepted = sizeof(plain);
}

static void tear_down(void)
{
	buf_release(&packed);
}

TestSuite(gzip_stream, .init = set_up, .fini = tear_down, .timeout = 300);

static int compare(void *context, const void *data, size_t length, struct err *err)
{
	(void)context;
	if (received + length > accepted || memcmp(plain + received, data, length) != 0)
		return err_set(err, ERR_FAILED, "unwanted data");
	received += length;
	return 0;
}

static void expect_result(size_t length, const char *result)
{
	static const size_t steps[] = { 5, 4099, MIB / 4, 16 * MIB };

	ARRAY_FOR_EACH (step, steps, ARRAY_SIZE(steps)) {
		struct gzip_stream *stream = gzip_stream_new(compare, NULL);
		_cleanup_err_ struct err err = ERR_INIT;
		int status = 0;

		received = 0;
		for (size_t at = 0; status == 0 && at < length; at += *step)
			status =
			    gzip_stream_feed(stream, packed.data + at, length - at < *step ? length - at : *step, &err);
		if (status == 0)
			status = gzip_stream_finish(stream, &err);
		gzip_stream_free(stream);
		cr_expect(strstr(status == 0 ? "success" : err.message, result), "step %zu: no %s", *step, result);
		cr_expect(status < 0 || received == sizeof(plain));
	}
}

Test(gzip_stream, delivers_all_data_in_order)
{
	expect_result(packed.len, "success");
}

Test(gzip_stream, rejects_missing_and_excess_data)
{
	expect_result(packed.len - 1, "truncated");
	expect_result(MIB, "truncated");
	buf_addc(&packed, 'x');
	expect_result(packed.len, "after the end");
	archive_append(&packed, plain, 2 * MIB);
	expect_result(packed.len, "after the end");
}

Test(gzip_stream, verifies_the_checksum_and_the_size)
{
	for (size_t from_end = 4; from_end <= 8; from_end += 4) {
		packed.data[packed.len - from_end] ^= 1;
		expect_result(packed.len, "damaged");
		packed.data[packed.len - from_end] ^= 1;
	}
}

Test(gzip_stream, stops_when_the_sink_fails)
{
	accepted = 3 * MIB;
	expect_result(packed.len, "unwanted data");
}
