/* tasks/deploy/stages/schedule_plan.h - plans the snapshot schedule of a deploy. schedule.h writes it. */
#ifndef TASKS_DEPLOY_STAGES_SCHEDULE_PLAN_H
#define TASKS_DEPLOY_STAGES_SCHEDULE_PLAN_H

#include "tasks/deploy/run/run.h"

/*
 * Renders the objects of the snapshot schedule into round->wanted.schedule. If deploy assumes a new cluster (see
 * deploy_assume_new), the function does not read an existing schedule from Kubernetes.
 */
int deploy_render_schedule(const struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the settings that the jobs need for the wanted servers. The result borrows from the round. */
struct schedule_settings deploy_wanted_servers(const struct deploy_round *round);

/* Builds the objects of a schedule that no values file defines. They keep the current settings and manual edits. */
int deploy_render_implied_schedule(const struct deploy_run *run, struct schedule_settings servers,
				   struct apply_list *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Tests those objects without changing anything, and fails if they cannot be applied or their jobs could not run. Sets
 * each object's `change`.
 */
int deploy_test_implied_schedule(struct deploy_run *run, const struct deploy_existing *existing,
				 struct apply_list *objects, struct err *err) __attribute__((warn_unused_result));

/* Prints that the action could not be performed for this reason, and what to do. Prints it only once in a run. */
void deploy_warn_of_schedule(struct deploy_run *run, enum schedule_action action, const struct err *reason);

/*
 * Renders the schedule like deploy_render_schedule, and adds its changes to round->wanted. If may_send is true, also
 * tests the schedule's objects with a server-side dry run.
 */
int deploy_plan_schedule(struct deploy_run *run, struct deploy_round *round, bool may_send, struct err *err)
	__attribute__((warn_unused_result));

#endif
