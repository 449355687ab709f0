/* What a run prints and saves for another version of Consul. */
#ifndef CMD_DEPLOY_UPGRADE_H
#define CMD_DEPLOY_UPGRADE_H

#include "run.h"

/* Adds the commands that lead to the refused image. Returns -1. */
int deploy_hint_versions(const struct deploy_run *run, const struct upgrade *upgrade, struct err *err);

/* For runs that only show the change: prints the refusal of the image, if there is one, as a warning. */
void deploy_warn_of_image(const struct deploy_run *run, const struct upgrade *upgrade);

/* With --via-versions, prints the versions to come. */
void deploy_print_upgrade_path(const struct deploy_run *run, const struct upgrade *upgrade);

/* Saves a snapshot to the file of --snapshot, or else to a file in the working directory. */
int deploy_save_snapshot(struct deploy_run *run, const char *set_name, const struct upgrade *upgrade, struct err *err)
	__attribute__((warn_unused_result));

#endif
