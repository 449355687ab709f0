/*
 * A stand-in for the Lease that carries the journal (consul/observe/cluster.h). The lineage is the plugin's own. It is
 * kept in memory. The list of runs has only the runs that restore or accept data.
 */
#ifndef SIM_JOURNAL_H
#define SIM_JOURNAL_H

#include "consul/model/cluster_state.h"
#include "model.h"

/* The truth at the last observation that a lineage includes. Only the rules read it. */
struct sim_entry {
	bool exists;
	int origin, replicas;
	int64_t at, generation;
	uint64_t index, term;
};

/* Starts as zeros: the cluster has no journal. */
struct sim_journal {
	struct lineage stored;
	struct lineage of_run; /* of the run that holds the Lease */
	struct sim_entry entry, entry_of_run;
	bool is_locked;
	int64_t renewal_at;
	int run_count;
	cJSON *lease;                          /* Has the runs, or is NULL. */
	const struct schedule_state *schedule; /* The last backup, which outlasts the journal, or NULL. */
};

/* Also releases the journal's memory. */
void sim_journal_delete(struct sim_journal *journal);

void sim_journal_lock(struct sim_journal *journal);

/* A killed run can lose what it has observed since it last renewed the Lease. */
void sim_journal_unlock(struct sim_journal *journal, bool loses_observations);

/* Sets state->lineage, as every observation does. journal may be NULL. */
void sim_journal_observe(struct sim_journal *journal, const struct model *model, struct cluster_state *state);

/* Sets state->runs, and the unfinished restore. state->lineage must be set. */
void sim_journal_read_runs(const struct sim_journal *journal, struct cluster_state *state);

/* Returns a new entry, which the caller releases. */
struct journal_run sim_journal_begin_run(struct sim_journal *journal, const char *command);

/* Adds or updates the entry of the run that holds the Lease. */
void sim_journal_write_run(struct sim_journal *journal, const struct journal_run *run);

/* Ends a reported loss and an unfinished restore. The run must hold the Lease. */
void sim_journal_accept(struct sim_journal *journal);

#endif
