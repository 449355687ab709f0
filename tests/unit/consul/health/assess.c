/* consul/health/assess.h, pods, asking and gossip: each test breaks a healthy cluster and names the verdict and ALL
 * findings.
 */
#include <criterion/criterion.h>

#include "consul/agent/crash.h"
#include "consul/health/assess.h"
#include "unit/consul/sample.h"
#include "util/mem.h"
#include "util/str.h"

#define FORBIDDEN_TUNNEL "pods \"consul-0\" is forbidden: User \"u\" cannot get resource \"pods/portforward\""
#define FORBIDDEN_EXEC   "pods \"consul-0\" is forbidden: User \"u\" cannot get resource \"pods/exec\""

/* ------------------------------------------------------------------------------------------- healthy */

Test(assess, three_servers_that_work_are_healthy)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	assess(&snapshot, &assessment);
	cr_expect_eq(assessment.verdict, VERDICT_HEALTHY);
	cr_expect_eq(assessment.findings.count, 0);
	cr_expect_str_eq(assessment.summary, "3/3 voters \xc2\xb7 leader consul-0 \xc2\xb7 tolerates 1 failure");
	cr_expect(assessment.views_agree);
	cr_expect_eq(assessment.leader, &snapshot.servers[0]);
	cr_expect_eq(assessment.quorum.voters, 3);
	cr_expect_eq(assessment.quorum.live_voters, 3);
	cr_expect_eq(assessment.quorum.quorum, 2);
	cr_expect_eq(assessment.quorum.tolerance, 1);
	for (size_t i = 0; i < 3; i++) {
		const struct server_status *status = &assessment.servers[i];

		cr_expect(status->peer && status->voter && status->lag_known);
		cr_expect_eq(status->leader, i == 0);
		cr_expect_eq(status->member, MEMBER_ALIVE);
		cr_expect_eq(status->seen_alive_by, 3);
		cr_expect_eq(status->asked, 3);
		cr_expect_eq(status->lag, 0);
		cr_expect_str_eq(status->version, "1.21.0");
		cr_expect_eq(status->worst, SEVERITY_INFO);
	}
	assessment_release(&assessment);
	cluster_state_release(&snapshot);
}

Test(assess, quorum_and_tolerance_follow_from_the_size)
{
	static const struct {
		size_t servers;
		int64_t quorum, tolerance;
		const char *judgement;
	} cases[] = {
		{ 1, 1, 0, "HEALTHY few-replicas" },
		{ 2, 2, 0, "HEALTHY few-replicas" },
		{ 3, 2, 1, "HEALTHY" },
		{ 4, 3, 1, "HEALTHY even-voters" },
		{ 5, 3, 2, "HEALTHY" },
		{ 7, 4, 3, "HEALTHY" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;
		struct assessment assessment;

		sample_init(&snapshot, cases[i].servers);
		assess(&snapshot, &assessment);
		cr_expect_eq(assessment.quorum.quorum, cases[i].quorum);
		cr_expect_eq(assessment.quorum.tolerance, cases[i].tolerance);
		assessment_release(&assessment);
		sample_expect(&snapshot, cases[i].judgement);
	}
}

Test(assess, clients_and_left_members_do_not_degrade)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "web-0", "10.0.0.99", MEMBER_FAILED, false);
	sample_expect(&snapshot, "HEALTHY clients-failed");
	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_LEFT, true);
	sample_expect(&snapshot, "HEALTHY leftover-left");
}

/* ------------------------------------------------------------------------------------------- one root cause */

Test(assess, a_missing_pod_is_one_finding)
{
	struct cluster_state snapshot;
	struct assessment assessment;
	const struct finding *finding;

	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 1);
	assess(&snapshot, &assessment);
	cr_expect_str_eq(assessment.summary, "2/3 voters \xc2\xb7 leader consul-0 \xc2\xb7 tolerates no failure");
	cr_expect_eq(assessment.servers[1].worst, SEVERITY_DEGRADED);
	cr_expect_eq(assessment.servers[1].seen_alive_by, 0);
	cr_expect_eq(assessment.servers[1].asked, 2);
	cr_expect_eq(assessment.servers[1].member, MEMBER_FAILED);
	finding = sample_finding(&assessment, "pod-missing");
	cr_expect_str_eq(finding->message, "pod consul-1 does not exist");
	cr_expect_str_eq(finding->command, "kubectl describe statefulset consul -n ns");
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED pod-missing(consul-1)");
}

Test(assess, a_removed_voter_does_not_hide_that_it_is_missing)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	sample_lose_pod(&snapshot, 1);
	sample_see(&snapshot, -1, "consul-1", MEMBER_LEFT);
	sample_forget_peer(&snapshot, -1, "consul-1");
	assess(&snapshot, &assessment);
	cr_expect_str_eq(assessment.summary, "2/3 voters \xc2\xb7 leader consul-0 \xc2\xb7 tolerates no failure");
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED pod-missing(consul-1)");
}

Test(assess, several_missing_pods_are_one_finding)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 7);
	sample_lose_pod(&snapshot, 4);
	sample_lose_pod(&snapshot, 5);
	assess(&snapshot, &assessment);
	cr_expect_str_eq(sample_finding(&assessment, "pod-missing")->message,
	                 "pods consul-4 and consul-5 do not exist");
	cr_expect_eq(assessment.servers[4].worst, SEVERITY_DEGRADED);
	cr_expect_eq(assessment.servers[5].worst, SEVERITY_DEGRADED);
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED pod-missing");
}

Test(assess, ordered_pods_wait_for_the_first_that_is_not_ready)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	replace_string(&snapshot.set.pod_management, xstrdup("OrderedReady"));
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	sample_lose_pod(&snapshot, 2);
	sample_expect(&snapshot, "CRITICAL quorum-lost pods-waiting pod-crashing(consul-1)");
}

static void expect_deadlock_command(bool owns_claims, const char *words)
{
	struct cluster_state snapshot;
	struct assessment assessment;
	const char *command;

	sample_init(&snapshot, 3);
	replace_string(&snapshot.set.pod_management, xstrdup("OrderedReady"));
	snapshot.set.owns_claims = owns_claims;
	sample_lose_pod(&snapshot, 1);
	sample_lose_pod(&snapshot, 2);
	sample_no_leader(&snapshot);
	snapshot.servers[0].pod.ready = false;
	assess(&snapshot, &assessment);
	command = sample_finding(&assessment, "pods-waiting")->command;
	cr_expect_not_null(strstr(command, words), "%s", command);
	cr_expect_eq(strstr(command, "replace --force") == NULL, owns_claims, "%s", command);
	assessment_release(&assessment);
	cluster_state_release(&snapshot);
}

Test(assess, a_statefulset_that_owns_its_claims_is_not_advised_to_be_deleted)
{
	expect_deadlock_command(false, "--cascade=orphan");
	expect_deadlock_command(true, "\"whenDeleted\":\"Retain\"");
}

Test(assess, pods_that_do_not_run_say_why)
{
	static const struct {
		const char *phase, *waiting, *judgement, *words;
	} cases[] = {
		{ "Running", "CrashLoopBackOff", "DEGRADED pod-crashing(consul-2)",
		  "after 4 restarts: exit code 1, 40s ago" },
		{ "Running", NULL, "DEGRADED pod-crashing(consul-2)", "exit code 1" },
		{ "Pending", "ImagePullBackOff", "DEGRADED pod-image(consul-2)",
		  "hashicorp/consul:1.21: ImagePullBackOff" },
		{ "Pending", "ContainerCreating", "DEGRADED pod-not-starting(consul-2)", "ContainerCreating" },
		{ "Pending", "CreateContainerConfigError", "DEGRADED pod-not-starting(consul-2)",
		  "CreateContainerConfigError" },
		{ "Failed", NULL, "DEGRADED pod-ended(consul-2)", "has terminated (Failed)" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;
		struct assessment assessment;

		sample_init(&snapshot, 3);
		sample_stop(&snapshot, 2, cases[i].waiting);
		replace_string(&snapshot.servers[2].pod.phase, xstrdup(cases[i].phase));
		assess(&snapshot, &assessment);
		cr_expect_not_null(strstr(assessment.findings.items[0].message, cases[i].words), "%s",
		                   assessment.findings.items[0].message);
		assessment_release(&assessment);
		sample_expect(&snapshot, cases[i].judgement);
	}
}

static void expect_too_old(struct cluster_state *snapshot, const char *command)
{
	struct assessment assessment;
	const struct finding *finding;

	assess(snapshot, &assessment);
	finding = sample_finding(&assessment, "version-too-old");
	cr_expect(str_equal(finding->command, command), "%s", finding->command);
	cr_expect(strstr(finding->message,
	                 "consul-2 does not start: the server's Consul image (consul:1.8.7) is too old to read data"),
	          "%s", finding->message);
	assessment_release(&assessment);
}

/* A downgrade: the way back is the image of the servers that still run the newer version, else the template before. */
Test(assess, a_consul_too_old_for_its_data_goes_back_to_the_newer_image)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_stop(&snapshot, 2, "CrashLoopBackOff");
	replace_string(&snapshot.servers[2].pod.containers[0].image, xstrdup("consul:1.8.7"));
	snapshot.servers[2].startup_error = STARTUP_NEWER;
	snapshot.servers[2].exit_message = xstrdup("Unrecognized msg type 31");
	expect_too_old(&snapshot, "kubectl set image statefulset/consul consul=hashicorp/consul:1.21 -n ns");
	replace_string(&snapshot.set.managed_by, xstrdup("kubectl-consul"));
	expect_too_old(&snapshot, "kubectl consul upgrade --rollback -n ns");
	replace_string(&snapshot.set.managed_by, NULL);
	for (size_t i = 0; i < 2; i++)
		replace_string(&snapshot.servers[i].pod.containers[0].image, xstrdup("consul:1.8.7"));
	expect_too_old(&snapshot, "kubectl rollout undo statefulset/consul -n ns");
	/* It runs again for some seconds, until it comes to what it cannot read. */
	snapshot.servers[2].pod.containers[0].running = true;
	snapshot.servers[2].pod.containers[0].started_at = SAMPLE_NOW - 5;
	expect_too_old(&snapshot, "kubectl rollout undo statefulset/consul -n ns");
	sample_expect(&snapshot, "DEGRADED version-too-old(consul-2)");
}

/* An upgrade: a rollback would crash the other servers, too. */
Test(assess, a_consul_too_old_for_its_leader_gets_the_new_template)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_stop(&snapshot, 2, "CrashLoopBackOff");
	replace_string(&snapshot.servers[2].pod.containers[0].image, xstrdup("consul:1.8.7"));
	replace_string(&snapshot.set.managed_by, xstrdup("kubectl-consul"));
	snapshot.servers[2].startup_error = STARTUP_NEWER;
	snapshot.servers[2].exit_message = xstrdup("panic: failed to apply request");
	snapshot.agent.container = snapshot.servers[0].container;
	/* A pod of the newest revision has its image from a webhook, and so would the next one. */
	expect_too_old(&snapshot, "kubectl consul upgrade --rollback -n ns");
	sample_roll(&snapshot, 2);
	expect_too_old(&snapshot, "kubectl delete pod consul-2 -n ns --wait=false");
	snapshot.set.partition = 3;
	expect_too_old(&snapshot, "kubectl consul restart --force -n ns");
	snapshot.set.partition = 0;
	sample_keep_data(&snapshot, 2, DATA_VOLUME_POD);
	expect_too_old(&snapshot, "kubectl consul restart --force -n ns");
	snapshot.agent.container = snapshot.servers[2].container;
	expect_too_old(&snapshot, "kubectl consul upgrade --rollback -n ns");
	cluster_state_release(&snapshot);
}

Test(assess, unusable_data_is_the_cause)
{
	static const struct {
		enum startup_error trouble;
		const char *judgement, *message;
	} cases[] = {
		{ STARTUP_CORRUPT, "DEGRADED data-damaged(consul-2)",
		  "consul-2 does not start: its raft data is damaged" },
		{ STARTUP_TOO_OLD, "DEGRADED away-too-long(consul-2)",
		  "consul-2 does not start: it was down for longer than server_rejoin_age_max; its data is intact" },
		{ STARTUP_BAD_PEERS, "DEGRADED peers-file(consul-2)",
		  "consul-2 does not start: its raft/peers.json cannot be used; its data is intact" },
	};

	for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;
		struct assessment assessment;
		struct kube_container *container;

		sample_init(&snapshot, 3);
		container = &snapshot.servers[2].pod.containers[0];
		if (i % 2) { /* it has just been started again */
			sample_silence(&snapshot, 2, ERR_UNREACHABLE, "connection refused");
			sample_see(&snapshot, -1, "consul-2", MEMBER_FAILED);
			container->restarts = 3;
			container->started_at = SAMPLE_NOW - 5;
		} else {
			sample_stop(&snapshot, 2, "CrashLoopBackOff");
		}
		snapshot.servers[2].startup_error = cases[i / 2].trouble;
		snapshot.servers[2].exit_message = xstrdup("panic: oh");
		assess(&snapshot, &assessment);
		cr_assert_str_eq(assessment.findings.items[0].message, cases[i / 2].message);
		cr_expect_str_eq(assessment.findings.items[0].cause, "Consul reports: panic: oh");
		cr_expect_str_eq(assessment.findings.items[0].command, "kubectl consul recover -n ns");
		assessment_release(&assessment);
		sample_expect(&snapshot, cases[i / 2].judgement);
	}
}

Test(assess, an_unschedulable_pod_quotes_the_scheduler)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	sample_stop(&snapshot, 2, NULL);
	replace_string(&snapshot.servers[2].pod.phase, xstrdup("Pending"));
	replace_string(&snapshot.servers[2].pod.node, NULL);
	replace_string(&snapshot.servers[2].pod.containers[0].terminated_reason, NULL);
	snapshot.servers[2].pod.unscheduled_message =
	    xstrdup("0/2 nodes are available: 2 node(s) didn't match pod anti-affinity rules.");
	assess(&snapshot, &assessment);
	cr_expect_not_null(strstr(sample_finding(&assessment, "pod-unschedulable")->cause, "too few nodes"));
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED pod-unschedulable(consul-2)");
}

Test(assess, a_terminating_pod_explains_itself)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.servers[1].pod.deleting = true;
	snapshot.servers[1].pod.ready = false;
	sample_silence(&snapshot, 1, ERR_UNREACHABLE, "connection refused");
	sample_see(&snapshot, -1, "consul-1", MEMBER_LEFT);
	sample_expect(&snapshot, "DEGRADED pod-terminating(consul-1)");
}

Test(assess, a_recent_restart_is_a_warning)
{
	struct cluster_state snapshot;
	struct kube_container *container;

	sample_init(&snapshot, 3);
	container = &snapshot.servers[2].pod.containers[0];
	container->restarts = 1;
	container->was_terminated = true;
	container->last_exit_code = 137;
	container->last_reason = xstrdup("OOMKilled");
	container->last_finished_at = SAMPLE_NOW - 62;
	container->started_at = SAMPLE_NOW - 60;
	sample_expect(&snapshot, "HEALTHY pod-restarted(consul-2)");
	sample_init(&snapshot, 3);
	snapshot.servers[2].pod.containers[0].restarts = 7; /* long ago */
	sample_expect(&snapshot, "HEALTHY");
}

Test(assess, a_restart_by_a_drill_is_no_warning)
{
	struct cluster_state snapshot;
	struct kube_container *container;

	sample_init(&snapshot, 3);
	container = &snapshot.servers[2].pod.containers[0];
	container->restarts = 1;
	container->last_exit_code = 2;
	container->last_message = xstrdup(CRASH_MESSAGE "\n");
	container->started_at = SAMPLE_NOW - 5;
	sample_expect(&snapshot, "HEALTHY");
}

Test(assess, not_ready_is_reported_only_without_another_cause)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.servers[1].pod.ready = false;
	sample_expect(&snapshot, "DEGRADED pod-not-ready(consul-1)");
	sample_init(&snapshot, 3);
	snapshot.servers[1].pod.ready = false;
	sample_set_voter(&snapshot, -1, "consul-1", false);
	sample_expect(&snapshot, "DEGRADED not-voter(consul-1)");
}

/* ------------------------------------------------------------------------------------------- asking */

Test(assess, a_silent_server_counts_as_dead)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	sample_silence(&snapshot, 2, ERR_UNREACHABLE, "connection refused");
	assess(&snapshot, &assessment);
	cr_expect_eq(assessment.quorum.live_voters, 2);
	cr_expect_str_eq(sample_finding(&assessment, "agent-silent")->command, "kubectl logs consul-2 -n ns -c consul");
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED agent-silent(consul-2)");
	sample_init(&snapshot, 3);
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "no answer in 5 s");
	sample_silence(&snapshot, 2, ERR_TIMEOUT, "no answer in 5 s");
	sample_see(&snapshot, -1, "consul-1", MEMBER_FAILED);
	sample_see(&snapshot, -1, "consul-2", MEMBER_FAILED);
	sample_expect(&snapshot, "CRITICAL quorum-lost agent-silent(consul-1) agent-silent(consul-2)");
}

Test(assess, a_refusal_by_all_servers_is_one_finding)
{
	static const struct {
		enum err_kind kind;
		enum err_cause cause;
		const char *message, *judgement;
	} cases[] = {
		{ ERR_FORBIDDEN, ERR_CAUSE_OTHER, FORBIDDEN_EXEC, "UNKNOWN exec-denied" },
		{ ERR_UNREACHABLE, ERR_CAUSE_PROXY,
		  "by tunnel: pod a port 8500: a proxy in front of the API server blocks exec and port-forward: it "
		  "responded with 403; by exec: pod a: a proxy in front of the API server blocks exec and "
		  "port-forward: it responded with 403",
		  "UNKNOWN proxy-blocks" },
		{ ERR_FORBIDDEN, ERR_CAUSE_OTHER, FORBIDDEN_TUNNEL, "UNKNOWN portforward-denied" },
		{ ERR_FORBIDDEN, ERR_CAUSE_OTHER, "by tunnel: " FORBIDDEN_TUNNEL "; by exec: " FORBIDDEN_EXEC,
		  "UNKNOWN portforward-denied" },
		{ ERR_FORBIDDEN, ERR_CAUSE_ACL, "Consul refuses /v1/agent/self: Permission denied",
		  "UNKNOWN acl-denied" },
		{ ERR_FORBIDDEN, ERR_CAUSE_ACL,
		  "by tunnel: Consul refuses /v1/agent/self: Permission denied; by exec: " FORBIDDEN_EXEC,
		  "UNKNOWN acl-denied" },
		{ ERR_FORBIDDEN, ERR_CAUSE_ACL, "/v1/agent/members: no member is listed, not even the server itself",
		  "UNKNOWN acl-denied" },
		{ ERR_UNAVAILABLE, ERR_CAUSE_OTHER,
		  "Consul answers /v1/agent/self with 400: Client sent an HTTP request to an HTTPS server.",
		  "UNKNOWN tls-mismatch" },
		{ ERR_UNREACHABLE, ERR_CAUSE_OTHER, "SSL routines::wrong version number", "UNKNOWN tls-mismatch" },
		{ ERR_UNREACHABLE, ERR_CAUSE_OTHER, "SSL routines::tlsv13 alert certificate required",
		  "UNKNOWN client-certificate" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;
		struct assessment assessment;

		sample_init(&snapshot, 3);
		for (size_t k = 0; k < 3; k++) {
			sample_silence(&snapshot, k, cases[i].kind, cases[i].message);
			sample_silence_cause(&snapshot, k, cases[i].cause, cases[i].message, NULL);
		}
		assess(&snapshot, &assessment);
		cr_expect_str_eq(assessment.summary, "none of 3 servers responds");
		cr_expect_not_null(strstr(assessment.findings.items[0].message, "consul-0, consul-1 and consul-2"));
		cr_expect_eq(assessment.servers[1].worst,
		             cases[i].kind == ERR_FORBIDDEN ? SEVERITY_WARNING : SEVERITY_DEGRADED);
		assessment_release(&assessment);
		sample_expect(&snapshot, cases[i].judgement);
	}
}

Test(assess, the_summary_of_one_silent_server_is_singular)
{
	_cleanup_(cluster_state_release) struct cluster_state snapshot;
	_cleanup_(assessment_release) struct assessment assessment;

	sample_init(&snapshot, 1);
	sample_silence(&snapshot, 0, ERR_TIMEOUT, "timed out");
	assess(&snapshot, &assessment);
	cr_expect_str_eq(assessment.summary, "no server responds");
}

Test(assess, a_token_without_operator_read_is_a_warning)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++) {
		snapshot.servers[i].view.peers_source = PEERS_SELF;
		err_set(&snapshot.servers[i].view.peers_err, ERR_FORBIDDEN,
		        "Consul refuses /v1/operator/raft: Permission denied");
	}
	sample_expect(&snapshot, "HEALTHY acl-limited");
}

static void deny(struct cluster_state *state, size_t servers, const char *message)
{
	for (size_t i = 0; i < 3; i++)
		if (servers >> i & 1)
			sample_silence(state, i, ERR_FORBIDDEN, message);
}

Test(assess, a_missing_permission_for_any_servers_is_no_fault)
{
	static const char *const denials[] = {
		"Consul refuses /v1/agent/self: Permission denied",
		"pods is forbidden: User \"jane\" cannot get resource \"pods/portforward\"",
		"pods is forbidden: User \"jane\" cannot get resource \"pods/exec\"",
	};

	ARRAY_FOR_EACH (denial, denials, ARRAY_SIZE(denials))
		for (size_t servers = 1; servers < 8; servers++) {
			_cleanup_(cluster_state_release) struct cluster_state state;
			_cleanup_(assessment_release) struct assessment assessment;

			sample_init(&state, 3);
			state.token.source = TOKEN_GIVEN;
			deny(&state, servers, *denial);
			assess(&state, &assessment);
			cr_expect_str_eq(verdict_name(assessment.verdict), "UNKNOWN", "%zu: %s", servers, *denial);
			cr_assert_eq(assessment.findings.count, 1, "%zu: %s", servers, *denial);
			cr_expect_eq(finding_severity(assessment.findings.items), SEVERITY_WARNING);
			cr_expect(servers == 7 || str_starts_with(assessment.summary, "3/3 voters"), "%s",
			          assessment.summary);
		}
}

Test(assess, a_missing_permission_hides_no_other_fault)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	snapshot.token.source = TOKEN_GIVEN;
	deny(&snapshot, 2, "Consul refuses /v1/agent/self: Permission denied");
	sample_silence(&snapshot, 2, ERR_TIMEOUT, "timed out");
	sample_expect(&snapshot, "DEGRADED agent-silent(consul-2) acl-denied(consul-1)");
}

Test(assess, missing_planes_are_reported)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	agent_view_clear_members(&snapshot.servers[1].view);
	err_set(&snapshot.servers[1].view.members_err, ERR_TIMEOUT, "no answer");
	sample_expect(&snapshot, "UNKNOWN answer-incomplete(consul-1) result-incomplete");
	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++) {
		agent_view_clear_peers(&snapshot.servers[i].view);
		err_set(&snapshot.servers[i].view.peers_err, ERR_UNAVAILABLE, "Unknown command: operator");
	}
	sample_expect(&snapshot, "DEGRADED raft-unknown result-incomplete");
	sample_init(&snapshot, 3);
	snapshot.servers[2].view.peers_source = PEERS_SELF;
	err_set(&snapshot.servers[2].view.peers_err, ERR_UNAVAILABLE, "500: No cluster leader");
	sample_expect(&snapshot, "HEALTHY raft-from-self");
}

/* ------------------------------------------------------------------------------------------- gossip */

Test(assess, a_running_server_that_others_have_as_failed)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_see(&snapshot, 0, "consul-2", MEMBER_FAILED);
	sample_see(&snapshot, 1, "consul-2", MEMBER_FAILED);
	sample_expect(&snapshot, "DEGRADED member-failed(consul-2)");
	sample_init(&snapshot, 3);
	sample_see(&snapshot, -1, "consul-2", MEMBER_LEFT);
	sample_expect(&snapshot, "DEGRADED member-left(consul-2)");
}

Test(assess, disagreeing_views_have_names)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	sample_see(&snapshot, 2, "consul-1", MEMBER_FAILED);
	assess(&snapshot, &assessment);
	cr_expect_not(assessment.views_agree);
	cr_expect_eq(assessment.servers[1].seen_alive_by, 2);
	cr_expect_str_eq(sample_finding(&assessment, "views-disagree")->message,
	                 "consul-2 sees consul-1 as failed, but consul-0 sees it as alive");
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED views-disagree");
}

/* A list that has forgotten a server that left long ago, or clients seen differently, are no disagreement. */
Test(assess, harmless_differences_are_not_reported)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_LEFT, true);
	sample_forget_member(&snapshot, 2, "consul-3");
	sample_expect(&snapshot, "HEALTHY leftover-left");
	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "web-0", "10.0.0.99", MEMBER_ALIVE, false);
	sample_see(&snapshot, 2, "web-0", MEMBER_FAILED);
	sample_expect(&snapshot, "HEALTHY");
}

Test(assess, a_server_that_did_not_join)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_forget_member(&snapshot, 0, "consul-2");
	sample_forget_member(&snapshot, 1, "consul-2");
	sample_forget_member(&snapshot, 2, "consul-0");
	sample_forget_member(&snapshot, 2, "consul-1");
	sample_forget_peer(&snapshot, -1, "consul-2");
	agent_view_clear_peers(&snapshot.servers[2].view);
	snapshot.servers[2].view.peers_known = true;
	snapshot.servers[2].view.peers_source = PEERS_SELF;
	sample_set_leader(&snapshot, 2, NULL);
	snapshot.servers[2].pod.ready = false;
	sample_expect(&snapshot, "DEGRADED member-missing(consul-2) raft-from-self");
}

Test(assess, failed_leftovers_lead_to_reap)
{
	struct cluster_state snapshot;
	struct assessment assessment;
	const struct finding *finding;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_FAILED, true);
	sample_add_member(&snapshot, "consul-4", "10.0.0.14", MEMBER_FAILED, true);
	sample_add_peer(&snapshot, "consul-3", "10.0.0.13", true);
	assess(&snapshot, &assessment);
	finding = sample_finding(&assessment, "leftover-failed");
	cr_expect_str_eq(finding->message, "failed servers that have no pod: consul-3 (10.0.0.13) and consul-4 "
	                                   "(10.0.0.14); 1 of them still votes in Raft");
	cr_expect_str_eq(finding->command, "kubectl consul reap -n ns");
	cr_expect_str_eq(assessment.summary, "3/4 voters \xc2\xb7 leader consul-0 \xc2\xb7 tolerates no failure");
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED leftover-failed");
}

/* The address of a server that is gone may be another's now. */
Test(assess, a_reused_address_is_not_the_old_server)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-4", "10.0.0.11", MEMBER_LEFT, true);
	sample_expect(&snapshot, "HEALTHY leftover-left");
}

Test(assess, a_server_elsewhere_is_named)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "vm-1", "192.168.0.5", MEMBER_ALIVE, true);
	assess(&snapshot, &assessment);
	cr_expect_not_null(strstr(sample_finding(&assessment, "member-elsewhere")->message, "vm-1 (192.168.0.5)"));
	assessment_release(&assessment);
	sample_expect(&snapshot, "HEALTHY member-elsewhere");
}

/* Two more voters elsewhere: they cannot be asked, so they count as dead, and nothing is to spare. */
Test(assess, voters_elsewhere_count_as_dead_unless_they_are_known_to_live)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "vm-1", "192.168.0.5", MEMBER_LEAVING, true);
	sample_add_member(&snapshot, "vm-2", "192.168.0.6", MEMBER_LEAVING, true);
	sample_add_peer(&snapshot, "vm-1", "192.168.0.5", true);
	sample_add_peer(&snapshot, "vm-2", "192.168.0.6", true);
	sample_expect(&snapshot, "DEGRADED redundancy-lost member-elsewhere");
}
