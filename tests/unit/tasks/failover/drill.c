/* tasks/failover/drill.h: who may be crashed, and what is read from the looks after it. */
#include "tasks/failover/drill.h"

#include <criterion/criterion.h>

#include "unit/consul/plan/plan_check.h"
#include "util/buf.h"
#include "util/mem.h"

#define HEALTH     "; details: kubectl consul health -n ns"
#define WELL_FIRST "; all servers must be healthy first" HEALTH
#define MORE(n)    "; a cluster needs 3 or more servers to tolerate a failure: kubectl consul scale " #n " -n ns"

/* ----------------------------------------------------------------------------------------------- drill_check */

/* Asserts "crash POD", or the refusal as plan_check.h has it. Releases the snapshot. */
static void check(struct cluster_state *snapshot, const char *pod, const char *expected)
{
	const char *victim = NULL;
	struct decision plan;
	_cleanup_free_ char *line = NULL;

	drill_check(snapshot, pod, &victim, &plan);
	cr_expect_eq(victim != NULL, plan.kind == DECISION_DONE);
	line = victim ? xasprintf("crash %s", victim) : plan_line(&plan);
	cr_expect_str_eq(line, expected, "got      %s\n  expected %s", line, expected);
	decision_release(&plan);
	cluster_state_release(snapshot);
}

Test(drill, the_leader_or_the_one_that_is_named)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	check(&snapshot, NULL, "crash consul-0");
	sample_init(&snapshot, 5);
	sample_lead(&snapshot, 3);
	check(&snapshot, NULL, "crash consul-3");
	sample_init(&snapshot, 4);
	check(&snapshot, "consul-2", "crash consul-2");
}

Test(drill, no_crash_that_costs_the_quorum)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	check(&snapshot, NULL,
	      "refuse consul-0: consul-0 is the only voter (every step must preserve the quorum)" MORE(3));
	sample_init(&snapshot, 2);
	check(&snapshot, "consul-1",
	      "refuse consul-1: consul-1 is a voter, and its crash would leave 1 of 2 voters, fewer than the quorum of "
	      "2 (every step must preserve the quorum)" MORE(3));
	sample_init(&snapshot, 3);
	sample_stop(&snapshot, 2, "CrashLoopBackOff");
	check(&snapshot, NULL,
	      "refuse consul-0: consul-0 is the leader, and its crash would leave 1 of 3 voters, fewer than the quorum "
	      "of 2 (every step must preserve the quorum) (may pass)" WELL_FIRST);
}

Test(drill, no_crash_while_another_server_is_down)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_silence(&snapshot, 4, ERR_TIMEOUT, "no answer");
	check(&snapshot, NULL,
	      "refuse consul-4: consul-4 is a voter but does not respond: no answer (a server that does not respond is "
	      "treated as dead) (may pass); all remaining servers must be healthy first" HEALTH);
}

Test(drill, no_crash_of_an_unknown_server)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	check(&snapshot, "consul-7",
	      "refuse -: no server is named consul-7 (none); choose one with --pod: consul-0, consul-1 and consul-2");
}

Test(drill, no_crash_without_a_leader_or_before_all_vote)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_no_leader(&snapshot);
	check(&snapshot, NULL,
	      "refuse -: there is no leader that all servers agree on (changes require a leader that all servers agree "
	      "on) (may pass); the servers must agree on a leader first" HEALTH);
	sample_init(&snapshot, 4);
	sample_set_voter(&snapshot, -1, "consul-3", false);
	check(&snapshot, "consul-3",
	      "refuse consul-3: consul-3: joined, not voting yet (one change at a time) (may pass)" WELL_FIRST);
}

Test(drill, no_crash_during_another_change)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_set_replicas(&snapshot, 3);
	snapshot.servers[3].pod.deleting = true;
	check(&snapshot, NULL,
	      "refuse consul-3: consul-3: stopping (one change at a time) (may pass) (events)" WELL_FIRST);
	sample_init(&snapshot, 3);
	sample_roll(&snapshot, 1);
	check(&snapshot, NULL,
	      "refuse consul-1: a rolling update is in progress: Kubernetes has not replaced consul-1 yet (one change "
	      "at a time); wait for it to finish: kubectl rollout status statefulset/consul -n ns");
}

Test(drill, no_crash_while_servers_disagree)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_see(&snapshot, 2, "consul-1", MEMBER_FAILED);
	check(&snapshot, NULL,
	      "refuse consul-1: consul-1: a Raft voter, but consul-2 sees it as failed (one change at a time) (may "
	      "pass); all servers must be healthy first" HEALTH);
	sample_init(&snapshot, 3);
	sample_forget_member(&snapshot, 2, "consul-1");
	check(&snapshot, NULL,
	      "refuse consul-1: not all servers list consul-1 as alive (changes require a leader that all servers "
	      "agree on) (may pass); all servers must list each other as alive first" HEALTH);
}

/* ------------------------------------------------------------------------------------------------ drill_take */

#define CALM_TERM 3 /* of sample.h */

/* This server leads, in this term, for all that answer. */
static void reign(struct cluster_state *snapshot, size_t leader, uint64_t term)
{
	sample_lead(snapshot, leader);
	for (size_t i = 0; i < snapshot->server_count; i++)
		snapshot->servers[i].view.self.term = term;
}

/* The container is another one. */
static void restart(struct cluster_state *snapshot, size_t server)
{
	snapshot->servers[server].pod.containers[0].restarts = 1;
}

static void refused(struct cluster_state *snapshot, size_t server)
{
	sample_silence(snapshot, server, ERR_UNREACHABLE, "connection refused");
}

static void calm(struct cluster_state *snapshot)
{
	(void)snapshot;
}

static void first_is_down(struct cluster_state *snapshot)
{
	refused(snapshot, 0);
}

static void one_has_lost_it(struct cluster_state *snapshot)
{
	refused(snapshot, 0);
	sample_set_leader(snapshot, 1, NULL);
}

static void all_have_lost_it(struct cluster_state *snapshot)
{
	sample_no_leader(snapshot);
	first_is_down(snapshot);
}

static void one_knows_the_new_one(struct cluster_state *snapshot)
{
	reign(snapshot, 1, CALM_TERM + 1);
	sample_set_leader(snapshot, 2, NULL);
	first_is_down(snapshot);
}

static void second_leads(struct cluster_state *snapshot)
{
	reign(snapshot, 1, CALM_TERM + 1);
	first_is_down(snapshot);
}

static void container_is_another(struct cluster_state *snapshot)
{
	second_leads(snapshot);
	restart(snapshot, 0);
	snapshot->servers[0].pod.ready = false;
}

/* It answers; a follower still has it as failed, and it has not heard of the leader. */
static void first_answers(struct cluster_state *snapshot)
{
	reign(snapshot, 1, CALM_TERM + 1);
	restart(snapshot, 0);
	sample_see(snapshot, 2, "consul-0", MEMBER_FAILED);
	sample_set_leader(snapshot, 0, NULL);
	snapshot->servers[0].view.self.role = RAFT_FOLLOWER;
	snapshot->servers[0].pod.ready = false;
}

static void all_see_it(struct cluster_state *snapshot)
{
	first_answers(snapshot);
	sample_see(snapshot, -1, "consul-0", MEMBER_ALIVE);
}

static void first_follows(struct cluster_state *snapshot)
{
	reign(snapshot, 1, CALM_TERM + 1);
	restart(snapshot, 0);
	snapshot->servers[0].pod.ready = false;
}

static void first_follows_and_lags(struct cluster_state *snapshot)
{
	first_follows(snapshot);
	snapshot->servers[0].view.self.last_log_index = 1;
}

static void first_is_ready(struct cluster_state *snapshot)
{
	reign(snapshot, 1, CALM_TERM + 1);
	restart(snapshot, 0);
}

/* Kubernetes has not noticed anything. */
static void first_is_back_in_secret(struct cluster_state *snapshot)
{
	reign(snapshot, 1, CALM_TERM + 1);
}

static void first_leads_again(struct cluster_state *snapshot)
{
	reign(snapshot, 0, CALM_TERM + 2);
	restart(snapshot, 0);
}

/* It led again, and its pod was replaced: the others still follow its former address. */
static void new_leader_is_replaced(struct cluster_state *snapshot)
{
	first_leads_again(snapshot);
	sample_renew(snapshot, 0);
	replace_string(&snapshot->servers[0].pod.ip, xstrdup("10.0.0.99"));
	replace_string(&snapshot->servers[0].view.members[0].address, xstrdup("10.0.0.99"));
	sample_set_leader(snapshot, 0, NULL);
	snapshot->servers[0].view.self.role = RAFT_FOLLOWER;
}

/* The last server led, and was scaled away: the others still follow it. */
static void new_leader_is_scaled_away(struct cluster_state *snapshot)
{
	reign(snapshot, snapshot->server_count - 1, CALM_TERM + 1);
	restart(snapshot, 0);
	sample_scale(snapshot, snapshot->server_count - 1, MEMBER_ALIVE);
}

static void pod_is_made_anew(struct cluster_state *snapshot)
{
	second_leads(snapshot);
	sample_renew(snapshot, 0);
	sample_stop(snapshot, 0, "ContainerCreating");
	replace_string(&snapshot->servers[0].pod.ip, NULL);
}

/* The others have its former address, raft too. */
static void anew_with_another_address(struct cluster_state *snapshot)
{
	first_is_ready(snapshot);
	sample_renew(snapshot, 0);
	replace_string(&snapshot->servers[0].pod.ip, xstrdup("10.0.0.99"));
	replace_string(&snapshot->servers[0].view.members[0].address, xstrdup("10.0.0.99"));
}

static void anew_and_all_know_the_address(struct cluster_state *snapshot)
{
	anew_with_another_address(snapshot);
	for (size_t i = 0; i < snapshot->server_count; i++) {
		replace_string(&snapshot->servers[i].view.members[0].address, xstrdup("10.0.0.99"));
		replace_string(&snapshot->servers[i].view.peers[0].address, xstrdup("10.0.0.99:8300"));
	}
}

static void survivor_is_silent(struct cluster_state *snapshot)
{
	second_leads(snapshot);
	refused(snapshot, 2);
}

static void last_is_down(struct cluster_state *snapshot)
{
	refused(snapshot, snapshot->server_count - 1);
}

static void last_is_back(struct cluster_state *snapshot)
{
	restart(snapshot, snapshot->server_count - 1);
}

static void nobody_answers(struct cluster_state *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		refused(snapshot, i);
}

struct look {
	void (*shape)(struct cluster_state *snapshot);
	const char *marks; /* that are new: "down", "new-leader=consul-1"; "?" after one that was not seen itself */
};

static char *marks_text(const struct drill *drill, unsigned marks)
{
	struct buf out = BUF_TEXT;

	for (size_t i = 0; i < DRILL_MARKS; i++) {
		const struct drill_mark *mark = &drill->marks[i];

		if (!(marks & (1U << i)))
			continue;
		cr_expect(mark->expected && mark->happened && mark->at_ms == drill->since_ms);
		buf_addf(&out, "%s%s%s%s%s", out.len > 0 ? " " : "", drill_mark_name((enum drill_mark_kind)i),
		         mark->unseen ? "?" : "", mark->who ? "=" : "", mark->who ? mark->who : "");
	}
	return buf_detach(&out);
}

/* One look each 100 ms; ret_drill is released by the caller. */
static void take_all(size_t servers, const char *pod, const struct look *looks, struct drill *ret_drill)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, servers);
	drill_begin(&snapshot, pod, ret_drill);
	cluster_state_release(&snapshot);
	for (size_t i = 0; looks[i].shape; i++) {
		_cleanup_free_ char *got = NULL;
		unsigned marks;

		sample_init(&snapshot, servers);
		looks[i].shape(&snapshot);
		marks = drill_take(ret_drill, &snapshot, 100 * ((int64_t)i + 1));
		got = marks_text(ret_drill, marks);
		cr_expect_str_eq(got, looks[i].marks, "look %zu: got \"%s\", expected \"%s\"", i + 1, got,
		                 looks[i].marks);
		cluster_state_release(&snapshot);
	}
}

static void expect_over(size_t servers, const char *pod, const struct look *looks)
{
	struct drill drill = DRILL_INIT;

	take_all(servers, pod, looks, &drill);
	cr_expect(drill_is_over(&drill));
	drill_release(&drill);
}

#define LOOKS(...) ((const struct look[]){ __VA_ARGS__, { 0 } })

Test(drill, the_leader_crashes_and_another_leads)
{
	expect_over(3, "consul-0",
	            LOOKS({ calm, "" }, { first_is_down, "down" }, { one_has_lost_it, "" },
	                  { all_have_lost_it, "leader-lost" }, { one_knows_the_new_one, "" },
	                  { second_leads, "new-leader=consul-1" }, { container_is_another, "restarted" },
	                  { first_answers, "" }, { all_see_it, "alive" }, { first_follows_and_lags, "" },
	                  { first_follows, "voter" }, { first_is_ready, "verdict=HEALTHY" }));
}

static void all_follow_a_lost_server(struct cluster_state *snapshot)
{
	second_leads(snapshot);
	sample_add_peer(snapshot, NULL, "10.0.0.77", true);
	sample_set_leader(snapshot, -1, "10.0.0.77:8300");
	snapshot->servers[1].view.self.role = RAFT_FOLLOWER;
}

Test(drill, an_address_without_a_member_is_not_the_new_leader)
{
	struct drill drill = DRILL_INIT;

	take_all(5, "consul-0", LOOKS({ first_is_down, "down" }, { all_follow_a_lost_server, "leader-lost" }), &drill);
	drill_release(&drill);
}

Test(drill, a_follower_crashes_and_no_leader_is_lost)
{
	expect_over(3, "consul-2",
	            LOOKS({ last_is_down, "down" }, { last_is_back, "restarted alive voter verdict=HEALTHY" }));
	expect_over(4, "consul-3",
	            LOOKS({ last_is_down, "down" }, { last_is_back, "restarted alive voter verdict=HEALTHY" }));
	expect_over(5, "consul-4",
	            LOOKS({ last_is_down, "down" }, { last_is_back, "restarted alive voter verdict=HEALTHY" }));
}

Test(drill, events_between_two_observations_are_marked)
{
	expect_over(
	    3, "consul-0",
	    LOOKS({ first_is_ready, "down? leader-lost? new-leader=consul-1 restarted alive voter verdict=HEALTHY" }));
	expect_over(3, "consul-0",
	            LOOKS({ first_is_down, "down" }, { second_leads, "leader-lost? new-leader=consul-1" },
	                  { first_is_ready, "restarted alive voter verdict=HEALTHY" }));
}

Test(drill, the_same_leader_again_is_a_new_one)
{
	expect_over(3, "consul-0",
	            LOOKS({ first_is_down, "down" }, { all_have_lost_it, "leader-lost" },
	                  { first_leads_again, "new-leader=consul-0 restarted alive voter verdict=HEALTHY" }));
	expect_over(
	    3, "consul-0",
	    LOOKS({ first_is_down, "down" },
	          { first_leads_again, "leader-lost? new-leader=consul-0 restarted alive voter verdict=HEALTHY" }));
}

Test(drill, a_new_leader_must_still_be_there)
{
	expect_over(3, "consul-0",
	            LOOKS({ first_is_down, "down" }, { new_leader_is_replaced, "leader-lost restarted" },
	                  { first_is_ready, "new-leader=consul-1 alive voter verdict=HEALTHY" }));
	expect_over(5, "consul-0",
	            LOOKS({ first_is_down, "down" }, { new_leader_is_scaled_away, "leader-lost restarted alive" },
	                  { first_is_ready, "new-leader=consul-1 voter verdict=HEALTHY" }));
}

Test(drill, kubernetes_notices_last)
{
	expect_over(3, "consul-0",
	            LOOKS({ first_is_down, "down" }, { second_leads, "leader-lost? new-leader=consul-1" },
	                  { first_is_back_in_secret, "restarted alive voter" }, { first_is_ready, "verdict=HEALTHY" }));
}

Test(drill, a_recreated_pod_counts_with_its_new_address)
{
	expect_over(3, "consul-0",
	            LOOKS({ second_leads, "down leader-lost? new-leader=consul-1" }, { pod_is_made_anew, "" },
	                  { anew_with_another_address, "restarted" },
	                  { anew_and_all_know_the_address, "alive voter verdict=HEALTHY" }));
}

Test(drill, all_others_must_answer_to_name_the_new_leader)
{
	expect_over(3, "consul-0",
	            LOOKS({ nobody_answers, "down" }, { survivor_is_silent, "leader-lost" },
	                  { second_leads, "new-leader=consul-1" },
	                  { first_is_ready, "restarted alive voter verdict=HEALTHY" }));
}

Test(drill, what_has_not_happened_is_named)
{
	struct drill drill = DRILL_INIT;
	_cleanup_strv_ struct strv missing = STRV_INIT;
	_cleanup_free_ char *list = NULL, *text = NULL;

	take_all(3, "consul-0", LOOKS({ first_is_down, "down" }, { calm, "restarted alive" }), &drill);
	cr_expect_not(drill_is_over(&drill));
	drill_list_missing(&drill, &missing);
	list = strv_join(&missing, "\n", "\n");
	cr_expect_str_eq(list, "no server follows consul-0 anymore\nthere is a new leader\nall servers list consul-0 "
	                       "as a voter\nconsul-0 is ready, verdict HEALTHY");
	text = drill_mark_text(&drill, DRILL_ALIVE);
	cr_expect_str_eq(text, "all servers see consul-0 as alive");
	drill_release(&drill);
}

Test(drill, intervals_tell_how_exact_the_times_are)
{
	struct drill drill = DRILL_INIT;
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	drill_begin(&snapshot, "consul-1", &drill);
	cr_expect_not(drill.led);
	cr_expect_eq(drill.term, CALM_TERM);
	drill_take(&drill, &snapshot, 250);
	drill_take(&drill, &snapshot, 900);
	drill_take(&drill, &snapshot, 1100);
	cr_expect_eq(drill.observations, 3);
	cr_expect_eq(drill.longest_interval_ms, 650);
	cluster_state_release(&snapshot);
	drill_release(&drill);
}
