/* When autopilot's stabilization time is shortened, and when a run may rely on a young server. */
#include <criterion/criterion.h>

#include "consul/model/labels.h"
#include "consul/plan/promotion.h"
#include "plan_check.h"
#include "util/mem.h"

static void set_age(struct cluster_state *state, size_t index, int64_t age_s)
{
	state->servers[index].pod.created_at = SAMPLE_NOW - 100;
	state->servers[index].pod.containers[0].started_at = SAMPLE_NOW - age_s;
}

static void init_ours(struct cluster_state *state, size_t servers)
{
	sample_init(state, servers);
	state->set.managed_by = xstrdup(MANIFEST_MANAGED_BY);
	state->autopilot.stabilization_ms = STABILIZATION_DEFAULT_MS;
}

/* consul-3 and consul-4 have run for 3 s, and wait for their votes. */
static void init_joining(struct cluster_state *state)
{
	init_ours(state, 5);
	sample_set_voter(state, -1, "consul-3", false);
	sample_set_voter(state, -1, "consul-4", false);
	set_age(state, 3, 3);
	set_age(state, 4, 3);
}

static bool shortens(struct cluster_state *state)
{
	const bool result = promotion_plan(state, SCALE(5)).shortens;

	cluster_state_release(state);
	return result;
}

Test(promotion, the_time_is_short_only_while_sound_servers_wait)
{
	struct cluster_state state;

	init_joining(&state);
	cr_expect(shortens(&state));
	init_ours(&state, 5);
	cr_expect_not(shortens(&state));
}

Test(promotion, one_doubtful_server_keeps_the_usual_time)
{
	struct cluster_state state;

	init_joining(&state);
	state.servers[4].pod.containers[0].restarts = 1;
	cr_expect_not(shortens(&state), "it has crashed");
	init_joining(&state);
	set_age(&state, 4, 1);
	cr_expect(promotion_plan(&state, SCALE(5)).watches);
	cr_expect_not(shortens(&state), "it has only just started");
	init_joining(&state);
	set_age(&state, 4, 60);
	cr_expect_not(shortens(&state), "autopilot has a reason not to promote it");
	init_joining(&state);
	state.servers[4].view.self.last_log_index = state.servers[4].view.self.applied_index = 1;
	cr_expect_not(shortens(&state), "it has not caught up");
	init_joining(&state);
	sample_forget_peer(&state, 4, "consul-4");
	cr_expect_not(shortens(&state), "it lacks only a few entries, but they include its own addition");
	init_joining(&state);
	sample_stop(&state, 2, "CrashLoopBackOff");
	cr_expect_not(shortens(&state), "the quorum would depend on the new servers");
	init_joining(&state);
	sample_silence(&state, 4, ERR_TIMEOUT, "no response");
	cr_expect_not(shortens(&state), "it does not respond");
	init_joining(&state);
	sample_add_peer(&state, "vm1", "192.0.2.9", false);
	cr_expect_not(shortens(&state), "a peer without a pod would be promoted too");
	init_joining(&state);
	sample_roll(&state, 0);
	cr_expect_not(shortens(&state), "Kubernetes would not wait before it stops the next server");
}

Test(promotion, a_time_that_is_not_ours_is_left_alone)
{
	struct cluster_state state;

	init_joining(&state);
	replace_string(&state.set.managed_by, xstrdup("Helm"));
	cr_expect_not(shortens(&state), "another tool has deployed the servers");
	init_joining(&state);
	state.autopilot.stabilization_ms = 30000;
	cr_expect_not(shortens(&state), "the user has set it through the API");
	init_joining(&state);
	state.autopilot.is_stabilization_chosen = true;
	cr_expect_not(shortens(&state), "the user's settings have the default value");
	init_joining(&state);
	state.autopilot = (struct autopilot_state){ 0 };
	cr_expect_not(shortens(&state), "it could not be read");
}

static void expect_guarded(struct cluster_state *state, const struct goal *goal, const char *expected)
{
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;
	_cleanup_free_ char *line = NULL;

	plan_next(state, goal, &decision);
	promotion_guard(state, goal, 0, &decision);
	line = plan_line(&decision);
	cr_expect(str_starts_with(line, expected), "got \"%s\", not \"%s\"", line, expected);
	cluster_state_release(state);
}

Test(promotion, no_step_relies_on_a_server_that_is_younger_than_the_usual_time)
{
	const struct goal *const goals[] = {
		SCALE(7), SCALE(3), SCALE(5), &(const struct goal){ .kind = GOAL_ROLLOUT, .created_before = SAMPLE_NOW }
	};
	struct cluster_state state;

	for (size_t i = 0; i < ARRAY_SIZE(goals); i++) {
		init_ours(&state, 5);
		set_age(&state, 2, 9);
		expect_guarded(&state, goals[i], "wait consul-2: consul-2: must keep running for 10s");
		init_ours(&state, 5);
		set_age(&state, 2, 10);
		expect_guarded(&state, goals[i], goals[i]->replicas == 5 ? "done" : "step");
	}
}

Test(promotion, only_a_rollout_of_several_servers_ends_without_waiting)
{
	struct cluster_state state;

	init_ours(&state, 3);
	set_age(&state, 2, 3);
	for (int64_t restarted = 1; restarted <= 2; restarted++) {
		_cleanup_(decision_release) struct decision decision = { .kind = DECISION_DONE };

		promotion_guard(&state, ROLLOUT, restarted, &decision);
		cr_expect_eq(decision.kind, restarted == 1 ? DECISION_WAIT : DECISION_DONE);
	}
	cluster_state_release(&state);
}

Test(promotion, a_clock_that_is_far_ahead_does_not_stop_the_run)
{
	struct cluster_state state;

	init_ours(&state, 3);
	set_age(&state, 2, -300);
	expect_guarded(&state, SCALE(5), "step");
}

Test(promotion, a_clock_that_is_behind_does_not_make_a_new_pod_look_old)
{
	struct cluster_state state;

	init_ours(&state, 3);
	set_age(&state, 2, 300);
	state.servers[2].pod.created_at = SAMPLE_NOW - 5;
	expect_guarded(&state, SCALE(5), "wait consul-2");
}

Test(promotion, unread_settings_do_not_end_the_wait)
{
	struct cluster_state state;

	init_ours(&state, 3);
	set_age(&state, 2, 5);
	state.autopilot = (struct autopilot_state){ 0 };
	expect_guarded(&state, SCALE(5), "wait consul-2");
}
