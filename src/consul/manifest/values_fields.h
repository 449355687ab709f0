/*
 * The table of all keys of a values file (consul/manifest/values.h). Used by src/consul/manifest/values*.c only.
 */
#ifndef CONSUL_VALUES_FIELDS_H
#define CONSUL_VALUES_FIELDS_H

#include <stdbool.h>

#include "consul/manifest/values.h"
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
	bool is_of_pods;                   /* a key of the file that changes the pod template */
	bool keeps_null;                   /* VALUES_OBJECT: a key with null removes the default of deploy */
	const struct values_field *fields; /* VALUES_OBJECT */
	const char *const *choices;        /* VALUES_TEXT; NULL: any text */
	const struct option *option;       /* VALUES_OPTION */
	const char *help;                  /* NULL: Kubernetes' documentation has it */
};

/* The keys of the file. */
extern const struct values_field values_fields[];

/* NULL: the table has no such key. */
const struct values_field *values_find_field(const struct values_field *fields, const char *name);

/* All keys of the file: those of options, then values_fields. The tables of groups follow it, in the same new block. */
struct values_field *values_all_fields(const struct values_options *options) __attribute__((warn_unused_result));

#endif
