/*
 * consul/history/collect.h - reads the sources of a cluster's history, all in parallel.
 *
 * A source that cannot be read becomes a note in the history, so both functions fail only when they are interrupted.
 */
#ifndef CONSUL_HISTORY_COLLECT_H
#define CONSUL_HISTORY_COLLECT_H

#include "consul/history/history.h"
#include "consul/observe/cluster.h"

#define HISTORY_DEFAULT_MS MINUTES(24 * 60)

/* Derives the history of the last since_ms into `ret`, which must be zeroed. The caller releases it in any case. */
int history_collect(const struct consul_cluster *cluster, const struct cluster_state *state, int64_t since_ms,
		    int64_t deadline_ms, struct history *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Saves a summary of the history in the journal, because the logs will be deleted with the pods. The requests are
 * optional: if a part was not saved, ret_unsaved says why. Does nothing unless the Lease is held. Fails only when
 * interrupted.
 */
int history_save(struct consul_cluster *cluster, struct err *ret_unsaved, struct err *err)
	__attribute__((warn_unused_result));

#endif
