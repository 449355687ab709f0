#include "tasks/backup/storage/cron_job.h"

#include "consul/manifest/manifest.h"
#include "consul/manifest/snapshot_resources.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

char *schedule_object_name(const struct consul_cluster *cluster, enum kube_resource resource)
{
	if (resource == KUBE_CRONJOBS)
		return schedule_cron_job_name(cluster_name(cluster));
	return xasprintf("%s-%s", cluster_name(cluster), resource == KUBE_CLAIMS ? "snapshots" : "snapshot");
}

char *schedule_object_path(const struct consul_cluster *cluster, enum kube_resource resource)
{
	_cleanup_free_ char *name = schedule_object_name(cluster, resource);

	return kube_object_path(resource, cluster->namespace_name, name);
}

int schedule_read_object(const struct consul_cluster *cluster, const char *path, int64_t deadline_ms, cJSON **ret_json,
                         struct err *err)
{
	*ret_json = NULL;
	if (kube_client_get(cluster->client, path, deadline_ms, ret_json, err) < 0)
		return err_ignore(err, ERR_NOT_FOUND);
	return 0;
}

int schedule_read_last(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_json, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CRONJOBS);
	_cleanup_free_ char *path_of_copy = schedule_object_path(cluster, KUBE_CONFIGMAPS);
	_cleanup_json_ cJSON *copy = NULL;
	const char *text;

	if (!cluster->client)
		return 0;
	if (schedule_read_object(cluster, path, deadline_ms, ret_json, err) < 0)
		return -1;
	if (manifest_is_ours(*ret_json))
		return 0;
	cJSON_Delete(TAKE(*ret_json));
	if (schedule_read_object(cluster, path_of_copy, deadline_ms, &copy, err) < 0 &&
	    err_ignore(err, ERR_FORBIDDEN) < 0)
		return -1;
	text = json_string_at(copy, "data." SCHEDULE_COPY_KEY);
	if (text && manifest_is_ours(copy))
		*ret_json = json_parse_or_null(text, strlen(text));
	return 0;
}

bool schedule_is_removed(const cJSON *last)
{
	return last && !json_get(last, "metadata");
}

/* Takes the name from the labels of the snapshot CronJobs, ConfigMaps and PVCs in the namespace. */
static int find_name_in_labels(struct consul_cluster *cluster, int64_t deadline_ms, struct err *err)
{
	static const enum kube_resource kinds[] = { KUBE_CRONJOBS, KUBE_CONFIGMAPS, KUBE_CLAIMS };
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(cluster->client, deadline_ms);
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		kube_batch_get(&batch, kube_selector_path(kinds[i], cluster->namespace_name,
		                                          "app.kubernetes.io/component=" SCHEDULE_COMPONENT));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < batch.count; i++)
		JSON_FOR_EACH (item, json_get(batch.calls[i]->json, "items")) {
			const char *name = json_string_at(item, "metadata.labels|app.kubernetes.io/instance");

			if (name && manifest_is_ours(item))
				strv_add_once(&names, name);
		}
	if (names.count == 1)
		replace_string(&cluster->name, xstrdup(names.items[0]));
	if (names.count <= 1)
		return 0;
	list = list_names(&names);
	return err_set(err, ERR_USAGE, "namespace %s has snapshots of several clusters (%s): select one with --name",
	               cluster->namespace_name, list);
}

/*
 * Determines the cluster's name if --name was not specified. The name comes from the servers or, if there are no
 * servers, from the only schedule in the namespace.
 */
static int find_name(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err none = ERR_INIT;

	if (cluster_observe(cluster, OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &state, &none) == 0) {
		progress_found(progress, &state);
		return 0;
	}
	if (none.kind == ERR_INTERRUPTED)
		return err_move(err, &none);
	if (find_name_in_labels(cluster, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), err) < 0)
		return -1;
	if (!str_equal(cluster_name(cluster), OBSERVE_DEFAULT_NAME))
		progress_notify(progress, "Using the snapshots of %s.", cluster_name(cluster));
	return 0;
}

int schedule_find(struct consul_cluster *cluster, const struct progress *progress, cJSON **ret_json, struct err *err)
{
	if (schedule_read_last(cluster, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), ret_json, err) < 0)
		return -1;
	if (*ret_json || cluster->name)
		return 0;
	if (find_name(cluster, progress, err) < 0)
		return -1;
	return schedule_read_last(cluster, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), ret_json, err);
}

int64_t schedule_release_time(const cJSON *template, enum release_time field)
{
	const char *text = json_string_at(template, "metadata.annotations|" SCHEDULE_ANNOTATION_RELEASED);
	_cleanup_strv_ struct strv fields = STRV_INIT;
	int64_t time_s;

	strv_split(&fields, text ? text : "", ' ');
	return field < fields.count && clock_parse_rfc3339(fields.items[field], &time_s) == 0 ? time_s : 0;
}

int schedule_read_resources(const struct consul_cluster *cluster, const cJSON *set, cJSON **ret_json, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, kube_deadline(cluster->client, REQUEST_REQUIRED, CLOCK_NEVER));
	const struct kube_call *quotas, *ranges;

	if (!cluster->client) {
		*ret_json = snapshot_resources(set, NULL, NULL);
		return 0;
	}
	quotas = kube_batch_get(&batch, kube_list_path(KUBE_QUOTAS, cluster->namespace_name, NULL));
	ranges = kube_batch_get(&batch, kube_list_path(KUBE_LIMIT_RANGES, cluster->namespace_name, NULL));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	*ret_json = snapshot_resources(set, quotas->json, ranges->json);
	return 0;
}
