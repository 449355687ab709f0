/* consul/health/remedies/remedy.h: what findings tell to type works as it stands, today. */
#include <criterion/criterion.h>

#include "consul/health/assess.h"
#include "consul/health/remedies/remedy.h"
#include "unit/consul/sample.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* Judges, and releases the snapshot. */
static void expect_command(struct cluster_state *snapshot, const char *finding, const char *command)
{
	sample_check_finding(snapshot, finding, NULL, NULL, command);
	cluster_state_release(snapshot);
}

static void sample_forbid_all(struct cluster_state *snapshot, enum agent_via way)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		sample_silence(snapshot, i, ERR_FORBIDDEN, "Consul refuses /v1/agent/self: Permission denied");
		snapshot->servers[i].view.via = way;
	}
}

Test(remedy, failed_leftovers_are_reaped)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_FAILED, true);
	expect_command(&snapshot, "leftover-failed", "kubectl consul reap -n ns");
}

Test(remedy, force_leave_runs_in_a_server_that_knows_the_member)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.set.workload = KUBE_DEPLOYMENT;
	sample_lead(&snapshot, 1);
	sample_add_member(&snapshot, "former", "10.0.0.13", MEMBER_FAILED, true);
	sample_add_peer(&snapshot, "former", "10.0.0.13", true);
	sample_forget_member(&snapshot, 0, "former");
	expect_command(&snapshot, "leftover-failed",
	               "kubectl exec consul-1 -n ns -c consul -- consul force-leave former");
}

Test(remedy, a_dead_peer_without_a_name_is_reaped_by_id_or_address)
{
	struct cluster_state snapshot;
	struct peer *peer;

	for (int with_id = 0; with_id < 2; with_id++) {
		sample_init(&snapshot, 3);
		sample_add_peer(&snapshot, "consul-9", "10.0.0.19", true);
		for (size_t i = 0; i < 3; i++) {
			peer = &snapshot.servers[i].view.peers[3];
			replace_string(&peer->name, NULL);
			replace_string(&peer->id, with_id ? xstrdup("5f3a") : NULL);
		}
		expect_command(&snapshot, "dead-peer",
		               with_id ? "kubectl consul reap 5f3a -n ns" : "kubectl consul reap 10.0.0.19:8300 -n ns");
	}
	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, "consul-9", "10.0.0.19", true);
	expect_command(&snapshot, "dead-peer", "kubectl consul reap -n ns");
}

/* What is none of this StatefulSet's must be named, and is quoted. */
Test(remedy, strangers_are_reaped_by_name)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_FAILED, true);
	sample_add_member(&snapshot, "the old one", "10.1.0.13", MEMBER_FAILED, true);
	expect_command(&snapshot, "leftover-failed", "kubectl consul reap consul-3 'the old one' -n ns");
}

Test(remedy, scale_adds_servers)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	expect_command(&snapshot, "few-replicas", "kubectl consul scale 3 -n ns");
	sample_init(&snapshot, 4);
	expect_command(&snapshot, "even-voters", "kubectl consul scale 5 -n ns");
}

Test(remedy, refused_by_acls_leads_to_exec_or_explain)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_forbid_all(&snapshot, VIA_TUNNEL);
	expect_command(&snapshot, "acl-denied", "kubectl consul health --via exec -n ns");
	sample_init(&snapshot, 3);
	sample_forbid_all(&snapshot, VIA_EXEC);
	expect_command(&snapshot, "acl-denied", "kubectl consul explain acl-token-needed");
}

Test(remedy, a_lost_majority_leads_to_recover)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_peer(&snapshot, "consul-7", "10.0.0.17", true);
	sample_add_peer(&snapshot, "consul-8", "10.0.0.18", true);
	sample_add_peer(&snapshot, "consul-9", "10.0.0.19", true);
	sample_no_leader(&snapshot);
	ARRAY_FOR_EACH (server, snapshot.servers, snapshot.server_count)
		for (size_t i = 3; i < 6; i++)
			replace_string(&server->view.peers[i].id, xasprintf("gone-%zu", i));
	expect_command(&snapshot, "quorum-lost", "kubectl consul recover -n ns");
	cr_expect_not_null(strstr(finding_kind_find("quorum-lost")->explanation, "/consul/data/raft/peers.json"));
}

/* ---------------------------------------------------------------------------------------- in plain words */

Test(remedy, a_refused_connection_is_short)
{
	static const struct {
		const char *port, *error, *message, *command;
	} cases[] = {
		{ "8500",
		  "by tunnel: pod consul-2 port 8500: nothing listens on that port (connection refused); by exec: Get "
		  "\"http://127.0.0.1:8500/v1/agent/self\": dial tcp 127.0.0.1:8500: connect: connection refused",
		  "consul-2 is running but does not respond: nothing listens on port 8500 (connection refused)",
		  "kubectl logs consul-2 -n ns -c consul" },
		{ NULL, "dial tcp 127.0.0.1: connect: connection refused",
		  "consul-2 is running but does not respond: nothing listens on its port (connection refused)",
		  "kubectl logs consul-2 -n ns -c consul" },
		{ "8500",
		  "by tunnel: pod consul-2 port 8500: nothing listens on that port (connection refused); by exec: pod "
		  "consul-2: "
		  "an error on the server (\"container not found (\\\"consul\\\")\") has prevented the request from "
		  "succeeding",
		  "consul-2 does not respond: its container has just exited", "kubectl consul health --wait -n ns" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;
		struct assessment assessment;

		sample_init(&snapshot, 3);
		sample_silence(&snapshot, 2, ERR_UNREACHABLE, cases[i].error);
		if (cases[i].port)
			sample_silence_cause(&snapshot, 2, ERR_CAUSE_PORT_CLOSED, cases[i].port, NULL);
		assess(&snapshot, &assessment);
		cr_expect_str_eq(sample_finding(&assessment, "agent-silent")->message, cases[i].message);
		cr_expect_str_eq(sample_finding(&assessment, "agent-silent")->command, cases[i].command);
		assessment_release(&assessment);
		cluster_state_release(&snapshot);
	}
}

/* --------------------------------------------------------------------------------------- lost nodes */

/* kubectl logs and exec need the kubelet of the node. */
Test(remedy, a_server_that_may_be_on_a_lost_node)
{
	static const struct {
		enum err_kind kind;
		const char *error;
	} cases[] = {
		{ ERR_TIMEOUT, "pod consul-2 port 8500: timed out waiting for the API server to open the tunnel" },
		{ ERR_UNAVAILABLE, "error dialing backend: dial tcp 10.0.0.9:10250: connect: no route to host" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 3);
		sample_silence(&snapshot, 2, cases[i].kind, cases[i].error);
		expect_command(&snapshot, "agent-silent", "kubectl describe node node-2");
	}
}

/* After five minutes Kubernetes deletes the pod, which stays until the node returns. */
Test(remedy, a_server_on_a_lost_node)
{
	for (int deleting = 0; deleting < 2; deleting++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 3);
		sample_silence(&snapshot, 2, ERR_TIMEOUT, "Kubernetes reports its node as NotReady");
		sample_see(&snapshot, -1, "consul-2", MEMBER_FAILED);
		snapshot.servers[2].pod.node_lost = true;
		snapshot.servers[2].pod.ready = false;
		snapshot.servers[2].pod.deleting = deleting;
		expect_command(&snapshot, "node-lost", "kubectl describe node node-2");
	}
}

/* --------------------------------------------------------------------------- one trouble of several pods */

static void wait_for_image(struct cluster_state *snapshot, size_t server, const char *reason, const char *message)
{
	struct kube_container *container = &snapshot->servers[server].pod.containers[0];

	sample_stop(snapshot, server, reason);
	replace_string(&container->image, xstrdup("consul:9"));
	replace_string(&container->waiting_message, xstrdup(message));
}

Test(remedy, pods_without_the_same_image_are_one_finding)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 5);
	wait_for_image(&snapshot, 3, "ImagePullBackOff", "Back-off pulling image \"consul:9\"");
	wait_for_image(
	    &snapshot, 4, "ErrImagePull",
	    "rpc error: code = NotFound desc = failed to resolve reference \"consul:9\": consul:9: not found");
	assess(&snapshot, &assessment);
	cr_expect_str_eq(sample_finding(&assessment, "pod-image")->message,
	                 "pods consul-3 and consul-4 cannot pull image consul:9: consul:9: not found");
	cr_expect_str_eq(sample_finding(&assessment, "pod-image")->cause, "the registry has no such image or tag");
	cr_expect_str_eq(sample_finding(&assessment, "pod-image")->command, "kubectl describe pod consul-3 -n ns");
	cr_expect_eq(assessment.servers[4].worst, SEVERITY_DEGRADED);
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED pod-image");
}

/* Seen on a real cluster: it joined servers that ended at the same moment, and its old name was in their way. */
Test(remedy, a_server_that_stopped_trying_must_join)
{
	static const struct {
		enum member_status status;
		const char *finding;
	} cases[] = { { MEMBER_FAILED, "member-failed" },
		      { MEMBER_LEFT, "member-left" },
		      { MEMBER_UNKNOWN, "member-missing" } };

	for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
		bool has_acls = i >= ARRAY_SIZE(cases);
		const char *kind = cases[i % ARRAY_SIZE(cases)].finding;
		enum member_status status = cases[i % ARRAY_SIZE(cases)].status;
		struct cluster_state snapshot;
		struct assessment assessment;

		sample_init(&snapshot, 3);
		replace_string(&snapshot.servers[1].pod.ip, xstrdup("10.0.0.71"));
		sample_see(&snapshot, -1, "consul-1", status);
		if (status == MEMBER_UNKNOWN) {
			sample_forget_member(&snapshot, 0, "consul-1");
			sample_forget_member(&snapshot, 2, "consul-1");
		}
		sample_see(&snapshot, 1, "consul-0", MEMBER_FAILED);
		sample_see(&snapshot, 1, "consul-2", MEMBER_FAILED);
		for (size_t k = 0; k < 3; k++)
			replace_string(&snapshot.servers[1].view.members[k].address,
			               k == 1 ? xstrdup("10.0.0.71") : xasprintf("10.0.0.9%zu", k));
		sample_see(&snapshot, 1, "consul-1", MEMBER_ALIVE);
		if (has_acls)
			snapshot.token.source = TOKEN_FOUND;
		assess(&snapshot, &assessment);
		cr_expect_str_eq(sample_finding(&assessment, kind)->command,
		                 has_acls ? "kubectl delete pod consul-1 -n ns --wait=false"
		                          : "kubectl exec consul-1 -n ns -c consul -- consul join 10.0.0.10");
		assessment_release(&assessment);
		cluster_state_release(&snapshot);
	}
}

/* Seen on a real cluster: packets between one follower and the leader were dropped. */
Test(remedy, a_voter_without_contact_to_the_leader_is_dead)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	sample_set_leader(&snapshot, 1, NULL);
	snapshot.servers[1].view.self.role = RAFT_CANDIDATE;
	assess(&snapshot, &assessment);
	cr_expect_str_eq(assessment.summary, "2/3 voters \xc2\xb7 leader consul-0 \xc2\xb7 tolerates no failure");
	cr_expect_str_eq(sample_finding(&assessment, "no-leader-known")->cause,
	                 "it and consul-0 cannot reach each other on port 8300");
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED no-leader-known(consul-1)");
}

/* Two refusals for the whole cluster: what is missing counts, not Kubernetes' sentences about each pod. */
Test(remedy, refusals_of_kubernetes_are_short)
{
	struct cluster_state snapshot;
	struct assessment assessment;
	const struct finding *finding;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		sample_silence(
		    &snapshot, i, ERR_FORBIDDEN,
		    "by tunnel: pods \"consul-0\" is forbidden: User \"jane\" cannot get resource "
		    "\"pods/portforward\" in API group \"\" in the namespace \"ns\"; by exec: pods \"consul-0\" is "
		    "forbidden: User \"jane\" cannot get resource \"pods/exec\" in API group \"\"");
	assess(&snapshot, &assessment);
	finding = sample_finding(&assessment, "portforward-denied");
	cr_expect_str_eq(finding->message, "permission denied for port forwarding to consul-0, consul-1 and consul-2");
	cr_expect_str_eq(
	    finding->cause,
	    "user \"jane\" is missing the permissions get on pods/portforward and get on pods/exec in namespace ns");
	cr_expect(strstr(finding->command, "--resource=pods/portforward --resource-name=consul-0 --resource-name="));
	assessment_release(&assessment);
	sample_expect(&snapshot, "UNKNOWN portforward-denied");
}

/* From Kubernetes 1.35 on get is not enough. */
Test(remedy, names_the_missing_verb)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		sample_silence(&snapshot, i, ERR_FORBIDDEN,
		               "pods \"consul-0\" is forbidden: you cannot create resource \"pods/exec\" in API group "
		               "\"\" in the namespace \"ns\"");
	sample_check_finding(&snapshot, "exec-denied", NULL,
	                     "your Kubernetes user is missing the permission create on pods/exec in namespace ns",
	                     NULL);
	sample_expect(&snapshot, "UNKNOWN exec-denied");
}

Test(remedy, a_former_address_explains_why_a_server_failed_or_left)
{
	static const struct {
		enum member_status status;
		const char *finding, *cause;
	} cases[] = {
		{ MEMBER_FAILED, "member-failed",
		  "the member list still has the server's old address, 10.0.0.11; the server has not yet joined with "
		  "its new address, 10.0.0.71" },
		{ MEMBER_LEFT, "member-left",
		  "the member list still has the server's old address, 10.0.0.11; the server has not yet joined with "
		  "its new address, 10.0.0.71" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;
		struct assessment assessment;

		sample_init(&snapshot, 3);
		replace_string(&snapshot.servers[1].pod.ip, xstrdup("10.0.0.71"));
		sample_see(&snapshot, -1, "consul-1", cases[i].status);
		replace_string(&snapshot.servers[1].view.members[1].address, xstrdup("10.0.0.71"));
		assess(&snapshot, &assessment);
		cr_expect_str_eq(sample_finding(&assessment, cases[i].finding)->cause, cases[i].cause);
		assessment_release(&assessment);
		cluster_state_release(&snapshot);
	}
}

Test(remedy, a_server_that_never_left_joins_again_by_scale)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	/* The leader believes it, or a follower. */
	for (int viewer = 0; viewer < 2; viewer++) {
		const struct finding *finding;

		sample_init(&snapshot, 3);
		sample_see(&snapshot, viewer, "consul-2", MEMBER_LEAVING);
		assess(&snapshot, &assessment);
		finding = sample_finding(&assessment, viewer == 0 ? "member-left" : "views-disagree");
		cr_expect_not_null(strstr(finding->cause, viewer == 0 ? "leave, but consul-0" : "leave, but consul-1"),
		                   "%s", finding->cause);
		cr_expect_str_eq(finding->command, "kubectl consul scale 3 -n ns");
		assessment_release(&assessment);
		cluster_state_release(&snapshot);
	}
}

/* Seen on a real cluster: its node was cut off for a minute, and autopilot removed the server meanwhile. */
Test(remedy, a_server_that_was_cut_off_joins_again_by_itself)
{
	struct cluster_state snapshot;
	struct assessment assessment;
	const struct finding *finding;

	sample_init(&snapshot, 3);
	sample_see(&snapshot, 0, "consul-2", MEMBER_LEFT);
	sample_see(&snapshot, 1, "consul-2", MEMBER_LEFT);
	sample_see(&snapshot, 2, "consul-0", MEMBER_FAILED);
	sample_see(&snapshot, 2, "consul-1", MEMBER_FAILED);
	assess(&snapshot, &assessment);
	finding = sample_finding(&assessment, "member-left");
	cr_expect_not_null(strstr(finding->cause, "disconnected from consul-0"), "%s", finding->cause);
	cr_expect_str_eq(finding->command, "kubectl consul health --wait -n ns");
	assessment_release(&assessment);
	cluster_state_release(&snapshot);
}

/* Seen on a real cluster: its node was cut off for 10 s, and the server had not missed the others yet. */
Test(remedy, waits_for_a_new_server_that_others_have_as_left)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_see(&snapshot, 0, "consul-2", MEMBER_LEFT);
	sample_see(&snapshot, 1, "consul-2", MEMBER_LEFT);
	snapshot.servers[2].pod.containers[0].started_at = SAMPLE_NOW - 30;
	expect_command(&snapshot, "member-left", "kubectl consul health --wait -n ns");
}

Test(remedy, a_server_that_was_just_scaled_away_is_not_foreign)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_ALIVE, true);
	sample_add_peer(&snapshot, "consul-3", "10.0.0.13", true);
	assess(&snapshot, &assessment);
	cr_expect_not_null(
	    strstr(sample_finding(&assessment, "member-elsewhere")->cause, "the cluster was just scaled down"));
	cr_expect_str_eq(sample_finding(&assessment, "member-elsewhere")->command,
	                 "kubectl get pods -A -o wide --field-selector=status.podIP=10.0.0.13");
	cr_expect_str_eq(sample_finding(&assessment, "redundancy-lost")->cause,
	                 "these voters do not match any of the checked pods, so they are counted as dead: consul-3");
	assessment_release(&assessment);
	sample_expect(&snapshot, "DEGRADED redundancy-lost member-elsewhere");
}

Test(remedy, pods_without_a_node_are_one_finding_for_each_reason)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 7);
	for (size_t i = 4; i < 7; i++) {
		sample_stop(&snapshot, i, NULL);
		replace_string(&snapshot.servers[i].pod.node, NULL);
		replace_string(&snapshot.servers[i].pod.unscheduled_message,
		               xstrdup(i == 6 ? "0/6 nodes are available: 6 volume node affinity conflict."
		                              : "0/6 nodes are available: 6 Insufficient cpu."));
	}
	sample_expect(&snapshot, "DEGRADED pod-unschedulable pod-unschedulable(consul-6)");
}

Test(remedy, a_charts_token_that_consul_refuses_is_no_case_for_deploy)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_forbid_all(&snapshot, VIA_TUNNEL);
	snapshot.owner.is_chart = true;
	snapshot.token.source = TOKEN_FOUND;
	expect_command(&snapshot, "acl-denied", "kubectl consul explain acl-token-unknown");
}

Test(remedy, a_client_agent_in_the_servers_place_is_named)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_silence(&snapshot, 0, ERR_UNREACHABLE, "a client agent answers in pod consul-0, not the server");
	snapshot.servers[0].view.is_other_agent = true;
	expect_command(&snapshot, "other-agent", "kubectl describe statefulset consul -n ns");
}

Test(remedy, commands_in_the_container_have_the_agents_port)
{
	struct server server = { .agent = { .cli_needs_address = true, .http_port = 18500 } };
	_cleanup_free_ char *words = remedy_environment(&server), *none = NULL;

	cr_expect_str_eq(words, "env CONSUL_HTTP_ADDR=127.0.0.1:18500 CONSUL_HTTP_SSL=false ");
	server.agent.cli_needs_address = false;
	none = remedy_environment(&server);
	cr_expect_str_eq(none, "");
}

Test(remedy, does_not_force_leave_the_name_of_a_running_server)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	snapshot.set.workload = KUBE_DAEMONSET;
	sample_add_member(&snapshot, "node-2", "10.0.0.99", MEMBER_FAILED, true);
	sample_silence(&snapshot, 2, ERR_TIMEOUT, "timed out");
	assess(&snapshot, &assessment);
	cr_expect(str_starts_with(sample_finding(&assessment, "leftover-failed")->command, "kubectl logs consul-2"));
	assessment_release(&assessment);
	cluster_state_release(&snapshot);
}
