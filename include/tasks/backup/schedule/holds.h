/*
 * tasks/backup/schedule/holds.h - implements `snapshot schedule --release`. After a data loss, the jobs hold the
 * earlier snapshots, which means that they do not delete them. This module allows the jobs to delete those snapshots.
 *
 * Call holds_plan, holds_measure and holds_end, in this order. They block.
 */
#ifndef TASKS_BACKUP_SCHEDULE_HOLDS_H
#define TASKS_BACKUP_SCHEDULE_HOLDS_H

#include "consul/plan/promise.h"
#include "tasks/backup/storage/places.h"

/* Zero-initialize the struct, and set places.cluster. The struct must not be moved in memory. */
struct holds {
	struct places places;
	struct stored_list held; /* The items are shallow copies. */
	int64_t until_s;
	struct snapshot_info present;
	bool is_present_known;
};

/* Lists the snapshots, and calls holds_select. Fails with ERR_REFUSED if a location that the jobs prune is unread. */
int holds_plan(struct holds *holds, const struct progress *progress, struct promises *ret, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Sets `held` and until_s from the listed snapshots, and sends no requests. The release ends at the newest selected
 * snapshot, so a later data loss causes a new hold. Snapshots that are not held only because of --max-holds are
 * selected too, because the next job would otherwise start to hold them.
 */
void holds_select(struct holds *holds, struct promises *ret);

/*
 * Counts the cluster's current data, and tells the user whether the next job would detect another loss. That job
 * compares its snapshot with these counts, because the user may have restored data since the last snapshot was saved.
 * Fails only when interrupted.
 */
int holds_measure(struct holds *holds, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

/* Records the release in the CronJob. */
int holds_end(const struct holds *holds, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

void holds_release(struct holds *holds); /* Frees the struct's members. */

#endif
