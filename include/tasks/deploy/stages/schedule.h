/* tasks/deploy/stages/schedule.h - writes the snapshot schedule at the end of a deploy (STAGE_SCHEDULE). */
#ifndef TASKS_DEPLOY_STAGES_SCHEDULE_H
#define TASKS_DEPLOY_STAGES_SCHEDULE_H

#include "tasks/deploy/run/run.h"

/*
 * Performs STAGE_SCHEDULE. Afterward, round->wanted.schedule has the schedule's objects, or is empty if there is no
 * schedule. A schedule that could not be created or recreated causes only a warning, unless the values file defines it.
 */
int deploy_apply_schedule(struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Adapts an existing schedule to the servers as the round has observed them. This is for a run that ends without
 * STAGE_SCHEDULE, such as a paused one. A failure causes only a warning, so the function fails only when interrupted.
 */
int deploy_adapt_schedule(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/* Makes Consul accept the token in the Secret NAME-snapshot, unless it already does. */
int deploy_add_snapshot_token(const struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
