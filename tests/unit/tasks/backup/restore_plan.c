/* Whether a restore may run, and whether it saves an undo copy. */
#include "tasks/backup/restore/plan.h"

#include <criterion/criterion.h>

static char evidence[] = "evidence";
static struct server server;
static struct cluster_state state = { .servers = &server, .server_count = 1, .lineage.index = 20 };
static struct snapshot_info snapshot = { .index = 60, .term = 2, .saved_at = 1000, .counted = true, .counts = { 50 } };
static const struct acl_set no_acls;
#define ACLS .acls = { &snapshot, &no_acls, .current = &no_acls }
static struct restore_target target = { .storage.exists = true, ACLS };
static struct restore_request request = { &snapshot, .is_latest = true };

/* Like Consul's API, this function cannot count the config entries and the intentions. */
static struct restore_plan plan_with(uint64_t keys)
{
	for (enum snapshot_kind kind = 0; kind < SNAPSHOT_KINDS; kind++)
		target.counts.known[kind] |= kind != SNAPSHOT_CONFIG && kind != SNAPSHOT_INTENTIONS;
	target.counts.counts[SNAPSHOT_KEYS] = keys;
	return restore_plan(&state, &target, &request);
}

static size_t count_worse(const struct promises *agreed, uint64_t keys)
{
	const struct restore_plan plan = plan_with(keys);
	_cleanup_promises_ struct promises now = { 0 };
	_cleanup_strv_ struct strv worse = STRV_INIT;

	restore_plan_promises(&plan, &state, &target, &now);
	promises_list_worse(agreed, &now, &worse);
	return worse.count;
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

Test(restore_plan, a_plan_is_worse_after_another_restore_but_not_after_a_write_that_the_copy_saves)
{
	static char id[] = "other";
	struct journal_run other = { .id = id, .restore.is_finished = true };
	_cleanup_promises_ struct promises agreed = { 0 };
	struct restore_plan plan;

	state.lineage.loss.evidence = evidence;
	plan = plan_with(0);
	restore_plan_promises(&plan, &state, &target, &agreed);
	cr_expect_eq(count_worse(&agreed, 1), 0);
	state.runs = (struct journal_runs){ &other, 1 };
	cr_expect_eq(count_worse(&agreed, 1), 1);
	state.lineage.loss.evidence = NULL;
	cr_expect_eq(count_worse(&agreed, 1), 2);
}

Test(restore_plan, only_a_cluster_that_is_known_to_be_empty_gets_no_copy)
{
	cr_expect_eq(plan_with(0).undo, UNDO_STORAGE);
	state.lineage.loss.evidence = evidence;
	cr_expect_eq(restore_plan(&state, &(struct restore_target){ ACLS }, &request).undo, UNDO_IMPOSSIBLE);
	cr_expect_eq(plan_with(0).undo, UNDO_NEEDLESS);
	cr_expect_eq(plan_with(1).undo, UNDO_STORAGE);
	target.counts.counts[SNAPSHOT_SERVICES] = 2;
	cr_expect_eq(plan_with(0).undo, UNDO_STORAGE);
}

Test(restore_plan, without_a_loss_every_kind_of_data_must_be_counted)
{
	target.storage.exists = false;
	cr_expect_eq(plan_with(0).undo, UNDO_IMPOSSIBLE);
	cr_expect(restore_may_be_new(&state, &target.counts, ACLS_KEPT));
	target.counts.known[SNAPSHOT_CONFIG] = target.counts.known[SNAPSHOT_INTENTIONS] = true;
	cr_expect_eq(plan_with(0).undo, UNDO_NEEDLESS);
	target.counts.counts[SNAPSHOT_CONFIG] = 1;
	cr_expect_eq(plan_with(0).undo, UNDO_IMPOSSIBLE);
	target.counts.counts[SNAPSHOT_CONFIG] = 0;
	target.counts.counts[SNAPSHOT_TOKENS] = snapshot.counts[SNAPSHOT_TOKENS] = 3;
	target.acls.request = TRISTATE_NO;
	cr_expect_eq(plan_with(0).undo, UNDO_NEEDLESS);
	target.acls.request = TRISTATE_YES;
	cr_expect_eq(plan_with(0).undo, UNDO_IMPOSSIBLE);
}

Test(restore_plan, without_storage_the_user_must_choose_a_file_or_no_copy)
{
	target.storage.exists = false;
	cr_expect_eq(plan_with(1).undo, UNDO_IMPOSSIBLE);
	request.undo.is_waived = true;
	cr_expect_eq(plan_with(1).undo, UNDO_WAIVED);
	request.undo = (struct undo_options){ .file = "before.snap" };
	cr_expect_eq(plan_with(1).undo, UNDO_FILE);
}

Test(restore_plan, only_after_a_loss_is_the_token_recreated_before_it_is_known_whether_a_copy_is_needed)
{
	const struct restore_target uncounted = { .lacks_token = true, ACLS };

	cr_expect_eq(restore_plan(&state, &uncounted, &request).undo, UNDO_IMPOSSIBLE);
	state.lineage.loss.evidence = evidence;
	cr_expect_eq(restore_plan(&state, &uncounted, &request).undo, UNDO_NEEDLESS);
}

Test(restore_plan, an_unconfirmed_upload_is_repeated_with_a_new_copy_and_its_copy_is_remembered)
{
	_cleanup_(journal_run_release) struct journal_run first = { 0 }, second = { 0 };
	struct restore_plan plan = plan_with(150);

	restore_plan_record(&plan, &state, &request, "first.snap", "first", &first.restore);
	cr_expect_null(first.restore.earlier_undo);
	state.runs = (struct journal_runs){ &first, 1 };
	plan = plan_with(50);
	cr_expect_not(plan.only_finishes);
	cr_expect_eq(plan.undo, UNDO_STORAGE);
	restore_plan_record(&plan, &state, &request, "second.snap", "second", &second.restore);
	cr_expect_str_eq(second.restore.undo, "second");
	cr_expect_str_eq(second.restore.earlier_undo, "first.snap");
}

Test(restore_plan, a_confirmed_upload_is_only_finished)
{
	struct journal_run runs[2] = { 0 };
	struct restore_plan plan = plan_with(150);

	restore_plan_record(&plan, &state, &request, NULL, NULL, &runs[0].restore);
	runs[0].restore.is_uploaded = true;
	state.runs = (struct journal_runs){ runs, 2 };
	state.lineage.loss.evidence = evidence;
	state.lineage.index = 61;
	plan = plan_with(150);
	cr_expect(plan.only_finishes && !plan.refusal && plan.undo == UNDO_NEEDLESS);

	snapshot.counts[SNAPSHOT_TOKENS] = 3;
	target.acls.request = TRISTATE_YES;
	cr_expect_not(plan_with(50).only_finishes, "other ACLs are wanted");
	target.acls.request = TRISTATE_NO;
	cr_expect(plan_with(50).only_finishes);
	snapshot.index++;
	cr_expect_not(plan_with(50).only_finishes, "another snapshot");
	snapshot.index--;
	state.lineage.index = 5;
	cr_expect_not(plan_with(50).only_finishes, "the uploaded data was lost");
	state.lineage.index = 61;
	runs[1].accepts_data = true;
	cr_expect_not(plan_with(50).only_finishes, "the user has ended the restore");
	runs[1].accepts_data = false;
	runs[0].restore.is_finished = true;
	cr_expect_not(plan_with(50).only_finishes);
	journal_run_release(&runs[0]);
}

Test(restore_plan, a_loss_that_only_the_secrets_show_needs_no_copy_of_an_empty_cluster)
{
	_cleanup_json_ cJSON *token = cJSON_Parse("{\"AccessorID\":\"a\",\"SecretID\":\"lost\"}");
	_cleanup_(acl_set_release) struct acl_set saved = { 0 };

	acl_set_add_listed(&saved, ACL_KIND_TOKEN, token);
	acl_set_sort(&saved);
	snapshot.counts[SNAPSHOT_TOKENS] = 1;
	target.storage.exists = false;
	target.acls.saved = &saved;
	target.acls.lost_token = "lost";
	cr_expect_eq(plan_with(0).undo, UNDO_NEEDLESS);
	cr_expect_eq(plan_with(1).undo, UNDO_IMPOSSIBLE);
}
