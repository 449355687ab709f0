/*
 * kube/objects/pod_spec.h - determines the variables and files that Kubernetes gives to the containers of a pod. Sends
 * no requests.
 *
 * A lookup adds each Secret or ConfigMap that it needs to a struct kube_contents. The caller can then read the added
 * objects and repeat the lookup. This way, no unrelated Secret is read. An object that was not read may contain any
 * key.
 *
 * Source: Kubernetes API reference, "Container", "Volume" and "EnvVarSource".
 */
#ifndef KUBE_OBJECTS_POD_SPEC_H
#define KUBE_OBJECTS_POD_SPEC_H

#include "kube/objects/objects.h"
#include "kube/objects/pod_sources.h"

/* A scope is one container. It borrows its members. Only `container` is needed to look up variables. */
struct kube_scope {
	const struct kube_container *container;
	const cJSON *json; /* The container's entry in the pod spec. */
	const cJSON *pod;  /* A pod or a pod template. */
	const char *namespace_name;
	struct kube_contents *contents;
};

/* The scopes are ordered: regular containers, native sidecars, and then the other init containers. */
struct kube_spec {
	struct kube_scope *scopes;
	struct kube_container *containers;
	size_t count;
};

/* Returns the containers of a pod or pod template. The result borrows the arguments, each of which may be NULL. */
struct kube_spec kube_spec_of(const cJSON *pod, const char *namespace_name, struct kube_contents *contents)
	__attribute__((warn_unused_result));
void kube_spec_release(struct kube_spec *spec);

#define _cleanup_spec_ _cleanup_(kube_spec_release)

/* Returns the scope of an entry in the pod spec, or NULL. */
const struct kube_scope *kube_spec_scope(const struct kube_spec *spec, const cJSON *container);

/* This is the value of a variable, or the content of a file. It may be a secret. */
struct kube_value {
	struct fact is_set;
	char *text;                /* NULL unless the whole value is known. */
	char *partial;             /* If text is NULL: what is known of it, with unknown variables left as references. */
	char *name;                /* The name of the variable, or the path of the file. NULL if a variable is not set. */
	bool is_variable;
	struct kube_source source; /* The object that has, or may have, the value. */
};

struct kube_value kube_variable(const struct kube_scope *scope, const char *name) __attribute__((warn_unused_result));

/* Expands $(NAME) and $$ in a word of the container's command or arguments. */
struct kube_value kube_expand(const struct kube_scope *scope, const char *text) __attribute__((warn_unused_result));

/*
 * Returns the content of a file. It is unknown whether the file exists if it would be in the image or on a writable
 * volume, or if several unread objects could provide it. The value then has no source.
 */
struct kube_value kube_file(const struct kube_scope *scope, const char *path) __attribute__((warn_unused_result));

/* Returns the item of the container's volumeMounts that contains `path`, or NULL. */
const cJSON *kube_mount_of_path(const cJSON *container, const char *path);

/* Adds the names of the objects of a kind, "secret" or "configmap", that the container mounts. */
void kube_mounted_objects(const struct kube_scope *scope, const char *kind, struct strv *names);

/* Returns the value's text or partial text, or NULL. */
const char *kube_value_shown(const struct kube_value *value);

/* Replaces a value that is not known to be set with `other`, if that is more likely set. Takes ownership of `other`. */
void kube_value_fall_back(struct kube_value *value, struct kube_value other);

void kube_value_release(struct kube_value *value);

#define _cleanup_value_ _cleanup_(kube_value_release)

#endif
