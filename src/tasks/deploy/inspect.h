/* inspect.h - implements the effect `inspect` (tasks/deploy/run/effects.h) for a real cluster. */
#ifndef TASKS_DEPLOY_INSPECT_H
#define TASKS_DEPLOY_INSPECT_H

#include "tasks/deploy/run/run.h"

/*
 * Completes the observation in `round`. Reads the services that are registered on the servers, and looks for problems
 * that would keep a new pod from starting. If volumes will be replaced, also checks whether new volumes can be
 * provisioned.
 */
int deploy_inspect(const struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
