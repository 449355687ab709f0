/* plan_forward from a wait: what happens by itself, and all steps after it. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"
#include "util/str.h"

#define JOINS_5TH "step replicas 5: replicas 4 -> 5: consul-4 joins; 4/4 -> 5/5"

/* ------------------------------------------------------------------------------------- one that comes */

Test(plan_settled, a_server_without_a_vote)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_set_voter(&snapshot, -1, "consul-3", false);
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: joined, not voting yet", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	/* It is starting, and is not wanted any more. */
	sample_init(&snapshot, 5);
	sample_set_voter(&snapshot, -1, "consul-3", false);
	CHECK_FORWARD(&snapshot, SCALE(3), "step replicas 4: replicas 5 -> 4: consul-4 leaves and stops; 4/4 -> 3/3",
	              "step replicas 3: replicas 4 -> 3: consul-3 leaves and stops; 3/3 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
	/* Nothing else is left to do. */
	sample_init(&snapshot, 3);
	sample_set_voter(&snapshot, -1, "consul-2", false);
	CHECK_FORWARD(&snapshot, SCALE(3), "waits for consul-2: joined, not voting yet", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_settled, a_server_that_is_not_in_raft)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_leave(&snapshot, 3);
	sample_see(&snapshot, -1, "consul-3", MEMBER_ALIVE);
	sample_set_min_quorum(&snapshot, 2);
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: running, not in raft yet", JOINS_5TH,
	              "step min-quorum 3 via consul-0: *; 5/5 -> 5/5", "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	/* No server knows it yet. */
	sample_init(&snapshot, 4);
	sample_leave(&snapshot, 3);
	sample_forget_member(&snapshot, -1, "consul-3");
	sample_silence(&snapshot, 3, ERR_UNREACHABLE, "connection refused");
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: running, not responding yet", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	/* It answers, but is not in raft, and so knows no leader. */
	sample_init(&snapshot, 4);
	sample_leave(&snapshot, 3);
	sample_forget_member(&snapshot, -1, "consul-3");
	sample_set_leader(&snapshot, 3, NULL);
	for (size_t i = 0; i < 4; i++)
		sample_forget_peer(&snapshot, 3, snapshot.servers[i].name);
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: running, not in raft yet", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
}

Test(plan_settled, a_server_without_a_pod)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_lose_pod(&snapshot, 3);
	sample_leave(&snapshot, 3);
	sample_forget_member(&snapshot, -1, "consul-3");
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: pod not created yet", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	/* A server with the same name and another address was there before. */
	sample_init(&snapshot, 4);
	sample_lose_pod(&snapshot, 3);
	sample_leave(&snapshot, 3);
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: pod not created yet", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	/* Kubernetes has not created the pod yet. */
	sample_init(&snapshot, 4);
	sample_lose_pod(&snapshot, 3);
	sample_leave(&snapshot, 3);
	snapshot.set.generation = 2;
	snapshot.set.observed_generation = 1;
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: pod not created yet", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	sample_init(&snapshot, 3);
	snapshot.set.generation = 2;
	snapshot.set.observed_generation = 1;
	CHECK_FORWARD(&snapshot, SCALE(4, .force = true), "waits for waiting for Kubernetes to notice the last change",
	              "step replicas 4: replicas 3 -> 4: consul-3 joins; 3/3 -> 4/4", "done");
	plan_expect_end(&snapshot, SCALE(4), 4);
}

Test(plan_settled, a_server_that_cannot_be_scheduled)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_never_ran(&snapshot, 3, NULL);
	sample_leave(&snapshot, 3);
	sample_forget_member(&snapshot, -1, "consul-3");
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: not scheduled: *", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
}

Test(plan_settled, a_voter_that_is_not_stable_yet)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	snapshot.servers[3].pod.ready = false;
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: voting, not ready yet", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	sample_init(&snapshot, 4);
	snapshot.servers[3].view.self.last_log_index = 10;
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: a Raft voter, 990 log entries behind", JOINS_5TH,
	              "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	sample_init(&snapshot, 4);
	sample_see(&snapshot, -1, "consul-3", MEMBER_FAILED);
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3 is a Raft voter, but gossip reports it as failed",
	              JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	/* The leader sees it, another server does not yet; a stopping server does not count. */
	sample_init(&snapshot, 4);
	sample_see(&snapshot, 1, "consul-3", MEMBER_FAILED);
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: a Raft voter, but consul-1 sees it as failed",
	              JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
	sample_init(&snapshot, 3);
	sample_see(&snapshot, 1, "consul-2", MEMBER_FAILED);
	CHECK_FORWARD(&snapshot, SCALE(3), "waits for consul-2: a Raft voter, but consul-1 sees it as failed", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

/* ------------------------------------------------------------------------------------- one that goes */

Test(plan_settled, a_pod_that_stops)
{
	struct cluster_state snapshot;

	/* With and without its vote; stopping already, or not. */
	for (int way = 0; way < 4; way++) {
		sample_init(&snapshot, 4);
		sample_set_replicas(&snapshot, 3);
		if (way & 1)
			sample_leave(&snapshot, 3);
		snapshot.servers[3].pod.deleting = way & 2;
		CHECK_FORWARD(&snapshot, SCALE(3), way & 2 ? "waits for consul-3: stopping" : "waits for consul-3: *",
		              "done");
		plan_expect_end(&snapshot, SCALE(3), 3);
	}
	sample_init(&snapshot, 5);
	sample_set_replicas(&snapshot, 4);
	snapshot.servers[4].pod.deleting = true;
	CHECK_FORWARD(&snapshot, SCALE(3), "waits for consul-4: stopping",
	              "step replicas 3: replicas 4 -> 3: consul-3 leaves and stops; 4/4 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
	/* Scaled up again. */
	sample_init(&snapshot, 5);
	sample_set_replicas(&snapshot, 4);
	snapshot.servers[4].pod.deleting = true;
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-4: stopping", JOINS_5TH, "done");
	plan_expect_end(&snapshot, SCALE(5), 5);
}

/* It is killed before it has left: then it has failed, and is still a voter. */
Test(plan_settled, a_pod_that_stops_without_a_leave)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_set_replicas(&snapshot, 3);
	sample_set_leave_on_terminate(&snapshot, 0);
	snapshot.servers[3].pod.deleting = true;
	CHECK_FORWARD(&snapshot, SCALE(3), "waits for consul-3: stopping",
	              "step force-leave consul-3 via consul-0: *; 3/4 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_settled, two_pods_that_stop_and_one_is_the_leader)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_set_replicas(&snapshot, 3);
	sample_lead(&snapshot, 4);
	snapshot.servers[4].pod.deleting = true;
	CHECK_FORWARD(&snapshot, SCALE(3), "waits for consul-*", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

/* It was told to leave, and is still in raft. */
Test(plan_settled, a_victim_that_is_leaving)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_set_leave_on_terminate(&snapshot, 0);
	sample_see(&snapshot, -1, "consul-4", MEMBER_LEAVING);
	CHECK_FORWARD(&snapshot, SCALE(3), "waits for consul-4: leaving",
	              "step replicas 4: replicas 5 -> 4: consul-4 stops; 4/4 -> 4/4",
	              "step leave via consul-3: consul-3 leaves Consul; 4/4 -> 3/3",
	              "step replicas 3: replicas 4 -> 3: consul-3 stops; 3/3 -> 3/3", "done");
	plan_expect_end(&snapshot, SCALE(3), 3);
}

Test(plan_settled, a_member_that_is_leaving)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_scale(&snapshot, 3, MEMBER_LEAVING);
	sample_forget_peer(&snapshot, -1, "consul-3");
	CHECK_FORWARD(&snapshot, REAP, "waits for consul-3: leaving", "done");
	plan_expect_end(&snapshot, REAP, 3);
}

Test(plan_settled, a_claim_that_is_being_deleted)
{
	struct cluster_state snapshot;
	const struct goal *goal = SCALE(5, .delete_claims = true);

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-3", 60)->deleting = true;
	sample_add_claim(&snapshot, "data-consul-4", 60);
	CHECK_FORWARD(&snapshot, goal, "waits for PVC data-consul-3: being deleted",
	              "step replicas 4: replicas 3 -> 4: consul-3 joins; 3/3 -> 4/4",
	              "step delete-claim data-consul-4: *; 4/4 -> 4/4", JOINS_5TH, "done");
	plan_expect_end(&snapshot, goal, 5);
}

/* --------------------------------------------------------------------------------------- not foreseen */

/* A refusal is not a wait, even if it may pass. */
Test(plan_settled, a_refusal_is_no_wait)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_lose_pod(&snapshot, 1);
	CHECK_FORWARD(&snapshot, SCALE(3), "refuse consul-1: *");
	cluster_state_release(&snapshot);
	/* Waiting for another server does not help either. */
	sample_init(&snapshot, 6);
	sample_set_replicas(&snapshot, 5);
	snapshot.servers[5].pod.deleting = true;
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-5: stopping", "refuse consul-1: consul-1 is a voter *");
	cluster_state_release(&snapshot);
	sample_init(&snapshot, 6);
	sample_set_replicas(&snapshot, 5);
	snapshot.servers[5].pod.deleting = true;
	sample_leave(&snapshot, 4);
	sample_never_ran(&snapshot, 4, "ImagePullBackOff");
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-5: stopping",
	              "refuse consul-4: consul-4 is not healthy: *");
	cluster_state_release(&snapshot);
	sample_init(&snapshot, 4);
	sample_set_voter(&snapshot, -1, "consul-3", false);
	sample_roll(&snapshot, 0);
	CHECK_FORWARD(&snapshot, SCALE(5), "waits for consul-3: *",
	              "refuse consul-0: a rolling update is in progress*");
	cluster_state_release(&snapshot);
}
