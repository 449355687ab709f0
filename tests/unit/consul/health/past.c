/* consul/health/evidence/past.c, and the findings about faults that repeat. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "unit/parsed.h"

static struct cluster_state state;
static struct assessment assessment;

/* The cluster was installed ten hours ago, and nothing has happened since. */
static void begin(void)
{
	sample_init(&state, 3);
	state.set.created_at = SAMPLE_NOW - 36000;
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		server->pod.created_at = server->pod.containers[0].started_at = state.set.created_at;
	ARRAY_FOR_EACH (claim, state.claims, state.claim_count)
		claim->created_at = state.set.created_at;
}

static void end(void)
{
	assessment_release(&assessment);
	cluster_state_release(&state);
}

TestSuite(past, .init = begin, .fini = end);

/* A NULL text expects no lines. */
static void expect_lines(const struct strv *lines, const char *text)
{
	_cleanup_free_ char *all = NULL;

	assessment_release(&assessment);
	assess(&state, &assessment);
	all = strv_join(lines, "\n", "\n");
	cr_expect(text ? strstr(all, text) != NULL : lines->count == 0, "wanted \"%s\", got \"%s\"", text ? text : "",
	          all);
}

static void replace_pod(size_t server, int64_t ago_s)
{
	state.servers[server].pod.created_at = state.servers[server].pod.containers[0].started_at = SAMPLE_NOW - ago_s;
}

static struct journal_run *add_run(const char *result)
{
	struct journal_run *run = ARRAY_PUSH(state.runs.items, state.runs.count);

	*run = (struct journal_run){ .user = xstrdup("alice"),
		                     .command = xstrdup("restart"),
		                     .result = xstrdup_null(result),
		                     .began_at = SAMPLE_NOW - 720,
		                     .ended_at = result ? SAMPLE_NOW - 500 : 0 };
	return run;
}

/* The write was 50 seconds ago. */
static void change_by(const char *manager, struct owner *owner)
{
	_cleanup_free_ char *text =
	    xasprintf("{metadata: {generation: 2, annotations: {meta.helm.sh/release-name: mesh}, managedFields: "
	              "[{manager: %s, time: '2023-11-14T22:12:30Z', fieldsV1: {'f:spec': {'f:template': {}}}}]}}",
	              manager);
	_cleanup_json_ cJSON *object = parsed_yaml(text);

	owner_read(object, owner);
}

static struct inventory_workload *add_agent(void)
{
	struct inventory_workload *agents = ARRAY_PUSH(state.inventory.workloads, state.inventory.count);

	*agents = (struct inventory_workload){ .namespace_name = xstrdup(state.namespace_name),
		                               .name = xstrdup("daemonset/agent"),
		                               .uid = xstrdup("u"),
		                               .created_at = state.set.created_at,
		                               .desired = 3,
		                               .ready = 3,
		                               .pods_known = true };
	*ARRAY_PUSH(agents->pods, agents->pod_count) = (struct inventory_pod){ .name = xstrdup("agent-x"),
		                                                               .wanted_node = xstrdup("node-7"),
		                                                               .created_at = SAMPLE_NOW - 40,
		                                                               .ready = true };
	return agents;
}

Test(past, new_server_pods_are_noted_for_an_hour)
{
	expect_lines(&assessment.recent, NULL);
	replace_pod(0, 7200);
	expect_lines(&assessment.recent, NULL);
	replace_pod(1, 3600);
	replace_pod(2, 3600);
	expect_lines(&assessment.recent, "2 server pods");
}

Test(past, a_run_of_the_plugin_is_trouble_only_if_it_failed)
{
	struct journal_run *run = add_run("done");

	replace_pod(1, 600);
	expect_lines(&assessment.recent, NULL);
	expect_lines(&assessment.changes, NULL);
	replace_string(&run->result, xstrdup("failed"));
	expect_lines(&assessment.recent, "1 server pod");
}

Test(past, a_run_is_in_progress_only_while_it_renews_the_lease)
{
	add_run(NULL);
	sample_lose_pod(&state, 2);
	state.lease_renewed_at = SAMPLE_NOW - 3;
	expect_lines(&assessment.changes, "alice started `restart` 12m ago (in progress)");
	state.lease_renewed_at = SAMPLE_NOW - 300;
	expect_lines(&assessment.changes, "no result was recorded");
}

Test(past, counts_elections_that_no_log_shows)
{
	struct self *leader = &state.servers[0].view.self;

	leader->term = 7;
	leader->event_time = 2;
	expect_lines(&assessment.recent, NULL);
	leader->event_time = 6;
	expect_lines(&assessment.recent, "4 elections in the last 10h");
	state.recorded_term = 7;
	state.recorded_term_at = SAMPLE_NOW - 1200;
	expect_lines(&assessment.recent, NULL);
	leader->term++;
	expect_lines(&assessment.recent, "1 election in the last 20m");
}

Test(past, a_followers_late_announcement_does_not_date_an_election)
{
	for (size_t i = 0; i < 2; i++) {
		state.servers[i].diagnostics.log.known = true;
		state.servers[i].diagnostics.log.of[LOG_ERROR_ELECTION] =
		    (struct log_error_count){ .count = 1 + (int64_t)i, .last_at = SAMPLE_NOW - (i == 0 ? 113 : 15) };
	}
	expect_lines(&assessment.recent, "1 new leader elected 113s ago");
}

Test(past, a_server_that_has_just_exited_again_is_not_waited_for)
{
	sample_silence(&state, 2, ERR_UNREACHABLE, "container not found");
	sample_check_finding(&state, "agent-silent", NULL, NULL, "kubectl consul health --wait -n ns");
	state.servers[2].pod.containers[0].restarts = 4;
	expect_lines(&assessment.changes, NULL);
	cr_expect(strstr(sample_finding(&assessment, "agent-silent")->command, "logs"));
}

Test(past, an_outage_names_the_rollout_instead_of_the_network)
{
	change_by("kubectl-rollout", &state.owner);
	replace_pod(2, 40);
	sample_set_leave_on_terminate(&state, 0);
	expect_lines(&assessment.changes, NULL);
	sample_no_leader(&state);
	expect_lines(&assessment.changes, "statefulset/consul was changed 50s ago by kubectl-rollout");
	expect_lines(&assessment.changes, "leave_on_terminate to true and performance.raft_multiplier to 1");
	cr_expect_eq(sample_finding(&assessment, "no-leader")->basis, CAUSE_GUESS);
}

Test(past, an_agent_on_a_new_node_is_not_a_replacement)
{
	struct inventory_workload *agents = add_agent();

	expect_lines(&assessment.recent, NULL);
	change_by("helm", &agents->owner);
	expect_lines(&assessment.recent, "1 agent replaced 40s ago");
}

Test(past, an_agent_that_does_not_fit_is_reported_in_the_first_minute)
{
	struct inventory_workload *agents = add_agent();
	const struct finding *finding;

	change_by("helm", &agents->owner);
	agents->ready--;
	agents->pods[0].ready = false;
	agents->pods[0].problem = xstrdup("is Pending: Insufficient cpu");
	expect_lines(&assessment.changes, "50s ago by an upgrade or rollback of Helm release mesh");
	finding = sample_finding(&assessment, "agent-errors");
	cr_expect(strstr(finding->cause, "Insufficient cpu"));
	cr_expect(strstr(finding->evidence[0].text, "node node-7 has no agent"));
}

Test(past, a_crash_loop_is_reported_while_the_container_is_up)
{
	struct kube_container *container = &state.servers[1].pod.containers[0];

	container->restarts = 5;
	container->was_terminated = true;
	container->last_exit_code = 2;
	container->started_at = container->last_finished_at = SAMPLE_NOW - 1800;
	container->last_started_at = SAMPLE_NOW - 1860;
	sample_check(&state, "HEALTHY");
	container->last_started_at = SAMPLE_NOW - 5400;
	expect_lines(&assessment.recent, "30m ago, consul-1 crashed (exit code 2)");
	cr_expect(strstr(sample_finding(&assessment, "pod-restarted")->message, "restarts repeatedly"));
	add_agent()->pods[0].keeps_restarting = true;
	sample_check_finding(&state, "fails-repeatedly", NULL, NULL, NULL);
}

Test(past, agents_that_have_all_left_are_noted_unless_their_workload_remains)
{
	sample_add_member(&state, "node-1", "10.1.0.1", MEMBER_LEFT, false);
	sample_add_member(&state, "node-2", "10.1.0.2", MEMBER_LEFT, false);
	expect_lines(&assessment.recent, "2 client agents left the cluster, and none remains");
	add_agent();
	expect_lines(&assessment.recent, NULL);
}

Test(past, an_exit_precedes_a_replacement)
{
	struct kube_container *container = &state.servers[1].pod.containers[0];

	replace_pod(2, 60);
	container->restarts = 1;
	container->was_terminated = true;
	container->last_reason = xstrdup("OOMKilled");
	container->started_at = container->last_finished_at = SAMPLE_NOW - 1800;
	expect_lines(&assessment.recent, "1 server pod");
	cr_expect(strstr(assessment.recent.items[0], "consul-1 ran out of memory"));
}

Test(past, a_member_fails_repeatedly_only_if_all_other_servers_saw_it)
{
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		server->diagnostics.log.known = true;
	ARRAY_FOR_EACH (server, state.servers, 2) {
		struct recent_log *log = &server->diagnostics.log;

		sample_check(&state, "HEALTHY");
		*ARRAY_PUSH(log->stays, log->stay_count) =
		    (struct member_stay){ .name = xstrdup("consul-2"), .failures = 3 };
	}
	sample_check_finding(&state, "fails-repeatedly", "consul-2 (3 times) failed repeatedly in the last 5 minutes",
	                     NULL, NULL);
}

Test(past, an_outage_in_the_journal_outlasts_the_restart_that_followed_it)
{
	_cleanup_json_ cJSON *lease = cJSON_Parse("{\"metadata\": {}}");
	_cleanup_json_ cJSON *past = cJSON_Parse("{\"incidents\": [{\"kind\": \"no-leader\", \"to\": 1699998800000}]}");

	journal_write_past(lease, past);
	state.recorded_outage_at = journal_last_outage(lease);
	expect_lines(&assessment.recent, "1 outage ended 20m ago");
}
