/*
 * tasks/deploy/prepare.h - reads the cluster, computes the wanted objects, and plans the stages. The functions block,
 * and change nothing. They replace the contents of `round`, which the caller releases even after a failure.
 */
#ifndef TASKS_DEPLOY_PREPARE_H
#define TASKS_DEPLOY_PREPARE_H

#include "tasks/deploy/run/run.h"

/*
 * Observes the cluster and computes a plan. If is_patient is true and the plan is refused for a reason that may be
 * temporary, tries again for up to RECONCILE_GRACE_MS.
 */
int deploy_prepare(struct deploy_run *run, bool is_patient, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Fills `round` with the existing cluster and the objects that the user wants. Does not compute a plan. If `is_new` is
 * true, existing objects are ignored, and no connection to a cluster is needed.
 */
int deploy_read_wanted(struct deploy_run *run, bool is_new, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
