/* Lost data, repaired crash loops, and agents that are cut off or removed. */
#include "story.h"

#include "unit/parsed.h"
#include "util/clock.h"

#define AGENT(event, n) "[INFO] agent.server.serf.lan: serf: EventMember" event ": node-" #n " 10.1.0." #n
#define EMPTY_START     " (the first election of a new, empty cluster)\n"

TestSuite(history_worst, .init = story_begin, .fini = story_end);

static void add_warning(const char *pod, const char *reason, const char *message, int from, int to)
{
	_cleanup_free_ char *last = clock_format_rfc3339(STORY_MS(to) / 1000);
	_cleanup_free_ char *event = xasprintf(
	    "{'type': 'Warning', 'reason': '%s', 'message': '%s', 'firstTimestamp': '@', 'lastTimestamp': '%s', "
	    "'involvedObject': {'name': '%s', 'uid': 'former'}}",
	    reason, message, last, pod);

	story_object(history_read_pod_event, from, event);
}

Test(history_worst, a_crash_loop_outlasts_its_pod)
{
	LOG(0, { 0, QUIET });
	add_warning("consul-2", "BackOff", "Back-off restarting failed container consul", 100, 170);
	add_warning("shop-2", "BackOff", "Back-off restarting failed container consul", 100, 170);
	story_expect("100 pod consul-2 crashed repeatedly over at least 70s, and was then deleted\n");
}

Test(history_worst, a_warning_counts_only_if_it_lasts)
{
	LOG(0, { 0, QUIET });
	add_warning("consul-1", "FailedMount", "failed to sync", 50, 52);
	add_warning("consul-2", "FailedMount", "secret tls not found", 100, 190);
	story_expect("100 pod consul-2 had the warning FailedMount for 90s: secret tls not found\n");
}

#define REVISION(number, created_at, limit)                                                                            \
	"{revision: " #number ", metadata: {creationTimestamp: '2023-11-14T21:" created_at "Z', ownerReferences: "     \
	"[{uid: set}]}, data: {spec: {template: {spec: {containers: [{name: consul, " limit "}]}}}}}"

Test(history_worst, a_rollout_shows_its_values_although_a_rollback_reused_the_earlier_revision)
{
	_cleanup_json_ cJSON *items = json_array(
	    parsed_yaml(REVISION(2, "15:00", "env: [{name: GOGC, value: '50'}], resources: {limits: {memory: 6Mi}}")),
	    parsed_yaml(REVISION(3, "00:00", "env: []")));

	LOG(0, { 0, QUIET });
	story.listed = items;
	history_read_revision(&story, &story_state, json_first(items));
	story_expect("100 rollout of statefulset/consul, revision 2: containers[consul].env[GOGC] added: 50; "
	             "containers[consul].resources.limits.memory none -> 6Mi\n");
}

/* ------------------------------------------------------------------------------------------- lost data */

static void start_empty(int servers)
{
	for (int server = 0; server < servers; server++)
		LOG(server, { 1000, STARTED(0) }, { 1030, server == 0 ? WON(2) : ANNOUNCED(0) });
}

static const struct incident *derive_loss(void)
{
	history_read_state(&story, &story_state);
	history_derive(&story, SECONDS(STORY_END));
	ARRAY_FOR_EACH (incident, story.incidents.items, story.incidents.count)
		if (incident_is_loss(incident))
			return incident;
	return NULL;
}

Test(history_worst, an_empty_cluster_after_an_earlier_leader_is_a_loss_and_has_no_upper_limit)
{
	history_add_sighting(&story, STORY_MS(500), 2, NULL);
	start_empty(3);
	story_expect("1030 the servers lost their data, and began a new, empty cluster\n"
	             "1030 consul-0 was elected, after an unknown time without a leader" EMPTY_START
	             "unknown 0 to 1000\n"
	             "unknown 1015 to 1030\n");
}

Test(history_worst, a_late_first_election_is_no_loss)
{
	start_empty(3);
	cr_expect_null(derive_loss());
}

Test(history_worst, one_server_that_starts_its_own_cluster_is_no_loss)
{
	history_add_sighting(&story, STORY_MS(500), 2, NULL);
	start_empty(1);
	cr_expect_null(derive_loss());
}

Test(history_worst, the_election_dates_a_loss_that_the_state_shows)
{
	size_t count = 0;

	story_state.lineage.loss = (struct data_loss){ .evidence = xstrdup("the Raft index fell"),
		                                       .is_proven = true,
		                                       .after = STORY_MS(500) / 1000,
		                                       .before = SAMPLE_NOW };
	history_add_sighting(&story, STORY_MS(500), 2, NULL);
	start_empty(3);
	cr_assert_not_null(derive_loss());
	ARRAY_FOR_EACH (incident, story.incidents.items, story.incidents.count)
		count += incident_is_loss(incident) ? (incident->from == STORY_MS(1030) ? 1 : 2) : 0;
	cr_expect_eq(count, 1);
}

/* The new pod of a Deployment elects itself before the former pod is stopped. */
Test(history_worst, the_former_pod_of_a_deployment_without_a_volume_took_its_data)
{
	story_end();
	story_begin_with(1);
	story_state.set.workload = KUBE_DEPLOYMENT;
	story_state.set.created_at = STORY_MS(900) / 1000;
	sample_keep_data(&story_state, 0, DATA_VOLUME_POD);
	start_empty(1);
	story_object(history_read_pod_event, 1035,
	             "{'reason': 'Killing', 'firstTimestamp': '@', 'involvedObject': "
	             "{'name': 'consul-5d8f7c9b6-x7k2p', 'fieldPath': 'spec.containers{consul}'}}");
	cr_expect_not_null(derive_loss());
}

/* ---------------------------------------------------------------------------------------------- agents */

static struct inventory_pod *add_agent(bool is_member)
{
	struct inventory_workload *agents = ARRAY_PUSH(story_state.inventory.workloads, story_state.inventory.count);

	*agents = (struct inventory_workload){ .name = xstrdup("daemonset/agent"), .is_ours = true, .desired = 1 };
	*ARRAY_PUSH(agents->pods, agents->pod_count) = (struct inventory_pod){ .name = xstrdup("agent-x"),
		                                                               .node = xstrdup("node-1"),
		                                                               .ip = xstrdup("10.1.0.1"),
		                                                               .created_at = SAMPLE_NOW - 9000,
		                                                               .started_at = SAMPLE_NOW - 9000,
		                                                               .ready = is_member };
	if (is_member)
		sample_add_member(&story_state, "node-1", "10.1.0.1", MEMBER_ALIVE, false);
	return agents->pods;
}

static void start_all_servers(int at)
{
	ARRAY_FOR_EACH (server, story_state.servers, story_state.server_count) {
		server->pod.containers[0].restarts = 1;
		server->pod.containers[0].started_at = STORY_MS(at) / 1000;
		server->view.self.acls_enabled = 0;
	}
}

Test(history_worst, an_agent_that_no_server_lists_is_cut_off)
{
	add_agent(false);
	start_all_servers(3500);
	LOG(0, { 3501, QUIET });
	story_expect("3500 client agent node-1 was cut off from the servers for at least 100s; still ongoing\n"
	             "unknown 0 to 3501\n");
}

Test(history_worst, an_agent_is_not_called_cut_off_if_acls_may_hide_it)
{
	add_agent(false);
	start_all_servers(3500);
	story_state.servers[0].view.self.acls_enabled = 1;
	LOG(0, { 0, QUIET });
	story_expect("");
}

Test(history_worst, an_agent_that_joins_new_servers_late_was_cut_off)
{
	add_agent(true);
	start_all_servers(1000);
	LOG(0, { 1001, QUIET }, { 1120, AGENT("Join", 1) });
	story_expect("1000 client agent node-1 was cut off from the servers for at least 2m\nunknown 0 to 1001\n");
}

Test(history_worst, an_agent_that_joins_new_servers_at_once_is_no_incident)
{
	add_agent(true);
	start_all_servers(1000);
	LOG(0, { 1001, QUIET }, { 1002, AGENT("Join", 1) });
	story_expect("unknown 0 to 1001\n");
}

Test(history_worst, agents_whose_workload_is_gone_stay_down)
{
	sample_add_member(&story_state, "node-1", "10.1.0.1", MEMBER_LEFT, false);
	sample_add_member(&story_state, "node-2", "10.1.0.2", MEMBER_LEFT, false);
	LOG(0, { 0, QUIET }, { 3500, AGENT("Leave", 1) }, { 3500, AGENT("Leave", 2) });
	story_expect("3500 2 client agents were stopped; any locks they held were lost; still down\n");
}
