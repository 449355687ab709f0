/*
 * cmd/common/snapshot_first.h - Consul's own snapshot (consul/snapshot/save.h) to a file, before a command changes something.
 */
#ifndef CMD_COMMON_SNAPSHOT_FIRST_H
#define CMD_COMMON_SNAPSHOT_FIRST_H

#include <stdint.h>
#include <stdio.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "consul/model/cluster_state.h"

/* ERR_CONFIG: the file of --snapshot exists already. Call this before the first request. */
int save_check_path(const char *path, struct err *err) __attribute__((warn_unused_result));

/*
 * Saves the leader's snapshot, which has every committed entry, to path, and prints path and size on context->output. Waits a
 * moment for an election. ERR_UNAVAILABLE: there is no leader. Blocks until deadline_ms, or for as long as the
 * cluster's idle_ms allows: the caller then renews its own deadline.
 */
int save_from_leader(const struct cmd_context *context, struct consul_cluster *cluster, const char *path,
		     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Saves the snapshot of this server, which need not be the leader. Prints path and size to told. */
int save_snapshot_of(const struct server *server, struct consul_cluster *cluster, const char *path, int64_t deadline_ms,
		     FILE *told, struct err *err) __attribute__((warn_unused_result));

#endif
