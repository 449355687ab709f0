/* result.h - prints the last lines of a deploy, such as how clients can connect to the cluster. */
#ifndef CMD_DEPLOY_RESULT_H
#define CMD_DEPLOY_RESULT_H

#include "screen.h"

/* These functions follow deploy_execute and deploy_secrets_only. They fail only when interrupted. */
int deploy_print_result(struct deploy_screen *screen, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));
int deploy_print_secrets_result(const struct deploy_screen *screen, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/* Prints the commands with which the user can wait for the servers after --wait=false. */
void deploy_print_wait_commands(const struct deploy_screen *screen);

/* Prints the last line of a successful --preflight. */
void deploy_print_no_problem(const struct deploy_screen *screen);

/* Prints a warning if the servers accept requests without an ACL token. */
void deploy_warn_access(const struct deploy_screen *screen, enum manifest_acls acls);

#endif
