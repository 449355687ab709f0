/*
 * cmd/health/output.h - the formats of `health -o`, and the output in each. Pure.
 */
#ifndef CMD_HEALTH_OUTPUT_H
#define CMD_HEALTH_OUTPUT_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "cmd/screen/health.h"
#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "util/buf.h"
#include "util/err.h"
#include "util/jsonpath.h"
#include "util/term.h"

enum health_format {
	HEALTH_TABLE,
	HEALTH_WIDE,
	HEALTH_NAME,
	HEALTH_JSON,
	HEALTH_YAML,
	HEALTH_JSONPATH,
	HEALTH_NAGIOS,
	HEALTH_OPENMETRICS,
};

/* As users type them, in this order, ended by NULL; the one with a template ends in "=". Completion offers them. */
extern const char *const health_format_names[];

struct health_output {
	enum health_format format;
	bool allow_missing;     /* of keys in a template */
	bool fails_on_clients; /* for nagios: a client fault is a WARNING */
	struct jsonpath *path;  /* of HEALTH_JSONPATH */
};

#define HEALTH_OUTPUT_INIT { 0 }

/*
 * Reads the value of -o; template: the value of --template for `-o jsonpath`, or NULL. ERR_USAGE, with kubectl's message:
 * unknown format, no template, or an invalid one.
 */
int health_output_parse(const char *text, const char *template, struct health_output *ret_output, struct err *err)
	__attribute__((warn_unused_result));
void health_output_release(struct health_output *output);

/* Whether it is a screen for people, whose lines fit the terminal. */
bool health_output_is_screen(const struct health_output *output);

/* Whether --watch supports it. */
bool health_output_can_watch(const struct health_output *output);

/*
 * Adds the output in a format that is not a screen. stream: one of many; JSON is then one line, YAML a document with "---".
 * ERR_INVALID: the template does not match the report. On a terminal, control characters from the cluster are escaped.
 */
int health_output_add(const struct health_output *output, const struct cluster_state *state,
		      const struct assessment *assessment, bool stream, const struct term *term, struct buf *out,
		      struct err *err) __attribute__((warn_unused_result));

/* The same for any object, in JSON, in YAML or by a template: other formats are not for lists. */
bool health_output_is_object(const struct health_output *output);
int health_output_add_object(const struct health_output *output, const cJSON *json, bool stream, const struct term *term,
                             struct buf *out, struct err *err) __attribute__((warn_unused_result));

#endif
