/* How the versions of a key are ordered and compared. tests/cli/key_history.c reads real archives. */
#include "tasks/backup/restore/key_history.h"

#include <criterion/criterion.h>

#define LINE(time_, series_, rest_) "5000 consul-2026-01-" time_ "T000000Z-" series_ rest_ ".snap\n"

static struct places places;
static struct key_history history;

static void end(void)
{
	key_history_release(&history);
	stored_list_release(&places.list);
}

TestSuite(key_history, .fini = end, .timeout = 300);

/* Each character of `values` is the key's value in one snapshot. "-" means absent, and "?" means unread. */
static void expect_changes(const char *values, const char *expected)
{
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	key_history_release(&history);
	key_history_init(&history, &places, "key");
	cr_assert_eq(history.count, strlen(values));
	for (size_t i = 0; i < history.count; i++) {
		history.versions[i].is_read = values[i] != '?';
		history.versions[i].has_key = !strchr("-?", values[i]);
		history.versions[i].sum[0] = (unsigned char)values[i];
	}
	key_history_compare(&history, &places);
	ARRAY_FOR_EACH (version, history.versions, history.count)
		strv_add(&words, key_change_name(version->change));
	joined = strv_join(&words, " ", " ");
	cr_expect_str_eq(joined, expected, "%s: %s", values, joined);
}

Test(key_history, an_unread_snapshot_proves_no_creation_or_deletion)
{
	stored_list_add(&places.list, LINE("01", "aaaaaaaa", "") LINE("02", "aaaaaaaa", "") LINE("03", "aaaaaaaa", ""),
	                true);
	expect_changes("?a?", "unread present unread");
	expect_changes("a?a", "present unread unchanged");
	cr_expect_null(key_history_last_change(&history));
	expect_changes("a-b", "present deleted created");
	cr_expect_eq(key_history_last_change(&history)->previous, &history.versions[0]);
}

Test(key_history, compares_each_schedule_of_a_remote_only_with_itself)
{
	stored_list_add(&places.list, LINE("01", "aaaaaaaa", "") LINE("02", "bbbbbbbb", "") LINE("03", "aaaaaaaa", ""),
	                true);
	expect_changes("a-a", "present absent unchanged");
}

Test(key_history, orders_a_backup_and_an_undo_copy_of_the_same_second_by_index)
{
	stored_list_add(
	    &places.list,
	    LINE("01", "aaaaaaaa", ".k1-s0-t0-i10-caaaaaa") LINE("01", "aaaaaaaa", ".k1-s0-t0-i9-caaaaaa.undo"), false);
	expect_changes("ab", "present changed");
	cr_expect(history.versions[0].item->is_copy);
}
