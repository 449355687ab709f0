/* This module handles the snapshot schedule that a values file defines. */
#ifndef CMD_DEPLOY_SCHEDULE_H
#define CMD_DEPLOY_SCHEDULE_H

#include "run.h"

/*
 * Renders the objects of the snapshot schedule into round->wanted.schedule. If deploy assumes a new cluster (see
 * deploy_assume_new), the function does not read an existing schedule from Kubernetes.
 */
int deploy_render_schedule(const struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/*
 * Renders the schedule like deploy_render_schedule, and adds its changes to round->wanted. If may_send is true, also
 * tests the schedule's objects with a server-side dry run.
 */
int deploy_plan_schedule(struct deploy_run *run, struct deploy_round *round, bool may_send, struct err *err)
	__attribute__((warn_unused_result));

#endif
