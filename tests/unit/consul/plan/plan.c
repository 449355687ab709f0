/* consul/plan/plan.h: refusals and waits that all goals have in common. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"
#include "util/str.h"

#define HEALTH       "; details: kubectl consul health -n ns"
#define AGREE_FIRST  "; the servers must agree on a leader first" HEALTH
#define QUORUM_FIRST "; a quorum of the voters must be alive first" HEALTH

static const struct peer other_peer = { .voter = true };

/* This server's peers are only the voters at these addresses, separated by spaces. */
static void set_peers(struct cluster_state *snapshot, size_t server, const char *ips)
{
	struct agent_view *view = &snapshot->servers[server].view;
	_cleanup_strv_ struct strv list = STRV_INIT;

	strv_split(&list, ips, ' ');
	agent_view_clear_peers(view);
	view->peers = xcalloc(list.count, sizeof(*view->peers));
	view->peer_count = list.count;
	view->peers_known = true;
	view->peers_source = PEERS_RAFT;
	for (size_t i = 0; i < list.count; i++) {
		view->peers[i] = other_peer;
		view->peers[i].address = xasprintf("%s:8300", list.items[i]);
	}
}

/* The result is the same for both goals. Releases the snapshot. */
static void expect_both(struct cluster_state *snapshot, const char *expected)
{
	plan_check(snapshot, REAP, expected);
	plan_expect(snapshot, SCALE(5), expected);
}

/* ------------------------------------------------------------------------------------------ done */

Test(plan, a_healthy_cluster_needs_no_step)
{
	struct cluster_state snapshot;

	for (size_t servers = 1; servers <= 7; servers++) {
		sample_init(&snapshot, servers);
		plan_check(&snapshot, REAP, "done");
		plan_expect(&snapshot, SCALE((int64_t)servers), "done");
	}
}

/* ---------------------------------------------------------------------------------- rules 5 and 6 */

Test(plan, nothing_is_changed_without_a_leader)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_no_leader(&snapshot);
	expect_both(&snapshot, "refuse -: there is no leader that all servers agree on (changes require a leader that "
	                       "all servers agree on) (may pass)" AGREE_FIRST);
}

Test(plan, nothing_is_changed_where_leaders_disagree)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_set_leader(&snapshot, 2, "10.0.0.11:8300");
	expect_both(&snapshot, "refuse -: the servers report different leaders (*) (may pass)" AGREE_FIRST);
}

Test(plan, a_leader_must_confirm_it)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.servers[0].view.self.role = RAFT_FOLLOWER;
	expect_both(&snapshot, "refuse -: there is no leader that all servers agree on (*) (may pass)" AGREE_FIRST);
}

/* Seed 292552 of the simulation: the first follower that noticed it counted as dead. */
Test(plan, a_leader_that_no_follower_hears_does_not_count)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	for (size_t i = 0; i < 5; i++) {
		struct self *self = &snapshot.servers[i].view.self;

		replace_string(&self->leader_address, xstrdup("10.0.0.99:8300"));
		self->role = RAFT_FOLLOWER;
		self->last_contact_ms = 4800;
	}
	expect_both(&snapshot, "refuse -: there is no leader that all servers agree on (*) (may pass)" AGREE_FIRST);
}

Test(plan, nothing_is_changed_where_peer_sets_disagree)
{
	struct cluster_state snapshot;
	const char *expected = "refuse consul-2: consul-2 and consul-0 do not have the same Raft peers (changes "
	                       "require a leader that all servers agree on) (may pass)"
	                       "; the servers must first agree on the list of Raft peers" HEALTH;

	sample_init(&snapshot, 3);
	sample_forget_peer(&snapshot, 2, "consul-1");
	expect_both(&snapshot, expected);
	sample_init(&snapshot, 3);
	sample_set_voter(&snapshot, 2, "consul-1", false);
	expect_both(&snapshot, expected);
	sample_init(&snapshot, 3);
	set_peers(&snapshot, 2, "10.0.0.10 10.0.0.11 10.0.0.77");
	expect_both(&snapshot, expected);
	sample_init(&snapshot, 3);
	replace_string(&snapshot.servers[2].view.peers[1].id, xstrdup("a-former-id"));
	expect_both(&snapshot, expected);
	sample_init(&snapshot, 3);
	set_peers(&snapshot, 2, "10.0.0.10 10.0.0.11 10.0.0.12 10.0.0.13");
	expect_both(&snapshot, expected);
}

Test(plan, a_joining_server_does_not_disagree)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_set_voter(&snapshot, -1, "consul-3", false);
	sample_forget_peer(&snapshot, 3, "consul-1");
	plan_check(&snapshot, REAP, "done");
	plan_expect(&snapshot, SCALE(4), "wait consul-3: consul-3: joined, not voting yet");
}

/* Seen on 1.14 after all three servers had got new volumes. */
Test(plan, a_new_server_that_reads_the_first_peers_of_the_log_is_of_no_other_cluster)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_set_voter(&snapshot, -1, "consul-2", false);
	set_peers(&snapshot, 2, "10.0.0.77");
	snapshot.servers[2].view.self.last_log_index = 1;
	plan_expect(&snapshot, SCALE(3), "wait consul-2: *");
}

Test(plan, a_server_of_another_cluster_stops_everything_for_good)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	set_peers(&snapshot, 2, "10.0.0.77");
	expect_both(&snapshot,
	            "refuse consul-2: consul-2 belongs to another cluster: it has no Raft peer in common with consul-0 "
	            "(changes require a leader that all servers agree on); if you do not need its data, run this "
	            "command and then delete its PVC: kubectl scale statefulset consul -n ns --replicas=2");
	sample_init_from(&snapshot, 5, 4);
	set_peers(&snapshot, 3, "10.0.0.77");
	expect_both(&snapshot, "refuse consul-8: *--replicas=3");
	/* Others above it: it cannot go without them. */
	sample_init(&snapshot, 3);
	set_peers(&snapshot, 1, "10.0.0.77");
	expect_both(&snapshot, "refuse consul-1: *(*); find out why" HEALTH);
}

Test(plan, nothing_is_changed_without_a_quorum)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 1);
	sample_lose_pod(&snapshot, 2);
	expect_both(&snapshot, "refuse -: 1 of 3 voters is known to be alive, but the quorum is 2 (every step must "
	                       "preserve the quorum) (may pass)" QUORUM_FIRST);
}

Test(plan, a_statefulset_without_replicas_has_no_servers)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_scale(&snapshot, 0, MEMBER_FAILED);
	expect_both(&snapshot,
	            "refuse -: the StatefulSet is scaled to 0: no server is running (*); start all servers again: "
	            "kubectl scale statefulset consul -n ns --replicas=N, *");
	sample_init(&snapshot, 1);
	sample_set_replicas(&snapshot, 0);
	snapshot.servers[0].pod.deleting = true;
	sample_stop(&snapshot, 0, NULL);
	expect_both(&snapshot, "refuse -: no server responds (*) (may pass)*");
}

Test(plan, hints_name_the_set_where_it_is_not_the_default)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	replace_string(&snapshot.set.name, xstrdup("vault"));
	sample_no_leader(&snapshot);
	expect_both(&snapshot, "*details: kubectl consul health -n ns --name vault");
}

/* ---------------------------------------------------------------------------------- rules 2 and 3 */

Test(plan, a_change_that_kubernetes_has_not_seen_is_waited_for)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.set.generation = 2;
	snapshot.set.observed_generation = 1;
	expect_both(&snapshot, "wait -: waiting for Kubernetes to notice the last change");
	/* Kubernetes may be unable to: the missing pod tells why. */
	sample_init(&snapshot, 5);
	snapshot.set.generation = 2;
	snapshot.set.observed_generation = 1;
	sample_lose_pod(&snapshot, 4);
	sample_leave(&snapshot, 4);
	expect_both(&snapshot, "wait consul-4: consul-4: pod not created yet (events)");
}

Test(plan, a_pod_that_stops_is_there_until_it_is_gone)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 6);
	sample_set_replicas(&snapshot, 5);
	snapshot.servers[5].pod.deleting = true;
	expect_both(&snapshot, "wait consul-5: consul-5: stopping (events)");
	sample_init(&snapshot, 6);
	sample_set_replicas(&snapshot, 5);
	expect_both(&snapshot, "wait consul-5: consul-5: waiting for Kubernetes to stop it");
	sample_init(&snapshot, 6);
	sample_set_replicas(&snapshot, 5);
	sample_stop(&snapshot, 5, NULL);
	snapshot.servers[5].pod.deleting = true;
	sample_see(&snapshot, -1, "consul-5", MEMBER_LEFT);
	sample_forget_peer(&snapshot, -1, "consul-5");
	expect_both(&snapshot, "wait consul-5: consul-5: stopped, waiting for Kubernetes to remove the pod (events)");
}

Test(plan, a_rollout_is_no_time_to_scale)
{
	struct cluster_state snapshot;

	for (size_t old = 0; old < 3; old++) {
		_cleanup_free_ char *line = xasprintf(
		    "refuse consul-%zu: a rolling update is in progress: Kubernetes has not replaced consul-%zu yet "
		    "(one change at a time); wait for it to finish: kubectl rollout status statefulset/consul -n ns",
		    old, old);

		sample_init(&snapshot, 3);
		sample_roll(&snapshot, old);
		plan_check(&snapshot, SCALE(1, .force = true), line);
		plan_expect(&snapshot, SCALE(5), line);
	}
}

Test(plan, pods_that_are_meant_to_stay_old_are_no_rollout)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_roll(&snapshot, 1);
	snapshot.set.update_strategy = xstrdup("OnDelete");
	plan_expect(&snapshot, SCALE(5), "step replicas 4: *");
	sample_init(&snapshot, 3);
	sample_roll(&snapshot, 1);
	snapshot.set.partition = 2;
	plan_expect(&snapshot, SCALE(5), "step replicas 4: *");
}

/* The leader is outside this StatefulSet: any voter of this one gets the order. */
Test(plan, a_leader_elsewhere)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_scale(&snapshot, 3, MEMBER_LEFT);
	sample_forget_peer(&snapshot, -1, "consul-4");
	sample_add_peer(&snapshot, "other-0", "10.0.1.1", true);
	sample_add_member(&snapshot, "other-0", "10.0.1.1", MEMBER_ALIVE, true);
	sample_set_leader(&snapshot, -1, "10.0.1.1:8300");
	snapshot.servers[0].view.self.role = RAFT_FOLLOWER;
	snapshot.servers[0].view.self.last_contact_ms = 40;
	plan_expect(&snapshot, REAP, "step remove-peer id-3 via consul-0: *; 3/5 -> 3/4");
}

/* ------------------------------------------------------------------------- every server that stays */

#define WELL_FIRST "; all remaining servers must be healthy first; details: kubectl consul health -n ns"

/* A dead voter with a wanted ordinal forbids scaling up, scaling down, and staying. */
static void expect_refused(struct cluster_state *snapshot, const char *expected)
{
	plan_check(snapshot, SCALE(7), expected);
	plan_check(snapshot, SCALE(5), expected);
	plan_expect(snapshot, SCALE(3), expected);
}

Test(plan, a_survivor_that_does_not_live_stops_it)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_lose_pod(&snapshot, 1);
	expect_refused(&snapshot, "refuse consul-1: consul-1 is a voter but is not alive: pod not created yet "
	                          "(every step must preserve the quorum) (may pass)" WELL_FIRST);
	sample_init(&snapshot, 5);
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	expect_refused(
	    &snapshot,
	    "refuse consul-1: consul-1 is a voter but is not alive: CrashLoopBackOff* (may pass)" WELL_FIRST);
	sample_init(&snapshot, 5);
	snapshot.servers[1].pod.deleting = true;
	expect_refused(&snapshot,
	               "refuse consul-1: consul-1 is a voter but is not alive: stopping (*) (may pass)" WELL_FIRST);
}

Test(plan, a_survivor_that_cannot_be_asked_stops_it)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "no answer within 5s");
	expect_refused(&snapshot, "refuse consul-1: consul-1 is a voter but does not respond: no answer within 5s (a "
	                          "server that does not respond is treated as dead) (may pass)" WELL_FIRST);
}

Test(plan, a_survivor_that_is_cut_off_stops_it)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_set_leader(&snapshot, 1, NULL);
	snapshot.servers[1].view.self.role = RAFT_CANDIDATE;
	expect_refused(
	    &snapshot,
	    "refuse consul-1: consul-1 is a voter but has no contact with a leader (*) (may pass)" WELL_FIRST);
}

Test(plan, a_server_that_answers_in_part_stops_it)
{
	struct cluster_state snapshot;
	struct agent_view *view;

	for (int plane = 0; plane < 3; plane++) {
		sample_init(&snapshot, 5);
		view = &snapshot.servers[1].view;
		if (plane == 0) {
			agent_view_clear_members(view);
			err_set(&view->members_err, ERR_FORBIDDEN, "it may not");
		} else if (plane == 1) {
			agent_view_clear_peers(view);
			err_set(&view->peers_err, ERR_FORBIDDEN, "it may not");
		} else {
			view->self_known = false;
			err_set(&view->self_err, ERR_FORBIDDEN, "it may not");
		}
		expect_refused(&snapshot, "refuse consul-1: consul-1 responds to only some queries: it may not (a "
		                          "server that does not respond is treated as dead) (may pass)");
	}
}

/* Asserts the wait for consul-1 of five, before any other step. Releases the snapshot. */
static void expect_wait(struct cluster_state *snapshot, const char *reason)
{
	_cleanup_free_ char *line = xasprintf("wait consul-1: consul-1: %s", reason);

	expect_refused(snapshot, line);
}

/* Observed: autopilot made the lost server leave by force when its replacement had already joined. */
Test(plan, a_server_that_is_listed_as_left_joins_again)
{
	struct cluster_state snapshot;

	for (int viewer = 0; viewer < 3; viewer += 2) {
		_cleanup_free_ char *line =
		    xasprintf("step join 10.0.0.10 via consul-1: rejoin consul-1 to the cluster: consul-%d lists it "
		              "with the status \"left\"; 5/5 -> 5/5",
		              viewer);

		for (int status = MEMBER_LEAVING; status <= MEMBER_LEFT; status++) {
			const struct goal *deaf = SCALE(5, .cannot_join = true);
			_cleanup_free_ char *young =
			    xasprintf("wait consul-1: consul-1: consul-%d lists it as left", viewer);
			const char *otherwise =
			    viewer ? "done" : "wait consul-1: consul-1 is a Raft voter, but gossip reports it as *";

			sample_init(&snapshot, 5);
			sample_see(&snapshot, viewer, "consul-1", status);
			plan_check(&snapshot, SCALE(5), line);
			plan_check(&snapshot, deaf, otherwise);
			/* It has just started, and will announce itself. */
			snapshot.servers[1].pod.containers[0].started_at = snapshot.taken_at - 44;
			plan_check(&snapshot, SCALE(5), young);
			snapshot.servers[1].pod.containers[0].started_at = snapshot.taken_at - 45;
			plan_check_forward(&snapshot, SCALE(5), (const char *const[]){ line, "done", NULL });
			cluster_state_release(&snapshot);
		}
	}
}

Test(plan, a_survivor_that_is_not_stable_is_waited_for)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_see(&snapshot, -1, "consul-1", MEMBER_LEAVING);
	expect_refused(&snapshot, "wait consul-1: consul-1 is a Raft voter, but gossip reports it as leaving");
	sample_init(&snapshot, 5);
	sample_forget_member(&snapshot, -1, "consul-1");
	expect_refused(&snapshot, "wait consul-1: consul-1 is a Raft voter, but gossip reports it as *");
	sample_init(&snapshot, 5);
	snapshot.servers[1].view.self.last_log_index = 749;
	expect_wait(&snapshot, "a Raft voter, 251 log entries behind");
	sample_init(&snapshot, 5);
	snapshot.servers[1].pod.ready = false;
	expect_wait(&snapshot, "voting, not ready yet (events)");
	sample_init(&snapshot, 5);
	snapshot.servers[1].view.self.last_log_index = 750;
	plan_expect(&snapshot, SCALE(5), "done");
}

/* Its pod was replaced: all servers know its new address, raft the old one. */
static void move_to(struct cluster_state *snapshot, size_t server, const char *ip)
{
	replace_string(&snapshot->servers[server].pod.ip, xstrdup(ip));
	for (size_t i = 0; i < snapshot->server_count; i++)
		replace_string(&snapshot->servers[i].view.members[server].address, xstrdup(ip));
}

Test(plan, a_server_that_raft_has_under_another_address_is_waited_for)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	move_to(&snapshot, 1, "10.0.0.77");
	expect_wait(&snapshot, "Raft still has its previous address, 10.0.0.11:8300");
	/* The leader has noticed, or the server itself has, and not both. */
	sample_init(&snapshot, 5);
	replace_string(&snapshot.servers[1].view.members[1].address, xstrdup("10.0.0.77"));
	expect_wait(&snapshot, "Raft still has its previous address, *");
	sample_init(&snapshot, 5);
	replace_string(&snapshot.servers[0].view.members[1].address, xstrdup("10.0.0.77"));
	expect_wait(&snapshot, "Raft still has its previous address, *");
	/* One or two peers: Consul does not correct its leader's. */
	for (size_t servers = 1; servers <= 3; servers++) {
		sample_init(&snapshot, servers);
		move_to(&snapshot, 0, "10.0.0.77");
		plan_expect(&snapshot, SCALE((int64_t)servers),
		            servers < 3 ? "done" : "wait consul-0: *previous address*");
	}
}

Test(plan, an_address_of_its_own_that_is_not_the_pods_is_fine)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		replace_string(&snapshot.servers[i].pod.ip, xasprintf("192.168.0.%zu", i));
	plan_check(&snapshot, SCALE(3), "done");
	plan_expect(&snapshot, SCALE(5), "step replicas 4: *");
}

Test(plan, a_joining_server_is_waited_for_with_the_reason)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_leave(&snapshot, 1);
	expect_wait(&snapshot, "running, not in raft yet");
	sample_init(&snapshot, 5);
	sample_set_voter(&snapshot, -1, "consul-1", false);
	expect_wait(&snapshot, "joined, not voting yet");
	sample_init(&snapshot, 5);
	sample_forget_peer(&snapshot, -1, "consul-1");
	sample_silence(&snapshot, 1, ERR_UNREACHABLE, "connection refused");
	expect_wait(&snapshot, "running, not responding yet");
	sample_init(&snapshot, 5);
	sample_lose_pod(&snapshot, 1);
	sample_leave(&snapshot, 1);
	expect_wait(&snapshot, "pod not created yet (events)");
	sample_init(&snapshot, 5);
	sample_leave(&snapshot, 1);
	sample_never_ran(&snapshot, 1, NULL);
	sample_see(&snapshot, -1, "consul-1", MEMBER_LEFT);
	expect_wait(&snapshot, "not scheduled: 0/1 nodes are available (events)");
}

/* Waiting alone does not help: no step begins, or the run ends. */
Test(plan, a_server_that_cannot_start_stops_it)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_leave(&snapshot, 1);
	sample_never_ran(&snapshot, 1, "ImagePullBackOff");
	expect_refused(&snapshot, "refuse consul-1: consul-1 is not healthy: cannot pull image: hashicorp/consul:1.21 "
	                          "(one change at a time) (may pass) (events) (broken); all servers must be healthy "
	                          "before the next one joins or leaves; details: kubectl consul health -n ns");
	sample_init(&snapshot, 5);
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	sample_leave(&snapshot, 1);
	expect_refused(&snapshot,
	               "refuse consul-1: consul-1 is not healthy: CrashLoopBackOff (*) (may pass) (broken); *");
}

Test(plan, a_joining_server_that_answers_in_part_stops_it)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_set_voter(&snapshot, -1, "consul-1", false);
	agent_view_clear_members(&snapshot.servers[1].view);
	expect_refused(&snapshot, "refuse consul-1: consul-1 responds to only some queries (*) (may pass)");
}

/* Dead servers are reported before late ones. */
Test(plan, a_dead_voter_is_reported_before_a_late_server)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_leave(&snapshot, 0);
	sample_lead(&snapshot, 1);
	sample_lose_pod(&snapshot, 2);
	plan_expect(&snapshot, SCALE(5), "refuse consul-2: consul-2 is a voter but is not alive: *");
}
