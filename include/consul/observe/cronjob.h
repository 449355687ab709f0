/*
 * consul/observe/cronjob.h - interprets the CronJob that saves a cluster's snapshots, and the results of its jobs. This
 * module sends no requests.
 */
#ifndef CONSUL_OBSERVE_CRONJOB_H
#define CONSUL_OBSERVE_CRONJOB_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

enum job_phase { JOB_RUNNING, JOB_COMPLETE, JOB_FAILED };

enum job_phase cronjob_job_phase(const cJSON *job);

/*
 * Returns the warnings of a completed job, or the reason why another job has failed or makes no progress. The result is
 * a new string that is safe to print, or NULL. `pods` is a list that may contain other pods, or NULL.
 */
char *cronjob_job_message(const cJSON *job, const cJSON *pods, int64_t now_s) __attribute__((warn_unused_result));

/* Returns the job's pod if it has not started, or the job itself if it has no pod yet. Otherwise returns NULL. */
const cJSON *cronjob_job_waiting(const cJSON *job, const cJSON *pods);

/* Returns why a completed job holds earlier snapshots, as a new string that is safe to print, or NULL. */
char *cronjob_job_hold(const cJSON *job, const cJSON *pods) __attribute__((warn_unused_result));

/* Returns "BYTES NAME" of the snapshot that a job has stored, as a new string, or NULL if the job does not report it. */
char *cronjob_job_file(const cJSON *job, const cJSON *pods) __attribute__((warn_unused_result));

/* Returns the cluster's CronJob from a list, or NULL. */
const cJSON *cronjob_find(const cJSON *cron_jobs, const char *cluster);

/* Fills state->schedule from four lists, each of which may be NULL. */
void cronjob_read(const cJSON *cron_jobs, const cJSON *jobs, const cJSON *pods, const cJSON *events,
		  struct cluster_state *state);

/*
 * Returns the time at which the newest snapshot was saved, as reported by the pods of the CronJob's jobs. Returns 0 if
 * the last successful job reports no such time, because its pod was deleted or its scripts are from an earlier release
 * of the plugin. `jobs` and `pods` may be NULL.
 */
int64_t cronjob_saved_at(const cJSON *cron_job, const cJSON *jobs, const cJSON *pods);

/*
 * Looks for the copy of the CronJob that `uninstall` saves in a ConfigMap, and sets was_removed and is_absent in
 * state->schedule. Call this only if the CronJobs could be listed, and the cluster has none.
 */
void cronjob_read_copy(const cJSON *config_maps, struct cluster_state *state);

#endif
