#include "source.h"

#include <fnmatch.h>
#include <sys/stat.h>

#include "cmd/common/connect.h"
#include "cmd/common/resume.h"
#include "tasks/backup/storage/choice.h"
#include "tasks/backup/restore/plan.h"
#include "listing.h"
#include "util/clock.h"

int source_hint(const struct cmd_context *context, const struct consul_cluster *cluster, const char *label,
                const char *snapshot, const char *snapshot_option, struct err *err)
{
	_cleanup_strv_ struct strv operands = STRV_INIT;
	_cleanup_free_ char *arguments = NULL;
	struct option_words words = *context->words;
	struct cmd_context changed = *context;

	strv_add(&operands, snapshot ? snapshot : words.operands.items[0]);
	for (size_t i = 1; i < words.operands.count; i++)
		strv_add(&operands, words.operands.items[i]);
	words.operands = operands;
	changed.words = &words;
	arguments = resume_arguments_with(&changed, snapshot_option ? WORDS("snapshot") : NULL,
	                                  str_is_empty(snapshot_option) ? NULL : snapshot_option);
	return printed_hint_command(err, cluster_target(cluster), label, arguments);
}

static void offer(const struct cmd_context *context, const struct places *places, const char *which,
                  const struct stored_snapshot *item, struct err *err)
{
	_cleanup_free_ char *contents = NULL, *snapshot = NULL, *label = NULL;

	if (!item)
		return;
	contents = stored_describe(item);
	snapshot = choice_label(places, item);
	label = xasprintf("to use %s (%s)", which, contents);
	source_hint(context, places->cluster, label, snapshot, NULL, err);
}

static void mention_later_copy(const struct cmd_context *context, const struct places *places,
                               const struct stored_snapshot *item)
{
	const struct stored_snapshot *copy = choice_later_copy(places, item);
	_cleanup_free_ char *label = copy ? choice_label(places, copy) : NULL;
	_cleanup_free_ char *contents = copy ? stored_describe(copy) : NULL;

	if (copy)
		cmd_notify(context, "The undo copy %s (%s) is newer. To use the copy, specify it instead of latest.",
		           label, contents);
}

static int find_latest(const struct cmd_context *context, const struct places *places,
                       const struct cluster_state *state, const struct stored_snapshot **ret_item, struct err *err)
{
	const struct data_loss *loss = &state->lineage.loss;
	const struct choice choice = choice_latest(places, &state->lineage, &state->runs);
	_cleanup_free_ char *label = NULL, *text = loss->evidence ? data_loss_describe(loss) : NULL;
	_cleanup_free_ char *earlier = choice.earlier ? choice_label(places, choice.earlier) : NULL;

	if (restore_check_read(state, true, err) < 0)
		return err_wrap(err, "cannot determine which snapshot is the latest");
	if (!choice.item)
		return err_set(err, ERR_NOT_FOUND, "no snapshot from this schedule was found%s",
		               places->list.count > 0 ? ": pass the SAVED time of another schedule's snapshot" : "");
	label = choice_label(places, choice.item);
	if (text)
		cmd_notify(context, "Warning: %s.", text);
	if (choice.doubt) {
		err_set(err, ERR_REFUSED, "snapshot %s is not selected automatically, because it %s", label,
		        choice.doubt);
		offer(context, places, "the newest snapshot of these servers", choice.own, err);
		offer(context, places, "the newer snapshot that has more data", choice.larger, err);
		offer(context, places, "the last snapshot from before the possible loss", choice.earlier, err);
		offer(context, places, "it anyway", choice.item, err);
		return -1;
	}
	if (text)
		cmd_notify(context, "The last snapshot from before the loss is %s.", label);
	else if (earlier)
		cmd_notify(context, "Warning: the earlier snapshot %s is held, because %s.", earlier,
		           choice.earlier->held_because);
	if (text)
		mention_later_copy(context, places, choice.item);
	*ret_item = choice.item;
	return 0;
}

static int find_named(struct places *places, struct choice_filter filter, const char *operand,
                      const struct stored_snapshot **ret_item, struct err *err)
{
	if (!filter.name && !choice_newest(places, filter) && places_read_times_near(places, filter.saved_at, err) < 0)
		return -1;
	if (choice_is_ambiguous(places, filter))
		return err_set(err, ERR_REFUSED, "several schedules saved a snapshot at %s: specify its NAME", operand);
	*ret_item = choice_newest(places, filter);
	return *ret_item ? 0 : err_set(err, ERR_NOT_FOUND, "found no file and no scheduled snapshot %s", operand);
}

/* The snapshot is downloaded once, before the plan, so no later job can change or remove what is restored. */
static int download(const struct cmd_context *context, struct places *places, const struct stored_snapshot *item,
                    bool keep, struct snapshot_file *file, struct err *err)
{
	_cleanup_free_ char *contents = stored_describe(item);
	struct snapshot_target target = { .visitor = file->visitor };

	file->label = choice_label(places, item);
	file->stored_name = xstrdup(item->name);
	file->shown = xasprintf("snapshot %s", file->label);
	file->is_own_backup = places_is_own(places, item);
	if (!file->is_own_backup)
		cmd_notify(context, "Warning: %s was saved by another schedule, for a cluster named %s.", file->shown,
		           item->cluster);
	cmd_notify(context, "Reading the snapshot from the %s (%s).", item->is_remote ? "remote" : "PVC", contents);
	if (keep && snapshot_file_receive(file, &target, err) < 0)
		return -1;
	target.idle_ms = places->cluster->idle_ms;
	return places_copy(places, item, &target, &file->info, err);
}

/* Directly after `deploy`, the job that saves the first snapshot may still be running. */
static int list_after_first_job(const struct cmd_context *context, const struct cluster_state *state,
                                struct places *places, struct err *err)
{
	const bool may_be_running =
	    state->schedule.exists && state->schedule.saved_at == 0 && !state->schedule.job_fails;
	struct consul_cluster *cluster;

	if (may_be_running &&
	    (connect_open(context, &cluster, err) < 0 || schedule_await_first_job(context, cluster, err) < 0))
		return -1;
	return listing_read(context, &(struct snapshot_remote){ 0 }, places, err);
}

static int read_scheduled(const struct cmd_context *context, const char *operand, struct choice_filter filter,
                          bool keep, struct snapshot_file *file, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(places_release) struct places places = { 0 };
	const struct stored_snapshot *item = NULL;
	const bool is_latest = str_equal(operand, SOURCE_LATEST);
	const struct server *server;
	int status;

	/* A snapshot that is named needs no servers. */
	if (connect_server(context, (struct server_choice){ .wants = OBSERVE_FOR_LOSS, .accepts_denial = true }, &state,
	                   &server, err) < 0) {
		if (is_latest || (err->kind != ERR_NOT_FOUND && err->kind != ERR_UNAVAILABLE))
			return -1;
		err_release(err);
	}
	if ((is_latest ? list_after_first_job(context, &state, &places, err)
	               : listing_read(context, &(struct snapshot_remote){ 0 }, &places, err)) < 0) {
		if (err->kind != ERR_NOT_FOUND || places.template)
			return -1;
		replace_string(&err->hint, xstrdup("to restore from a bucket, see: kubectl consul explain drills"));
		return err_wrap(err, "%s is not a local file", operand);
	}
	if (is_latest)
		status = find_latest(context, &places, &state, &item, err);
	else
		status = find_named(&places, filter, operand, &item, err);
	if (status == 0 && item && download(context, &places, item, keep, file, err) == 0)
		return 0;
	if (err->kind != ERR_INTERRUPTED && places.list.count > 0)
		printed_hint_command(err, cluster_target(places.cluster), "to list the snapshots",
		                     "snapshot list -o wide");
	return -1;
}

int source_read(const struct cmd_context *context, bool keep, struct snapshot_file *file, struct err *err)
{
	const char *operand = context->words->operands.items[0];
	const bool is_latest = str_equal(operand, SOURCE_LATEST);
	struct choice_filter filter = { .name =
		                            fnmatch(STORED_NAME_PATTERN, operand, FNM_PATHNAME) == 0 ? operand : NULL };
	const bool is_time = clock_parse_rfc3339(operand, &filter.saved_at) == 0 && filter.saved_at > 0;
	struct stat info;

	/* A broken link counts as a local file, because the user did not mean a scheduled snapshot. */
	if ((is_latest || is_time || filter.name) && (lstat(operand, &info) < 0 || S_ISDIR(info.st_mode)))
		return read_scheduled(context, operand, filter, keep, file, err);
	if (is_latest)
		cmd_notify(context, "Using the local file ./%s instead of a scheduled snapshot.", operand);
	if (snapshot_file_read(context, operand, keep, file, err) == 0)
		return 0;
	if (file->fd < 0 && !strpbrk(operand, "./"))
		err_hint(err, "for a scheduled snapshot, pass latest or a SAVED time from `snapshot list`");
	return -1;
}

bool source_is_latest(const struct cmd_context *context, const struct snapshot_file *file)
{
	return file->label && str_equal(context->words->operands.items[0], SOURCE_LATEST);
}

const char *source_operand(const struct cmd_context *context, const struct snapshot_file *file)
{
	const char *operand = context->words->operands.items[0];

	if (file->label)
		return file->label;
	return str_equal(operand, "-") ? NULL : operand;
}
