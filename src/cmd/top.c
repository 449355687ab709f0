/*
 * Implements `kubectl consul top`, which shows how full the servers are, which data uses the space, and who is writing.
 */
#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "snapshot/file.h"
#include "top/screen.h"
#include "util/clock.h"

#define SAMPLE_MIN_MS ((int64_t)1000)
#define SAMPLE_MAX_MS ((int64_t)5 * 60 * 1000)

struct top_options {
	enum cmd_format output;
	const char *prefix;
	struct top_request request;
};

static const struct option top_option_table[] = {
	OPTION(struct top_options, request.wants_fresh, OPTION_FLAG, "fresh",
	       .help = "Take a new snapshot, even if the server may not have enough memory or disk space for it."),
	CMD_OPTION_WIDE_OR_JSON(struct top_options, output, "Output format. One of: (json, wide)."),
	OPTION(struct top_options, prefix, OPTION_STRING, "prefix", .value_name = "PREFIX",
	       .help = "Analyze only the keys that start with this prefix."),
	OPTION(struct top_options, request.sample_ms, OPTION_DURATION, "sample", .default_text = "5s",
	       .help = "How long to measure CPU usage, reads and writes, from 1s to 5m. Use 0 to skip this step."),
	{ 0 },
};

static void release_report(struct top_report *report)
{
	raft_volumes_release(&report->volumes);
	cluster_state_release(&report->state);
	space_release(&report->space);
	writes_release(&report->writes);
	gaps_release(&report->gaps);
	free(report->cpu);
	free(report->source_name);
	free(report->old_name);
}

static int check_usage(const struct cmd_context *context, struct err *err)
{
	const struct top_options *options = context->options;
	const struct strv *files = &context->words->operands, *given = &context->words->given;
	const int64_t sample_ms = options->request.sample_ms;

	if (files->count > 0 && (strv_contains(given, "fresh") || strv_contains(given, "sample")))
		return err_set(err, ERR_USAGE,
		               "--fresh and --sample apply to a cluster, and cannot be used with a file");
	if (files->count == 2 && str_equal(files->items[0], "-") && str_equal(files->items[1], "-"))
		return err_set(err, ERR_USAGE, "only one of the two snapshots can be read from standard input");
	if (sample_ms != 0 && (sample_ms < SAMPLE_MIN_MS || sample_ms > SAMPLE_MAX_MS))
		return err_set(err, ERR_USAGE, "--sample must be 0, or from 1s to 5m");
	return 0;
}

static int read_file(const struct cmd_context *context, const char *path, struct space *space,
                     struct snapshot_file *file, struct err *err)
{
	file->visitor = space_visitor(space);
	file->accepts_bare = true;
	if (snapshot_file_read(context, path, false, file, err) < 0) {
		if (err->kind == ERR_CONFIG)
			err_hint(
			    err,
			    "the arguments must be snapshot files; to analyze the keys under a prefix, use --prefix");
		return -1;
	}
	space_end_snapshot(space, &file->info);
	if (file->info.is_bare && space->kinds[SPACE_INTERNAL].now.count == 0)
		return err_set(err, ERR_INVALID, "%s is not a complete snapshot of Consul", file->shown);
	return 0;
}

/* Reads the older file. If it has prefixes that were not measured in `newer`, reads that file again. */
static int compare_with(const struct cmd_context *context, const char *path, struct snapshot_file *newer,
                        struct top_report *report, struct err *err)
{
	_cleanup_(snapshot_file_release) struct snapshot_file older = SNAPSHOT_FILE_INIT;

	if (read_file(context, path, &report->space, &older, err) < 0)
		return -1;
	report->old_name = TAKE(older.shown);
	report->old_info = older.info;
	if (!prefix_tree_adopt(report->space.keys, report->space.earlier_keys))
		return 0;
	newer->visitor = space_recounter(&report->space);
	return snapshot_file_visit_again(newer, context->interrupt_fd, err);
}

static int read_files(const struct cmd_context *context, struct top_report *report, struct err *err)
{
	const struct strv *files = &context->words->operands;
	_cleanup_(snapshot_file_release) struct snapshot_file newer = SNAPSHOT_FILE_INIT;

	report->source = TOP_FILE;
	newer.is_read_twice = files->count == 2;
	if (files->count == 2)
		prefix_tree_keep_small(report->space.keys);
	if (read_file(context, files->items[files->count - 1], &report->space, &newer, err) < 0)
		return -1;
	if (files->count == 2 && compare_with(context, files->items[0], &newer, report, err) < 0)
		return -1;
	report->source_name = TAKE(newer.shown);
	report->info = newer.info;
	if (report->info.saved_at > 0 && report->old_info.saved_at > report->info.saved_at)
		cmd_notify(context, "Warning: %s was saved after %s. To see the growth, specify the older file first.",
		           report->old_name, report->source_name);
	if (!report->info.counted || (report->old_name && !report->old_info.counted))
		gaps_skip(&report->gaps, GAP_USAGE, NULL, TOP_GAP_UNPARSED);
	if (report->info.is_bare || report->old_info.is_bare)
		gaps_skip(
		    &report->gaps, GAP_USAGE, NULL,
		    "the integrity of state.bin, because its checksum is stored only in the full snapshot archive");
	return 0;
}

static void show_step(void *live, const char *line, const char *step)
{
	live_show(live, line, step);
}

static int read_cluster(const struct cmd_context *context, struct top_report *report, struct err *err)
{
	const struct top_options *options = context->options;
	struct consul_cluster *cluster;
	struct term_live live;
	int status;

	if (connect_open(context, &cluster, err) < 0)
		return -1;
	if (context->global->timeout_ms > 0)
		cluster->deadline_ms = clock_monotonic_ms() + context->global->timeout_ms;
	if (top_observe(cluster, &options->request, report, err) < 0)
		return -1;
	connect_notify_found(context, &report->state);
	live_begin(&live, cluster, context->messages, &context->messages_term);
	status = top_collect(cluster, &options->request, (struct top_progress){ show_step, &live }, report, err);
	term_live_clear(&live);
	live_end(&live, cluster);
	return status;
}

static void print_report(const struct cmd_context *context, const struct top_report *report)
{
	const struct top_options *options = context->options;
	_cleanup_buf_ struct buf screen = BUF_TEXT;

	if (options->output == CMD_JSON) {
		cmd_print_json(context, top_json(report));
		return;
	}
	top_render(report, &context->output_term, options->output == CMD_WIDE, &screen);
	fputs(buf_text(&screen), context->output);
}

static int run_top(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct top_options *options = context->options;
	const char *prefix = options->prefix ? options->prefix : "";
	_cleanup_(release_report) struct top_report report = {
		.prefix = prefix, .now_s = clock_wall_s(), .state = CLUSTER_STATE_INIT, .space = space_make(prefix)
	};

	(void)ret_exit_code;
	if (check_usage(context, err) < 0)
		return -1;
	if (context->words->operands.count > 0 ? read_files(context, &report, err) < 0
	                                       : read_cluster(context, &report, err) < 0)
		return -1;
	space_rank(&report.space);
	if (!prefix_tree_is_exact(report.space.keys))
		gaps_skip(&report.gaps, GAP_USAGE, NULL,
		          "the exact size of each key prefix (the keys in the snapshot are not sorted, so "
		          "a prefix may be larger than shown)");
	print_report(context, &report);
	return 0;
}

const struct command cmd_top = {
	.name = "top",
	.is_diagnostic = true,
	.group = "Cluster Management Commands",
	.summary = "Show which data uses the most space, and who causes load",
	.also = "usage memory du",
	.operands = "[FILE | OLD NEW]",
	.operands_max = 2,
	.operand = COMPLETE_FILE,
	.options = top_option_table,
	.options_size = sizeof(struct top_options),
	.run = run_top,
};
