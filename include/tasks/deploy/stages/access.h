/* access.h - shows and applies the clients that the values file declares (tasks/clients/declared.h). */
#ifndef CMD_DEPLOY_ACCESS_H
#define CMD_DEPLOY_ACCESS_H

#include "run.h"

/* Fills round->wanted.access, unless the run is an upgrade, a rollback or a render. */
int deploy_plan_access(struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Plans again, and applies the plan. The user is asked about each risk that the plan in `round` did not have. With
 * --dry-run, only prints the plan.
 */
int deploy_apply_access(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#define DEPLOY_ACCESS_TITLE "Access:"

/* Prints the lines of a plan as messages, unless the run has already printed exactly these lines. */
void deploy_print_access(struct deploy_run *run, const struct strv *lines);

/* Prints what the user must do after deploy_apply_access. */
void deploy_print_access_steps(const struct deploy_run *run);

#endif
