/* tasks/deploy/stages/snapshot.h - saves the data before the servers change (STAGE_SNAPSHOT). */
#ifndef TASKS_DEPLOY_STAGES_SNAPSHOT_H
#define TASKS_DEPLOY_STAGES_SNAPSHOT_H

#include "tasks/deploy/run/run.h"

/* Saves the file of --snapshot or the undo copy, and says how to use it. Fails if `undo` is UNDO_IMPOSSIBLE. */
int deploy_save_snapshot(struct deploy_run *run, const char *set_name, const struct deploy_undo *undo,
			 const struct undo_storage *storage, struct err *err) __attribute__((warn_unused_result));

#endif
