/*
 * tasks/deploy/execute.h - runs a deploy. The function blocks.
 *
 *   read ──> want ──> plan ──> review ──> approve ──> run the first stage
 *    ^                                                   │
 *    └────────────── until only final stages remain ─────┘
 *
 * tasks/deploy/prepare.h reads, wants and plans, and tasks/deploy/review.h checks the plan until the first change.
 * consul/run/approval.h asks the user and takes the Lease, and tasks/deploy/stages/stages.h runs a stage.
 */
#ifndef TASKS_DEPLOY_EXECUTE_H
#define TASKS_DEPLOY_EXECUTE_H

#include "tasks/deploy/run/run.h"

/*
 * Runs all stages. No stage starts until the whole plan has passed its checks and is approved. ret_last receives the
 * last round. If the first stage of that round has `pauses` set, the function has succeeded without running it. The
 * caller releases ret_last even after a failure.
 */
int deploy_execute(struct deploy_run *run, struct deploy_round *ret_last, struct err *err)
	__attribute__((warn_unused_result));

#endif
