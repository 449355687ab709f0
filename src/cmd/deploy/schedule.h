/* The snapshot schedule of a values file. */
#ifndef CMD_DEPLOY_SCHEDULE_H
#define CMD_DEPLOY_SCHEDULE_H

#include "run.h"

/* Fills round->wanted.schedule. For a cluster that is assumed to be new, no schedule is read. */
int deploy_render_schedule(const struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/* Also adds the schedule's changes to round->wanted, and lets the API server test its objects if may_send. */
int deploy_plan_schedule(struct deploy_run *run, struct deploy_round *round, bool may_send, struct err *err)
	__attribute__((warn_unused_result));

#endif
