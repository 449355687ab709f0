/*
 * consul/plan/request.h - asks whether a command would refuse, before the plugin recommends it. Pure.
 *
 * The planner is asked for its first step in the observed state. The command can still refuse because of something that
 * only it reads, such as the result of its preflight checks.
 */
#ifndef CONSUL_PLAN_REQUEST_H
#define CONSUL_PLAN_REQUEST_H

#include "consul/health/finding.h"
#include "consul/model/cluster_state.h"
#include "util/err.h"

/*
 * Fails with ERR_REFUSED if the command would refuse, or with ERR_UNAVAILABLE if that may be temporary or if it would
 * only wait. The hint says what must come first, and may be NULL. `advice` must be `scale`, `reap`, `restart`, `replace`,
 * or a `deploy` that restarts the servers. tasks/advice/advice.h covers the other commands.
 */
int request_check_goal(const struct cluster_state *state, const struct advice *advice, struct err *err)
	__attribute__((warn_unused_result));

#endif
