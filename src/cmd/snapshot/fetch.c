/* Implements `kubectl consul snapshot fetch`, which copies a scheduled snapshot from the PVC or the remote. */
#include "tasks/backup/storage/fetch.h"
#include "file.h"
#include "listing.h"
#include "util/clock.h"

struct fetch_options {
	struct snapshot_remote from;
	const char *saved, *series;
	bool overwrite;
};

static const struct option fetch_option_table[] = {
	OPTION(struct fetch_options, saved, OPTION_STRING, "saved", .value_name = "TIME",
	       .help = "Fetch the snapshot that was saved at this time, as shown by `snapshot list`. Defaults to the "
	               "newest snapshot."),
	OPTION(struct fetch_options, series, OPTION_STRING, "series", .value_name = "SERIES",
	       .help = "Fetch a snapshot from this series, as shown by `snapshot list`. A series identifies the "
	               "snapshots of one schedule."),
	LISTING_OPTIONS(struct fetch_options),
	OPTION(struct fetch_options, overwrite, OPTION_FLAG, "overwrite", .help = "Replace the file if it exists."),
	{ 0 },
};

static int copy(const struct cmd_context *context, struct places *places, const struct stored_snapshot *item,
                const char *path, struct err *err)
{
	const struct fetch_options *options = context->options;
	bool to_output = str_equal(path, "-");
	const struct snapshot_target target = {
		.path = to_output ? NULL : path,
		.replaces_file = options->overwrite,
		.sink = to_output ? snapshot_file_write : NULL,
		.sink_context = context->output,
		.idle_ms = places->cluster->idle_ms,
	};
	struct snapshot_info info = { 0 };

	cmd_notify(context, "Copying %s from the %s.%s", item->name, item->is_remote ? "remote" : "PVC",
	           item->is_verified ? "" : " The snapshot has not been verified by a job.");
	if (places_copy(places, item, &target, &info, err) < 0)
		return -1;
	if (info.saved_at > 0 && info.saved_at != item->saved_at)
		cmd_notify(context, "`snapshot list` shows a different time for this snapshot: the time at which its "
		                    "download finished. An earlier release of the plugin used that time in the file "
		                    "name. --saved accepts both times.");
	return snapshot_file_print_saved(context, path, &info, clock_wall_s(), err);
}

static int run_fetch(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct fetch_options *options = context->options;
	const char *path = context->words->operands.count > 0 ? context->words->operands.items[0] : NULL;
	_cleanup_(places_release) struct places places = { 0 };
	const struct stored_snapshot *item;
	_cleanup_free_ char *list_arguments = listing_command("list", &options->from);
	struct fetch_request request = { { .series = options->series }, options->from.path, list_arguments };
	int64_t *saved_at = &request.filter.saved_at;

	(void)ret_exit_code;
	if (options->saved && (clock_parse_rfc3339(options->saved, saved_at) < 0 || *saved_at == 0))
		return err_set(err, ERR_USAGE, "--saved: \"%s\" is not a time such as 2026-01-31T03:00:00Z",
		               options->saved);
	if (path && snapshot_file_check_output(context, path, err) < 0)
		return -1;
	if (listing_read(context, &options->from, &places, err) < 0 || fetch_choose(&places, &request, &item, err) < 0)
		return -1;
	return copy(context, &places, item, path ? path : item->name, err);
}

const struct command cmd_snapshot_fetch = {
	.name = "snapshot fetch",
	.summary = "Copy a scheduled snapshot to a file",
	.operands = "[FILE|-]",
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.options = fetch_option_table,
	.options_size = sizeof(struct fetch_options),
	.run = run_fetch,
};
