/* Logs of several servers as one: include/consul/model/logs/merged_log.h. */
#include <criterion/criterion.h>

#include "consul/model/logs/merged_log.h"

Test(merged_log, are_merged_by_time)
{
	struct merged_log lines = MERGED_LOG_INIT;

	merged_log_add(&lines, "2026-01-01T10:00:00.2Z a1\n2026-01-01T10:00:01Z a2\n", 0, NULL);
	merged_log_add(&lines, "2026-01-01T10:00:00.19Z b1\n2026-01-01T10:00:01Z b2\n2026-01-01T10:00:01.000000001Z b3",
	               1, NULL);
	merged_log_sort(&lines);
	cr_assert_eq(lines.count, 5);
	cr_expect_str_eq(lines.items[0].text, "b1");
	cr_expect_str_eq(lines.items[1].text, "a1");
	cr_expect_str_eq(lines.items[2].text, "a2", "the same time: in the order in which they were added");
	cr_expect_str_eq(lines.items[3].text, "b2");
	cr_expect_str_eq(lines.items[4].text, "b3");
	cr_expect_eq(lines.items[4].server, 1);
	merged_log_release(&lines);
}

Test(merged_log, begin_after_the_last_that_was_shown)
{
	struct merged_log lines = MERGED_LOG_INIT, more = MERGED_LOG_INIT;

	merged_log_add(&lines, "2026-01-01T10:00:00.5Z first\n", 0, NULL);
	merged_log_add(&more, "2026-01-01T10:00:00.5Z first\n2026-01-01T10:00:00.51Z second\n", 0, &lines.items[0]);
	cr_assert_eq(more.count, 1);
	cr_expect_str_eq(more.items[0].text, "second");
	merged_log_release(&lines);
	merged_log_release(&more);
}

Test(merged_log, without_a_time_are_left_out_and_control_characters_are_shown)
{
	struct merged_log lines = MERGED_LOG_INIT;

	merged_log_add(&lines, "no time here\n\n2026-01-01T10:00:00Z \033[31mred\n2026-01-01T10:00:00Z", 0, NULL);
	cr_assert_eq(lines.count, 1);
	cr_expect_str_eq(lines.items[0].text, "^[[31mred");
	merged_log_release(&lines);
}
