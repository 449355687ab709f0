/* util/err.h */
#include <criterion/criterion.h>

#include "util/err.h"
#include "util/mem.h"
#include "util/str.h"

Test(err, is_set_wrapped_and_printed)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *text = NULL;

	cr_assert_not(err_is_set(&err));
	cr_assert_eq(err_set(&err, ERR_CONFIG, "open %s: no such file", "x"), -1);
	cr_assert_eq(err_wrap(&err, "cluster %d", 3), -1);
	text = err_text(&err);
	cr_assert_str_eq(text, "error: cluster 3: open x: no such file");
	cr_assert_eq(err.kind, ERR_CONFIG);
}

Test(err, label_replaces_the_first_word)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *text = NULL;

	err_set(&err, ERR_NOT_FOUND, "pods \"p\" not found");
	err_label(&err, "first");
	err_label(&err, "Error from server (%s)", "NotFound");
	text = err_text(&err);
	cr_assert_str_eq(text, "Error from server (NotFound): pods \"p\" not found");
}

Test(err, the_first_hint_remains)
{
	_cleanup_err_ struct err err = ERR_INIT;

	err_set(&err, ERR_FAILED, "x");
	err_hint(&err, "near %d", 1);
	err_hint(&err, "far");
	cr_assert_str_eq(err.hint, "near 1");
}

Test(err, moves_and_copies)
{
	_cleanup_err_ struct err from = ERR_INIT, to = ERR_INIT, copy = ERR_INIT, none = ERR_INIT;

	err_set(&from, ERR_TIMEOUT, "late");
	err_hint(&from, "wait");
	err_copy(&copy, &from);
	cr_assert_eq(err_move(&to, &from), -1);
	cr_assert_not(err_is_set(&from));
	cr_assert_null(from.message);
	cr_assert_str_eq(to.message, "late");
	cr_assert_str_eq(copy.hint, "wait");
	cr_assert_eq(copy.kind, ERR_TIMEOUT);
	cr_assert_eq(err_move(&from, &none), 0);
}

Test(err, release_makes_it_usable_again)
{
	_cleanup_err_ struct err err = ERR_INIT;

	err_set(&err, ERR_FAILED, "one");
	err_release(&err);
	err_release(&err);
	err_set(&err, ERR_REFUSED, "two");
	cr_assert_str_eq(err.message, "two");
}

Test(err, exit_codes)
{
	static const struct {
		enum err_kind kind;
		int code;
	} rows[] = {
		{ ERR_NONE, 0 },    { ERR_FAILED, 1 },    { ERR_USAGE, 1 },         { ERR_FORBIDDEN, 1 },
		{ ERR_REFUSED, 4 }, { ERR_TIMEOUT, 124 }, { ERR_INTERRUPTED, 130 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct err err = { .kind = rows[i].kind };

		cr_expect_eq(err_exit_code(&err), rows[i].code, "kind %d", (int)rows[i].kind);
	}
}

Test(err, a_cause_is_found_after_wrap_join_and_copy)
{
	_cleanup_err_ struct err first = ERR_INIT, second = ERR_INIT, copy = ERR_INIT;

	err_set(&first, ERR_UNREACHABLE, "one");
	err_set_cause(&first, ERR_CAUSE_PORT_CLOSED, "8500");
	err_wrap(&first, "pod");
	err_set(&second, ERR_FAILED, "two");
	err_join(&second, &first, &second, "both");
	err_copy(&copy, &second);
	err_release(&second);
	cr_expect_str_eq(copy.message, "both");
	cr_expect_str_eq(copy.parts[1].message, "two");
	cr_expect_str_eq(err_with_cause(&copy, ERR_CAUSE_PORT_CLOSED)->detail, "8500");
	cr_expect_null(err_with_cause(&copy, ERR_CAUSE_PROXY));
}
