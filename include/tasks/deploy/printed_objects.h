/* tasks/deploy/printed_objects.h - selects the objects that `deploy -o` prints for another tool to apply. */
#ifndef TASKS_DEPLOY_PRINTED_OBJECTS_H
#define TASKS_DEPLOY_PRINTED_OBJECTS_H

#include "tasks/deploy/run/run.h"

/*
 * Plans the deploy, and returns the objects of the first stage that applies any. Without a connection, these are the
 * objects of a new cluster. *ret_objects points into `round`, which the caller releases even after a failure. Blocks.
 */
int deploy_select_objects(struct deploy_run *run, struct deploy_round *round, struct deploy_objects **ret_objects,
			  struct err *err) __attribute__((warn_unused_result));

/*
 * Removes all objects except those that --secrets selects. --secrets=only selects the objects that must stay out of
 * Git: Secrets, PVCs and objects that hold the CA certificate. --secrets=none selects all other objects.
 */
void deploy_keep_part(struct deploy_objects *objects, enum deploy_secrets_part part);

#endif
