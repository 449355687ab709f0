/*
 * consul/manifest/values.h - the values file of `deploy --values`: what people set for the objects of a cluster. Pure.
 *
 * The table in consul/manifest/settings.h defines the values, and where each value applies. The file can also contain keys
 * that correspond to command-line options. Option keys are not stored, because the plugin reads them from the cluster's objects.
 *
 * Where the values are: in the annotation MANIFEST_ANNOTATION_VALUES of the StatefulSet, as JSON.
 *  - They are applied in one step with the pod template that is made with them, and a change there restarts no server.
 *  - Kubernetes copies the annotations into each ControllerRevision: --rollback finds the values of the earlier template.
 *  - They are deleted with the StatefulSet.
 * Consul's settings ("config") take effect where those of --set-config do: in an annotation of the pod template.
 */
#ifndef CONSUL_VALUES_H
#define CONSUL_VALUES_H

#include <stddef.h>

#include <cjson/cJSON.h>

#include "consul/manifest/settings.h"
#include "util/err.h"
#include "util/option.h"
#include "util/str.h"

/* Largest values as JSON: Kubernetes takes at most 256 KiB of annotations for one object. */
#define VALUES_TEXT_MAX ((size_t)128 * 1024)

#define VALUES_NAMES      "certificateNames"
#define VALUES_ISSUER     "certificateIssuer"
#define VALUES_TLS_SECRET "certificateSecret"

/* Options whose keys may stand in the file. One without a table ends a list. */
struct values_options {
	const struct option *table;
	const char *group; /* the key of the object that has them */
	const char *help;  /* of the group */
};

/* What a file says. Owned. */
struct values_file {
	cJSON *values;
	bool is_blank; /* it has no document, not even {} */
	cJSON *keys; /* those of options, each with its text for the option; NULL: the file has none */
};

/*
 * Reads YAML or JSON: one object, or nothing. Keys without a value are left out, except in security contexts; a label or an
 * annotation without one is an error. ERR_CONFIG names all wrong keys, each with its line. options may be NULL.
 */
int values_parse(const char *text, size_t length, const struct values_options *options, struct values_file *ret_file,
		 struct err *err) __attribute__((warn_unused_result));
void values_file_release(struct values_file *file);

/* The values in these annotations; NULL: there are none. Owned by the caller. ERR_INVALID: they are no JSON object. */
int values_stored(const cJSON *annotations, cJSON **ret_values, struct err *err) __attribute__((warn_unused_result));

/* Those of a StatefulSet, which may be NULL. New; NULL: it has none that can be read. */
cJSON *values_of(const cJSON *set) __attribute__((warn_unused_result));

/*
 * Applies the settings of the servers' workload, which may be NULL, to another pod or pod template. The target is
 * SETTING_AGENTS, SETTING_SNAPSHOT_JOBS or SETTING_IMAGE_CHECK.
 */
void values_add_to_pod(const cJSON *set, enum setting_target target, cJSON *pod);

/* Adds what values (NULL: none) say of one rendered object of the cluster NAME. */
void values_add(const cJSON *values, const char *name, cJSON *object);

/*
 * Consul's settings after values replace those of before (NULL: none): live, without what only before has, and with what
 * values have. HCL stays text unless settings of both must be joined. New; NULL: there are no settings.
 */
cJSON *values_config(const cJSON *before, const cJSON *values, const cJSON *live) __attribute__((warn_unused_result));

/* Adds VALUES_NAMES of values (NULL: none), each once, and as struct certificate has them. */
void values_certificate_names(const cJSON *values, struct strv *names);

/* Whether values (NULL: none) leave the servers' certificate to another tool. */
bool values_name_tls_secret(const cJSON *values);

/*
 * The Secret with that certificate, for the cluster NAME. A new string. An issuer gets its own, so that it cannot replace the CA
 * under running servers.
 */
char *values_tls_secret(const cJSON *values, const char *name) __attribute__((warn_unused_result));

/* Adds what before has and values have not, as paths: "resources.limits". */
void values_list_removed(const cJSON *before, const cJSON *values, struct strv *paths);

/* The values of a rollback: those of pods from earlier, the others from live. Either may be NULL. New object. */
cJSON *values_going_back(const cJSON *earlier, const cJSON *live) __attribute__((warn_unused_result));

/* The JSON schema of a values file, for editors. New string. */
char *values_schema(const struct values_options *options) __attribute__((warn_unused_result));

#endif
