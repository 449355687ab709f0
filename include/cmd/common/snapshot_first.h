/*
 * cmd/common/snapshot_first.h - saves a Consul snapshot (consul/snapshot/save.h) to a file before a command makes a
 * change.
 */
#ifndef CMD_COMMON_SNAPSHOT_FIRST_H
#define CMD_COMMON_SNAPSHOT_FIRST_H

#include <stdint.h>
#include <stdio.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "consul/model/cluster_state.h"

/*
 * Fails with ERR_CONFIG if the file for --snapshot already exists. Call this function before the first request.
 * `path` is NULL if the option was omitted.
 */
int save_check_path(const char *path, struct err *err) __attribute__((warn_unused_result));

/*
 * Saves a snapshot from the leader, which has every committed entry, to `path`. Prints the path and size on
 * context->output. Waits briefly if an election is in progress, and fails with ERR_UNAVAILABLE if there is still no
 * leader.
 *
 * Blocks until `deadline_ms`. If the cluster has an idle timeout (idle_ms), a download that keeps making progress can
 * continue past the deadline, so the caller must renew its own deadline afterward.
 */
int save_from_leader(const struct cmd_context *context, struct consul_cluster *cluster, const char *path,
		     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Saves a snapshot from `server`, which does not have to be the leader. Prints the path and size to `told`. */
int save_snapshot_of(const struct server *server, struct consul_cluster *cluster, const char *path, int64_t deadline_ms,
		     FILE *told, struct err *err) __attribute__((warn_unused_result));

#endif
