/*
 * consul/model/journal/journal.h - the record of the plugin's runs on a cluster, and of the data that they left. Pure.
 *
 * The journal is a JSON object in the annotation JOURNAL_ANNOTATION of the cluster's Lease. Its member "runs" lists the
 * newest runs, oldest first, and its member "data" is the lineage. Their times are in seconds since 1970. Its member
 * "past" summarizes the incidents in logs that were deleted (consul/history/summary.c). Unknown members of
 * the journal and of other runs are preserved. A missing or damaged part means "unknown", and is never an error.
 */
#ifndef CONSUL_MODEL_JOURNAL_JOURNAL_H
#define CONSUL_MODEL_JOURNAL_JOURNAL_H

#include "consul/model/journal/lineage.h"
#include "util/json.h"

#define JOURNAL_ANNOTATION "kubectl-consul/journal"

/* The oldest runs are dropped to keep the journal within this size, because each renewal of the Lease sends it. */
#define JOURNAL_BYTES_MAX ((size_t)16 * 1024)
#define JOURNAL_PAST_BYTES_MAX (JOURNAL_BYTES_MAX / 2)

/* What a run records before it replaces all data with a snapshot. The members are zero in other runs. */
struct journal_restore {
	char *snapshot;   /* Identifies the snapshot by its contents. NULL in the entries of earlier releases. */
	char *copy;       /* The file name of the undo copy from before this restore or its first attempt, or NULL. */
	int64_t index;    /* The restored data has a higher Raft index than this. */
	bool is_finished; /* The data was replaced and repaired. */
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
};

struct journal_runs {
	struct journal_run *items;
	size_t count;
};

/* Adds the runs in the Lease, oldest first, with strings that are safe to print. */
void journal_read_runs(const cJSON *lease, struct journal_runs *ret);
void journal_runs_release(struct journal_runs *runs);

/* Returns a copy of the member "past", or NULL. journal_write_past replaces it, and journal_write must follow. */
cJSON *journal_read_past(const cJSON *lease) __attribute__((warn_unused_result));
void journal_write_past(cJSON *lease, const cJSON *past);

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
