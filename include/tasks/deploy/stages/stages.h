/*
 * tasks/deploy/stages/stages.h - runs one stage of an approved plan. tasks/deploy/plan/plan.h lists the stages, with
 * the reasons for their order. The other files of this folder implement them. The functions block.
 */
#ifndef TASKS_DEPLOY_STAGES_STAGES_H
#define TASKS_DEPLOY_STAGES_STAGES_H

#include "tasks/deploy/run/run.h"

/* Records the stage in run->history, announces it, and performs it. `stage` is an element of round->plan. */
int deploy_run_stage(struct deploy_run *run, struct deploy_round *round, struct deploy_stage *stage, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Records the pause before the round's first stage. Sets *ret_stops unless the pause belongs to an interrupted run, so
 * that this run has its own work left.
 */
int deploy_pause(struct deploy_run *run, const struct deploy_round *round, bool *ret_stops, struct err *err)
	__attribute__((warn_unused_result));

#endif
