/*
 * tasks/deploy/stages/servers.h - scales the servers, waits for them, and sets up their ACLs (STAGE_SCALE, STAGE_WAIT
 * and the stages for tokens).
 */
#ifndef TASKS_DEPLOY_STAGES_SERVERS_H
#define TASKS_DEPLOY_STAGES_SERVERS_H

#include "tasks/deploy/run/run.h"

/* Changes the servers until they reach the goal, without asking again. A dry run only shows the steps. */
int deploy_pursue(struct deploy_run *run, const struct goal *goal, struct err *err) __attribute__((warn_unused_result));

int deploy_scale(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Waits until the servers of run->sets are voters, reports their health, and sets run->verdict. If options.acls is
 * true, also sets up the ACLs. Pass has_next if another step follows. The function then fails if a cluster has no
 * quorum, so that the next step does not start.
 */
int deploy_await_servers(struct deploy_run *run, struct deploy_wait_options options, bool has_next, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns the wait options for a cluster whose objects the plugin generates (no -f). `acls` is the ACL mode of its
 * servers.
 */
struct deploy_wait_options deploy_wait_options_for(const struct deploy_round *round, enum manifest_acls acls);

/* Calls deploy_await_servers for a stage. The final wait releases the Lease first, and also waits for the agents. */
int deploy_await_stage(struct deploy_run *run, const struct deploy_round *round, const struct deploy_stage *stage,
		       struct err *err) __attribute__((warn_unused_result));

/* Adds the key MANIFEST_AGENT_FILE_1_11 to an ACL Secret that an earlier release created. */
int deploy_add_token_file(const struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* Creates the servers' ACL tokens if they do not exist in Consul. Retries for up to a minute. */
int deploy_create_tokens(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/*
 * Works like deploy_create_tokens, but fails only if it is interrupted, because the deploy may be repairing a server.
 */
int deploy_create_missing_tokens(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
