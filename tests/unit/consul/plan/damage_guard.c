/* A server with a damaged Raft log is never restarted or made the leader, and can always be replaced. */
#include <string.h>

#include <criterion/criterion.h>

#include "tasks/advice/advice.h"
#include "tasks/failover/drill.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/model/damage.h"
#include "plan_check.h"
#include "unit/tasks/recover/recovery_scene.h"
#include "util/mem.h"

#define WORDS_OF_DAMAGE "verification checksum FAILED: storage corruption"

static struct cluster_state state;
static struct strv uids;
static const struct goal replace = { .kind = GOAL_ROLLOUT, .old_claims = &uids };
static const struct goal restart = { .kind = GOAL_ROLLOUT, .created_before = SAMPLE_NOW + 1 };

static void begin(size_t servers)
{
	sample_init(&state, servers);
	sample_set_version(&state, "1.16.4");
	for (size_t i = 0; i < servers; i++) {
		_cleanup_free_ char *name = xasprintf("data-consul-%zu", i);

		replace_string(&sample_add_claim(&state, name, 100)->uid, xasprintf("%zu", i));
	}
}

static void tear_down(void)
{
	strv_release(&uids);
	cluster_state_release(&state);
}

static void damage(size_t server)
{
	state.claims[server].damage = xstrdup(WORDS_OF_DAMAGE);
}

static void expect_advice(const char *command)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	advice_assess(&state, &assessment);
	cr_expect_str_eq(sample_finding(&assessment, "log-damaged")->command, command);
}

static void run_plan(const struct goal *goal)
{
	_cleanup_(steps_release) struct steps steps = STEPS_INIT;
	_cleanup_(decision_release) struct decision last = DECISION_INIT;

	plan_forward(&state, goal, &steps, &last);
	cr_assert_eq(last.kind, DECISION_DONE, "%s", last.text);
	cr_expect_eq(state.server_count, 3);
}

static void expect_three_intact_servers(const struct goal *goal)
{
	run_plan(goal);
	cr_expect_null(damage_find(&state));
}

TestSuite(damage, .fini = tear_down);

Test(damage, every_change_except_the_replacement_is_refused)
{
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;
	const char *pod;

	begin(5);
	damage(1);
	plan_check(&state, &restart, "refuse -: *consul-1 is damaged*next start*kubectl consul replace consul-1*");
	plan_check(&state, SCALE(3), "refuse -: *consul-1 is damaged*could become the leader*");
	plan_check(&state, SCALE(7), "refuse -: *consul-1 is damaged*new server could copy*");
	strv_add(&uids, "0");
	plan_check(&state, &replace, "refuse -: *consul-1 is damaged*could become the leader*");
	drill_check(&state, NULL, &pod, &decision);
	cr_expect_eq(decision.rule, RULE_DAMAGE);
	strv_add(&uids, "1");
	plan_check(&state, &replace, "step *delete PVC data-consul-1*");
}

Test(damage, a_damaged_server_does_not_leave_because_its_container_would_restart)
{
	begin(3);
	sample_set_leave_on_terminate(&state, 0);
	strv_add(&uids, "2");
	plan_check(&state, &replace, "step leave*");
	damage(2);
	plan_check(&state, &replace, "step *delete PVC data-consul-2*");
}

Test(damage, two_damaged_servers_first_give_the_leadership_to_the_third)
{
	struct goal without_transfer = replace;

	begin(3);
	damage(0);
	damage(1);
	expect_advice("kubectl consul replace consul-0 consul-1 -n ns");
	strv_add(&uids, "0");
	strv_add(&uids, "1");
	without_transfer.cannot_transfer = true;
	plan_check(&state, &without_transfer, "refuse -: *leadership cannot be transferred*operator:write*");
	plan_check(&state, &replace, "step *id-2 via consul-0*");
	expect_three_intact_servers(&replace);
}

Test(damage, a_damaged_leader_that_cannot_transfer_is_replaced)
{
	begin(3);
	sample_set_version(&state, "1.14.11");
	damage(0);
	strv_add(&uids, "0");
	plan_check(&state, &replace, "step *delete PVC data-consul-0*");
}

Test(damage, two_servers_grow_to_three_under_an_intact_leader)
{
	begin(2);
	damage(0);
	expect_advice("kubectl consul scale 3 -n ns");
	plan_check(&state, SCALE(3), "step *id-1 via consul-0*");
	run_plan(SCALE(3));
}

Test(damage, a_single_server_is_neither_restarted_nor_copied)
{
	begin(1);
	damage(0);
	expect_advice("kubectl consul explain log-damaged");
	plan_check(&state, &restart, "refuse -: *consul-0 is damaged*explain log-damaged");
	plan_check(&state, SCALE(3), "refuse -: *no undamaged voter*explain log-damaged");
}

Test(damage, a_restart_replaces_a_server_without_a_pvc_first)
{
	sample_init(&state, 3);
	for (size_t i = 0; i < 3; i++)
		sample_keep_data(&state, i, DATA_VOLUME_POD);
	state.servers[1].pod.damage = xstrdup(WORDS_OF_DAMAGE);
	expect_advice("kubectl consul restart consul-1 -n ns");
	plan_check(&state, &restart, "step *replace consul-1*");
	expect_three_intact_servers(&restart);
}

Test(damage, a_server_that_is_down_can_be_repaired_first)
{
	begin(3);
	damage(1);
	sample_stop(&state, 2, "CrashLoopBackOff");
	strv_add(&uids, "2");
	plan_check(&state, &replace, "step *delete PVC data-consul-2*");
}

Test(damage, no_new_server_starts_with_a_damaged_pvc)
{
	begin(3);
	sample_add_claim(&state, "data-consul-4", 50)->damage = xstrdup(WORDS_OF_DAMAGE);
	plan_check(&state, SCALE(5, .force = true, .unchecked = true),
	           "refuse -: PVC data-consul-4 has a damaged Raft log*--delete-claims*");
	plan_check(&state, SCALE(5, .delete_claims = true), "step replicas 4*");
}

Test(damage, an_unread_log_is_not_an_intact_log)
{
	struct goal unchecked = restart;
	struct err *unread;

	begin(3);
	unchecked.unchecked = true;
	unread = &state.servers[1].diagnostics.damage.unread;
	err_set(unread, ERR_UNAVAILABLE, "cannot read the log of consul-1");
	plan_check(&state, &restart, "refuse -: *cannot read the log of consul-1*(may pass)*");
	plan_check(&state, &unchecked, "step *");
	unread->kind = ERR_FORBIDDEN;
	plan_check(&state, &restart, "refuse -: *pods/log*");
	sample_set_version(&state, "1.14.11");
	plan_check(&state, &restart, "step *");
}

Test(damage, a_snapshot_comes_from_an_intact_server)
{
	begin(3);
	cr_expect_str_eq(snapshot_source(&state)->name, "consul-0");
	damage(0);
	damage(1);
	cr_expect_str_eq(snapshot_source(&state)->name, "consul-2");
	damage(2);
	cr_expect_str_eq(snapshot_source(&state)->name, "consul-0");
}

Test(damage, a_recovery_does_not_restart_damaged_data_beside_intact_data, .fini = outage_end)
{
	recovery_scene_begin(&outage, 5);
	for (size_t i = 2; i < 5; i++)
		recovery_scene_empty(&outage, i);
	outage.snapshot.servers[0].diagnostics.damage.words = xstrdup(WORDS_OF_DAMAGE);
	outage.options.force = true;
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage, "the Raft log of consul-0 is damaged*");
	recovery_scene_empty(&outage, 0);
	free(TAKE(outage.snapshot.servers[0].diagnostics.damage.words));
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_GO);
}

Test(damage, a_recovery_from_only_damaged_data_needs_force, .fini = outage_end)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	outage.snapshot.servers[0].diagnostics.damage.words = xstrdup(WORDS_OF_DAMAGE);
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage, "every remaining server has a damaged Raft log*");
	cr_expect(outage.recovery.forceable);
}
