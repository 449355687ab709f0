/* tasks/deploy/review.h - checks the whole plan before a deploy makes its first change. The functions block. */
#ifndef TASKS_DEPLOY_REVIEW_H
#define TASKS_DEPLOY_REVIEW_H

#include "tasks/deploy/preflight/preflight.h"
#include "tasks/deploy/run/run.h"

/*
 * Reports the warnings, and runs the checks for all stages. The function can succeed even if the plan contains a
 * refusal, so the caller must report that refusal.
 */
int deploy_review(struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Runs the checks in tasks/deploy/preflight/preflight.h, unless --skip-preflight is set. Before that, adds the run's
 * namespace and cluster name and the details from `upgrade` to `request`. If the checks find problems, prints them and
 * fails with ERR_REFUSED. With --preflight, prints all results.
 *
 * There is one exception without --preflight: if the only problem is that the upgrade is refused, the function
 * succeeds. The caller must then report that refusal.
 */
int deploy_preflight(struct deploy_run *run, struct preflight_request request, const struct upgrade *upgrade,
		     struct err *err) __attribute__((warn_unused_result));

/*
 * Adds details to an error from planning or running a deploy, and returns -1. For a refused upgrade, adds a hint with
 * the supported upgrade path. If a refusal, a missing object or a missing permission prevented planning, the function
 * may run the preflight checks, so that the user sees all other problems as well.
 */
int deploy_explain_failure(struct deploy_run *run, const struct deploy_round *round, struct err *err);

#endif
