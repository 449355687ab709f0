/* tasks/deploy/values.h - reads the values of a cluster as a file for --values, for `deploy --show-values`. */
#ifndef TASKS_DEPLOY_VALUES_H
#define TASKS_DEPLOY_VALUES_H

#include "tasks/deploy/run/run.h"

/*
 * Returns the stored values and the declared clients. If with_options is true, also includes the keys that have an
 * option, and the snapshot schedule. The caller owns *ret_file. Blocks.
 */
int deploy_read_values(struct deploy_run *run, bool with_options, cJSON **ret_file, struct err *err)
	__attribute__((warn_unused_result));

#endif
