/*
 * The keys, backups and restores of an operator's year (year.h). The year ends with a series of disasters and rescues:
 * repeated losses, volumes that are attached again or copied, restores without the plugin, and a deleted Lease.
 *
 * `latest`, the restore's plan and its journal entry are the plugin's own (tasks/backup/storage/choice.h and
 * restore_plan.h). The jobs and the transfers are stand-ins, and the jobs neither hold nor remove snapshots. These
 * rules know only the truth:
 *   recoverable  Following the plugin's advice never makes a write unrecoverable that was recoverable before, except
 *                by removing an undo copy that the plan has named.
 *   retries      A script that repeats a restore leaves the newest writes recoverable, and no copy beyond the limit.
 *   undo         The printed undo copy has the data that the last upload replaced. If Consul did not confirm an
 *                earlier upload, the copy from before that upload is printed too.
 *   once         After a confirmed upload, the same command never uploads again, and so keeps all later writes. A run
 *                skips the upload only if the data is still from that upload.
 *   resume       `health` reports a restore from its journal entry until it is finished, and no other restore.
 *   choice       A snapshot of the current servers needs no choice of ACLs. After a loss that the journal has proven,
 *                a snapshot of the lost servers gets its ACLs back without an option, unless they are back already.
 *   latest       `latest` never replaces data with a part of that data while a loss is reported, never skips a backup
 *                that has the same data and more, and never prefers another installation's backup to the servers' own.
 *
 * year_access_restore.h has the rules for the ACLs. These events have their own random numbers.
 */
#ifndef SIM_YEAR_BACKUPS_H
#define SIM_YEAR_BACKUPS_H

#include "tasks/backup/storage/choice.h"
#include "tasks/backup/restore/plan.h"
#include "tasks/backup/storage/undo.h"
#include "year.h"
#include "year_access.h"

/* A write creates some keys, and is one bit in a set of writes. The last one is another installation's. */
enum { WRITES_MAX = 64, FOREIGN_WRITE = WRITES_MAX - 1, FILES_MAX = 256 };

struct backup_file {
	char *name;
	char cluster_id[STORED_ID_LENGTH + 1];
	struct strv servers;
	struct snapshot_info info;
	uint64_t writes;
	struct acl_data acls;
	bool is_copy, is_removed;
};

/* The volumes of all servers at one moment, which a user can attach later. */
struct kept_volumes {
	bool exists;
	bool ends_loss; /* They have the very data whose loss the journal will report. */
	uint64_t writes;
	struct acl_data acls;
	int life;
	struct claim claims[ORDINALS];
	struct raft_config committed;
	uint64_t committed_term;
	struct raft_log acknowledged;
};

/* The truth about a restore that is in the journal, and has been neither finished nor abandoned. */
struct pending_restore {
	const struct backup_file *file; /* NULL if there is no such restore. */
	struct raft_config servers;
	bool is_confirmed, restores_acls;
	uint64_t first_writes; /* Before the first of the attempts that Consul has not confirmed. */
	bool is_repeated;      /* This attempt follows such an attempt. */
};

struct year_backups {
	struct random random;
	struct schedule_state schedule; /* Without a schedule, the files are on the user's workstation. */
	bool is_hectic;                 /* Users do not always follow a refusal's command. */
	int kill_permille;              /* After each step of a restore. */
	bool is_busy;                   /* The ACLs change during a restore. */

	uint64_t writes; /* What the cluster has. */
	int keys[WRITES_MAX], write_count;
	uint64_t written_at[WRITES_MAX]; /* Raft's index. */
	uint64_t saved_by_user; /* With --snapshot FILE. */
	struct backup_file files[FILES_MAX];
	int file_count;
	struct kept_volumes kept;

	/* The user's command, which stays until a run completes. */
	const struct backup_file *source; /* NULL for `latest`. */
	enum tristate acl_option;
	bool is_counted, is_unfinished;

	struct pending_restore pending;
	bool may_be_pending; /* The journal may still report a restore, although `pending` has none. */
	uint64_t doubtful_writes[8]; /* The first_writes of those restores. */
	size_t doubtful_count;
	struct {
		uint64_t replaced_writes;
		int life;
		bool may_widen;
	} uploaded; /* The last upload. */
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

/* Sets the operand and the option of the next restore. */
void backups_request(struct year_backups *backups, const struct backup_file *source, enum tristate acl_option);

uint64_t backups_count_keys(const struct year_backups *backups, uint64_t writes);
struct live_counts backups_count(const struct year *year);

/* Adds a file that has no name yet. */
struct backup_file *backups_take_snapshot(struct year *year, uint64_t writes);
struct backup_file *backups_find(struct year_backups *backups, const char *name);
void backups_list(const struct year_backups *backups, struct places *places);

/* Replaces the keys, as Consul does. Raft keeps its peers and its term, and continues after the higher index. */
void backups_load(struct year *year, const struct backup_file *file);

/* --------------------------------------------------------------------------------------- year_restore.c */

/* Runs one `snapshot restore` with the Lease held. Succeeds if the user ends up with data that they accept. */
int backups_restore(struct year *year, struct cluster_state *state, struct err *err);

/* ------------------------------------------------------------------------------------- year_disasters.c */

/* The user runs a restore, and does not resume it if it is killed. */
void year_restore_once(struct year *year);

/* The user repeats a restore until it completes. */
void year_restore_fully(struct year *year);

/* The faults must have stopped, and the cluster must work. */
void year_disasters(struct year *year);

/* --------------------------------------------------------------------------------- year_rules_restore.c */

uint64_t restore_rules_recoverable(const struct year_backups *backups);
void restore_rules_latest(struct year *year, const struct cluster_state *state, const struct backup_file *selected);

/* Returns the writes that the removal of this copy may make unrecoverable. */
uint64_t restore_rules_removal(const struct promises *approved, const struct backup_file *copy);
void restore_rules_retries(struct year *year, uint64_t newest_writes, int64_t stored);
void restore_rules_choice(struct year *year, const struct restore_plan *plan);

/* A run calls these functions after each journal entry, before the upload, and before and after the last steps. */
void restore_rules_begun(struct year *year, const struct pending_restore *earlier);
void restore_rules_upload(struct year *year, bool may_widen, enum acl_way way);
void restore_rules_finishing(struct year *year);
void restore_rules_undo(struct year *year, const struct journal_restore *record);

/* Ends the pending restore. With `is_certain`, the journal must no longer report it. */
void restore_rules_forget(struct year_backups *backups, bool is_certain);
bool restore_rules_is_pending(struct year *year);
void restore_rules_reported(struct year *year, const struct assessment *assessment);

void restore_rules_end(struct year *year, uint64_t recoverable_before);

#endif
