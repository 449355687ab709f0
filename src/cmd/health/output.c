#include "cmd/health/output.h"

#include "consul/health/output/monitoring.h"
#include "consul/health/output/json.h"
#include "util/json.h"
#include "util/jsonpath.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/yaml.h"

#define TEMPLATE_PREFIX "jsonpath="

/* The names must be in the order of enum health_format. */
const char *const health_format_names[] = { "table",     "wide",   "name",        "json", "yaml",
	                                    "jsonpath=", "nagios", "openmetrics", NULL };

static int wrong_format(const char *text, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; health_format_names[i]; i++)
		strv_addf(&names, "%.*s", (int)strcspn(health_format_names[i], "="), health_format_names[i]);
	strv_sort(&names);
	list = strv_join(&names, ",", ",");
	return err_set(err, ERR_USAGE,
	               "unable to match a printer suitable for the output format \"%s\", allowed formats are: %s", text,
	               list);
}

static int parse_template(const char *template, struct health_output *output, struct err *err)
{
	output->format = HEALTH_JSONPATH;
	if (str_is_empty(template))
		return err_set(err, ERR_USAGE, "template format specified but no template given");
	return jsonpath_parse(template, &output->path, err);
}

int health_output_parse(const char *text, const char *template, struct health_output *ret_output, struct err *err)
{
	if (str_starts_with(text, TEMPLATE_PREFIX))
		return parse_template(text + strlen(TEMPLATE_PREFIX), ret_output, err);
	if (str_equal(text, "jsonpath"))
		return parse_template(template, ret_output, err);
	for (int i = 0; health_format_names[i]; i++) {
		if (str_equal(health_format_names[i], text) || (i == HEALTH_TABLE && !*text)) {
			ret_output->format = (enum health_format)i;
			return 0;
		}
	}
	return wrong_format(text, err);
}

void health_output_release(struct health_output *output)
{
	jsonpath_free(output->path);
	*output = (struct health_output)HEALTH_OUTPUT_INIT;
}

bool health_output_is_screen(const struct health_output *output)
{
	return output->format == HEALTH_TABLE || output->format == HEALTH_WIDE;
}

bool health_output_can_watch(const struct health_output *output)
{
	return output->format != HEALTH_NAGIOS && output->format != HEALTH_OPENMETRICS;
}

/* ------------------------------------------------------------------------------------------- printing */

/*
 * Appends jsonpath output with its control characters escaped, because they come from the cluster's data. Line breaks
 * and tabs are kept, because they come from the user's template.
 */
static void add_harmless(const char *text, struct buf *out)
{
	while (*text) {
		size_t length = strcspn(text, "\n\t");
		_cleanup_free_ char *part = xstrndup(text, length);
		_cleanup_free_ char *visible = str_visible(part, 0);

		buf_adds(out, visible);
		text += length;
		if (*text)
			buf_addc(out, *text++);
	}
}

static int add_path(const struct health_output *output, const cJSON *json, const struct term *term, struct buf *out,
                    struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	if (jsonpath_print(output->path, json, output->allow_missing, &text, err) < 0)
		return -1;
	if (term->is_tty)
		add_harmless(buf_text(&text), out);
	else
		buf_adds(out, buf_text(&text));
	return 0;
}

bool health_output_is_object(const struct health_output *output)
{
	return output->format == HEALTH_JSON || output->format == HEALTH_YAML || output->format == HEALTH_JSONPATH;
}

int health_output_add_object(const struct health_output *output, const cJSON *json, bool stream,
                             const struct term *term, struct buf *out, struct err *err)
{
	_cleanup_free_ char *text = NULL;

	if (output->format == HEALTH_JSONPATH)
		return add_path(output, json, term, out, err);
	if (output->format == HEALTH_YAML) {
		text = yaml_text(json);
		buf_addf(out, "%s%s", stream ? "---\n" : "", text);
	} else {
		text = stream ? json_text(json) : json_text_pretty(json);
		buf_addf(out, "%s%s", text, stream ? "\n" : "");
	}
	return 0;
}

int health_output_add(const struct health_output *output, const struct cluster_state *state,
                      const struct assessment *assessment, bool stream, const struct term *term, struct buf *out,
                      struct err *err)
{
	if (output->format == HEALTH_NAME) {
		_cleanup_free_ char *name = str_visible(state->set.name, 0);

		buf_addf(out, "%s.apps/%s\n", kube_workload_word(state->set.workload), name);
	} else if (output->format == HEALTH_NAGIOS) {
		_cleanup_free_ char *line = health_nagios(state, assessment, output->fails_on_clients),
		                    *shown = term_text(term, line);

		buf_addf(out, "%s\n", shown);
	} else if (output->format == HEALTH_OPENMETRICS) {
		health_metrics(state, assessment, out);
	} else {
		_cleanup_json_ cJSON *json = health_json(state, assessment);

		return health_output_add_object(output, json, stream, term, out, err);
	}
	return 0;
}
