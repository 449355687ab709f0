#include "schedule.h"

#include "consul/model/labels.h"
#include "consul/observe/cronjob.h"
#include "consul/observe/events.h"
#include "consul/observe/template/pod_references.h"

/* This query selects the snapshot CronJobs of all clusters in the namespace, and their jobs and pods. */
#define SCHEDULES "labelSelector=app.kubernetes.io/component=snapshot"
#define RECORDS   "app.kubernetes.io/component in (snapshot," MACHINES_COMPONENT ")"

#define JOBS_SUBJECT "the snapshot jobs"

void schedule_run_request(struct schedule_run *run)
{
	run->cron_jobs = store_list(run->store, KUBE_CRONJOBS, run->state->namespace_name, SCHEDULES);
	run->records = store_select(run->store, KUBE_CONFIGMAPS, run->state->namespace_name, RECORDS);
}

/* Returns the pod template of the cluster's jobs if its objects must be checked, and otherwise NULL. */
static const cJSON *template_to_check(const struct schedule_run *run)
{
	if (!run->wants_needs)
		return NULL;
	return json_at(cronjob_find(store_peek(run->cron_jobs), run->state->set.name), SCHEDULE_TEMPLATE);
}

static void request_events(void *context)
{
	struct schedule_run *run = context;

	JSON_FOR_EACH (job, json_get(store_peek(run->jobs), "items"))
		if (cronjob_job_waiting(job, store_peek(run->pods)))
			run->events = events_request(run->store, run->state->namespace_name, EVENTS_WARNINGS);
}

static void request_jobs(void *context)
{
	struct schedule_run *run = context;
	const char *namespace_name = run->state->namespace_name;

	if (!json_first(json_get(store_peek(run->cron_jobs), "items")))
		return;
	run->jobs = store_list(run->store, KUBE_JOBS, namespace_name, SCHEDULES);
	run->pods = store_list(run->store, KUBE_PODS, namespace_name, SCHEDULES);
	store_then(run->jobs, request_events, run);
	store_then(run->pods, request_events, run);
	pod_references_request(run->store, namespace_name, template_to_check(run));
}

void schedule_run_follow(struct schedule_run *run)
{
	store_then(run->cron_jobs, request_jobs, run);
}

static void take_jobs(const struct schedule_run *run, const cJSON *cron_jobs)
{
	struct cluster_state *state = run->state;
	const cJSON *jobs = store_read_visible(run->jobs, &state->gaps, GAP_SCHEDULE, JOBS_SUBJECT);
	const cJSON *pods = store_read_visible(run->pods, &state->gaps, GAP_SCHEDULE, JOBS_SUBJECT);

	cronjob_read(cron_jobs, jobs, pods, store_peek(run->events), state);
	pod_references_take_for_jobs(run->store, template_to_check(run), state);
}

void schedule_run_take(const struct schedule_run *run)
{
	struct cluster_state *state = run->state;
	const cJSON *cron_jobs = store_read_keyed(run->cron_jobs, &state->gaps, GAP_KEY_CRON_JOBS);
	const cJSON *records;

	if (!cron_jobs)
		return;
	if (cronjob_find(cron_jobs, state->set.name)) {
		take_jobs(run, cron_jobs);
		return;
	}
	records = store_read_visible(run->records, &state->gaps, GAP_SCHEDULE,
	                             "whether `uninstall` removed the snapshot schedule");
	cronjob_read_copy(records, state);
}
