#include "tasks/deploy/execute.h"

#include "tasks/deploy/read/last_run.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/run/poller.h"

/*
 * The plugin replaces servers one at a time only if the cluster has or had a leader. It waits this long for a sign of a
 * leader. After that, it leaves the replacement of the pods to Kubernetes, unless deploy_can_roll refuses the change,
 * for example because a running server does not respond.
 */
#define LEADER_GRACE_MS ((int64_t)10 * 1000)
#define INTERVAL_MS     ((int64_t)1000)

struct executor {
	const struct deploy_ops *ops;
	const struct deploy_request *request;
	struct deploy_history *history;
	struct deploy_round *round;
	const struct approval *approval;
	bool is_locked;
};

static struct poller poller_for(const struct deploy_ops *ops, int64_t interval_ms, int64_t timeout_ms)
{
	return poller_on_ops(&ops->cluster, interval_ms, ops->cluster.now_ms(ops->cluster.context) + timeout_ms);
}

/* ------------------------------------------------------------------------------------------------ volumes */

/* Returns the first PVC whose volume is still smaller than its request, or NULL. */
static const struct kube_claim *find_growing(const struct cluster_state *state, const struct strv *claims)
{
	for (size_t i = 0; i < claims->count; i++) {
		const struct kube_claim *claim = cluster_state_claim_by_name(state, claims->items[i]);

		if (claim && volumes_is_growing(claim))
			return claim;
	}
	return NULL;
}

static int give_up(const struct cluster_state *state, const struct kube_claim *claim, enum err_kind kind,
                   struct err *err)
{
	err_set(err, kind, "the volume of PVC %s still has a capacity of %s, not %s%s%s", claim->name, claim->capacity,
	        claim->requested, claim->growth ? ": " : "", claim->growth ? claim->growth : "");
	return printed_hint(err, cluster_state_target(state),
	                    "details: kubectl describe persistentvolumeclaim %s {namespace}\nif the expansion requires "
	                    "a new pod: kubectl consul restart {set}",
	                    claim->name);
}

static int wait_for_growth(const struct deploy_ops *ops, const struct strv *claims, struct err *err)
{
	_cleanup_(poller_release) struct poller poller = poller_for(ops, 2 * INTERVAL_MS, ops->stage_timeout_ms);

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_free_ char *line = NULL;
		const struct kube_claim *claim;

		if (ops->observe(ops->context, 0, &state, err) < 0)
			return -1;
		claim = find_growing(&state, claims);
		if (!claim && state.claims_known)
			return 0;
		if (claim && claim->growth && strstr(claim->growth, "Infeasible"))
			return give_up(&state, claim, ERR_FAILED, err);
		if (poller_is_late(&poller))
			return claim ? give_up(&state, claim, ERR_TIMEOUT, err) : err_move(err, &state.claims_err);
		if (!claim || !poller_wait(&poller, claim->name))
			continue;
		line = xasprintf("waiting: the volume of PVC %s still has a capacity of %s, not %s; some storage "
		                 "drivers expand a volume only when its pod is recreated",
		                 claim->name, claim->capacity, claim->requested);
		ops->notify(ops->context, line);
	}
	return -1;
}

/*
 * Restarts the servers whose write-ahead log stopped accepting writes after their volume was full. The function reads
 * the logs again, because a server may have run out of space since the plan was computed.
 */
static int restart_sealed(const struct deploy_ops *ops, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct goal goal = { .kind = GOAL_ROLLOUT, .sealed_only = true };
	bool has_sealed = false;

	if (ops->observe(ops->context, OBSERVE_DIAGNOSTICS, &state, err) < 0)
		return -1;
	goal.created_before = state.taken_at + 1;
	ARRAY_FOR_EACH (server, state.servers, state.server_count) {
		const struct err *unread = &server->diagnostics.log.err;
		_cleanup_free_ char *line = NULL;

		has_sealed |= goal_replaces(&goal, &state, server);
		if (!err_is_set(unread))
			continue;
		line =
		    xasprintf("Warning: could not check whether %s must restart after its volume was full (CON138): %s",
		              server->name, unread->message);
		ops->notify(ops->context, line);
	}
	return has_sealed ? ops->pursue(ops->context, &goal, err) : 0;
}

/*
 * Fails if a PVC still has the wrong size or class. The stage is not repeated, because a webhook that modifies every
 * new PVC would otherwise cause the volumes to be replaced forever.
 */
static int check_claims(const struct deploy_ops *ops, const struct volume_spec *wanted, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(volumes_plan_release) struct volumes_plan left = VOLUMES_PLAN_INIT;
	const char *claim;

	if (ops->observe(ops->context, 0, &state, err) < 0 || volumes_plan(&state, wanted, wanted, &left, err) < 0)
		return -1;
	claim = volumes_plan_claim(&left);
	if (!claim)
		return 0;
	err_set(err, ERR_FAILED, "PVC %s still does not have the requested size or StorageClass", claim);
	return printed_hint(err, cluster_state_target(&state),
	                    "details: kubectl describe persistentvolumeclaim %s {namespace}", claim);
}

static int finish_volumes(const struct deploy_ops *ops, const struct deploy_round *round, struct err *err)
{
	const struct volumes_plan *volumes = &round->observed.volumes;
	const struct goal goal = { .kind = GOAL_ROLLOUT, .old_claims = &round->plan.old_claims };
	const bool replaces = volumes->replaced.count > 0 || volumes->has_former_id || volumes->has_registrations;

	if ((volumes->growing.count > 0 && wait_for_growth(ops, &volumes->growing, err) < 0) ||
	    (replaces && ops->pursue(ops->context, &goal, err) < 0) || restart_sealed(ops, err) < 0)
		return -1;
	return check_claims(ops, &round->observed.volume, err);
}

/* ------------------------------------------------------------------------------------------------ objects */

/*
 * Sets *ret_rolls to true if the plugin can replace the servers one at a time (see deploy_can_roll). If the function
 * succeeds and *ret_rolls is false, the caller lets Kubernetes replace the pods without the plugin's safety checks. A
 * brief outage must not cause that, so a negative result is checked again for up to LEADER_GRACE_MS.
 */
static int find_whether_to_roll(const struct deploy_ops *ops, bool *ret_rolls, struct err *err)
{
	struct poller poller = poller_for(ops, INTERVAL_MS, LEADER_GRACE_MS);

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		int status;

		if (ops->observe(ops->context, 0, &state, err) < 0)
			return -1;
		status = deploy_can_roll(&state, ret_rolls, err);
		if (*ret_rolls || poller_is_late(&poller))
			return status;
		err_release(err);
	}
	return -1;
}

/* Prepares the stage's StatefulSet for the stage's last apply. */
static void end_rollout(const struct deploy_round *round, struct deploy_stage *stage)
{
	cJSON *set = apply_list_find(&stage->objects.applied, "StatefulSet", NULL)->json;

	manifest_set_rolling(set, true);
	if (stage->is_final && !deploy_keeps_last_run(&round->wanted))
		last_run_finish(set);
}

/*
 * Applies the objects and replaces the servers one at a time. During the rollout, the update strategy is OnDelete, so
 * only the plugin replaces pods. After a failure, the next run resumes the rollout.
 */
static int roll(const struct deploy_ops *ops, const struct deploy_round *round, struct deploy_stage *stage,
                struct err *err)
{
	cJSON *set = apply_list_find(&stage->objects.applied, "StatefulSet", NULL)->json;

	manifest_set_rolling(set, false);
	if (ops->apply(ops->context, &stage->objects, true, err) < 0 || ops->record(ops->context, false, err) < 0 ||
	    ops->replace_pods(ops->context, round, stage, err) < 0)
		return -1;
	end_rollout(round, stage);
	if (ops->apply_set(ops->context, &stage->objects, err) < 0)
		return err->hint ? -1
		                 : err_hint(err, "all server pods were replaced; run deploy again to set the "
		                                 "StatefulSet's update strategy back to RollingUpdate");
	return ops->record(ops->context, false, err);
}

static int apply_objects(const struct deploy_ops *ops, const struct deploy_round *round, struct deploy_stage *stage,
                         struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	bool rolls = false;

	if (stage->replaces_pods && find_whether_to_roll(ops, &rolls, err) < 0)
		return -1;
	if (deploy_has_pause_mark(existing) && !deploy_keeps_last_run(&round->wanted) &&
	    ops->mark_pause(ops->context, round->wanted.keeps_pause ? MANIFEST_PAUSED_EARLIER : NULL, err) < 0)
		return -1;
	if (rolls)
		return roll(ops, round, stage, err);
	if (stage->replaces_pods)
		end_rollout(round, stage);
	if (ops->apply(ops->context, &stage->objects, false, err) < 0 || ops->record(ops->context, false, err) < 0)
		return -1;
	if (stage->is_final || existing->state == DEPLOY_ORPHANED)
		return 0;
	return ops->wait(ops->context, round, stage, err);
}

/* ------------------------------------------------------------------------------------------------- stages */

/*
 * Records in the history that the stage has started. Fails if this deploy has already deleted the StatefulSet or run an
 * intermediate STAGE_OBJECTS, and is about to repeat that same stage. The first attempt then had no lasting effect, and
 * the deploy would otherwise repeat the stage forever.
 */
static int note_start(struct executor *executor, const struct deploy_stage *stage, struct err *err)
{
	struct deploy_history *history = executor->history;
	const struct deploy_round *round = executor->round;

	if (stage->kind == STAGE_DELETE_SET && deploy_has_started(history, stage->kind))
		return owner_fail_reverted(&round->observed.servers.owner, round->wanted.request.name, "PVC template",
		                           err);
	if (stage->kind == STAGE_OBJECTS && !stage->is_final && strv_contains(&history->steps, stage->title)) {
		err_set(err, ERR_FAILED, "the stage \"%s\" has had no effect", stage->title);
		return err_hint(err, "check which Consul version the image contains, and whether other Consul settings "
		                     "override the change that this stage makes");
	}
	history->kinds |= 1u << stage->kind;
	history->has_new_tokens |= round->wanted.settings.secrets.tokens != NULL;
	if (stage->kind == STAGE_OBJECTS) {
		strv_add(&history->steps, stage->title);
		history->has_upgraded |= round->plan.upgrade.image != NULL;
	}
	return 0;
}

static int run_stage(struct executor *executor, struct deploy_stage *stage, struct err *err)
{
	const struct deploy_ops *ops = executor->ops;
	struct deploy_round *round = executor->round;
	const struct goal scale = { .kind = GOAL_SCALE, .replicas = round->wanted.definition.replicas };

	if (note_start(executor, stage, err) < 0)
		return -1;
	ops->announce(ops->context, round, stage);
	if (stage->kind == STAGE_RECREATE || stage->kind == STAGE_OBJECTS)
		return apply_objects(ops, round, stage, err);
	if (stage->kind == STAGE_VOLUMES)
		return finish_volumes(ops, round, err);
	if (stage->kind == STAGE_SCALE)
		return ops->pursue(ops->context, &scale, err) < 0 ? -1 : ops->record(ops->context, false, err);
	if (stage->kind == STAGE_WAIT)
		return ops->wait(ops->context, round, stage, err);
	/*
	 * Saving the record ConfigMap must succeed before the StatefulSet is deleted, because the next plan recreates
	 * the StatefulSet from that record.
	 */
	if (stage->kind == STAGE_DELETE_SET && ops->record(ops->context, true, err) < 0)
		return -1;
	return ops->perform(ops->context, round, stage, err);
}

/* ----------------------------------------------------------------------------------------------- approval */

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct executor *executor = context;
	const struct deploy_ops *ops = executor->ops;
	const bool has_changed = deploy_has_changed(executor->history);
	const bool is_patient = executor->is_locked && !has_changed;
	struct deploy_round *round = executor->round;
	const struct deploy_plan *plan = &round->plan;

	if (deploy_prepare(ops, executor->request, executor->history, is_patient, round, err) < 0)
		return -1;
	/* The servers may appear unhealthy because another run is changing them. */
	ret->is_postponed = plan->obstacle != OBSTACLE_REQUEST && !executor->is_locked;
	if (!has_changed && ops->review(ops->context, round, err) < 0)
		return -1;
	if (!has_changed && !ret->is_postponed && deploy_refuse(plan, err) < 0)
		return -1;
	/*
	 * The version change is checked in every round, because an earlier stage may have started or repaired a server
	 * whose version was unknown until then.
	 */
	if (plan->upgrade.refusal && plan->stages[0].kind != STAGE_RECREATE)
		return deploy_refuse(plan, err);
	/* A StatefulSet that this run has deleted must come back. Its clients cannot be observed until then. */
	if (plan->stages[0].kind == STAGE_RECREATE && deploy_has_started(executor->history, STAGE_DELETE_SET))
		promises_add_all(ret, &executor->approval->agreed);
	else
		promises_add_all(ret, &plan->promises);
	return 0;
}

static int show_plan(void *context, bool asks, struct err *err)
{
	const struct executor *executor = context;

	(void)asks, (void)err;
	executor->ops->show(executor->ops->context, executor->round);
	return 0;
}

static int lock(void *context, bool *ret_is_new, struct err *err)
{
	struct executor *executor = context;

	executor->is_locked = true;
	return executor->ops->lock(executor->ops->context, &executor->round->observed.existing, ret_is_new, err);
}

static void unlock(void *context)
{
	const struct executor *executor = context;

	executor->ops->unlock(executor->ops->context);
}

/* ------------------------------------------------------------------------------------------------ the run */

/* Records the pause. Sets *ret_stops unless it belongs to an interrupted run, so that this run has its own work left.
 */
static int pause_run(const struct executor *executor, bool *ret_stops, struct err *err)
{
	const struct deploy_existing *existing = &executor->round->observed.existing;
	const enum unfinished_answer answer = deploy_decide_unfinished(executor->request, existing);
	const bool is_rollback = executor->request->rollback || (answer != UNFINISHED_CONTINUE &&
	                                                         unfinished_deploy_of(existing->set).goal.is_rollback);

	executor->history->has_paused = true;
	*ret_stops = answer != UNFINISHED_CONTINUE_TO_PAUSE;
	return executor->ops->mark_pause(executor->ops->context,
	                                 is_rollback ? MANIFEST_PAUSED_ROLLBACK : MANIFEST_PAUSED_DEPLOY, err);
}

int deploy_execute(const struct deploy_ops *ops, const struct deploy_request *request, struct deploy_history *history,
                   struct deploy_round *ret_last, struct err *err)
{
	struct executor executor = { .ops = ops, .request = request, .history = history, .round = ret_last };
	_cleanup_(approval_release) struct approval approval = { .user = ops->user,
		                                                 .context = &executor,
		                                                 .plan = make_plan,
		                                                 .show = show_plan,
		                                                 .lock = lock,
		                                                 .unlock = unlock };
	const struct deploy_plan *plan = &ret_last->plan;

	executor.approval = &approval;
	for (;;) {
		bool stops = false;

		approval.has_changed = deploy_has_changed(history) || deploy_has_started(history, STAGE_SNAPSHOT);
		if (approval_obtain(&approval, err) < 0)
			return -1;
		if (plan->stages[0].pauses) {
			if (pause_run(&executor, &stops, err) < 0)
				return -1;
			if (stops)
				return 0;
			continue;
		}
		if (plan->stages[0].is_final)
			break;
		if (run_stage(&executor, &plan->stages[0], err) < 0)
			return -1;
	}
	/*
	 * The first remaining stage has is_final set, so no new plan is computed. The stages run in sequence, and each
	 * observes the cluster itself. A schedule that the plan allows with --wait=false needs no running servers.
	 */
	ARRAY_FOR_EACH (stage, plan->stages, plan->count) {
		if (request->does_not_wait && stage != plan->stages && stage->kind != STAGE_SCHEDULE)
			continue;
		if (run_stage(&executor, stage, err) < 0)
			return -1;
	}
	return 0;
}
