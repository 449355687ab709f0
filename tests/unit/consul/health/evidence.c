/* consul/health/evidence/evidence.h: causes come from what was seen, consequences stand under them, and guesses are
 * marked. */
#include <criterion/criterion.h>

#include "tasks/advice/advice.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/logs/log_groups.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "unit/consul/sample.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

static struct cluster_state state;
static struct investigation *const investigation = &state.diagnostics.investigation;
static struct assessment assessment;

static void begin(void)
{
	sample_init(&state, 3);
	investigation->is_done = true;
}

static void end(void)
{
	assessment_release(&assessment);
	cluster_state_release(&state);
}

TestSuite(evidence, .init = begin, .fini = end);

static const struct finding *find(const char *name)
{
	assessment_release(&assessment);
	advice_assess(&state, &assessment);
	return sample_finding(&assessment, name);
}

static bool has_seen(const struct finding *finding, const char *text)
{
	for (size_t i = 0; i < finding->evidence_count; i++)
		if (strstr(finding->evidence[i].text, text))
			return true;
	return false;
}

static const char *cause_of(const char *name)
{
	const struct finding *finding = find(name);

	return findings_root(&assessment.findings, finding)->kind->name;
}

/* Every ten seconds of the last minute. */
static void log_lines(struct recent_log *log, const char *line)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	for (int64_t ago_s = 50; ago_s >= 0; ago_s -= 10) {
		_cleanup_free_ char *time = clock_format_rfc3339(SAMPLE_NOW - ago_s);

		buf_addf(&text, "%s %s\n", time, line);
	}
	recent_log_read(buf_text(&text), &(struct log_context){ .settled_at = 0 }, log);
}

static void say(size_t server, const char *line)
{
	log_lines(&state.servers[server].diagnostics.log, line);
}

static void add_event(const char *server, const char *reason, const char *message)
{
	*ARRAY_PUSH(investigation->events, investigation->event_count) =
	    (struct server_event){ xstrdup(server), xstrdup(reason), xstrdup(message), .last_at = SAMPLE_NOW - 5,
		                   .is_of_consul = true };
}

/* All connect to all on port 8300; those with this server at an end fail. */
static void try_connections(const char *cut_off)
{
	for (size_t i = 0; i < 9; i++) {
		const char *from = state.servers[i / 3].name, *to = state.servers[i % 3].name;
		bool fails = str_equal(from, cut_off) || str_equal(to, cut_off);

		if (from != to)
			*ARRAY_PUSH(investigation->tests, investigation->test_count) =
			    (struct connection_test){ .from = xstrdup(from),
				                      .to = xstrdup(to),
				                      .host = xstrdup("10.0.0.1"),
				                      .port = 8300,
				                      .failure = fails ? xstrdup("timed out") : NULL };
	}
}

static void crash(size_t server, const char *words)
{
	sample_stop(&state, server, "CrashLoopBackOff");
	state.servers[server].startup_error = STARTUP_OTHER;
	state.servers[server].exit_message = xstrdup(words);
}

/* Only this server has the new one. */
static void change_template(size_t server)
{
	sample_new_template(&state);
	replace_string(&state.set.update_strategy, xstrdup("RollingUpdate"));
	replace_string(&state.set.managed_by, NULL);
	replace_string(&state.servers[server].pod.revision, xstrdup(state.set.update_revision));
	investigation->template_change.from_number = 4;
	investigation->template_change.first_at = SAMPLE_NOW - 50;
	investigation->template_change.made = (struct object_change){ NULL, SAMPLE_NOW - 50, xstrdup("kubectl-patch") };
	strv_add(&investigation->template_change.differences, "securityContext.runAsUser 0 -> 100");
	investigation->template_change.effects = AFFECTS_PROGRAM | AFFECTS_START;
	investigation->template_change.is_of_spec = true;
}

/* ----------------------------------------------------------------------------------------------- logs */

Test(evidence, an_unknown_line_is_quoted_and_changes_no_verdict)
{
	const struct finding *finding;

	say(0, "[ERROR] agent.future: cannot frobnicate 17 things");
	say(2, "[ERROR] agent.future: cannot frobnicate 4 things");
	sample_check(&state, "HEALTHY log-errors");
	finding = find("log-errors");
	cr_assert_eq(finding->evidence_count, 1);
	cr_expect_str_eq(
	    finding->evidence[0].text,
	    "consul-0 and consul-2 log (12 times, last 0s ago): agent.future: cannot frobnicate 17 things");
	cr_expect_null(finding->cause);
}

Test(evidence, a_known_line_adds_its_cause_and_the_cure_only_where_it_works)
{
	say(1, "[ERROR] agent: Coordinate update error: error=\"ACL not found\"");
	cr_expect_str_eq(find("log-errors")->cause, "Consul does not recognize the agent's own ACL token");
	cr_expect_str_eq(find("log-errors")->command, "kubectl consul logs --errors -n ns");
	replace_string(&state.set.managed_by, xstrdup("kubectl-consul"));
	cr_expect(str_starts_with(find("log-errors")->command, "kubectl consul deploy -n "));
}

Test(evidence, what_clients_cause_is_a_note)
{
	say(1, "[ERROR] agent.http: Request error: method=GET url=/v1/kv/a from=10.9.9.9:1 error=\"ACL not found\"");
	sample_check(&state, "HEALTHY client-errors");
	cr_expect_eq(find("client-errors")->kind->severity, SEVERITY_INFO);
}

Test(evidence, lines_about_a_server_that_does_not_run_add_nothing)
{
	sample_lose_pod(&state, 2);
	say(0, "[ERROR] agent.server.raft: failed to heartbeat to: peer=10.0.0.12:8300 error=\"no route to host\"");
	sample_check(&state, "DEGRADED pod-missing(consul-2)");
	cr_expect_eq(find("pod-missing")->evidence_count, 0);
}

Test(evidence, the_leaders_log_explains_a_server_that_it_names)
{
	sample_forget_peer(&state, -1, "consul-2");
	say(0, "[ERROR] agent.server: failed to reconcile member: member=consul-2 error=\"something new\"");
	cr_expect(has_seen(find("not-in-raft"), "something new"));
	cr_expect_eq(find("not-in-raft")->basis, CAUSE_GUESS);
}

Test(evidence, bootstrap_mode_explains_a_server_that_is_not_added)
{
	sample_forget_peer(&state, -1, "consul-2");
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		ARRAY_FOR_EACH (member, server->view.members, server->view.member_count)
			member->expect = 1;
	cr_expect_eq(find("not-in-raft")->basis, CAUSE_SEEN);
	cr_expect(strstr(find("not-in-raft")->cause, "bootstrap mode"));
}

Test(evidence, a_known_line_between_servers_replaces_the_guess)
{
	sample_set_leader(&state, 2, NULL);
	say(2, "[ERROR] agent.server.raft: failed to make requestVote RPC: target=10.0.0.10:8300 error=\"x509: "
	       "certificate signed by unknown authority\"");
	cr_expect_str_eq(find("no-leader-known")->cause, "another agent has a certificate from a different CA");
	cr_expect_eq(find("no-leader-known")->basis, CAUSE_SEEN);
}

Test(evidence, a_server_that_goes_on_trying_is_not_said_to_have_stopped)
{
	sample_forget_member(&state, -1, "consul-2");
	sample_forget_member(&state, 2, "consul-0");
	sample_forget_member(&state, 2, "consul-1");
	cr_expect(strstr(find("member-missing")->cause, "has stopped trying to join"));
	cr_expect_eq(find("member-missing")->basis, CAUSE_GUESS);
	say(2, "[WARN]  agent: Join cluster failed, will retry: error=\"lookup consul.svc: i/o timeout\"");
	cr_expect_null(strstr(find("member-missing")->cause, "has stopped trying to join"));
	cr_expect(has_seen(find("member-missing"), "lookup consul.svc: i/o timeout"));
}

/* ----------------------------------------------------------------------------------------------- pods */

Test(evidence, the_last_words_are_the_cause_of_a_crash_and_of_the_outage)
{
	crash(1, "open raft.db: permission denied token=hunter2hunter2");
	crash(2, "open raft.db: permission denied token=hunter2hunter2");
	sample_add_claim(&state, "data-consul-1", 5000);
	sample_add_claim(&state, "data-consul-2", 5000);
	sample_no_leader(&state);
	cr_expect_str_eq(find("pod-crashing")->cause, "Consul reports: open raft.db: permission denied token=<hidden>");
	cr_expect_null(strstr(find("pod-crashing")->command, "logs"));
	cr_expect_str_eq(cause_of("quorum-lost"), "pod-crashing");
}

Test(evidence, a_server_with_a_bad_file_in_its_data_is_replaced_if_the_others_work)
{
	crash(2, "NodeID in /consul/data/node-id is invalid");
	sample_add_claim(&state, "data-consul-2", 5000);
	cr_expect(str_starts_with(find("pod-crashing")->command, "kubectl consul replace consul-2"));
	crash(1, "NodeID in /consul/data/node-id is invalid");
	cr_expect_null(strstr(find("pod-crashing")->command, "replace"));
}

Test(evidence, an_event_replaces_the_guess)
{
	sample_lose_pod(&state, 2);
	cr_expect_eq(find("pod-missing")->basis, CAUSE_GUESS);
	add_event("consul-1", "FailedMount", "of another pod");
	add_event("consul-2", "FailedCreate", "pods \"consul-2\" is forbidden: exceeded quota: small");
	cr_expect_str_eq(
	    find("pod-missing")->cause,
	    "Kubernetes reports (FailedCreate, 5s ago): pods \"consul-2\" is forbidden: exceeded quota: small");
	cr_expect_eq(find("pod-missing")->evidence_count, 1);
	cr_expect(strstr(find("pod-missing")->command, "resourcequotas"));
}

Test(evidence, a_failed_readiness_probe_is_no_cause_of_a_crash)
{
	sample_stop(&state, 2, "CrashLoopBackOff");
	add_event("consul-2", "Unhealthy", "Readiness probe failed: no leader");
	cr_expect_eq(find("pod-crashing")->evidence_count, 0);
	add_event("consul-2", "Unhealthy", "Liveness probe failed: connection refused");
	cr_expect(strstr(find("pod-crashing")->cause, "Liveness probe failed"));
}

/* -------------------------------------------------------------------------------------------- changes */

Test(evidence, a_template_that_only_the_broken_server_has_is_named_with_the_way_back)
{
	change_template(2);
	crash(2, "permission denied");
	cr_expect(has_seen(find("pod-crashing"), "only consul-2 has the new pod template, which was changed 50s ago by "
	                                         "kubectl-patch: securityContext.runAsUser 0 -> 100"));
	cr_expect(has_seen(find("pod-crashing"), "consul-0 and consul-1 would also get that template"));
	cr_expect(str_starts_with(find("pod-crashing")->command,
	                          "kubectl rollout undo statefulset/consul --to-revision=4 -n "));
	cr_expect(str_ends_with(find("pod-crashing")->command, "pod consul-2 -n ns --ignore-not-found --wait=false"));
}

Test(evidence, a_rollback_does_not_replace_the_fix_for_an_entry_point_if_no_server_works)
{
	change_template(0);
	for (size_t i = 0; i < state.server_count; i++) {
		struct kube_container *container = &state.servers[i].pod.containers[0];

		replace_string(&state.servers[i].pod.revision, xstrdup(state.set.update_revision));
		strv_add(&container->args, "consul");
		strv_add(&container->args, "agent");
		crash(i, "su-exec: setgroups(1000): Operation not permitted");
	}
	cr_expect(str_starts_with(find("pod-crashing")->command, "kubectl set env statefulset/consul"), "%s",
	          find("pod-crashing")->command);
}

Test(evidence, a_template_is_not_blamed_for_a_crash_that_the_previous_pod_had)
{
	struct server_event *event = ARRAY_PUSH(investigation->former_events, investigation->former_event_count);

	*event = (struct server_event){ xstrdup("consul-2"), xstrdup("BackOff"),
		                        xstrdup("Back-off restarting failed container consul"),
		                        .first_at = SAMPLE_NOW - 900, .last_at = SAMPLE_NOW - 60 };
	change_template(2);
	crash(2, "permission denied");
	cr_expect(has_seen(find("pod-crashing"), "but the fault is older: it was already present 15m ago"));
	cr_expect_null(strstr(find("pod-crashing")->command, "undo"));
	event->last_at = SAMPLE_NOW - 800;
	cr_expect(strstr(find("pod-crashing")->command, "undo"), "that crash had ended long before the change");
}

Test(evidence, a_configmap_is_not_blamed_if_the_pod_was_unready_before)
{
	crash(2, "invalid config key");
	state.servers[2].pod.containers[0].last_finished_at = SAMPLE_NOW - 10;
	state.servers[2].pod.unready_since = SAMPLE_NOW - 500;
	*ARRAY_PUSH(investigation->changes, investigation->change_count) =
	    (struct object_change){ xstrdup("configmap/settings"), SAMPLE_NOW - 100, xstrdup("helm") };
	cr_expect(
	    has_seen(find("pod-crashing"), "configmap/settings was changed 100s ago by helm, but the fault is older"));
	cr_expect_null(strstr(find("pod-crashing")->command, "configmap"));
}

Test(evidence, a_relaxed_anti_affinity_is_not_reverted_and_a_needed_voter_is_not_deleted)
{
	change_template(2);
	investigation->template_change.effects = AFFECTS_ALL;
	investigation->template_change.drops_anti_affinity = true;
	sample_never_ran(&state, 2, NULL);
	replace_string(&state.servers[2].pod.unscheduled_message,
	               xstrdup("2 node(s) didn't satisfy existing pods anti-affinity rules"));
	cr_expect(strstr(find("pod-unschedulable")->cause, "consul-0 and consul-1 still have the old rule"));
	cr_expect(str_starts_with(find("pod-unschedulable")->command, "kubectl get pods"));
	sample_no_leader(&state);
	cr_expect_str_eq(find("pod-unschedulable")->command,
	                 "kubectl delete pod consul-0 consul-1 -n ns --ignore-not-found --timeout=1m; "
	                 "kubectl delete pod consul-2 -n ns --ignore-not-found --wait=false");
}

Test(evidence, a_template_that_works_on_another_server_is_no_suspect)
{
	change_template(2);
	replace_string(&state.servers[1].pod.revision, xstrdup(state.set.update_revision));
	crash(2, "permission denied");
	cr_expect_not(has_seen(find("pod-crashing"), "template"));
}

Test(evidence, a_pod_that_is_just_being_updated_is_not_rolled_back)
{
	change_template(2);
	sample_stop(&state, 2, "ContainerCreating");
	state.servers[2].pod.created_at = SAMPLE_NOW - 3;
	state.servers[2].pod.containers[0].restarts = 0;
	cr_expect_null(strstr(find("pod-not-starting")->command, "undo"));
}

Test(evidence, a_configmap_counts_if_only_the_broken_server_has_read_it)
{
	crash(2, "invalid config key");
	state.servers[2].pod.containers[0].last_finished_at = SAMPLE_NOW - 10;
	*ARRAY_PUSH(investigation->changes, investigation->change_count) =
	    (struct object_change){ xstrdup("configmap/settings"), SAMPLE_NOW - 100, xstrdup("helm") };
	cr_expect(has_seen(find("pod-crashing"), "configmap/settings was changed 100s ago by helm, and only consul-2"));
	state.servers[0].pod.containers[0].started_at = SAMPLE_NOW - 90;
	cr_expect_not(has_seen(find("pod-crashing"), "configmap"));
}

Test(evidence, the_way_back_is_not_advised_if_it_would_leave_the_configmap_changed)
{
	change_template(2);
	replace_string(&investigation->template_change.differences.items[0], xstrdup("annotations.checksum changed"));
	investigation->template_change.is_of_spec = false;
	crash(2, "invalid config key");
	*ARRAY_PUSH(investigation->changes, investigation->change_count) =
	    (struct object_change){ xstrdup("configmap/settings"), SAMPLE_NOW - 50, xstrdup("kubectl-edit") };
	cr_expect(str_starts_with(find("pod-crashing")->command, "kubectl edit configmap/settings"));
}

Test(evidence, a_lowered_memory_limit_is_taken_back_and_not_doubled)
{
	change_template(2);
	sample_stop(&state, 2, "CrashLoopBackOff");
	state.servers[2].pod.containers[0].last_reason = xstrdup("OOMKilled");
	state.servers[2].pod.containers[0].memory_limit = xstrdup("14Mi");
	cr_expect(str_starts_with(find("pod-crashing")->command, "kubectl rollout undo"));
}

/* ---------------------------------------------------------------------------------------- connections */

Test(evidence, a_server_that_is_cut_off_has_that_as_the_cause_of_the_rest)
{
	sample_see(&state, 0, "consul-2", MEMBER_FAILED);
	sample_set_leader(&state, 2, NULL);
	try_connections("consul-2");
	cr_expect_str_eq(find("cannot-connect")->message,
	                 "consul-2 is cut off: TCP connections with the other servers currently fail on port 8300");
	cr_expect(has_seen(find("cannot-connect"), "from consul-2 (on node-2) to consul-0 (on node-0) and consul-1"));
	cr_expect(has_seen(find("cannot-connect"), "but its pod is Ready"));
	cr_expect_str_eq(cause_of("member-failed"), "cannot-connect");
	cr_expect_null(find("member-failed")->cause);
	state.diagnostics.policies.servers = cJSON_CreateObject();
	state.diagnostics.policies.items =
	    cJSON_Parse("[{\"metadata\":{\"name\":\"deny-all\"},\"spec\":{\"podSelector\":{}}}]");
	cr_expect(strstr(find("cannot-connect")->cause, "NetworkPolicy deny-all denies 8300/TCP"));
	cr_expect(strstr(find("cannot-connect")->command, "kubectl describe networkpolicy deny-all"));
}

Test(evidence, connections_that_succeed_contradict_a_guess_about_the_network)
{
	sample_set_leader(&state, 2, NULL);
	cr_expect(strstr(find("no-leader-known")->cause, "port 8300"));
	try_connections(NULL);
	cr_expect_null(find("no-leader-known")->cause);
	cr_expect(has_seen(find("no-leader-known"), "UDP"));
}

Test(evidence, another_datacenter_keeps_a_server_out)
{
	sample_forget_member(&state, -1, "consul-2");
	replace_string(&state.servers[0].view.self.datacenter, xstrdup("dc1"));
	replace_string(&state.servers[2].view.self.datacenter, xstrdup("dc2"));
	cr_expect_str_eq(find("settings-differ")->message,
	                 "consul-2 is in datacenter dc2, but consul-0 is in datacenter dc1");
	cr_expect_str_eq(cause_of("member-missing"), "settings-differ");
}

/* -------------------------------------------------------------------------------------------- clients */

Test(evidence, throttling_counts_if_it_lasts_through_the_sample)
{
	state.servers[1].diagnostics.cpu = (struct throttling){ .periods = 10, .throttled = 10 };
	state.servers[2].diagnostics.cpu = (struct throttling){ .periods = 20, .throttled = 14 };
	sample_check(&state, "HEALTHY");
	state.servers[2].diagnostics.cpu.throttled = 19;
	state.servers[2].pod.containers[0].cpu_limit = xstrdup("100m");
	cr_expect_str_eq(find("cpu-throttled")->cause,
	                 "consul-2 has reached its CPU limit of 100m in 19 of the last 20 CPU scheduling periods");
	cr_expect(strstr(find("cpu-throttled")->command, "--limits=cpu=1"), "%s", find("cpu-throttled")->command);
}

Test(evidence, a_mesh_without_an_authority_has_the_leaders_words)
{
	state.diagnostics.certs.mesh_lacks_root = true;
	say(0, "[ERROR] connect.ca: Failed to initialize Connect CA: error=\"vault is sealed\"");
	sample_check(&state, "HEALTHY mesh-no-authority");
	cr_expect(has_seen(find("mesh-no-authority"), "vault is sealed"));
}

Test(evidence, acls_are_blamed_for_dns_only_if_they_deny)
{
	state.diagnostics.clients = (struct client_access){ .dns_name = xstrdup("consul.service.consul"),
		                                            .dns_server = xstrdup("consul-0"),
		                                            .dns_code = 3 };
	cr_expect_null(find("dns-fails")->cause);
	state.servers[0].view.self.acls_enabled = 1;
	state.servers[0].view.self.acls_allow = 0;
	cr_expect(strstr(find("dns-fails")->command, "kubectl consul client dns"));
}

/* ------------------------------------------------------------------------------------ requests, agents */

#define REQUEST(url_, from_, error_)                                                                                   \
	"[ERROR] agent.http: Request error: method=PUT url=" url_ " from=" from_ ":1 error=\"" error_ "\""

/* A running pod of Deployment shop in namespace web. With the argument "agent" it is a client agent's. */
static struct client_pod *add_client(const char *address, const char *argument)
{
	struct client_pods *pods = &state.inventory.inspected;
	_cleanup_free_ char *text = xasprintf(
	    "{\"metadata\":{\"name\":\"shop-5d-x\",\"namespace\":\"web\",\"uid\":\"u\","
	    "\"labels\":{\"pod-template-hash\":\"5d\"},"
	    "\"ownerReferences\":[{\"kind\":\"ReplicaSet\",\"name\":\"shop-5d\",\"controller\":true}]},"
	    "\"spec\":{\"nodeName\":\"n\",\"containers\":[{\"name\":\"c\",\"image\":\"consul\",\"args\":[\"%s\"]}]},"
	    "\"status\":{\"phase\":\"Running\",\"podIP\":\"%s\","
	    "\"containerStatuses\":[{\"name\":\"c\",\"state\":{\"running\":{}}}]}}",
	    argument, address);
	_cleanup_json_ cJSON *json = cJSON_Parse(text);

	cr_assert(client_pods_add(pods, json));
	strv_add(&pods->searched, address);
	return &pods->items[pods->count - 1];
}

#define CONFLICT_WITH(name, ip)                                                                                        \
	"[ERROR] agent.server.memberlist.lan: memberlist: Conflicting address for " name                               \
	". Mine: 10.0.0.12:8301 Theirs: " ip ":8301 Old state: 0"

static void add_namesake(const char *namespace_name)
{
	struct client_pod *found = add_client("10.9.9.9", "-server");

	replace_string(&found->pod.name, xstrdup("consul-2"));
	replace_string(&found->pod.namespace_name, xstrdup(namespace_name));
}

Test(evidence, a_recurring_name_conflict_names_the_address_and_then_its_pod)
{
	say(0, CONFLICT_WITH("consul-2", "10.9.9.9"));
	sample_check(&state, "HEALTHY name-conflict");
	cr_expect(str_ends_with(find("name-conflict")->message, ": the agent at 10.9.9.9"));
	add_namesake("drill");
	cr_expect(str_ends_with(find("name-conflict")->message, ": pod consul-2 in namespace drill"));
}

Test(evidence, a_member_with_a_servers_name_is_a_conflict_only_if_its_pod_is_in_another_namespace)
{
	replace_string(&state.servers[0].view.members[2].address, xstrdup("10.9.9.9"));
	for (int is_found = 0; is_found <= 1; is_found++) {
		_cleanup_free_ char *judgement = NULL;

		if (is_found)
			add_namesake("drill");
		judgement = sample_judge(&state);
		cr_expect_eq(strstr(judgement, "name-conflict") != NULL, is_found, "%s", judgement);
	}
}

Test(evidence, a_returning_server_and_a_client_agent_are_no_name_conflict)
{
	say(0, CONFLICT_WITH("consul-2", "10.0.0.12"));
	say(1, CONFLICT_WITH("vm-1", "10.9.9.9"));
	sample_check(&state, "HEALTHY log-errors");
}

Test(evidence, an_unknown_error_of_requests_is_a_warning_with_rate_and_workload)
{
	struct client_pod *pod;

	say(1, REQUEST("/v1/kv/a", "10.9.9.9", "something new"));
	sample_check(&state, "HEALTHY requests-fail");
	cr_expect(strv_contains(&find("requests-fail")->addresses, "10.9.9.9"));
	pod = add_client("10.9.9.9", "kv");
	cr_expect_str_eq(find("requests-fail")->message,
	                 "requests from deployment/shop in namespace web fail about 6 times a minute: PUT /v1/kv");
	cr_expect(has_seen(find("requests-fail"), "PUT /v1/kv/a: something new"));
	cr_expect_null(find("requests-fail")->cause);
	cr_expect_str_eq(find("requests-fail")->command, "kubectl consul health --from web/pod/shop-5d-x -n ns");
	pod->pod.created_at = SAMPLE_NOW + 1;
	cr_expect(strstr(find("requests-fail")->message, "from 10.9.9.9 fail"), "a later pod is blamed");
}

Test(evidence, acls_that_refuse_several_clients_are_a_warning)
{
	say(0, REQUEST("/v1/kv/a", "10.9.9.9", "ACL not found"));
	say(1, REQUEST("/v1/txn", "10.9.9.9", "ACL not found"));
	say(1, REQUEST("/v1/kv/a", "127.0.0.1", "ACL not found"));
	sample_check(&state, "HEALTHY client-errors");
	say(2, REQUEST("/v1/kv/a", "10.9.9.8", "rpc error making call: ACL not found"));
	sample_check(&state, "HEALTHY requests-fail");
}

/* The pod at 10.9.9.9 is denied every five seconds during this period. */
static void deny(int64_t first_ago_s, int64_t last_ago_s)
{
	struct recent_log *log = &state.servers[0].diagnostics.log;
	_cleanup_buf_ struct buf text = BUF_TEXT;

	for (int64_t ago_s = first_ago_s; ago_s >= last_ago_s; ago_s -= 5) {
		_cleanup_free_ char *time = clock_format_rfc3339(SAMPLE_NOW - ago_s);

		buf_addf(&text, "%s %s\n", time, REQUEST("/v1/kv/a", "10.9.9.9", "ACL not found"));
	}
	recent_log_release(log);
	recent_log_read(buf_text(&text), &(struct log_context){ 0 }, log);
	log->begins_at = SAMPLE_NOW - 300;
}

Test(evidence, one_running_pod_that_acls_keep_denying_is_a_fault)
{
	struct client_pod *pod;

	deny(60, 0);
	cr_expect(find("client-errors")->is_about_denials);
	pod = add_client("10.9.9.9", "kv");
	sample_check(&state, "HEALTHY requests-fail");
	cr_expect(finding_is_client_fault(find("requests-fail")));
	pod->has_node_address = true;
	sample_check(&state, "HEALTHY client-errors");
}

Test(evidence, a_pod_that_was_denied_briefly_is_no_fault)
{
	add_client("10.9.9.9", "kv");
	deny(10, 0);
	sample_check(&state, "HEALTHY");
	deny(90, 30);
	sample_check(&state, "HEALTHY");
	deny(10, 0);
	say(1, REQUEST("/v1/kv/a", "127.0.0.1", "ACL not found"));
	sample_check(&state, "HEALTHY client-errors");
}

Test(evidence, failing_requests_get_their_first_time_and_the_change_before_it)
{
	add_client("10.9.9.9", "kv");
	for (int64_t ago_s = 10; ago_s <= 130; ago_s += 60)
		*ARRAY_PUSH(state.runs.items, state.runs.count) =
		    (struct journal_run){ .user = xstrdup("ann"),
			                  .command = xasprintf("client app %d", (int)(140 - ago_s)),
			                  .began_at = SAMPLE_NOW - 140 + ago_s };
	deny(60, 0);
	cr_expect(has_seen(find("requests-fail"), "have failed since "));
	cr_expect(has_seen(find("requests-fail"), "(60s ago); 10s before that, ann ran `client app 70`"));
	replace_string(&state.owner.release, xstrdup("mesh"));
	state.release.revision = 2;
	state.release.changed_at = SAMPLE_NOW - 64;
	cr_expect(has_seen(find("requests-fail"), "4s before that, Helm release mesh got revision 2"));
	deny(295, 0);
	cr_expect(has_seen(find("requests-fail"), "have failed at least since "));
	cr_expect_not(has_seen(find("requests-fail"), "ann"));
}

Test(evidence, a_sender_that_tries_many_paths_is_a_note)
{
	say(0, REQUEST("/v1/agent/self", "10.9.9.9", "method PUT not allowed"));
	sample_check(&state, "HEALTHY requests-fail");
	say(0, REQUEST("/v1/agent/members", "10.9.9.9", "method PUT not allowed"));
	say(0, REQUEST("/v1/kv/", "10.9.9.9", "Missing key name"));
	say(0, REQUEST("/v1/txn", "10.9.9.9", "Request decode failed: EOF"));
	sample_check(&state, "HEALTHY client-errors");
}

Test(evidence, a_service_is_blamed_for_unknown_ids_only_if_one_client_reaches_several_servers)
{
	say(0, REQUEST("/v1/agent/service/deregister/a", "10.9.9.9", "Unknown service ID \"a\""));
	say(1, REQUEST("/v1/agent/service/deregister/b", "10.9.9.8", "Unknown service ID \"b\""));
	cr_expect_eq(find("not-registered")->basis, CAUSE_GUESS);
	say(2, REQUEST("/v1/agent/service/deregister/c", "10.9.9.9", "Unknown service ID \"c\""));
	cr_expect_eq(find("not-registered")->basis, CAUSE_SEEN);
	state.diagnostics.instances.doubtful = 11;
	strv_add(&state.diagnostics.instances.doubtful_services, "shop");
	cr_expect(has_seen(find("not-registered"), "11 service instances"));
	sample_check(&state, "HEALTHY not-registered doubtful-instances");
}

Test(evidence, a_failed_agent_whose_pod_runs_is_not_removed)
{
	struct client_pod *pod = add_client("10.9.9.9", "agent");

	sample_add_member(&state, "vm-1", "10.9.9.9", MEMBER_FAILED, false);
	cr_expect_not(has_seen(find("clients-failed"), "runs an agent"), "only its container is known to run");
	cr_expect_str_eq(find("clients-failed")->command, "kubectl logs shop-5d-x -n web -c c");
	log_lines(&pod->log, "[ERROR] agent.client: RPC failed to server: error=\"no route to host\"");
	sample_check(&state, "HEALTHY clients-failed");
	cr_expect(has_seen(find("clients-failed"), "pod web/shop-5d-x on node n runs an agent"));
	cr_expect(has_seen(find("clients-failed"), "no route to host"));
	cr_expect_null(strstr(find("clients-failed")->command, "force-leave"));
	pod->pod.node_lost = true;
	cr_expect(strstr(find("clients-failed")->command, "force-leave"));
}

Test(evidence, a_failed_agent_is_not_removed_if_a_pod_in_another_namespace_has_its_name)
{
	add_client("10.9.9.9", "agent");
	sample_add_member(&state, "shop-5d-x", "10.9.9.1", MEMBER_FAILED, false);
	strv_add(&state.inventory.inspected.searched, "10.9.9.1");
	cr_expect_str_eq(find("clients-failed")->command, "kubectl logs shop-5d-x -n web -c c");
}

Test(evidence, an_agent_that_fails_after_each_join_is_not_removed)
{
	sample_add_member(&state, "vm-1", "192.0.2.1", MEMBER_FAILED, false);
	strv_add(&state.inventory.inspected.searched, "192.0.2.1");
	recent_log_read("2023-11-14T22:12:00Z [INFO]  agent.server.serf.lan: serf: EventMemberJoin: vm-1 192.0.2.1\n"
	                "2023-11-14T22:12:07Z [INFO]  agent.server.serf.lan: serf: EventMemberFailed: vm-1 192.0.2.1\n",
	                &(struct log_context){ 0 }, &state.servers[0].diagnostics.log);
	cr_expect(has_seen(find("clients-failed"), "vm-1 failed 7 s after it joined"));
	cr_expect_null(strstr(find("clients-failed")->command, "force-leave"));
}

Test(evidence, a_client_agent_is_quoted_while_the_servers_work)
{
	struct client_pod *pod = add_client("10.9.9.9", "agent");

	sample_check(&state, "HEALTHY");
	log_lines(&pod->log, "[WARN]  agent.router.manager: No servers available");
	cr_expect(has_seen(find("agent-errors"), "No servers available"));
	cr_expect(has_seen(find("agent-errors"), "has no alive member"));
	sample_no_leader(&state);
	sample_check(&state, "CRITICAL no-leader");
}

/* ------------------------------------------------------------------------------------- what is refuted */

Test(evidence, an_init_container_is_quoted_and_refutes_an_old_failed_mount)
{
	struct kube_pod *pod = &state.servers[2].pod;

	sample_never_ran(&state, 2, "PodInitializing");
	replace_string(&pod->ip, xstrdup("10.0.0.12"));
	add_event("consul-2", "FailedMount", "failed to sync secret cache");
	cr_expect(has_seen(find("pod-not-starting"), "FailedMount"));
	*ARRAY_PUSH(pod->init_containers, pod->init_count) =
	    (struct kube_container){ .name = xstrdup("tls"), .running = true };
	state.servers[2].diagnostics.other =
	    (struct container_quote){ .container = xstrdup("tls"), .words = xstrdup("bad key"), .states_error = true };
	cr_expect_not(has_seen(find("pod-not-starting"), "FailedMount"));
	cr_expect(has_seen(find("pod-not-starting"), "container tls reports: bad key"));
	cr_expect_str_eq(find("pod-not-starting")->command, "kubectl logs consul-2 -n ns -c tls");
}

Test(evidence, only_a_young_container_is_still_starting)
{
	sample_silence(&state, 2, ERR_UNREACHABLE, "connection refused");
	state.servers[2].pod.containers[0].started_at = SAMPLE_NOW - 10;
	cr_expect(strstr(find("agent-silent")->cause, "still starting"));
	state.servers[2].pod.containers[0].started_at = SAMPLE_NOW - 600;
	cr_expect(strstr(find("agent-silent")->cause, "has been running for 10m"));
}

Test(evidence, dropped_packets_are_not_blamed_on_a_change_that_cannot_drop_them)
{
	change_template(2);
	state.servers[2].pod.created_at = SAMPLE_NOW - 50;
	sample_set_leader(&state, 2, NULL);
	try_connections("consul-2");
	cr_expect_null(strstr(find("cannot-connect")->command, "undo"));
	investigation->template_change.effects |= AFFECTS_NETWORK;
	cr_expect(strstr(find("cannot-connect")->command, "undo"));
}

Test(evidence, an_unreadable_metadata_file_is_a_cause_of_a_lost_quorum)
{
	for (size_t i = 1; i < 3; i++) {
		crash(i, "error reading server metadata");
		state.servers[i].startup_error = STARTUP_BAD_METADATA;
	}
	sample_no_leader(&state);
	cr_expect_str_eq(cause_of("quorum-lost"), "metadata-file");
}

Test(evidence, the_first_line_has_no_lost_quorum_beside_a_leader)
{
	sample_lose_pod(&state, 1);
	sample_lose_pod(&state, 2);
	find("quorum-lost");
	cr_expect_str_eq(assessment.summary, "1/3 voters · leader consul-0 · quorum of 2 not confirmed");
}

/* ---------------------------------------------------------------------------------------- the manifest */

Test(evidence, a_shared_claim_is_the_cause_unless_the_servers_have_their_own_data)
{
	for (size_t i = 1; i < 3; i++) {
		replace_string(&state.servers[i].pod.volumes[0].claim, xstrdup("one"));
		replace_string(&state.servers[i].agent.data_dir, xstrdup("/consul/data"));
	}
	sample_check(&state, "HEALTHY");
	sample_forget_peer(&state, -1, "consul-2");
	sample_silence(&state, 2, ERR_UNREACHABLE, "connection refused");
	cr_expect_str_eq(cause_of("agent-silent"), "data-shared");
	cr_expect(strstr(find("data-shared")->message, "PersistentVolumeClaim one"));
	state.servers[2].pod.containers[0].mounts[0].sub_path_expression = xstrdup("$(POD)");
	cr_expect_str_eq(cause_of("agent-silent"), "agent-silent");
}

Test(evidence, a_shared_node_name_is_named)
{
	sample_forget_member(&state, -1, "consul-2");
	replace_string(&state.servers[2].view.self.name, xstrdup("consul-1"));
	cr_expect_str_eq(find("identity-shared")->message, "consul-1 and consul-2 have the same node name, consul-1");
}

Test(evidence, unused_claims_matter_only_if_they_are_older_than_new_ones)
{
	struct kube_claim *present = sample_add_claim(&state, "data-consul-0", 600);

	*ARRAY_PUSH(state.unused_claims, state.unused_claim_count) =
	    (struct kube_claim){ .name = xstrdup("old-consul-0"), .created_at = SAMPLE_NOW - 60 };
	sample_check(&state, "HEALTHY");
	state.unused_claims[0].created_at = 1;
	cr_expect_eq(find("former-claims")->basis, CAUSE_GUESS);
	*ARRAY_PUSH(state.runs.items, state.runs.count) =
	    (struct journal_run){ .began_at = SAMPLE_NOW - 5, .ended_at = SAMPLE_NOW, .restore.is_finished = true };
	cr_expect_eq(find("former-claims")->basis, CAUSE_SEEN);
	cr_expect(strstr(find("former-claims")->cause, "got their data from a snapshot restore"));
	present->created_at = SAMPLE_NOW - (int64_t)8 * 24 * 3600;
	sample_check(&state, "HEALTHY");
}

Test(evidence, a_client_with_all_its_connections_is_named)
{
	static const char output[] =
	    "used 1\nconnections-206C 900 0100000A\nconnections-2134 200 0000000000000000FFFF00000709090A\n";

	add_client("10.9.9.7", "watch");
	diagnostics_take_connections(output, 8500, &state.servers[1].diagnostics);
	state.servers[1].view.self.connections_max = 201;
	sample_check(&state, "HEALTHY");
	state.servers[1].view.self.connections_max = 200;
	cr_expect(
	    str_starts_with(find("client-at-limit")->cause, "deployment/shop in namespace web holds 200 connections"));
}

Test(evidence, one_client_with_a_valid_token_that_may_not_write_is_a_warning)
{
	say(0, REQUEST("/v1/kv/a", "10.9.9.9", "Permission denied: anonymous token lacks permission 'key:write'"));
	sample_check(&state, "HEALTHY client-errors");
	say(1, "[INFO]  agent.http: Request cancelled: method=PUT url=/v1/kv/a from=10.9.9.9:1 error=\"Permission "
	       "denied: token with AccessorID '12' lacks permission 'key:write'\"");
	sample_check(&state, "HEALTHY requests-fail client-errors");
	cr_expect(has_seen(find("requests-fail"), "'key:write'"));
}

Test(evidence, asking_for_what_does_not_exist_is_a_note)
{
	say(0, "[ERROR] agent.http: Request error: method=GET url=/v1/config/mesh/mesh from=10.9.9.9:1 error=\"Config "
	       "entry not found\"");
	sample_check(&state, "HEALTHY client-errors");
}

Test(evidence, a_container_that_is_ready_refutes_its_failed_probe)
{
	state.servers[2].pod.ready = state.servers[2].pod.containers[0].ready = false;
	add_event("consul-2", "Unhealthy", "Readiness probe failed: no leader");
	cr_expect(has_seen(find("pod-not-ready"), "no leader"));
	state.servers[2].pod.containers[0].ready = true;
	cr_expect_not(has_seen(find("pod-not-ready"), "no leader"));
}

Test(evidence, the_way_back_deletes_an_unready_voter_only_if_the_others_are_sound)
{
	change_template(2);
	state.servers[2].pod.ready = false;
	cr_expect(strstr(find("pod-not-ready")->command, "delete pod consul-2"));
	sample_silence(&state, 1, ERR_TIMEOUT, "timed out");
	cr_expect_null(strstr(find("pod-not-ready")->command, "delete"));
}

Test(evidence, does_not_replace_the_volume_of_a_server_that_has_another_template)
{
	sample_add_claim(&state, "data-consul-2", 5000);
	crash(2, "open /consul/data/node-id: permission denied");
	cr_assert(strstr(find("pod-crashing")->command, "consul replace"));
	replace_string(&state.servers[2].pod.revision, xstrdup("other"));
	cr_assert_not(strstr(find("pod-crashing")->command, "consul replace"));
}

Test(evidence, blames_no_firewall_for_a_server_that_the_kubelet_is_stopping)
{
	_cleanup_free_ char *judgement = NULL;

	try_connections(NULL);
	investigation->tests[0].failure = xstrdup("Connection refused");
	cr_assert_not_null(find("cannot-connect"));
	add_event("consul-1", "Unhealthy", "Liveness probe failed: refused");
	judgement = sample_judge(&state);
	cr_assert_not(strstr(judgement, "cannot-connect"), "%s", judgement);
}

Test(evidence, prefers_a_failed_liveness_probe_to_an_error_during_the_shutdown)
{
	crash(2, "failed to sync remote state");
	add_event("consul-2", "Unhealthy", "Liveness probe failed: refused");
	cr_assert(strstr(find("pod-crashing")->cause, "Liveness probe failed"));
}

Test(evidence, waits_for_the_readiness_probe_of_a_server_that_has_just_started)
{
	state.servers[2].pod.ready = state.servers[2].pod.containers[0].ready = false;
	state.servers[2].pod.containers[0].started_at = SAMPLE_NOW - 10;
	add_event("consul-2", "Unhealthy", "Readiness probe failed:");
	cr_assert(strstr(find("pod-not-ready")->command, "health --wait"));
}

Test(evidence, attributes_a_denied_file_to_the_server_instead_of_the_token)
{
	say(0, "[ERROR] agent.http: Request error: method=PUT url=/v1/agent/service/register from=10.9.9.9:1 "
	       "error=\"mkdir /consul/data/services: permission denied\"");
	cr_assert(strstr(find("requests-fail")->command, "describe pod consul-0"));
	cr_assert(has_seen(find("requests-fail"), "is mounted at /consul/data"));
}

Test(evidence, does_not_scale_back_into_bootstrap_mode)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *command = NULL;

	sample_set_expect(&state, 1, false);
	strv_add(&pods, "consul-4");
	command = remedy_scale_back(&state, &pods);
	cr_assert_str_eq(command, "kubectl consul explain bootstrap-mode");
}
