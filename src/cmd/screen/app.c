#include "cmd/screen/app.h"

#define DETAIL_INDENT "                       " /* As wide as the first two columns. */
#define LABEL_INDENT  "           "             /* As wide as the label "cause" with its padding. */

static const enum term_style result_styles[] = { [APP_NOT_CHECKED] = TERM_PLAIN,
	                                         [APP_NOT_USED] = TERM_DIM,
	                                         [APP_OK] = TERM_GREEN,
	                                         [APP_WARNING] = TERM_YELLOW,
	                                         [APP_FAILED] = TERM_RED };

/* Adds prefix and text, wrapped on a terminal. Further lines begin with indent, which is as wide as prefix. */
static void add_wrapped(struct buf *out, const struct term *term, const char *prefix, const char *text,
                        const char *indent)
{
	_cleanup_free_ char *shown = term_visible(term, text);

	buf_adds(out, prefix);
	term_finish_line(out, shown, strlen(indent), term->width, indent);
}

static void add_verdict(const struct app_report *report, const struct app *app, const struct term *term,
                        struct buf *out)
{
	static const enum term_style styles[] = {
		[APP_VERDICT_OK] = TERM_GREEN, [APP_VERDICT_FAILED] = TERM_RED, [APP_VERDICT_UNKNOWN] = TERM_YELLOW
	};
	const char *verdict = app_verdict_name(report->verdict);
	_cleanup_free_ char *text = xasprintf("%s/%s in namespace %s: %s", app->reference.kind->word,
	                                      app->reference.name, app->reference.namespace_name, report->summary);
	_cleanup_free_ char *indent = xasprintf("%*s", (int)strlen(verdict) + 2, "");
	_cleanup_free_ char *prefix =
	    xasprintf("%s%s%s  ", term_style(term, styles[report->verdict]), verdict, term_reset(term));

	add_wrapped(out, term, prefix, text, indent);
}

static void add_row(const char *name, const struct app_step *step, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *prefix =
	    xasprintf("%-8s  %s%-11s%s  ", name, term_style(term, result_styles[step->result]),
	              app_result_name(step->result), term_reset(term));

	add_wrapped(out, term, prefix, step->detail, DETAIL_INDENT);
}

static void add_command(const char *label, const char *text, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *command = term_visible(term, text);

	buf_addf(out, "    %s   ", label);
	term_add_command(out, command, strlen(LABEL_INDENT), term->width, LABEL_INDENT);
	buf_addc(out, '\n');
}

/* Adds a step's cause, the suggested commands and the cure. */
static void add_advice(const char *name, const struct app_step *step, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *help = step->cure ? cure_command(step->cure) : NULL;

	if (!step->cause && step->next.count == 0)
		return;
	buf_addc(out, '\n');
	term_add_styled(out, term, result_styles[step->result], app_result_name(step->result));
	buf_addf(out, ": %s\n", name);
	if (step->cause)
		add_wrapped(out, term, "    cause  ", step->cause, LABEL_INDENT);
	for (size_t i = 0; i < step->next.count; i++)
		add_command(i == 0 ? "next" : "then", step->next.items[i], term, out);
	if (help && !strv_contains(&step->next, help))
		add_command("help", help, term, out);
}

static bool is_log_in_causes(const struct app_report *report)
{
	ARRAY_FOR_EACH (step, report->steps, APP_STEPS)
		if (report->log.count == 1 && step->cause && strstr(step->cause, report->log.items[0]))
			return true;
	return false;
}

static void add_log(const struct app_report *report, const struct app *app, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *heading = NULL;

	if (!report->log_container || is_log_in_causes(report) ||
	    (report->log.count == 0 && app->traffic.agent && !err_is_set(&app->log_err)))
		return;
	if (app->log_err.kind == ERR_FORBIDDEN)
		heading = xstrdup("The log was not checked: permission denied for pods/log.");
	else if (err_is_set(&app->log_err))
		heading = xasprintf("The log was not checked: %s", app->log_err.message);
	else if (report->log.count > 0)
		heading = xasprintf("Recent log lines about Consul, from container %s:", report->log_container);
	else
		heading = xasprintf("Container %s has logged nothing about Consul recently.", report->log_container);
	buf_addc(out, '\n');
	add_wrapped(out, term, "", heading, "");
	ARRAY_FOR_EACH (line, report->log.items, report->log.count)
		add_wrapped(out, term, "  > ", *line, "    ");
}

void app_screen(const struct app_report *report, bool is_wide, bool has_headers, const struct term *term,
                struct buf *out)
{
	const struct app *app = report->shown;
	size_t rows = 0;

	add_verdict(report, app, term, out);
	if (report->is_brief && report->hint)
		add_wrapped(out, term, "", report->hint, "");
	if (report->is_brief)
		return;
	buf_adds(out, has_headers ? "\nSTEP      RESULT       DETAIL\n" : "\n");
	add_row("requests", &report->requests, term, out);
	for (enum app_step_id id = APP_POD; id < APP_STEPS; id++)
		if (is_wide || report->steps[id].result != APP_NOT_USED)
			add_row(app_step_name(id), &report->steps[id], term, out);
	if (report->steps[APP_POD].is_independent)
		add_advice(app_step_name(APP_POD), &report->steps[APP_POD], term, out);
	for (enum app_step_id id = APP_SERVERS; id < APP_STEPS; id++)
		add_advice(app_step_name(id), &report->steps[id], term, out);
	/*
	 * A pod that keeps crashing is often only a symptom of another failed step. If that is possible here, the
	 * advice about the pod comes after the advice about the other steps.
	 */
	if (!report->steps[APP_POD].is_independent)
		add_advice(app_step_name(APP_POD), &report->steps[APP_POD], term, out);
	add_advice("requests", &report->requests, term, out);
	ARRAY_FOR_EACH (finding, report->findings, report->finding_count)
		add_advice(finding->detail, finding, term, out);
	add_log(report, app, term, out);
	if (report->hint)
		add_wrapped(out, term, "\n", report->hint, "");
	for (const char *at = buf_text(out); *at; at++)
		rows += *at == '\n';
	if (term->rows > 0 && rows >= term->rows) {
		buf_addc(out, '\n');
		add_verdict(report, app, term, out);
	}
}
