/* The operations of consul/deploy/execute.h that read the cluster. */
#ifndef CMD_DEPLOY_OBSERVE_H
#define CMD_DEPLOY_OBSERVE_H

#include "run.h"

/* Returns operations that suffice for deploy_prepare. They borrow run. */
struct deploy_ops deploy_reading_ops(struct deploy_run *run);

/* Makes round the wanted cluster without a plan. If is_new, whatever exists is ignored, and no cluster is needed. */
int deploy_read_wanted(struct deploy_run *run, bool is_new, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
