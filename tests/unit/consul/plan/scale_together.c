/* scale: how many servers start together, and the bootstrap_expect that this needs. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"

static void init(struct cluster_state *state, size_t servers, int64_t expect, bool can_change)
{
	sample_init(state, servers);
	sample_set_expect(state, expect, can_change);
}

Test(plan_together, the_quorum_survives_if_all_new_servers_fail_after_their_promotion)
{
	struct cluster_state state;

	init(&state, 3, 3, true);
	CHECK_FORWARD(&state, SCALE(11), "step expect 11: change bootstrap_expect from 3 to 11, *",
	              "step replicas 5: replicas 3 -> 5: consul-3 and consul-4 start together*; 3/3 -> 5/5",
	              "step replicas 9: *; 5/5 -> 9/9", "step replicas 11: *; 9/9 -> 11/11", "done");
	cluster_state_release(&state);
}

Test(plan_together, one_server_grows_by_single_servers_up_to_three)
{
	struct cluster_state state;

	init(&state, 1, 1, true);
	CHECK_FORWARD(&state, SCALE(5), "step expect 3: *", "step replicas 2: *", "step replicas 3: *",
	              "step expect 5: *", "step replicas 5: *", "done");
	cluster_state_release(&state);
}

Test(plan_together, new_servers_are_never_a_majority_of_bootstrap_expect)
{
	static const struct {
		int64_t expect;
		const char *expected;
	} cases[] = {
		{ 3, "step replicas 6: *" }, { 4, "step replicas 7: *" },  { 5, "step replicas 7: *" },
		{ 7, "step replicas 8: *" }, { 20, "step replicas 9: *" },
	};
	struct cluster_state state;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		init(&state, 5, cases[i].expect, false);
		plan_expect(&state, SCALE(11), cases[i].expected);
	}
	sample_init(&state, 5);
	plan_expect(&state, SCALE(11), "step replicas 6: *");
}

Test(plan_together, servers_join_one_by_one_if_the_configmap_cannot_be_changed)
{
	struct cluster_state state;

	init(&state, 3, 3, true);
	plan_expect(&state, SCALE(5, .cannot_set_expect = true), "step replicas 4: *");
}

Test(plan_together, ordered_pods_join_one_by_one)
{
	struct cluster_state state;

	init(&state, 3, 3, true);
	replace_string(&state.set.pod_management, xstrdup("OrderedReady"));
	plan_expect(&state, SCALE(5), "step replicas 4: *");
}

Test(plan_together, the_old_pvc_of_every_new_server_is_deleted_first)
{
	struct cluster_state state;

	init(&state, 3, 5, true);
	sample_add_claim(&state, "data-consul-4", 60);
	plan_expect(&state, SCALE(5, .delete_claims = true), "step delete-claim data-consul-4*");
}

Test(plan_together, scaling_down_lowers_bootstrap_expect_to_no_less_than_three)
{
	struct cluster_state state;

	init(&state, 7, 7, true);
	plan_expect(&state, SCALE(1, .force = true), "step expect 3: change bootstrap_expect from 7 to 3*");
	init(&state, 3, 7, true);
	plan_expect(&state, SCALE(3), "done");
}

Test(plan_together, the_way_back_does_not_wait_for_new_servers_that_have_failed)
{
	struct cluster_state state;

	init(&state, 5, 3, true);
	sample_stop(&state, 3, "CrashLoopBackOff");
	sample_stop(&state, 4, "CrashLoopBackOff");
	plan_expect(&state, SCALE(3), "step replicas 4: *consul-4 is dead; 3/5 -> 3/5");
	init(&state, 5, 3, true);
	sample_never_ran(&state, 3, "ImagePullBackOff");
	sample_forget_member(&state, -1, "consul-3");
	sample_forget_peer(&state, -1, "consul-3");
	plan_expect(&state, SCALE(3), "step *consul-4 leaves*; 4/4 -> 3/3");
}

Test(plan_together, the_way_back_still_needs_the_remaining_servers_and_a_quorum)
{
	struct cluster_state state;

	init(&state, 5, 3, true);
	sample_stop(&state, 2, "CrashLoopBackOff");
	plan_expect(&state, SCALE(3), "refuse consul-2: *");
	init(&state, 3, 3, true);
	sample_stop(&state, 1, "CrashLoopBackOff");
	plan_expect(&state, SCALE(1, .force = true), "refuse *(every step must preserve the quorum)*");
}
