/* Whether a restore may run, and which undo copies it saves and removes. */
#include "consul/backup/restore_plan.h"

#include <criterion/criterion.h>

static char evidence[] = "evidence";
static struct cluster_state state = { .server_count = 1, .schedule.exists = true, .lineage.index = 20 };
static struct live_counts present;
static struct snapshot_info snapshot = { .index = 60, .term = 2, .saved_at = 1000, .counted = true, .counts = { 50 } };
static struct restore_request request = { &snapshot, .is_latest = true };

static struct restore_plan plan_with(uint64_t keys)
{
	for (enum snapshot_kind kind = 0; kind < SNAPSHOT_KINDS; kind++)
		present.known[kind] = true;
	present.counts[SNAPSHOT_KEYS] = keys;
	return restore_plan(&state, &present, &request);
}

Test(restore_plan, latest_is_refused_only_if_a_loss_is_reported_and_the_cluster_has_more_data)
{
	cr_expect_null(plan_with(150).refusal);
	state.lineage.loss.evidence = evidence;
	cr_expect_not_null(plan_with(51).refusal);
	cr_expect_null(plan_with(50).refusal);
	state.lineage.index = 70;
	cr_expect_not_null(plan_with(50).refusal);
	cr_expect_null(plan_with(49).refusal);
	request.is_latest = false;
	cr_expect_null(plan_with(150).refusal);
}

Test(restore_plan, a_script_that_has_waited_for_another_restore_does_not_erase_the_recovery)
{
	request.followed_loss = true;
	cr_expect_not_null(plan_with(150).refusal);
}

Test(restore_plan, only_a_cluster_that_is_known_to_be_empty_gets_no_copy)
{
	cr_expect_eq(plan_with(0).undo, UNDO_COPY);
	state.lineage.loss.evidence = evidence;
	cr_expect_eq(plan_with(0).undo, UNDO_NEEDLESS);
	cr_expect_eq(plan_with(1).undo, UNDO_COPY);
	cr_expect_eq(restore_plan(&state, &(struct live_counts){ 0 }, &request).undo, UNDO_COPY);
	present.counts[SNAPSHOT_SERVICES] = 2;
	cr_expect_eq(plan_with(0).undo, UNDO_COPY);
	state.schedule.exists = false;
	cr_expect_eq(plan_with(1).undo, UNDO_NO_SCHEDULE);
	request.has_own_copy = true;
	cr_expect_eq(plan_with(1).undo, UNDO_FILE);
}

Test(restore_plan, a_resumed_restore_keeps_the_copy_of_its_first_attempt)
{
	_cleanup_(journal_run_release) struct journal_run first = { 0 }, second = { 0 };
	struct restore_plan plan = plan_with(150);

	restore_plan_record(&plan, &state, &snapshot, "first", &first.restore);
	state.runs = (struct journal_runs){ &first, 1 };
	plan = plan_with(50);
	restore_plan_record(&plan, &state, &snapshot, "second", &second.restore);
	cr_expect(plan.is_resumed);
	cr_expect_str_eq(second.restore.copy, "first");
	snapshot.index++;
	cr_expect_not(plan_with(50).is_resumed);
	snapshot.index--;
	first.restore.is_finished = true;
	cr_expect_not(plan_with(50).is_resumed);
}

Test(restore_plan, only_the_oldest_copies_of_this_schedule_that_no_run_needs_are_surplus)
{
	static struct consul_cluster cluster;
	_cleanup_(places_release) struct places places = { .cluster = &cluster, .settings.series = "22222222" };
	_cleanup_strv_ struct strv names = STRV_INIT, surplus = STRV_INIT;

	for (int i = 0; i <= RESTORE_COPIES_MAX + 1; i++) {
		_cleanup_free_ char *line = NULL;

		places.settings.series = i == 0 ? "22222222" : "11111111";
		snapshot.saved_at += 60;
		strv_take(&names, restore_plan_copy_name(&places, &state, &snapshot));
		line = xasprintf("5000 %s", names.items[i]);
		stored_list_add(&places.list, line, true);
	}
	cr_assert_eq(places.list.count, 0);
	restore_plan_surplus(&(struct restore_plan){ .first_copy = names.items[1] }, &places, true,
	                     names.items[names.count - 1], names.items[2], &surplus);
	cr_assert_eq(surplus.count, 1);
	cr_expect_str_eq(surplus.items[0], names.items[3]);
	places.settings.spares_remote = true;
	restore_plan_surplus(&(struct restore_plan){ 0 }, &places, true, NULL, NULL, &surplus);
	cr_expect_eq(surplus.count, 1);
}
