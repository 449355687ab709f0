/* volumes.h - changes the size or the StorageClass of the servers' volumes. */
#ifndef TASKS_DEPLOY_STAGES_VOLUMES_H
#define TASKS_DEPLOY_STAGES_VOLUMES_H

#include "tasks/deploy/run/run.h"

/* Performs STAGE_EXPAND, which requests the new size. */
int deploy_expand_volumes(const struct deploy_run *run, const struct deploy_observed *observed, struct err *err)
	__attribute__((warn_unused_result));

/* Performs STAGE_DELETE_SET, which keeps the pods and the PVCs. */
int deploy_delete_set(struct deploy_run *run, const struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));

/* Performs STAGE_VOLUMES: waits for the expansions, replaces the other volumes, and checks the result. */
int deploy_finish_volumes(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
