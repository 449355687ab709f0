#include "consul/manifest/cronjob.h"

#include "consul/manifest/manifest.h"
#include "consul/manifest/pod.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "util/json.h"

/*
 * Kubernetes stops a job that is still running after JOB_SECONDS. Within that time, it retries a failed pod up to
 * JOB_TRIES times.
 */
enum { JOB_SECONDS = 1800, JOB_TRIES = 2 };
/* A job that missed its scheduled time can still start up to this many seconds later. */
enum { START_SECONDS = 3600 };

/* The functions below are formatted to resemble the YAML that they produce. */
/* clang-format off */

static cJSON *metadata(const struct schedule_settings *settings, const char *name, const char *suffix)
{
	return json_object("name", json_stringf("%s%s", name, suffix),
			   "namespace", json_string(settings->namespace_name),
			   "labels", snapshot_pod_labels(settings),
			   NULL);
}

static cJSON *token_secret(const struct schedule_settings *settings)
{
	if (!settings->token)
		return NULL;
	return json_object("apiVersion", json_string("v1"),
			   "kind", json_string("Secret"),
			   "metadata", metadata(settings, settings->name, "-snapshot"),
			   "type", json_string("Opaque"),
			   "stringData", json_object(MANIFEST_KEY_TOKEN, json_string(settings->token), NULL),
			   NULL);
}

/*
 * Returns the CronJob that saves snapshots. Two jobs must not run at the same time, because most PVCs can be mounted on
 * only one node. The concurrencyPolicy is "Replace" rather than "Forbid", because a sidecar can keep a finished job
 * running, which would block the next job.
 */
static cJSON *cron_job(const struct schedule_settings *settings)
{
	_cleanup_free_ char *name = schedule_cron_job_name(settings->name);

	return json_object(
		"apiVersion", json_string("batch/v1"),
		"kind", json_string("CronJob"),
		"metadata", metadata(settings, name, ""),
		"spec", json_object(
			"schedule", json_string(settings->cron),
			"concurrencyPolicy", json_string("Replace"),
			"startingDeadlineSeconds", json_int(START_SECONDS),
			"successfulJobsHistoryLimit", json_int(1),
			"failedJobsHistoryLimit", json_int(1),
			"jobTemplate", json_object(
				"metadata", json_object("labels", snapshot_pod_labels(settings), NULL),
				"spec", json_object(
					"backoffLimit", json_int(JOB_TRIES),
					"activeDeadlineSeconds", json_int(JOB_SECONDS),
					"template", snapshot_pod_template(settings),
					NULL),
				NULL),
			NULL),
		NULL);
}

static cJSON *series_config_map(const struct schedule_settings *settings)
{
	if (!settings->series_data)
		return NULL;
	return manifest_config_map(metadata(settings, settings->name, SERIES_SUFFIX),
	                           cJSON_Duplicate(settings->series_data, true));
}

cJSON *schedule_render(const struct schedule_settings *settings)
{
	_cleanup_json_ cJSON *values = values_of(settings->set);
	cJSON *object, *objects = json_array(
		token_secret(settings),
		series_config_map(settings),
		settings->has_claim ? pod_claim(metadata(settings, settings->name, "-snapshots"), settings->storage_class, settings->storage_size) : NULL,
		cron_job(settings));

	cJSON_ArrayForEach (object, objects)
		values_add(values, settings->name, object);
	return objects;
}

/* clang-format on */
