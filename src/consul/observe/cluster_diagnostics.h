/* consul/observe/cluster_diagnostics.h - the part of cluster_observe that follows the servers' first answers. */
#ifndef CONSUL_OBSERVE_CLUSTER_DIAGNOSTICS_H
#define CONSUL_OBSERVE_CLUSTER_DIAGNOSTICS_H

#include <stdint.h>

#include "consul/observe/cluster.h"

/*
 * Reads the diagnostics of consul/observe/diagnostics.h that wants names. The observation began at begun_ms, with this
 * patience. ERR_TIMEOUT: the cluster's deadline has cut it short.
 */
int cluster_read_diagnostics(struct consul_cluster *cluster, unsigned wants, int64_t begun_ms, int64_t grace_ms,
			     struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

#endif
