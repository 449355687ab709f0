/*
 * cmd/deploy/wait.h - implements the second half of `deploy`, which waits until all servers are voters and then prints
 * their health.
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
	int64_t deadline_ms; /* Extended to now + cluster->idle_ms whenever the servers make progress. */
	bool acls;           /* Set up ACLs once there is a leader (consul/security/acl.h). */
	bool reset_acls;     /* Reset the ACL bootstrap if the bootstrap token was lost. */
	/*
	 * The StatefulSet already existed. If the servers are ready and reset_acls is false, a failed ACL setup then
	 * only causes a warning.
	 */
	bool exists;
	enum finding_id omitted; /* A finding to omit from the health report, because deploy reports it separately. */
};

/*
 * Waits until all servers of the StatefulSet are updated and are voters, and shows the progress on context->messages.
 * Then prints the cluster's health to context->output, and sets *ret_exit_code according to the verdict. Fails with
 * ERR_TIMEOUT and the outstanding conditions at deadline_ms, with ERR_FAILED earlier if waiting cannot help, or with
 * ERR_INTERRUPTED.
 *
 * While it waits, the function deletes outdated pods that block the update (GOAL_UNBLOCK in consul/plan/plan.h). If the
 * user lacks permission to delete pods, it prints the command instead.
 */
int deploy_wait(const struct cmd_context *context, struct consul_cluster *cluster,
		const struct deploy_wait_options *options, int *ret_exit_code, struct err *err)
	__attribute__((warn_unused_result));

#endif
