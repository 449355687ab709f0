/* No server is stopped that has the last copy of the data: in plans, drills, recoveries, and right before it happens.
 */
#include "consul/plan/data_guard.h"

#include <criterion/criterion.h>

#include "unit/consul/run/act_script.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "tasks/failover/drill.h"
#include "plan_check.h"
#include "unit/tasks/recover/recovery_scene.h"
#include "util/mem.h"

TestSuite(data_guard, .timeout = 300);

static void keep_all(struct cluster_state *snapshot, enum data_volume_kind kind)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		sample_keep_data(snapshot, i, kind);
}

/* ---------------------------------------------------------------------------------------------- plans */

static void expect_rollout(size_t servers, enum data_volume_kind kind, const char *expected)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, servers);
	sample_new_template(&snapshot);
	keep_all(&snapshot, kind);
	plan_expect(&snapshot, ROLLOUT, expected);
}

Test(data_guard, single_server_is_replaced_only_if_its_data_outlives_the_pod)
{
	expect_rollout(1, DATA_VOLUME_VOLUME, "step restart consul-0: *");
	expect_rollout(
	    1, DATA_VOLUME_POD,
	    "refuse -: consul-0 would lose its data: volume data is erased when the pod is deleted (the last "
	    "copy of the data is never erased); save the data first: kubectl consul snapshot save -n ns "
	    "consul.snap\nthen *: kubectl consul snapshot restore -n ns consul.snap");
	expect_rollout(
	    1, DATA_VOLUME_CONTAINER,
	    "refuse -: consul-0 would lose its data: its data directory, /consul/data, is not on a volume *");
	expect_rollout(1, DATA_VOLUME_UNKNOWN, "refuse -: consul-0 may lose its data: *");
}

Test(data_guard, one_of_two_servers_is_replaced_only_with_its_data)
{
	expect_rollout(2, DATA_VOLUME_VOLUME, "step leave *");
	expect_rollout(2, DATA_VOLUME_POD, "refuse -: consul-1 would lose its data: volume data is erased *");
	expect_rollout(2, DATA_VOLUME_CONTAINER, "refuse -: consul-1 would lose its data: its data directory*");
}

Test(data_guard, single_server_whose_claim_is_being_deleted_is_not_replaced)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_new_template(&snapshot);
	sample_add_claim(&snapshot, "data-consul-0", 60)->deleting = true;
	plan_expect(&snapshot, ROLLOUT,
	            "refuse -: consul-0 would lose its data: PVC data-consul-0 is being deleted, *");
}

Test(data_guard, a_pair_with_a_deleted_claim_gets_a_third_server_first)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 2);
	sample_add_claim(&snapshot, "data-consul-1", 60)->deleting = true;
	plan_check(&snapshot, SCALE(3), "step *");
	plan_predict_template(&snapshot);
	plan_check(&snapshot, ROLLOUT,
	           "refuse -: consul-1 would lose its data: *; first add a third server: kubectl consul scale 3 -n ns");
	/* Once the template is applied, `scale` would refuse. */
	sample_new_template(&snapshot);
	plan_expect(&snapshot, ROLLOUT, "refuse -: consul-1 would lose its data: *; save the data first: *");
}

Test(data_guard, scale_keeps_a_claim_that_is_not_being_deleted)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-0", 60)->deleting = true;
	plan_check(&snapshot, SCALE(1, .force = true, .delete_claims = true),
	           "refuse -: * has the last copy of the data that survives a restart: *PVC data-consul-0 is being "
	           "deleted*; first give that server a new PVC: kubectl consul replace consul-0 -n ns");
	plan_expect(&snapshot, SCALE(2, .force = true, .delete_claims = true), "step *");
}

Test(data_guard, server_without_data_has_nothing_to_lose)
{
	struct cluster_state snapshot;
	struct err err = ERR_INIT;
	struct agent_view *view;

	sample_init(&snapshot, 1);
	keep_all(&snapshot, DATA_VOLUME_CONTAINER);
	view = &snapshot.servers[0].view;
	agent_view_clear_peers(view);
	view->peers_known = true;
	view->self.last_log_index = 0;
	cr_expect_eq(data_guard_pod(&snapshot, &snapshot.servers[0], &err), 0);
	cluster_state_release(&snapshot);
}

Test(data_guard, container_that_has_ended_has_no_data_any_more)
{
	struct cluster_state snapshot;
	_cleanup_err_ struct err err = ERR_INIT;

	sample_init(&snapshot, 1);
	sample_keep_data(&snapshot, 0, DATA_VOLUME_CONTAINER);
	sample_stop(&snapshot, 0, "CrashLoopBackOff");
	cr_expect_eq(data_guard_pod(&snapshot, &snapshot.servers[0], &err), 0);
	cluster_state_release(&snapshot);
	sample_init(&snapshot, 1);
	sample_keep_data(&snapshot, 0, DATA_VOLUME_POD);
	sample_stop(&snapshot, 0, "CrashLoopBackOff");
	cr_expect_eq(data_guard_pod(&snapshot, &snapshot.servers[0], &err), -1);
	cr_expect_eq(err.kind, ERR_REFUSED);
	cluster_state_release(&snapshot);
}

/* One at a time; each copies the data from the others. */
Test(data_guard, healthy_three_without_volumes_are_replaced)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_new_template(&snapshot);
	keep_all(&snapshot, DATA_VOLUME_CONTAINER);
	plan_check_forward(&snapshot, ROLLOUT,
	                   (const char *const[]){ "step restart consul-2: *", "step restart consul-1: *",
	                                          "step transfer-leader *", "step restart consul-0: *", "done", NULL });
	cluster_state_release(&snapshot);
}

/* The others have its data, but it would bootstrap alone. */
/* Its process ended after a `consul leave`, and does not answer any more. */
Test(data_guard, server_that_left_is_replaced)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 4);
	sample_new_template(&snapshot);
	keep_all(&snapshot, DATA_VOLUME_POD);
	for (size_t i = 1; i < 4; i++)
		sample_renew(&snapshot, i);
	sample_lead(&snapshot, 1);
	sample_stop(&snapshot, 0, NULL);
	sample_leave(&snapshot, 0);
	plan_expect(&snapshot, ROLLOUT, "step restart consul-0: *");
}

Test(data_guard, server_that_would_bootstrap_alone_keeps_its_data)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_new_template(&snapshot);
	keep_all(&snapshot, DATA_VOLUME_POD);
	snapshot.expect.known = true;
	snapshot.expect.expect = 1;
	plan_expect(&snapshot, ROLLOUT,
	            "refuse -: consul-2 would restart without data and, with bootstrap_expect 1, start a separate "
	            "cluster *first set bootstrap_expect to 3*");
}

/* The only voter lost its data and has started a new cluster; the old data is on the other server. */
Test(data_guard, data_of_another_cluster_is_not_what_the_others_have)
{
	struct cluster_state snapshot;
	_cleanup_err_ struct err err = ERR_INIT;
	struct step step = { .kind = STEP_REPLICAS,
		             .number = 1,
		             .after = { .known = true, .voters = 1, .live_voters = 1, .quorum = 1 } };

	sample_init(&snapshot, 2);
	keep_all(&snapshot, DATA_VOLUME_CONTAINER);
	cr_expect_eq(data_guard_step(&snapshot, &(struct goal){ .kind = GOAL_ROLLOUT }, &step, &err), 0);
	sample_forget_peer(&snapshot, 0, "consul-1");
	replace_string(&snapshot.servers[0].view.peers[0].id, xstrdup("id-anew"));
	cr_expect_eq(data_guard_step(&snapshot, &(struct goal){ .kind = GOAL_ROLLOUT }, &step, &err), -1);
	cr_expect_eq(err.kind, ERR_REFUSED);
	cluster_state_release(&snapshot);
}

/* Not from the server that will stop, which may have no data. */
Test(data_guard, snapshot_is_saved_from_the_newest_data)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.servers[0].view.self.role = RAFT_FOLLOWER;
	snapshot.servers[1].view.self.last_log_index += 5;
	cr_expect_eq(snapshot_source(&snapshot), &snapshot.servers[1]);
	snapshot.servers[2].view.self.role = RAFT_LEADER;
	cr_expect_eq(snapshot_source(&snapshot), &snapshot.servers[2]);
	for (size_t i = 0; i < snapshot.server_count; i++)
		snapshot.servers[i].view.self.last_log_index = 0;
	cr_expect_null(snapshot_source(&snapshot));
	cluster_state_release(&snapshot);
}

/* ----------------------------------------------------------------------------------- right before it */

static void shape_alone(struct cluster_state *snapshot)
{
	sample_init(snapshot, 1);
	keep_all(snapshot, DATA_VOLUME_CONTAINER);
}

Test(data_guard, no_crash_reaches_a_server_that_would_lose_its_data)
{
	struct script script = SCRIPT(SCENES(SCENE(shape_alone, FOREVER)));
	struct crash_order order = { .pod = "consul-0" };
	struct cluster_state snapshot;
	_cleanup_err_ struct err err = ERR_INIT;
	struct cluster_ops world;

	script_world(&script, &world);
	shape_alone(&snapshot);
	cr_expect_eq(reconcile_crash(&world, &snapshot, &order, 1, &err), -1);
	cr_expect_eq(err.kind, ERR_REFUSED);
	cr_expect_eq(script.orders, 0);
	cluster_state_release(&snapshot);
	buf_release(&script.log);
}

/* --------------------------------------------------------------------------------- drills, recoveries */

static void expect_drill(enum data_volume_kind kind, const char *expected)
{
	struct cluster_state snapshot;
	const char *victim = NULL;
	struct decision plan;
	_cleanup_free_ char *line = NULL;

	sample_init(&snapshot, 3);
	keep_all(&snapshot, kind);
	drill_check(&snapshot, NULL, &victim, &plan);
	line = plan_line(&plan);
	cr_expect(str_starts_with(line, expected), "%s", line);
	decision_release(&plan);
	cluster_state_release(&snapshot);
}

Test(data_guard, drill_needs_data_that_outlives_the_container)
{
	expect_drill(DATA_VOLUME_VOLUME, "done");
	expect_drill(DATA_VOLUME_POD, "done");
	expect_drill(DATA_VOLUME_CONTAINER, "refuse consul-0: consul-0 would lose its data");
	expect_drill(DATA_VOLUME_UNKNOWN, "refuse consul-0: consul-0 may lose its data");
}

/* One of three remains; forced or not. */
static void expect_recovery(enum data_volume_kind kind, bool force, const char *expected)
{
	struct recovery_scene scene;
	_cleanup_free_ char *got = NULL;

	recovery_scene_begin(&scene, 3);
	recovery_scene_empty(&scene, 1);
	recovery_scene_empty(&scene, 2);
	keep_all(&scene.snapshot, kind);
	scene.options.force = force;
	got = recovery_scene_judge(&scene);
	cr_expect(str_starts_with(got, expected), "%s", got);
	if (scene.recovery.kind == RECOVERY_REFUSED)
		cr_expect(strstr(scene.recovery.hint, "kubectl consul snapshot save -n "), "%s", scene.recovery.hint);
	recovery_scene_end(&scene);
}

Test(data_guard, recovery_needs_data_that_outlives_the_container)
{
	expect_recovery(DATA_VOLUME_VOLUME, false, "GO ");
	expect_recovery(DATA_VOLUME_POD, false, "GO ");
	expect_recovery(DATA_VOLUME_CONTAINER, false, "NO ");
	expect_recovery(DATA_VOLUME_CONTAINER, true, "NO ");
	expect_recovery(DATA_VOLUME_UNKNOWN, true, "NO ");
}
