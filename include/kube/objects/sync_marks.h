/*
 * kube/objects/sync_marks.h - provides the annotations that control how Argo CD and Flux treat an object. Sends no
 * requests.
 *
 * Sources: Argo CD, "Sync Options" and "Compare Options"; Flux, "Kustomization"; fluxcd/pkg, ssa/manager_apply.go.
 */
#ifndef KUBE_SYNC_MARKS_H
#define KUBE_SYNC_MARKS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/*
 * Returns new annotations for an object whose live contents must take precedence over any copy in Git. With these
 * annotations, Argo CD and Flux do not prune the object, and Flux does not overwrite the object or remove the
 * annotations.
 */
cJSON *sync_marks_protect(void) __attribute__((warn_unused_result));

/*
 * Returns the annotations of sync_marks_protect if `live`, an object from the cluster, was applied by a Flux
 * Kustomization. Returns NULL otherwise.
 */
cJSON *sync_marks_protect_from_flux(const cJSON *live) __attribute__((warn_unused_result));

/*
 * Annotates a rendered object so that Flux's postBuild substitution leaves its text unchanged. Does nothing if the object
 * has no text that Flux would replace, or if the object already has that annotation.
 */
void sync_marks_disable_substitution(cJSON *object);

/* Returns whether Argo CD or Flux uses the label or annotation with this name for its own purposes. name may be NULL. */
bool sync_marks_is_mark(const char *name);

#endif
