/* This module prints the warnings and runs the preflight checks before a deploy makes its first change. */
#ifndef CMD_DEPLOY_CHECK_H
#define CMD_DEPLOY_CHECK_H

#include "consul/preflight/preflight.h"
#include "run.h"

/*
 * deploy_print_warnings prints the warnings of the round, and then calls deploy_print_losses. deploy_print_losses lists
 * the user settings that the deploy would remove or overwrite. Each warning is printed once per run. The whole list of
 * losses is printed whenever it contains a new entry.
 */
void deploy_print_warnings(struct deploy_run *run, const struct deploy_round *round);
void deploy_print_losses(struct deploy_run *run, const struct strv *losses);

/*
 * Prints the warnings, and runs the checks for all stages. The function can succeed even if the plan contains a
 * refusal, so the caller must report that refusal.
 */
int deploy_review(struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/*
 * Runs the checks in consul/preflight/preflight.h, unless --skip-preflight is set. If the checks find problems, prints
 * them and fails with ERR_REFUSED. With --preflight, prints all results. Without --preflight, the function succeeds if
 * a refused upgrade is the only problem, and the caller must report that refusal. The function completes `request` with
 * the run's namespace and cluster name, and with the details from `upgrade`.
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
