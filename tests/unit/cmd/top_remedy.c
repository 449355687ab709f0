#include "tasks/top/remedy.h"

#include <criterion/criterion.h>

#include "cmd/cli/manual_pages.h"
#include "util/mem.h"
#include "util/str.h"

static bool has_row(const char *page, const char *kind)
{
	_cleanup_free_ char *alone = xasprintf("\n| %s |", kind), *first = xasprintf("\n| %s, ", kind),
	                    *last = xasprintf(", %s |", kind);

	return strstr(page, alone) || strstr(page, first) || strstr(page, last);
}

Test(top_remedy, each_kind_that_dominates_has_a_remedy_and_a_row_in_the_manual)
{
	for (int kind = 0; kind < SPACE_KINDS; kind++) {
		struct space space = { 0 };

		space.kinds[(kind + 1) % SPACE_KINDS].now = (struct amount){ 5000, 1500000 };
		space.kinds[kind].now = (struct amount){ 10, 2000000 };
		cr_expect_eq(space_dominant_kind(&space), kind);
		cr_expect_not(str_is_empty(space_kind_remedy(kind)), "%s has no remedy", space_kind_name(kind));
		cr_expect(has_row(manual_find("top")->text, space_kind_name(kind)), "%s has no row",
		          space_kind_name(kind));
	}
}

Test(top_remedy, data_that_has_not_grown_needs_no_remedy)
{
	struct space space = { 0 };

	space.kinds[SNAPSHOT_KEYS] = (struct measure){ .now = { 9000, 9000000 }, .before = { 8990, 8990000 } };
	cr_expect_eq(space_dominant_kind(&space), -1);
}
