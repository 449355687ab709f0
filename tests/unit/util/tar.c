/* Tests the headers that util/tar.h builds. The tests of snapshots cover the parser. */
#include <criterion/criterion.h>

#include "util/mem.h"
#include "util/tar.h"

static int expect_entry(void *wanted_size, const char *name, uint64_t size, struct err *err)
{
	cr_expect_str_eq(name, "top/state.bin");
	cr_expect_eq(size, *(const uint64_t *)wanted_size);
	return err_set(err, ERR_FAILED, "seen");
}

Test(tar, a_header_holds_sizes_on_both_sides_of_8_gib)
{
	static const struct tar_events events = { .on_entry = expect_entry };
	uint64_t sizes[] = { 0, 1, ((uint64_t)8 << 30) - 1, (uint64_t)8 << 30, INT64_MAX };

	ARRAY_FOR_EACH (size, sizes, ARRAY_SIZE(sizes)) {
		const struct tar_header header =
		    tar_header_of(&(struct tar_file){ .directory = "top", .name = "state.bin", .size = *size });
		_cleanup_(tar_release) struct tar tar = TAR_INIT(&events, size);
		_cleanup_err_ struct err err = ERR_INIT;

		cr_assert_eq(tar_feed(&tar, (const unsigned char *)header.bytes, TAR_BLOCK, &err), -1);
		cr_expect_str_eq(err.message, "seen");
	}
}
