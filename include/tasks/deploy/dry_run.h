/* tasks/deploy/dry_run.h - tries a reviewed plan for --dry-run. The functions block, and change nothing. */
#ifndef TASKS_DEPLOY_DRY_RUN_H
#define TASKS_DEPLOY_DRY_RUN_H

#include "tasks/deploy/run/run.h"

/* Reports what applying the final objects would change. With --dry-run=server, the API server tests them. */
int deploy_try_objects(struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/* Reports the steps of the rollout and of the scaling, as far as they can be predicted. */
int deploy_try_steps(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
