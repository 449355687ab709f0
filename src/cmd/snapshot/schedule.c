/*
 * Implements `kubectl consul snapshot schedule`, which creates a CronJob that saves snapshots to a PVC or an rclone
 * remote, and deletes old snapshots.
 */
#include "cmd/schedule.h"

#include <inttypes.h>

#include "cmd/common/confirm.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "listing.h"
#include "tasks/backup/schedule/apply.h"
#include "tasks/backup/schedule/holds.h"
#include "tasks/backup/schedule/remove.h"
#include "tasks/backup/schedule/status.h"
#include "tasks/backup/storage/remote_name.h"
#include "tasks/deploy/preflight/preflight.h"
#include "util/clock.h"
#include "util/cron.h"

const struct option schedule_option_table[] = {
	OPTION(struct schedule_options, request.cron, OPTION_STRING, "schedule", .shown_default = SCHEDULE_CRON,
	       .key = "schedule", .value_name = "CRON",
	       .help = "When to save a snapshot, in cron format. Most Kubernetes clusters interpret the time as UTC. "
	               "Defaults to \"" SCHEDULE_CRON "\" (daily at 3:00)."),
	OPTION(struct schedule_options, request.keep, OPTION_INT, "keep", .shown_default = "7", .key = "keep", .min = 1,
	       .max = SCHEDULE_KEEP_MAX, .help = "Number of most recent snapshots to keep. Defaults to 7."),
	OPTION(struct schedule_options, request.periods[KEEP_DAILY], OPTION_INT, "keep-daily", .key = "keepDaily",
	       .max = SCHEDULE_KEEP_MAX,
	       .help = "Also keep the last snapshot of each day, for this many days. Days without a snapshot are not "
	               "counted."),
	OPTION(struct schedule_options, request.periods[KEEP_WEEKLY], OPTION_INT, "keep-weekly", .key = "keepWeekly",
	       .max = SCHEDULE_KEEP_MAX,
	       .help = "Also keep the last snapshot of each week, for this many weeks. Weeks start on Monday, and "
	               "weeks without a snapshot are not counted."),
	OPTION(struct schedule_options, request.periods[KEEP_MONTHLY], OPTION_INT, "keep-monthly", .key = "keepMonthly",
	       .max = SCHEDULE_KEEP_MAX,
	       .help = "Also keep the last snapshot of each month, for this many months. Months without a snapshot are "
	               "not counted."),
	OPTION(struct schedule_options, request.max_holds, OPTION_INT, "max-holds", .shown_default = "4",
	       .key = "maxHolds", .max = SCHEDULE_KEEP_MAX,
	       .help = "Maximum number of data losses for which snapshots are held (protected from deletion). When a "
	               "job detects that Consul has lost data, it holds the snapshots from before the loss. Defaults "
	               "to 4. Use 0 to disable holds."),
	OPTION(struct schedule_options, request.to.path, OPTION_STRING, "to", .key = "to", .value_name = "REMOTE",
	       .help =
	           "Copy each snapshot to this rclone remote, such as s3:bucket/folder. Use --to '' to stop copying."),
	SCHEDULE_REMOTE_OPTIONS(struct schedule_options, request.to),
	OPTION(struct schedule_options, request.prunes_remote, OPTION_FLAG, "prune-remote", .shown_default = "true",
	       .key = "pruneRemote",
	       .help = "Delete old snapshots from the remote. Enabled by default. Use --prune-remote=false if the "
	               "bucket deletes old files itself."),
	OPTION(struct schedule_options, request.verifies, OPTION_FLAG, "verify", .shown_default = "true",
	       .key = "verify",
	       .help = "Test each snapshot by restoring it into a temporary server before storing it. Enabled by "
	               "default. The test restore needs as much memory as a server; use --verify=false to skip it."),
	OPTION(struct schedule_options, request.storage_size, OPTION_STRING, "storage-size",
	       .shown_default = SCHEDULE_STORAGE_SIZE, .key = "storageSize", .value_name = "SIZE",
	       .help = "Size of the PVC, which must have room for all kept snapshots plus one more. Defaults "
	               "to " SCHEDULE_STORAGE_SIZE ". A new schedule with --to gets a PVC only if you specify a size "
	               "or a StorageClass. Use 0 to stop using the PVC."),
	OPTION(struct schedule_options, request.storage_class, OPTION_STRING, "storage-class", .key = "storageClass",
	       .value_name = "CLASS", .complete = COMPLETE_STORAGE_CLASS,
	       .help = "StorageClass of the PVC. Defaults to the default StorageClass of the Kubernetes cluster."),
	OPTION(struct schedule_options, now, OPTION_FLAG, "now",
	       .help = "Also take a backup now, and wait until it is stored. Without other options, an existing "
	               "schedule is not changed."),
	OPTION(struct schedule_options, show, OPTION_FLAG, "show", .help = "Only show the current schedule."),
	OPTION(struct schedule_options, remove, OPTION_FLAG, "remove", .key = "remove",
	       .help = "Remove the schedule. The stored snapshots are kept."),
	OPTION(struct schedule_options, release, OPTION_FLAG, "release",
	       .help = "Allow the jobs to delete the snapshots that are held because of a data loss. Lists the "
	               "snapshots and asks for confirmation."),
	OPTION(struct schedule_options, yes, OPTION_FLAG, "yes", .letter = 'y',
	       .help = "With --release, do not ask for confirmation."),
	OPTION(
	    struct schedule_options, skips_try, OPTION_FLAG, "skip-preflight",
	    .help =
	        "Skip the preflight checks, which test whether a pod can access the servers and the remote storage."),
	CMD_OPTION_DRY_RUN(struct schedule_options, dry_run),
	{ 0 },
};

void schedule_note_given(struct schedule_request *request, const struct option_words *words)
{
	request->says_verifies = option_was_given(words, "verify");
	request->says_max_holds = option_was_given(words, "max-holds");
	request->says_prunes_remote = option_was_given(words, "prune-remote");
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		request->says_period[period] = option_was_given(words, keep_period_names[period].option);
}

int schedule_check_options(const struct schedule_options *options, struct err *err)
{
	struct cron cron;

	if (options->show && options->remove)
		return err_set(err, ERR_USAGE, "--show and --remove cannot be combined");
	if (options->release && (options->show || options->remove))
		return err_set(err, ERR_USAGE, "--release cannot be combined with --show or --remove");
	if (options->now && (options->show || options->remove || options->release))
		return err_set(err, ERR_USAGE, "--now cannot be combined with --show, --remove or --release");
	if (options->request.cron && cron_parse(options->request.cron, &cron, err) < 0) {
		err->kind = ERR_USAGE;
		return err_wrap(err, "--schedule");
	}
	return remote_name_check(options->request.to.path, "--to", err);
}

/* ------------------------------------------------------------------------------------------------ --show */

static void print_last_saved(const struct cmd_context *context, const struct consul_cluster *cluster,
                             const cJSON *cron_job)
{
	const char *succeeded = json_string_at(cron_job, "status.lastSuccessfulTime");
	const int64_t now_s = clock_wall_s(), saved_at = schedule_read_saved_at(cluster, cron_job);
	int64_t time_s = saved_at;
	_cleanup_free_ char *time = NULL;

	if (saved_at == 0 && (!succeeded || clock_parse_rfc3339(succeeded, &time_s) < 0)) {
		fputs("last saved   no job has completed yet\n", context->output);
		return;
	}
	time = clock_format_time_and_age(time_s, now_s);
	fprintf(context->output, "last saved   %s%s\n", saved_at > 0 ? "" : "by a job that ended at ", time);
}

static void print_holds(FILE *output, const struct schedule_settings *settings)
{
	if (settings->judges_by_size)
		fputs("holds        no\n", output);
	else if (settings->max_holds == SCHEDULE_HOLDS_UNLIMITED)
		fputs("holds        no limit\n", output);
	else if (settings->max_holds == 0)
		fputs("holds        disabled\n", output);
	else
		fprintf(output, "holds        at most %" PRId64 "\n", settings->max_holds);
}

static int show_schedule(const struct cmd_context *context, struct consul_cluster *cluster,
                         const struct progress *progress, struct err *err)
{
	FILE *output = context->output;
	_cleanup_json_ cJSON *last = NULL;
	_cleanup_free_ char *shown = NULL, *remote = NULL, *kept = NULL;
	struct schedule_settings settings;
	const char *cron;

	if (schedule_find(cluster, progress, &last, err) < 0)
		return -1;
	if (!last)
		return schedule_fail_absent(cluster, NULL, err);
	settings = snapshot_pod_settings(json_at(last, SCHEDULE_TEMPLATE));
	cron = json_string_at(last, "spec.schedule");
	shown = str_visible(cron ? cron : "", 0);
	remote = settings.remote.path ? str_visible(settings.remote.path, 0) : NULL;
	kept = schedule_kept_text(&settings);
	fprintf(output, "schedule     %s%s%s\n", shown, json_bool_at(last, "spec.suspend", false) ? " (suspended)" : "",
	        schedule_is_removed(last) ? " (removed)" : "");
	if (settings.has_claim)
		fprintf(output, "keeps        %s in persistentvolumeclaim/%s-snapshots\n", kept, cluster_name(cluster));
	if (remote)
		fprintf(output, "keeps        %s in %s\n", settings.spares_remote ? "all" : kept, remote);
	print_holds(output, &settings);
	fprintf(output, "verifies     %s\n", settings.verifies ? "yes" : "no");
	print_last_saved(context, cluster, last);
	fflush(output);
	if (schedule_is_removed(last))
		return schedule_fail_absent(cluster, last, err);
	schedule_warn_of(cluster, progress, last);
	return 0;
}

/* --------------------------------------------------------------------------------------------- --release */

struct release {
	const struct cmd_context *context;
	const struct progress *progress;
	struct holds *holds;
};

static int plan_release(void *context, struct promises *ret, struct err *err)
{
	const struct release *release = context;

	return holds_plan(release->holds, release->progress, ret, err);
}

static int show_release(void *context, bool asks, struct err *err)
{
	const struct release *release = context;
	const struct cmd_context screen = confirm_screen(release->context, asks);

	if (release->holds->held.count == 0) {
		fputs("No snapshot of this schedule is held (protected from deletion after a data loss).\n",
		      screen.output);
		return 0;
	}
	listing_print(&screen, &release->holds->held, false);
	fputs("\nAfter the hold on these snapshots is released, the next job may delete them.\n", screen.output);
	fflush(screen.output);
	return holds_measure(release->holds, release->progress, err);
}

static int release_holds(const struct cmd_context *context, struct consul_cluster *cluster,
                         const struct progress *progress, struct err *err)
{
	const struct schedule_options *options = context->options;
	_cleanup_(holds_release) struct holds holds = { .places.cluster = cluster };
	struct release release = { context, progress, &holds };
	_cleanup_(approval_release) struct approval approval = { .user = confirm_user(context, options->yes),
		                                                 .context = &release,
		                                                 .plan = plan_release,
		                                                 .show = show_release,
		                                                 .is_dry_run = options->dry_run != CMD_DRY_RUN_NONE,
		                                                 .is_final = true };

	if (approval_obtain(&approval, err) < 0)
		return -1;
	if (approval.is_dry_run && holds.held.count > 0)
		fputs("dry run: nothing was changed\n", context->output);
	return approval.may_run ? holds_end(&holds, progress, err) : 0;
}

/* ------------------------------------------------------------------------------------------- the command */

static bool has_settings(const struct cmd_context *context)
{
	for (const struct option *option = schedule_option_table; option->name; option++)
		if (option->key && option_was_given(context->words, option->name))
			return true;
	return false;
}

static struct schedule_change change_of(const struct cmd_context *context)
{
	static const enum apply_mode modes[] = { [CMD_DRY_RUN_NONE] = APPLY_FOR_REAL,
		                                 [CMD_DRY_RUN_CLIENT] = APPLY_ON_CLIENT,
		                                 [CMD_DRY_RUN_SERVER] = APPLY_ON_SERVER };
	const struct schedule_options *options = context->options;
	struct schedule_change change = {
		.request = options->request,
		.mode = modes[options->dry_run],
		.skips_trial = options->skips_try,
		.keeps_existing = options->now && !has_settings(context),
		.runs_job = options->now,
		.is_brief = context->output_term.is_tty,
		.check_pods = preflight_pods,
	};

	schedule_note_given(&change.request, context->words);
	return change;
}

static int run_schedule(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct schedule_options *options = context->options;
	const struct schedule_change change = change_of(context);
	const struct schedule_removal removal = { .is_dry_run = options->dry_run != CMD_DRY_RUN_NONE };
	struct consul_cluster *cluster;
	struct progress progress;

	(void)ret_exit_code;
	if (options->release && has_settings(context))
		return err_set(err, ERR_USAGE,
		               "--release cannot be combined with options that change the schedule; run two "
		               "separate commands");
	if (schedule_check_options(options, err) < 0 || connect_open(context, &cluster, err) < 0)
		return -1;
	progress = plain_progress(context, cluster);
	if (options->show)
		return show_schedule(context, cluster, &progress, err);
	if (options->remove)
		return schedule_remove(cluster, removal, &progress, err);
	if (options->release)
		return release_holds(context, cluster, &progress, err);
	return schedule_apply(cluster, &change, &progress, err);
}

static const struct option_group option_groups[] = {
	{ "Common options", "now schedule keep to show remove" },
	{ "Retention", "keep-daily keep-weekly keep-monthly max-holds release yes" },
	{ "Storage", "storage-size storage-class remote-secret service-account rclone-image prune-remote" },
	{ 0 },
};

static bool changes_schedule(const struct cmd_context *context)
{
	const struct schedule_options *options = context->options;

	return !options->show;
}

const struct command cmd_snapshot_schedule = {
	.name = "snapshot schedule",
	.summary = "Schedule regular snapshots to a PVC or an object store",
	.options = schedule_option_table,
	.option_groups = option_groups,
	.options_size = sizeof(struct schedule_options),
	.changes = changes_schedule,
	.run = run_schedule,
};
