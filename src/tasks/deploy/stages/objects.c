#include "objects.h"

#include "migration.h"
#include "tasks/deploy/read/cluster.h"
#include "tasks/deploy/read/last_run.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/stages/new_ca.h"
#include "tasks/deploy/stages/restore_template.h"
#include "tasks/deploy/stages/servers.h"

/*
 * The plugin replaces servers one at a time only if the cluster has or had a leader. It waits this long for a sign of a
 * leader. After that, it leaves the replacement of the pods to Kubernetes, unless deploy_can_roll refuses the change,
 * for example because a running server does not respond.
 */
#define LEADER_GRACE_MS ((int64_t)10 * 1000)
#define INTERVAL_MS     ((int64_t)1000)

/* The StatefulSet controller normally observes a change almost immediately. */
#define OBSERVED_TIMEOUT_MS  ((int64_t)10 * 1000)
#define OBSERVED_INTERVAL_MS ((int64_t)200)

static struct apply_object *set_of(const struct deploy_stage *stage)
{
	return apply_list_find(&stage->objects.applied, "StatefulSet", NULL);
}

/* Returns whether the stage applies the requested image, and not an intermediate one. */
static bool sets_last_image(const struct deploy_run *run, const struct deploy_round *round,
                            const struct deploy_stage *stage)
{
	if (stage->kind != STAGE_OBJECTS)
		return false;
	return !run->request.via_versions || round->plan.upgrade.images.count <= 1;
}

static int apply_all(struct deploy_run *run, const struct deploy_round *round, struct deploy_stage *stage,
                     struct err *err)
{
	const struct apply_object *set = set_of(stage);
	const int64_t values = last_run_checksum(set->json);
	const bool changes_values = set->live && values != last_run_checksum(set->live);

	if (deploy_renew_license(run, err) < 0 || deploy_distribute_ca(run, &stage->objects, err) < 0)
		return -1;
	if (deploy_apply(run, &stage->objects, err) < 0)
		return -1;
	if (sets_last_image(run, round, stage))
		run->has_irreversible_step = false;
	if (changes_values)
		run->cluster->journal.run.values = values;
	return deploy_record_stage(run, false, err);
}

/* Prepares the stage's StatefulSet for the stage's last apply. */
static void end_rollout(const struct deploy_round *round, struct deploy_stage *stage)
{
	cJSON *set = set_of(stage)->json;

	manifest_set_rolling(set, true);
	if (stage->is_final && !deploy_keeps_last_run(&round->wanted))
		last_run_finish(set);
}

/* --------------------------------------------------------------------------------------- a rollout by the plugin */

/*
 * Prepares the StatefulSet for a rollout, and tests it with a server-side dry run. The StatefulSet is applied last, so
 * without this test, the API server could reject it after the other objects have already been changed.
 */
static int prepare_rollout(struct deploy_run *run, struct cluster_state *state, struct deploy_stage *stage,
                           struct err *err)
{
	const struct apply_options options = deploy_apply_options(run, &stage->objects, APPLY_ON_SERVER);
	struct apply_object *set = set_of(stage);

	manifest_set_rolling(set->json, false);
	if (deploy_mark_migration(run, state, set, err) < 0 || deploy_check_lease(run, err) < 0)
		return -1;
	if (apply_take_strategy(run->cluster->client, set, options.deadline_ms, err) < 0)
		return -1;
	return run->effects->apply(run, set, &options, err);
}

/*
 * Returns whether a rollback of this run would be accepted. Returns false if it would disable ACLs or downgrade a
 * server, or if the cluster cannot be observed.
 */
static bool can_go_back(const struct deploy_run *run)
{
	const struct deploy_source source = run->effects->source(run);
	struct deploy_request request = deploy_without_changes(deploy_target(&run->request));
	_cleanup_(deploy_round_release) struct deploy_round round = { .observed.servers = CLUSTER_STATE_INIT };
	_cleanup_err_ struct err failure = ERR_INIT;

	request.now_s = run->request.now_s;
	request.rollback = true;
	if (deploy_read_cluster(&source, &request, &round.observed.existing, &failure) < 0 ||
	    deploy_want(&request, &round.observed.existing, &round.wanted, &failure) < 0 ||
	    run->effects->observe(run, run->cluster, OBSERVE_FOR_UPGRADE, &round.observed.servers, &failure) < 0)
		return false;
	upgrade_judge(&round.observed.servers, round.wanted.settings.image, &round.plan.upgrade);
	return !round.plan.upgrade.refusal;
}

static int hint_to_go_back(struct deploy_run *run, struct err *err)
{
	if (err->cause == ERR_CAUSE_REVERTED)
		return printed_hint_command(
		    err, cluster_target(run->cluster),
		    "Kubernetes may now replace server pods; to wait until the cluster is healthy", "health --wait");
	/*
	 * A rollback is not suggested after Ctrl-C or a lost connection, because the new template did not cause these
	 * errors.
	 */
	if (err->kind == ERR_INTERRUPTED || err->kind == ERR_UNREACHABLE || run->request.rollback || !can_go_back(run))
		return -1;
	return printed_hint_command(err, cluster_target(run->cluster), "to roll back", "upgrade --rollback");
}

/*
 * Waits until the StatefulSet controller has observed the new template, because only then does the status show which
 * pods are outdated. Sets *ret_revision to the template's revision, as a new string. If the wait times out, the
 * function succeeds without setting *ret_revision.
 */
static int wait_until_observed(struct deploy_run *run, char **ret_revision, struct err *err)
{
	struct poller poller = deploy_poller(run, OBSERVED_INTERVAL_MS, OBSERVED_TIMEOUT_MS);

	while (poller_next(&poller, err)) {
		_cleanup_json_ cJSON *live = NULL;

		if (deploy_check_not_reverted(run, &live, err) < 0)
			return -1;
		if (json_int_at(live, "status.observedGeneration", 0) >= json_int_at(live, "metadata.generation", 0)) {
			*ret_revision = xstrdup_null(json_string_at(live, "status.updateRevision"));
			return 0;
		}
		/* A timeout is not an error here, because the rollout itself also waits for the controller. */
		if (poller_is_last(&poller))
			return 0;
	}
	return -1;
}

static int replace_pods(struct deploy_run *run, const struct deploy_round *round, struct deploy_stage *stage,
                        struct err *err)
{
	struct apply_object *set = set_of(stage);
	struct goal goal = { .kind = GOAL_ROLLOUT };
	_cleanup_free_ char *revision = NULL;

	if (round->observed.existing.earlier.template &&
	    (deploy_restore_template(run->cluster->client, set, deploy_deadline_ms(run), err) < 0 ||
	     deploy_record(run, false, err) < 0))
		return -1;
	deploy_remember_set(run, &stage->objects);
	if (wait_until_observed(run, &revision, err) < 0 || deploy_switch_migration(run, set, false, err) < 0)
		return -1;
	goal.applied_revision = revision;
	if (deploy_pursue(run, &goal, err) < 0)
		return hint_to_go_back(run, err);
	return deploy_switch_migration(run, set, true, err);
}

static int apply_set(struct deploy_run *run, struct deploy_stage *stage, struct err *err)
{
	const struct apply_options options = deploy_apply_options(run, &stage->objects, APPLY_FOR_REAL);

	if (deploy_check_lease(run, err) < 0 || run->effects->apply(run, set_of(stage), &options, err) < 0)
		return -1;
	deploy_remember_set(run, &stage->objects);
	return 0;
}

/*
 * Applies the objects and replaces the servers one at a time. During the rollout, the update strategy is OnDelete, so
 * only the plugin replaces pods. After a failure, the next run resumes the rollout.
 */
static int roll(struct deploy_run *run, const struct deploy_round *round, struct cluster_state *state,
                struct deploy_stage *stage, struct err *err)
{
	if (prepare_rollout(run, state, stage, err) < 0 || apply_all(run, round, stage, err) < 0)
		return -1;
	if (replace_pods(run, round, stage, err) < 0)
		return -1;
	end_rollout(round, stage);
	if (apply_set(run, stage, err) == 0)
		return deploy_record_stage(run, false, err);
	if (err->hint)
		return -1;
	return err_hint(err, "all server pods were replaced; run deploy again to set the StatefulSet's update strategy "
	                     "back to RollingUpdate");
}

/* ----------------------------------------------------------------------------------------------------- the stage */

/*
 * Sets *ret_rolls to true if the plugin can replace the servers one at a time (see deploy_can_roll). If the function
 * succeeds and *ret_rolls is false, the caller lets Kubernetes replace the pods without the plugin's safety checks. A
 * brief outage must not cause that, so a negative result is checked again for up to LEADER_GRACE_MS.
 */
static int find_whether_to_roll(struct deploy_run *run, struct cluster_state *ret_state, bool *ret_rolls,
                                struct err *err)
{
	struct poller poller = deploy_poller(run, INTERVAL_MS, LEADER_GRACE_MS);

	while (poller_next(&poller, err)) {
		int status;

		cluster_state_release(ret_state);
		if (run->effects->observe(run, run->cluster, 0, ret_state, err) < 0)
			return -1;
		status = deploy_can_roll(ret_state, ret_rolls, err);
		if (*ret_rolls || poller_is_late(&poller))
			return status;
		err_release(err);
	}
	return -1;
}

int deploy_mark_pause(const struct deploy_run *run, const char *value, struct err *err)
{
	if (deploy_check_lease(run, err) < 0)
		return -1;
	return run->effects->annotate(run, MANIFEST_ANNOTATION_PAUSED, value, err);
}

int deploy_apply_objects(struct deploy_run *run, const struct deploy_round *round, struct deploy_stage *stage,
                         struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	bool rolls = false;

	if (stage->replaces_pods && find_whether_to_roll(run, &state, &rolls, err) < 0)
		return -1;
	if (deploy_has_pause_mark(existing) && !deploy_keeps_last_run(&round->wanted) &&
	    deploy_mark_pause(run, round->wanted.keeps_pause ? MANIFEST_PAUSED_EARLIER : NULL, err) < 0)
		return -1;
	if (rolls)
		return roll(run, round, &state, stage, err);
	/* Without a rollout of the plugin, Kubernetes replaces the pods as soon as the template is applied. */
	if (stage->replaces_pods) {
		end_rollout(round, stage);
		if (run->effects->save_history(run, err) < 0)
			return -1;
	}
	if (apply_all(run, round, stage, err) < 0)
		return -1;
	if (stage->is_final || existing->state == DEPLOY_ORPHANED)
		return 0;
	return deploy_await_stage(run, round, stage, err);
}
