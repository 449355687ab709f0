/* Schedules in crontab's format. include/util/cron.h. */
#include <criterion/criterion.h>

#include "util/clock.h"
#include "util/cron.h"
#include "util/mem.h"

Test(cron, finds_the_last_time)
{
	static const struct {
		const char *schedule, *before, *last;
	} cases[] = {
		{ "* * * * *", "2026-03-01T00:00:00Z", "2026-02-28T23:59:00Z" },
		{ "* * * * *", "2026-03-01T00:00:01Z", "2026-03-01T00:00:00Z" },
		{ "0 3 * * *", "2026-03-01T03:00:00Z", "2026-02-28T03:00:00Z" },
		{ "0 3 * * *", "2026-03-01T03:00:30Z", "2026-03-01T03:00:00Z" },
		{ "*/15 8-18/5 * * *", "2026-03-01T17:00:00Z", "2026-03-01T13:45:00Z" },
		{ "5,35 1 * * mon-FRI", "2026-03-01T12:00:00Z", "2026-02-27T01:35:00Z" }, /* a Sunday */
		{ "0 0 * * 0", "2026-03-03T12:00:00Z", "2026-03-01T00:00:00Z" },
		{ "0 0 13 * 5", "2026-03-19T00:00:00Z", "2026-03-13T00:00:00Z" },
		{ "0 0 20 * 5", "2026-03-19T00:00:00Z", "2026-03-13T00:00:00Z" }, /* either day */
		/* A step restricts a day field, and a star anywhere in a list does not, as in Kubernetes 1.34. */
		{ "0 0 */2 * WED", "2026-12-30T12:00:00Z", "2026-12-30T00:00:00Z" },
		{ "0 0 1,* * MON", "2026-12-30T12:00:00Z", "2026-12-28T00:00:00Z" },
		{ "0 0 */1 * MON", "2026-12-30T12:00:00Z", "2026-12-28T00:00:00Z" },
		{ "0 0 1-31 * MON", "2026-12-30T12:00:00Z", "2026-12-30T00:00:00Z" },
		{ "0 0 31 * *", "2026-07-15T00:00:00Z", "2026-05-31T00:00:00Z" },
		{ "0 0 29 2 *", "2026-07-15T00:00:00Z", "2024-02-29T00:00:00Z" },
		{ "0 12 ? JAN,jul *", "2026-07-01T00:00:00Z", "2026-01-31T12:00:00Z" },
		{ "10/20 * * * *", "2026-07-01T10:05:00Z", "2026-07-01T09:50:00Z" },
		{ "  @weekly ", "2026-03-03T12:00:00Z", "2026-03-01T00:00:00Z" },
		{ "@monthly", "2026-03-03T12:00:00Z", "2026-03-01T00:00:00Z" },
		{ "0 0 */9223372036854775807 * *", "2026-03-03T12:00:00Z", "2026-03-01T00:00:00Z" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_err_ struct err err = ERR_INIT;
		_cleanup_free_ char *last = NULL;
		struct cron cron;
		int64_t before = 0;

		cr_assert_eq(cron_parse(cases[i].schedule, &cron, &err), 0, "%s: %s", cases[i].schedule, err.message);
		cr_assert_eq(clock_parse_rfc3339(cases[i].before, &before), 0);
		last = clock_format_rfc3339(cron_previous(&cron, before));
		cr_expect_str_eq(last, cases[i].last, "%s before %s: %s", cases[i].schedule, cases[i].before, last);
	}
}

Test(cron, a_day_that_never_comes)
{
	_cleanup_err_ struct err err = ERR_INIT;
	struct cron cron;

	cr_assert_eq(cron_parse("0 0 31 2 *", &cron, &err), 0);
	cr_expect_eq(cron_previous(&cron, 1800000000), -1);
}

Test(cron, refuses_what_is_no_schedule)
{
	static const char *const wrong[] = { "",          "* * * *",      "* * * * * *", "60 * * * *",  "* 24 * * *",
		                             "* * 0 * *", "* * * 13 *",   "* * * * 8",   "5-1 * * * *", "*/0 * * * *",
		                             "a * * * *", "1,,2 * * * *", "* * * * FOO", "@never",      "*-5 * * * *",
		                             "-1 * * * *" };

	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
		_cleanup_err_ struct err err = ERR_INIT;
		struct cron cron;

		cr_expect_eq(cron_parse(wrong[i], &cron, &err), -1, "%s is accepted", wrong[i]);
		cr_expect_eq(err.kind, ERR_INVALID);
	}
}

Test(cron, sunday_is_not_7_for_kubernetes)
{
	_cleanup_err_ struct err err = ERR_INIT;
	struct cron cron;

	cr_assert_eq(cron_parse("0 3 * * 7", &cron, &err), -1);
	cr_expect_str_eq(err.message, "\"7\" is not a valid day of the week: use 0 (Sunday) to 6, or SUN to SAT");
}
