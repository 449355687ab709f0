#include <criterion/criterion.h>

#include "util/cidr.h"
#include "util/mem.h"

Test(cidr, ranges_end_at_their_bit)
{
	cr_expect(cidr_contains("10.244.0.0/17", "10.244.127.255"));
	cr_expect_not(cidr_contains("10.244.0.0/17", "10.244.128.0"));
	cr_expect(cidr_contains("10.0.0.0/8", "::ffff:10.0.0.1"));
	cr_expect(cidr_contains("fd00::/64", "FD00:0::1"));
	cr_expect_not(cidr_contains("a00::/8", "10.0.0.1") || cidr_contains("10.0.0.0/8", "db.example"));
}

Test(cidr, bad_ranges)
{
	static const char *const bad[] = { "",          "10.0.0.0", "10.0.0.0/",          "10.0.0.0/33",
		                           "0.0.0.0/0", "10/8",     "10.0.0.0/8,fd00::/8" };

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		cr_expect_not(cidr_is_valid(bad[i]), "%s", bad[i]);
}

Test(cidr, an_address_has_one_spelling)
{
	_cleanup_free_ char *address = cidr_canonical("FD00:0:0:0:0:0:0:A");

	cr_expect_str_eq(address, "fd00::a");
}
