/*
 * cmd/common/examine.h - computes a verdict and collects evidence for it. `health` and `report` use this module, as do
 * other commands after a failure.
 */
#ifndef CMD_COMMON_EXAMINE_H
#define CMD_COMMON_EXAMINE_H

#include "cmd/cmd.h"
#include "consul/health/assess.h"
#include "consul/observe/cluster.h"

/*
 * Assesses `state`. If the assessment finds a problem, or the clients need further checks, collects more evidence from
 * the cluster and assesses the state again. `state` must have been observed with OBSERVE_FOR_HEALTH. Fails only if
 * interrupted. The caller releases *ret_assessment even after a failure.
 */
int examine(struct consul_cluster *cluster, struct cluster_state *state, struct assessment *ret_assessment, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Prints the current verdict and findings on context->messages, after a wait for the servers has ended with `failure`.
 * This takes several seconds. Returns false and prints nothing if `failure` is neither ERR_TIMEOUT nor ERR_FAILED, or
 * if the cluster cannot be read.
 */
bool examine_after_failure(const struct cmd_context *context, struct consul_cluster *cluster, const struct err *failure);

#endif
