/* loss.h - decides whether servers whose log may not continue the lineage have lost the cluster's data. Pure. */
#ifndef CONSUL_MODEL_JOURNAL_LOSS_H
#define CONSUL_MODEL_JOURNAL_LOSS_H

#include "consul/model/cluster_state.h"

/* A loss that is not proven is reported for this long. */
#define SUSPICION_S ((int64_t)7 * 24 * 3600)

/* The term of the first leader of a new cluster, unless the first election fails. */
#define FIRST_TERM 2

/* These functions look for a server or a Raft peer in `ids`, whose items are node IDs or their starts. */
bool server_is_among(const struct server *server, const struct strv *ids);
bool view_has_peer_among(const struct agent_view *view, const struct strv *ids);

/* Returns the evidence that the leader's index is lower than former_index. The caller frees the string. */
char *loss_describe_index(int64_t former_index, const struct self *leader) __attribute__((warn_unused_result));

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
 * loss_can_judge_without_leader. The caller releases the result.
 */
struct data_loss loss_judge(const struct lineage *lineage, const struct cluster_state *state, const struct server *leader);

#endif
