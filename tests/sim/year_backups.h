/*
 * The keys, backups and restores of an operator's year (year.h). The year ends with a series of disasters and rescues:
 * repeated losses, volumes that are attached again or copied, restores without the plugin, and a deleted Lease.
 *
 * `latest`, the restore's plan and its journal entry are the plugin's own (consul/backup/choice.h and restore_plan.h).
 * The jobs and the transfers are stand-ins, and the jobs neither hold nor remove snapshots. These rules know only the
 * truth:
 *   recoverable  Following the plugin's advice never makes a write unrecoverable that was recoverable before, except
 *                by removing an undo copy that the plan has named.
 *   retries      A script that repeats a restore leaves the newest writes recoverable, and no copy beyond the limit.
 *   undo         The printed undo copy has the data from before the restore, also if the restore was resumed.
 *   latest       `latest` never replaces data with a part of that data while a loss is reported, never skips a backup
 *                that has the same data and more, and never prefers another installation's backup to the servers' own.
 *
 * These events have their own random numbers, so they do not change the rest of a year.
 */
#ifndef SIM_YEAR_BACKUPS_H
#define SIM_YEAR_BACKUPS_H

#include "consul/backup/choice.h"
#include "consul/backup/restore_plan.h"
#include "consul/backup/undo.h"
#include "year.h"

/* A write creates some keys, and is one bit in a set of writes. The last one is another installation's. */
enum { WRITES_MAX = 64, FOREIGN_WRITE = WRITES_MAX - 1, FILES_MAX = 128 };

struct backup_file {
	char *name;
	char cluster_id[STORED_ID_LENGTH + 1];
	struct strv servers;
	struct snapshot_info info;
	uint64_t writes;
	bool is_copy, is_removed;
};

/* The volumes of all servers at one moment, which a user can attach later. */
struct kept_volumes {
	bool exists;
	bool ends_loss; /* They have the very data whose loss the journal will report. */
	uint64_t writes;
	struct claim claims[ORDINALS];
	struct raft_config committed;
	uint64_t committed_term;
	struct raft_log acknowledged;
};

struct year_backups {
	struct random random;
	struct schedule_state schedule; /* Without a schedule, the files are on the user's workstation. */
	bool is_hectic;                 /* Users do not always follow a refusal's command. */
	int kill_permille;              /* At each of three points of a restore. */

	uint64_t writes; /* What the cluster has. */
	int keys[WRITES_MAX], write_count;
	uint64_t written_at[WRITES_MAX]; /* Raft's index. */
	uint64_t saved_by_user; /* With --snapshot FILE. */
	struct backup_file files[FILES_MAX];
	int file_count;
	struct kept_volumes kept;

	/* The restore in progress. */
	const struct backup_file *source; /* NULL for `latest`. */
	bool is_counted, is_unfinished;
	uint64_t writes_before;           /* Before its last upload. */
};

/* --------------------------------------------------------------------------------------- year_backups.c */

struct year_backups *year_backups_new(uint64_t seed, bool has_schedule);
void year_backups_free(struct year_backups *backups);

void backups_write(struct year *year);
void backups_write_keys(struct year *year, int keys);
void backups_delete_keys(struct year *year);

/* Stands in for a job or for `snapshot save`. A foreign snapshot is of another installation with the same series. */
void backups_save(struct year *year, bool is_foreign);

/* Returns a backup of this installation at random, or NULL. */
const struct backup_file *backups_choose(struct year *year);

/* Replaces the data, as Consul does. Raft keeps its peers and its term, and continues after the higher index. */
void backups_load(struct year *year, const struct backup_file *file);

/* Runs one `snapshot restore` with the Lease held. Returns true if the user ends up with data that they accept. */
bool backups_restore(struct year *year, struct cluster_state *state);

/* ------------------------------------------------------------------------------------- year_disasters.c */

/* The faults must have stopped, and the cluster must work. */
void year_disasters(struct year *year);

/* --------------------------------------------------------------------------------- year_rules_restore.c */

uint64_t restore_rules_recoverable(const struct year_backups *backups);
void restore_rules_latest(struct year *year, const struct cluster_state *state, const struct backup_file *selected);

/* Returns the writes that the removal of this copy may make unrecoverable. */
uint64_t restore_rules_removal(const struct promises *approved, const struct backup_file *copy);
void restore_rules_retries(struct year *year, uint64_t newest_writes);
void restore_rules_undo(struct year *year, const struct backup_file *copy);
void restore_rules_end(struct year *year, uint64_t recoverable_before);

#endif
