/*
 * agents.h - implements `restart --agents`, which shows the plan, asks for confirmation, and restarts the client agents
 * while it holds the Lease.
 */
#ifndef CMD_RESTART_AGENTS_H
#define CMD_RESTART_AGENTS_H

#include "cmd/common/connect.h"

struct restart_agents_request {
	const char *older_than; /* The value of --older-than, or NULL. */
	bool yes;
	bool dry_run;
	bool skip_preflight;
};

/* Restarts the client agents. The operands in `context`, if any, select nodes or agent pods. */
int restart_agents(const struct cmd_context *context, const struct restart_agents_request *request, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Fails with a hint to use --agents if an operand is not a server, but is the name of a client agent's pod, node or
 * workload.
 */
int restart_check_not_agents(const struct cmd_context *context, struct consul_cluster *cluster,
			     const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

#endif
