/* tasks/deploy/read/cluster.h - reads everything that a deploy depends on. This is the first step of a deploy. */
#ifndef TASKS_DEPLOY_READ_CLUSTER_H
#define TASKS_DEPLOY_READ_CLUSTER_H

#include "consul/definition/existing.h"

/*
 * Reads everything that a deploy depends on. If the StatefulSet was deleted, ret->set is a reconstruction of it, with
 * the volume settings from the request. Fails with ERR_NOT_FOUND if the namespace does not exist, or if there is
 * nothing to roll back to.
 */
int deploy_read_cluster(const struct deploy_source *source, const struct deploy_request *request,
			struct deploy_existing *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns the image of the deleted StatefulSet request->name as a new string, if that StatefulSet has left data or pods.
 * The result is NULL otherwise, or if nothing has recorded the image.
 */
int deploy_read_former_image(const struct deploy_source *source, const struct deploy_request *request, char **ret_image,
			     struct err *err) __attribute__((warn_unused_result));

/*
 * Fills ret as if the cluster were new, regardless of what exists. This is used for objects that are only printed or
 * checked. client may be NULL. Otherwise, the live versions of ret->objects are read where possible.
 */
int deploy_assume_new(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
		      struct deploy_existing *ret, struct err *err) __attribute__((warn_unused_result));

#endif
