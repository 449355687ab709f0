/* Lets Consul check settings and images that the servers do not have yet (consul/deploy/validate.h). */
#ifndef CMD_DEPLOY_VALIDATE_H
#define CMD_DEPLOY_VALIDATE_H

#include "run.h"

/*
 * Checks set, which is one of the objects, in a running server or else in_pod. live is what the servers run, or NULL. Fails with
 * ERR_REFUSED and Consul's message. What cannot be checked is a warning.
 */
int deploy_validate(struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set, const cJSON *live,
		    bool in_pod, struct err *err) __attribute__((warn_unused_result));

/* Checks the final objects, and each other image that a stage runs. */
int deploy_validate_stages(struct deploy_run *run, const struct deploy_round *round, bool in_pod, struct err *err)
	__attribute__((warn_unused_result));

#endif
