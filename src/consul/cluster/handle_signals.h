/* consul/cluster/handle_signals.h - the part of handle_observe that follows the servers' first answers. */
#ifndef CONSUL_HANDLE_SIGNALS_H
#define CONSUL_HANDLE_SIGNALS_H

#include <stdint.h>

#include "consul/cluster/handle.h"

/*
 * Reads the signals of consul/cluster/signals_read.h that wants names. The observation began at begun_ms, with this patience.
 * ERR_TIMEOUT: the handle's deadline has cut it short.
 */
int handle_read_signals(struct handle *handle, unsigned wants, int64_t begun_ms, int64_t patience_ms,
                        struct snapshot *snapshot, struct err *err) __attribute__((warn_unused_result));

#endif
