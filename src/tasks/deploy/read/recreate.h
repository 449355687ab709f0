/* This module reconstructs a deleted StatefulSet. */
#ifndef CONSUL_DEPLOY_READ_RECREATE_H
#define CONSUL_DEPLOY_READ_RECREATE_H

#include "consul/definition/existing.h"

/* The cluster's name must be appended to this selector. */
#define SERVER_SELECTOR                                                                                                \
	"app.kubernetes.io/managed-by=" MANIFEST_MANAGED_BY                                                            \
	",app.kubernetes.io/component=server,app.kubernetes.io/instance="

/*
 * If a deleted StatefulSet has left data or pods behind, reconstructs existing->set from the record ConfigMap, the
 * newest ControllerRevision, or a pod.
 */
int deploy_read_former(const struct deploy_source *source, const struct deploy_request *request,
		       struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

#endif
