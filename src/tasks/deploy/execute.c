#include "tasks/deploy/execute.h"

#include "tasks/deploy/prepare.h"
#include "tasks/deploy/review.h"
#include "tasks/deploy/stages/certificate.h"
#include "tasks/deploy/stages/schedule.h"
#include "tasks/deploy/stages/stages.h"

/* This is the context of the approval. */
struct executor {
	struct deploy_run *run;
	struct deploy_round *round;
	const struct approval *approval;
	bool is_locked;
};

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct executor *executor = context;
	struct deploy_run *run = executor->run;
	const bool has_changed = deploy_has_changed(&run->history);
	const bool is_patient = executor->is_locked && !has_changed;
	struct deploy_round *round = executor->round;
	const struct deploy_plan *plan = &round->plan;

	if (deploy_prepare(run, is_patient, round, err) < 0)
		return -1;
	/* The servers may appear unhealthy because another run is changing them. */
	ret->is_postponed = plan->obstacle != OBSTACLE_REQUEST && !executor->is_locked;
	if (!has_changed && deploy_review(run, round, err) < 0)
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
	if (plan->stages[0].kind == STAGE_RECREATE && deploy_has_started(&run->history, STAGE_DELETE_SET))
		promises_add_all(ret, &executor->approval->agreed);
	else
		promises_add_all(ret, &plan->promises);
	return 0;
}

static int show_plan(void *context, bool asks, struct err *err)
{
	const struct executor *executor = context;

	(void)asks, (void)err;
	deploy_show(executor->run, (struct deploy_event){ .kind = DEPLOY_EVENT_PLAN, .round = executor->round });
	return 0;
}

/*
 * Takes the Lease if the cluster exists or is being recreated. While the StatefulSet does not exist, the Lease is
 * optional, so that a user can recreate a cluster without permission to use Leases.
 */
static int lock(void *context, bool *ret_is_new, struct err *err)
{
	struct executor *executor = context;
	struct deploy_run *run = executor->run;
	const struct deploy_existing *existing = &executor->round->observed.existing;
	const bool is_optional = existing->state != DEPLOY_LIVE, has_tried = run->has_tried_lock;

	executor->is_locked = true;
	run->has_tried_lock = true;
	if (!existing->set) {
		run->effects->open_journal(run);
		return 0;
	}
	if (is_optional && has_tried)
		return 0;
	return deploy_lock(run, run->cluster, is_optional, ret_is_new, err);
}

static void unlock(void *context)
{
	struct deploy_run *run = ((const struct executor *)context)->run;

	run->has_tried_lock = false;
	deploy_unlock(run);
}

/*
 * The first remaining stage has is_final set, so no new plan is computed. The stages run in sequence, and each observes
 * the cluster itself. A schedule that the plan allows with --wait=false needs no running servers.
 */
static int run_final_stages(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	ARRAY_FOR_EACH (stage, round->plan.stages, round->plan.count) {
		if (run->request.does_not_wait && stage != round->plan.stages && stage->kind != STAGE_SCHEDULE)
			continue;
		if (deploy_run_stage(run, round, stage, err) < 0)
			return -1;
	}
	return 0;
}

static int run_stages(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct executor executor = { .run = run, .round = round };
	_cleanup_(approval_release) struct approval approval = { .user = run->user.approval,
		                                                 .context = &executor,
		                                                 .plan = make_plan,
		                                                 .show = show_plan,
		                                                 .lock = lock,
		                                                 .unlock = unlock };
	bool stops = false;

	executor.approval = &approval;
	while (!stops) {
		struct deploy_stage *first;
		int status;

		approval.has_changed =
		    deploy_has_changed(&run->history) || deploy_has_started(&run->history, STAGE_SNAPSHOT);
		if (approval_obtain(&approval, err) < 0)
			return -1;
		first = &round->plan.stages[0];
		if (first->pauses)
			status = deploy_pause(run, round, &stops, err);
		else if (first->is_final)
			return run_final_stages(run, round, err);
		else
			status = deploy_run_stage(run, round, first, err);
		if (status < 0)
			return -1;
	}
	return 0;
}

static int conclude_failure(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const bool has_only_saved = run->saved_sets.count > 0 && !deploy_has_changed(&run->history);
	_cleanup_free_ char *again = NULL;

	deploy_explain_failure(run, round, err);
	if (err->kind == ERR_REFUSED)
		deploy_withdraw_certificate(run);
	if (!run->is_staged && !has_only_saved)
		return -1;
	again = deploy_resume_arguments(run, NULL);
	return printed_hint_command(err, cluster_target(run->cluster), "to resume", again);
}

int deploy_execute(struct deploy_run *run, struct deploy_round *ret_last, struct err *err)
{
	if (run_stages(run, ret_last, err) < 0)
		return conclude_failure(run, ret_last, err);
	if (!ret_last->plan.stages[0].pauses)
		return 0;
	/* A pause can last for days, and the jobs already need a token if ACLs were enabled before it. */
	if (deploy_adapt_schedule(run, ret_last, err) < 0)
		return -1;
	run->cluster->journal.is_paused = true;
	return 0;
}
