/*
 * agents.h - implements `restart --agents`, which shows the plan, asks for confirmation, and restarts the client agents
 * while it holds the Lease.
 */
#ifndef CMD_RESTART_AGENTS_H
#define CMD_RESTART_AGENTS_H

#include "cmd/common/change.h"

struct restart_options {
	const char *older_than;
	bool agents;
	bool yes;
	bool skip_preflight;
	bool force;
	enum change_dry_run dry_run;
};

/*
 * Restarts the client agents. context->options must be a struct restart_options. Operands select nodes or agent pods.
 */
int restart_agents(const struct cmd_context *context, struct err *err) __attribute__((warn_unused_result));

#endif
