/*
 * tasks/report/examine.h - computes a verdict and collects evidence for it. `health` and `report` use this module, as
 * do other commands after a failure.
 */
#ifndef TASKS_REPORT_EXAMINE_H
#define TASKS_REPORT_EXAMINE_H

#include "consul/health/assess.h"
#include "consul/observe/cluster.h"

/*
 * Assesses `state`. If the assessment finds a problem, or the clients need further checks, collects more evidence from
 * the cluster and assesses the state again. `state` must have been observed with OBSERVE_FOR_HEALTH. Fails only if
 * interrupted. The caller releases *ret_assessment even after a failure.
 */
int examine(struct consul_cluster *cluster, struct cluster_state *state, struct assessment *ret_assessment,
	    struct err *err)
	__attribute__((warn_unused_result));

#endif
