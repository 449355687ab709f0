/* One cluster in several StatefulSets: every voter counts, and no two StatefulSets are changed at once. */
#include <criterion/criterion.h>

#include "unit/consul/plan/plan_check.h"
#include "util/mem.h"
#include "util/str.h"

/* The StatefulSet was scaled to 0: its server is gone, and was not told to leave. */
static void scale_away(struct cluster_state *snapshot, size_t server)
{
	struct kube_statefulset *set = &snapshot->others[server - 1];

	sample_lose_pod(snapshot, server);
	set->replicas = 0;
}

/* Observing finds no pod and no replica: there is no place. From the last on. */
static void forget_place(struct cluster_state *snapshot)
{
	cluster_state_server_release(&snapshot->servers[--snapshot->server_count]);
}

/* ---------------------------------------------------------------------------------------- health */

Test(several_sets, all_voters_count)
{
	struct cluster_state snapshot;
	struct assessment assessment;
	const struct finding *finding;

	sample_init(&snapshot, 3);
	sample_spread(&snapshot);
	assess(&snapshot, &assessment);
	cr_expect_str_eq(assessment.summary, "3/3 voters · leader consul-0 · tolerates 1 failure");
	finding = sample_finding(&assessment, "several-sets");
	cr_expect_str_eq(finding->message, "the cluster's servers are spread across 3 StatefulSets: consul (consul-0), "
	                                   "consul-b (consul-b-0) and consul-c (consul-c-0)");
	assessment_release(&assessment);
	sample_expect(&snapshot, "HEALTHY several-sets");
}

Test(several_sets, a_dead_server_in_another_set_has_a_finding)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_spread(&snapshot);
	sample_lose_pod(&snapshot, 2);
	sample_expect(&snapshot, "DEGRADED pod-missing(consul-c-0) several-sets");
}

Test(several_sets, the_leader_may_be_elsewhere)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_spread(&snapshot);
	sample_lead(&snapshot, 2);
	sample_expect(&snapshot, "HEALTHY several-sets");
}

Test(several_sets, sets_at_0_are_scaled_up_again)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_spread(&snapshot);
	scale_away(&snapshot, 1);
	scale_away(&snapshot, 2);
	sample_no_leader(&snapshot);
	forget_place(&snapshot);
	forget_place(&snapshot);
	sample_add_claim(&snapshot, "data-consul-b-0", 5000);
	sample_add_claim(&snapshot, "data-consul-c-0", 5000);
	sample_check_finding(
	    &snapshot, "quorum-lost", NULL,
	    "a scale-down removed consul-b-0 and consul-c-0 without a graceful leave; the PVCs still have the data",
	    "kubectl scale statefulset/consul-b --replicas=1 -n ns && kubectl scale "
	    "statefulset/consul-c --replicas=1 -n ns");
	cluster_state_release(&snapshot);
}

/* Autopilot removed its server from raft: nothing else tells that one is missing. */
Test(several_sets, a_set_at_0_is_scaled_up_again)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_spread(&snapshot);
	snapshot.others[0].replicas = 0;
	snapshot.others[0].name[strlen("consul-")] = 'z';
	sample_add_claim(&snapshot, "data-consul-z-0", 5000);
	sample_check_finding(&snapshot, "scaled-to-zero",
	                     "consul-z is scaled to 0, and the data of consul-z-0 still exists", NULL,
	                     "kubectl scale statefulset/consul-z --replicas=1 -n ns");
	cluster_state_release(&snapshot);
}

/* ----------------------------------------------------------------------------------------- scale */

Test(several_sets, the_size_is_that_of_the_cluster)
{
	static const struct {
		int64_t to;
		const char *expected;
	} cases[] = {
		{ 1, "done" },
		{ 2, "refuse -: 4 servers tolerate the same number of failures as 3 servers (*); this total includes "
		     "the servers of the cluster's other StatefulSets (2): choose an odd number of servers for this "
		     "StatefulSet, or add --force" },
		{ 3, "step replicas 2: replicas 1 -> 2: consul-1 joins; 3/3 -> 4/4" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 3);
		sample_spread(&snapshot);
		plan_expect(&snapshot, SCALE(cases[i].to), cases[i].expected);
	}
}

Test(several_sets, removes_only_servers_of_the_chosen_set)
{
	static const char *const lines[] = {
		"step replicas 2: replicas 3 -> 2: consul-2 leaves and stops; 5/5 -> 4/4",
		"step replicas 1: replicas 2 -> 1: consul-1 leaves and stops; 4/4 -> 3/3",
		"done",
		NULL,
	};
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_spread(&snapshot);
	for (int i = 0; i < 2; i++) {
		struct step step = { .kind = STEP_REPLICAS, .number = snapshot.set.replicas + 1 };

		plan_predict(&snapshot, &step);
	}
	plan_check_forward(&snapshot, SCALE(1), lines);
	cr_expect_eq(snapshot.server_count, 3);
	cluster_state_release(&snapshot);
}

Test(several_sets, min_quorum_is_that_of_the_cluster)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_spread(&snapshot);
	sample_set_min_quorum(&snapshot, 1);
	plan_expect(&snapshot, SCALE(1), "step min-quorum 3*");
}

Test(several_sets, an_unhealthy_server_in_another_set_stops_a_change)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_spread(&snapshot);
	sample_lose_pod(&snapshot, 3);
	plan_expect(&snapshot, SCALE(3), "refuse consul-d-0: consul-d-0 is a voter but is not alive*");
}

Test(several_sets, changes_one_set_at_a_time)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_spread(&snapshot);
	snapshot.others[1].generation = 2;
	snapshot.others[1].observed_generation = 1;
	plan_check(&snapshot, SCALE(3), "wait -: waiting for Kubernetes to notice the last change");
	snapshot.others[1].observed_generation = 2;
	snapshot.others[1].update_revision = xstrdup("new");
	snapshot.servers[2].pod.revision = xstrdup("old");
	plan_check(&snapshot, SCALE(3),
	           "refuse consul-c-0: a rolling update is in progress: Kubernetes has not replaced consul-c-0 yet "
	           "(*); wait for it to finish: kubectl rollout status statefulset/consul-c -n ns");
	plan_expect(&snapshot, ROLLOUT, "refuse consul-c-0: a rolling update is in progress*");
}

/* A pod that its StatefulSet wants no more is on its way out: the cluster is not at rest. */
Test(several_sets, waits_for_a_pod_that_stops_in_another_set)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_spread(&snapshot);
	snapshot.others[1].replicas = 0;
	plan_expect(&snapshot, SCALE(2), "wait consul-c-0: consul-c-0: waiting for Kubernetes to stop it");
}
