/* This module prints the last lines of a deploy, which show how clients can connect to the cluster. */
#ifndef CMD_DEPLOY_CLIENTS_H
#define CMD_DEPLOY_CLIENTS_H

#include "run.h"

/* Prints the address, the CA, the token and the next commands on context->output. */
void deploy_print_addresses(const struct deploy_run *run, const struct deploy_round *round);

/* Prints a warning if the servers accept requests without an ACL token. */
void deploy_warn_access(const struct deploy_run *run, enum manifest_acls acls);

#endif
