/*
 * consul/model/app/values.h - looks up the values that a container gets from its pod spec: environment variables,
 * flags, mounted files, and the settings in mounted configuration files. This module sends no requests.
 *
 * A lookup adds each Secret or ConfigMap that it needs to a struct app_objects. The caller then reads the added objects
 * and repeats the lookup. This way, no unrelated Secret is read.
 */
#ifndef CONSUL_MODEL_APP_VALUES_H
#define CONSUL_MODEL_APP_VALUES_H

#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/objects/pod_sources.h"
#include "util/err.h"

/*
 * This is a Secret or a ConfigMap in the application's namespace. If neither json nor err is set, the object has not
 * been read yet.
 */
struct app_object {
	const char *kind; /* "secret" or "configmap", static */
	char *name;
	cJSON *json; /* May contain secrets. */
	struct err err;
};

struct app_objects {
	struct app_object *items;
	size_t count;
};

/* Returns the Secret or ConfigMap to which source refers, or NULL. */
const struct app_object *app_objects_find(const struct app_objects *objects, const struct kube_source *source);
void app_objects_release(struct app_objects *objects);

/*
 * Returns an upper bound for the time when the source's key was last written, according to managedFields, or 0 if it is
 * unknown. Sets *ret_manager to the name of the field manager that wrote the key, or to NULL.
 */
int64_t app_source_written_at(const struct app_objects *objects, const struct kube_source *source, const char **ret_manager);

enum app_value_state {
	VALUE_UNSET,
	VALUE_KNOWN,
	VALUE_UNKNOWN,     /* The value is set, but is computed in the container or stored in an unreadable object. */
	VALUE_NOT_MOUNTED, /* The file is not on a volume, so only the image could contain it. */
	VALUE_MISSING,     /* The file is missing from the mounted Secret or ConfigMap. */
};

struct app_value {
	enum app_value_state state;
	char *text;                /* Set only if the value is known. May be a secret. */
	char *name;                /* The name of the variable, flag or setting, or the path of the file. */
	bool is_variable;
	struct kube_source source; /* The object that contains the value. Its kind is NULL if the value is in the pod spec. */
};

struct app_container {
	const cJSON *pod;
	const cJSON *container;
	struct app_objects *objects;
};

/*
 * Looks up an environment variable ("CONSUL_HTTP_ADDR"), a flag ("-http-addr") or a setting in a mounted ConfigMap
 * ("consul.url"). An empty value is treated as unset. Variables in the value are expanded as Kubernetes or a shell
 * would expand them.
 */
struct app_value app_value_of(const struct app_container *scope, const char *name) __attribute__((warn_unused_result));

/* Returns the content of the file whose path is the given value. */
struct app_value app_value_of_file(const struct app_container *scope, const struct app_value *path)
	__attribute__((warn_unused_result));

/*
 * Expands $NAME, ${NAME} and ${NAME:DEFAULT} in a known value. The value becomes unknown in any of these cases:
 * - The value of a variable is unknown.
 * - A variable is unset and has no default.
 * - The result contains a template or a command substitution.
 */
void app_value_expand(const struct app_container *scope, struct app_value *value);

void app_value_release(struct app_value *value);

#define _cleanup_value_ _cleanup_(app_value_release)

#endif
