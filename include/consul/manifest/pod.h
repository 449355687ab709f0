/*
 * consul/manifest/pod.h - what all pods that deploy makes have in common: Consul's user, mounts, and what the Pod Security
 * level "restricted" asks for. New objects, owned by the caller.
 */
#ifndef CONSUL_MANIFEST_POD_H
#define CONSUL_MANIFEST_POD_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* The mode of files from Secrets: Consul's group may read them. */
enum { MODE_GROUP_READ = 0440 };

/* The platform gives each pod of this Namespace its user and group, as OpenShift does. NULL: false. */
bool pod_ids_are_assigned(const cJSON *namespace_object);

cJSON *pod_security(bool with_ids);  /* securityContext of the pod; with_ids: of Consul's user and group */
cJSON *pod_container_security(void); /* securityContext of a container */
cJSON *pod_mount(const char *volume, const char *path, bool read_only);
cJSON *pod_env(const char *name, cJSON *value); /* takes value; NULL if that is NULL */
cJSON *pod_annotation_file(const char *annotation, const char *path); /* an item of a downwardAPI volume */
cJSON *pod_key_file(const char *key, const char *path);               /* an item of a Secret's or ConfigMap's volume */
cJSON *pod_empty_dir(const char *name);
cJSON *pod_port(const char *key, const char *name, int port, const char *protocol); /* key: "containerPort" or "port" */
cJSON *pod_claim(cJSON *metadata, const char *storage_class, const char *size);     /* takes metadata */

#endif
