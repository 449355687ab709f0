/*
 * consul/manifest/values_fields.h - defines the types of the fields in a values file. The top-level keys are in
 * consul/manifest/settings.h.
 */
#ifndef CONSUL_VALUES_FIELDS_H
#define CONSUL_VALUES_FIELDS_H

#include <stdbool.h>

#include "util/option.h"

enum values_kind {
	VALUES_TEXT,
	VALUES_NUMBER,
	VALUES_FLAG,
	VALUES_PORT,       /* a port number, or the name of a container port */
	VALUES_QUANTITY,   /* "500m", "1Gi", 2 */
	VALUES_TEXTS,      /* an object with any keys, whose values are strings */
	VALUES_QUANTITIES, /* an object with any keys, whose values are quantities */
	VALUES_OBJECT,     /* an object whose keys are listed in `fields` */
	VALUES_SETTINGS,   /* Consul settings (consul/manifest/user_config.h), as an object or as HCL */
	VALUES_FREE,       /* an object whose contents are not validated here */
	VALUES_OPTION,     /* the value of a command-line option */
};

struct values_field {
	const char *name; /* NULL marks the end of the table */
	enum values_kind kind;
	bool is_list; /* the value is a list of items of this kind */
	bool is_required;
	bool is_switch;                    /* for VALUES_OBJECT: true stands for {}, and false for no value */
	bool keeps_null;                   /* for VALUES_OBJECT: a key set to null removes deploy's default */
	const struct values_field *fields; /* for VALUES_OBJECT: the allowed keys */
	const char *const *choices;        /* for VALUES_TEXT: the allowed strings, or NULL to allow any string */
	int64_t min, max;                  /* for VALUES_NUMBER: the range of a whole number, unless max is 0 */
	const struct option *option;       /* for VALUES_OPTION: the command-line option */
	/* The help text. It is NULL for VALUES_OPTION, and for fields that the Kubernetes documentation describes. */
	const char *help;
};

/* Each of these tables lists the fields of one type of nested object in a values file, such as a toleration. */
extern const struct values_field values_resources[], values_toleration[], values_affinity[], values_spread_constraint[],
    values_pull_secret[], values_pod_security[], values_container_security[], values_variable[], values_variables_from[],
    values_volume[], values_volume_mount[], values_service[], values_issuer[], values_network_policy[];

/* The key "clients". Like the option keys, it is not stored with the values (consul/model/tokens/declaration.h). */
extern const struct values_field values_clients;

/* Returns the field with this name, or NULL if there is none. */
const struct values_field *values_find_field(const struct values_field *fields, const char *name);

#endif
