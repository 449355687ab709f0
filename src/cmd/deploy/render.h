/* This module prints the objects for -o. */
#ifndef CMD_DEPLOY_RENDER_H
#define CMD_DEPLOY_RENDER_H

#include "run.h"

/* Prints the objects in the format of -o. With --dry-run=server, the API server tests them first. */
int deploy_print_objects(struct deploy_run *run, struct deploy_objects *objects, struct err *err) __attribute__((warn_unused_result));

/*
 * Removes all objects except those that --secrets selects. --secrets=only selects the objects that must stay out of
 * Git: Secrets, PVCs and objects that hold the CA certificate. --secrets=none selects all other objects.
 */
void deploy_keep_part(struct deploy_objects *objects, enum deploy_secrets_part part);

#endif
