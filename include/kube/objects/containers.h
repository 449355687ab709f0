/*
 * kube/objects/containers.h - finds the containers in the JSON of a pod or pod template, and their statuses. Sends no
 * requests. kube/objects/pod_spec.h determines what a container gets, and struct kube_pod is the decoded form.
 *
 * The functions accept NULL. The results are borrowed, and are NULL if the pod has no such list or container.
 */
#ifndef KUBE_OBJECTS_CONTAINERS_H
#define KUBE_OBJECTS_CONTAINERS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

const cJSON *kube_containers(const cJSON *pod); /* Only the regular containers. */
const cJSON *kube_init_containers(const cJSON *pod);
const cJSON *kube_container_statuses(const cJSON *pod);
const cJSON *kube_init_container_statuses(const cJSON *pod);

/* Returns the regular container with this name. */
const cJSON *kube_named_container(const cJSON *pod, const char *name);

/* Works like kube_named_container, but also searches the init containers. */
const cJSON *kube_any_named_container(const cJSON *pod, const char *name);

/* Returns whether an init container is a native sidecar, which keeps running beside the regular containers. */
bool kube_is_native_sidecar(const cJSON *init_container);

#endif
