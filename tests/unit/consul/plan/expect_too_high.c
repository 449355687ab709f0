/* Empty servers that expect more servers than there are, as after a scale-down and a loss of all data. */
#include <criterion/criterion.h>

#include "consul/model/labels.h"
#include "consul/plan/plan.h"
#include "unit/consul/sample.h"
#include "util/mem.h"

static struct cluster_state state;
static struct decision decision;

static void set_tag(size_t index, int64_t expect)
{
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		server->view.members[index].expect = expect;
}

static void begin(void)
{
	sample_init(&state, 3);
	sample_no_leader(&state);
	sample_set_expect(&state, 5, true);
	replace_string(&state.set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	for (size_t i = 0; i < 3; i++) {
		struct self *self = &state.servers[i].view.self;

		self->last_log_index = self->commit_index = self->applied_index = self->term = 0;
		self->role = RAFT_FOLLOWER;
		sample_forget_peer(&state, -1, state.servers[i].name);
		set_tag(i, 5);
	}
}

static void end(void)
{
	decision_release(&decision);
	cluster_state_release(&state);
}

TestSuite(expect_too_high, .init = begin, .fini = end);

static enum decision_kind decide(void)
{
	decision_release(&decision);
	plan_next(&state, &(struct goal){ .kind = GOAL_UNBLOCK }, &decision);
	return decision.kind;
}

Test(expect_too_high, health_advises_deploy)
{
	sample_check_finding(&state, "no-leader", NULL, NULL, "kubectl consul deploy -n ns");
	set_tag(0, 3);
	sample_check_finding(&state, "no-leader", NULL, NULL, "kubectl consul deploy -n ns");
}

Test(expect_too_high, the_setting_is_lowered_before_the_servers_restart)
{
	cr_assert_eq(decide(), DECISION_STEP);
	cr_expect_eq(decision.step.kind, STEP_EXPECT);
	cr_expect_eq(decision.step.number, 3);
	sample_set_expect(&state, 3, true);
	for (size_t i = 0; i < 3; i++) {
		cr_assert_eq(decide(), DECISION_STEP);
		cr_expect_eq(decision.step.kind, STEP_RESTART);
		cr_expect_str_eq(decision.step.object, state.servers[i].name);
		set_tag(i, 3);
	}
	cr_expect_eq(decide(), DECISION_DONE);
}

Test(expect_too_high, nothing_changes_if_a_server_has_data)
{
	state.servers[2].view.self.last_log_index = 7;
	cr_expect_eq(decide(), DECISION_DONE);
}

Test(expect_too_high, the_setting_stays_while_a_server_does_not_run)
{
	sample_stop(&state, 2, "CrashLoopBackOff");
	cr_expect_eq(decide(), DECISION_DONE);
}

Test(expect_too_high, a_setting_of_another_tool_stays)
{
	sample_set_expect(&state, 5, false);
	cr_expect_eq(decide(), DECISION_DONE);
}
