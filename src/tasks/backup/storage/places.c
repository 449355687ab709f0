#include "tasks/backup/storage/places.h"

#include "consul/manifest/manifest.h"
#include "consul/manifest/pod.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/json.h"

/* This is the default limit for each pod of places_read. */
#define LISTING_MS ((int64_t)5 * 60 * 1000)

/*
 * A snapshot job runs for at most this long. Earlier releases named a file after the time at which its download
 * finished, so the time in a file's name can be up to this much later than the time of the snapshot.
 */
#define JOB_S ((int64_t)30 * 60)

bool places_assigns_ids(const struct consul_cluster *cluster)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_NAMESPACES, NULL, cluster->namespace_name);
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL;

	return kube_get_optional(cluster->client, path, cluster_deadline(cluster, REQUEST_VERDICT), &json, &ignored) ==
	           0 &&
	       pod_ids_are_assigned(json);
}

/*
 * Builds the template for a temporary pod that reads snapshots, for use when there is no snapshot schedule to take it
 * from. The pod reads the remote storage `from`, or the snapshot PVC if `from` is NULL. A pod that reads the PVC takes
 * its settings from the StatefulSet, because the files in the PVC belong to the user that the servers run as.
 */
static int make_template(const struct snapshot_remote *from, struct places *places, struct err *err)
{
	_cleanup_free_ char *path =
	    kube_object_path(KUBE_STATEFULSETS, places->cluster->namespace_name, cluster_name(places->cluster));
	_cleanup_json_ cJSON *set = NULL, *resources = NULL;
	struct schedule_settings settings = { .namespace_name = places->cluster->namespace_name,
		                              .name = cluster_name(places->cluster),
		                              .assigns_ids = places_assigns_ids(places->cluster),
		                              .max_holds = SCHEDULE_HOLDS_UNLIMITED,
		                              .has_claim = !from };

	if (kube_get_optional(places->cluster->client, path, cluster_deadline(places->cluster, REQUEST_VERDICT), &set,
	                      err) < 0 ||
	    schedule_read_resources(places->cluster, set, &resources, err) < 0)
		return -1;
	settings.set = !from || manifest_is_ours(set) ? set : NULL;
	settings.resources = resources;
	settings.image = json_string_at(manifest_consul_container(set), "image");
	if (!settings.image)
		settings.image = RCLONE_IMAGE;
	if (from)
		settings.remote = *from;
	places->template = snapshot_pod_template(&settings);
	return 0;
}

/*
 * Adapts the schedule's pod template to the current state of the namespace. The servers' ServiceAccount may have been
 * deleted with their Helm release, and a quota may have been added after the CronJob was created.
 */
static int fit_to_namespace(struct places *places, struct err *err)
{
	static const char *const lists[] = { "initContainers", "containers" };
	const struct consul_cluster *cluster = places->cluster;
	cJSON *spec = json_member(places->template, "spec"), *container;
	const char *account = json_string_at(spec, "serviceAccountName");
	_cleanup_free_ char *path =
	    account ? kube_object_path(KUBE_SERVICE_ACCOUNTS, cluster->namespace_name, account) : NULL;
	_cleanup_json_ cJSON *found = NULL, *resources = NULL;
	_cleanup_err_ struct err unread = ERR_INIT;

	if (path &&
	    schedule_read_object(cluster, path, cluster_deadline(cluster, REQUEST_VERDICT), &found, &unread) == 0 &&
	    !found) {
		json_set(spec, "serviceAccountName", NULL);
		json_set(spec, "serviceAccount", NULL);
	}
	if (schedule_read_resources(cluster, NULL, &resources, err) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		cJSON_ArrayForEach (container, json_member(spec, lists[i]))
			if (!json_first(json_get(container, "resources")))
				json_set(container, "resources", cJSON_Duplicate(resources, true));
	return 0;
}

static int use_schedule(const cJSON *last, struct places *places, struct err *err)
{
	struct consul_cluster *cluster = places->cluster;
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CLAIMS);
	_cleanup_json_ cJSON *claim = NULL;

	if (snapshot_pod_settings(json_at(last, SCHEDULE_TEMPLATE)).image) {
		places->template = json_copy_at(last, SCHEDULE_TEMPLATE);
		places->has_cron_job = !schedule_is_removed(last);
		places->scheduled_at = json_time_at(last, "metadata.creationTimestamp");
		return fit_to_namespace(places, err);
	}
	if (schedule_read_object(cluster, path, cluster_deadline(cluster, REQUEST_VERDICT), &claim, err) < 0)
		return err_wrap(err, "cannot read persistentvolumeclaim/%s-snapshots", cluster_name(cluster));
	if (claim)
		return make_template(NULL, places, err);
	err_set(err, ERR_NOT_FOUND, "%s/%s has no snapshot schedule", cluster->namespace_name, cluster_name(cluster));
	return err_hint(err, "to read snapshots from an rclone remote, add --from REMOTE and --remote-secret NAME");
}

int places_find(struct places *places, const struct snapshot_remote *from, const cJSON *last, struct err *err)
{
	if ((!str_is_empty(from->path) ? make_template(from, places, err) : use_schedule(last, places, err)) < 0)
		return -1;
	places->settings = snapshot_pod_settings(places->template);
	if (!places->settings.has_claim && !places->settings.remote.path)
		return err_set(err, ERR_INVALID,
		               "the CronJob of cluster \"%s\" has neither a PVC nor remote storage for its snapshots",
		               cluster_name(places->cluster));
	return 0;
}

void places_close(struct places *places)
{
	temporary_pod_close(&places->pod);
}

/* A pod that is already open is reused if it has the same use. */
static int open_pod_for(struct places *places, enum snapshot_pod_use use, struct err *err)
{
	struct temporary_pod *pod = &places->pod;

	if (pod->path && places->pod_use == use)
		return 0;
	places_close(places);
	places->pod_use = use;
	pod->cluster = places->cluster;
	pod->deadline_ms = clock_monotonic_ms() + places->timeout_ms;
	if (temporary_pod_open(pod, places->template, use, err) == 0)
		return 0;
	places_close(places);
	return -1;
}

/* Opens a pod that reads this location. */
static int open_pod(struct places *places, bool is_remote, struct err *err)
{
	if (places->shares_pod && places->settings.has_claim && places->settings.remote.path) {
		if (open_pod_for(places, SNAPSHOT_POD_PLACES, err) == 0)
			return 0;
		if (err->kind == ERR_INTERRUPTED)
			return -1;
		err_release(err);
		places->shares_pod = false;
	}
	return open_pod_for(places, is_remote ? SNAPSHOT_POD_REMOTE : SNAPSHOT_POD_CLAIM, err);
}

/* The pod has the installation's own series in its environment, so the user needs no access to its ConfigMap. */
static int read_series(struct places *places, struct err *err)
{
	if (!places->settings.shares_series)
		return 0;
	if (temporary_pod_run(&places->pod, "current_series", &places->series, err) < 0)
		return -1;
	places->settings.series = places->series;
	return 0;
}

int places_list(struct places *places, bool is_remote, char **ret_output, struct err *err)
{
	if (open_pod(places, is_remote, err) == 0 &&
	    temporary_pod_run(&places->pod, is_remote ? "list_remote" : "list_claim", ret_output, err) == 0 &&
	    (!is_remote || read_series(places, err) == 0)) {
		stored_list_add(&places->list, *ret_output, is_remote);
		return 0;
	}
	if (is_remote)
		return err_wrap(err, "cannot read %s", places->settings.remote.path);
	return err_wrap(err, "cannot read persistentvolumeclaim/%s-snapshots", cluster_name(places->cluster));
}

static int read_remote_time(struct places *places, const char *name, struct err *err)
{
	/* The file names in a stored_list contain no characters that need shell quoting. */
	_cleanup_free_ char *line = xasprintf("read_remote_time %s", name), *output = NULL;

	if (open_pod(places, true, err) < 0 || temporary_pod_run(&places->pod, line, &output, err) < 0)
		return err_wrap(err, "cannot read %s", places->settings.remote.path);
	stored_list_add(&places->list, output, true);
	return 0;
}

int places_read_times_near(struct places *places, int64_t saved_at, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count)
		if (item->is_remote && item->saved_at > saved_at && item->saved_at - saved_at <= JOB_S)
			strv_add(&names, item->name);
	for (size_t i = 0; i < names.count; i++)
		if (read_remote_time(places, names.items[i], err) < 0)
			return -1;
	return 0;
}

int places_copy(struct places *places, const struct stored_snapshot *item, const struct snapshot_target *target,
                struct snapshot_info *ret_info, struct err *err)
{
	_cleanup_pod_command_ struct pod_command command = { 0 };

	if (open_pod(places, item->is_remote, err) < 0)
		return -1;
	command = temporary_pod_command(&places->pod, item->is_remote ? "read_remote" : "read_claim", item->name);
	if (snapshot_copy(places->cluster->client, &command, target,
	                  clock_later(places->pod.deadline_ms, target->idle_ms), ret_info, err) < 0)
		return err_wrap(err, "cannot copy %s", item->name);
	return 0;
}

int places_use_own_series(struct places *places, struct err *err)
{
	char *own = NULL;

	if (!places->settings.shares_series)
		return 0;
	if (temporary_pod_run(&places->pod, "echo \"${OWN_SERIES:-}\"", &own, err) < 0)
		return -1;
	places->settings.spares_remote |= !*own;
	places->settings.series = *own ? own : snapshot_pod_settings(places->template).series;
	replace_string(&places->series, own);
	return 0;
}

int places_store_copy(struct places *places, bool is_remote, const char *name, const struct snapshot_file *file,
                      int64_t deadline_ms, struct err *err)
{
	const unsigned long long bytes = file->info.bytes;
	_cleanup_free_ char *line = xasprintf("store_%s_copy %s %llu", is_remote ? "remote" : "claim", name, bytes);
	_cleanup_free_ char *listed = xasprintf("%llu %s", bytes, name);

	if (open_pod(places, is_remote, err) < 0)
		return -1;
	places->pod.deadline_ms = deadline_ms;
	if (temporary_pod_send(&places->pod, line, file->fd, file->info.bytes, err) < 0)
		return -1;
	stored_list_add(&places->list, listed, is_remote);
	return 0;
}

int places_remove_copy(struct places *places, bool is_remote, const char *name, struct err *err)
{
	_cleanup_free_ char *line = xasprintf("remove_%s_copy %s", is_remote ? "remote" : "claim", name);
	_cleanup_free_ char *output = NULL;

	if (open_pod(places, is_remote, err) < 0)
		return -1;
	places->pod.deadline_ms = clock_monotonic_ms() + places->timeout_ms;
	if (temporary_pod_run(&places->pod, line, &output, err) < 0)
		return -1;
	stored_list_remove_copy(&places->list, name, is_remote);
	return 0;
}

bool places_is_own(const struct places *places, const struct stored_snapshot *item)
{
	return !item->is_remote || !places->settings.series || str_equal(item->series, places->settings.series);
}

void places_release(struct places *places)
{
	places_close(places);
	stored_list_release(&places->list);
	cJSON_Delete(places->template);
	free(places->series);
}

static int list_and_warn(struct places *places, bool is_remote, const struct progress *progress, struct err *err)
{
	_cleanup_free_ char *output = NULL;

	if (places_list(places, is_remote, &output, err) < 0)
		return -1;
	temporary_pod_notify_warnings(progress, output);
	return 0;
}

/*
 * Only one temporary pod exists at a time, and the last one keeps running. The PVC is read last, so that a download,
 * which prefers the PVC, can reuse that pod.
 */
static int list_both(struct places *places, const struct progress *progress, struct err *err)
{
	for (int is_remote = 1; is_remote >= 0; is_remote--) {
		if (list_and_warn(places, is_remote, progress, err) == 0)
			continue;
		if (places->is_partial || err->kind == ERR_INTERRUPTED)
			return -1;
		progress_notify(progress, "Warning: %s", err->message);
		err_release(err);
		places->is_partial = true;
	}
	return 0;
}

int places_read(struct places *places, const struct snapshot_remote *from, const struct progress *progress,
                struct err *err)
{
	const bool uses_schedule = str_is_empty(from->path);
	_cleanup_json_ cJSON *last = NULL;

	if (places->timeout_ms == 0)
		places->timeout_ms = cluster_timeout_ms(places->cluster, LISTING_MS);
	if (uses_schedule && schedule_find(places->cluster, progress, &last, err) < 0)
		return -1;
	if (places_find(places, from, last, err) < 0)
		return -1;
	if (uses_schedule && !last)
		progress_notify(progress,
		                "No snapshot schedule exists, so only persistentvolumeclaim/%s-snapshots is read.",
		                cluster_name(places->cluster));
	if (places->settings.has_claim && places->settings.remote.path)
		return list_both(places, progress, err);
	return list_and_warn(places, !places->settings.has_claim, progress, err);
}
