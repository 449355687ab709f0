#include "consul/observe/cronjob.h"

#include <string.h>

#include "consul/model/labels.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/inventory/events.h"
#include "consul/model/migrations.h"
#include "consul/model/redact.h"
#include "kube/objects/containers.h"
#include "kube/objects/event.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

/* It is normal for a pod to wait this long for a node, or for the volume of a new PVC. */
#define PENDING_S ((int64_t)5 * 60)
/* Other obstacles, such as a volume that is not mounted yet, are normal for this long. */
#define WAITING_S ((int64_t)30)

/* Returns the object's condition with this type and status, or NULL if there is none. */
static const cJSON *condition_of(const cJSON *object, const char *type, const char *status)
{
	JSON_FOR_EACH (item, json_at(object, "status.conditions"))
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

/* Returns the reason why one of these containers has failed or cannot start, or NULL if there is no such container. */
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
	const char *words = json_string_at(pod, "status.message"); /* Set if the pod was evicted. */

	if (!words)
		words = container_trouble(kube_init_container_statuses(pod));
	if (!words)
		words = container_trouble(kube_container_statuses(pod));
	if (!words && now_s - json_time_at(pod, "metadata.creationTimestamp") > PENDING_S)
		words = message_or_reason(condition_of(pod, "PodScheduled", "False"));
	return words;
}

/*
 * The first line of a snapshot job's termination message is "held: COUNT REASON (saved TIME)" or "held: none (saved
 * TIME)" (see consul/manifest/scripts/store.sh). A held snapshot is one that is kept because of a suspected data loss.
 * Jobs from earlier releases of the plugin omit the time, and write this line only if snapshots are held.
 */
#define HELD   "held: "
#define SAVED  " (saved "
#define STORED "Z) (" /* The time can be followed by "(BYTES NAME)". */

static const char *pod_message(const cJSON *pod)
{
	return str_equal(json_string_at(pod, "status.phase"), "Succeeded")
	           ? json_string_at(cJSON_GetArrayItem(kube_container_statuses(pod), 0), "state.terminated.message")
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

/*
 * Parses the first line of the pod's termination message, "held: TEXT (saved TIME)". Returns TEXT, which the caller
 * frees, or NULL if there is no such line. *ret_saved_at receives TIME, or 0 if the line has no time.
 */
static char *pod_summary(const cJSON *pod, int64_t *ret_saved_at)
{
	const char *message = pod_message(pod);
	char *line, *saved;

	*ret_saved_at = 0;
	if (!message || !str_starts_with(message, HELD))
		return NULL;
	message += strlen(HELD);
	line = xstrndup(message, strcspn(message, "\n"));
	saved = strstr(line, SAVED);
	if (!saved)
		return line;
	*saved = '\0';
	saved += strlen(SAVED);
	saved[strcspn(saved, ")")] = '\0';
	if (clock_parse_rfc3339(saved, ret_saved_at) < 0)
		*ret_saved_at = 0;
	return line;
}

int64_t cronjob_saved_at(const cJSON *cron_job, const cJSON *jobs, const cJSON *pods)
{
	int64_t newest = 0;
	bool has_last_success = false;

	JSON_FOR_EACH (job, json_get(jobs, "items"))
		JSON_FOR_EACH (pod, json_get(pods, "items")) {
			int64_t saved_at;

			if (!is_owned_by(job, cron_job) || !is_owned_by(pod, job))
				continue;
			free(pod_summary(pod, &saved_at));
			if (saved_at > newest)
				newest = saved_at;
			if (saved_at > 0 && json_time_at(job, "status.completionTime") >=
			                        json_time_at(cron_job, "status.lastSuccessfulTime"))
				has_last_success = true;
		}
	return has_last_success ? newest : 0;
}

/* Returns why the pod holds snapshots, as a new string that is safe to print, or NULL if it reports no hold. */
static char *pod_hold(const cJSON *pod, int64_t *ret_count)
{
	int64_t saved_at;
	_cleanup_free_ char *line = pod_summary(pod, &saved_at);
	char *space = line ? strchr(line, ' ') : NULL;

	if (!space)
		return NULL;
	*space = '\0';
	return str_to_int64(line, ret_count) == 0 ? redact_quote(space + 1) : NULL;
}

char *cronjob_job_hold(const cJSON *job, const cJSON *pods)
{
	int64_t count;

	JSON_FOR_EACH (pod, json_get(pods, "items"))
		if (is_owned_by(pod, job) && pod_message(pod))
			return pod_hold(pod, &count);
	return NULL;
}

static char *pod_file(const cJSON *pod)
{
	const char *message = pod_message(pod), *file = message ? strstr(message, STORED) : NULL;

	return file ? xstrndup(file + strlen(STORED), strcspn(file + strlen(STORED), ")\n")) : NULL;
}

char *cronjob_job_file(const cJSON *job, const cJSON *pods)
{
	JSON_FOR_EACH (pod, json_get(pods, "items"))
		if (is_owned_by(pod, job) && pod_message(pod))
			return pod_file(pod);
	return NULL;
}

static void take_file(const cJSON *pod, struct schedule_state *schedule)
{
	int64_t saved_at;

	free(pod_summary(pod, &saved_at));
	if (saved_at > 0 && saved_at == schedule->saved_at)
		replace_string(&schedule->file, pod_file(pod));
}

/*
 * Records how many snapshots the job's pod reported as held, and why. A held snapshot is protected from automatic
 * deletion after a suspected data loss. The pod's report is ignored if the user has released the held snapshots since
 * the pod was created, or if holds are disabled.
 */
static void take_held(const cJSON *cron_job, const cJSON *pod, struct schedule_state *schedule)
{
	static const char annotation[] = "metadata.annotations|" SCHEDULE_ANNOTATION_RELEASED;
	const char *release = json_string_at(json_at(cron_job, SCHEDULE_TEMPLATE), annotation);
	const int64_t created_at = json_time_at(pod, "metadata.creationTimestamp");

	if (!str_equal(json_string_at(pod, "status.phase"), "Succeeded") || created_at < schedule->held_at)
		return;
	schedule->held_at = created_at;
	replace_string(&schedule->held_because, NULL);
	if (schedule->disables_holds || (release && !str_equal(release, json_string_at(pod, annotation))))
		return;
	schedule->held_because = pod_hold(pod, &schedule->held_count);
}

enum job_phase cronjob_job_phase(const cJSON *job)
{
	if (condition_of(job, "Complete", "True"))
		return JOB_COMPLETE;
	return condition_of(job, "Failed", "True") ? JOB_FAILED : JOB_RUNNING;
}

char *cronjob_job_message(const cJSON *job, const cJSON *pods, int64_t now_s)
{
	const bool is_complete = cronjob_job_phase(job) == JOB_COMPLETE;
	const char *words = is_complete ? NULL : message_or_reason(condition_of(job, "Failed", "True"));
	int64_t pod_at = 0;

	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		const char *said = is_complete ? pod_warnings(pod) : pod_trouble(pod, now_s);

		if (is_owned_by(pod, job) && !str_is_empty(said) &&
		    json_time_at(pod, "metadata.creationTimestamp") >= pod_at) {
			words = said;
			pod_at = json_time_at(pod, "metadata.creationTimestamp");
		}
	}
	return words ? redact_quote(words) : NULL;
}

/* A pod is also Pending while its init container saves the snapshot. */
const cJSON *cronjob_job_waiting(const cJSON *job, const cJSON *pods)
{
	const cJSON *waiting = pods && cronjob_job_phase(job) == JOB_RUNNING ? job : NULL;

	JSON_FOR_EACH (pod, waiting ? json_get(pods, "items") : NULL) {
		const cJSON *init = json_first(kube_init_container_statuses(pod));

		if (!is_owned_by(pod, job))
			continue;
		if (str_equal(json_string_at(pod, "status.phase"), "Pending") &&
		    (!init || json_at(init, "state.waiting")))
			return pod;
		waiting = NULL;
	}
	return waiting;
}

static struct kube_event last_event_of(const cJSON *object, const cJSON *events)
{
	const char *uid = json_string_at(object, "metadata.uid");
	struct kube_event newest = { 0 };

	JSON_FOR_EACH (item, uid ? json_get(events, "items") : NULL) {
		const struct kube_event event = kube_event_of(item);

		if (str_equal(event.object.uid, uid) && event.message && event.last_at >= newest.last_at)
			newest = event;
	}
	return newest;
}

/*
 * Records the job's result if it is the newest one. A job that is still running without problems is ignored, so the
 * result of the previous job remains in effect.
 */
static void take_job(const cJSON *cron_job, const cJSON *job, const cJSON *pods, const cJSON *events,
                     struct cluster_state *state)
{
	struct schedule_state *schedule = &state->schedule;
	const bool is_complete = cronjob_job_phase(job) == JOB_COMPLETE;
	const int64_t job_at = json_time_at(job, "metadata.creationTimestamp");
	_cleanup_free_ char *words = cronjob_job_message(job, pods, state->taken_at);
	const struct kube_event obstacle = last_event_of(cronjob_job_waiting(job, pods), events);

	if (!words && obstacle.message && state->taken_at - job_at > WAITING_S &&
	    !str_equal(obstacle.reason, "FailedScheduling"))
		words = event_quote(obstacle.message);
	if (is_complete && schedule->remote && json_time_at(job, "status.completionTime") > schedule->copied_at &&
	    str_equal(manifest_remote_of(json_at(job, "spec.template")), schedule->remote))
		schedule->copied_at = json_time_at(job, "status.completionTime");
	JSON_FOR_EACH (pod, json_get(pods, "items"))
		if (is_owned_by(pod, job)) {
			take_file(pod, schedule);
			take_held(cron_job, pod, schedule);
		}
	if ((!is_complete && !words) || job_at < schedule->job_at)
		return;
	schedule->job_at = job_at;
	schedule->job_fails = !is_complete;
	replace_string(&schedule->job, xstrdup_null(json_string_at(job, "metadata.name")));
	replace_string(&schedule->job_words, TAKE(words));
}

const cJSON *cronjob_find(const cJSON *cron_jobs, const char *cluster)
{
	_cleanup_free_ char *name = schedule_cron_job_name(cluster);

	return kube_find_named(json_get(cron_jobs, "items"), name);
}

void cronjob_read(const cJSON *cron_jobs, const cJSON *jobs, const cJSON *pods, const cJSON *events,
                  struct cluster_state *state)
{
	const cJSON *item = cronjob_find(cron_jobs, state->set.name);
	const cJSON *volumes = json_at(item, SCHEDULE_TEMPLATE ".spec.volumes");
	const int64_t max_holds = manifest_max_holds_of(json_at(item, SCHEDULE_TEMPLATE));
	const int64_t saved_at = cronjob_saved_at(item, jobs, pods);

	if (!item)
		return;
	state->schedule = (struct schedule_state){
		.exists = true,
		.cron = xstrdup_null(json_string_at(item, "spec.schedule")),
		.suspended = json_bool_at(item, "spec.suspend", false),
		.created_at = json_time_at(item, "metadata.creationTimestamp"),
		.saved_at = saved_at > 0 ? saved_at : json_time_at(item, "status.lastSuccessfulTime"),
		.remote = xstrdup_null(manifest_remote_of(json_at(item, SCHEDULE_TEMPLATE))),
		.jobs_known = jobs,
		.has_old_scripts = manifest_is_ours(item) &&
		                   migration_is_pending(MIGRATION_JOB_SCRIPTS, json_at(item, SCHEDULE_TEMPLATE)),
		.disables_holds = max_holds == 0,
		.uses_tls = json_named(volumes, "tls") || json_named(volumes, SCHEDULE_CA_VOLUME),
		.uses_ca_config_map = json_named(volumes, SCHEDULE_CA_VOLUME),
		.has_token = json_named(volumes, "token"),
	};
	JSON_FOR_EACH (job, json_get(jobs, "items"))
		if (is_owned_by(job, item))
			take_job(item, job, pods, events, state);
}

void cronjob_read_copy(const cJSON *config_maps, struct cluster_state *state)
{
	_cleanup_free_ char *name = xasprintf("%s-snapshot", state->set.name);

	state->schedule.is_absent = true;
	state->schedule.was_removed = manifest_is_ours(kube_find_named(json_get(config_maps, "items"), name));
}
