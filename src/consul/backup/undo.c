#include "consul/backup/undo.h"

#include "consul/backup/choice.h"
#include "consul/snapshot/reader.h"
#include "util/clock.h"

/* A restore is urgent, so it waits only this long for a pod that may never start. */
#define POD_MS ((int64_t)2 * 60 * 1000)

static int download(struct consul_cluster *cluster, const struct undo_request *request, struct snapshot_file *file,
                    struct err *err)
{
	struct snapshot_target target;

	file->shown = xstrdup("the copy");
	if (snapshot_file_receive(file, &target, err) < 0)
		return -1;
	target.idle_ms = cluster->idle_ms;
	return snapshot_download(cluster->client, request->leader, &cluster->access, &target,
	                         clock_later(request->deadline_ms, cluster->idle_ms), &file->info, err);
}

static void remove_surplus(struct places *places, bool is_remote, const struct undo_request *request, const char *copy,
                           const struct progress *progress)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	restore_plan_surplus(request->plan, places, is_remote, copy, request->source_name, &names);
	ARRAY_FOR_EACH (name, names.items, names.count) {
		_cleanup_err_ struct err err = ERR_INIT;

		if (places_remove_copy(places, is_remote, *name, &err) < 0)
			progress_notify(progress, "cannot remove the old undo copy %s: %s", *name, err.message);
		else
			progress_notify(progress, "removed the old undo copy %s", *name);
	}
}

static char *label_of(const struct places *places, const char *name)
{
	const struct stored_snapshot *copy =
	    name ? choice_newest(places, (struct choice_filter){ .name = name }) : NULL;

	return copy ? choice_label(places, copy) : NULL;
}

/* The snapshot is taken after the pod has started, so that the copy misses as few writes as possible. */
static int save_in(struct places *places, bool is_remote, const struct undo_request *request,
                   const struct progress *progress, struct undo_copy *ret, struct err *err)
{
	_cleanup_(snapshot_file_release) struct snapshot_file file = SNAPSHOT_FILE_INIT;
	_cleanup_free_ char *listing = NULL, *name = NULL;

	if (places_list(places, is_remote, &listing, err) < 0 || places_use_own_series(places, err) < 0 ||
	    download(places->cluster, request, &file, err) < 0)
		return -1;
	name = restore_plan_copy_name(places, request->state, &file.info);
	if (places_store_copy(places, is_remote, name, &file,
	                      clock_later(request->deadline_ms, places->cluster->idle_ms), err) < 0)
		return -1;
	remove_surplus(places, is_remote, request, name, progress);
	ret->label = label_of(places, name);
	ret->first_label = label_of(places, request->plan->first_copy);
	ret->name = TAKE(name);
	return 0;
}

int undo_save(struct consul_cluster *cluster, const struct undo_request *request, const struct progress *progress,
              struct undo_copy *ret, struct err *err)
{
	_cleanup_(places_release) struct places places = { .cluster = cluster, .timeout_ms = POD_MS };
	_cleanup_json_ cJSON *schedule = NULL;

	undo_copy_release(ret);
	if (schedule_read_last(cluster, request->deadline_ms, &schedule, err) < 0 ||
	    places_find(&places, &(struct snapshot_remote){ 0 }, schedule, err) < 0)
		return -1;
	if (places.settings.has_claim) {
		if (save_in(&places, false, request, progress, ret, err) == 0)
			return 0;
		if (err->kind == ERR_INTERRUPTED || !places.settings.remote.path)
			return -1;
		progress_notify(progress, "saving the undo copy in the remote instead of the PVC: %s", err->message);
		err_release(err);
	}
	return save_in(&places, true, request, progress, ret, err);
}

void undo_copy_release(struct undo_copy *copy)
{
	free(copy->name);
	free(copy->label);
	free(copy->first_label);
	*copy = (struct undo_copy){ 0 };
}
