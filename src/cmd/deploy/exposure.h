/* The requests and the output of a deploy that exposes the cluster. consul/deploy/exposure.h has the judgments. */
#ifndef CMD_DEPLOY_EXPOSURE_H
#define CMD_DEPLOY_EXPOSURE_H

#include "run.h"

/*
 * Lets the API server test the changes to the Service and the Ingress NAME-ui. Fails if the API server rejects a change, for
 * example because another Service has the node port. Missing permissions are left to the preflight checks.
 */
int deploy_test_exposure(const struct deploy_run *run, const struct deploy_objects *objects, struct err *err)
	__attribute__((warn_unused_result));

/* Prints the addresses outside Kubernetes, if there are any. Adds obstacles and what was not checked to notes. */
void deploy_print_exposure(const struct deploy_run *run, const struct manifest_settings *settings, struct strv *notes);

#endif
