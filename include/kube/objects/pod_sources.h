/*
 * kube/objects/pod_sources.h - finds the Secret or ConfigMap from which a container gets a file or a variable. Pure.
 *
 * Source: Kubernetes API reference, "Volume" and "EnvVarSource".
 */
#ifndef KUBE_OBJECTS_POD_SOURCES_H
#define KUBE_OBJECTS_POD_SOURCES_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* One key of an object in the pod's namespace. Owns its strings. */
struct kube_source {
	const char *kind; /* "secret" or "configmap", static; NULL if there is no source */
	char *name;
	char *key;
	bool is_fixed; /* a running container does not see changes, because it has a variable or a subPath mount */
};

/* Returns the item of the container's volumeMounts that contains path, or NULL. Borrowed. */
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
