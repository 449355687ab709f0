/* The order in which client agents restart, and what the restart waits for. */
#include <criterion/criterion.h>

#include "consul/plan/agents.h"
#include "plan_check.h"
#include "util/json.h"

static struct cluster_state state;
static struct agents_plan plan;
static struct strv names, notes;
static struct err err;

static struct inventory_workload *workload(void)
{
	return &state.inventory.workloads[0];
}

static struct inventory_pod *pod(size_t index)
{
	return &workload()->pods[index];
}

/* Agent N runs in the pod agent-N on the node worker-N. */
static void begin(void)
{
	sample_init(&state, 3);
	*ARRAY_PUSH(state.inventory.workloads, state.inventory.count) = (struct inventory_workload){
		.namespace_name = xstrdup("mesh"), .name = xstrdup("daemonset/agent"), .desired = 3, .pods_known = true
	};
	for (size_t i = 0; i < 3; i++) {
		*ARRAY_PUSH(workload()->pods, workload()->pod_count) =
		    (struct inventory_pod){ .name = xasprintf("agent-%zu", i),
			                    .uid = xasprintf("uid-%zu", i),
			                    .node = xasprintf("worker-%zu", i),
			                    .ip = xasprintf("10.1.0.%zu", i),
			                    .created_at = SAMPLE_NOW - 100,
			                    .ready = true };
		sample_add_member(&state, pod(i)->node, pod(i)->ip, MEMBER_ALIVE, false);
	}
}

static void end(void)
{
	cluster_state_release(&state);
	agents_plan_release(&plan);
	strv_release(&names);
	strv_release(&notes);
	err_release(&err);
}

TestSuite(agents_plan, .init = begin, .fini = end);

static int make(void)
{
	return agents_plan_make(&state, &names, SAMPLE_NOW, &plan, &err);
}

static void replace_pod(size_t index)
{
	replace_string(&pod(index)->uid, xstrdup("new"));
	pod(index)->created_at = SAMPLE_NOW;
}

/* Takes reason. */
static void expect_wait(char *reason, const char *expected)
{
	cr_expect(str_equal(reason, expected), "%s", reason ? reason : "no reason");
	free(reason);
}

Test(agents_plan, broken_agents_restart_first_and_lock_holders_last)
{
	sample_see(&state, -1, "worker-2", MEMBER_FAILED);
	cr_assert_eq(make(), 0);
	strv_add(&plan.steps[0].registrations.sessions, "pg");
	strv_add(&plan.steps[0].registrations.locked_keys, "service/pg/leader");
	agents_plan_finish(&plan, &notes);
	cr_expect_str_eq(plan.steps[0].node, "worker-2");
	cr_expect_str_eq(plan.steps[0].fault, "not a member");
	cr_expect_str_eq(plan.steps[2].node, "worker-0");
	cr_expect_str_eq(notes.items[0], "worker-0 has 1 session (\"pg\"): lost, with the lock on service/pg/leader");
}

Test(agents_plan, the_leader_restarts_last_if_every_member_holds_a_lock)
{
	cr_assert_eq(make(), 0);
	ARRAY_FOR_EACH (step, plan.steps, plan.count) {
		strv_add(&step->registrations.sessions, "pg");
		strv_addf(&step->registrations.locked_keys, "service/pg/members/%s", step->node);
	}
	strv_add(&plan.steps[0].registrations.locked_keys, "service/pg/leader");
	agents_plan_finish(&plan, &notes);
	cr_expect_str_eq(plan.steps[0].node, "worker-1");
	cr_expect_str_eq(plan.steps[2].node, "worker-0");
}

Test(agents_plan, a_resumed_run_skips_the_new_pod_but_waits_for_it)
{
	bool is_broken;

	replace_pod(0);
	pod(0)->ready = false;
	cr_assert_eq(make(), 0);
	cr_expect_eq(plan.count, 2);
	cr_expect_str_eq(agents_next(&state, &plan, &is_broken)->node, "worker-1");
	cr_expect_not(is_broken);
	expect_wait(agents_obstacle(&state, &plan), "agent-0 on worker-0 is not ready");
}

Test(agents_plan, an_agent_that_breaks_after_an_election_is_next_only_after_minutes)
{
	bool is_broken;

	cr_assert_eq(make(), 0);
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		server->view.self.term++;
	pod(2)->ready = false;
	pod(2)->ready_since_at = state.taken_at - 20;
	sample_see(&state, -1, "worker-1", MEMBER_FAILED);
	cr_expect_str_eq(agents_next(&state, &plan, &is_broken)->node, "worker-0");
	cr_expect_not(is_broken);
	pod(2)->ready_since_at = state.taken_at - 200;
	cr_expect_str_eq(agents_next(&state, &plan, &is_broken)->node, "worker-2");
	cr_expect(is_broken);
}

Test(agents_plan, an_agent_that_breaks_without_an_election_is_not_awaited)
{
	bool is_broken;

	cr_assert_eq(make(), 0);
	pod(2)->ready = false;
	pod(2)->ready_since_at = state.taken_at - 10;
	cr_expect_str_eq(agents_next(&state, &plan, &is_broken)->node, "worker-2");
	cr_expect(is_broken);
}

Test(agents_plan, an_agent_that_was_broken_in_the_plan_does_not_wait)
{
	bool is_broken;

	pod(2)->ready = false;
	pod(2)->ready_since_at = state.taken_at - 20;
	cr_assert_eq(make(), 0);
	cr_expect_str_eq(agents_next(&state, &plan, &is_broken)->node, "worker-2");
	cr_expect(is_broken);
}

/* Adds a DaemonSet whose only pod is ready on worker-0 and is not a member. */
static struct inventory_workload *add_outsider(enum fact_answer servers)
{
	struct inventory_workload *other = ARRAY_PUSH(state.inventory.workloads, state.inventory.count);

	*other = (struct inventory_workload){ .namespace_name = xstrdup("mesh"),
		                              .name = xstrdup("daemonset/other"),
		                              .desired = 1,
		                              .uses_servers.answer = servers };
	*ARRAY_PUSH(other->pods, other->pod_count) = (struct inventory_pod){ .name = xstrdup("other-0"),
		                                                             .uid = xstrdup("other"),
		                                                             .node = xstrdup("worker-0"),
		                                                             .ip = xstrdup("10.2.0.1"),
		                                                             .ready = true };
	return other;
}

Test(agents_plan, the_agents_of_another_cluster_are_skipped_and_not_awaited)
{
	const struct inventory_workload *other = add_outsider(FACT_UNKNOWN);

	cr_assert_eq(make(), 0);
	cr_expect_eq(plan.count, 3);
	cr_expect(strstr(plan.notes.items[0], "daemonset/other in namespace mesh is skipped"));
	cr_expect_not(agents_plan_covers(&plan, other));
	expect_wait(agents_obstacle(&state, &plan), NULL);
	agents_plan_release(&plan);
	strv_add(&names, "worker-0");
	cr_assert_eq(make(), 0);
	cr_assert_eq(plan.count, 1);
	cr_expect_str_eq(plan.steps[0].pod, "agent-0");
}

Test(agents_plan, an_agent_of_another_cluster_restarts_if_its_pod_is_named)
{
	struct inventory_workload *other = add_outsider(FACT_NO);

	strv_add(&names, "other-0");
	cr_assert_eq(make(), 0);
	cr_assert_eq(plan.count, 1);
	cr_expect_str_eq(plan.steps[0].pod, "other-0");
	replace_string(&other->pods[0].uid, xstrdup("new"));
	expect_wait(agents_step_wait(&state, &plan.steps[0]), NULL);
}

Test(agents_plan, agents_that_name_these_servers_restart_even_if_none_is_a_member)
{
	add_outsider(FACT_YES)->joins_only_here = true;
	cr_assert_eq(make(), 0);
	cr_expect_eq(plan.count, 4);
}

Test(agents_plan, broken_agents_with_unknown_servers_are_skipped)
{
	add_outsider(FACT_UNKNOWN)->pods[0].ready = false;
	cr_assert_eq(make(), 0);
	cr_expect_eq(plan.count, 3);
}

Test(agents_plan, broken_agents_of_the_servers_release_restart)
{
	struct inventory_workload *other = add_outsider(FACT_UNKNOWN);

	replace_string(&other->namespace_name, xstrdup(state.namespace_name));
	other->release = xstrdup("hashi");
	state.inventory.release = xstrdup("hashi");
	cr_assert_eq(make(), 0);
	cr_expect_eq(plan.count, 4);
}

Test(agents_plan, sharing_a_nodes_address_with_a_member_proves_nothing)
{
	struct inventory_pod *outsider = add_outsider(FACT_UNKNOWN)->pods;

	outsider->has_node_address = true;
	outsider->host_ip = xstrdup("192.168.0.1");
	sample_add_member(&state, "on-the-node", outsider->host_ip, MEMBER_ALIVE, false);
	cr_assert_eq(make(), 0);
	cr_expect_eq(plan.count, 3);
}

Test(agents_plan, the_wait_ends_when_the_node_is_removed)
{
	workload()->uid = xstrdup("daemonset");
	cr_assert_eq(make(), 0);
	workload()->pod_count = 2;
	expect_wait(agents_step_wait(&state, &plan.steps[2]), "daemonset/agent has no pod on worker-2");
	workload()->desired = 2;
	cr_expect(agents_step_is_obsolete(&state, &plan.steps[2]));
	cr_expect_not(agents_step_is_obsolete(&state, &plan.steps[1]));
	expect_wait(agents_step_wait(&state, &plan.steps[2]), NULL);
	workload()->pod_count = 3;
}

Test(agents_plan, no_agent_stops_without_a_leader)
{
	bool is_broken;

	cr_assert_eq(make(), 0);
	sample_no_leader(&state);
	agents_next(&state, &plan, &is_broken);
	cr_expect_not(is_broken);
	expect_wait(agents_obstacle(&state, &plan), "the servers have no leader");
	agents_plan_release(&plan);
	cr_expect(make() < 0 && err.kind == ERR_REFUSED);
}

Test(agents_plan, a_lost_node_is_skipped_and_does_not_hide_a_missing_pod)
{
	pod(1)->node_lost = true;
	pod(1)->ready = false;
	workload()->desired = 2;
	cr_assert_eq(make(), 0);
	cr_expect_eq(plan.count, 2);
	cr_expect_str_eq(plan.notes.items[0], "agent-1 is skipped, because its node worker-1 is not ready");
	expect_wait(agents_obstacle(&state, &plan), NULL);
	workload()->desired = 3;
	expect_wait(agents_obstacle(&state, &plan), "daemonset/agent has only 2 of 3 pods");
}

Test(agents_plan, a_broken_agent_on_another_node_does_not_block_the_named_ones)
{
	pod(0)->ready = false;
	strv_add(&names, "agent-1");
	strv_add(&names, "worker-2");
	cr_assert_eq(make(), 0);
	cr_expect_eq(plan.count, 2);
	cr_expect_str_eq(plan.nodes.items[0], "worker-1");
	expect_wait(agents_obstacle(&state, &plan), NULL);
}

Test(agents_plan, an_unknown_name_is_an_error)
{
	strv_add(&names, "consul-0");
	cr_expect(make() < 0 && err.kind == ERR_NOT_FOUND);
	cr_expect_str_eq(err.hint, "client agents run on worker-0, worker-1 and worker-2");
}

Test(agents_plan, an_agent_is_back_when_its_new_pod_is_a_member)
{
	cr_assert_eq(make(), 0);
	expect_wait(agents_step_wait(&state, &plan.steps[0]), "agent-0 is terminating");
	replace_pod(0);
	replace_string(&pod(0)->ip, xstrdup("10.1.0.99"));
	expect_wait(agents_step_wait(&state, &plan.steps[0]),
	            "gossip does not report the agent in agent-0 on worker-0 as alive");
	sample_add_member(&state, "worker-0", "10.1.0.99", MEMBER_ALIVE, false);
	expect_wait(agents_step_wait(&state, &plan.steps[0]), NULL);
}

/* The command has the form that HashiCorp's chart uses. */
static enum agent_storage storage_with(const char *volume)
{
	_cleanup_free_ char *text = xasprintf(
	    "{\"metadata\":{\"name\":\"a\",\"uid\":\"a\"},\"spec\":{\"selector\":{},\"template\":{\"spec\":{"
	    "\"containers\":[{\"name\":\"consul\",\"command\":[\"/bin/sh\",\"-ec\",\"exec consul agent -data-dir=/d\"],"
	    "\"volumeMounts\":[{\"name\":\"data\",\"mountPath\":\"/d\"}]}],\"volumes\":[{\"name\":\"data\",%s}]}}}}",
	    volume);
	_cleanup_json_ cJSON *json = cJSON_Parse(text);
	_cleanup_(kube_statefulset_release) struct kube_statefulset daemon_set = KUBE_STATEFULSET_INIT;

	cr_assert_eq(kube_workload_decode(json, KUBE_DAEMONSET, &daemon_set, &err), 0, "%s", err.message);
	return agents_storage_of(&daemon_set);
}

Test(agents_plan, registrations_survive_only_on_a_volume_that_outlives_the_pod)
{
	cr_expect_eq(storage_with("\"emptyDir\":{}"), STORAGE_ERASED);
	cr_expect_eq(storage_with("\"hostPath\":{\"path\":\"/var/consul\"}"), STORAGE_KEPT);
}
