/* Which undo copies a plan names, and which ones a run removes. */
#include "consul/plan/undo_surplus.h"

#include <criterion/criterion.h>

#include "consul/model/journal/journal.h"

enum { MINUTE = 60, DAY = 24 * 60 * MINUTE, UNCOUNTED = -1 };

static struct stored_list list;
static struct strv names; /* Of all copies that were ever added. */
static const struct undo_location location = { .list = &list, .is_remote = true, .series = "11111111" };
static const char *series = "11111111";
static char *record;
static int64_t now = 1000;

static void release(void)
{
	stored_list_release(&list);
	strv_release(&names);
	free(record);
}

TestSuite(undo_surplus, .fini = release);

static void add_copy(int64_t after_s, int64_t keys, int64_t changes, const char *version)
{
	const int64_t numbers[] = { keys, 1, 0, 100 + (int64_t)names.count };
	_cleanup_free_ char *line = NULL;

	now += after_s;
	strv_take(&names, stored_copy_name("consul", series, now, numbers, &(struct strv){ 0 }, version, changes));
	line = xasprintf("5000 %s", names.items[names.count - 1]);
	stored_list_add(&list, line, true);
}

static void plan(const char *source, const struct journal_restore *unfinished, struct promises *ret)
{
	_cleanup_(stored_list_release) struct stored_list surplus = { 0 };

	stored_list_add(&surplus, record ? record : "", false);
	undo_promise_removals(&surplus, source, unfinished, ret);
}

static void prune(const struct promises *approved)
{
	_cleanup_strv_ struct strv removals = STRV_INIT;

	undo_list_removals(&location, approved, &removals);
	ARRAY_FOR_EACH (name, removals.items, removals.count) {
		cr_expect(promises_have(approved, RISK_DELETES, *name), "%s was not named", *name);
		stored_list_remove_copy(&list, *name, true);
	}
	replace_string(&record, undo_select_surplus(&location));
}

/* `version` is set for an upgrade. */
static void run(int64_t after_s, int64_t keys, int64_t changes, const char *version)
{
	_cleanup_promises_ struct promises approved = { 0 };

	plan(NULL, NULL, &approved);
	add_copy(after_s, keys, changes, version);
	prune(&approved);
}

static void restore(int times, int64_t after_s, int64_t keys, int64_t changes)
{
	for (int i = 0; i < times; i++)
		run(after_s, keys, changes, NULL);
}

static bool has(size_t number)
{
	ARRAY_FOR_EACH (copy, list.copies, list.copy_count)
		if (str_equal(copy->name, names.items[number]))
			return true;
	return false;
}

Test(undo_surplus, the_oldest_copy_is_removed_if_all_have_changes)
{
	restore(7, 7 * DAY, 100, 10);
	cr_expect_eq(list.copy_count, UNDO_COPIES_MAX);
	cr_expect(!has(0) && !has(1));
}

Test(undo_surplus, one_overwritten_value_survives_twenty_restores)
{
	restore(5, MINUTE, 500, 400);
	restore(1, MINUTE, 20, 1);
	restore(20, 0, 20, 0);
	cr_expect_eq(list.copy_count, UNDO_COPIES_MAX);
	cr_expect(has(5));
}

Test(undo_surplus, copies_without_changes_displace_no_further_copy)
{
	restore(4, 7 * DAY, 100, 10);
	restore(20, MINUTE, 100, 0);
	cr_expect(has(0) && has(1) && has(2) && has(3));
}

Test(undo_surplus, the_first_copy_survives_retries_while_an_application_writes)
{
	restore(5, MINUTE, 5000, 4000);
	restore(1, 120 * MINUTE, 20, 3);
	restore(20, MINUTE, 20, 1);
	cr_expect(has(5));
}

Test(undo_surplus, the_first_copy_survives_retries_for_hours)
{
	restore(1, MINUTE, 20, 1);
	restore(60, 10 * MINUTE, 20, 1);
	cr_expect(has(0));
}

Test(undo_surplus, the_newest_copy_with_changes_is_named_after_the_others)
{
	_cleanup_promises_ struct promises approved = { 0 };

	add_copy(MINUTE, 20, 9, NULL);
	add_copy(MINUTE, 20, 5, NULL);
	for (int i = 0; i < 4; i++)
		add_copy(MINUTE, 20, 1, NULL);
	record = undo_select_surplus(&location);
	plan(NULL, NULL, &approved);
	cr_expect_eq(approved.count, 2);
	cr_expect(promises_have(&approved, RISK_DELETES, names.items[1]));
	cr_expect(promises_have(&approved, RISK_DELETES, names.items[2]));
}

Test(undo_surplus, the_largest_of_the_copies_without_changes_is_kept)
{
	restore(1, MINUTE, 20, 0);
	restore(1, MINUTE, 120, 0);
	restore(20, MINUTE, 20, 0);
	cr_expect(has(1));
}

Test(undo_surplus, a_copy_whose_changes_were_not_counted_has_changes)
{
	restore(1, MINUTE, 20, UNCOUNTED);
	restore(20, 7 * DAY, 30, 0);
	cr_expect(has(0));
}

Test(undo_surplus, a_run_without_the_record_removes_nothing_and_the_next_one_catches_up)
{
	restore(5, MINUTE, 20, 0);
	free(TAKE(record));
	restore(1, MINUTE, 20, 0);
	cr_expect_eq(list.copy_count, UNDO_COPIES_MAX + 1);
	restore(1, MINUTE, 20, 0);
	cr_expect_eq(list.copy_count, UNDO_COPIES_MAX);
}

Test(undo_surplus, a_named_copy_stays_if_a_job_has_removed_another_one)
{
	restore(5, 7 * DAY, 20, 1);
	stored_list_remove_copy(&list, names.items[3], true);
	restore(1, 7 * DAY, 20, 1);
	cr_expect(has(0));
}

Test(undo_surplus, the_plan_spares_the_source_and_the_copies_of_an_unfinished_restore)
{
	_cleanup_promises_ struct promises approved = { 0 };
	char earlier[] = "1970-01-22T00:16:40Z";

	for (int i = 0; i < UNDO_COPIES_MAX + 3; i++)
		add_copy(7 * DAY, 20, 1, NULL);
	record = undo_select_surplus(&location);
	plan(names.items[0], &(struct journal_restore){ .copy = names.items[3], .earlier_undo = earlier }, &approved);
	cr_assert_eq(approved.count, 1);
	cr_expect_str_eq(approved.items[0].text, "the old undo copy 1970-01-15T00:16:40Z (4.9 KiB, 20 keys, saved "
	                                         "before a restore) is removed if there are more than 5 copies");
}

Test(undo_surplus, the_copies_of_other_schedules_are_ignored)
{
	series = "22222222";
	add_copy(MINUTE, 0, 0, NULL);
	series = location.series;
	restore(7, MINUTE, 20, 0);
	cr_expect(has(0));
	cr_expect_eq(list.copy_count, UNDO_COPIES_MAX + 1);
}

Test(undo_surplus, the_last_copy_from_each_replaced_version_is_kept_in_addition)
{
	run(7 * DAY, 20, 0, "1.8.7");
	for (int i = 0; i < 10; i++)
		run(7 * DAY, 20, 0, "1.10.12");
	restore(10, 7 * DAY, 20, 1);
	cr_expect(has(0) && has(10));
	cr_expect_eq(list.copy_count, UNDO_COPIES_MAX + 2);
}

Test(undo_surplus, only_a_restore_into_the_present_data_marks_records_as_unchanged)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct journal_run *last = ARRAY_PUSH(state.runs.items, state.runs.count);

	*last = (struct journal_run){ .restore = { .index = 70, .copy = xstrdup("copy") } };
	strv_add(&last->voters, "aaaaaaaa");
	strv_add(&state.lineage.voters, "bbbbbbbb-1");
	state.lineage.index = 90;
	cr_expect_eq(undo_unchanged_index(&state), 0, "other servers");
	strv_add(&state.lineage.voters, "aaaaaaaa-1");
	cr_expect_eq(undo_unchanged_index(&state), 70);
	state.lineage.index = 60;
	cr_expect_eq(undo_unchanged_index(&state), 0, "older volumes");
	state.lineage.index = 90;
	free(TAKE(last->restore.copy));
	cr_expect_eq(undo_unchanged_index(&state), 0, "possibly no upload, and no copy");
}
