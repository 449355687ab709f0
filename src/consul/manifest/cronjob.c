#include "consul/manifest/cronjob.h"

#include "consul/manifest/pod.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "util/json.h"

/* A job that hangs ends after this time, and is tried again. */
enum { JOB_SECONDS = 1800, JOB_TRIES = 2 };
/* A start that was missed, while no node had room, counts for so long. */
enum { START_SECONDS = 3600 };

/* Builders are laid out as the YAML they become. */
/* clang-format off */

static cJSON *metadata(const struct schedule_settings *settings, const char *suffix)
{
	return json_object("name", json_stringf("%s%s", settings->name, suffix),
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
			   "metadata", metadata(settings, "-snapshot"),
			   "type", json_string("Opaque"),
			   "stringData", json_object(MANIFEST_KEY_TOKEN, json_string(settings->token), NULL),
			   NULL);
}

/* Never two at a time: most claims are for one node. A job that a sidecar keeps running gives way to the next. */
static cJSON *cron_job(const struct schedule_settings *settings)
{
	return json_object(
		"apiVersion", json_string("batch/v1"),
		"kind", json_string("CronJob"),
		"metadata", metadata(settings, "-snapshot"),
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

cJSON *schedule_render(const struct schedule_settings *settings)
{
	_cleanup_json_ cJSON *values = values_of(settings->set);
	cJSON *object, *objects = json_array(
		token_secret(settings),
		settings->has_claim ? pod_claim(metadata(settings, "-snapshots"), settings->storage_class, settings->storage_size) : NULL,
		cron_job(settings));

	cJSON_ArrayForEach (object, objects)
		values_add(values, settings->name, object);
	return objects;
}

/* clang-format on */
