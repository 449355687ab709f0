/* Which pods of an older template are deleted, and above all which are not; and how. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "consul/plan/plan.h"
#include "consul/plan/unblock.h"
#include "consul/run/ops_kube.h"
#include "unit/kube/connected.h"
#include "util/json.h"
#include "util/mem.h"

/* What a deploy with the right image meets after one with a wrong one: consul-2 is new and alone, the others wait. */
static void forced_rollback(struct cluster_state *snapshot)
{
	sample_init(snapshot, 3);
	snapshot->set.uid = xstrdup("set-uid");
	snapshot->set.generation = snapshot->set.observed_generation = 2;
	snapshot->set.update_revision = xstrdup("new");
	for (size_t i = 0; i < 3; i++) {
		_cleanup_free_ char *name = xasprintf("consul-%zu", i);

		snapshot->servers[i].pod.owner_uid = xstrdup("set-uid");
		snapshot->servers[i].pod.revision = xstrdup(i == 2 ? "new" : "old");
		sample_forget_peer(snapshot, -1, name);
		if (i == 2)
			continue;
		sample_forget_member(snapshot, -1, name);
		sample_never_ran(snapshot, i, "ImagePullBackOff");
	}
	snapshot->servers[2].pod.ready = false;
	sample_no_leader(snapshot);
}

/* Releases the snapshot. */
static void expect(struct cluster_state *snapshot, const char *names)
{
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;
	_cleanup_strv_ struct strv list = STRV_INIT;
	_cleanup_free_ char *got = NULL;

	unblock_stuck_pods(snapshot, &list);
	got = strv_join(&list, " ", " ");
	cr_expect_str_eq(got, names, "got \"%s\", expected \"%s\"", got, names);
	plan_next(snapshot, &(struct goal){ .kind = GOAL_UNBLOCK, .cannot_join = true }, &decision);
	cr_expect_eq(decision.kind, list.count ? DECISION_STEP : DECISION_DONE, "%s", decision.text);
	cr_expect(list.count == 0 || str_equal(decision.step.object, list.items[0]));
	cluster_state_release(snapshot);
}

/* ------------------------------------------------------------------------------------------------ goes */

Test(deploy_stuck_pods, those_in_the_way_highest_first)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	expect(&snapshot, "consul-1 consul-0");
}

Test(deploy_stuck_pods, every_way_of_not_starting)
{
	static const char *const reasons[] = { "ErrImagePull",         "InvalidImageName",
		                               "ErrImageNeverPull",    "CreateContainerConfigError",
		                               "CreateContainerError", NULL };

	for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
		struct cluster_state snapshot;

		forced_rollback(&snapshot);
		sample_never_ran(&snapshot, 1, reasons[i]);
		expect(&snapshot, "consul-1 consul-0");
	}
}

Test(deploy_stuck_pods, also_where_it_is_the_only_pod)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	sample_lose_pod(&snapshot, 1);
	sample_lose_pod(&snapshot, 2);
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, a_failed_member_is_deleted)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	sample_add_member(&snapshot, "consul-1", "10.0.0.77", MEMBER_LEFT, true);
	sample_add_member(&snapshot, "consul-0", "10.0.0.78", MEMBER_FAILED, true);
	sample_add_peer(&snapshot, "consul-2", "10.0.0.12", true);
	expect(&snapshot, "consul-1 consul-0");
}

/* ---------------------------------------------------------------------------------------------- stays */

static struct kube_container *container_of(struct cluster_state *snapshot, size_t server)
{
	return &snapshot->servers[server].pod.containers[0];
}

Test(deploy_stuck_pods, a_container_that_runs_or_ran_stays)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	container_of(&snapshot, 1)->running = true;
	snapshot.servers[1].view.peers_known = true;
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	container_of(&snapshot, 1)->was_terminated = true;
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	container_of(&snapshot, 1)->restarts = 1;
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	container_of(&snapshot, 1)->started_at = SAMPLE_NOW - 5;
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	container_of(&snapshot, 1)->terminated_reason = xstrdup("Error");
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	container_of(&snapshot, 1)->ready = true;
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, a_crash_loop_stays)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, one_that_may_start_any_moment_stays)
{
	static const char *const reasons[] = { "ContainerCreating", "PodInitializing", "Waiting", "CrashLoopBackOff",
		                               "RunContainerError" };

	for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
		struct cluster_state snapshot;

		forced_rollback(&snapshot);
		sample_never_ran(&snapshot, 1, reasons[i]);
		expect(&snapshot, "consul-0");
	}
}

Test(deploy_stuck_pods, a_pod_that_is_not_pending_or_ready_stays)
{
	static const char *const phases[] = { "Running", "Failed", "Succeeded", "Unknown", NULL };
	struct cluster_state snapshot;

	for (size_t i = 0; i < ARRAY_SIZE(phases); i++) {
		forced_rollback(&snapshot);
		replace_string(&snapshot.servers[1].pod.phase, xstrdup_null(phases[i]));
		expect(&snapshot, "consul-0");
	}
	forced_rollback(&snapshot);
	snapshot.servers[1].pod.ready = true;
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, a_pod_without_status_that_has_a_node_stays)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	sample_never_ran(&snapshot, 1, NULL);
	snapshot.servers[1].pod.node = xstrdup("node-1");
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	sample_never_ran(&snapshot, 1, NULL);
	replace_string(&snapshot.servers[1].pod.unscheduled_message, NULL);
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, a_raft_peer_stays)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	sample_add_peer(&snapshot, "consul-1", "10.0.0.77", true);
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	sample_add_peer(&snapshot, "consul-1", "10.0.0.77", false);
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	sample_add_peer(&snapshot, NULL, "10.0.0.11", true);
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, a_live_member_stays)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	sample_add_member(&snapshot, "consul-1", "10.0.0.77", MEMBER_ALIVE, true);
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	sample_add_member(&snapshot, "other", "10.0.0.11", MEMBER_LEAVING, true);
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, no_pod_is_deleted_while_the_peers_are_unknown)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	sample_silence(&snapshot, 2, ERR_UNAVAILABLE, "connection refused");
	expect(&snapshot, "");
	forced_rollback(&snapshot);
	snapshot.servers[2].container = NULL;
	sample_silence(&snapshot, 2, ERR_FAILED, "no container");
	expect(&snapshot, "");
}

Test(deploy_stuck_pods, a_pod_whose_container_cannot_be_told_stays)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	snapshot.servers[1].container = NULL;
	snapshot.servers[1].view.peers_known = true;
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, pods_of_the_newest_revision_stay)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	replace_string(&snapshot.servers[1].pod.revision, xstrdup("new"));
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	replace_string(&snapshot.servers[1].pod.revision, NULL);
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	replace_string(&snapshot.set.update_revision, NULL);
	expect(&snapshot, "");
}

Test(deploy_stuck_pods, no_pod_is_deleted_by_an_old_status)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	snapshot.set.generation++;
	expect(&snapshot, "");
}

Test(deploy_stuck_pods, no_pod_is_deleted_with_ondelete_or_a_partition)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	snapshot.set.update_strategy = xstrdup("OnDelete");
	expect(&snapshot, "");
	forced_rollback(&snapshot);
	snapshot.set.partition = 1;
	expect(&snapshot, "");
}

Test(deploy_stuck_pods, no_pod_is_deleted_while_a_server_stops)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	snapshot.servers[2].pod.deleting = true;
	expect(&snapshot, "");
	forced_rollback(&snapshot);
	snapshot.servers[1].pod.deleting = true;
	container_of(&snapshot, 1)->was_terminated = true;
	expect(&snapshot, "");
}

Test(deploy_stuck_pods, one_that_never_ran_is_deleted_once_and_not_waited_for)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	snapshot.servers[1].pod.deleting = true;
	expect(&snapshot, "consul-0");
}

Test(deploy_stuck_pods, pods_of_others_and_unwanted_ones_stay)
{
	struct cluster_state snapshot;

	forced_rollback(&snapshot);
	replace_string(&snapshot.servers[1].pod.owner_uid, xstrdup("another-uid"));
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	replace_string(&snapshot.servers[1].pod.owner_uid, NULL);
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	replace_string(&snapshot.servers[1].pod.uid, NULL);
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	snapshot.servers[1].ordinal = -1;
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	snapshot.set.replicas = 1;
	expect(&snapshot, "consul-0");
	forced_rollback(&snapshot);
	snapshot.set.ordinal_start = 1;
	expect(&snapshot, "consul-1");
}

Test(deploy_stuck_pods, a_healthy_cluster_loses_no_pod)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	expect(&snapshot, "");
}

/* ------------------------------------------------------------------------------------------- deleting */

/* Deletes consul-1 against an API server that answers so; asserts what was sent. */
static void expect_delete(int http_status, const char *body, enum err_kind kind)
{
	struct apiserver_route routes[] = { { .method = "DELETE",
		                              .path = "/api/v1/namespaces/ns/pods/consul-1",
		                              .answer = { .status = http_status, .body = body } },
		                            { 0 } };
	struct connected api;
	struct cluster_state snapshot;
	struct consul_cluster cluster;
	struct cluster_ops ops;

	forced_rollback(&snapshot);
	snapshot.servers[1].pod.resource_version = xstrdup("77");
	connected_start(&api, &(struct apiserver_options){ .routes = routes });
	cluster = cluster_make(api.client, "ns", "consul", NULL);
	ops_kube(&cluster, &ops);
	cr_expect_eq(ops.delete_pod(ops.context, &snapshot, "consul-1", &api.err), kind == ERR_NONE ? 0 : -1);
	cluster_release(&cluster);
	cr_expect_eq(api.err.kind, kind);
	cr_assert_eq(apiserver_count(api.server, "DELETE", "*"), 1);
	cr_expect_str_eq(apiserver_find(api.server, "DELETE", "*", 0)->body,
	                 "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\","
	                 "\"preconditions\":{\"uid\":\"uid-1\",\"resourceVersion\":\"77\"}}");
	cr_expect_str_eq(apiserver_find(api.server, "DELETE", "*", 0)->query, "");
	connected_stop(&api);
	cluster_state_release(&snapshot);
}

Test(ops_kube_delete_pod, only_as_it_was_seen_and_gently)
{
	expect_delete(200, "{\"kind\":\"Pod\",\"metadata\":{\"name\":\"consul-1\"}}", ERR_NONE);
}

Test(ops_kube_delete_pod, one_that_changed_or_is_gone_is_left_alone)
{
	expect_delete(409, STATUS_FAILURE(409, "Conflict", "the UID in the precondition does not match"), ERR_NONE);
	expect_delete(404, STATUS_FAILURE(404, "NotFound", "pods \\\"consul-1\\\" not found"), ERR_NONE);
}

Test(ops_kube_delete_pod, a_missing_permission_is_an_error)
{
	expect_delete(403, STATUS_FAILURE(403, "Forbidden", "pods is forbidden"), ERR_FORBIDDEN);
}
