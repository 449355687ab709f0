/*
 * A stand-in for the Lease that carries the journal (consul/observe/cluster.h). The lineage is the plugin's own. It is
 * kept in memory, and the list of runs is not simulated.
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
};

/* Also releases the journal's memory. */
void sim_journal_delete(struct sim_journal *journal);

void sim_journal_lock(struct sim_journal *journal);

/* A killed run can lose what it has observed since it last renewed the Lease. */
void sim_journal_unlock(struct sim_journal *journal, bool loses_observations);

/* Sets state->lineage, as every observation does. journal may be NULL. */
void sim_journal_observe(struct sim_journal *journal, const struct model *model, struct cluster_state *state);

/* Ends a reported loss. The run must hold the Lease. */
void sim_journal_accept(struct sim_journal *journal);

#endif
