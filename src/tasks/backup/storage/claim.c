#include "tasks/backup/storage/claim.h"

#include "consul/run/poller.h"
#include "kube/objects/delete.h"
#include "kube/objects/storage.h"
#include "util/clock.h"
#include "util/json.h"

#define INTERVAL_MS ((int64_t)500)
/* This limits the time for a pod to start, or to stop. */
#define POD_MS ((int64_t)2 * 60 * 1000)
/* An object or a snapshot that is at most this much younger than the StatefulSet counts as created with it. */
#define INITIAL_S ((int64_t)15 * 60)

int backup_claim_check_class(const struct consul_cluster *cluster, const cJSON *claim, int64_t deadline_ms,
                             struct err *err)
{
	const char *name = json_string_at(claim, "spec.storageClassName");
	_cleanup_free_ char *path = kube_list_path(KUBE_STORAGE_CLASSES, NULL, NULL);
	_cleanup_json_ cJSON *list = NULL;
	const cJSON *classes, *class;
	size_t defaults;

	if (kube_get_visible(cluster->client, path, deadline_ms, &list, err) < 0)
		return -1;
	classes = json_get(list, "items");
	if (!classes)
		return 0;
	class = name ? json_find(classes, "metadata.name", name) : kube_default_class(classes, &defaults);
	if (!class && name)
		return err_set(err, ERR_REFUSED, "StorageClass \"%s\" does not exist", name);
	if (!class)
		return err_set(err, ERR_REFUSED, "there is no default StorageClass");
	if (kube_class_is_manual(class))
		return err_set(err, ERR_REFUSED, "StorageClass \"%s\" does not create volumes",
		               json_string_at(class, "metadata.name"));
	return 0;
}

int backup_claim_await_deletion(struct consul_cluster *cluster, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CLAIMS);
	struct poller poller = poller_on(cluster, INTERVAL_MS, clock_monotonic_ms() + POD_MS);

	while (poller_next(&poller, err)) {
		_cleanup_json_ cJSON *claim = NULL;

		if (kube_get_visible(cluster->client, path, cluster_deadline(cluster, REQUEST_VERDICT), &claim, err) <
		    0)
			return -1;
		if (!json_at(claim, "metadata.deletionTimestamp"))
			return 0;
		if (poller_is_late(&poller))
			return err_set(err, ERR_TIMEOUT, "persistentvolumeclaim/%s-snapshots is still being deleted",
			               cluster_name(cluster));
	}
	return -1;
}

static bool is_as_old_as(int64_t time_s, const cJSON *set)
{
	const int64_t created_at = json_time_at(set, "metadata.creationTimestamp");

	return created_at > 0 && time_s >= created_at && time_s <= created_at + INITIAL_S;
}

bool backup_claim_is_initial(const cJSON *claim, const cJSON *cron_job, const cJSON *set)
{
	if (!manifest_is_ours(set) || !manifest_is_ours(claim) || json_at(cron_job, "status.lastScheduleTime"))
		return false;
	return is_as_old_as(json_time_at(claim, "metadata.creationTimestamp"), set) &&
	       is_as_old_as(json_time_at(cron_job, "metadata.creationTimestamp"), set);
}

bool backup_claim_has_no_data(const struct stored_list *list, const cJSON *set)
{
	if (list->copy_count > 0 || list->count > 1)
		return false;
	return list->count == 0 ||
	       (list->items[0].numbers[STORED_KEYS] == 0 && is_as_old_as(list->items[0].saved_at, set));
}

/* Even the pod of a completed Job keeps Kubernetes from removing the PVC. */
static int delete_jobs(const struct consul_cluster *cluster, const cJSON *cron_job, struct err *err)
{
	const int64_t deadline_ms = cluster_deadline(cluster, REQUEST_REQUIRED);
	_cleanup_free_ char *list_path =
	    kube_selector_path(KUBE_JOBS, cluster->namespace_name, "app.kubernetes.io/component=" SCHEDULE_COMPONENT);
	_cleanup_json_ cJSON *jobs = NULL;

	if (kube_client_get(cluster->client, list_path, deadline_ms, &jobs, err) < 0)
		return -1;
	JSON_FOR_EACH (job, json_get(jobs, "items")) {
		const char *name = json_string_at(job, "metadata.name");
		_cleanup_free_ char *object = NULL, *path = NULL;
		_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_DELETE, .is_repeatable = true };

		if (!name || !json_find(json_at(job, "metadata.ownerReferences"), "uid",
		                        json_string_at(cron_job, "metadata.uid")))
			continue;
		object = kube_object_path(KUBE_JOBS, cluster->namespace_name, name);
		path = xasprintf("%s?propagationPolicy=Background", object);
		call.path = path;
		if (kube_client_do(cluster->client, &call, deadline_ms, err) < 0 && err_ignore(err, ERR_NOT_FOUND) < 0)
			return err_wrap(err, "cannot delete job.batch/%s", name);
	}
	return 0;
}

static int read_whether_empty(struct consul_cluster *cluster, const cJSON *cron_job, const cJSON *set,
                              bool *ret_is_empty, struct err *err)
{
	_cleanup_(places_release) struct places places = { .cluster = cluster, .timeout_ms = POD_MS };
	_cleanup_free_ char *output = NULL;

	if (places_find(&places, &(struct snapshot_remote){ 0 }, cron_job, err) < 0 ||
	    places_list(&places, false, &output, err) < 0)
		return -1;
	*ret_is_empty = backup_claim_has_no_data(&places.list, set) && !strstr(output, "warning: ");
	return 0;
}

int backup_claim_delete_if_unused(struct consul_cluster *cluster, const cJSON *claim, const cJSON *cron_job,
                                  const cJSON *set, bool *ret_is_deleted, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CLAIMS);
	const bool has_volume = json_at(claim, "spec.volumeName");
	bool is_empty = true;

	*ret_is_deleted = false;
	if (!backup_claim_is_initial(claim, cron_job, set))
		return 0;
	if (has_volume && read_whether_empty(cluster, cron_job, set, &is_empty, err) < 0)
		return -1;
	if (!is_empty)
		return 0;
	if (delete_jobs(cluster, cron_job, err) < 0 ||
	    kube_delete_as_seen(cluster->client, path, json_string_at(claim, "metadata.uid"), NULL,
	                        cluster_deadline(cluster, REQUEST_REQUIRED), ret_is_deleted, err) < 0)
		return -1;
	return backup_claim_await_deletion(cluster, err);
}
