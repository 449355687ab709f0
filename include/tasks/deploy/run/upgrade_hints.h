/* tasks/deploy/run/upgrade_hints.h - tells the user how to reach another Consul version. Sends no requests. */
#ifndef TASKS_DEPLOY_RUN_UPGRADE_HINTS_H
#define TASKS_DEPLOY_RUN_UPGRADE_HINTS_H

#include "tasks/deploy/run/run.h"

/*
 * Returns lines of advice for reaching upgrade->image: the command for the next step and the command that runs all
 * steps. If there is no upgrade path, returns upgrade->advice and the command with --force instead. The caller frees
 * the result.
 */
char *deploy_next_versions(const struct deploy_run *run, const struct upgrade *upgrade)
	__attribute__((warn_unused_result));

/* Adds a hint to err with the commands that the user can run after the upgrade was refused. Returns -1. */
int deploy_hint_versions(const struct deploy_run *run, const struct upgrade *upgrade, struct err *err);

/* Prints a warning if the upgrade would be refused. `deploy -o` calls this function instead of failing. */
void deploy_warn_of_image(const struct deploy_run *run, const struct upgrade *upgrade);

/* Prints the remaining versions of the upgrade if --via-versions is set. */
void deploy_print_upgrade_path(const struct deploy_run *run, const struct upgrade *upgrade);

#endif
