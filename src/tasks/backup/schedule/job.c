#include "tasks/backup/schedule/job.h"

#include "consul/model/inventory/events.h"
#include "kube/rest/patch.h"
#include "tasks/backup/storage/temporary_pod.h"
#include "util/clock.h"
#include "util/json.h"

/* The CronJob owns the new Job, so that `health` reports the Job's result and Kubernetes deletes it later. */
static cJSON *job_of(const cJSON *cron_job)
{
	const cJSON *template = json_at(cron_job, "spec.jobTemplate");
	const char *name = json_string_at(cron_job, "metadata.name");

	/* clang-format off */
	return json_object(
		"apiVersion", json_string("batch/v1"),
		"kind", json_string("Job"),
		"metadata", json_object(
			"generateName", json_stringf("%s-", name ? name : "snapshot"),
			"labels", json_copy_at(template, "metadata.labels"),
			"annotations", json_copy_at(template, "metadata.annotations"),
			"ownerReferences", json_array(json_object(
				"apiVersion", json_string("batch/v1"),
				"kind", json_string("CronJob"),
				"name", json_string(name),
				"uid", json_string(json_string_at(cron_job, "metadata.uid")),
				"controller", json_bool(true),
				NULL)),
			NULL),
		"spec", json_copy_at(template, "spec"),
		NULL);
	/* clang-format on */
}

int backup_job_create(const struct consul_cluster *cluster, char **ret_name, struct err *err)
{
	const int64_t deadline_ms = kube_deadline(cluster->client, REQUEST_REQUIRED, CLOCK_NEVER);
	_cleanup_free_ char *source = schedule_object_path(cluster, KUBE_CRONJOBS);
	_cleanup_free_ char *path = kube_list_path(KUBE_JOBS, cluster->namespace_name, NULL);
	_cleanup_json_ cJSON *cron_job = NULL, *job = NULL, *created = NULL;

	if (kube_client_get(cluster->client, source, deadline_ms, &cron_job, err) < 0)
		return -1;
	job = job_of(cron_job);
	if (kube_create(cluster->client, path, job, deadline_ms, &created, err) < 0)
		return -1;
	*ret_name = xstrdup_null(json_string_at(created, "metadata.name"));
	return *ret_name ? 0 : err_set(err, ERR_PROTOCOL, "the API server's response contains no object name");
}

int backup_job_read(const struct consul_cluster *cluster, const char *name, struct backup_job *ret, struct err *err)
{
	const int64_t deadline_ms = kube_deadline(cluster->client, REQUEST_REQUIRED, CLOCK_NEVER);
	_cleanup_free_ char *path = kube_object_path(KUBE_JOBS, cluster->namespace_name, name);
	_cleanup_free_ char *selector = xasprintf("job-name=%s", name);
	_cleanup_free_ char *pods_path = kube_selector_path(KUBE_PODS, cluster->namespace_name, selector), *file = NULL;
	_cleanup_json_ cJSON *job = NULL, *pods = NULL;
	_cleanup_free_ char *warning = NULL;
	const char *waiting;

	if (kube_client_get(cluster->client, path, deadline_ms, &job, err) < 0 ||
	    kube_get_optional(cluster->client, pods_path, deadline_ms, &pods, err) < 0)
		return -1;
	waiting = json_string_at(cronjob_job_waiting(job, pods), "metadata.name");
	if (waiting && backup_job_read_warning(cluster, waiting, deadline_ms, &warning, err) < 0)
		return -1;
	*ret = (struct backup_job){ .phase = cronjob_job_phase(job),
		                    .created_at = json_time_at(job, "metadata.creationTimestamp"),
		                    .message = cronjob_job_message(job, pods, clock_wall_s()),
		                    .hold = cronjob_job_hold(job, pods) };
	if (waiting && !ret->message)
		ret->obstacle = event_quote(warning ? warning : "the reason is unknown");
	file = cronjob_job_file(job, pods);
	if (file)
		stored_list_add(&ret->stored, file, false);
	return 0;
}

int backup_job_find_running(const struct consul_cluster *cluster, char **ret_name, struct err *err)
{
	_cleanup_free_ char *owner = schedule_object_name(cluster, KUBE_CRONJOBS);
	_cleanup_free_ char *path =
	    kube_selector_path(KUBE_JOBS, cluster->namespace_name, "app.kubernetes.io/component=" SCHEDULE_COMPONENT);
	_cleanup_json_ cJSON *jobs = NULL;

	if (kube_get_visible(cluster->client, path, cluster_deadline(cluster, REQUEST_VERDICT), &jobs, err) < 0)
		return -1;
	JSON_FOR_EACH (job, json_get(jobs, "items"))
		if (json_named(json_at(job, "metadata.ownerReferences"), owner) &&
		    cronjob_job_phase(job) == JOB_RUNNING)
			replace_string(ret_name, xstrdup_null(json_string_at(job, "metadata.name")));
	return 0;
}

void backup_job_release(struct backup_job *job)
{
	free(job->message);
	free(job->hold);
	free(job->obstacle);
	stored_list_release(&job->stored);
}
