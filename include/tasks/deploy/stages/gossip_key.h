/*
 * tasks/deploy/stages/gossip_key.h - replaces a gossip key that anyone could read before the default ACL policy became
 * "deny" (STAGE_GOSSIP_KEY).
 */
#ifndef TASKS_DEPLOY_STAGES_GOSSIP_KEY_H
#define TASKS_DEPLOY_STAGES_GOSSIP_KEY_H

#include "tasks/deploy/run/run.h"

/*
 * Takes the Lease, and rotates the key. If the rotation is refused or fails, prints a warning with the command to run,
 * because the servers are deployed and `health` keeps reporting the key. Fails only after an interruption.
 */
int deploy_replace_gossip_key(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* Records on the StatefulSet that the key must be replaced. This is for servers whose policy another tool changes. */
int deploy_mark_gossip_key(const struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* Prints the command that replaces the key after another tool has applied the policy. */
void deploy_advise_gossip_key(const struct deploy_run *run);

#endif
