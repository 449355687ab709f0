/*
 * tasks/backup/storage/cron_job.h - reads the schedule's CronJob, which says where the snapshots are stored. No server
 * needs to run. tasks/backup/schedule changes the CronJob.
 */
#ifndef TASKS_BACKUP_STORAGE_CRON_JOB_H
#define TASKS_BACKUP_STORAGE_CRON_JOB_H

#include "consul/manifest/cronjob.h"
#include "consul/run/progress.h"
#include "kube/rest/resource.h"

/* This limits each group of requests for the schedule's objects, unless the user has specified --timeout. */
#define SCHEDULE_TIMEOUT_MS ((int64_t)60 * 1000)

/* The ConfigMap NAME-snapshot has the copy of the CronJob that `uninstall` kept under this key. */
#define SCHEDULE_COPY_KEY "cronjob"

/* Return the name and the API path of the schedule's CronJob, Secret, ConfigMap or PVC. The caller frees the result. */
char *schedule_object_name(const struct consul_cluster *cluster, enum kube_resource resource)
	__attribute__((warn_unused_result));
char *schedule_object_path(const struct consul_cluster *cluster, enum kube_resource resource)
	__attribute__((warn_unused_result));

/* Reads an object. If the object does not exist, succeeds and sets *ret_json to NULL. */
int schedule_read_object(const struct consul_cluster *cluster, const char *path, int64_t deadline_ms, cJSON **ret_json,
			 struct err *err) __attribute__((warn_unused_result));

/*
 * Reads the snapshot CronJob or, if it does not exist, the copy that `uninstall` kept. Objects that the plugin did not
 * create are ignored. *ret_json is NULL if neither is found.
 */
int schedule_read_last(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns true if `last`, a result of schedule_read_last, is the copy of the CronJob that `uninstall` saved. Returns
 * false for an existing CronJob or NULL.
 */
bool schedule_is_removed(const cJSON *last);

/*
 * Works like schedule_read_last. If there is no schedule and the cluster has no name yet, sets cluster->name from the
 * namespace's servers or snapshots, and reads again. Fails with ERR_USAGE if the snapshots belong to several clusters.
 */
int schedule_find(struct consul_cluster *cluster, const struct progress *progress, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/* Held snapshots up to RELEASED_UNTIL are no longer protected. RELEASED_AT is when the user released them. */
enum release_time { RELEASED_UNTIL, RELEASED_AT };

/* Returns a time that schedule_release_until has stored in a job's pod template, or 0 if there is none. */
int64_t schedule_release_time(const cJSON *template, enum release_time field);

/*
 * Reads the namespace's ResourceQuotas and LimitRanges, and passes them to snapshot_resources to compute the CPU and
 * memory requests and limits for snapshot pods. Fails only when interrupted.
 */
int schedule_read_resources(const struct consul_cluster *cluster, const cJSON *set, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

#endif
