/* consul/plan/plan.h, rule 6: servers that do not answer; and rule 1 with voters outside the StatefulSet. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"
#include "util/str.h"

#define HEALTH    "; details: kubectl consul health -n ns"
#define ASK_FIRST "; the servers must respond first" HEALTH

/* The result is the same for both goals. Releases the snapshot. */
static void expect_both(struct cluster_state *snapshot, const char *expected)
{
	plan_check(snapshot, REAP, expected);
	plan_expect(snapshot, SCALE(5), expected);
}

/* ---------------------------------------------------------------------------------------- silence */

Test(plan_silence, servers_that_cannot_be_asked_are_dead)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	for (size_t i = 2; i < 5; i++)
		sample_silence(&snapshot, i, ERR_TIMEOUT, "timed out");
	expect_both(&snapshot,
	            "refuse -: 2 of 5 voters are known to be alive, but the quorum is 3; 3 running servers did not "
	            "respond: timed out (a server that does not respond is treated as dead) (may pass)" ASK_FIRST);
	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		sample_silence(&snapshot, i, ERR_TIMEOUT, "timed out");
	expect_both(&snapshot,
	            "refuse -: no server responds: timed out (a server that does not respond is treated as dead) "
	            "(may pass)" ASK_FIRST);
}

/* Waiting does not give the permission. */
Test(plan_silence, a_missing_permission_is_not_waited_for)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		sample_silence(&snapshot, i, ERR_FORBIDDEN, "you may not");
	plan_check(
	    &snapshot, REAP,
	    "refuse -: no server responds: you may not (a server that does not respond is treated as dead)" ASK_FIRST);
	plan_check(
	    &snapshot, SCALE(5),
	    "refuse -: no server responds: you may not (a server that does not respond is treated as dead)" ASK_FIRST);
	/* One that is only late is enough to try again. The first reason is reported. */
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "timed out");
	plan_check(&snapshot, REAP, "refuse -: no server responds: you may not (*) (may pass)" ASK_FIRST);
	/* One that does not run says nothing about permissions. */
	sample_silence(&snapshot, 1, ERR_FORBIDDEN, "you may not");
	sample_stop(&snapshot, 0, "CrashLoopBackOff");
	expect_both(
	    &snapshot,
	    "refuse -: no server responds: you may not (a server that does not respond is treated as dead)" ASK_FIRST);
	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		sample_stop(&snapshot, i, "CrashLoopBackOff");
	expect_both(
	    &snapshot,
	    "refuse -: no server responds (a server that does not respond is treated as dead) (may pass)" ASK_FIRST);
}

/* Its token is right: a server that has just started learns tokens from the next leader. */
Test(plan_silence, a_voter_that_knows_no_token_yet_is_waited_for)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 2);
	sample_silence(&snapshot, 1, ERR_FORBIDDEN, "Consul refuses /v1/agent/self: ACL not found");
	plan_check(&snapshot, REAP, "refuse -: 1 of 3 voters *: ACL not found (*) (may pass)" ASK_FIRST);
	sample_silence(&snapshot, 1, ERR_FORBIDDEN, "Consul refuses /v1/agent/self: Permission denied");
	expect_both(&snapshot, "refuse -: 1 of 3 voters *Permission denied (* is treated as dead)" ASK_FIRST);
}

Test(plan_silence, a_quorum_that_may_not_be_asked_is_not_lost)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 1; i < 3; i++)
		sample_silence(&snapshot, i, ERR_FORBIDDEN, "you may not");
	plan_check(&snapshot, REAP,
	           "refuse -: 1 of 3 voters is known to be alive, but the quorum is 2; 2 running servers did not "
	           "respond: you may "
	           "not (a server that does not respond is treated as dead)" ASK_FIRST);
	sample_silence(&snapshot, 2, ERR_UNREACHABLE, "connection refused");
	expect_both(&snapshot, "refuse -: 1 of 3 voters is known to be alive, but the quorum is 2; 2 running servers "
	                       "did not respond: you may not (*) (may pass)" ASK_FIRST);
	/* One is dead, one may not be asked. */
	sample_init(&snapshot, 3);
	sample_silence(&snapshot, 1, ERR_FORBIDDEN, "you may not");
	sample_lose_pod(&snapshot, 2);
	expect_both(&snapshot,
	            "refuse -: 1 of 3 voters *; 1 running server did not respond: you may not (*)" ASK_FIRST);
}

Test(plan_silence, nothing_is_changed_while_the_voters_are_unknown)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		agent_view_clear_peers(&snapshot.servers[i].view);
	expect_both(
	    &snapshot,
	    "refuse -: no server reports the list of voters (a server that does not respond is treated as dead) "
	    "(may pass)" ASK_FIRST);
}

Test(plan_silence, nothing_is_changed_while_the_members_are_unknown)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++) {
		agent_view_clear_members(&snapshot.servers[i].view);
		err_set(&snapshot.servers[i].view.members_err, ERR_FORBIDDEN, "it may not");
	}
	plan_check(&snapshot, PRUNE, "refuse -: no server reports the member list* (*)*" ASK_FIRST);
	expect_both(&snapshot, "refuse -: no server reports the member list* (a server that does not respond is "
	                       "treated as dead)*" ASK_FIRST);
}

/* ------------------------------------------------------------------------ voters that are no pod's */

#define NOBODYS                                                                                                        \
	"refuse -: Raft voter server-b (10.0.1.1:8300) is dead and has no pod (every step must preserve the quorum) "  \
	"(may pass); if that server will not return, remove it: kubectl consul reap "

/* It weakens the quorum, and only the user knows whether it will return. */
Test(plan_silence, a_dead_voter_without_a_pod_is_for_the_user_to_name)
{
	static const enum member_status dead[] = { MEMBER_FAILED, MEMBER_LEFT, MEMBER_LEAVING };
	struct cluster_state snapshot;

	for (size_t i = 0; i < ARRAY_SIZE(dead); i++) {
		sample_init(&snapshot, 4);
		sample_add_peer(&snapshot, "server-b", "10.0.1.1", true);
		sample_add_member(&snapshot, "server-b", "10.0.1.1", dead[i], true);
		plan_check(&snapshot, SCALE(3), NOBODYS "server-b -n ns");
		plan_check(&snapshot, SCALE(4), NOBODYS "server-b -n ns");
		plan_check(&snapshot, SCALE(5), NOBODYS "server-b -n ns");
		plan_expect(&snapshot, REAP, "done");
	}
	sample_init(&snapshot, 2);
	sample_add_peer(&snapshot, "server-b", "10.0.1.1", true);
	sample_add_member(&snapshot, "server-b", "10.0.1.1", MEMBER_FAILED, true);
	plan_check_notes(&snapshot, SCALE(3),
	                 "server-b (10.0.1.1) has failed and does not seem to belong to this StatefulSet; to remove "
	                 "it: kubectl consul reap server-b -n ns");
	plan_check_notes(&snapshot, REAP,
	                 "server-b (10.0.1.1) has failed and does not seem to belong to this StatefulSet; to remove "
	                 "it: kubectl consul reap server-b -n ns");
	plan_expect_reap(&snapshot, "server-b", "step force-leave server-b via consul-0: *; 2/3 -> 2/2");
}

Test(plan_silence, a_forgotten_voter_is_named_by_its_id_or_address)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	replace_string(&snapshot.set.name, xstrdup("consul"));
	sample_add_peer(&snapshot, "server-b", "10.0.1.1", true);
	plan_check(&snapshot, SCALE(3), NOBODYS "10.0.1.1:8300 -n ns");
	for (size_t i = 0; i < 3; i++)
		replace_string(&snapshot.servers[i].view.peers[3].id, xstrdup("x;$(id)"));
	plan_check(&snapshot, SCALE(3), NOBODYS "'x;$(id)' -n ns");
	plan_expect_reap(&snapshot, "x;$(id)", "step remove-peer x;$(id) via consul-0: *; 3/4 -> 3/3");
	/* An entry with the former address of a server. */
	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, "consul-1", "10.0.0.77", true);
	plan_check(&snapshot, REAP, "done");
	plan_expect(&snapshot, SCALE(3),
	            "refuse -: Raft voter consul-1 (10.0.0.77:8300) is dead and *consul reap 10.0.0.77:8300 -n ns");
}

/* Live voters outside the StatefulSet, and dead non-voters, do not matter. */
Test(plan_silence, voters_elsewhere_and_dead_non_voters_stop_nothing)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, "server-b", "10.0.1.1", true);
	sample_add_member(&snapshot, "server-b", "10.0.1.1", MEMBER_ALIVE, true);
	plan_check(&snapshot, SCALE(3), "done");
	sample_set_voter(&snapshot, -1, "server-b", false);
	sample_see(&snapshot, -1, "server-b", MEMBER_FAILED);
	plan_expect(&snapshot, SCALE(3), "done");
}

/* Several live voters outside the StatefulSet: they cannot be asked, and count as dead. */
static void add_elsewhere(struct cluster_state *snapshot, int count)
{
	for (int i = 0; i < count; i++) {
		_cleanup_free_ char *name = xasprintf("other-%d", i), *ip = xasprintf("10.0.1.%d", i);

		sample_add_peer(snapshot, name, ip, true);
		sample_add_member(snapshot, name, ip, MEMBER_ALIVE, true);
	}
}

Test(plan_silence, strangers_count)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 2);
	add_elsewhere(&snapshot, 1);
	plan_check(&snapshot, SCALE(1, .force = true),
	           "refuse -: this step would leave 1 of 2 voters alive, fewer than the quorum of 2: consul-1 leaves "
	           "Consul (every step must preserve the quorum) (may pass); dead voters must be removed first" HEALTH);
	plan_expect(&snapshot, SCALE(3),
	            "refuse -: adding consul-2 would make 4 voters, but only 2 are known to be alive, which is fewer "
	            "than the new quorum of 3 (*) (may pass); dead voters must be removed first" HEALTH);
	sample_init(&snapshot, 4);
	add_elsewhere(&snapshot, 3);
	plan_check(&snapshot, SCALE(3),
	           "refuse -: this step would leave 3 of 6 voters alive, fewer than the quorum of 4: *");
	plan_expect(&snapshot, SCALE(5),
	            "refuse -: adding consul-4 would make 8 voters, but only 4 are known to be alive, which is fewer "
	            "than the new quorum of 5*");
	sample_init(&snapshot, 4);
	add_elsewhere(&snapshot, 2);
	plan_expect(&snapshot, SCALE(5), "step replicas 5: replicas 4 -> 5: consul-4 joins; 4/6 -> 5/7");
	sample_init(&snapshot, 3);
	add_elsewhere(&snapshot, 1);
	sample_lose_pod(&snapshot, 2);
	expect_both(
	    &snapshot,
	    "refuse -: 2 of 4 voters are known to be alive, but the quorum is 3; 1 voter has no matching pod in this "
	    "StatefulSet and counts as dead (every step must preserve the quorum) (may pass); a quorum "
	    "of the voters must be alive first" HEALTH);
	sample_init(&snapshot, 3);
	add_elsewhere(&snapshot, 4);
	expect_both(
	    &snapshot,
	    "refuse -: 3 of 7 voters are known to be alive, but the quorum is 4; 4 voters have no matching pod in this "
	    "StatefulSet and count as dead (*) (may pass); *");
}

/* ---------------------------------------------------------------------------------------- rollout */

/* The servers that answer do not have it as a peer, but it is ready: perhaps its cluster is the real one. */
Test(plan_silence, a_ready_server_outside_raft_must_answer_before_it_is_replaced)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_new_template(&snapshot);
	sample_leave(&snapshot, 1);
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "timed out");
	plan_check(
	    &snapshot, ROLLOUT,
	    "refuse consul-1: consul-1 is ready but does not respond, and the other servers do not list it as a Raft "
	    "peer (a server that does not respond is treated as dead) (may pass); the server must respond "
	    "first" HEALTH);
	/* One that hangs because of a bad template. */
	snapshot.servers[1].pod.ready = false;
	plan_expect(&snapshot, ROLLOUT, "step restart consul-1: replace consul-1: it stops; 2/2 -> 2/2");
}

/* A leader was elected during the observation: only one server knows it. */
Test(plan_silence, while_one_server_names_a_leader_no_rollback_begins)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_new_template(&snapshot);
	sample_renew(&snapshot, 0);
	sample_no_leader(&snapshot);
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	sample_stop(&snapshot, 2, "CrashLoopBackOff");
	plan_check(&snapshot, ROLLOUT, "step restart consul-1: replace consul-1: it is not running; *");
	sample_set_leader(&snapshot, 0, "10.0.0.11:8300");
	plan_expect(&snapshot, ROLLOUT, "refuse -: *(may pass)*");
}

/* The others have not heard of it yet. */
Test(plan_silence, a_leaving_server_knows_it_first)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_see(&snapshot, 1, "consul-1", MEMBER_LEAVING);
	plan_check(&snapshot, SCALE(5),
	           "wait consul-1: consul-1 is a Raft voter, but reports its own gossip status as leaving");
	sample_see(&snapshot, -1, "consul-1", MEMBER_LEAVING);
	plan_expect(&snapshot, SCALE(5), "wait consul-1: consul-1 is a Raft voter, but gossip reports it as leaving");
}
