/*
 * Implements `kubectl consul report`, which saves a diagnostic archive to attach to a support ticket (see
 * tasks/report/archive.h).
 */
#include <stdlib.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/examine.h"
#include "cmd/common/live_progress.h"
#include "cmd/screen/health.h"
#include "consul/health/output/json.h"
#include "cmd/screen/history.h"
#include "consul/history/collect.h"
#include "tasks/report/archive.h"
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
	struct cluster_state state;
	bool is_observed; /* If false, `state` contains little more than the StatefulSet. */
	struct report_archive archive;
	struct term_live live;
	char *path; /* The output file, or "-" for standard output. */
	struct private_file file;
	uint64_t size;
};

/* ------------------------------------------------------------------------------------------ collecting */

static void show_step(struct report_run *run, const char *line)
{
	if (run->live.term.is_tty)
		live_show(&run->live, line, line);
}

/*
 * Redacts secrets in the findings. This must happen before the text is wrapped, because a secret that is split across
 * two lines would not be found.
 */
static void redact_in_findings(struct redactor *redactor, struct findings *findings)
{
	for (struct finding *finding = findings->items; finding < findings->items + findings->count; finding++) {
		char **texts[] = { &finding->message, &finding->cause, &finding->command, &finding->obstacle };

		for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
			if (*texts[i])
				replace_string(texts[i], redact_in_text(redactor, *texts[i]));
		for (size_t i = 0; i < finding->evidence_count; i++)
			replace_string(&finding->evidence[i].text, redact_in_text(redactor, finding->evidence[i].text));
	}
}

static int add_health(struct report_run *run, struct err *err)
{
	const struct health_screen_options options = { .wide = true, .program = run->context->program->name };
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_buf_ struct buf text = BUF_TEXT;

	if (examine(run->cluster, &run->state, &assessment, err) < 0)
		return -1;
	redact_in_findings(&run->archive.redactor, &assessment.findings);
	health_screen(&run->state, &assessment, &options, &(struct term){ .utf8 = true }, &text);
	report_add(&run->archive, NULL, "health.txt", json_string(buf_text(&text)));
	report_add(&run->archive, NULL, "health.json", health_json(&run->state, &assessment));
	return 0;
}

/* The evidence is redacted before it is wrapped. It quotes the logs, so `--tail 0` omits it. */
static int add_history(struct report_run *run, struct err *err)
{
	_cleanup_(history_release) struct history history = { 0 };
	_cleanup_buf_ struct buf text = BUF_TEXT;

	if (history_collect(run->cluster, &run->state, HISTORY_DEFAULT_MS,
	                    cluster_deadline(run->cluster, REQUEST_REQUIRED), &history, err) < 0)
		return -1;
	ARRAY_FOR_EACH (incident, history.incidents.items, history.incidents.count)
		ARRAY_FOR_EACH (quote, incident->quotes, incident->quote_count)
			replace_string(&quote->text, redact_in_text(&run->archive.redactor,
			                                            run->options->tail > 0 ? quote->text : HIDDEN));
	history_screen(&history, &(struct term){ .utf8 = true }, true, &text);
	report_add(&run->archive, NULL, "history.txt", json_string(buf_text(&text)));
	report_add(&run->archive, NULL, "history.json", history_json(&history));
	return 0;
}

/*
 * Observes the cluster. Fails only if no cluster is found or the user interrupts. Other errors are recorded in the
 * archive.
 */
static int observe_cluster(struct report_run *run, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	run->is_observed = cluster_observe(run->cluster, OBSERVE_FOR_HEALTH | OBSERVE_DEEP, CLUSTER_OBSERVE_MS,
	                                   &run->state, &failure) == 0;
	if (run->is_observed)
		return 0;
	if (failure.kind == ERR_INTERRUPTED || !run->state.set.name)
		return err_move(err, &failure);
	report_miss(&run->archive, &failure, "health");
	return 0;
}

static int collect_versions(struct report_run *run, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_json_ cJSON *server = NULL;
	_cleanup_free_ char *own = cmd_version_line(run->context->program);
	const char *kubernetes;

	if (kube_get_optional(cluster->client, "/version", cluster_deadline(cluster, REQUEST_VERDICT), &server, err) <
	    0)
		return -1;
	kubernetes = json_string_at(server, "gitVersion");
	report_add(&run->archive, NULL, "versions.txt",
	           json_stringf("%sKubernetes %s\n", own, kubernetes ? kubernetes : "(version unknown)"));
	return 0;
}

static int collect(struct report_run *run, struct err *err)
{
	show_step(run, "Checking the servers\n");
	if (observe_cluster(run, err) < 0)
		return -1;
	show_step(run, "Reading objects and events\n");
	if (collect_versions(run, err) < 0 || report_collect_objects(&run->archive, run->cluster, &run->state, err) < 0)
		return -1;
	show_step(run, "Querying the servers and reading their logs\n");
	if (report_collect_servers(&run->archive, run->cluster, &run->state, run->options->tail, err) < 0)
		return -1;
	if (!run->is_observed)
		return 0;
	return add_health(run, err) < 0 ? -1 : add_history(run, err);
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
	const struct strv *missing = &run->archive.missing;
	_cleanup_free_ char *size = size_text(run->size);
	_cleanup_free_ char *path = str_visible(is_to_output(run) ? "standard output" : run->path, 0);

	fprintf(is_to_output(run) ? context->messages : context->output, "report saved: %s (%zu files, %s)\n", path,
	        run->archive.file_count, size);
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
	if (status < 0 || report_write(&run->archive, top, now_s, pour, run, err) < 0 ||
	    (!is_to_output(run) && private_file_commit(&run->file, err) < 0))
		return -1;
	connect_notify_found(context, &run->state);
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
		.state = CLUSTER_STATE_INIT,
		.path = operands->count > 0 ? xstrdup(operands->items[0]) : xasprintf("%s.tar.gz", top),
		.file = PRIVATE_FILE_INIT,
	};
	int status = report(&run, top, now_s, err);

	(void)ret_exit_code;
	private_file_release(&run.file);
	report_release(&run.archive);
	cluster_state_release(&run.state);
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
