/* Waits for the servers of a run, and sets up their ACLs. */
#ifndef CMD_DEPLOY_SERVERS_H
#define CMD_DEPLOY_SERVERS_H

#include "cmd/deploy/wait.h"
#include "run.h"

/*
 * Waits until the servers of run->sets vote, shows their health, and sets run->exit_code. With options.acls, sets up the ACLs.
 * If has_next, fails without a quorum.
 */
int deploy_await_servers(struct deploy_run *run, struct deploy_wait_options options, bool has_next, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the options for the built-in objects, whose servers have this ACL mode. */
struct deploy_wait_options deploy_wait_options_for(const struct deploy_round *round, enum manifest_acls acls);

/* For --wait=false: prints the commands that wait. */
void deploy_print_wait_commands(const struct deploy_run *run);

/* Creates the servers' tokens if Consul does not know them. Blocks for a minute at most. */
int deploy_create_tokens(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
