/*
 * consul/model/app/values.h - the values that a container gets from its pod's spec: variables, flags, mounted files, and the
 * settings in mounted configuration files. Pure.
 *
 * A lookup adds each Secret or ConfigMap that it needs to a struct app_objects. The caller reads the new objects, and repeats
 * the lookup, so that no unrelated Secret is read.
 */
#ifndef CONSUL_MODEL_APP_VALUES_H
#define CONSUL_MODEL_APP_VALUES_H

#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/objects/pod_sources.h"
#include "util/err.h"

/* A Secret or a ConfigMap in the application's namespace. It has not been read yet if it has neither json nor err. */
struct app_object {
	const char *kind; /* "secret" or "configmap", static */
	char *name;
	cJSON *json; /* secret */
	struct err err;
};

struct app_objects {
	struct app_object *items;
	size_t count;
};

/* Returns the object of a source, or NULL. */
const struct app_object *app_objects_find(const struct app_objects *objects, const struct kube_source *source);
void app_objects_release(struct app_objects *objects);

/* Returns when the key of a source was last written at the latest, or 0. ret_manager is the writer's name, or NULL. */
int64_t app_source_written_at(const struct app_objects *objects, const struct kube_source *source, const char **ret_manager);

enum app_value_state {
	VALUE_UNSET,
	VALUE_KNOWN,
	VALUE_UNKNOWN,     /* it is set, but only the running container knows the value, or its object is unreadable */
	VALUE_NOT_MOUNTED, /* it is a file on no volume, which only the image could contain */
	VALUE_MISSING,     /* it is a file that its Secret or ConfigMap does not have */
};

struct app_value {
	enum app_value_state state;
	char *text;                /* secret; only if the value is known */
	char *name;                /* of the variable, flag or setting, or the path of the file */
	bool is_variable;
	struct kube_source source; /* the object that contains the value; its kind is NULL for the pod's spec */
};

struct app_container {
	const cJSON *pod;
	const cJSON *container;
	struct app_objects *objects;
};

/*
 * Looks up a variable ("CONSUL_HTTP_ADDR"), a flag ("-http-addr") or a setting in a mounted ConfigMap ("consul.url"). An
 * empty value is unset. Variables in the value are expanded as Kubernetes or a shell would expand them.
 */
struct app_value app_value_of(const struct app_container *scope, const char *name) __attribute__((warn_unused_result));

/* Returns the content of the file whose path is the given value. */
struct app_value app_value_of_file(const struct app_container *scope, const struct app_value *path)
	__attribute__((warn_unused_result));

/* Expands $NAME, ${NAME} and ${NAME:DEFAULT} in a known value, which becomes unknown if a variable is unknown. */
void app_value_expand(const struct app_container *scope, struct app_value *value);

void app_value_release(struct app_value *value);

#define _cleanup_value_ _cleanup_(app_value_release)

#endif
