#include "tasks/backup/storage/undo.h"

#include "tasks/backup/storage/choice.h"
#include "consul/manifest/manifest.h"
#include "tasks/backup/snapshot/live_counts.h"
#include "tasks/backup/snapshot/reader.h"
#include "kube/rest/batch.h"
#include "kube/rest/resource.h"
#include "util/clock.h"

/* A restore is urgent, so it waits only this long for a pod that may never start. */
#define POD_MS ((int64_t)2 * 60 * 1000)

/* ---------------------------------------------------------------------------------------------- storage */

static bool has_failed(const struct kube_call *call)
{
	return err_is_set(&call->err) && call->err.kind != ERR_NOT_FOUND;
}

static void take_failure(struct kube_call *call, const char *kind, struct undo_storage *storage)
{
	if (!has_failed(call) || err_is_set(&storage->unread))
		return;
	(void)err_move(&storage->unread, &call->err);
	err_wrap(&storage->unread, "cannot read %s/%s", kind, strrchr(call->path, '/') + 1);
}

static struct kube_call *get_lease(const struct consul_cluster *cluster, struct kube_batch *batch)
{
	_cleanup_free_ char *name = cluster_lease_name(cluster);

	return kube_batch_get(batch, kube_object_path(KUBE_LEASES, cluster->namespace_name, name));
}

/* If the Lease is unread, the plan names no copy, and so none is removed. */
static void read_surplus(const struct kube_call *lease, struct undo_storage *storage)
{
	_cleanup_free_ char *listing = journal_read_surplus(lease->json);

	stored_list_add(&storage->surplus, listing, false);
}

int undo_find_storage(const struct consul_cluster *cluster, struct undo_storage *ret, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, cluster_deadline(cluster, REQUEST_VERDICT));
	struct kube_call *cron_job = kube_batch_get(&batch, schedule_object_path(cluster, KUBE_CRONJOBS));
	struct kube_call *kept = kube_batch_get(&batch, schedule_object_path(cluster, KUBE_CONFIGMAPS));
	struct kube_call *claim = kube_batch_get(&batch, schedule_object_path(cluster, KUBE_CLAIMS));
	struct kube_call *lease = get_lease(cluster, &batch);
	bool has_claim;

	undo_storage_release(ret);
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	read_surplus(lease, ret);
	/* The CronJob says where the snapshots are, so no other object can stand in for an unread one. */
	take_failure(cron_job, "cronjob.batch", ret);
	if (err_is_set(&ret->unread))
		return 0;
	has_claim = manifest_is_ours(claim->json) && !json_at(claim->json, "metadata.deletionTimestamp");
	ret->exists = manifest_is_ours(cron_job->json) || manifest_is_ours(kept->json) || has_claim;
	if (ret->exists)
		return 0;
	take_failure(kept, "configmap", ret);
	take_failure(claim, "persistentvolumeclaim", ret);
	return 0;
}

/* ------------------------------------------------------------------------------------------------ names */

char *undo_copy_name(const struct places *places, const struct undo_request *request, const struct snapshot_info *copy)
{
	const struct live_counts counts = live_counts_of_snapshot(copy);
	const struct stored_snapshot stored = live_counts_as_stored(&counts, (int64_t)copy->index);
	const int64_t saved_at = copy->saved_at > 0 ? copy->saved_at : request->state->taken_at;
	const int64_t changes = copy->counted ? (int64_t)copy->changes : -1;
	const char *version = NULL;

	if (request->precedes_upgrade)
		version = request->leader->view.self.version ? request->leader->view.self.version : "";
	return stored_copy_name(cluster_name(places->cluster), places->settings.series, saved_at, stored.numbers,
	                        &request->state->lineage.voters, version, changes);
}

/* ----------------------------------------------------------------------------------------------- saving */

int undo_download(struct consul_cluster *cluster, const struct undo_request *request, struct snapshot_file *ret,
                  struct err *err)
{
	struct snapshot_target target;

	ret->shown = xstrdup("the copy");
	ret->visitor.unchanged_index = undo_unchanged_index(request->state);
	if (snapshot_file_receive(ret, &target, err) < 0)
		return -1;
	target.idle_ms = cluster->idle_ms;
	return snapshot_download(cluster->client, request->leader, &cluster->access, &target,
	                         clock_later(request->deadline_ms, cluster->idle_ms), &ret->info, err);
}

static struct undo_location location_of(const struct undo_store *store)
{
	return (struct undo_location){ .list = &store->places.list,
		                       .is_remote = store->is_remote,
		                       .series = store->is_remote ? store->places.settings.series : NULL };
}

static bool may_remove(const struct undo_store *store)
{
	return !store->is_remote || !store->places.settings.spares_remote;
}

/* The next write of the Lease stores the record. */
static void record_surplus(const struct undo_store *store)
{
	const struct undo_location location = location_of(store);
	struct consul_cluster *cluster = store->places.cluster;

	if (cluster->lease)
		replace_string(&cluster->journal.surplus,
		               may_remove(store) ? undo_select_surplus(&location) : xstrdup(""));
}

static int open_location(struct undo_store *store, bool is_remote, struct err *err)
{
	_cleanup_free_ char *listing = NULL;

	store->is_remote = is_remote;
	if (places_list(&store->places, is_remote, &listing, err) < 0)
		return -1;
	return places_use_own_series(&store->places, err);
}

/* Opens the remote after the failure `err`. Keeps that failure if there is no other location to try. */
static int fall_back_to_remote(struct undo_store *store, const struct progress *progress, struct err *err)
{
	if (store->is_remote || err->kind == ERR_INTERRUPTED || !store->places.settings.remote.path)
		return -1;
	progress_notify(progress, "saving the undo copy in the remote instead of the PVC: %s", err->message);
	err_release(err);
	return open_location(store, true, err);
}

int undo_store_open(struct undo_store *store, struct consul_cluster *cluster, const struct undo_request *request,
                    const struct progress *progress, struct err *err)
{
	_cleanup_json_ cJSON *schedule = NULL;

	store->places.cluster = cluster;
	store->places.timeout_ms = POD_MS;
	if (schedule_read_last(cluster, request->deadline_ms, &schedule, err) < 0)
		return -1;
	if (places_find(&store->places, &(struct snapshot_remote){ 0 }, schedule, err) < 0)
		return -1;
	if (open_location(store, !store->places.settings.has_claim, err) < 0)
		return fall_back_to_remote(store, progress, err);
	return 0;
}

/* A name contains the Raft index, so a copy with the name of the previous copy has the same data. */
static int store_copy(struct undo_store *store, const struct undo_request *request, const struct snapshot_file *copy,
                      struct err *err)
{
	const int64_t deadline_ms = clock_later(request->deadline_ms, store->places.cluster->idle_ms);
	_cleanup_free_ char *name = undo_copy_name(&store->places, request, &copy->info);

	if (str_equal(name, store->newest))
		return 0;
	if (places_store_copy(&store->places, store->is_remote, name, copy, deadline_ms, err) < 0)
		return -1;
	if (store->newest)
		strv_take(&store->superseded, store->newest);
	store->newest = TAKE(name);
	return 0;
}

static char *label_of(const struct places *places, const char *name)
{
	const struct stored_snapshot *copy = choice_newest(places, (struct choice_filter){ .name = name });

	return copy ? choice_label(places, copy) : NULL;
}

int undo_store_add(struct undo_store *store, const struct undo_request *request, const struct snapshot_file *copy,
                   const struct progress *progress, struct undo_copy *ret, struct err *err)
{
	while (store_copy(store, request, copy, err) < 0)
		if (fall_back_to_remote(store, progress, err) < 0)
			return -1;
	record_surplus(store);
	undo_copy_release(ret);
	ret->name = xstrdup(store->newest);
	ret->label = label_of(&store->places, store->newest);
	return 0;
}

/* ---------------------------------------------------------------------------------------------- pruning */

static void remove_superseded(struct undo_store *store, const struct progress *progress)
{
	ARRAY_FOR_EACH (name, store->superseded.items, store->superseded.count) {
		const struct stored_snapshot *copy =
		    choice_newest(&store->places, (struct choice_filter){ .name = *name });
		_cleanup_err_ struct err err = ERR_INIT;

		if (!copy || (copy->is_remote && store->places.settings.spares_remote))
			continue;
		if (places_remove_copy(&store->places, copy->is_remote, *name, &err) < 0)
			progress_notify(progress, "cannot remove the superseded undo copy %s: %s", *name, err.message);
	}
	strv_release(&store->superseded);
}

static void remove_named(struct undo_store *store, const struct promises *approved, const struct progress *progress)
{
	const struct undo_location location = location_of(store);
	_cleanup_strv_ struct strv names = STRV_INIT;

	undo_list_removals(&location, approved, &names);
	ARRAY_FOR_EACH (name, names.items, names.count) {
		_cleanup_err_ struct err err = ERR_INIT;

		if (places_remove_copy(&store->places, store->is_remote, *name, &err) < 0)
			progress_notify(progress, "cannot remove the old undo copy %s: %s", *name, err.message);
		else
			progress_notify(progress, "removed the old undo copy %s", *name);
	}
}

void undo_store_prune(struct undo_store *store, const struct undo_request *request, const struct progress *progress)
{
	if (!store->newest)
		return;
	remove_superseded(store, progress);
	if (request->approved && may_remove(store))
		remove_named(store, request->approved, progress);
	record_surplus(store);
}

void undo_store_release(struct undo_store *store)
{
	places_release(&store->places);
	free(store->newest);
	strv_release(&store->superseded);
	*store = (struct undo_store){ 0 };
}

/* The snapshot is taken after the pod has started, so that the copy misses as few writes as possible. */
int undo_save(struct consul_cluster *cluster, const struct undo_request *request, const struct progress *progress,
              struct undo_copy *ret, struct err *err)
{
	_cleanup_(undo_store_release) struct undo_store store = { 0 };
	_cleanup_(snapshot_file_release) struct snapshot_file file = SNAPSHOT_FILE_INIT;

	if (undo_store_open(&store, cluster, request, progress, err) < 0)
		return -1;
	if (undo_download(cluster, request, &file, err) < 0)
		return -1;
	if (undo_store_add(&store, request, &file, progress, ret, err) < 0)
		return -1;
	undo_store_prune(&store, request, progress);
	return 0;
}

void undo_copy_release(struct undo_copy *copy)
{
	free(copy->name);
	free(copy->label);
	*copy = (struct undo_copy){ 0 };
}
