/* SLOW=no in the environment disables the tests that tests/tools/slow.txt lists, and SLOW=only disables all others. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <criterion/criterion.h>
#include <criterion/hooks.h>
#include <criterion/internal/ordered-set.h>

#include "util/buf.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/str.h"

#define LIST "tests/tools/slow.txt"

static void select_tests(const struct criterion_ordered_set *tests, const char *list, bool wants_slow)
{
	for (struct criterion_ordered_set_node *node = tests->first; node; node = node->next) {
		const struct criterion_test *test = (const void *)(node + 1);
		_cleanup_free_ char *line = xasprintf("\n%s/%s\n", test->category, test->name);

		if ((strstr(list, line) != NULL) != wants_slow)
			test->data->disabled = true;
	}
}

ReportHook(PRE_ALL)(struct criterion_test_set *all)
{
	const char *choice = getenv("SLOW");
	_cleanup_buf_ struct buf list = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;

	if (str_is_empty(choice))
		return;
	if (file_read(LIST, &list, &err) < 0) {
		fprintf(stderr, "%s: tests run in the top directory\n", err.message);
		abort();
	}
	for (struct criterion_ordered_set_node *node = all->suites->first; node; node = node->next) {
		const struct criterion_suite_set *suite = (const void *)(node + 1);

		if (suite->tests)
			select_tests(suite->tests, buf_text(&list), str_equal(choice, "only"));
	}
}
