/* loss.h - decides whether servers whose log may not continue the lineage have lost the cluster's data. Pure. */
#ifndef CONSUL_MODEL_JOURNAL_LOSS_H
#define CONSUL_MODEL_JOURNAL_LOSS_H

#include "consul/model/cluster_state.h"

/* A loss that is not proven is reported for this long. */
#define SUSPICION_S ((int64_t)7 * 24 * 3600)

/* The creation times of several PVCs. */
struct claim_times {
	int64_t count, first, last;
};

/*
 * Returns when the data volumes of the first `count` servers were created. An emptyDir is as old as its pod. The result
 * is zero if one of the times is unknown.
 */
struct claim_times claim_times_of(const struct cluster_state *state, int64_t count);

/* Returns whether all servers are empty, or ACLs hide their state. */
bool loss_can_judge_without_leader(const struct cluster_state *state);

/*
 * Returns the loss that the state shows, whose evidence is NULL if there is none. `leader` may be NULL in the cases of
 * loss_can_judge_without_leader. The caller frees the evidence.
 */
struct data_loss loss_judge(const struct lineage *lineage, const struct cluster_state *state, const struct server *leader);

#endif
