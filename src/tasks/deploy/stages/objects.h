/*
 * These functions implement the operations in struct deploy_ops (tasks/deploy/execute.h) that replace, add and remove
 * servers. Their context argument is the struct deploy_run.
 */
#ifndef CMD_DEPLOY_ROLLOUT_H
#define CMD_DEPLOY_ROLLOUT_H

#include "run.h"

int deploy_apply_stage(void *context, struct deploy_objects *objects, bool begins_rollout, struct err *err)
	__attribute__((warn_unused_result));
int deploy_apply_set(void *context, struct deploy_objects *objects, struct err *err) __attribute__((warn_unused_result));
int deploy_replace_pods(void *context, const struct deploy_round *round, struct deploy_stage *stage, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Changes the cluster until it reaches the goal, by calling change_run (cmd/common/change.h). Does not ask for
 * confirmation. With --dry-run, only prints the steps.
 */
int deploy_pursue(void *context, const struct goal *goal, struct err *err) __attribute__((warn_unused_result));

#endif
