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
	bool is_fixed; /* True for a variable or a subPath mount: running containers do not see updates. */
};

/* Returns a borrowed pointer to the item of the container's volumeMounts that contains `path`, or NULL. */
const cJSON *kube_mount_of_path(const cJSON *container, const char *path);

/*
 * Returns true and fills *ret_source if the container's file at `path` comes from a Secret or a ConfigMap. In a
 * projected volume, a source that lists the file in its `items` is preferred. Otherwise the first source without
 * `items` is assumed to provide the file.
 */
bool kube_source_of_file(const cJSON *spec, const cJSON *container, const char *path, struct kube_source *ret_source);

/*
 * Returns true and fills *ret_source if `variable`, which is an item of a container's env list or NULL, refers to a key
 * of a Secret or a ConfigMap.
 */
bool kube_source_of_variable(const cJSON *variable, struct kube_source *ret_source);

void kube_source_release(struct kube_source *source);

#endif
