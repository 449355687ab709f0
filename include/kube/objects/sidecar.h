/*
 * kube/objects/sidecar.h - examines a pod's sidecars, and disables their injection into short-lived pods. Sends no
 * requests.
 *
 * An injected proxy never exits, so its pod would never complete. Injection is disabled with labels and annotations
 * that only the common meshes understand. Another injector may still add a container, so code that reads such a pod
 * must look up its own container by name.
 */
#ifndef KUBE_SIDECAR_H
#define KUBE_SIDECAR_H

#include "kube/objects/objects.h"

/*
 * Adds the labels and annotations that disable sidecar injection by Istio, Linkerd, Kuma and Consul. Returns metadata.
 */
cJSON *kube_without_sidecars(cJSON *metadata);

/* Returns the sidecar proxy through which the pod's TCP connections on this port pass, or NULL. */
const struct kube_container *kube_pod_proxy(const struct kube_pod *pod, int64_t port);

#endif
