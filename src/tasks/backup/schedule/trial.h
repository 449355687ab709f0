/*
 * tasks/backup/schedule/trial.h - tests the jobs' access to the servers and the remote before a schedule is written, so
 * that problems appear now instead of when the first job runs.
 */
#ifndef TASKS_BACKUP_SCHEDULE_TRIAL_H
#define TASKS_BACKUP_SCHEDULE_TRIAL_H

#include "consul/run/progress.h"

/*
 * Runs the tests in temporary pods that are created from `template`, and blocks. A failed test is an error, with one
 * exception: if the user does not have permission to run the test of the servers, the function only warns.
 */
int schedule_try(struct consul_cluster *cluster, const struct progress *progress, const cJSON *template,
		 struct err *err) __attribute__((warn_unused_result));

#endif
