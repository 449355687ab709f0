/* cmd/common/examine.h - a verdict with its evidence, for `health`, `report`, and commands that give up. */
#ifndef CMD_COMMON_EXAMINE_H
#define CMD_COMMON_EXAMINE_H

#include "cmd/cmd.h"
#include "consul/health/assess.h"
#include "consul/observe/cluster.h"

/*
 * assess; and if something is wrong, cluster_investigate and assess again. state has OBSERVE_FOR_HEALTH. Fails only when
 * interrupted; the caller releases ret_assessment in either case.
 */
int examine(struct consul_cluster *cluster, struct cluster_state *state, struct assessment *ret_assessment, struct err *err)
	__attribute__((warn_unused_result));

/*
 * After a wait for the servers has ended with this error: prints to the messages what `health` finds now. That takes
 * some seconds more. False: it has printed nothing, because the error has another kind, or the cluster cannot be read.
 */
bool examine_after_failure(const struct cmd_context *context, struct consul_cluster *cluster, const struct err *failure);

#endif
