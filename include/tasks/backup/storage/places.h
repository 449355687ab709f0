/*
 * tasks/backup/storage/places.h - reads the locations ("places") where scheduled snapshots are stored.
 *
 * The locations are the PVC and the rclone remote of a schedule, or only a remote that the user specifies. Each
 * location is read through a temporary pod, so no Consul server is needed.
 */
#ifndef TASKS_BACKUP_STORAGE_PLACES_H
#define TASKS_BACKUP_STORAGE_PLACES_H

#include "tasks/backup/storage/cron_job.h"
#include "consul/model/journal/stored.h"
#include "tasks/backup/storage/temporary_pod.h"
#include "tasks/backup/snapshot/reader.h"

/*
 * Holds the locations and the snapshots found in them. Zero-initialize the struct, and set `cluster` and timeout_ms.
 * The struct must not be moved in memory.
 */
struct places {
	struct consul_cluster *cluster;
	int64_t timeout_ms;                /* The time limit for each temporary pod. */
	cJSON *template;                   /* The template for the temporary pods. */
	struct schedule_settings settings; /* Read from `template`. With --from, settings.series is NULL. */
	char *series;                      /* With settings.shares_series, the text that settings.series points to. */
	bool has_cron_job;
	int64_t scheduled_at;     /* When the CronJob was created, or 0. */
	struct temporary_pod pod; /* Only one pod exists at a time, because a quota may not allow two. */
	enum snapshot_pod_use pod_use;
	/*
	 * The caller may set this flag to read both locations through one pod. It is cleared if that pod cannot start,
	 * because a pod that needs only one location may still work.
	 */
	bool shares_pod;
	struct stored_list list;
	bool is_partial; /* True if only one of the PVC and the remote storage could be read. A warning was printed. */
};

#define PLACES_OF_SCHEDULE (&(const struct snapshot_remote){ 0 })

/*
 * Finds the locations, which are the remote `from` or PLACES_OF_SCHEDULE, and lists them. If timeout_ms is 0, --timeout
 * applies. The last temporary pod keeps running until places_close. Call places_release even after a failure.
 */
int places_read(struct places *places, const struct snapshot_remote *from, const struct progress *progress,
		struct err *err) __attribute__((warn_unused_result));

/*
 * Determines the locations. They are the remote `from` if it has a path, or else the locations of `last`, a result of
 * schedule_read_last. Without a schedule, only the PVC is used. Fails with ERR_NOT_FOUND if there is no location.
 */
int places_find(struct places *places, const struct snapshot_remote *from, const cJSON *last, struct err *err)
	__attribute__((warn_unused_result));

/* Adds one location's snapshots to places->list. *ret_output is a new string with the script's output and warnings. */
int places_list(struct places *places, bool is_remote, char **ret_output, struct err *err)
	__attribute__((warn_unused_result));
void places_release(struct places *places);
void places_close(struct places *places); /* Deletes only the temporary pod. */

/*
 * Prepares a search for the snapshot that was saved at saved_at. A remote's listing contains only file names, in which
 * earlier releases used the time at which the download finished. This function reads the actual time from each file
 * that could match. This can change the order of places->list.
 */
int places_read_times_near(struct places *places, int64_t saved_at, struct err *err)
	__attribute__((warn_unused_result));

/* Copies and verifies a listed snapshot, as snapshot_copy does. */
int places_copy(struct places *places, const struct stored_snapshot *item, const struct snapshot_target *target,
                struct snapshot_info *ret_info, struct err *err) __attribute__((warn_unused_result));

/*
 * Makes places->settings describe where this installation writes, after a listing may have selected its former series.
 * If other installations may use the same series, nothing is removed from the remote.
 */
int places_use_own_series(struct places *places, struct err *err) __attribute__((warn_unused_result));

/* These functions add an undo copy to one location, and remove one. Both update places->list. */
int places_store_copy(struct places *places, bool is_remote, const char *name, const struct snapshot_file *file,
                      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));
int places_remove_copy(struct places *places, bool is_remote, const char *name, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns true if the snapshot belongs to this schedule. A remote can also contain snapshots of other schedules, which
 * have a different series ID. Snapshots in the PVC always count, and so do all snapshots if no series ID is known.
 */
bool places_is_own(const struct places *places, const struct stored_snapshot *item);

/* Returns true if the namespace is readable, and shows that the platform (such as OpenShift) assigns user IDs. */
bool places_assigns_ids(const struct consul_cluster *cluster);

#endif
