/* plan_forward: all steps to a goal, with the arithmetic, worked out by hand. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"
#include "util/str.h"

/* -------------------------------------------------------------------------------------------- up */

Test(plan_predict, three_to_five)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_set_min_quorum(&snapshot, 2);
	CHECK_FORWARD(&snapshot, SCALE(5), "step replicas 4: replicas 3 -> 4: consul-3 joins; 3/3 -> 4/4",
	              "step replicas 5: replicas 4 -> 5: consul-4 joins; 4/4 -> 5/5",
	              "step min-quorum 3 via consul-0: autopilot's min_quorum 2 -> 3; 5/5 -> 5/5", "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
}

Test(plan_predict, one_to_three)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	CHECK_FORWARD(&snapshot, SCALE(3), "step replicas 2: replicas 1 -> 2: consul-1 joins; 1/1 -> 2/2",
	              "step replicas 3: replicas 2 -> 3: consul-2 joins; 2/2 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

/* bootstrap_expect is set once, before the first server joins. */
Test(plan_predict, one_to_three_of_servers_that_would_bootstrap_alone)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_set_expect(&snapshot, 1, true);
	CHECK_FORWARD(&snapshot, SCALE(3),
	              "step expect 3: change bootstrap_expect from 1 to 3, so that no joining server starts a separate "
	              "cluster; 1/1 -> 1/1",
	              "step replicas 2: replicas 1 -> 2: consul-1 joins; 1/1 -> 2/2",
	              "step replicas 3: replicas 2 -> 3: consul-2 joins; 2/2 -> 3/3", "done");
	cr_expect_eq(snapshot.expect.expect, 3);
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_predict, up_with_ordinals_that_start_elsewhere_and_claims_that_are_deleted)
{
	struct cluster_state snapshot;
	const struct goal *goal = SCALE(5, .delete_claims = true);

	sample_init_from(&snapshot, 100, 3);
	sample_add_claim(&snapshot, "data-consul-101", 86400);
	sample_add_claim(&snapshot, "data-consul-103", 86400);
	sample_add_claim(&snapshot, "data-consul-104", 30 * 86400);
	sample_add_claim(&snapshot, "data-consul-105", 86400);
	CHECK_FORWARD(&snapshot, goal,
	              "step delete-claim data-consul-103: delete PVC data-consul-103 (24h old); 3/3 -> 3/3",
	              "step replicas 4: replicas 3 -> 4: consul-103 joins; 3/3 -> 4/4",
	              "step delete-claim data-consul-104: delete PVC data-consul-104 (30d old); 4/4 -> 4/4",
	              "step replicas 5: replicas 4 -> 5: consul-104 joins; 4/4 -> 5/5",
	              "step delete-claim data-consul-105: delete PVC data-consul-105 (24h old); 5/5 -> 5/5", "done");
	cr_expect_eq(snapshot.claim_count, 1);
	plan_expect_end(&snapshot, goal, 5);
}

/* ------------------------------------------------------------------------------------------ down */

Test(plan_predict, five_to_three)
{
	struct cluster_state snapshot;
	const struct goal *goal = SCALE(3, .delete_claims = true);

	sample_init(&snapshot, 5);
	sample_set_min_quorum(&snapshot, 3);
	for (size_t i = 0; i < 5; i++)
		sample_add_claim(&snapshot,
		                 (const char *const[]){ "data-consul-0", "data-consul-1", "data-consul-2",
		                                        "data-consul-3", "data-consul-4" }[i],
		                 86400);
	CHECK_FORWARD(&snapshot, goal, "step replicas 4: replicas 5 -> 4: consul-4 leaves and stops; 5/5 -> 4/4",
	              "step replicas 3: replicas 4 -> 3: consul-3 leaves and stops; 4/4 -> 3/3",
	              "step min-quorum 2 via consul-0: autopilot's min_quorum 3 -> 2; 3/3 -> 3/3",
	              "step delete-claim data-consul-3: *; 3/3 -> 3/3",
	              "step delete-claim data-consul-4: *; 3/3 -> 3/3", "done");
	plan_expect_end(&snapshot, goal, 3);
}

Test(plan_predict, five_to_three_of_servers_that_do_not_leave_by_themselves)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_set_leave_on_terminate(&snapshot, 0);
	CHECK_FORWARD(&snapshot, SCALE(3), "step leave via consul-4: consul-4 leaves Consul; 5/5 -> 4/4",
	              "step replicas 4: replicas 5 -> 4: consul-4 stops; 4/4 -> 4/4",
	              "step leave via consul-3: consul-3 leaves Consul; 4/4 -> 3/3",
	              "step replicas 3: replicas 4 -> 3: consul-3 stops; 3/3 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_predict, five_to_three_when_the_victim_leads_and_can_hand_over)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_lead(&snapshot, 4);
	CHECK_FORWARD(&snapshot, SCALE(3),
	              "step transfer-leader id-0 via consul-4: consul-4 transfers leadership; 5/5 -> 5/5",
	              "step replicas 4: replicas 5 -> 4: consul-4 leaves and stops; 5/5 -> 4/4",
	              "step replicas 3: replicas 4 -> 3: consul-3 leaves and stops; 4/4 -> 3/3", "done");
	cr_expect_str_eq(snapshot.servers[2].view.self.leader_address, "10.0.0.10:8300");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_predict, five_to_three_when_the_victim_leads_and_cannot_hand_over)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_set_version(&snapshot, "1.8.7");
	sample_lead(&snapshot, 4);
	CHECK_FORWARD(&snapshot, SCALE(3), "step replicas 4: replicas 5 -> 4: consul-4 leaves and stops; 5/5 -> 4/4",
	              "step replicas 3: replicas 4 -> 3: consul-3 leaves and stops; 4/4 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
	sample_init(&snapshot, 5);
	sample_set_version(&snapshot, "1.8.7");
	sample_set_leave_on_terminate(&snapshot, 0);
	sample_lead(&snapshot, 4);
	CHECK_FORWARD(&snapshot, SCALE(3),
	              "step leave via consul-4: consul-4 leaves Consul and gives up leadership; 5/5 -> 4/4",
	              "step replicas 4: replicas 5 -> 4: consul-4 stops; 4/4 -> 4/4",
	              "step leave via consul-3: consul-3 leaves Consul; 4/4 -> 3/3",
	              "step replicas 3: replicas 4 -> 3: consul-3 stops; 3/3 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

/* With raft protocol 2 no next leader can be named: any other server may be it. */
Test(plan_predict, five_to_three_when_any_other_server_may_lead)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_lead(&snapshot, 4);
	for (size_t i = 0; i < 5; i++)
		for (size_t k = 0; k < 5; k++) {
			struct peer *peer = &snapshot.servers[i].view.peers[k];

			replace_string(&peer->id, xstrdup(peer->address));
		}
	CHECK_FORWARD(&snapshot, SCALE(3), "step transfer-leader \"\" via consul-4: *; 5/5 -> 5/5",
	              "step replicas 4: *consul-4 leaves and stops; 5/5 -> 4/4", "step replicas 3: *; 4/4 -> 3/3",
	              "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_predict, three_to_one)
{
	struct cluster_state snapshot;
	const struct goal *goal = SCALE(1, .force = true);

	sample_init(&snapshot, 3);
	sample_lead(&snapshot, 1);
	CHECK_FORWARD(&snapshot, goal, "step replicas 2: replicas 3 -> 2: consul-2 leaves and stops; 3/3 -> 2/2",
	              "step transfer-leader id-0 via consul-1: consul-1 transfers leadership; 2/2 -> 2/2",
	              "step leave via consul-1: consul-1 leaves Consul; 2/2 -> 1/1",
	              "step replicas 1: replicas 2 -> 1: consul-1 stops; 1/1 -> 1/1", "done");
	plan_expect_end(&snapshot, goal, 1);
}

/* The last but one cannot leave: the plan ends there, and two servers stay. */
Test(plan_predict, three_to_one_where_servers_cannot_leave)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_set_leave_on_terminate(&snapshot, 0);
	CHECK_FORWARD(&snapshot, SCALE(1, .force = true, .cannot_leave = "consul-1"),
	              "step leave via consul-2: *; 3/3 -> 2/2", "step replicas 2: *consul-2 stops; 2/2 -> 2/2",
	              "refuse consul-1: consul-1 cannot leave, *");
	cluster_state_release(&snapshot);
}

Test(plan_predict, a_dead_victim_is_cleaned_up_before_the_next_goes)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_lose_pod(&snapshot, 4);
	CHECK_FORWARD(&snapshot, SCALE(3), "step replicas 4: replicas 5 -> 4: consul-4 is dead; 4/5 -> 4/5",
	              "step force-leave consul-4 via consul-0: *; 4/5 -> 4/4",
	              "step replicas 3: replicas 4 -> 3: consul-3 leaves and stops; 4/4 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_predict, a_victim_that_cannot_leave_is_cleaned_up_before_the_next_goes)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_set_leave_on_terminate(&snapshot, 0);
	CHECK_FORWARD(&snapshot, SCALE(3, .cannot_leave = "consul-4"),
	              "step replicas 4: replicas 5 -> 4: consul-4 stops (it cannot leave); 5/5 -> 4/5",
	              "step force-leave consul-4 via consul-0: *; 4/5 -> 4/4",
	              "step leave via consul-3: consul-3 leaves Consul; 4/4 -> 3/3",
	              "step replicas 3: replicas 4 -> 3: consul-3 stops; 3/3 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_predict, a_non_voter_leaves_too)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_set_voter(&snapshot, -1, "consul-4", false);
	CHECK_FORWARD(&snapshot, SCALE(3), "step replicas 4: *consul-4 leaves and stops; 4/4 -> 4/4",
	              "step replicas 3: *consul-3 leaves and stops; 4/4 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

/* When its pod is gone, only the run that scaled it away knows that it belonged to the cluster. */
Test(plan_predict, a_dead_victim_of_another_name_is_cleaned_up)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	for (size_t i = 0; i < 5; i++)
		replace_string(&snapshot.servers[i].view.members[4].name, xstrdup("node-e"));
	sample_stop(&snapshot, 4, NULL);
	sample_see(&snapshot, -1, "node-e", MEMBER_FAILED);
	CHECK_FORWARD(&snapshot, SCALE(3), "step replicas 4: *consul-4 is dead; 4/5 -> 4/5",
	              "step force-leave node-e via consul-0: *; 4/5 -> 4/4", "step replicas 3: *; 4/4 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

/* ------------------------------------------------------------------------------------------ reap */

Test(plan_predict, members_that_only_a_follower_lists_are_all_reaped)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_scale(&snapshot, 3, MEMBER_LEFT);
	for (size_t i = 0; i < 2; i++) {
		const char *name = i == 0 ? "consul-3" : "consul-4";

		sample_forget_peer(&snapshot, -1, name);
		sample_forget_member(&snapshot, 0, name);
	}
	sample_forget_member(&snapshot, 1, "consul-4");
	sample_see(&snapshot, 2, "consul-4", MEMBER_FAILED);
	CHECK_FORWARD(&snapshot, PRUNE, "step prune consul-3 via consul-1: *", "step force-leave consul-4 *",
	              "step prune consul-4 *", "done");
	plan_expect_end(&snapshot, PRUNE, 3);
}

Test(plan_predict, two_failed_are_reaped_one_after_the_other)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_scale(&snapshot, 3, MEMBER_FAILED);
	CHECK_FORWARD(
	    &snapshot, PRUNE,
	    "step force-leave consul-3 via consul-0: force-leave consul-3 (10.0.0.13), which has failed; 3/5 -> 3/4",
	    "step prune consul-3 via consul-0: *; 3/4 -> 3/4", "step force-leave consul-4 via consul-0: *; 3/4 -> 3/3",
	    "step prune consul-4 via consul-0: *; 3/3 -> 3/3", "done");
	plan_expect_end(&snapshot, PRUNE, 3);
	sample_init(&snapshot, 5);
	sample_scale(&snapshot, 3, MEMBER_FAILED);
	CHECK_FORWARD(&snapshot, REAP, "step force-leave consul-3 via consul-0: *; 3/5 -> 3/4",
	              "step force-leave consul-4 via consul-0: *; 3/4 -> 3/3", "done");
	plan_expect_end(&snapshot, REAP, 3);
}

Test(plan_predict, a_voter_that_has_left_is_removed)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_scale(&snapshot, 3, MEMBER_LEFT);
	sample_add_peer(&snapshot, NULL, "10.0.0.77", false);
	CHECK_FORWARD(&snapshot, REAP, "step remove-peer id-3 via consul-0: *; 3/5 -> 3/4",
	              "step remove-peer id-4 via consul-0: *; 3/4 -> 3/3",
	              "step remove-peer 10.0.0.77:8300 via consul-0: *; 3/3 -> 3/3", "done");
	plan_expect_end(&snapshot, REAP, 3);
}

/* A scale that was begun without the plugin is finished first: then it goes up. */
Test(plan_predict, leftovers_are_removed_before_servers_join)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_scale(&snapshot, 3, MEMBER_FAILED);
	CHECK_FORWARD(&snapshot, SCALE(5), "step force-leave consul-3 via consul-0: *; 3/4 -> 3/3",
	              "step replicas 4: replicas 3 -> 4: consul-3 joins; 3/3 -> 4/4",
	              "step replicas 5: replicas 4 -> 5: consul-4 joins; 4/4 -> 5/5", "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
}

/* From every size to every other, for both kinds of servers and each leader: it ends, and rule 1 holds. */
Test(plan_predict, every_way_ends)
{
	for (size_t from = 1; from <= 7; from++)
		for (int64_t to = 1; to <= 7; to++)
			for (size_t leader = 0; leader < from; leader++)
				for (int64_t leaves = 0; leaves < 2; leaves++) {
					struct cluster_state snapshot;
					struct steps steps = STEPS_INIT;
					const struct goal *goal = SCALE(to, .force = true);
					struct decision last;

					sample_init(&snapshot, from);
					sample_lead(&snapshot, leader);
					sample_set_leave_on_terminate(&snapshot, leaves);
					sample_set_version(&snapshot, leaves ? "1.21.0" : "1.8.7");
					plan_forward(&snapshot, goal, &steps, &last);
					cr_expect_eq(last.kind, DECISION_DONE);
					for (size_t i = 0; i < steps.count; i++)
						cr_expect_geq(steps.items[i].after.live_voters,
						              steps.items[i].after.quorum);
					steps_release(&steps);
					decision_release(&last);
					plan_expect_end(&snapshot, goal, to);
				}
}
