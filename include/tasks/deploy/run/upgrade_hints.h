/*
 * This module handles a deploy that changes the Consul version. It prints the messages about the upgrade, and saves a
 * snapshot of Consul's data.
 */
#ifndef CMD_DEPLOY_UPGRADE_H
#define CMD_DEPLOY_UPGRADE_H

#include "run.h"

/* Adds a hint to err with the commands that the user can run after the upgrade was refused. Returns -1. */
int deploy_hint_versions(const struct deploy_run *run, const struct upgrade *upgrade, struct err *err);

/* Prints a warning if the upgrade would be refused. `deploy -o` calls this function instead of failing. */
void deploy_warn_of_image(const struct deploy_run *run, const struct upgrade *upgrade);

/* Prints the remaining versions of the upgrade if --via-versions is set. */
void deploy_print_upgrade_path(const struct deploy_run *run, const struct upgrade *upgrade);

/* Saves the file of --snapshot or the undo copy, and says how to use it. Fails if `undo` is UNDO_IMPOSSIBLE. */
int deploy_save_snapshot(struct deploy_run *run, const char *set_name, const struct deploy_undo *undo,
			 const struct undo_storage *storage, struct err *err)
	__attribute__((warn_unused_result));

#endif
