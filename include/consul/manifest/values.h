/*
 * consul/manifest/values.h - handles the values file of `deploy --values`, in which users customize a cluster's
 * objects. Pure.
 *
 * The table in consul/manifest/settings.h defines the values, and where each value applies. The file can also contain
 * keys that correspond to command-line options. Option keys are not stored, because the plugin reads them from the
 * cluster's objects.
 *
 * The values are stored as JSON in the StatefulSet's annotation MANIFEST_ANNOTATION_VALUES. This has three effects:
 *  - The values are written together with the pod template that is rendered from them. A change to the annotation
 *    itself restarts no server.
 *  - Kubernetes copies the annotations into each ControllerRevision, where --rollback finds the earlier values.
 *  - The values are deleted with the StatefulSet, but the record ConfigMap keeps a copy.
 * The Consul settings under "config" are written to an annotation of the pod template, like the settings from
 * --set-config.
 */
#ifndef CONSUL_VALUES_H
#define CONSUL_VALUES_H

#include <stddef.h>

#include <cjson/cJSON.h>

#include "consul/manifest/settings.h"
#include "util/err.h"
#include "util/option.h"
#include "util/str.h"

/* This is the maximum size of the values as JSON. Kubernetes allows at most 256 KiB of annotations on one object. */
#define VALUES_TEXT_MAX ((size_t)128 * 1024)

#define VALUES_NAMES      "certificateNames"
#define VALUES_ISSUER     "certificateIssuer"
#define VALUES_TLS_SECRET "certificateSecret"

/*
 * This struct describes a group of options that can also be set in the values file. In an array of groups, an entry
 * without a table marks the end.
 */
struct values_options {
	const struct option *table;
	const char *group; /* the key of the object that contains these options */
	const char *help;  /* the help text for the group */
};

/* This struct holds the parsed contents of a values file, and owns its JSON members. */
struct values_file {
	cJSON *values;
	bool is_blank; /* the file contains no document, not even {} */
	cJSON *keys; /* the keys that correspond to options, with their values as strings; NULL if there are none */
	cJSON *managed; /* what managed_config_take has removed from "config", or NULL */
};

/* The text of one values file, which ends with a NUL, and its printable name for errors. Both are borrowed. */
struct values_source {
	const char *name;
	const char *text;
	size_t length;
};

/*
 * Parses one or more values files, merges them (consul/manifest/values_merge.h), and validates the result.
 *
 * A file is in YAML or JSON, and must be empty or contain one object. Keys without a value are ignored,
 * except in security contexts. A label or an annotation without a value is an error. Fails with ERR_CONFIG and lists
 * the first problems, with line numbers for unknown keys and wrong types. Fails with ERR_TOO_LARGE if the values exceed
 * VALUES_TEXT_MAX. options may be NULL.
 */
int values_parse_all(const struct values_source *sources, size_t count, const struct values_options *options,
		     struct values_file *ret_file, struct err *err) __attribute__((warn_unused_result));

/* Works like values_parse_all, for one text without a name. */
__attribute__((warn_unused_result)) static inline int values_parse(const char *text, size_t length,
								   const struct values_options *options,
								   struct values_file *ret_file, struct err *err)
{
	return values_parse_all(&(struct values_source){ NULL, text, length }, 1, options, ret_file, err);
}

void values_file_release(struct values_file *file);

/*
 * Parses the values stored in these annotations into *ret_values, which the caller frees. Leaves *ret_values unchanged
 * if no values are stored. Fails with ERR_INVALID if the values are not a JSON object.
 */
int values_stored(const cJSON *annotations, cJSON **ret_values, struct err *err) __attribute__((warn_unused_result));

/* Returns a copy of the values stored on the StatefulSet, or NULL if they are missing or invalid. set may be NULL. */
cJSON *values_of(const cJSON *set) __attribute__((warn_unused_result));

/*
 * Copies the servers' pod settings to `pod`, which is another pod or pod template. `set` is the servers' workload, or
 * NULL. `target` specifies the kind of pod, and so selects the settings: SETTING_AGENTS, SETTING_SNAPSHOT_JOBS or
 * SETTING_IMAGE_CHECK.
 */
void values_add_to_pod(const cJSON *set, enum setting_target target, cJSON *pod);

/* Applies the values to one rendered object of the cluster with this name. Does nothing if values is NULL. */
void values_add(const cJSON *values, const char *name, cJSON *object);

/*
 * Returns the user's Consul settings after a change of the values from `before` (which may be NULL) to `values`. The
 * function starts with the current settings in `live`. It removes the settings that are in `before` but not in
 * `values`, and then adds the settings in `values`.
 *
 * Settings written in HCL remain text, unless the result combines settings from `live` and `values`. Returns NULL if no
 * settings remain. The caller frees the result.
 */
cJSON *values_config(const cJSON *before, const cJSON *values, const cJSON *live) __attribute__((warn_unused_result));

/*
 * Adds the additional names of the server certificate (the key VALUES_NAMES) to `names`, without duplicates. Each name
 * is normalized by manifest_certificate_name. `values` may be NULL.
 */
void values_certificate_names(const cJSON *values, struct strv *names);

/* Returns true if the values specify that another tool manages the server certificate. values may be NULL. */
bool values_name_tls_secret(const cJSON *values);

/*
 * Returns the name of the Secret that contains the server certificate, as a new string. If the values specify a Secret,
 * returns that Secret's name. Otherwise returns NAME-tls, where NAME is the cluster's name in `name`. With a
 * cert-manager issuer, the default is NAME-issued-tls instead, so that cert-manager cannot overwrite the CA that
 * running servers use.
 */
char *values_tls_secret(const cJSON *values, const char *name) __attribute__((warn_unused_result));

/* Adds the path of each value that is in `before` but not in `values` to paths, for example "resources.limits". */
void values_list_removed(const cJSON *before, const cJSON *values, struct strv *paths);

/*
 * Returns the values for a rollback as a new object. Values that affect the server pods come from the argument
 * `earlier`, and all other values come from `live`. Either argument may be NULL.
 */
cJSON *values_going_back(const cJSON *earlier, const cJSON *live) __attribute__((warn_unused_result));

/* Returns the JSON schema of the values file, for use in editors. The caller frees the string. */
char *values_schema(const struct values_options *options) __attribute__((warn_unused_result));

#endif
