/* cmd/common/await_servers.h - shows the progress and the result of tasks/deploy/wait.h. */
#ifndef CMD_COMMON_AWAIT_SERVERS_H
#define CMD_COMMON_AWAIT_SERVERS_H

#include "cmd/cmd.h"
#include "tasks/deploy/wait.h"

/* Runs deploy_wait. Then prints the cluster's health, and sets *ret_exit_code according to the verdict. */
int await_servers(const struct cmd_context *context, struct consul_cluster *cluster,
		  const struct deploy_wait_options *options, int *ret_exit_code, struct err *err)
	__attribute__((warn_unused_result));

#endif
