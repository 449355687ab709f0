/*
 * kube/objects/template.h - the pod that a controller makes of a pod template, and what that pod needs. Pure.
 *
 * Source: Kubernetes' pkg/controller/statefulset (stateful_set_utils.go); kubelet's volume plugins and
 * makeEnvironmentVariables.
 */
#ifndef KUBE_TEMPLATE_H
#define KUBE_TEMPLATE_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "util/str.h"

/*
 * The pod of this name, to be created as a dry run. owner is the object that has the template; a StatefulSet's pod gets its
 * claims and its identity. The caller owns the result.
 */
cJSON *kube_template_pod(const cJSON *template, const cJSON *owner, const char *name) __attribute__((warn_unused_result));

/* An object without which the pod does not start. Owns its strings. */
struct kube_need {
	const char *kind; /* "secret", "configmap", "serviceaccount"; static */
	char *name;
	struct strv keys;   /* that it must have */
	bool for_variables; /* containers read it at each start; else only a new pod does */
};

struct kube_needs {
	struct kube_need *items;
	size_t count;
};

/* Adds what a pod's spec names and does not call optional, each object once. */
void kube_needs_of(const cJSON *spec, struct kube_needs *needs);
void kube_needs_release(struct kube_needs *needs);

#endif
