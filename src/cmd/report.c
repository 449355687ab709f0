/*
 * Implements `kubectl consul report`, which saves a diagnostic archive to attach to a support ticket (see
 * tasks/report/archive.h).
 */
#include <stdlib.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/screen/health.h"
#include "consul/health/output/json.h"
#include "cmd/screen/history.h"
#include "tasks/report/survey.h"
#include "snapshot/file.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/private_file.h"

#define TIMEOUT_MS ((int64_t)5 * 60 * 1000)

enum { MISSING_SHOWN = 5 };

struct report_options {
	bool overwrite;
	int64_t tail;
};

static const struct option report_option_table[] = {
	OPTION(struct report_options, overwrite, OPTION_FLAG, "overwrite",
	       .help = "Replace the file if it exists. The old file is kept until the new file is complete."),
	OPTION(struct report_options, tail, OPTION_INT, "tail", .min = 0, .max = 1000000, .value_name = "N",
	       .default_text = "20000",
	       .help = "Number of recent lines to include from each log. Use 0 to omit the logs."),
	{ 0 },
};

struct report_run {
	const struct cmd_context *context;
	const struct report_options *options;
	struct consul_cluster *cluster;
	struct report_survey survey;
	struct term_live live;
	char *path; /* The output file, or "-" for standard output. */
	struct private_file file;
	uint64_t size;
};

/* ------------------------------------------------------------------------------------------ collecting */

static void show_step(void *context, const char *step)
{
	struct term_live *live = context;
	_cleanup_free_ char *line = xasprintf("%s\n", step);

	if (live->term.is_tty)
		live_show(live, line, line);
}

static void add_screens(struct report_survey *survey, const char *program)
{
	const struct health_screen_options options = { .wide = true, .program = program };
	const struct term term = { .utf8 = true };
	_cleanup_buf_ struct buf health = BUF_TEXT, history = BUF_TEXT;

	health_screen(&survey->state, &survey->assessment, &options, &term, &health);
	report_add(&survey->archive, NULL, "health.txt", json_string(buf_text(&health)));
	report_add(&survey->archive, NULL, "health.json", health_json(&survey->state, &survey->assessment));
	history_screen(&survey->history, &term, true, &history);
	report_add(&survey->archive, NULL, "history.txt", json_string(buf_text(&history)));
	report_add(&survey->archive, NULL, "history.json", history_json(&survey->history));
}

static int collect(struct report_run *run, struct err *err)
{
	const struct progress progress = { .notify = show_step, .context = &run->live };
	_cleanup_free_ char *version_line = cmd_version_line(run->context->program);

	run->survey.cluster = run->cluster;
	run->survey.log_lines = run->options->tail;
	run->survey.version_line = version_line;
	if (report_survey_run(&run->survey, &progress, err) < 0)
		return -1;
	if (run->survey.is_observed)
		add_screens(&run->survey, run->context->program->name);
	return 0;
}

/* --------------------------------------------------------------------------------------------- writing */

static bool is_to_output(const struct report_run *run)
{
	return str_equal(run->path, "-");
}

/* Returns a name such as "consul-report-2026-01-31T100000Z". The caller frees the result. */
static char *directory_name(int64_t time_s)
{
	_cleanup_free_ char *time = clock_format_rfc3339(time_s);
	size_t kept = 0;

	for (size_t i = 0; time[i]; i++)
		if (time[i] != ':')
			time[kept++] = time[i];
	return xasprintf("consul-report-%.*s", (int)kept, time);
}

static int open_target(struct report_run *run, struct err *err)
{
	run->file.replaces = run->options->overwrite;
	if (!is_to_output(run))
		return private_file_open(&run->file, run->path, err);
	if (!run->context->output_term.is_tty)
		return 0;
	err_set(err, ERR_USAGE, "cannot write a compressed archive to a terminal");
	return err_hint(err, "specify a file name, or redirect the output");
}

static int pour(void *context, const void *bytes, size_t count, struct err *err)
{
	struct report_run *run = context;

	run->size += count;
	if (is_to_output(run))
		return snapshot_file_write(run->context->output, bytes, count, err);
	return private_file_write(&run->file, bytes, count, err);
}

static void notify_result(const struct report_run *run)
{
	const struct cmd_context *context = run->context;
	const struct strv *missing = &run->survey.archive.missing;
	_cleanup_free_ char *size = size_text(run->size);
	_cleanup_free_ char *path = str_visible(is_to_output(run) ? "standard output" : run->path, 0);

	fprintf(is_to_output(run) ? context->messages : context->output, "report saved: %s (%zu files, %s)\n", path,
	        run->survey.archive.file_count, size);
	fflush(context->output);
	for (size_t i = 0; i < missing->count && i < MISSING_SHOWN; i++)
		cmd_notify(context, "not included: %s", missing->items[i]);
	if (missing->count > MISSING_SHOWN)
		cmd_notify(context, "not included: %zu more, listed in missing.txt in the archive",
		           missing->count - MISSING_SHOWN);
	cmd_notify(context,
	           "Secrets are redacted, but names and addresses are not. Review the archive before you share it.");
}

static int report(struct report_run *run, const char *top, int64_t now_s, struct err *err)
{
	const struct cmd_context *context = run->context;
	int status;

	if (connect_open(context, &run->cluster, err) < 0 || open_target(run, err) < 0)
		return -1;
	run->cluster->deadline_ms = cmd_deadline_ms(context, TIMEOUT_MS);
	live_begin(&run->live, run->cluster, context->messages, &context->messages_term);
	status = collect(run, err);
	term_live_clear(&run->live);
	live_end(&run->live, run->cluster);
	if (status < 0 || report_write(&run->survey.archive, top, now_s, pour, run, err) < 0 ||
	    (!is_to_output(run) && private_file_commit(&run->file, err) < 0))
		return -1;
	connect_notify_found(context, &run->survey.state);
	notify_result(run);
	return 0;
}

static int run_report(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct strv *operands = &context->words->operands;
	const int64_t now_s = clock_wall_s();
	_cleanup_free_ char *top = directory_name(now_s);
	struct report_run run = {
		.context = context,
		.options = context->options,
		.survey = REPORT_SURVEY_INIT,
		.path = operands->count > 0 ? xstrdup(operands->items[0]) : xasprintf("%s.tar.gz", top),
		.file = PRIVATE_FILE_INIT,
	};
	int status = report(&run, top, now_s, err);

	(void)ret_exit_code;
	private_file_release(&run.file);
	report_survey_release(&run.survey);
	free(run.path);
	return status;
}

const struct command cmd_report = {
	.name = "report",
	.is_diagnostic = true,
	.group = "Access, Debugging and Backup Commands",
	.summary = "Save a diagnostic archive that contains no secrets",
	.also = "debug bundle dump support diagnostics",
	.operands = "[FILE|-]",
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.options = report_option_table,
	.options_size = sizeof(struct report_options),
	.run = run_report,
};
