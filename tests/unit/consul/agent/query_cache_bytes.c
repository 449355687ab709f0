#include "consul/agent/query_cache.h"

#include <criterion/criterion.h>

Test(bytes, the_first_difference_decides_wherever_it_is)
{
	enum { LENGTH = 27 };

	for (size_t at = 0; at < LENGTH; at++) {
		char low[LENGTH + 1] = { 0 }, high[LENGTH + 1] = { 0 };

		high[at] = '\x80';
		low[at + 1] = '\xff';
		cr_expect_eq(bytes_compare(low, high, at), 0, "at %zu", at);
		cr_expect_lt(bytes_compare(low, high, LENGTH), 0, "at %zu", at);
		cr_expect_gt(bytes_compare(high, low, LENGTH), 0, "at %zu", at);
	}
}
