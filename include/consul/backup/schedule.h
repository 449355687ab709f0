/* consul/backup/schedule.h - reads a cluster's schedule for snapshots, and plans the objects of a changed one. */
#ifndef CONSUL_BACKUP_SCHEDULE_H
#define CONSUL_BACKUP_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/manifest/cronjob.h"
#include "consul/observe/cluster.h"
#include "consul/snapshot/save.h"
#include "kube/apply/apply.h"
#include "kube/rest/resource.h"

/* What the user asks for. Borrowed; NULL and 0: not given. */
struct schedule_request {
	const char *cron;
	int64_t keep;
	const char *storage_size;
	const char *storage_class;
	struct snapshot_remote to;
	bool verifies, says_verifies; /* the second: the first was given */
	bool prunes_remote, says_prunes_remote;
	int64_t periods[KEEP_PERIODS];
	bool says_period[KEEP_PERIODS];
	int64_t max_holds;
	bool says_max_holds;
	bool is_of_file; /* it is repeated by each deploy */
};

/* Of the object whose name is the cluster's with this suffix. New string. */
char *schedule_object_path(const struct consul_cluster *cluster, enum kube_resource resource, const char *suffix)
	__attribute__((warn_unused_result));

/* *ret_json is NULL if there is no such object. */
int schedule_read_object(const struct consul_cluster *cluster, const char *path, int64_t deadline_ms, cJSON **ret_json,
			 struct err *err) __attribute__((warn_unused_result));

/*
 * The CronJob, or else the copy that `uninstall` has kept. *ret_json is NULL if there is neither, or only a CronJob of that name
 * that the user has written.
 */
int schedule_read_last(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/* Whether it is that copy. False for NULL. */
bool schedule_is_removed(const cJSON *last);

/* Keeps that copy, in the ConfigMap NAME-snapshot: the snapshots can still be found, and the schedule can be made again. */
int schedule_keep_copy(const struct consul_cluster *cluster, const cJSON *cron_job, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Gives a cluster without servers the name for which the namespace has a schedule or its claim. ERR_USAGE: there are several. */
int schedule_find_name(struct consul_cluster *cluster, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Releases the held snapshots whose names have a time up to time_s. present describes the cluster's current data, and is NULL if
 * that is unknown. If the next snapshot shows a loss compared with present, the jobs hold the released snapshots again.
 *
 * The annotation is "TIME" or "TIME MEASURED_AT KEYS SERVICES TOKENS INDEX BYTES". The scripts of earlier releases compare it
 * with times as text, so they ignore the additional fields.
 */
int schedule_release_until(const struct consul_cluster *cluster, int64_t time_s, const struct snapshot_info *present,
			   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Returns the time up to which a job's pod template releases snapshots, or 0. Pure. */
int64_t schedule_released_until(const cJSON *template);

/* snapshot_resources for the cluster's namespace. Fails only when interrupted. */
int schedule_read_resources(const struct consul_cluster *cluster, const cJSON *set, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/* "7", "24 + 7 daily + 4 weekly". Pure; a new string. */
char *schedule_kept_text(const struct schedule_settings *settings) __attribute__((warn_unused_result));

/*
 * Adds a sentence for each way in which the jobs of the CronJob wanted remove more than those of last, which may be NULL.
 * has_old_claim: wanted uses a claim that exists. Pure.
 */
void schedule_list_removals(const cJSON *last, const cJSON *wanted, bool has_old_claim, int64_t now_s, struct strv *sentences);

/* The present schedule by the keys of the options; owned. NULL: there is none, or the cluster has no client. */
int schedule_read(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_keys, struct err *err)
	__attribute__((warn_unused_result));

/*
 * The objects, located and read. What the request does not say stays as it is.
 * servers has set, image, acls, the way to them, and perhaps the series for a new schedule.
 */
int schedule_plan(const struct consul_cluster *cluster, const struct schedule_request *request,
		  struct schedule_settings servers, int64_t deadline_ms, struct apply_list *ret_objects, struct err *err)
	__attribute__((warn_unused_result));

#endif
