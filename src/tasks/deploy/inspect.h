/* This module implements the operations in struct deploy_ops (tasks/deploy/execute.h) that read the cluster. */
#ifndef CMD_DEPLOY_OBSERVE_H
#define CMD_DEPLOY_OBSERVE_H

#include "run.h"

/* Returns the operations that deploy_prepare needs. The result borrows run. */
struct deploy_ops deploy_reading_ops(struct deploy_run *run);

/*
 * Clears `round`, and fills it with the existing cluster and the objects that the user wants. Does not compute a plan.
 * If `is_new` is true, existing objects are ignored, and no connection to a cluster is needed.
 */
int deploy_read_wanted(struct deploy_run *run, bool is_new, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
