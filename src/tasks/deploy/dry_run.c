#include "tasks/deploy/dry_run.h"

#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/stages/certificate.h"
#include "tasks/deploy/stages/servers.h"

static enum apply_change predict_change(const struct apply_object *object)
{
	if (!deploy_object_changes(object))
		return APPLY_UNCHANGED;
	return object->live ? APPLY_CONFIGURED : APPLY_CREATED;
}

int deploy_try_objects(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_wanted *wanted = &round->wanted;

	/* Any other schedule was tested when it was planned, and must not make the dry run fail. */
	if (wanted->schedule_action == SCHEDULE_OF_FILE)
		apply_list_move(&wanted->objects.applied, &wanted->schedule);
	if (deploy_renew_certificate(run, round, err) < 0 || deploy_apply(run, &wanted->objects, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, wanted->schedule.items, wanted->schedule.count)
		deploy_show_object(run, object->resource, predict_change(object));
	deploy_warn(run, &run->unchecked);
	return 0;
}

int deploy_try_steps(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	const struct goal scale = { .kind = GOAL_SCALE, .replicas = round->wanted.definition.replicas };

	/*
	 * The steps of a rollout or of scaling are computed from the servers' current state. They can therefore be
	 * shown only if no earlier stage changes the servers.
	 */
	if (round->observed.existing.state != DEPLOY_LIVE || deploy_find_stage(plan, STAGE_VOLUMES) ||
	    !deploy_find_stage(plan, STAGE_OBJECTS)->is_final)
		return 0;
	if (deploy_find_stage(plan, STAGE_OBJECTS)->replaces_pods &&
	    deploy_pursue(run, &(struct goal){ .kind = GOAL_ROLLOUT }, err) < 0)
		return -1;
	return deploy_find_stage(plan, STAGE_SCALE) ? deploy_pursue(run, &scale, err) : 0;
}
