#include "tasks/backup/restore/download.h"

#include "consul/run/server_choice.h"
#include "tasks/backup/restore/plan.h"
#include "tasks/backup/schedule/job_run.h"

static void offer(struct source_request *request, const struct places *places, const char *which,
                  const struct stored_snapshot *item)
{
	_cleanup_free_ char *contents = item ? stored_describe(item) : NULL;

	if (!item)
		return;
	*ARRAY_PUSH(request->offers, request->offer_count) =
	    (struct source_offer){ .label = xasprintf("to use %s (%s)", which, contents),
		                   .snapshot = choice_label(places, item) };
}

static void mention_later_copy(const struct progress *progress, const struct places *places,
                               const struct stored_snapshot *item)
{
	const struct stored_snapshot *copy = choice_later_copy(places, item);
	_cleanup_free_ char *label = copy ? choice_label(places, copy) : NULL;
	_cleanup_free_ char *contents = copy ? stored_describe(copy) : NULL;

	if (copy)
		progress_notify(progress,
		                "The undo copy %s (%s) is newer. To use the copy, specify it instead of latest.", label,
		                contents);
}

static int find_latest(struct source_request *request, const struct progress *progress, const struct places *places,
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
		progress_notify(progress, "Warning: %s.", text);
	if (choice.doubt) {
		err_set(err, ERR_REFUSED, "snapshot %s is not selected automatically, because it %s", label,
		        choice.doubt);
		offer(request, places, "the newest snapshot of these servers", choice.own);
		offer(request, places, "the newer snapshot that has more data", choice.larger);
		offer(request, places, "the last snapshot from before the possible loss", choice.earlier);
		offer(request, places, "it anyway", choice.item);
		return -1;
	}
	if (text)
		progress_notify(progress, "The last snapshot from before the loss is %s.", label);
	else if (earlier)
		progress_notify(progress, "Warning: the earlier snapshot %s is held, because %s.", earlier,
		                choice.earlier->held_because);
	if (text)
		mention_later_copy(progress, places, choice.item);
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
static int download(const struct progress *progress, struct places *places, const struct stored_snapshot *item,
                    bool keep, struct snapshot_file *file, struct err *err)
{
	_cleanup_free_ char *contents = stored_describe(item);
	struct snapshot_target target = { .visitor = file->visitor };

	file->label = choice_label(places, item);
	file->stored_name = xstrdup(item->name);
	file->shown = xasprintf("snapshot %s", file->label);
	file->is_own_backup = places_is_own(places, item);
	if (!file->is_own_backup)
		progress_notify(progress, "Warning: %s was saved by another schedule, for a cluster named %s.",
		                file->shown, item->cluster);
	progress_notify(progress, "Reading the snapshot from the %s (%s).", item->is_remote ? "remote" : "PVC",
	                contents);
	if (keep && snapshot_file_receive(file, &target, err) < 0)
		return -1;
	target.idle_ms = places->cluster->idle_ms;
	return places_copy(places, item, &target, &file->info, err);
}

/* A snapshot that is named needs no servers. */
static int observe_loss(struct consul_cluster *cluster, bool is_latest, const struct progress *progress,
                        struct cluster_state *ret_state, struct err *err)
{
	const struct server_choice choice = { .wants = OBSERVE_FOR_LOSS, .accepts_denial = true };
	const struct server *server;

	if (server_choose(cluster, choice, progress, ret_state, &server, err) == 0)
		return 0;
	if (is_latest || (err->kind != ERR_NOT_FOUND && err->kind != ERR_UNAVAILABLE))
		return -1;
	err_release(err);
	return 0;
}

/* Directly after `deploy`, the job that saves the first snapshot may still be running. */
static int list_snapshots(struct places *places, const struct cluster_state *state, bool is_latest,
                          const struct progress *progress, struct err *err)
{
	const bool may_be_running =
	    state->schedule.exists && state->schedule.saved_at == 0 && !state->schedule.job_fails;

	if (is_latest && may_be_running && schedule_await_first_job(places->cluster, progress, err) < 0)
		return -1;
	return places_read(places, PLACES_OF_SCHEDULE, progress, err);
}

int source_download(struct consul_cluster *cluster, struct source_request *request, const struct progress *progress,
                    struct snapshot_file *file, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(places_release) struct places places = { .cluster = cluster };
	const bool is_latest = str_equal(request->operand, SOURCE_LATEST);
	const struct stored_snapshot *item = NULL;
	int status;

	if (observe_loss(cluster, is_latest, progress, &state, err) < 0)
		return -1;
	if (list_snapshots(&places, &state, is_latest, progress, err) < 0) {
		if (err->kind != ERR_NOT_FOUND || places.template)
			return -1;
		replace_string(&err->hint, xstrdup("to restore from a bucket, see: kubectl consul explain drills"));
		return err_wrap(err, "%s is not a local file", request->operand);
	}
	request->has_listed_any = places.list.count > 0;
	if (is_latest)
		status = find_latest(request, progress, &places, &state, &item, err);
	else
		status = find_named(&places, request->filter, request->operand, &item, err);
	if (status < 0 || !item)
		return -1;
	return download(progress, &places, item, request->keeps, file, err);
}

void source_request_release(struct source_request *request)
{
	ARRAY_FOR_EACH (offered, request->offers, request->offer_count) {
		free(offered->label);
		free(offered->snapshot);
	}
	free(request->offers);
}
