/* cmd/common/await_servers.h - shows the progress and the result of tasks/deploy/run/wait.h. */
#ifndef CMD_COMMON_AWAIT_SERVERS_H
#define CMD_COMMON_AWAIT_SERVERS_H

#include "cmd/cmd.h"
#include "tasks/deploy/run/wait.h"

struct await_display {
	const struct cmd_context *context;
	struct term_live live;
};

/* Returns the output for deploy_wait, which borrows the display. Only display->context must be set. */
struct deploy_wait_output await_output(struct await_display *display);

/* Runs deploy_wait. Then prints the cluster's health, and sets *ret_exit_code according to the verdict. */
int await_servers(const struct cmd_context *context, struct consul_cluster *cluster,
		  const struct deploy_wait_options *options, int *ret_exit_code, struct err *err)
	__attribute__((warn_unused_result));

#endif
