/*
 * kube/objects/template.h - builds the pod that a controller would create from a pod template, and lists the objects
 * that the pod depends on. Sends no requests.
 *
 * Source: Kubernetes' pkg/controller/statefulset (stateful_set_utils.go); kubelet's volume plugins and
 * makeEnvironmentVariables.
 */
#ifndef KUBE_TEMPLATE_H
#define KUBE_TEMPLATE_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "kube/rest/resource.h"
#include "util/str.h"

/*
 * Returns a pod with the given name, for use in a dry run. `owner` is the object that contains the template. If the
 * owner is a StatefulSet, the pod also gets its PVC volumes, its pod-name label and, if the StatefulSet has a uid, an
 * owner reference. The caller owns the result.
 */
cJSON *kube_template_pod(const cJSON *template, const cJSON *owner, const char *name) __attribute__((warn_unused_result));

/* Returns the name of the ServiceAccount of a template's pods, which is "default" if the template names none. */
const char *kube_template_account(const cJSON *template);

/* This struct describes an object that must exist before the pod can start. The struct owns its name and keys. */
struct kube_need {
	const char *kind; /* The static string "secret", "configmap" or "serviceaccount". */
	char *name;
	struct strv keys;   /* The keys that the object must contain. */
	bool for_variables; /* True if a non-init container reads environment variables from it on every start. */
};

enum kube_resource kube_need_resource(const struct kube_need *need);

struct kube_needs {
	struct kube_need *items;
	size_t count;
};

/* Adds the objects that a pod spec refers to, without duplicates. Optional references are skipped. */
void kube_needs_of(const cJSON *spec, struct kube_needs *needs);
void kube_needs_release(struct kube_needs *needs);

#endif
