/* reap, and the first steps of scale: what is left of servers that are gone. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"
#include "util/str.h"

/* A bare kubectl scale from five to three, after which two are this, and are raft peers still or not. */
static void scaled_barely(struct cluster_state *snapshot, enum member_status status, bool peers)
{
	sample_init(snapshot, 5);
	sample_scale(snapshot, 3, status);
	if (peers)
		return;
	sample_forget_peer(snapshot, -1, "consul-3");
	sample_forget_peer(snapshot, -1, "consul-4");
}

/* ------------------------------------------------------------------------------------ what is reaped */

Test(plan_clean, failed_after_a_bare_scale)
{
	struct cluster_state snapshot;
	const char *first =
	    "step force-leave consul-3 via consul-0: force-leave consul-3 (10.0.0.13), which has failed; 3/5 -> 3/4";

	scaled_barely(&snapshot, MEMBER_FAILED, true);
	plan_check(&snapshot, REAP, first);
	plan_check(&snapshot, SCALE(3), first);
	plan_check(&snapshot, SCALE(5), first);
	plan_expect(&snapshot, SCALE(1, .force = true), first);
	scaled_barely(&snapshot, MEMBER_FAILED, false);
	plan_expect(&snapshot, REAP, "step force-leave consul-3 via consul-0: *; 3/3 -> 3/3");
}

Test(plan_clean, the_leader_gets_the_order)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_FAILED, true);
	sample_lead(&snapshot, 2);
	plan_expect(&snapshot, REAP, "step force-leave consul-3 via consul-2: *");
}

Test(plan_clean, a_peer_that_did_not_vote_takes_no_vote_with_it)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_FAILED, true);
	sample_set_voter(&snapshot, -1, "consul-3", false);
	plan_expect(&snapshot, REAP, "step force-leave consul-3 via consul-0: *; 3/4 -> 3/4");
}

Test(plan_clean, left_but_a_raft_peer_still)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_LEFT, true);
	plan_check(&snapshot, REAP,
	           "step remove-peer id-3 via consul-0: remove peer 10.0.0.13:8300 (consul-3) from Raft; 3/5 -> 3/4");
	plan_expect(&snapshot, SCALE(5), "step remove-peer id-3 *");
}

Test(plan_clean, consul_forgets_servers_that_have_left)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_LEFT, false);
	plan_check(&snapshot, REAP, "done");
	plan_check(&snapshot, SCALE(3), "done");
	plan_check_notes(&snapshot, REAP,
	                 "consul-3 and consul-4 have left and are still listed: Consul removes them after 72 hours, or "
	                 "immediately with --prune");
	plan_check_notes(&snapshot, PRUNE, "");
	plan_check(&snapshot, PRUNE,
	           "step prune consul-3 via consul-0: prune consul-3 (10.0.0.13), which has left; 3/3 -> 3/3");
	sample_forget_member(&snapshot, -1, "consul-4");
	plan_check_notes(
	    &snapshot, REAP,
	    "consul-3 has left and is still listed: Consul removes it after 72 hours, or immediately with --prune");
	cluster_state_release(&snapshot);
}

/* A busy server may notice that another one has ended before it hears that it left. */
Test(plan_clean, all_servers_must_see_it_as_left)
{
	struct cluster_state snapshot;
	const char *first =
	    "step force-leave consul-3 via consul-1: force-leave consul-3 on consul-1, which still sees it as failed; "
	    "3/3 -> 3/3";

	scaled_barely(&snapshot, MEMBER_LEFT, false);
	sample_see(&snapshot, 1, "consul-3", MEMBER_FAILED);
	plan_check(&snapshot, SCALE(3), first);
	plan_check(&snapshot, SCALE(1, .force = true), first);
	plan_check(&snapshot, REAP, first);
	/* A leader that has forgotten it does not tell the others any more. */
	sample_forget_member(&snapshot, 0, "consul-3");
	plan_check(&snapshot, SCALE(3), first);
	sample_see(&snapshot, 1, "consul-3", MEMBER_ALIVE);
	plan_check(&snapshot, SCALE(3),
	           "wait -: consul-3 was removed from the cluster, but consul-1 still sees it as alive");
	sample_see(&snapshot, 1, "consul-3", MEMBER_LEAVING);
	plan_check(&snapshot, REAP,
	           "wait -: consul-3 was removed from the cluster, but consul-1 still sees it as leaving");
	sample_forget_member(&snapshot, 1, "consul-3");
	plan_check(&snapshot, SCALE(3), "done");
	sample_see(&snapshot, 2, "consul-4", MEMBER_FAILED);
	plan_expect_reap(&snapshot, "consul-4", "step force-leave consul-4 via consul-2: *");
}

/* A server may miss or ignore the leader's prune, and Serf does not repeat it. */
Test(plan_clean, all_servers_must_have_pruned_it)
{
	struct cluster_state snapshot;
	const char *named = "step prune consul-4 via consul-2: prune consul-4 from the member list of consul-2, which "
	                    "still lists that member; *";
	struct strv servers = STRV_INIT;

	scaled_barely(&snapshot, MEMBER_LEFT, false);
	sample_forget_member(&snapshot, 0, "consul-3");
	plan_check(&snapshot, PRUNE, "step prune consul-4 via consul-0: *");
	sample_forget_member(&snapshot, 0, "consul-4");
	plan_check(&snapshot, REAP, "done");
	plan_check(&snapshot, PRUNE, "step prune consul-3 via consul-1: *");
	sample_forget_member(&snapshot, -1, "consul-3");
	sample_forget_member(&snapshot, 1, "consul-4");
	plan_check(&snapshot, PRUNE, named);
	strv_add(&servers, "consul-4");
	plan_check(&snapshot, &(struct goal){ .kind = GOAL_REAP, .prune = true, .servers = &servers }, named);
	plan_check_notes(&snapshot, &(struct goal){ .kind = GOAL_REAP, .prune = true, .servers = &servers }, "");
	strv_release(&servers);
	sample_forget_member(&snapshot, 2, "consul-4");
	plan_expect(&snapshot, PRUNE, "done");
}

/* The list of a server that is cut off, or is stopping, does not count. */
Test(plan_clean, only_the_lists_of_live_and_wanted_servers_count)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_LEFT, false);
	sample_see(&snapshot, 1, "consul-3", MEMBER_FAILED);
	sample_set_leader(&snapshot, 1, NULL);
	plan_check(&snapshot, REAP, "done");
	cluster_state_release(&snapshot);
	/* Its pod still exists: it is not a leftover, even if a server lists it as failed. */
	sample_init(&snapshot, 4);
	sample_set_replicas(&snapshot, 3);
	sample_see(&snapshot, 1, "consul-3", MEMBER_FAILED);
	plan_expect(&snapshot, REAP, "wait consul-3: *");
}

Test(plan_clean, leaving_is_waited_for)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_LEAVING, true);
	plan_check(&snapshot, SCALE(3), "wait -: consul-3: leaving");
	plan_expect(&snapshot, REAP, "wait -: consul-3: leaving");
}

Test(plan_clean, an_ordinal_below_the_first_is_a_leftover)
{
	struct cluster_state snapshot;

	sample_init_from(&snapshot, 2, 3);
	sample_add_member(&snapshot, "consul-1", "10.0.0.11", MEMBER_FAILED, true);
	sample_add_member(&snapshot, "consul-4", "10.0.0.77", MEMBER_FAILED, true);
	plan_expect(&snapshot, REAP, "step force-leave consul-1 via consul-2: *");
}

/* Gossip needs some seconds; a member that stays alive is another server with this name. */
Test(plan_clean, a_live_member_without_a_pod_is_not_reaped)
{
	struct cluster_state snapshot;
	const char *expected =
	    "refuse -: consul-3 matches none of the server pods that were checked, but gossip reports it as alive "
	    "(10.0.0.13) (a server that could rejoin the cluster is never removed) (may pass); find the pod with this "
	    "address: kubectl get pods -A -o wide --field-selector=status.podIP=10.0.0.13";

	scaled_barely(&snapshot, MEMBER_ALIVE, true);
	plan_check(&snapshot, REAP, expected);
	plan_check(&snapshot, SCALE(5), expected);
	plan_expect(&snapshot, SCALE(3), expected);
	/* First of all: other servers may have all these names (a StatefulSet that was moved). */
	for (int status = MEMBER_LEAVING; status <= MEMBER_FAILED; status++) {
		scaled_barely(&snapshot, MEMBER_ALIVE, true);
		sample_see(&snapshot, -1, "consul-4", (enum member_status)status);
		plan_check(&snapshot, SCALE(3), expected);
		plan_check(&snapshot, PRUNE, expected);
		plan_expect(&snapshot, REAP, expected);
	}
	scaled_barely(&snapshot, MEMBER_FAILED, true);
	sample_see(&snapshot, -1, "consul-4", MEMBER_ALIVE);
	plan_check(&snapshot, REAP, "refuse -: consul-4 matches none of the server pods that were checked, *");
	sample_forget_member(&snapshot, -1, "consul-3");
	plan_check(&snapshot, REAP, "refuse -: consul-4 matches none of the server pods that were checked, *");
	/* A client with this name is not a server. */
	sample_forget_member(&snapshot, -1, "consul-4");
	sample_add_member(&snapshot, "consul-4", "10.0.0.99", MEMBER_ALIVE, false);
	plan_check(&snapshot, REAP, "step remove-peer *");
	cluster_state_release(&snapshot);
	/* A server that the user names is reaped all the same. */
	scaled_barely(&snapshot, MEMBER_FAILED, true);
	sample_see(&snapshot, -1, "consul-4", MEMBER_ALIVE);
	plan_expect_reap(&snapshot, "consul-3", "step force-leave consul-3 *");
}

/* Nodes have the names of machines, such as consul-7: the name says nothing about the ordinal. */
Test(plan_clean, node_names_tell_ordinals_only_if_they_are_pod_names)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		sample_call_node(&snapshot, i, (const char *const[]){ "consul-7", "consul-8", "consul-9" }[i]);
	plan_check(&snapshot, REAP, "done");
	/* The pod is Pending, and nothing tells whose member its former self is. */
	sample_never_ran(&snapshot, 1, NULL);
	sample_see(&snapshot, -1, "consul-8", MEMBER_FAILED);
	plan_check(&snapshot, REAP, "done");
	plan_check(&snapshot, PRUNE, "done");
	plan_check(&snapshot, SCALE(5), "wait consul-1: *");
	sample_see(&snapshot, -1, "consul-8", MEMBER_LEFT);
	plan_check(&snapshot, PRUNE, "done");
	sample_forget_member(&snapshot, -1, "consul-8");
	plan_check(&snapshot, REAP, "done");
	/* One such node is enough. */
	cluster_state_release(&snapshot);
	for (size_t i = 0; i < 3; i++) {
		sample_init(&snapshot, 3);
		sample_add_member(&snapshot, "consul-8", "10.0.0.77", MEMBER_FAILED, true);
		plan_check(&snapshot, REAP, "step force-leave consul-8 *");
		sample_call_node(&snapshot, i, "node-x");
		plan_check(&snapshot, REAP, "done");
		plan_expect_reap(&snapshot, "consul-8", "step force-leave consul-8 *");
	}
}

/* ------------------------------------------------------------------------------- what is not touched */

Test(plan_clean, a_server_that_only_restarts_is_not_touched)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_stop(&snapshot, 1, NULL);
	plan_expect(&snapshot, REAP, "done");
	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 1);
	plan_expect(&snapshot, REAP, "done");
	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 1);
	sample_see(&snapshot, -1, "consul-1", MEMBER_LEFT);
	plan_check(&snapshot, PRUNE, "done");
	plan_expect(&snapshot, REAP, "done");
	sample_init(&snapshot, 3);
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "timed out");
	sample_see(&snapshot, -1, "consul-1", MEMBER_FAILED);
	plan_expect(&snapshot, REAP, "done");
}

/* Its pod exists, at any ordinal: rule 4. */
Test(plan_clean, a_server_with_a_pod_is_not_touched)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_set_replicas(&snapshot, 3);
	sample_stop(&snapshot, 3, NULL);
	snapshot.servers[3].pod.deleting = true;
	plan_expect(&snapshot, REAP, "wait consul-3: consul-3: *");
}

Test(plan_clean, members_that_are_not_servers_of_this_set_are_not_touched)
{
	static const struct {
		const char *name;
		bool server;
	} cases[] = {
		{ "consul-7", false },      { "web-0", false },    { "web-0", true },       { "consul", true },
		{ "consul-extra-7", true }, { "consul-07", true }, { "my-consul-7", true }, { "consul-7.dc2", true },
	};
	struct cluster_state snapshot;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		sample_init(&snapshot, 3);
		sample_add_member(&snapshot, cases[i].name, "10.0.0.99", MEMBER_FAILED, cases[i].server);
		plan_check(&snapshot, PRUNE, "done");
		plan_expect(&snapshot, SCALE(3), "done");
	}
}

/* ---------------------------------------------------------------------------- peers that are nobody's */

Test(plan_clean, a_peer_of_a_server_that_is_gone_is_removed)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_FAILED, true);
	sample_forget_member(&snapshot, -1, "consul-3");
	sample_forget_member(&snapshot, -1, "consul-4");
	plan_check(&snapshot, REAP, "step remove-peer id-3 via consul-0: *; 3/5 -> 3/4");
	plan_expect(&snapshot, SCALE(3), "step remove-peer id-3 *");
}

Test(plan_clean, an_unknown_stale_peer_is_removed)
{
	struct cluster_state snapshot;
	const char *expected = "step remove-peer 10.0.0.77:8300 via consul-0: remove peer 10.0.0.77:8300 ((unknown)) "
	                       "from Raft; 3/4 -> 3/3";

	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, NULL, "10.0.0.77", true);
	plan_check(&snapshot, REAP, expected);
	plan_check(&snapshot, SCALE(5), expected);
	for (size_t i = 0; i < 3; i++)
		replace_string(&snapshot.servers[i].view.peers[3].id, xstrdup("10.0.0.77:8300"));
	plan_check(&snapshot, REAP, expected);
	for (size_t i = 0; i < 3; i++)
		replace_string(&snapshot.servers[i].view.peers[3].id, xstrdup("5f3a"));
	plan_expect(&snapshot, REAP, "step remove-peer 5f3a via consul-0: remove peer 10.0.0.77:8300 *");
}

/* Rule 4: while a server is not in raft, or does not answer, the peer may be this server. */
Test(plan_clean, a_stale_peer_may_be_a_server_that_is_missing)
{
	struct cluster_state snapshot;
	const char *expected =
	    "refuse consul-1: the unnamed Raft peer 10.0.0.77:8300 may belong to consul-1, which does not respond or "
	    "has no known Raft peer (a server that could rejoin the cluster is never removed) (may pass); if you are "
	    "sure that no server uses it: kubectl consul reap 10.0.0.77:8300 -n ns";

	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, NULL, "10.0.0.77", true);
	sample_leave(&snapshot, 1);
	plan_check(&snapshot, REAP, expected);
	plan_expect(&snapshot, SCALE(3), "wait consul-1: *");
	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, NULL, "10.0.0.77", false);
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "timed out");
	plan_check(&snapshot, REAP, expected);
	plan_expect(&snapshot, SCALE(3), "refuse consul-1: consul-1 is a voter but does not respond*");
}

/* After all servers have restarted, gossip does not know the name of the one that was scaled away. */
Test(plan_clean, a_stale_peer_may_be_an_unwanted_server_whose_pod_exists)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_set_replicas(&snapshot, 3);
	sample_stop(&snapshot, 3, "ContainerCreating");
	sample_forget_member(&snapshot, -1, "consul-3");
	sample_forget_peer(&snapshot, -1, "consul-3");
	sample_add_peer(&snapshot, NULL, "10.0.0.77", true);
	plan_check(&snapshot, REAP, "refuse consul-3: the unnamed Raft peer 10.0.0.77:8300 may belong to consul-3*");
	sample_lose_pod(&snapshot, 3);
	plan_expect(&snapshot, REAP, "step remove-peer 10.0.0.77:8300 *");
}

Test(plan_clean, a_peer_of_a_wanted_name_or_of_another_set_is_not_removed)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, "consul-1", "10.0.0.77", true);
	plan_expect(&snapshot, REAP, "done");
	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, "other-0", "10.0.0.77", true);
	plan_expect(&snapshot, REAP, "done");
}

/* A client agent has the address that a server had. */
Test(plan_clean, a_client_does_not_make_a_stale_peer_its_own)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, NULL, "10.0.0.99", true);
	sample_add_member(&snapshot, "web-0", "10.0.0.99", MEMBER_ALIVE, false);
	plan_expect(&snapshot, REAP, "step remove-peer 10.0.0.99:8300 *");
	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, NULL, "10.0.0.99", true);
	sample_add_member(&snapshot, "other-0", "10.0.0.99", MEMBER_ALIVE, true);
	plan_expect(&snapshot, REAP, "done");
}

/* Its node has another name: only the run that scaled it away knows that it belonged to the cluster. */
Test(plan_clean, a_server_of_another_name_is_a_leftover_for_the_run_that_scaled_it_away)
{
	struct cluster_state snapshot;
	_cleanup_strv_ struct strv gone = STRV_INIT;

	strv_add(&gone, "node-d");
	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "node-d", "10.0.1.1", MEMBER_FAILED, true);
	sample_add_peer(&snapshot, "node-d", "10.0.1.1", true);
	plan_check(&snapshot, SCALE(3), "refuse -: Raft voter node-d (10.0.1.1:8300) is dead and *reap node-d -n ns");
	plan_check(&snapshot, SCALE(3, .gone = &gone), "step force-leave node-d *; 3/4 -> 3/3");
	sample_see(&snapshot, -1, "node-d", MEMBER_ALIVE);
	plan_check(&snapshot, SCALE(3, .gone = &gone),
	           "refuse -: node-d matches none of the server pods that were checked, *(may pass)*");
	sample_forget_member(&snapshot, -1, "node-d");
	plan_expect(&snapshot, SCALE(3, .gone = &gone), "step remove-peer 10.0.1.1:8300 *; 3/4 -> 3/3");
	/* Another server has this name now. */
	strv_add(&gone, "consul-1");
	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 1);
	plan_expect(&snapshot, SCALE(3, .gone = &gone), "refuse consul-1: *");
}

/* Another server has the address now: the id tells whose peer it is. */
Test(plan_clean, an_address_that_was_given_to_another_server_removes_no_server)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.11", MEMBER_LEFT, true);
	plan_expect(&snapshot, REAP, "done");
	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.11", MEMBER_FAILED, true);
	plan_expect(&snapshot, REAP, "step force-leave consul-3 via consul-0: *; 3/3 -> 3/3");
}

/* An entry with a former name: the id and the peer belong to a live server. */
Test(plan_clean, a_former_name_does_not_take_the_peer_of_a_server_with_it)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_LEFT, true);
	for (size_t i = 0; i < 3; i++)
		replace_string(&snapshot.servers[i].view.members[3].id, xstrdup("id-1"));
	plan_check(&snapshot, SCALE(3), "done");
	plan_expect(&snapshot, REAP, "done");
	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_FAILED, true);
	for (size_t i = 0; i < 3; i++)
		replace_string(&snapshot.servers[i].view.members[3].id, xstrdup("id-1"));
	plan_expect(&snapshot, REAP,
	            "refuse consul-1: consul-3 cannot be removed, because it has the same node ID as the live server "
	            "consul-1: *");
}

/* ------------------------------------------------------------------------------------- with names */

Test(plan_clean, only_named_servers_are_reaped)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_FAILED, true);
	plan_expect_reap(&snapshot, "consul-4", "step force-leave consul-4 via consul-0: *; 3/5 -> 3/4");
	scaled_barely(&snapshot, MEMBER_FAILED, true);
	plan_expect_reap(&snapshot, "consul-8", "done");
	scaled_barely(&snapshot, MEMBER_LEFT, true);
	plan_expect_reap(&snapshot, "consul-4", "step remove-peer id-4 *");
}

Test(plan_clean, a_named_server_is_removed_although_it_could_return)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	plan_expect_reap(&snapshot, "consul-1", "step force-leave consul-1 via consul-0: *; 2/3 -> 2/2");
	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 1);
	sample_see(&snapshot, -1, "consul-1", MEMBER_LEFT);
	plan_expect_reap(&snapshot, "consul-1", "step remove-peer id-1 *; 2/3 -> 2/2");
	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "server-x", "10.0.0.77", MEMBER_FAILED, true);
	plan_expect_reap(&snapshot, "server-x", "step force-leave server-x *");
}

Test(plan_clean, a_stale_peer_is_named_by_its_id_or_address)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_leave(&snapshot, 1);
	sample_add_peer(&snapshot, NULL, "10.0.0.77", true);
	plan_expect_reap(&snapshot, "10.0.0.77:8300", "step remove-peer 10.0.0.77:8300 *");
	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, "other-0", "10.0.0.77", true);
	plan_expect_reap(&snapshot, "other-0", "step remove-peer 10.0.0.77:8300 *");
}

/* No server lists it as a member any more, but it is still a raft peer. */
Test(plan_clean, the_peer_of_a_named_server_is_removed)
{
	static const char *const names[] = { "consul-1", "id-1", "10.0.0.11:8300" };
	struct cluster_state snapshot;

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		sample_init(&snapshot, 3);
		sample_lose_pod(&snapshot, 1);
		sample_forget_member(&snapshot, -1, "consul-1");
		plan_expect_reap(&snapshot, names[i], "step remove-peer id-1 *; 2/3 -> 2/2");
		sample_init(&snapshot, 3);
		sample_lose_pod(&snapshot, 1);
		plan_expect_reap(&snapshot, names[i], "step force-leave consul-1 *; 2/3 -> 2/2");
		sample_init(&snapshot, 3);
		plan_expect_reap(&snapshot, names[i], "refuse consul-1: consul-1 is alive: *");
	}
	/* By elimination it counts as consul-1's. */
	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 1);
	sample_forget_member(&snapshot, -1, "consul-1");
	sample_forget_peer(&snapshot, -1, "consul-1");
	sample_add_peer(&snapshot, NULL, "10.0.0.77", true);
	plan_check(&snapshot, REAP, "done");
	plan_expect_reap(&snapshot, "10.0.0.77:8300", "step remove-peer 10.0.0.77:8300 *; 2/3 -> 2/2");
}

/* Five servers, of which the last two are gone, and the others have old addresses for them, and no names. */
static void lose_two_with_their_names(struct cluster_state *snapshot)
{
	sample_init(snapshot, 5);
	for (size_t i = 3; i < 5; i++) {
		const char *name = i == 3 ? "consul-3" : "consul-4";

		sample_lose_pod(snapshot, i);
		sample_forget_member(snapshot, -1, name);
		sample_forget_peer(snapshot, -1, name);
	}
	sample_add_peer(snapshot, NULL, "10.0.0.77", true);
	sample_add_peer(snapshot, NULL, "10.0.0.78", true);
}

Test(plan_clean, a_peer_that_may_be_another_servers_is_not_removed)
{
	struct cluster_state snapshot;

	lose_two_with_their_names(&snapshot);
	plan_expect_reap(&snapshot, "consul-3",
	                 "refuse consul-3: cannot determine which Raft peer belongs to consul-3: *");
	lose_two_with_their_names(&snapshot);
	plan_expect_reap(&snapshot, "10.0.0.77:8300", "step remove-peer 10.0.0.77:8300 *");
}

Test(plan_clean, a_leftover_is_named_by_its_id_too)
{
	struct cluster_state snapshot;

	scaled_barely(&snapshot, MEMBER_FAILED, true);
	plan_expect_reap(&snapshot, "id-4", "step force-leave consul-4 *");
	scaled_barely(&snapshot, MEMBER_LEFT, true);
	plan_expect_reap(&snapshot, "10.0.0.14:8300", "step remove-peer id-4 *");
	scaled_barely(&snapshot, MEMBER_ALIVE, true);
	plan_expect_reap(&snapshot, "id-4", "refuse -: gossip reports consul-4 as alive (10.0.0.14) (*) (may pass)");
}

Test(plan_clean, a_live_server_is_not_reaped_even_if_named)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	plan_expect_reap(&snapshot, "consul-1",
	                 "refuse consul-1: consul-1 is alive: reap removes only dead servers (a server that could "
	                 "rejoin the cluster is never removed)");
	sample_init(&snapshot, 3);
	sample_see(&snapshot, -1, "consul-1", MEMBER_FAILED);
	plan_expect_reap(&snapshot, "consul-1", "refuse consul-1: consul-1 is alive*");
	sample_init(&snapshot, 3);
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "timed out");
	plan_expect_reap(&snapshot, "consul-1",
	                 "refuse -: gossip reports consul-1 as alive (10.0.0.11) (*) (may pass)");
	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "web-0", "10.0.0.99", MEMBER_FAILED, false);
	plan_expect_reap(&snapshot, "web-0", "refuse -: web-0 is a client agent, not a server (*)");
}

/* The name of the pod, if its node has another name. */
Test(plan_clean, a_server_is_named_by_its_pod_or_its_node)
{
	struct cluster_state snapshot;

	for (int by_node = 0; by_node < 2; by_node++) {
		sample_init(&snapshot, 3);
		sample_stop(&snapshot, 1, "CrashLoopBackOff");
		for (size_t i = 0; i < 3; i++)
			for (size_t k = 0; k < snapshot.servers[i].view.member_count; k++) {
				struct member *member = &snapshot.servers[i].view.members[k];

				if (str_equal(member->name, "consul-1"))
					replace_string(&member->name, xstrdup("node-b"));
			}
		plan_expect_reap(&snapshot, by_node ? "node-b" : "consul-1", "step force-leave node-b via consul-0: *");
	}
}

Test(plan_clean, unknown_names_are_reported)
{
	struct cluster_state snapshot;
	_cleanup_strv_ struct strv names = STRV_INIT;
	const struct goal goal = { .kind = GOAL_REAP, .servers = &names };

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "server-x", "10.0.0.77", MEMBER_FAILED, true);
	strv_split(&names, "consul-0 server-x id-2 10.0.0.12:8300 consul-9 10.0.0.12", ' ');
	plan_check_notes(&snapshot, &goal,
	                 "no server is named consul-9: nothing to reap\nno server is named 10.0.0.12: nothing to reap");
	cluster_state_release(&snapshot);
}
