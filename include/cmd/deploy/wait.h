/*
 * cmd/deploy/wait.h - the second half of `deploy`: wait until all servers are voting, then show their health.
 */
#ifndef CMD_DEPLOY_WAIT_H
#define CMD_DEPLOY_WAIT_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "consul/health/finding.h"
#include "cmd/common/connect.h"
#include "util/err.h"

struct deploy_wait_options {
	int64_t deadline_ms; /* progress of the servers moves it ahead, by the cluster's idle_ms */
	bool acls;           /* set up ACLs when there is a leader (consul/security/acl.h) */
	bool reset_acls;     /* reset their bootstrap if its token was lost */
	bool exists;         /* the cluster existed before: ACLs that cannot be set up are a warning */
	enum finding_id omitted; /* as in struct health_screen_options */
};

/*
 * Waits until all servers of the StatefulSet are updated and voting, with progress on context->messages, and prints their
 * health to context->output; its verdict gives *ret_exit_code. ERR_TIMEOUT at deadline_ms with what is missing; ERR_FAILED
 * earlier if waiting will not help; ERR_INTERRUPTED.
 *
 * Meanwhile it pursues GOAL_UNBLOCK (consul/plan/plan.h), or prints the command if it may not delete pods.
 */
int deploy_wait(const struct cmd_context *context, struct consul_cluster *cluster,
		const struct deploy_wait_options *options, int *ret_exit_code, struct err *err)
	__attribute__((warn_unused_result));

#endif
