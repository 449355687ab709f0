/*
 * consul/manifest/pod.h - builds the parts that all pods created by deploy share: Consul's user, mounts, and the
 * settings that the Pod Security level "restricted" requires. The caller owns the returned JSON objects.
 */
#ifndef CONSUL_MANIFEST_POD_H
#define CONSUL_MANIFEST_POD_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* Files from Secrets have this mode, so that Consul's group can read them. */
enum { MODE_GROUP_READ = 0440 };

/*
 * Returns true if the platform assigns a user and a group to each pod in this Namespace, as OpenShift does. Returns
 * false if namespace_object is NULL.
 */
bool pod_ids_are_assigned(const cJSON *namespace_object);

cJSON *pod_security(bool with_ids);  /* the pod's securityContext; with_ids adds Consul's user and group */
cJSON *pod_container_security(void); /* a container's securityContext */
cJSON *pod_mount(const char *volume, const char *path, bool read_only);
cJSON *pod_env(const char *name, cJSON *value); /* takes ownership of value; returns NULL if value is NULL */
cJSON *pod_field_env(const char *name, const char *path); /* a variable with a field of the pod, such as "metadata.name" */
cJSON *pod_annotation_file(const char *annotation, const char *path); /* an item of a downwardAPI volume */
cJSON *pod_key_file(const char *key, const char *path);               /* an item of a Secret or ConfigMap volume */
cJSON *pod_empty_dir(const char *name);
cJSON *pod_projected(const char *name, cJSON *sources);

/* These functions return a source of a projected volume. `kind` is "configMap" or "secret". */
cJSON *pod_source(const char *kind, cJSON *name, cJSON *items);
cJSON *pod_key_source(const char *kind, const char *name, const char *suffix, const char *key, const char *path);
cJSON *pod_port(const char *key, const char *name, int port, const char *protocol); /* key is "containerPort" or "port" */
cJSON *pod_claim(cJSON *metadata, const char *storage_class, const char *size);     /* a PVC; takes ownership of metadata */

#endif
