/*
 * consul/backup/restore_plan.h - decides whether a snapshot may replace all data, and how that can be undone. This
 * module sends no requests.
 *
 * The diagnosis that leads to a restore can be wrong, so a restore first saves the current data as an undo copy beside
 * the scheduled snapshots. Every run saves a new copy under a new name, because applications can write at any time.
 */
#ifndef CONSUL_BACKUP_RESTORE_PLAN_H
#define CONSUL_BACKUP_RESTORE_PLAN_H

#include "consul/backup/places.h"
#include "consul/snapshot/live_counts.h"

/* A location keeps this many undo copies of one schedule. */
enum { RESTORE_COPIES_MAX = 5 };

struct restore_request {
	const struct snapshot_info *snapshot;
	bool is_latest;     /* The user did not name the snapshot. */
	bool has_own_copy;  /* The user saves the current data to a file. */
	bool followed_loss; /* A loss was reported when the snapshot was selected, and no user has confirmed a later plan. */
};

enum restore_undo {
	UNDO_COPY,        /* The run saves an undo copy. */
	UNDO_FILE,        /* The run saves the user's file instead. */
	UNDO_NEEDLESS,    /* The cluster has no data. */
	UNDO_NO_SCHEDULE, /* No copy can be saved. */
};

/* The strings are static, or are borrowed from the state. */
struct restore_plan {
	const char *refusal; /* Why the snapshot must not be restored unless the user names it, or NULL. A clause. */
	enum restore_undo undo;
	bool is_resumed;        /* A restore of this snapshot was interrupted, and may already have replaced the data. */
	const char *first_copy; /* The undo copy of that restore, or NULL. */
	const char *last_run;   /* The ID of the last run that has replaced the data or begun to, or NULL. */
};

/* `state` must have the journal and the schedule. Counts that are unknown never prove that the cluster has no data. */
struct restore_plan restore_plan(const struct cluster_state *state, const struct live_counts *present,
                                 const struct restore_request *request);

/* Replaces *ret with the journal's record of a restore that is about to begin. `copy` is this run's copy, or NULL. */
void restore_plan_record(const struct restore_plan *plan, const struct cluster_state *state,
                         const struct snapshot_info *snapshot, const char *copy, struct journal_restore *ret);

/* Returns the file name for a copy that was just taken of the cluster. The caller frees the string. */
char *restore_plan_copy_name(const struct places *places, const struct cluster_state *state,
                             const struct snapshot_info *copy) __attribute__((warn_unused_result));

/*
 * Adds the names of the copies in one location that exceed RESTORE_COPIES_MAX, oldest first. It spares this run's `copy`,
 * the plan's first copy, the `source` that is being restored (which may be NULL), and the copies of other schedules.
 */
void restore_plan_surplus(const struct restore_plan *plan, const struct places *places, bool is_remote, const char *copy,
                          const char *source, struct strv *ret_names);

#endif
