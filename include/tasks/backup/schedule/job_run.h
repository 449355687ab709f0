/* tasks/backup/schedule/job_run.h - runs a job of the existing schedule now, and tells the user its result. */
#ifndef TASKS_BACKUP_SCHEDULE_JOB_RUN_H
#define TASKS_BACKUP_SCHEDULE_JOB_RUN_H

#include "consul/run/progress.h"

/* Starts a job, and waits until the job has ended. After a timeout or Ctrl-C, the job continues. */
int schedule_run_job(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Starts a job without waiting for it, and prints its name unless is_brief is set. Fails if the function is interrupted
 * or the API server is unavailable, and only warns about other errors.
 */
int schedule_start_first_job(const struct consul_cluster *cluster, bool is_brief, const struct progress *progress,
			     struct err *err) __attribute__((warn_unused_result));

/* Waits up to two minutes until no job of the schedule is running. */
int schedule_await_first_job(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

#endif
