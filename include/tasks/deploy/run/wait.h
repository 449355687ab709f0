/* tasks/deploy/run/wait.h - waits until all servers are voters. The function blocks. */
#ifndef TASKS_DEPLOY_RUN_WAIT_H
#define TASKS_DEPLOY_RUN_WAIT_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/observe/cluster.h"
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

/* Displays a wait, between the calls of `begin` and `end`. */
struct deploy_wait_output {
	void (*begin)(void *context, const struct consul_cluster *cluster);
	void (*show)(void *context, const char *block, const char *summary); /* Replaces the displayed progress. */
	void (*log)(void *context, const char *line);
	void (*finished)(void *context, const struct cluster_state *state, const struct assessment *assessment,
			 enum finding_id omitted);
	/* `failure` is the reason why the servers did not become ready, or NULL. */
	void (*end)(void *context, struct consul_cluster *cluster, const struct err *failure);
	void *context;
};

/*
 * Waits until all servers of the StatefulSet are updated and are voters, and passes the last observation to
 * output->finished. Fails with ERR_TIMEOUT and the outstanding conditions at deadline_ms, with ERR_FAILED earlier if
 * waiting cannot help, or with ERR_INTERRUPTED.
 *
 * While it waits, the function deletes outdated pods that block the update (GOAL_UNBLOCK in consul/plan/plan.h). If the
 * user has no permission to delete pods, the function prints the command instead.
 */
int deploy_wait(struct consul_cluster *cluster, const struct deploy_wait_options *options,
		const struct deploy_wait_output *output, enum verdict *ret_verdict, struct err *err)
	__attribute__((warn_unused_result));

#endif
