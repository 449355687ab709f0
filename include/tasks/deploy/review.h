/* This module prints the warnings and runs the preflight checks before a deploy makes its first change. */
#ifndef CMD_DEPLOY_CHECK_H
#define CMD_DEPLOY_CHECK_H

#include "tasks/deploy/preflight/preflight.h"
#include "run.h"

/*
 * deploy_print_warnings prints the warnings in `round`, and then calls deploy_print_losses. Each warning is printed
 * only once per run.
 *
 * deploy_print_losses lists the user's settings that the deploy would remove or overwrite. It prints the whole list
 * again whenever the list contains an entry that has not been printed before.
 */
void deploy_print_warnings(struct deploy_run *run, const struct deploy_round *round);
void deploy_print_losses(struct deploy_run *run, const struct strv *losses);

/*
 * Prints the warnings, and runs the checks for all stages. The function can succeed even if the plan contains a
 * refusal, so the caller must report that refusal.
 */
int deploy_review(struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/*
 * Runs the checks in tasks/deploy/preflight/preflight.h, unless --skip-preflight is set. Before that, adds the run's
 * namespace and cluster name and the details from `upgrade` to `request`. If the checks find problems, prints them and
 * fails with ERR_REFUSED. With --preflight, prints all results.
 *
 * There is one exception without --preflight: if the only problem is that the upgrade is refused, the function
 * succeeds. The caller must then report that refusal.
 */
int deploy_preflight(struct deploy_run *run, struct preflight_request request, const struct upgrade *upgrade, struct err *err)
	__attribute__((warn_unused_result));

/* Prints the last line of a successful --preflight. */
void deploy_print_no_problem(const struct deploy_run *run);

/*
 * Adds details to an error from planning or running a deploy, and returns -1. For a refused upgrade, adds a hint with
 * the supported upgrade path. If a refusal, a missing object or a missing permission prevented planning, the function
 * may run the preflight checks, so that the user sees all other problems as well.
 */
int deploy_explain_failure(struct deploy_run *run, const struct deploy_round *round, struct err *err);

#endif
