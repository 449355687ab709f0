/*
 * consul/manifest/values_fields.h - the types of the fields in a values file. consul/manifest/settings.h has the top-level keys.
 */
#ifndef CONSUL_VALUES_FIELDS_H
#define CONSUL_VALUES_FIELDS_H

#include <stdbool.h>

#include "util/option.h"

enum values_kind {
	VALUES_TEXT,
	VALUES_NUMBER,
	VALUES_FLAG,
	VALUES_PORT,       /* 8501, or the name of a container's port */
	VALUES_QUANTITY,   /* "500m", "1Gi", 2 */
	VALUES_TEXTS,      /* an object: any keys, with strings */
	VALUES_QUANTITIES, /* an object: any keys, with quantities */
	VALUES_OBJECT,     /* an object with these fields */
	VALUES_SETTINGS,   /* of consul/manifest/user_config.h: an object, or HCL */
	VALUES_FREE,       /* an object that others check */
	VALUES_OPTION,     /* the value of an option */
};

struct values_field {
	const char *name; /* NULL ends the table */
	enum values_kind kind;
	bool is_list; /* of that kind */
	bool is_required;
	bool keeps_null;                   /* VALUES_OBJECT: a key with null removes the default of deploy */
	const struct values_field *fields; /* VALUES_OBJECT */
	const char *const *choices;        /* VALUES_TEXT; NULL: any text */
	const struct option *option;       /* VALUES_OPTION */
	const char *help;                  /* NULL: Kubernetes' documentation has it */
};

/* The fields of the objects that settings accept. */
extern const struct values_field values_resources[], values_toleration[], values_affinity[], values_spread_constraint[],
    values_pull_secret[], values_pod_security[], values_container_security[], values_variable[], values_variables_from[],
    values_volume[], values_volume_mount[], values_service[], values_issuer[], values_network_policy[];

/* Returns the field with this name, or NULL if there is none. */
const struct values_field *values_find_field(const struct values_field *fields, const char *name);

#endif
