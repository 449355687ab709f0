/*
 * tasks/backup/storage/choice.h - selects one of the listed snapshots. This module sends no requests.
 *
 * The results point into places->list. If both locations have a snapshot, the result is the copy in the PVC.
 */
#ifndef TASKS_BACKUP_STORAGE_CHOICE_H
#define TASKS_BACKUP_STORAGE_CHOICE_H

#include "tasks/backup/storage/places.h"

/* Each member is optional. An empty filter matches the snapshots of the cluster's own schedule. */
struct choice_filter {
	const char *name;
	const char *series; /* A text that starts with "<" selects the snapshots without a series. */
	int64_t saved_at;
};

/* Returns the newest match, or NULL. An undo copy matches only its name or its time. */
const struct stored_snapshot *choice_newest(const struct places *places, struct choice_filter filter);

/* Returns true if the matches come from several schedules, so that the newest could belong to another cluster. */
bool choice_is_ambiguous(const struct places *places, struct choice_filter filter);

/* Returns the last match from before a possible data loss for which the jobs hold snapshots, or NULL. */
const struct stored_snapshot *choice_last_held(const struct places *places, struct choice_filter filter);

/* Returns the newest undo copy that has a later state of the same servers' data than `item`, or NULL. */
const struct stored_snapshot *choice_later_copy(const struct places *places, const struct stored_snapshot *item);

/* Returns the snapshot's time or, if another snapshot has the same time, its name. The caller frees the string. */
char *choice_label(const struct places *places, const struct stored_snapshot *item) __attribute__((warn_unused_result));

struct choice {
	const struct stored_snapshot *item;    /* What `latest` stands for, or NULL if the schedule has no snapshot. */
	const struct stored_snapshot *earlier; /* The last snapshot from before a loss that `item` may show, or NULL. */
	const struct stored_snapshot *larger;  /* A newer snapshot that has more data than `item`, or NULL. */
	const struct stored_snapshot *own;     /* If `item` is of other servers, the newest snapshot of these, or NULL. */
	const char *doubt; /* Why `item` must not be restored unless the user names it, or NULL. A static clause. */
};

/*
 * Resolves `latest`. Only a proven loss makes it skip newer snapshots, because other signs of a loss can also follow an
 * intended deletion. Those signs result in a doubt.
 *
 * Node IDs and Raft indexes show which data a snapshot has. Its time is compared with the time of a loss only if its
 * name has neither, as in the names of early releases.
 */
struct choice choice_latest(const struct places *places, const struct lineage *lineage, const struct journal_runs *runs);

#endif
