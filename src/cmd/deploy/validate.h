/* This module has Consul validate new settings and images before the servers use them (consul/deploy/validate.h). */
#ifndef CMD_DEPLOY_VALIDATE_H
#define CMD_DEPLOY_VALIDATE_H

#include "run.h"

/*
 * Validates the StatefulSet set, which is one of objects. The check runs in a temporary pod if in_pod is true, and
 * otherwise in a running server. live is the StatefulSet that the servers currently run, or NULL. Fails with
 * ERR_REFUSED and Consul's message if the settings or the image are rejected. If the check in the pod cannot run, the
 * function only warns.
 */
int deploy_validate(struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set, const cJSON *live,
		    bool in_pod, struct err *err) __attribute__((warn_unused_result));

/* Validates the final objects, and every intermediate image that a stage runs. */
int deploy_validate_stages(struct deploy_run *run, const struct deploy_round *round, bool in_pod, struct err *err)
	__attribute__((warn_unused_result));

#endif
