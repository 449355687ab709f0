/* consul/observe/cluster_diagnostics.h - the part of handle_observe that follows the servers' first answers. */
#ifndef CONSUL_OBSERVE_CLUSTER_DIAGNOSTICS_H
#define CONSUL_OBSERVE_CLUSTER_DIAGNOSTICS_H

#include <stdint.h>

#include "consul/observe/cluster.h"

/*
 * Reads the signals of consul/observe/diagnostics.h that wants names. The observation began at begun_ms, with this patience.
 * ERR_TIMEOUT: the handle's deadline has cut it short.
 */
int handle_read_signals(struct handle *handle, unsigned wants, int64_t begun_ms, int64_t patience_ms,
                        struct snapshot *snapshot, struct err *err) __attribute__((warn_unused_result));

#endif
