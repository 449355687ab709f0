/* The warnings and the preflight checks before the first write. */
#ifndef CMD_DEPLOY_CHECK_H
#define CMD_DEPLOY_CHECK_H

#include "consul/preflight/preflight.h"
#include "run.h"

/* Prints the warnings of the round, and what it overwrites. Each is printed once. */
void deploy_print_warnings(struct deploy_run *run, const struct deploy_round *round);
void deploy_print_losses(struct deploy_run *run, const struct strv *losses);

/* Prints the warnings, and runs the checks of all stages. Leaves the plan's own refusal to the caller. */
int deploy_review(struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/*
 * Runs the checks of consul/preflight/preflight.h, unless --skip-preflight is given, and prints their problems: ERR_REFUSED.
 * With --preflight, prints all results. Completes request with the run's cluster and with upgrade.
 */
int deploy_preflight(struct deploy_run *run, struct preflight_request request, const struct upgrade *upgrade, struct err *err)
	__attribute__((warn_unused_result));

/* Prints the last line of a successful --preflight. */
void deploy_print_no_problem(const struct deploy_run *run);

/* Completes the error of a round: with the way to a refused version, or with all other problems if there is no plan. Returns -1. */
int deploy_explain_failure(struct deploy_run *run, const struct deploy_round *round, struct err *err);

#endif
