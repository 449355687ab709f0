/* Implements `snapshot schedule --now`, which starts a job of the schedule and waits for its result. */
#include "cmd/schedule.h"
#include "consul/observe/cronjob.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/json.h"

/* This is longer than a job's own deadline, so that the job's result is known by then. */
#define TIMEOUT_MS  ((int64_t)35 * 60 * 1000)
#define REQUEST_MS  ((int64_t)30 * 1000)
#define INTERVAL_MS ((int64_t)1000)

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
			"labels", cJSON_Duplicate(json_at(template, "metadata.labels"), true),
			"annotations", cJSON_Duplicate(json_at(template, "metadata.annotations"), true),
			"ownerReferences", json_array(json_object(
				"apiVersion", json_string("batch/v1"),
				"kind", json_string("CronJob"),
				"name", json_string(name),
				"uid", json_string(json_string_at(cron_job, "metadata.uid")),
				"controller", json_bool(true),
				NULL)),
			NULL),
		"spec", cJSON_Duplicate(json_get(template, "spec"), true),
		NULL);
	/* clang-format on */
}

static int create_job(const struct consul_cluster *cluster, char **ret_name, struct err *err)
{
	const int64_t deadline_ms = clock_monotonic_ms() + REQUEST_MS;
	_cleanup_free_ char *source = schedule_object_path(cluster, KUBE_CRONJOBS), *body = NULL;
	_cleanup_free_ char *path = kube_list_path(KUBE_JOBS, cluster->namespace_name, NULL);
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_POST, .path = path };
	_cleanup_json_ cJSON *cron_job = NULL;

	if (kube_client_get(cluster->client, source, deadline_ms, &cron_job, err) < 0)
		return -1;
	body = json_text_take(job_of(cron_job));
	call.body = body;
	if (kube_client_do(cluster->client, &call, deadline_ms, err) < 0)
		return -1;
	*ret_name = xstrdup_null(json_string_at(call.json, "metadata.name"));
	return *ret_name ? 0 : err_set(err, ERR_PROTOCOL, "the API server's response contains no object name");
}

/* Reads the job's phase, its message (cronjob_job_message) and its hold (cronjob_job_hold). */
static int read_job(const struct consul_cluster *cluster, const char *name, enum job_phase *ret_phase,
                    char **ret_message, char **ret_hold, struct err *err)
{
	const int64_t deadline_ms = clock_monotonic_ms() + REQUEST_MS;
	_cleanup_free_ char *path = kube_object_path(KUBE_JOBS, cluster->namespace_name, name);
	_cleanup_free_ char *selector = xasprintf("job-name=%s", name);
	_cleanup_free_ char *pods_path = kube_selector_path(KUBE_PODS, cluster->namespace_name, selector);
	_cleanup_json_ cJSON *job = NULL, *pods = NULL;

	if (kube_client_get(cluster->client, path, deadline_ms, &job, err) < 0 ||
	    kube_get_optional(cluster->client, pods_path, deadline_ms, &pods, err) < 0)
		return -1;
	*ret_phase = cronjob_job_phase(job);
	*ret_message = cronjob_job_message(job, pods, clock_wall_s());
	*ret_hold = cronjob_job_hold(job, pods);
	return 0;
}

static void warn_of_hold(const struct cmd_context *context, const struct consul_cluster *cluster, const char *reason)
{
	_cleanup_free_ char *command = printed_command(cluster_target(cluster), "snapshot list");

	cmd_notify(context,
	           "Warning: data may have been lost, because %s. To see the earlier snapshots that are held:", reason);
	cmd_notify(context, "  %s", command);
}

static int wait_for_job(const struct cmd_context *context, struct consul_cluster *cluster, const char *name,
                        struct err *err)
{
	_cleanup_(poller_release) struct poller poller =
	    poller_on(cluster, INTERVAL_MS, clock_monotonic_ms() + global_timeout_ms(context->global, TIMEOUT_MS));

	while (poller_next(&poller, err)) {
		_cleanup_free_ char *message = NULL, *hold = NULL;
		enum job_phase phase = JOB_RUNNING;

		if (read_job(cluster, name, &phase, &message, &hold, err) < 0 && !poller_retries(&poller, err))
			return err_wrap(err, "the result of job %s is unknown", name);
		if (phase == JOB_FAILED)
			return err_set(err, ERR_FAILED, "job %s failed: %s", name,
			               message ? message : "no reason was reported");
		if (message && poller_wait(&poller, message))
			cmd_notify(context, "Warning: %s", message);
		if (phase == JOB_COMPLETE && hold)
			warn_of_hold(context, cluster, hold);
		if (phase == JOB_COMPLETE)
			return 0;
		if (poller_is_late(&poller))
			return err_set(err, ERR_TIMEOUT, "timed out waiting for job %s", name);
	}
	return -1;
}

int schedule_run_job(const struct cmd_context *context, struct consul_cluster *cluster, struct err *err)
{
	_cleanup_free_ char *name = NULL;

	if (create_job(cluster, &name, err) < 0)
		return err_wrap(err, "the schedule exists, but its job could not be started");
	cmd_print(context, "job.batch/%s created", name);
	fflush(context->output);
	cmd_notify(context, "Waiting for the backup. If you press Ctrl-C, the job continues.");
	if (wait_for_job(context, cluster, name, err) == 0) {
		cmd_print(context, "job.batch/%s completed", name);
		return 0;
	}
	if (err->kind == ERR_NOT_FOUND)
		return printed_hint_command(err, cluster_target(cluster), "to see the backups", "snapshot list");
	return printed_hint(err, cluster_target(cluster), "to see the job's state: kubectl describe job %s {namespace}",
	                    name);
}
