#include "consul/backup/schedule.h"

#include "consul/backup/stored.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"

char *schedule_object_path(const struct consul_cluster *cluster, enum kube_resource resource, const char *suffix)
{
	_cleanup_free_ char *name = xasprintf("%s%s", cluster_name(cluster), suffix);

	return kube_object_path(resource, cluster->namespace_name, name);
}

int schedule_read_object(const struct consul_cluster *cluster, const char *path, int64_t deadline_ms, cJSON **ret_json,
                         struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	*ret_json = NULL;
	if (kube_client_get(cluster->client, path, deadline_ms, ret_json, &failure) == 0 ||
	    failure.kind == ERR_NOT_FOUND)
		return 0;
	return err_move(err, &failure);
}

int schedule_read_cron_job(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_json, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CRONJOBS, "-snapshot");

	if (cluster->client && schedule_read_object(cluster, path, deadline_ms, ret_json, err) < 0)
		return -1;
	if (!manifest_is_ours(*ret_json))
		cJSON_Delete(TAKE(*ret_json));
	return 0;
}

/* What there is, as settings that borrow from the CronJob and the claim. Those are NULL if there is no schedule. */
static int read_present(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_job, cJSON **ret_claim,
                        struct schedule_settings *ret, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CLAIMS, "-snapshots");

	if (schedule_read_cron_job(cluster, deadline_ms, ret_job, err) < 0)
		return -1;
	*ret = snapshot_pod_settings(json_at(*ret_job, SCHEDULE_TEMPLATE));
	if (ret->has_claim && schedule_read_object(cluster, path, deadline_ms, ret_claim, err) < 0)
		return -1;
	ret->cron = json_string_at(*ret_job, "spec.schedule");
	ret->storage_size = json_string_at(*ret_claim, "spec.resources.requests.storage");
	ret->storage_class = json_string_at(*ret_claim, "spec.storageClassName");
	return 0;
}

int schedule_read(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_keys, struct err *err)
{
	_cleanup_json_ cJSON *job = NULL, *claim = NULL;
	struct schedule_settings present;

	if (read_present(cluster, deadline_ms, &job, &claim, &present, err) < 0)
		return -1;
	/* clang-format off */
	*ret_keys = !job ? NULL : json_object(
		"schedule", json_string(present.cron),
		"keep", present.keep > 0 ? json_int(present.keep) : NULL,
		"to", json_string(present.remote.path),
		"remoteSecret", json_string(present.remote.secret),
		"serviceAccount", json_string(present.remote.account),
		"rcloneImage", json_string(present.remote.image),
		"verify", present.is_of_earlier_release ? NULL : json_bool(present.verifies),
		"storageSize", json_string(present.storage_size),
		"storageClass", json_string(present.storage_class),
		NULL);
	/* clang-format on */
	return 0;
}

static const char *first_of(const char *given, const char *present, const char *otherwise)
{
	return given ? given : present ? present : otherwise;
}

/* A file that does not name the rehearsal leaves a schedule of an earlier release without it. */
static int merge(const struct schedule_request *request, const struct schedule_settings *present,
                 struct schedule_settings *settings, struct err *err)
{
	const struct snapshot_remote *to = &request->to, *was = &present->remote;

	settings->cron = first_of(request->cron, present->cron, SCHEDULE_CRON);
	settings->keep = request->keep > 0 ? request->keep : present->keep > 0 ? present->keep : SCHEDULE_KEEP;
	settings->verifies = request->says_verifies           ? request->verifies
	                     : present->is_of_earlier_release ? !request->is_of_file
	                                                      : present->verifies || !present->image;
	settings->series = first_of(NULL, present->series, settings->series);
	settings->remote = (struct snapshot_remote){ .path = first_of(to->path, was->path, ""),
		                                     .secret = first_of(to->secret, was->secret, NULL),
		                                     .account = first_of(to->account, was->account, NULL),
		                                     .image = first_of(to->image, was->image, NULL) };
	settings->storage_size = first_of(request->storage_size, present->storage_size, SCHEDULE_STORAGE_SIZE);
	settings->storage_class = first_of(request->storage_class, present->storage_class, NULL);
	settings->has_claim = request->storage_size
	                          ? !str_equal(request->storage_size, "0")
	                          : present->has_claim || request->storage_class || !*settings->remote.path;
	if (*settings->remote.path)
		return 0;
	if (!str_is_empty(to->secret) || !str_is_empty(to->image))
		return err_set(err, ERR_USAGE, "rclone's Secret and image need a remote (--to)");
	return settings->has_claim ? 0 : err_set(err, ERR_USAGE, "a schedule without a claim needs a remote (--to)");
}

/* A Secret that exists keeps its token; a claim only changes if that is asked for. */
int schedule_plan(const struct consul_cluster *cluster, const struct schedule_request *request,
                  struct schedule_settings servers, int64_t deadline_ms, struct apply_list *ret_objects,
                  struct err *err)
{
	struct schedule_settings settings = servers, present;
	_cleanup_json_secret_ cJSON *objects = NULL, *job = NULL, *claim = NULL;
	_cleanup_secret_ char *token = NULL, *series = NULL;

	if ((settings.acls && random_uuid(&token, err) < 0) || random_uuid(&series, err) < 0 ||
	    read_present(cluster, deadline_ms, &job, &claim, &present, err) < 0)
		return -1;
	series[STORED_SERIES_LENGTH] = '\0';
	settings.namespace_name = cluster->namespace_name;
	settings.name = cluster->name;
	settings.token = token;
	settings.series = series;
	if (merge(request, &present, &settings, err) < 0)
		return -1;
	objects = schedule_render(&settings);
	while (objects->child) {
		cJSON *json = cJSON_DetachItemFromArray(objects, 0);
		const char *kind = json_string_at(json, "kind");

		apply_list_add(ret_objects, json)->create_only =
		    str_equal(kind, "Secret") || (str_equal(kind, "PersistentVolumeClaim") && !request->storage_size &&
		                                  !(claim && request->storage_class));
	}
	if (apply_locate(cluster->client, MANIFEST_MANAGED_BY, ret_objects, cluster->namespace_name, deadline_ms, err) <
	    0)
		return -1;
	return cluster->client ? apply_read(cluster->client, ret_objects, deadline_ms, err) : 0;
}
