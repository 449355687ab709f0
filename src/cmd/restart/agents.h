/* agents.h - `restart --agents`: shows the plan, asks for confirmation, and restarts the client agents under the Lease. */
#ifndef CMD_RESTART_AGENTS_H
#define CMD_RESTART_AGENTS_H

#include "cmd/common/connect.h"

struct restart_agents_request {
	const char *older_than; /* the option's text, or NULL */
	bool yes;
	bool dry_run;
	bool skip_preflight;
};

/* The operands of context choose nodes or agent pods. */
int restart_agents(const struct cmd_context *context, const struct restart_agents_request *request, struct err *err)
	__attribute__((warn_unused_result));

/* Fails with a hint to use --agents if an operand is not a server, but names client agents or their node. */
int restart_check_not_agents(const struct cmd_context *context, struct consul_cluster *cluster,
			     const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

#endif
