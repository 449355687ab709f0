/*
 * tasks/deploy/stages/new_ca.h - updates the clients after an external issuer has changed or renewed the servers' CA.
 */
#ifndef TASKS_DEPLOY_STAGES_NEW_CA_H
#define TASKS_DEPLOY_STAGES_NEW_CA_H

#include "tasks/deploy/run/run.h"

/*
 * If applying `objects` would change the CA in the ConfigMap NAME-ca, copies the new CA to the Secrets created by
 * `client`, and to the running agents created by `client agent`. Call this function before the objects are applied. If
 * the run is interrupted, the ConfigMap then still has the old CA, so the next run detects the change again.
 */
int deploy_distribute_ca(struct deploy_run *run, const struct deploy_objects *objects, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Lists the steps that the user must still take if this run has distributed a CA that has a new key or replaces an
 * expired CA. Fails only when interrupted.
 */
int deploy_find_ca_steps(const struct deploy_run *run, struct strv *steps, struct err *err)
	__attribute__((warn_unused_result));

#endif
