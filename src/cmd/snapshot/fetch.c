/* Implements `kubectl consul snapshot fetch`, which copies a scheduled snapshot from the PVC or the remote. */
#include "file.h"
#include "places.h"
#include "util/clock.h"

/*
 * A snapshot job runs for at most this long. Earlier releases named a file after the time at which its download
 * finished, so the time in a file's name can be up to this much later than the time of the snapshot.
 */
#define JOB_S ((int64_t)30 * 60)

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
	PLACES_OPTIONS(struct fetch_options),
	OPTION(struct fetch_options, overwrite, OPTION_FLAG, "overwrite", .help = "Replace the file if it exists."),
	{ 0 },
};

/*
 * Returns true if the snapshot matches the options. A saved_at of 0 matches any time. Files of other schedules in the
 * same remote are ignored, unless the user selects them with --series or --saved.
 */
static bool is_wanted(const struct fetch_options *options, int64_t saved_at, const struct places *places,
                      const struct stored_snapshot *item)
{
	if (saved_at != 0 && item->saved_at != saved_at && item->named_at != saved_at)
		return false;
	if (options->series)
		return str_equal(item->series, *options->series == '<' ? "" : options->series);
	return saved_at != 0 || places_is_own(places, item);
}

/*
 * Finds the actual times of remote snapshots if no listed snapshot has the time that the user specified (saved_at). The
 * listing of a remote contains only file names, and the time in a name can be too late: earlier releases used the time
 * at which the download finished. This function therefore reads the actual time from each file whose name has a time up
 * to JOB_S seconds after saved_at.
 */
static int read_nearby_times(const struct cmd_context *context, int64_t saved_at, struct places *places,
                             struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		if (is_wanted(context->options, saved_at, places, item))
			return 0;
		if (item->is_remote && item->saved_at > saved_at && item->saved_at - saved_at <= JOB_S)
			strv_add(&names, item->name);
	}
	for (size_t i = 0; i < names.count; i++)
		if (places_read_remote_time(context, places, names.items[i], err) < 0)
			return -1;
	return 0;
}

/*
 * Returns the newest matching snapshot, or NULL with err set. Refuses to choose if the matching snapshots in the remote
 * storage come from several schedules. The newest snapshot could then belong to another cluster, or to an empty cluster
 * that replaced the lost cluster.
 */
static const struct stored_snapshot *choose(const struct fetch_options *options, int64_t saved_at,
                                            const struct places *places, struct err *err)
{
	const struct stored_snapshot *newest = NULL, *of_remote = NULL;
	_cleanup_free_ char *words = places_command("list", &options->from);
	bool is_ambiguous = false;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		if (!is_wanted(options, saved_at, places, item))
			continue;
		newest = item;
		if (!item->is_remote)
			continue;
		is_ambiguous |= of_remote && !(str_equal(item->series, of_remote->series) &&
		                               str_equal(item->cluster, of_remote->cluster));
		of_remote = item;
	}
	if (newest && !is_ambiguous)
		return newest;
	if (is_ambiguous)
		err_set(err, ERR_REFUSED,
		        "%s contains snapshots from several schedules: select one with --series or --saved",
		        places->settings.remote.path);
	else if (options->saved || options->series)
		err_set(err, ERR_NOT_FOUND, "no matching snapshot was found");
	else if (options->from.path)
		err_set(err, ERR_NOT_FOUND, "%s contains no snapshots", options->from.path);
	else
		err_set(err, ERR_NOT_FOUND, "no snapshot from this schedule was found");
	if (places->list.count > 0)
		printed_hint_command(err, cluster_target(places->cluster), "to list the available snapshots", words);
	return NULL;
}

/*
 * Fails if the snapshot jobs have detected a possible data loss, and therefore protect older snapshots from deletion
 * ("hold" them). The user must then select a snapshot explicitly. The default is the newest snapshot, but the user most
 * likely needs one from before the loss.
 */
static int check_no_loss(const struct fetch_options *options, const struct places *places,
                         const struct stored_snapshot *newest, struct err *err)
{
	_cleanup_free_ char *words = places_command("list", &options->from), *before = NULL, *after = NULL;
	const struct stored_snapshot *held = NULL, *previous = NULL;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		if (!item->held_because || !is_wanted(options, 0, places, item))
			continue;
		if (!previous || (item->saved_at != previous->saved_at && !stored_is_within_loss(previous, item)))
			held = item;
		previous = item;
	}
	if (!held)
		return 0;
	before = clock_format_rfc3339(held->saved_at);
	after = clock_format_rfc3339(newest->saved_at);
	err_set(err, ERR_REFUSED,
	        "the newest snapshot is not selected automatically, because the backup jobs detected a possible data "
	        "loss: %s",
	        held->held_because);
	err_hint(err, "for a snapshot from before the loss, add --saved %s\nfor the newest snapshot, add --saved %s",
	         before, after);
	return printed_hint_command(err, cluster_target(places->cluster), "to compare them", words);
}

static int copy(const struct cmd_context *context, const struct places *places, const struct stored_snapshot *item,
                const char *path, struct err *err)
{
	const struct fetch_options *options = context->options;
	const struct temporary_pod *pod = &places->pod;
	bool to_output = str_equal(path, "-");
	const struct snapshot_target target = {
		.path = to_output ? NULL : path,
		.replaces_file = options->overwrite,
		.sink = to_output ? snapshot_file_write : NULL,
		.sink_context = context->output,
		.idle_ms = places->cluster->idle_ms,
	};
	_cleanup_pod_command_ struct pod_command command =
	    temporary_pod_command(pod, item->is_remote ? "read_remote" : "read_claim", item->name);
	struct snapshot_info info = { 0 };

	cmd_notify(context, "Copying %s from the %s.%s", item->name, item->is_remote ? "remote" : "PVC",
	           item->is_verified ? "" : " The snapshot has not been verified by a job.");
	if (snapshot_copy(places->cluster->client, &command, &target, clock_later(pod->deadline_ms, target.idle_ms),
	                  &info, err) < 0)
		return err_wrap(err, "cannot copy %s", item->name);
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
	int64_t saved_at = 0;

	(void)ret_exit_code;
	if (options->saved && (clock_parse_rfc3339(options->saved, &saved_at) < 0 || saved_at == 0))
		return err_set(err, ERR_USAGE, "--saved: \"%s\" is not a time such as 2026-01-31T03:00:00Z",
		               options->saved);
	if ((path && snapshot_file_check_output(context, path, err) < 0) ||
	    places_read(context, &options->from, &places, err) < 0 ||
	    (options->saved && read_nearby_times(context, saved_at, &places, err) < 0))
		return -1;
	item = choose(options, saved_at, &places, err);
	if (!item || (!options->saved && check_no_loss(options, &places, item, err) < 0) ||
	    places_open(context, &places, item->is_remote, err) < 0)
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
