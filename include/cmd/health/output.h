/*
 * cmd/health/output.h - parses the value of `health -o`, and produces the output in each format. This code sends no
 * requests.
 */
#ifndef CMD_HEALTH_OUTPUT_H
#define CMD_HEALTH_OUTPUT_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "util/buf.h"
#include "util/err.h"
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

/*
 * Lists the format names in the order of enum health_format, and is NULL-terminated. The name "jsonpath=" includes the
 * "=", because a template follows it. Shell completion offers these names.
 */
extern const char *const health_format_names[];

struct health_output {
	enum health_format format;
	bool allow_missing;     /* Whether missing keys in a template are ignored. */
	bool fails_on_clients; /* Whether the nagios format reports a client fault as WARNING. */
	struct jsonpath *path;  /* The parsed template, for HEALTH_JSONPATH. */
};

#define HEALTH_OUTPUT_INIT { 0 }

/*
 * Parses the value of -o. `template` is the value of --template for `-o jsonpath`, or NULL. Fails with ERR_USAGE and
 * kubectl's message if the format is unknown, or if the template is missing or invalid.
 */
int health_output_parse(const char *text, const char *template, struct health_output *ret_output, struct err *err)
	__attribute__((warn_unused_result));
void health_output_release(struct health_output *output);

/* Returns true for the human-readable formats, whose lines are fitted to the terminal. */
bool health_output_is_screen(const struct health_output *output);

/* Returns true if --watch supports the format. */
bool health_output_can_watch(const struct health_output *output);

/*
 * Appends the report in a machine-readable format. If `stream` is true, the report is one of a series: JSON is printed
 * on one line, and a YAML document starts with "---". On a terminal, control characters from the cluster are escaped.
 * Fails with ERR_INVALID if the template does not match the report.
 */
int health_output_add(const struct health_output *output, const struct cluster_state *state,
		      const struct assessment *assessment, bool stream, const struct term *term, struct buf *out,
		      struct err *err) __attribute__((warn_unused_result));

/*
 * health_output_is_object returns true for JSON, YAML and jsonpath, the formats that can print any object.
 * health_output_add_object appends `json` in one of these formats, in the same way as health_output_add.
 */
bool health_output_is_object(const struct health_output *output);
int health_output_add_object(const struct health_output *output, const cJSON *json, bool stream, const struct term *term,
                             struct buf *out, struct err *err) __attribute__((warn_unused_result));

#endif
