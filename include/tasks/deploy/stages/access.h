/* tasks/deploy/stages/access.h - plans and applies the clients that the values file declares (STAGE_ACCESS). */
#ifndef TASKS_DEPLOY_STAGES_ACCESS_H
#define TASKS_DEPLOY_STAGES_ACCESS_H

#include "tasks/deploy/run/run.h"

/* Fills round->wanted.access, unless the run is an upgrade, a rollback or a render. */
int deploy_plan_access(struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Plans again, and applies the plan. The user is asked about each risk that the plan in `round` did not have. With
 * --dry-run, only prints the plan.
 */
int deploy_apply_access(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
