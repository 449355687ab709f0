/*
 * consul/model/journal/journal.h - the record of the plugin's runs on a cluster, and of the data that they left. Pure.
 *
 * The journal is a JSON object in the annotation JOURNAL_ANNOTATION of the cluster's Lease. Its member "runs" lists the
 * newest runs, oldest first, and its member "data" is the lineage. Their times are in seconds since 1970. Its member
 * "past" summarizes the incidents in logs that were deleted (consul/history/summary.c), and "surplusCopies" lists the
 * undo copies that the next run may remove (consul/plan/undo_surplus.h). Unknown members of the journal and of other runs
 * are preserved. A missing or damaged part means "unknown", and is never an error.
 */
#ifndef CONSUL_MODEL_JOURNAL_JOURNAL_H
#define CONSUL_MODEL_JOURNAL_JOURNAL_H

#include "consul/model/journal/lineage.h"
#include "util/json.h"

#define JOURNAL_ANNOTATION "kubectl-consul/journal"

/* The oldest runs are dropped to keep the journal within this size, because each renewal of the Lease sends it. */
#define JOURNAL_BYTES_MAX ((size_t)16 * 1024)
#define JOURNAL_PAST_BYTES_MAX (JOURNAL_BYTES_MAX / 2)

/*
 * What a run records before it replaces all data with a snapshot. The members are zero in other runs. A restore has
 * three phases: the upload may have begun, Consul has confirmed it, and the remaining steps are finished.
 */
struct journal_restore {
	char *snapshot; /* Identifies the snapshot by its contents. NULL in the entries of earlier releases. */
	char *copy;     /* The file name of the stored undo copy from before this upload, or NULL. */
	/*
	 * The operands of `snapshot restore` for the snapshot, for the undo copy, and for the undo copy of an earlier
	 * upload that Consul did not confirm. Each is NULL if there is none, or if it is too long for the journal.
	 */
	char *source, *undo, *earlier_undo;
	int64_t index; /* The restored data has a higher Raft index than this. */
	bool restores_acls, earlier_restores_acls;
	bool has_acl_option; /* The user has passed --restore-acls, with either value. */
	bool replaces_mesh_ca, needs_acl_job;
	bool is_uploaded, is_finished;
};

/* One run of the plugin. The struct owns its strings, which never contain secrets. */
struct journal_run {
	char *id;
	char *user;    /* "alice@workstation" */
	char *command; /* "scale 5 --yes" */
	/* "done", "paused", "refused", "interrupted" or "failed". NULL if the run is in progress, or was killed. */
	char *result;
	int64_t began_at, ended_at;
	int64_t values; /* The values that the run applied (last_run_checksum), or 0 if it changed none. */
	int64_t term;   /* Raft's term at the run's last observation, or 0. Set only in a run that was read. */
	struct strv voters; /* The starts of the voters' node IDs at that time. Set only in a run that was read. */
	struct journal_restore restore;
	bool accepts_data; /* The user has chosen to continue with the data that the cluster had during this run. */
};

struct journal_runs {
	struct journal_run *items;
	size_t count;
};

/* Adds the runs in the Lease, oldest first, with strings that are safe to print. */
void journal_read_runs(const cJSON *lease, struct journal_runs *ret);
void journal_runs_release(struct journal_runs *runs);

/* Returns the run of the last restore, or NULL. */
const struct journal_run *journal_last_restore(const struct journal_runs *runs);

/* Returns that run if the restore is unfinished, and its data has since been neither accepted nor lost. Otherwise NULL. */
const struct journal_run *journal_unfinished_restore(const struct journal_runs *runs, const struct lineage *lineage);

/* Replaces the contents of `to` with a copy of `from`. */
void journal_restore_copy(struct journal_restore *to, const struct journal_restore *from);

/* Returns a copy of the member "past", or NULL. journal_write_past replaces it, and journal_write must follow. */
cJSON *journal_read_past(const cJSON *lease) __attribute__((warn_unused_result));
void journal_write_past(cJSON *lease, const cJSON *past);

/* Both functions handle the member "surplusCopies", a listing for stored_list_add. The caller frees the string. */
char *journal_read_surplus(const cJSON *lease) __attribute__((warn_unused_result));
void journal_write_surplus(cJSON *lease, const char *listing);

/* Returns when the last period without a leader in the member "past" ended, in seconds since 1970, or 0. */
int64_t journal_last_outage(const cJSON *lease);

void journal_run_release(struct journal_run *run);

/* Returns the name of the StatefulSet's Lease, "SET-kubectl-consul". The caller frees the string. */
char *journal_lease_name(const char *set_name) __attribute__((warn_unused_result));

/* Replaces *ret with the lineage in the Lease, which may be NULL. */
void journal_read_lineage(const cJSON *lease, struct lineage *ret);

/*
 * Finds the last run that changed the values, and returns true if it applied these ones. Its strings are not safe to
 * print. The caller releases *ret.
 */
bool journal_find_run(const cJSON *lease, int64_t values, struct journal_run *ret);

/*
 * Adds or updates the run's entry in the Lease, and stores the lineage, which is NULL if the run has not observed the
 * data. A run that has a result no longer holds the Lease, so it does not overwrite the lineage of a later run.
 */
void journal_write(cJSON *lease, const struct journal_run *run, const struct lineage *lineage);

#endif
