/* tasks/advice/advice.h - asks the planners about the commands that an assessment recommends. Pure. */
#ifndef TASKS_ADVICE_ADVICE_H
#define TASKS_ADVICE_ADVICE_H

#include "consul/health/assess.h"

/*
 * Like assess, but recommends no command that its planner refuses. Such a finding gets an obstacle, and the command that
 * must come first or a lookup. Use this function for an assessment whose commands are shown.
 */
void advice_assess(const struct cluster_state *state, struct assessment *ret_assessment);

/*
 * Asks the planner of a command that has a kind before ADVICE_RECOVER. Fails if the command would be refused, as
 * request_check_goal does (consul/plan/request.h).
 */
int request_check(const struct cluster_state *state, const struct advice *advice, struct err *err)
	__attribute__((warn_unused_result));

#endif
