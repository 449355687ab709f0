/* This module waits for the servers during a deploy, and sets up their ACLs. */
#ifndef CMD_DEPLOY_SERVERS_H
#define CMD_DEPLOY_SERVERS_H

#include "cmd/common/await_servers.h"
#include "run.h"

/*
 * Waits until the servers of run->sets are voters, prints their health, and sets run->exit_code. If options.acls is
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

/* Prints the commands with which the user can wait for the servers after --wait=false. */
void deploy_print_wait_commands(const struct deploy_run *run);

/* Creates the servers' ACL tokens if they do not exist in Consul. Retries for up to a minute. */
int deploy_create_tokens(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* Works like deploy_create_tokens, but fails only if it is interrupted, because the deploy may be repairing a server. */
int deploy_create_missing_tokens(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
