/*
 * tasks/deploy/image_check.h - decides when Consul validates new settings and images (tasks/deploy/validate.h), and
 * what its answer means for the run.
 */
#ifndef TASKS_DEPLOY_IMAGE_CHECK_H
#define TASKS_DEPLOY_IMAGE_CHECK_H

#include "tasks/deploy/run/run.h"
#include "tasks/deploy/validate.h"

/*
 * Runs Consul to validate the image and settings of the StatefulSet `set`, which is an element of `objects`. The check
 * runs in a temporary pod if `in_pod` is true, and otherwise in a running server. `live` is the StatefulSet that the
 * servers currently run, or NULL.
 *
 * Fails with ERR_REFUSED and Consul's message if the settings or the image are rejected. If the check in the pod cannot
 * run, the function only warns. Nothing is checked with --skip-preflight or --rollback, or if the run has already
 * validated the same image and settings. A dry run starts no pod.
 */
int deploy_validate(struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set,
		    const cJSON *live, bool in_pod, struct err *err) __attribute__((warn_unused_result));

/*
 * Validates the objects as they will be after the last stage, and every intermediate image that an earlier stage
 * deploys.
 */
int deploy_validate_stages(struct deploy_run *run, const struct deploy_round *round, bool in_pod, struct err *err)
	__attribute__((warn_unused_result));

/* Implements the effect `validate` (tasks/deploy/run/effects.h) for a real cluster. */
int deploy_ask_consul(const struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set,
		      bool in_pod, struct validation *ret, struct err *err) __attribute__((warn_unused_result));

#endif
