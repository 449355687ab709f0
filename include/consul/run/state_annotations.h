/*
 * consul/run/state_annotations.h - annotations in which one command leaves state for a later command.
 *
 * These annotations are on the StatefulSet, the CronJob and the ConfigMap NAME-ca, but the rendered manifests do not
 * contain them. They belong to the field manager MANIFEST_STATE_MANAGER, so that they remain when Flux reconciles the
 * object (see consul/model/labels.h).
 *
 * Both functions block until the deadline at the latest, and return the errors of kube/rest/client.h.
 */
#ifndef CONSUL_RUN_STATE_ANNOTATIONS_H
#define CONSUL_RUN_STATE_ANNOTATIONS_H

#include <stdint.h>

#include "kube/rest/client.h"
#include "util/err.h"

/* Sets an annotation of the object at path, or removes the annotation if value is NULL. */
int state_annotation_set(struct kube_client *client, const char *path, const char *name, const char *value,
                         int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Makes MANIFEST_STATE_MANAGER an owner of the state annotations that the object at path already has, for example because an
 * earlier release wrote them. Changes no value. Does nothing if the object cannot be read or has no such annotation.
 */
int state_annotations_adopt(struct kube_client *client, const char *path, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

#endif
