/*
 * tasks/backup/schedule/schedule.h - reads a cluster's snapshot schedule, and builds the objects for a new or changed
 * schedule.
 */
#ifndef TASKS_BACKUP_SCHEDULE_SCHEDULE_H
#define TASKS_BACKUP_SCHEDULE_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "tasks/backup/snapshot/save.h"
#include "tasks/backup/storage/cron_job.h"
#include "kube/apply/apply.h"

/* This is the section of the values file that holds the schedule's options. */
#define SCHEDULE_KEY "snapshotSchedule"

/*
 * Holds the settings that the user requests. The strings are borrowed. NULL or 0 means that a setting was not
 * specified.
 */
struct schedule_request {
	const char *cron;
	int64_t keep;
	const char *storage_size;
	const char *storage_class;
	struct snapshot_remote to;
	bool verifies, says_verifies; /* Each says_* member is true if the user specified that setting. */
	bool prunes_remote, says_prunes_remote;
	int64_t periods[KEEP_PERIODS];
	bool says_period[KEEP_PERIODS];
	int64_t max_holds;
	bool says_max_holds;
	bool is_of_file; /* The request comes from a values file, so it is repeated on every deploy. */
	bool is_implied; /* The user has requested no change, so even the settings of an earlier release are kept. */
};

/*
 * Saves a copy of the CronJob in the ConfigMap NAME-snapshot, so that the snapshots can still be found and the schedule
 * can be recreated after `uninstall`. The copy includes the manual edits (tasks/backup/schedule/hand_edits.h).
 */
int schedule_keep_copy(const struct consul_cluster *cluster, const cJSON *cron_job, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Gives a recreated CronJob the suspension, the state and the manual edits that `copy`, a result of schedule_read_last,
 * has. If `overrides` is false, the fields that `cron_job` sets stay as they are. Updates cron_job->result.
 */
int schedule_restore_edits(const struct consul_cluster *cluster, const cJSON *copy, struct apply_object *cron_job,
			   bool overrides, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Allows the snapshot jobs to delete held snapshots again. A held snapshot is an older snapshot that the jobs keep
 * because they detected a data loss. The release covers the snapshots whose file names have a time up to time_s.
 * `present` describes the cluster's current data, and is NULL if that is unknown. If the next snapshot shows a data
 * loss compared with `present`, the jobs hold the released snapshots again.
 *
 * The release is stored in an annotation, as "TIME" or "TIME MEASURED_AT KEYS SERVICES TOKENS INDEX BYTES". The scripts
 * of earlier plugin versions compare the annotation with times as text, so they ignore the additional fields.
 */
int schedule_release_until(const struct consul_cluster *cluster, int64_t time_s, const struct snapshot_info *present,
			   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Tells the jobs if a snapshot of other servers was restored, so that they compare the restored data with those servers'
 * snapshots instead of holding them all. `leader` is the view from before the restore. The annotation has the form
 * "SAVED_IDS CURRENT_IDS INDEX_BEFORE_THE_RESTORE", and remembers only the last such restore. Fails only when
 * interrupted, because a missing annotation only makes the jobs hold more snapshots.
 */
int schedule_note_restore(const struct consul_cluster *cluster, const struct snapshot_info *saved,
			  const struct agent_view *leader, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Returns the retention policy as text, such as "7" or "24 + 7 daily + 4 weekly". The caller frees the result. */
char *schedule_kept_text(const struct schedule_settings *settings) __attribute__((warn_unused_result));

/*
 * Adds a sentence for each way in which the jobs of the CronJob `wanted` would delete more snapshots than the jobs of
 * `last`, which may be NULL. has_old_claim is true if `wanted` uses a PVC that already exists. Sends no requests.
 */
void schedule_list_removals(const cJSON *last, const cJSON *wanted, bool has_old_claim, int64_t now_s, struct strv *sentences);

/*
 * Reads the current schedule as a JSON object with the keys of the values file. The caller owns *ret_keys, which is
 * NULL if there is no schedule or if `cluster` has no API client.
 */
int schedule_read(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_keys, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Builds the schedule's objects, with their API paths and live state filled in. Settings that the request does not
 * specify keep their current values. `servers` must contain `set`, `image`, `acls` and the connection settings.
 * Its `storage_class` is the default for a new PVC. For a schedule from Git, `servers` also contains `series` and
 * `shares_series`.
 */
int schedule_plan(const struct consul_cluster *cluster, const struct schedule_request *request,
		  struct schedule_settings servers, int64_t deadline_ms, struct apply_list *ret_objects, struct err *err)
	__attribute__((warn_unused_result));

#endif
