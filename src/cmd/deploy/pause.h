/* This module tells the user how to update the clients that a change of TLS or ACLs cuts off. */
#ifndef CMD_DEPLOY_PAUSE_H
#define CMD_DEPLOY_PAUSE_H

#include "run.h"

/* Implements mark_pause of struct deploy_ops. context is the run. */
int deploy_mark_pause(void *context, const char *value, struct err *err) __attribute__((warn_unused_result));

/* Prints the steps of run->client_steps as messages, below the heading. Prints nothing if there are no steps. */
void deploy_print_client_steps(const struct deploy_run *run, const char *heading);

/* Prints why the run has stopped before the round's first stage, and how to continue. */
void deploy_print_pause(const struct deploy_run *run, const struct deploy_round *round);

#endif
