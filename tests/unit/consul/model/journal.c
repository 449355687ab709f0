/* The journal, and what it shows about lost data and leftover PVCs. Every step passes through the stored text. */
#include <criterion/criterion.h>

#include "../plan/plan_check.h"
#include "tasks/failover/drill.h"
#include "consul/model/journal/journal.h"
#include "consul/model/journal/leftover.h"

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S };

static struct cluster_state state;
static cJSON *lease;

static void write_run(int number, const char *result, const struct lineage *lineage)
{
	struct journal_run run = { .id = xasprintf("%d", number),
		                   .user = xstrdup("alice@host"),
		                   .command = xasprintf("scale %d", number),
		                   .result = xstrdup_null(result),
		                   .began_at = SAMPLE_NOW,
		                   .values = number };

	journal_write(lease, &run, lineage);
	journal_run_release(&run);
}

static void observe(void)
{
	journal_read_lineage(lease, &state.lineage);
	lineage_follow(&state.lineage, &state);
}

static void run_command(void)
{
	observe();
	write_run(1, NULL, &state.lineage);
}

static void restore(void)
{
	observe();
	lineage_accept(&state.lineage);
	write_run(1, NULL, &state.lineage);
	observe();
}

static void set_journal(const char *text)
{
	json_set(json_member(lease, "metadata"), "annotations",
	         json_object(JOURNAL_ANNOTATION, json_string(text), NULL));
}

/* There are five PVCs of the same age, however many servers there are. */
static void create(size_t servers)
{
	sample_init(&state, servers);
	state.set.created_at = SAMPLE_NOW - DAY_S;
	for (int i = 0; i < 5; i++) {
		_cleanup_free_ char *name = xasprintf("data-consul-%d", i);

		sample_add_claim(&state, name, DAY_S)->volume = xstrdup("volume");
	}
}

static void set_up(void)
{
	lease = json_object("metadata", cJSON_CreateObject(), NULL);
	create(3);
	run_command();
	state.taken_at += HOUR_S;
}

static void tear_down(void)
{
	cJSON_Delete(lease);
	cluster_state_release(&state);
}

static void set_raft(uint64_t term, uint64_t index)
{
	ARRAY_FOR_EACH (server, state.servers, state.server_count) {
		struct self *self = &server->view.self;

		self->term = term;
		self->last_log_index = self->commit_index = self->applied_index = index;
	}
}

static void erase(size_t ordinal)
{
	_cleanup_free_ char *id = xasprintf("new-%zu", ordinal);

	replace_string(&state.servers[ordinal].view.self.id, xstrdup(id));
	ARRAY_FOR_EACH (server, state.servers, state.server_count) {
		replace_string(&server->view.peers[ordinal].id, xstrdup(id));
		replace_string(&server->view.members[ordinal].id, xstrdup(id));
	}
}

static void renew_claim(size_t ordinal)
{
	replace_string(&state.claims[ordinal].uid, xasprintf("new-%zu", ordinal));
	state.claims[ordinal].created_at = state.taken_at;
}

/* The first three servers get empty volumes. The Raft position afterward is higher, and so proves nothing. */
static void replace_all(int64_t interval_s, bool is_recorded)
{
	set_raft(9, 5000);
	for (size_t i = 0; i < 3; i++) {
		erase(i);
		renew_claim(i);
		state.taken_at += interval_s;
		if (is_recorded)
			run_command();
	}
	state.taken_at += HOUR_S;
	observe();
}

static void reject_token(void)
{
	state.token.source = TOKEN_FOUND;
	for (size_t i = 0; i < 3; i++) {
		sample_silence(&state, i, ERR_FORBIDDEN, "403 (ACL not found)");
		sample_silence_cause(&state, i, ERR_CAUSE_ACL, NULL, NULL);
		state.servers[i].view.status.leader_address = xstrdup("10.0.0.10:8300");
	}
}

TestSuite(journal, .init = set_up, .fini = tear_down);

Test(journal, a_loss_outlasts_other_runs_and_ends_with_a_restore)
{
	replace_all(0, false);
	sample_check(&state, "CRITICAL data-lost foreign-claims");
	run_command();
	state.taken_at += (int64_t)30 * DAY_S;
	observe();
	sample_check(&state, "CRITICAL data-lost foreign-claims");
	plan_check(&state, SCALE(5), "refuse -: PVC data-consul-3 belongs to a lost*last copy*");
	plan_check(&state, SCALE(5, .delete_claims = true), "refuse -: *last copy*");
	restore();
	sample_check(&state, "HEALTHY foreign-claims");
	plan_check(&state, SCALE(5, .force = true, .unchecked = true), "refuse -: PVC data-consul-3*--delete-claims*");
	plan_check(&state, SCALE(5, .delete_claims = true), "step *data-consul-3*");
}

Test(journal, the_raft_position_proves_that_volumes_were_erased_in_place)
{
	for (size_t i = 0; i < 3; i++)
		erase(i);
	set_raft(9, 20);
	observe();
	sample_check(&state, "CRITICAL data-lost foreign-claims");
	set_raft(2, 5000);
	observe();
	sample_check(&state, "CRITICAL data-lost foreign-claims");
}

Test(journal, a_repeated_first_term_shows_that_only_the_raft_directories_were_erased)
{
	set_raft(2, 20);
	state.servers[0].pod.containers[0].started_at = state.taken_at - 60;
	observe();
	sample_check(&state, "CRITICAL data-lost foreign-claims");
}

Test(journal, a_deposed_leader_with_an_older_log_is_no_loss)
{
	set_raft(2, 900);
	observe();
	cr_assert_null(state.lineage.loss.evidence);
}

Test(journal, pods_date_the_data_of_servers_without_claims)
{
	set_raft(9, 5000);
	for (size_t i = 0; i < 3; i++) {
		erase(i);
		sample_keep_data(&state, i, DATA_VOLUME_POD);
		state.servers[i].pod.created_at = state.taken_at;
	}
	observe();
	cr_assert(state.lineage.loss.is_proven);
}

Test(journal, recorded_replacements_keep_old_claims_usable)
{
	replace_all(20, true);
	sample_check(&state, "HEALTHY leftover-claims");
	plan_check(&state, SCALE(5), "step replicas 4*");
}

Test(journal, unrecorded_replacements_are_no_loss_but_leave_old_claims_in_doubt)
{
	replace_all(20, false);
	sample_check(&state, "HEALTHY foreign-claims");
	plan_check(&state, SCALE(5, .force = true), "refuse -: PVC data-consul-3*older than the data of every*");
	plan_check(&state, SCALE(5, .unchecked = true), "step replicas 4*");
}

Test(journal, a_recovery_from_servers_that_the_journal_does_not_know_is_no_loss)
{
	cluster_state_release(&state);
	create(5);
	state.taken_at += HOUR_S;
	replace_all(0, false);
	cr_assert_null(state.lineage.loss.evidence);
	/* These pods started after the loss, on leftover PVCs. */
	state.servers[3].pod.created_at = state.servers[4].pod.created_at = state.taken_at;
	observe();
	cr_assert(state.lineage.loss.is_proven);
	state.claims[3].created_at = SAMPLE_NOW + 1;
	observe();
	cr_assert_null(state.lineage.loss.evidence);
}

Test(journal, a_recovery_from_a_server_that_had_just_joined_is_no_loss)
{
	sample_no_leader(&state);
	erase(2);
	renew_claim(2);
	run_command();
	sample_lead(&state, 2);
	replace_all(0, false);
	cr_assert_eq(state.lineage.at, state.taken_at);
	cr_assert_null(state.lineage.loss.evidence);
}

Test(journal, a_cleanly_removed_server_is_not_taken_for_a_missing_voter)
{
	cluster_state_release(&state);
	create(5);
	run_command();
	cluster_state_release(&state);
	create(3);
	run_command();
	sample_no_leader(&state);
	for (int i = 0; i < 3; i++) {
		_cleanup_free_ char *ip = xasprintf("10.0.9.%d", i);

		sample_add_peer(&state, NULL, ip, true);
		ARRAY_FOR_EACH (server, state.servers, state.server_count)
			replace_string(&server->view.peers[3 + i].id, xasprintf("gone-%d", i));
	}
	sample_check_finding(&state, "quorum-lost", NULL, NULL, "kubectl consul explain quorum-lost");
}

Test(journal, replacements_after_an_unrecorded_scale_up_from_one_server_are_no_loss)
{
	state.lineage.size = 1;
	write_run(1, NULL, &state.lineage);
	replace_all(20, false);
	cr_assert_null(state.lineage.loss.evidence);
}

Test(journal, copies_of_the_volumes_are_no_loss)
{
	for (size_t i = 0; i < 3; i++)
		renew_claim(i);
	observe();
	cr_assert_null(state.lineage.loss.evidence);
}

/* The first servers run again, on new PVCs. */
static void attach_first_volumes(uint64_t index)
{
	const int64_t now = state.taken_at + HOUR_S;

	cluster_state_release(&state);
	create(3);
	state.taken_at = now;
	for (size_t i = 0; i < 3; i++) {
		replace_string(&state.claims[i].uid, xasprintf("attached-%zu", i));
		state.claims[i].created_at = now;
	}
	set_raft(9, index);
	observe();
}

Test(journal, data_that_returns_on_new_claims_ends_the_loss)
{
	const uint64_t index = (uint64_t)state.lineage.index;

	replace_all(0, false);
	run_command();
	attach_first_volumes(index);
	cr_assert_null(state.lineage.loss.evidence);
}

Test(journal, older_copies_of_the_volumes_lack_only_the_newest_data)
{
	const uint64_t index = (uint64_t)state.lineage.index;

	attach_first_volumes(index - 1);
	cr_assert(state.lineage.loss.is_proven && state.lineage.loss.is_partial);
	replace_all(0, false);
	run_command();
	attach_first_volumes(index - 1);
	run_command();
	observe();
	cr_assert(state.lineage.loss.is_proven && state.lineage.loss.is_partial);
}

/* Leaves one server without a journal, whose StatefulSet was changed twice, and whose PVC is newer than its backup. */
static void back_up_one_server(const char *server_id)
{
	cluster_state_release(&state);
	create(1);
	set_journal(NULL);
	replace_string(&state.servers[0].view.peers[0].id, xstrdup("aaaaaa00"));
	state.set.generation = 3;
	state.schedule.saved_at = state.taken_at - 60;
	state.schedule.file = xasprintf("5000 consul-2026-01-01T000000Z.k50-s1-t0-i70-c%s.snap", server_id);
	renew_claim(0);
	set_raft(3, 500);
	observe();
}

Test(journal, the_last_backup_stands_in_for_a_missing_journal)
{
	back_up_one_server("bbbbbb");
	cr_assert(state.lineage.loss.evidence && !state.lineage.loss.is_proven);
	back_up_one_server("aaaaaa");
	cr_assert_null(state.lineage.loss.evidence);
	set_raft(3, 69);
	observe();
	cr_assert_not_null(state.lineage.loss.evidence);
}

Test(journal, a_first_leader_on_volumes_that_were_used_before_is_suspect)
{
	set_journal(NULL);
	set_raft(2, 20);
	state.set.generation = 1;
	state.servers[0].pod.containers[0].started_at = state.taken_at - 60;
	/* The first pod has waited a day for its image. */
	state.servers[0].pod.created_at = state.claims[0].created_at;
	observe();
	cr_assert_null(state.lineage.loss.evidence);
	state.servers[0].pod.created_at = state.taken_at - 60;
	observe();
	cr_assert(state.lineage.loss.evidence && strstr(state.lineage.loss.evidence, "younger than its volumes"));
	set_raft(3, 20);
	observe();
	cr_assert_null(state.lineage.loss.evidence);
}

Test(journal, restores_of_earlier_releases_are_recognized_unless_their_command_was_cut)
{
	static const char *const commands[] = { "snapshot restore latest --yes",
		                                "snapshot restore latest --key-prefix a",
		                                "snapshot restore latest --key ... --yes",
		                                "snapshot restore a-very-long-name..." };

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		_cleanup_free_ char *text = xasprintf(
		    "{\"runs\":[{\"id\":\"1\",\"user\":\"u\",\"command\":\"%s\",\"began\":1,\"result\":\"done\"}]}",
		    commands[i]);
		_cleanup_(journal_runs_release) struct journal_runs runs = { 0 };

		set_journal(text);
		journal_read_runs(lease, &runs);
		cr_assert_eq(runs.count, 1);
		cr_expect_eq(runs.items->restore.is_finished, i == 0, "%s", commands[i]);
	}
}

Test(journal, a_reinstallation_is_only_a_warning)
{
	state.set.created_at = state.taken_at;
	replace_all(0, false);
	sample_check(&state, "HEALTHY data-maybe-lost foreign-claims");
}

Test(journal, a_statefulset_that_was_recreated_at_another_time_does_not_excuse_a_loss)
{
	state.set.created_at = SAMPLE_NOW + 1;
	replace_all(0, false);
	cr_assert(state.lineage.loss.is_proven);
	state.set.created_at = state.taken_at;
	observe();
	cr_assert(state.lineage.loss.is_proven);
}

Test(journal, ages_replace_a_missing_or_damaged_journal)
{
	static const char *const texts[] = { NULL, "", "[1]", "{\"runs\":7,\"data\":{\"at\":\"x\"}}", "{\"data\":" };

	replace_all(0, false);
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		set_journal(texts[i]);
		run_command();
		observe();
		sample_check(&state, "HEALTHY data-maybe-lost foreign-claims");
		plan_check(&state, SCALE(5), "refuse -: PVC data-consul-3*");
	}
	state.taken_at += (int64_t)8 * DAY_S;
	observe();
	cr_assert_null(state.lineage.loss.evidence);
}

Test(journal, a_damaged_journal_blocks_nothing)
{
	set_journal("{\"data\":{\"at\":1700000000,\"index\":9999,\"term\":9,\"voters\":3,\"volumes\":[1]}}");
	observe();
	sample_check(&state, "HEALTHY leftover-claims");
	plan_check(&state, SCALE(5), "step replicas 4*");
}

Test(journal, an_unknown_token_shows_a_loss_only_with_new_claims)
{
	reject_token();
	observe();
	cr_assert_null(state.lineage.loss.evidence);
	for (size_t i = 0; i < 3; i++)
		renew_claim(i);
	observe();
	cr_assert(state.lineage.loss.is_proven);
	restore();
	cr_assert_null(state.lineage.loss.evidence);
	cr_assert_eq(leftover_find(&state, 5, 0).fault, LEFTOVER_FOREIGN);
}

Test(journal, no_run_continues_over_a_server_with_foreign_data)
{
	_cleanup_strv_ struct strv uids = STRV_INIT;
	const struct goal replace = { .kind = GOAL_ROLLOUT, .old_claims = &uids };
	_cleanup_(decision_release) struct decision failover = DECISION_INIT;
	const char *victim;

	replace_all(0, false);
	restore();
	cluster_state_release(&state);
	create(4);
	state.taken_at += HOUR_S;
	replace_all(0, false);
	/* With a longer log of the same term, the server follows the leader but keeps its former peers. */
	state.servers[3].view.self.last_log_index++;
	ARRAY_FOR_EACH (peer, state.servers[3].view.peers, state.servers[3].view.peer_count) {
		replace_string(&peer->id, xasprintf("lost-%s", peer->id));
		replace_string(&peer->address, xasprintf("1%s", peer->address));
	}
	sample_check_finding(&state, "foreign-data", NULL, NULL, "kubectl consul replace consul-3 -n ns");
	plan_check(&state, SCALE(5, .delete_claims = true), "refuse consul-3: *uses the data of a lost*");
	plan_check(&state, ROLLOUT, "refuse consul-3: *");
	drill_check(&state, NULL, &victim, &failover);
	cr_assert_eq(failover.rule, RULE_FOREIGN_DATA);
	plan_check(&state, SCALE(3), "step *");
	strv_add(&uids, "uid-data-consul-3");
	plan_check(&state, &replace, "step *");
	strv_add(&uids, "new-1");
	plan_check(&state, &replace, "refuse consul-3: *");
	sample_silence(&state, 1, ERR_TIMEOUT, "no answer in time");
	plan_check(&state, &replace, "refuse consul-3: *uses the data of a lost*");
}

Test(journal, no_change_follows_a_loss_while_the_claims_cannot_be_listed)
{
	state.claims_known = false;
	sample_gap(&state, GAP_KEY_CLAIMS, ERR_UNAVAILABLE, "internal error");
	observe();
	plan_check(&state, ROLLOUT, "done*");
	replace_all(0, false);
	plan_check(&state, ROLLOUT, "*cannot list PVCs*");
}

Test(journal, advice_adds_no_server_on_a_foreign_claim)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;

	replace_all(0, false);
	restore();
	state.set.replicas = 0;
	cluster_state_asleep(&state, &pods);
	cr_assert_eq(pods.count, 3);
	cr_assert(strv_contains(&pods, "consul-2"));
}

Test(journal, keeps_the_newest_runs_within_its_limit)
{
	_cleanup_(journal_run_release) struct journal_run found = { 0 };
	const char *text;

	for (int i = 2; i <= 300; i++) {
		write_run(i, NULL, &state.lineage);
		write_run(i, "done", &state.lineage);
	}
	text = json_string_at(lease, "metadata.annotations|" JOURNAL_ANNOTATION);
	cr_assert_leq(strlen(text), JOURNAL_BYTES_MAX);
	cr_assert_not_null(strstr(text, "scale 250"));
	cr_assert_not(journal_find_run(lease, 299, &found));
	cr_assert(journal_find_run(lease, 300, &found));
	cr_assert_str_eq(found.result, "done");
}

Test(journal, a_late_result_does_not_overwrite_the_data_of_a_later_run)
{
	struct lineage earlier = { .at = 1 };

	write_run(2, NULL, &state.lineage);
	write_run(1, "done", &earlier);
	journal_read_lineage(lease, &state.lineage);
	cr_assert_eq(state.lineage.at, SAMPLE_NOW);
}
