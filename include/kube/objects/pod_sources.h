/*
 * kube/objects/pod_sources.h - finds the Secret or ConfigMap from which a container gets a file or a variable. Sends no
 * requests.
 *
 * Source: Kubernetes API reference, "Volume" and "EnvVarSource".
 */
#ifndef KUBE_OBJECTS_POD_SOURCES_H
#define KUBE_OBJECTS_POD_SOURCES_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* This struct identifies one key of a Secret or ConfigMap in the pod's namespace. The struct owns its name and key. */
struct kube_source {
	const char *kind; /* The static string "secret" or "configmap", or NULL if there is no source. */
	char *name;
	char *key;
	bool is_fixed; /* True for a variable or a subPath mount, which is not updated in a running container. */
};

/* Returns a borrowed pointer to the item of the container's volumeMounts that contains `path`, or NULL. */
const cJSON *kube_mount_of_path(const cJSON *container, const char *path);

/*
 * Returns whether the file at path comes from a Secret or a ConfigMap. If a projected volume has several sources without
 * items, the first one is returned.
 */
bool kube_source_of_file(const cJSON *spec, const cJSON *container, const char *path, struct kube_source *ret_source);

/* Returns whether an item of a container's env refers to a key of a Secret or a ConfigMap. variable may be NULL. */
bool kube_source_of_variable(const cJSON *variable, struct kube_source *ret_source);

void kube_source_release(struct kube_source *source);

#endif
