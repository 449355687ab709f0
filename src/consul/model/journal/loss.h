/* loss.h - decides whether servers that share no voter with the lineage have lost the cluster's data. Pure. */
#ifndef CONSUL_MODEL_JOURNAL_LOSS_H
#define CONSUL_MODEL_JOURNAL_LOSS_H

#include "consul/model/cluster_state.h"

/*
 * Servers whose PVCs were created within this time were not replaced one after another, because autopilot observes each
 * new server for 10 seconds before that server may vote.
 */
#define CREATED_TOGETHER_S ((int64_t)10)

/* A loss that is not proven is reported for this long. */
#define SUSPICION_S ((int64_t)7 * 24 * 3600)

/* The creation times of several PVCs. */
struct claim_times {
	int64_t count, first, last;
};

/* Returns the times of the data PVCs of the first `count` servers. The result is zero if one of them has no PVC. */
struct claim_times claim_times_of(const struct cluster_state *state, int64_t count);

/*
 * Returns the loss that the state shows, whose evidence is NULL if there is none. `leader` is NULL if a leader exists,
 * but ACLs hide its state. The caller frees the evidence.
 */
struct data_loss loss_judge(const struct lineage *lineage, const struct cluster_state *state, const struct server *leader);

#endif
