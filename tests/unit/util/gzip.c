/* util/gzip.h. The sample is the output of: printf 'hello\n' | gzip -n */
#include <criterion/criterion.h>

#include "util/gzip.h"

static const unsigned char hello[] = { 0x1f, 0x8b, 0x08, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x03, 0xcb, 0x48, 0xcd,
	                               0xc9, 0xc9, 0xe7, 0x02, 0x00, 0x20, 0x30, 0x3a, 0x36, 0x06, 0x00, 0x00, 0x00 };

Test(gzip, appends_the_decompressed_data)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	buf_adds(&out, "say ");
	cr_assert_eq(gzip_decompress(hello, sizeof(hello), &out), 0);
	cr_expect_str_eq(buf_text(&out), "say hello\n");
}

Test(gzip, rejects_incomplete_data)
{
	for (size_t size = 0; size < sizeof(hello); size++) {
		_cleanup_buf_ struct buf out = BUF_TEXT;

		cr_expect_eq(gzip_decompress(hello, size, &out), -1, "%zu bytes", size);
	}
}

Test(gzip, rejects_a_result_above_the_limit)
{
	_cleanup_buf_ struct buf out = BUF_INIT(5);

	cr_expect_eq(gzip_decompress(hello, sizeof(hello), &out), -1);
}
