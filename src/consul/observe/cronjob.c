#include "cronjob.h"

#include "consul/model/labels.h"
#include "consul/model/not_ready_reason.h"
#include "consul/model/redact.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

/* A pod may wait so long for a node, or for the volume of a new claim. */
#define PENDING_S ((int64_t)5 * 60)

static int64_t time_at(const cJSON *json, const char *path)
{
	const char *text = json_string_at(json, path);
	int64_t time = 0;

	return text && clock_parse_rfc3339(text, &time) == 0 ? time : 0;
}

/* NULL unless it has this status. */
static const cJSON *condition_of(const cJSON *object, const char *type, const char *status)
{
	const cJSON *conditions = json_at(object, "status.conditions");

	JSON_FOR_EACH (item, conditions)
		if (str_equal(json_string_at(item, "type"), type) && str_equal(json_string_at(item, "status"), status))
			return item;
	return NULL;
}

static bool is_owned_by(const cJSON *object, const cJSON *owner)
{
	return str_equal(json_string_at(cJSON_GetArrayItem(json_at(object, "metadata.ownerReferences"), 0), "uid"),
	                 json_string_at(owner, "metadata.uid")) &&
	       json_at(owner, "metadata.uid");
}

static const char *message_or_reason(const cJSON *json)
{
	const char *message = json_string_at(json, "message");

	return str_is_empty(message) ? json_string_at(json, "reason") : message;
}

/* Why one of these containers has failed, or cannot start; NULL: none has. */
static const char *container_trouble(const cJSON *statuses)
{
	JSON_FOR_EACH (status, statuses) {
		const cJSON *ended = json_at(status, "state.terminated"), *waiting = json_at(status, "state.waiting");

		if (str_equal(json_string_at(ended, "reason"), "OOMKilled"))
			return "OOMKilled: the container has run out of memory";
		if (json_int_at(ended, "exitCode", 0) != 0)
			return message_or_reason(ended);
		if (not_ready_kind_of(json_string_at(waiting, "reason")) != NOT_READY_STARTING)
			return message_or_reason(waiting);
	}
	return NULL;
}

static const char *pod_trouble(const cJSON *pod, int64_t now_s)
{
	const char *words = json_string_at(pod, "status.message"); /* of an eviction */

	if (!words)
		words = container_trouble(json_at(pod, "status.initContainerStatuses"));
	if (!words)
		words = container_trouble(json_at(pod, "status.containerStatuses"));
	if (!words && now_s - time_at(pod, "metadata.creationTimestamp") > PENDING_S)
		words = message_or_reason(condition_of(pod, "PodScheduled", "False"));
	return words;
}

#define HELD "held: "

static const char *pod_message(const cJSON *pod)
{
	return str_equal(json_string_at(pod, "status.phase"), "Succeeded")
	           ? json_string_at(cJSON_GetArrayItem(json_at(pod, "status.containerStatuses"), 0),
	                            "state.terminated.message")
	           : NULL;
}

static const char *pod_warnings(const cJSON *pod)
{
	const char *message = pod_message(pod);

	if (!message || !str_starts_with(message, HELD))
		return message;
	message += strcspn(message, "\n");
	return message + (*message == '\n');
}

/* The first line of a job's message may be "held: COUNT REASON" (consul/manifest/scripts/store.sh). */
static void take_held(const cJSON *cron_job, const cJSON *pod, struct schedule_state *schedule)
{
	static const char released[] = "metadata.annotations|" SCHEDULE_ANNOTATION_RELEASED;
	const int64_t created_at = time_at(pod, "metadata.creationTimestamp");
	const char *message = pod_message(pod);
	_cleanup_free_ char *line = message ? str_next_line(&message) : NULL;
	char *space = line && str_starts_with(line, HELD) ? strchr(line + strlen(HELD), ' ') : NULL;

	if (!str_equal(json_string_at(pod, "status.phase"), "Succeeded") || created_at < schedule->held_at)
		return;
	schedule->held_at = created_at;
	replace_string(&schedule->held_because, NULL);
	if (!space || time_at(pod, released) < time_at(json_at(cron_job, SCHEDULE_TEMPLATE), released))
		return;
	*space = '\0';
	if (str_to_int64(line + strlen(HELD), &schedule->held_count) == 0)
		schedule->held_because = redact_quote(space + 1);
}

/* A job that only runs changes nothing: the one before it still counts. */
static void take_job(const cJSON *cron_job, const cJSON *job, const cJSON *pods, struct cluster_state *state)
{
	struct schedule_state *schedule = &state->schedule;
	const bool is_complete = condition_of(job, "Complete", "True");
	const char *words = is_complete ? NULL : message_or_reason(condition_of(job, "Failed", "True"));
	int64_t job_at = time_at(job, "metadata.creationTimestamp"), pod_at = 0;

	if (is_complete && schedule->remote && time_at(job, "status.completionTime") > schedule->copied_at &&
	    str_equal(manifest_remote_of(json_at(job, "spec.template")), schedule->remote))
		schedule->copied_at = time_at(job, "status.completionTime");
	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		const char *said = is_complete ? pod_warnings(pod) : pod_trouble(pod, state->taken_at);

		if (is_owned_by(pod, job))
			take_held(cron_job, pod, schedule);
		if (is_owned_by(pod, job) && !str_is_empty(said) &&
		    time_at(pod, "metadata.creationTimestamp") >= pod_at) {
			words = said;
			pod_at = time_at(pod, "metadata.creationTimestamp");
		}
	}
	if ((!is_complete && !words) || job_at < schedule->job_at)
		return;
	schedule->job_at = job_at;
	schedule->job_fails = !is_complete;
	replace_string(&schedule->job, xstrdup_null(json_string_at(job, "metadata.name")));
	replace_string(&schedule->job_words, words ? redact_quote(words) : NULL);
}

void cronjob_read(const cJSON *cron_jobs, const cJSON *jobs, const cJSON *pods, struct cluster_state *state)
{
	_cleanup_free_ char *name = xasprintf("%s-snapshot", state->set.name);

	JSON_FOR_EACH (item, json_get(cron_jobs, "items")) {
		if (!str_equal(json_string_at(item, "metadata.name"), name) || state->schedule.exists)
			continue;
		state->schedule = (struct schedule_state){
			.exists = true,
			.cron = xstrdup_null(json_string_at(item, "spec.schedule")),
			.suspended = json_bool_at(item, "spec.suspend", false),
			.created_at = time_at(item, "metadata.creationTimestamp"),
			.saved_at = time_at(item, "status.lastSuccessfulTime"),
			.remote = xstrdup_null(manifest_remote_of(json_at(item, SCHEDULE_TEMPLATE))),
			.jobs_known = jobs,
		};
		JSON_FOR_EACH (job, json_get(jobs, "items"))
			if (is_owned_by(job, item))
				take_job(item, job, pods, state);
	}
}

void cronjob_read_copy(const cJSON *config_maps, struct cluster_state *state)
{
	_cleanup_free_ char *name = xasprintf("%s-snapshot", state->set.name);

	JSON_FOR_EACH (item, json_get(config_maps, "items"))
		if (str_equal(json_string_at(item, "metadata.name"), name) && manifest_is_ours(item))
			state->schedule.was_removed = !state->schedule.exists;
}
