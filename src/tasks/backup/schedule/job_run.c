#include "tasks/backup/schedule/job_run.h"

#include "consul/run/poller.h"
#include "tasks/backup/schedule/job.h"
#include "tasks/backup/schedule/status.h"
#include "tasks/backup/storage/choice.h"
#include "util/clock.h"

/* This is longer than a job's own deadline, so that the job's result is known by then. */
#define TIMEOUT_MS   ((int64_t)35 * 60 * 1000)
#define LISTING_MS   ((int64_t)30 * 1000)
#define INTERVAL_MS  ((int64_t)1000)
#define FIRST_JOB_MS ((int64_t)2 * 60 * 1000)
/* The user is told if the job has not started after this time. */
#define START_MS ((int64_t)15 * 1000)

static void warn_of_hold(const struct consul_cluster *cluster, const struct progress *progress, const char *reason)
{
	_cleanup_free_ char *command = printed_command(cluster_target(cluster), "snapshot list");

	progress_notify(
	    progress,
	    "Warning: data may have been lost, because %s. To see the earlier snapshots that are held:", reason);
	progress_notify(progress, "  %s", command);
}

/* The backup has succeeded, so it is not an error if its snapshot cannot be described. */
static void print_snapshot(struct consul_cluster *cluster, const struct progress *progress,
                           const struct backup_job *job)
{
	_cleanup_(places_release) struct places places = { .cluster = cluster, .timeout_ms = LISTING_MS };
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_free_ char *time = NULL, *contents = NULL;
	const struct stored_snapshot *item = job->stored.items;

	if (!item && places_read(&places, PLACES_OF_SCHEDULE, progress, &unread) == 0)
		item = choice_newest(&places, (struct choice_filter){ 0 });
	if (!item || (job->stored.count == 0 && item->saved_at < job->created_at)) {
		progress_notify(progress, "The snapshot's size and contents are unknown: %s",
		                unread.message ? unread.message : "no listed snapshot is newer than the job");
		return;
	}
	time = clock_format_rfc3339(item->saved_at);
	contents = stored_describe(item);
	progress_print(progress, "snapshot %s: %s", time, contents);
}

static int wait_for_job(struct consul_cluster *cluster, const struct progress *progress, const char *name,
                        struct err *err)
{
	_cleanup_(poller_release) struct poller poller =
	    poller_on(cluster, INTERVAL_MS, cluster_timeout_end(cluster, TIMEOUT_MS));
	const int64_t start_ms = clock_monotonic_ms() + START_MS;

	while (poller_next(&poller, err)) {
		_cleanup_(backup_job_release) struct backup_job job = { .phase = JOB_RUNNING };

		if (backup_job_read(cluster, name, &job, err) < 0 && !poller_retries(&poller, err))
			return err_wrap(err, "the result of job %s is unknown", name);
		if (job.phase == JOB_FAILED)
			return err_set(err, ERR_FAILED, "job %s failed: %s", name,
			               job.message ? job.message : "no reason was reported");
		if (job.message && poller_wait(&poller, job.message))
			progress_notify(progress, "Warning: %s", job.message);
		if (job.obstacle && (clock_monotonic_ms() > start_ms || poller_is_late(&poller)) &&
		    poller_wait(&poller, job.obstacle))
			progress_notify(progress, "The job has not started yet: %s", job.obstacle);
		if (job.phase == JOB_COMPLETE) {
			if (job.hold)
				warn_of_hold(cluster, progress, job.hold);
			progress_print(progress, "job.batch/%s completed", name);
			print_snapshot(cluster, progress, &job);
			return 0;
		}
		if (poller_is_late(&poller))
			return err_set(err, ERR_TIMEOUT, "timed out waiting for job %s", name);
	}
	return -1;
}

int schedule_start_first_job(const struct consul_cluster *cluster, bool is_brief, const struct progress *progress,
                             struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *name = NULL;

	if (backup_job_create(cluster, &name, &failure) == 0) {
		if (!is_brief)
			progress_print(progress, "job.batch/%s created", name);
		return 0;
	}
	if (failure.kind == ERR_INTERRUPTED || failure.kind == ERR_UNAVAILABLE) {
		err_move(err, &failure);
		return err_wrap(err, "the schedule exists, but its first job was not started");
	}
	progress_notify(progress, "Warning: the first snapshot job was not started: %s", failure.message);
	schedule_notify_no_backup(cluster, progress);
	return 0;
}

int schedule_await_first_job(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	_cleanup_(poller_release) struct poller poller =
	    poller_on(cluster, INTERVAL_MS, clock_sooner(cluster_timeout_end(cluster, FIRST_JOB_MS), FIRST_JOB_MS));

	while (poller_next(&poller, err)) {
		_cleanup_free_ char *name = NULL;

		if (backup_job_find_running(cluster, &name, err) < 0)
			return -1;
		if (!name || poller_is_late(&poller))
			return 0;
		if (poller_wait(&poller, name))
			progress_notify(progress, "Waiting for job %s, which saves the first snapshot.", name);
	}
	return -1;
}

int schedule_run_job(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	_cleanup_free_ char *name = NULL;

	if (backup_job_create(cluster, &name, err) < 0)
		return err_wrap(err, "the schedule exists, but its job could not be started");
	progress_print(progress, "job.batch/%s created", name);
	progress_notify(progress, "Waiting for the backup. If you press Ctrl-C, the job continues.");
	if (wait_for_job(cluster, progress, name, err) == 0)
		return 0;
	if (err->kind == ERR_NOT_FOUND)
		return printed_hint_command(err, cluster_target(cluster), "to see the backups", "snapshot list");
	return printed_hint(err, cluster_target(cluster), "to see the job's state: kubectl describe job %s {namespace}",
	                    name);
}
