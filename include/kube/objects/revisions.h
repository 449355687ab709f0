/*
 * kube/objects/revisions.h - interprets the ControllerRevisions that hold the pod templates of a StatefulSet. Pure.
 *
 * When an earlier template is applied again, its ControllerRevision keeps its name and its annotations, and gets the
 * highest revision number. Pods that still use that template are therefore considered up to date, and are not replaced.
 * (This was tested on Kubernetes 1.20 with server-side apply. See also Kubernetes pkg/controller/history.)
 *
 * `list` is the API server's response, and may be NULL. Revisions that the live StatefulSet `set` does not own are
 * ignored. A returned revision is borrowed from the list, and is NULL if there is no such revision.
 */
#ifndef KUBE_REVISIONS_H
#define KUBE_REVISIONS_H

#include <cjson/cJSON.h>

const cJSON *kube_revision_named(const cJSON *list, const cJSON *set, const char *name);
const cJSON *kube_revision_before(const cJSON *list, const cJSON *set, const cJSON *later);

/*
 * Returns the revision that undoes the last change of the pod template:
 * - During an update, while some pods still use status.currentRevision, that revision is selected. (With OnDelete,
 *   status.currentRevision keeps its old value after the update, even though no pod uses it.)
 * - During a rollback, status.currentRevision is the newest revision and some pods use a different revision. The newest
 *   revision is then selected, so that the rollback continues. (A terminating pod can also cause this state.)
 * - Otherwise, the revision before status.updateRevision is selected.
 */
const cJSON *kube_revision_previous(const cJSON *list, const cJSON *set);

/* Returns a new object with the annotations and the pod template that the StatefulSet had at this revision. */
cJSON *kube_revision_set(const cJSON *revision) __attribute__((warn_unused_result));

#endif
