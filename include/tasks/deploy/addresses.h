/*
 * This module sends the requests and prints the output for a deploy that makes the cluster reachable from outside
 * Kubernetes. The logic is in tasks/deploy/want/exposure.h.
 */
#ifndef CMD_DEPLOY_EXPOSURE_H
#define CMD_DEPLOY_EXPOSURE_H

#include "run.h"

/*
 * Tests the changes to the Service and the Ingress NAME-ui with a server-side dry run. Fails if the API server rejects
 * a change, for example because another Service uses the node port. Missing permissions are ignored, because the
 * preflight checks report them.
 */
int deploy_test_exposure(const struct deploy_run *run, const struct deploy_objects *objects, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Prints the addresses at which the cluster is reachable from outside Kubernetes, if there are any. Adds a sentence to
 * `notes` for each problem found, and for the checks that were not made.
 */
void deploy_print_exposure(const struct deploy_run *run, const struct manifest_settings *settings, struct strv *notes);

#endif
