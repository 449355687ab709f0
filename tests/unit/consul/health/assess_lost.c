/* consul/assess: why there is no quorum, who may come back, and what is to be done then. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"

#include "util/mem.h"
#include "util/str.h"

static void lose_data(struct cluster_state *snapshot, size_t server)
{
	struct agent_view *view = &snapshot->servers[server].view;

	agent_view_clear_peers(view);
	view->peers_known = true;
	view->peers_source = PEERS_SELF;
	replace_string(&view->self.id, xstrdup("new"));
	view->self.last_log_index = 0;
	sample_set_leader(snapshot, (int)server, NULL);
}

/* Seen on a real cluster: the claims of two of three servers were deleted with their pods. */
Test(assess_lost, a_majority_without_data_is_one_finding)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_no_leader(&snapshot);
	for (size_t i = 1; i < 3; i++) {
		lose_data(&snapshot, i);
		replace_string(&snapshot.servers[i].pod.ip, i == 1 ? xstrdup("10.0.0.71") : xstrdup("10.0.0.72"));
		replace_string(&snapshot.servers[0].view.peers[i].name, NULL);
		for (size_t k = 0; k < 3; k++) {
			struct member *member = &snapshot.servers[k].view.members[i];

			replace_string(&member->address, xstrdup(snapshot.servers[i].pod.ip));
			replace_string(&member->id, xstrdup("new"));
		}
	}
	sample_check_finding(
	    &snapshot, "quorum-lost",
	    "1 voter is alive, 2 are needed; dead or not responding: 10.0.0.11:8300 and 10.0.0.12:8300",
	    "consul-1 and consul-2 run without Raft data and cannot replace the lost voters",
	    "kubectl consul recover -n ns");
	sample_expect(&snapshot, "CRITICAL quorum-lost");
}

static void expect_lost(struct cluster_state *snapshot, const char *cause, const char *command)
{
	sample_check_finding(snapshot, "quorum-lost", NULL, cause, command);
	cluster_state_release(snapshot);
}

static void stop_too_old(struct cluster_state *snapshot, size_t server)
{
	sample_stop(snapshot, server, "CrashLoopBackOff");
	snapshot->servers[server].startup_error = STARTUP_NEWER;
	replace_string(&snapshot->servers[server].exit_message, xstrdup("Unrecognized msg type 31"));
}

/* Only where that gives a quorum: the image does not bring a server back that has lost its data. */
Test(assess_lost, a_downgrade_of_the_majority_goes_back_to_the_newer_image)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_no_leader(&snapshot);
	stop_too_old(&snapshot, 1);
	stop_too_old(&snapshot, 2);
	expect_lost(&snapshot,
	            "this Consul version cannot read the servers' data; the data is intact, so use the image of the "
	            "Consul version that wrote the data",
	            "kubectl rollout undo statefulset/consul -n ns");
	sample_init(&snapshot, 5);
	sample_no_leader(&snapshot);
	lose_data(&snapshot, 1);
	lose_data(&snapshot, 2);
	lose_data(&snapshot, 3);
	stop_too_old(&snapshot, 4);
	expect_lost(&snapshot,
	            "consul-1, consul-2 and consul-3 run without Raft data and cannot replace the lost voters",
	            "kubectl consul recover -n ns");
}

/* Addresses are used again: a server without data is not the voter that had its address. */
Test(assess_lost, an_empty_server_with_a_voters_address_is_not_that_voter)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_no_leader(&snapshot);
	lose_data(&snapshot, 1);
	lose_data(&snapshot, 2);
	expect_lost(&snapshot, "consul-1 and consul-2 run without Raft data and cannot replace the lost voters",
	            "kubectl consul recover -n ns");
}

Test(assess_lost, waits_if_enough_voters_can_return)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_no_leader(&snapshot);
	lose_data(&snapshot, 2);
	sample_stop(&snapshot, 3, "ContainerCreating");
	sample_stop(&snapshot, 4, "ContainerCreating");
	sample_add_claim(&snapshot, "data-consul-3", 5000);
	sample_add_claim(&snapshot, "data-consul-4", 5000);
	expect_lost(&snapshot,
	            "consul-3 and consul-4 may still have data; if so, that is enough for a quorum, and the cluster "
	            "recovers by itself when the servers with data return",
	            "kubectl get pods -n ns -o wide");
	sample_init(&snapshot, 5);
	sample_no_leader(&snapshot);
	for (size_t i = 1; i < 4; i++)
		lose_data(&snapshot, i);
	sample_stop(&snapshot, 4, "ContainerCreating");
	sample_add_claim(&snapshot, "data-consul-4", 5000);
	expect_lost(&snapshot,
	            "consul-1, consul-2 and consul-3 run without Raft data and cannot replace the lost voters; "
	            "consul-4 can return, but that is not enough for a quorum",
	            "kubectl consul explain quorum-lost"); /* `recover` would wait for the data of consul-4. */
}

/* Its claim was made when there was no leader any more. */
Test(assess_lost, a_voter_with_a_new_volume_cannot_return)
{
	for (int is_new = 0; is_new < 2; is_new++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 3);
		sample_no_leader(&snapshot);
		snapshot.servers[0].view.self.last_contact_ms = 100 * 1000;
		for (size_t i = 1; i < 3; i++) {
			sample_stop(&snapshot, i, "ContainerCreating");
			sample_add_claim(&snapshot, i == 1 ? "data-consul-1" : "data-consul-2", is_new ? 50 : 5000);
		}
		if (is_new)
			expect_lost(
			    &snapshot,
			    "the volumes of consul-1 and consul-2 are new, and do not have the data of the lost voters",
			    "kubectl consul recover -n ns");
		else
			expect_lost(&snapshot,
			            "their pods are not running or not responding; the cluster recovers by itself when "
			            "they return with their PVCs",
			            "kubectl get pods -n ns -o wide");
	}
}

/* `recover` would refuse, because their data may be intact. The crashes have their own findings. */
Test(assess_lost, a_crashing_majority_does_not_lead_to_recover)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_no_leader(&snapshot);
	for (size_t i = 1; i < 3; i++) {
		sample_stop(&snapshot, i, "CrashLoopBackOff");
		sample_add_claim(&snapshot, i == 1 ? "data-consul-1" : "data-consul-2", 5000);
	}
	expect_lost(&snapshot, NULL, "kubectl get pods -n ns -o wide");
}

/* `kubectl scale`, faster than servers can leave; gossip may have forgotten their names since. */
Test(assess_lost, a_majority_that_was_scaled_away_is_scaled_back)
{
	for (int forgotten = 0; forgotten < 2; forgotten++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 5);
		sample_no_leader(&snapshot);
		sample_scale(&snapshot, 2, MEMBER_FAILED);
		for (size_t i = 0; i < 2 && forgotten; i++)
			for (size_t k = 2; k < 5; k++)
				replace_string(&snapshot.servers[i].view.peers[k].name, NULL);
		if (forgotten) {
			sample_forget_member(&snapshot, -1, "consul-2");
			sample_forget_member(&snapshot, -1, "consul-3");
			sample_forget_member(&snapshot, -1, "consul-4");
		}
		sample_add_claim(&snapshot, "data-consul-2", 5000);
		sample_add_claim(&snapshot, "data-consul-3", 5000);
		sample_add_claim(&snapshot, "data-consul-4", 5000);
		expect_lost(&snapshot,
		            "a scale-down removed consul-2, consul-3 and consul-4 without a graceful leave; the PVCs "
		            "still have the data",
		            "kubectl scale statefulset/consul --replicas=5 -n ns");
	}
}

Test(assess_lost, without_claims_there_is_no_scale_back)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_no_leader(&snapshot);
	sample_scale(&snapshot, 2, MEMBER_FAILED);
	sample_add_claim(&snapshot, "data-consul-0", 5000);
	expect_lost(&snapshot, "the lost voters have no pods, and cannot return by themselves",
	            "kubectl consul recover -n ns");
}

/* It has left, and its process is about to end. */
Test(assess_lost, a_voter_whose_raft_is_shut_down_is_dead)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_no_leader(&snapshot);
	snapshot.servers[1].view.self.role = RAFT_SHUTDOWN;
	snapshot.servers[2].view.self.role = RAFT_SHUTDOWN;
	sample_expect(&snapshot, "CRITICAL quorum-lost");
}

/* Seen on a real cluster: all pods were made anew at once. */
Test(assess_lost, waits_if_the_voters_only_have_new_addresses)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_no_leader(&snapshot);
	for (size_t i = 0; i < 3; i++) {
		replace_string(&snapshot.servers[i].pod.ip, xasprintf("10.0.0.7%zu", i));
		for (size_t k = 0; k < 3; k++)
			replace_string(&snapshot.servers[k].view.members[i].address, xasprintf("10.0.0.7%zu", i));
	}
	sample_check_finding(
	    &snapshot, "quorum-lost", NULL,
	    "enough servers have been running for minutes without electing a leader: they cannot reach "
	    "each other, or their data does not list them as voters",
	    "kubectl consul logs --errors -n ns");
	snapshot.servers[1].pod.containers[0].started_at = SAMPLE_NOW - 10;
	sample_check_finding(
	    &snapshot, "quorum-lost", NULL,
	    "these servers are running again with new addresses; Raft needs a few seconds to find them",
	    "kubectl consul health --wait -n ns");
	sample_expect(&snapshot, "CRITICAL quorum-lost");
}
