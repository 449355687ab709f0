/*
 * kube/objects/revisions.h - reads earlier pod templates of a StatefulSet from its ControllerRevisions, as `kubectl
 * rollout undo` does.
 *
 * When an earlier template is applied again, its ControllerRevision keeps its name and gets the highest revision
 * number. Pods that still use that template are therefore considered up to date, and are not replaced. (This was tested
 * on Kubernetes 1.20 with server-side apply. See also Kubernetes pkg/controller/history.)
 *
 * The user needs the RBAC permission list on controllerrevisions in the API group apps.
 */
#ifndef KUBE_REVISIONS_H
#define KUBE_REVISIONS_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/rest/client.h"
#include "util/err.h"

/* These constants are the number of revisions per page, and the maximum number of pages that are read. */
#define KUBE_REVISIONS_PAGE  100
#define KUBE_REVISIONS_PAGES 50

/*
 * Reads the previous pod template (metadata and spec) of a live StatefulSet. The revision is selected as follows:
 * - During an update, while some pods still use status.currentRevision, that revision is selected. (With OnDelete,
 *   status.currentRevision keeps its old value after the update, even though no pod uses it.)
 * - During a rollback, status.currentRevision is the newest revision and some pods use a different revision. The newest
 *   revision is then selected, so that rerunning the command continues the rollback. (A terminating pod can also cause
 *   this state.)
 * - Otherwise, the revision before status.updateRevision is selected.
 *
 * *ret_annotations receives the annotations that the StatefulSet had at that revision, or NULL. *ret_name receives the
 * name of the ControllerRevision. The caller owns all three results, which are not set on failure.
 *
 * Fails with ERR_NOT_FOUND if there is no earlier revision. Fails with ERR_UNAVAILABLE if Kubernetes has not yet
 * processed the last change to the StatefulSet, or if there are too many revisions. Blocks until deadline_ms at the
 * latest.
 */
int kube_revision_previous(struct kube_client *client, const cJSON *set, int64_t deadline_ms, cJSON **ret_template,
                           cJSON **ret_annotations, char **ret_name, struct err *err) __attribute__((warn_unused_result));

/*
 * Works like kube_revision_previous, but reads the ControllerRevision with the given name. Fails with ERR_NOT_FOUND if
 * the StatefulSet has no such revision. Blocks until deadline_ms at the latest.
 */
int kube_revision_named(struct kube_client *client, const cJSON *set, const char *name, int64_t deadline_ms,
                        cJSON **ret_template, cJSON **ret_annotations, struct err *err) __attribute__((warn_unused_result));

#endif
