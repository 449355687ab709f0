/* replace: the steps and refusals of the planner; and which claims change for another size or class. */
#include <criterion/criterion.h>

#include "consul/plan/volumes.h"
#include "plan_check.h"
#include "util/mem.h"
#include "util/str.h"

static void init(struct cluster_state *snapshot, size_t servers)
{
	sample_init(snapshot, servers);
	for (size_t i = 0; i < servers; i++) {
		_cleanup_free_ char *name = xasprintf("data-consul-%zu", i);
		struct kube_claim *claim = sample_add_claim(snapshot, name, 3600);

		claim->requested = xstrdup("10Gi");
		claim->capacity = xstrdup("10Gi");
		claim->storage_class = xstrdup("slow");
		claim->volume = xstrdup(name);
	}
}

/* Releases the snapshot. */
static void expect_replacing(struct cluster_state *snapshot, const char *expected)
{
	_cleanup_strv_ struct strv uids = STRV_INIT;
	const struct goal goal = { .kind = GOAL_ROLLOUT, .old_claims = &uids };

	strv_add(&uids, "uid-data-consul-1");
	plan_expect(snapshot, &goal, expected);
}

Test(volumes, the_claim_goes_before_the_pod)
{
	struct cluster_state snapshot;

	init(&snapshot, 3);
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	expect_replacing(&snapshot, "step delete-claim data-consul-1*");

	init(&snapshot, 3);
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	snapshot.claims[1].deleting = true;
	expect_replacing(&snapshot, "step restart consul-1*");

	init(&snapshot, 3);
	replace_string(&snapshot.claims[1].uid, xstrdup("new"));
	expect_replacing(&snapshot, "done");
}

Test(volumes, a_claim_stays_while_the_others_could_not_do_without_it)
{
	struct cluster_state snapshot;

	init(&snapshot, 2);
	expect_replacing(&snapshot, "refuse *only 2 servers*kubectl consul scale 3*");

	init(&snapshot, 5);
	sample_stop(&snapshot, 3, "CrashLoopBackOff");
	expect_replacing(&snapshot, "refuse consul-3*");

	init(&snapshot, 3);
	sample_no_leader(&snapshot);
	expect_replacing(&snapshot, "refuse *no leader*");

	init(&snapshot, 3);
	sample_set_expect(&snapshot, 1, false);
	expect_replacing(&snapshot, "refuse *separate cluster*");

	init(&snapshot, 3);
	snapshot.claims_known = false;
	expect_replacing(&snapshot, "refuse *cannot list PVCs*");
}

/* The server responds, but the others know only its predecessor, which has failed. */
static void init_with_newcomer(struct cluster_state *snapshot, uint64_t last_log_index)
{
	struct agent_view *view;

	init(snapshot, 3);
	sample_forget_peer(snapshot, -1, "consul-1");
	sample_see(snapshot, -1, "consul-1", MEMBER_FAILED);
	sample_set_leader(snapshot, 1, NULL);
	view = &snapshot->servers[1].view;
	agent_view_clear_peers(view);
	view->peers_known = true;
	view->self.last_log_index = last_log_index;
}

Test(volumes, a_server_that_has_not_joined_has_the_last_copy_only_if_it_has_data)
{
	struct cluster_state snapshot;

	init_with_newcomer(&snapshot, 0);
	expect_replacing(&snapshot, "step delete-claim data-consul-1*");

	init_with_newcomer(&snapshot, 7);
	expect_replacing(&snapshot, "*may have the last copy*");
}

Test(volumes, a_server_on_a_lost_node_may_still_run)
{
	struct cluster_state snapshot;

	init(&snapshot, 3);
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "no answer");
	replace_string(&snapshot.servers[1].pod.node, xstrdup("n1"));
	snapshot.servers[1].pod.node_lost = true;
	expect_replacing(&snapshot, "refuse consul-1*kubectl delete node n1*");
}

Test(volumes, a_claim_that_another_pod_mounts_would_never_go)
{
	struct cluster_state snapshot;

	init(&snapshot, 3);
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	snapshot.claims[1].mounted_by = xstrdup("backup");
	expect_replacing(&snapshot, "refuse *pod backup still mounts*");
}

Test(volumes, the_former_id_is_removed_from_raft)
{
	struct cluster_state snapshot;

	init(&snapshot, 3);
	replace_string(&snapshot.claims[1].uid, xstrdup("new"));
	sample_add_peer(&snapshot, NULL, "10.0.0.99", true);
	expect_replacing(&snapshot, "step remove-peer*");
}

Test(volumes, only_claims_that_are_smaller_or_of_another_class_change)
{
	static const struct {
		struct volume_spec wanted;
		const char *first; /* the request of the first claim */
		const char *expected;
	} rows[] = {
		{ { "10240Mi", NULL }, "10Gi", "0 expanded, 0 replaced, template stays" },
		{ { "10Gi", "slow" }, "20Gi", "0 expanded, 0 replaced, template stays" },
		{ { "10Gi", NULL }, "5Gi", "1 expanded, 0 replaced, template stays" },
		{ { "20Gi", NULL }, "20Gi", "2 expanded, 0 replaced, template changes" },
		{ { "20Gi", "fast" }, "10Gi", "0 expanded, 3 replaced, template changes" },
		{ { "5Gi", NULL }, "10Gi", "PVC data-consul-0 has a size of 10Gi, and volumes cannot shrink to 5Gi" },
		{ { "10Gi", "fast" },
		  "20Gi",
		  "PVC data-consul-0 has a size of 20Gi, and volumes cannot shrink to 10Gi" },
	};
	const struct volume_spec template = { "10Gi", "slow" };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_(volumes_plan_release) struct volumes_plan plan = VOLUMES_PLAN_INIT;
		_cleanup_err_ struct err err = ERR_INIT;
		_cleanup_free_ char *text = NULL;
		struct cluster_state snapshot;

		init(&snapshot, 3);
		replace_string(&snapshot.claims[0].requested, xstrdup(rows[i].first));
		if (volumes_plan(&snapshot, &template, &rows[i].wanted, &plan, &err) == 0)
			text = xasprintf("%zu expanded, %zu replaced, template %s", plan.expanded.count,
			                 plan.replaced.count, plan.template_changes ? "changes" : "stays");
		cr_expect_str_eq(text ? text : err.message, rows[i].expected);
		cluster_state_release(&snapshot);
	}
}

Test(volumes, claims_that_could_not_be_read_are_not_called_right)
{
	static const struct {
		enum err_kind why;
		const char *size;
		enum err_kind expected;
	} rows[] = {
		{ ERR_TIMEOUT, "10Gi", ERR_UNAVAILABLE },
		{ ERR_TIMEOUT, "20Gi", ERR_UNAVAILABLE },
		{ ERR_FORBIDDEN, "20Gi", ERR_REFUSED },
		{ ERR_FORBIDDEN, "10Gi", ERR_NONE },
	};
	const struct volume_spec template = { "10Gi", "slow" };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_(volumes_plan_release) struct volumes_plan plan = VOLUMES_PLAN_INIT;
		_cleanup_err_ struct err err = ERR_INIT;
		const struct volume_spec wanted = { rows[i].size, NULL };
		struct cluster_state snapshot;
		int status;

		init(&snapshot, 3);
		snapshot.claims_known = false;
		sample_gap(&snapshot, GAP_KEY_CLAIMS, rows[i].why, "no list");
		status = volumes_plan(&snapshot, &template, &wanted, &plan, &err);
		cr_expect(err.kind == rows[i].expected && (status == 0) == !err_is_set(&err), "row %zu", i);
		cluster_state_release(&snapshot);
	}
}

Test(volumes, right_claims_and_a_former_id_are_an_unfinished_change)
{
	const struct volume_spec spec = { "10Gi", "slow" };
	_cleanup_(volumes_plan_release) struct volumes_plan plan = VOLUMES_PLAN_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct cluster_state snapshot;

	init(&snapshot, 3);
	cr_assert_eq(volumes_plan(&snapshot, &spec, &spec, &plan, &err), 0);
	cr_expect(volumes_plan_is_empty(&plan));
	sample_add_peer(&snapshot, NULL, "10.0.0.99", true);
	cr_assert_eq(volumes_plan(&snapshot, &spec, &spec, &plan, &err), 0);
	cr_expect(plan.has_former_id && !volumes_plan_is_empty(&plan) && !volumes_plan_claim(&plan));
	cluster_state_release(&snapshot);
}
