/*
 * kube/objects/sidecar.h - keeps service meshes out of short-lived pods. Pure.
 *
 * An injected proxy never ends, so its pod never completes. Other injectors take no notice of this: code that reads such
 * a pod finds its own container by name.
 */
#ifndef KUBE_SIDECAR_H
#define KUBE_SIDECAR_H

#include <cjson/cJSON.h>

/* Adds the labels and annotations by which a pod opts out of Istio, Linkerd, Kuma and Consul. Returns metadata. */
cJSON *kube_without_sidecars(cJSON *metadata);

#endif
