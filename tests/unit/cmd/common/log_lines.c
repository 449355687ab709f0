/* Logs of several servers as one: include/cmd/common/log_lines.h. */
#include <criterion/criterion.h>

#include "cmd/common/log_lines.h"

Test(log_lines, are_merged_by_time)
{
	struct log_lines lines = LOG_LINES_INIT;

	log_lines_add(&lines, "2026-01-01T10:00:00.2Z a1\n2026-01-01T10:00:01Z a2\n", 0, NULL);
	log_lines_add(&lines, "2026-01-01T10:00:00.19Z b1\n2026-01-01T10:00:01Z b2\n2026-01-01T10:00:01.000000001Z b3",
	              1, NULL);
	log_lines_sort(&lines);
	cr_assert_eq(lines.count, 5);
	cr_expect_str_eq(lines.items[0].text, "b1");
	cr_expect_str_eq(lines.items[1].text, "a1");
	cr_expect_str_eq(lines.items[2].text, "a2", "the same time: in the order in which they were added");
	cr_expect_str_eq(lines.items[3].text, "b2");
	cr_expect_str_eq(lines.items[4].text, "b3");
	cr_expect_eq(lines.items[4].server, 1);
	log_lines_release(&lines);
}

Test(log_lines, begin_after_the_last_that_was_shown)
{
	struct log_lines lines = LOG_LINES_INIT, more = LOG_LINES_INIT;

	log_lines_add(&lines, "2026-01-01T10:00:00.5Z first\n", 0, NULL);
	log_lines_add(&more, "2026-01-01T10:00:00.5Z first\n2026-01-01T10:00:00.51Z second\n", 0, &lines.items[0]);
	cr_assert_eq(more.count, 1);
	cr_expect_str_eq(more.items[0].text, "second");
	log_lines_release(&lines);
	log_lines_release(&more);
}

Test(log_lines, without_a_time_are_left_out_and_control_characters_are_shown)
{
	struct log_lines lines = LOG_LINES_INIT;

	log_lines_add(&lines, "no time here\n\n2026-01-01T10:00:00Z \033[31mred\n2026-01-01T10:00:00Z", 0, NULL);
	cr_assert_eq(lines.count, 1);
	cr_expect_str_eq(lines.items[0].text, "^[[31mred");
	log_lines_release(&lines);
}
