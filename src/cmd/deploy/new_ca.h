/* What `deploy` does for the clients when another issuer has changed or renewed the servers' CA. */
#ifndef CMD_DEPLOY_NEW_CA_H
#define CMD_DEPLOY_NEW_CA_H

#include "run.h"

/*
 * If objects change the CA in the ConfigMap NAME-ca, gives that CA to the Secrets of `client` and to the running agents of
 * `client agent`. Call this before the objects are applied, so that an interrupted run finds the change again.
 */
int deploy_distribute_ca(struct deploy_run *run, const struct deploy_objects *objects, struct err *err)
	__attribute__((warn_unused_result));

/* If the run has distributed a CA with a new key, prints what the user must still do. Fails only when interrupted. */
int deploy_print_ca_steps(const struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
