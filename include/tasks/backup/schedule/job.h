/* tasks/backup/schedule/job.h - starts a job of the snapshot schedule, and reads its result. */
#ifndef TASKS_BACKUP_SCHEDULE_JOB_H
#define TASKS_BACKUP_SCHEDULE_JOB_H

#include "tasks/backup/schedule/schedule.h"
#include "consul/model/journal/stored.h"
#include "consul/observe/cronjob.h"

struct backup_job {
	enum job_phase phase;
	int64_t created_at;
	char *message, *hold;      /* See cronjob_job_message and cronjob_job_hold. */
	char *obstacle;            /* What is known about a job that has not started and has no message, or NULL. */
	struct stored_list stored; /* The job's snapshot. Empty if the job's scripts are from an earlier release. */
};

/* Creates a Job from the CronJob. The caller frees *ret_name. */
int backup_job_create(const struct consul_cluster *cluster, char **ret_name, struct err *err)
	__attribute__((warn_unused_result));
int backup_job_read(const struct consul_cluster *cluster, const char *name, struct backup_job *ret, struct err *err)
	__attribute__((warn_unused_result));
void backup_job_release(struct backup_job *job);

/* Sets *ret_name to the name of an unfinished Job of the schedule, as a new string. Does nothing if none can be found. */
int backup_job_find_running(const struct consul_cluster *cluster, char **ret_name, struct err *err)
	__attribute__((warn_unused_result));

#endif
