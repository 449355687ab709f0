/*
 * tasks/backup/schedule/status.h - tells the user whether the schedule saves snapshots. No server needs to run.
 * `last` is a result of schedule_read_last.
 */
#ifndef TASKS_BACKUP_SCHEDULE_STATUS_H
#define TASKS_BACKUP_SCHEDULE_STATUS_H

#include "tasks/backup/storage/cron_job.h"

/* Warns if the schedule is suspended, was removed by `uninstall`, or runs the scripts of an earlier release. */
void schedule_warn_of(const struct consul_cluster *cluster, const struct progress *progress, const cJSON *last);

/* Reads the schedule, and calls schedule_warn_of. Reports nothing if the schedule cannot be read. */
void schedule_warn_if_off(const struct consul_cluster *cluster, const struct progress *progress);

/* Reports that the schedule has not saved a snapshot yet, with the command that starts a job now. */
void schedule_notify_no_backup(const struct consul_cluster *cluster, const struct progress *progress);

/* Fails with ERR_NOT_FOUND, because `last` is NULL or the copy that `uninstall` kept. */
int schedule_fail_absent(const struct consul_cluster *cluster, const cJSON *last, struct err *err);

/* Returns the time of the last saved snapshot, or 0 if the jobs do not report that time or cannot be listed. */
int64_t schedule_read_saved_at(const struct consul_cluster *cluster, const cJSON *cron_job);

#endif
