/* `kubectl consul report`: one archive for a ticket (consul/report/archive.h). */
#include <stdlib.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/screen/health.h"
#include "consul/health/output_json.h"
#include "consul/report/archive.h"
#include "snapshot/file.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/private_file.h"

#define TIMEOUT_MS ((int64_t)5 * 60 * 1000)
#define OBSERVE_MS ((int64_t)30 * 1000)
#define VERSION_MS ((int64_t)10 * 1000)

enum { MISSING_SHOWN = 5 };

struct report_options {
	bool overwrite;
	int64_t tail;
};

static const struct option report_option_table[] = {
	OPTION(struct report_options, overwrite, OPTION_FLAG, "overwrite",
	       .help = "Replace the file if it exists. The old one stays until the new one is complete."),
	OPTION(struct report_options, tail, OPTION_INT, "tail", .min = 0, .max = 1000000, .value_name = "N",
	       .default_text = "20000", .help = "The last N lines of each log. 0 leaves the logs out."),
	{ 0 },
};

struct reporting {
	const struct cmd_context *context;
	const struct report_options *options;
	struct handle *handle;
	struct snapshot snapshot;
	bool is_observed; /* else the snapshot has little more than the StatefulSet */
	struct bundle bundle;
	struct term_live live;
	char *path; /* "-": standard output */
	struct backup_file file;
	uint64_t size;
};

/* ------------------------------------------------------------------------------------------ collecting */

static void show_step(struct reporting *reporting, const char *line)
{
	if (reporting->live.term.is_tty)
		live_show(&reporting->live, line, line);
}

/* Before the screen wraps them: a secret on two lines would not be found. */
static void hide_in_findings(struct hider *hider, struct findings *findings)
{
	for (struct finding *finding = findings->items; finding < findings->items + findings->count; finding++) {
		char **texts[] = { &finding->message, &finding->cause, &finding->command };

		for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
			if (*texts[i])
				replace_string(texts[i], hide_in_text(hider, *texts[i]));
	}
}

static void add_health(struct reporting *reporting)
{
	const struct health_screen_options options = { .wide = true, .program = reporting->context->program->name };
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_buf_ struct buf text = BUF_TEXT;

	assess(&reporting->snapshot, &assessment);
	hide_in_findings(&reporting->bundle.hider, &assessment.findings);
	health_screen(&reporting->snapshot, &assessment, &options, &(struct term){ .utf8 = true }, &text);
	bundle_add(&reporting->bundle, NULL, "health.txt", json_string(buf_text(&text)));
	bundle_add(&reporting->bundle, NULL, "health.json", report_json(&reporting->snapshot, &assessment));
}

/* Fails if there is no cluster to report on. */
static int observe_cluster(struct reporting *reporting, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	reporting->is_observed = handle_observe(reporting->handle, OBSERVE_FOR_HEALTH | OBSERVE_DEEP, OBSERVE_MS,
	                                        &reporting->snapshot, &failure) == 0;
	if (reporting->is_observed)
		return 0;
	if (failure.kind == ERR_INTERRUPTED || !reporting->snapshot.set.name)
		return err_move(err, &failure);
	bundle_miss(&reporting->bundle, &failure, "health");
	return 0;
}

static int collect_versions(struct reporting *reporting, struct err *err)
{
	const struct handle *handle = reporting->handle;
	struct cmd_context context = *reporting->context;
	_cleanup_json_ cJSON *server = NULL;
	_cleanup_free_ char *own = NULL;
	const char *kubernetes;
	size_t length;

	if (kube_get_optional(handle->client, "/version", handle_in_ms(handle, VERSION_MS), &server, err) < 0)
		return -1;
	kubernetes = json_string_at(server, "gitVersion");
	context.output = open_memstream(&own, &length);
	if (!context.output)
		abort(); /* no memory */
	cmd_print_version(&context);
	fclose(context.output);
	bundle_add(&reporting->bundle, NULL, "versions.txt",
	           json_stringf("%sKubernetes %s\n", own, kubernetes ? kubernetes : "of an unknown version"));
	return 0;
}

static int collect(struct reporting *reporting, struct err *err)
{
	show_step(reporting, "Checking the servers\n");
	if (observe_cluster(reporting, err) < 0)
		return -1;
	show_step(reporting, "Reading objects and events\n");
	if (collect_versions(reporting, err) < 0 ||
	    bundle_collect_objects(&reporting->bundle, reporting->handle, &reporting->snapshot, err) < 0)
		return -1;
	show_step(reporting, "Reading the servers' answers and logs\n");
	if (bundle_collect_servers(&reporting->bundle, reporting->handle, &reporting->snapshot,
	                           reporting->options->tail, err) < 0)
		return -1;
	if (reporting->is_observed)
		add_health(reporting);
	return 0;
}

/* --------------------------------------------------------------------------------------------- writing */

static bool is_to_output(const struct reporting *reporting)
{
	return str_equal(reporting->path, "-");
}

/* "consul-report-2026-01-31T100000Z". A new string. */
static char *directory_name(int64_t time_s)
{
	_cleanup_free_ char *time = clock_format_rfc3339(time_s);
	size_t kept = 0;

	for (size_t i = 0; time[i]; i++)
		if (time[i] != ':')
			time[kept++] = time[i];
	return xasprintf("consul-report-%.*s", (int)kept, time);
}

static int open_target(struct reporting *reporting, struct err *err)
{
	reporting->file.replaces = reporting->options->overwrite;
	if (!is_to_output(reporting))
		return backup_file_open(&reporting->file, reporting->path, err);
	if (!reporting->context->output_term.is_tty)
		return 0;
	err_set(err, ERR_USAGE, "standard output is a terminal, and a report is a compressed archive");
	return err_hint(err, "give a file name, or redirect the output");
}

static int pour(void *context, const void *bytes, size_t count, struct err *err)
{
	struct reporting *reporting = context;

	reporting->size += count;
	if (is_to_output(reporting))
		return snapshot_file_pour(reporting->context->output, bytes, count, err);
	return backup_file_write(&reporting->file, bytes, count, err);
}

static void tell_result(const struct reporting *reporting)
{
	const struct cmd_context *context = reporting->context;
	const struct strv *missing = &reporting->bundle.missing;
	_cleanup_free_ char *size = size_text(reporting->size);
	_cleanup_free_ char *path = str_visible(is_to_output(reporting) ? "standard output" : reporting->path, 0);

	fprintf(is_to_output(reporting) ? context->messages : context->output, "report saved: %s (%zu files, %s)\n",
	        path, reporting->bundle.file_count, size);
	fflush(context->output);
	for (size_t i = 0; i < missing->count && i < MISSING_SHOWN; i++)
		cmd_tell(context, "not in it: %s", missing->items[i]);
	if (missing->count > MISSING_SHOWN)
		cmd_tell(context, "not in it: %zu more, which its missing.txt lists", missing->count - MISSING_SHOWN);
	cmd_tell(context, "Secrets are hidden; names and addresses are not. Read it before you publish it.");
}

static int report(struct reporting *reporting, const char *top, int64_t now_s, struct err *err)
{
	const struct cmd_context *context = reporting->context;
	int status;

	if (connect_open(context, &reporting->handle, err) < 0 || open_target(reporting, err) < 0)
		return -1;
	reporting->handle->deadline_ms = clock_monotonic_ms() + global_timeout_ms(context->global, TIMEOUT_MS);
	live_begin(&reporting->live, reporting->handle, context->messages, &context->messages_term);
	status = collect(reporting, err);
	term_live_clear(&reporting->live);
	live_end(&reporting->live, reporting->handle);
	if (status < 0 || bundle_write(&reporting->bundle, top, now_s, pour, reporting, err) < 0 ||
	    (!is_to_output(reporting) && backup_file_keep(&reporting->file, err) < 0))
		return -1;
	connect_tell_found(context, &reporting->snapshot);
	tell_result(reporting);
	return 0;
}

static int run_report(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct strv *operands = &context->words->operands;
	const int64_t now_s = clock_wall_s();
	_cleanup_free_ char *top = directory_name(now_s);
	struct reporting reporting = {
		.context = context,
		.options = context->options,
		.snapshot = SNAPSHOT_INIT,
		.path = operands->count > 0 ? xstrdup(operands->items[0]) : xasprintf("%s.tar.gz", top),
		.file = BACKUP_FILE_INIT,
	};
	int status = report(&reporting, top, now_s, err);

	(void)ret_exit_code;
	backup_file_release(&reporting.file);
	bundle_release(&reporting.bundle);
	snapshot_release(&reporting.snapshot);
	free(reporting.path);
	return status;
}

const struct command cmd_report = {
	.name = "report",
	.group = "Consul",
	.summary = "Save one archive without secrets, to attach to a ticket",
	.also = "debug bundle dump support diagnostics",
	.operands = "[FILE|-]",
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.description =
	    "Saves what helps to find a fault as a tar.gz, to a file or to standard output (-): the health of the "
	    "cluster, its objects and events, and each server's answers and logs. Without a name the file is "
	    "consul-report-TIME.tar.gz. Nothing in the cluster is changed.\n\n"
	    "The archive has no Secrets and none of Consul's data, and tokens and keys are hidden. What cannot be read "
	    "is listed in its missing.txt. The exit code is 0 if the archive was saved, whatever the cluster's health. "
	    "--timeout is 5m unless given.",
	.examples = "# Save a report in the present directory\n"
	            "kubectl consul report -n consul\n"
	            "\n"
	            "# Without logs, to a file of your choice\n"
	            "kubectl consul report -n consul --tail 0 ticket-4711.tar.gz",
	.options = report_option_table,
	.options_size = sizeof(struct report_options),
	.run = run_report,
};
