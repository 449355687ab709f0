/* cmd/common/examine.h - prints the result of tasks/report/examine.h after a failure. */
#ifndef CMD_COMMON_EXAMINE_H
#define CMD_COMMON_EXAMINE_H

#include "cmd/cmd.h"
#include "tasks/report/examine.h"

/*
 * Prints the current verdict and findings on context->messages, after a wait for the servers has ended with `failure`.
 * This takes several seconds. Returns false and prints nothing if `failure` is neither ERR_TIMEOUT nor ERR_FAILED, or
 * if the cluster cannot be read.
 */
bool examine_after_failure(const struct cmd_context *context, struct consul_cluster *cluster,
			   const struct err *failure);

#endif
