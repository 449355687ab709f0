/* Reading MessagePack in place. include/util/msgpack.h. */
#include <criterion/criterion.h>

#include <string.h>

#include "util/mem.h"
#include "util/msgpack.h"

#define PACKED(text_) ((struct msgpack){ (const unsigned char *)(text_), sizeof(text_) - 1 })

/* {"Meta": {"Key": "inner"}, "List": [1.0, nil, "x"], "Key": "a\0b"} */
static const char record[] = "\x83\xa4Meta\x81\xa3Key\xa5inner"
                             "\xa4List\x93\xca\x3f\x80\0\0\xc0\xd9\x01x"
                             "\xa3Key\xc5\0\3a\0b";

Test(msgpack, finds_members_and_items_behind_nested_values)
{
	const struct msgpack list = msgpack_member(PACKED(record), "List"), key = msgpack_member(PACKED(record), "Key");

	cr_assert_eq(msgpack_bytes(key).length, 3);
	cr_expect_arr_eq(msgpack_bytes(key).data, "a\0b", 3);
	cr_expect_not(msgpack_is_text(key, "a"));
	cr_expect(msgpack_is_text(msgpack_item(list, 2), "x"));
	cr_expect_not(msgpack_is_set(msgpack_item(list, 1)));
	cr_expect_not(msgpack_is_set(msgpack_item(list, 3)), "the next member is no item");
	cr_expect_not(msgpack_is_set(msgpack_member(PACKED(record), "Ke")));
	cr_expect_not(msgpack_is_set(msgpack_member(list, "x")));
}

Test(msgpack, reads_integers_of_each_size)
{
	cr_expect_eq(msgpack_unsigned(PACKED("\x7f")), 127);
	cr_expect_eq(msgpack_unsigned(PACKED("\xcc\xff")), 255);
	cr_expect_eq(msgpack_unsigned(PACKED("\xd1\x01\0")), 256);
	cr_expect_eq(msgpack_unsigned(PACKED("\xcf\xff\xff\xff\xff\xff\xff\xff\xff")), UINT64_MAX);
	cr_expect_eq(msgpack_unsigned(PACKED("\xcd\x01")), 0);
	cr_expect_eq(msgpack_unsigned(PACKED("\xa1x")), 0);
}

Test(msgpack, a_value_that_is_cut_off_is_absent)
{
	for (size_t length = 1; length < sizeof(record) - 1; length++) {
		_cleanup_free_ unsigned char *cut = memcpy(xmalloc(length), record, length);

		cr_expect_not(msgpack_is_set(msgpack_member((struct msgpack){ cut, length }, "Key")), "%zu", length);
	}
	cr_expect_not(msgpack_is_set(msgpack_item(PACKED("\xdd\xff\xff\xff\xff\x01"), 4000000000)));
}
