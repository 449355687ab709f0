/*
 * kube/objects/sidecar.h - disables service mesh sidecar injection for short-lived pods. Sends no requests.
 *
 * An injected proxy never exits, so its pod would never complete. Injection is disabled with labels and annotations
 * that only the common meshes understand. Another injector may still add a container, so code that reads such a pod
 * must look up its own container by name.
 */
#ifndef KUBE_SIDECAR_H
#define KUBE_SIDECAR_H

#include <cjson/cJSON.h>

/*
 * Adds the labels and annotations that disable sidecar injection by Istio, Linkerd, Kuma and Consul. Returns metadata.
 */
cJSON *kube_without_sidecars(cJSON *metadata);

#endif
