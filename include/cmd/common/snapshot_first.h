/*
 * cmd/common/snapshot_first.h - saves a Consul snapshot (tasks/backup/snapshot/save.h) before a command makes a change:
 * to a file, or as an undo copy (consul/plan/undo.h).
 */
#ifndef CMD_COMMON_SNAPSHOT_FIRST_H
#define CMD_COMMON_SNAPSHOT_FIRST_H

#include <stdint.h>
#include <stdio.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "tasks/backup/storage/undo.h"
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

/* ------------------------------------------------------------------------------------------ undo copies */

/* Defines the row of --no-undo. `step_` says what cannot be undone. */
#define SAVE_OPTION_NO_UNDO(type_, member_, step_)                                                                     \
	OPTION(type_, member_, OPTION_FLAG, "no-undo", .help = "Save no copy of the data before " step_ ".")

/* Works like save_check_path, and fails with ERR_USAGE if the options contradict each other. */
int save_check_undo(const struct undo_options *options, struct err *err) __attribute__((warn_unused_result));

/*
 * Observes the cluster until it has a leader, and fails like save_from_leader. *ret_leader points into *ret_state, and is
 * another server if the leader's data is damaged.
 */
int save_find_leader(struct consul_cluster *cluster, struct cluster_state *ret_state, const struct server **ret_leader,
		     struct err *err) __attribute__((warn_unused_result));

/*
 * Saves the data to `file`, or beside the scheduled snapshots if `file` is NULL, and prints the result. Only the second
 * case fills *ret. After a failure, the caller must stop.
 */
int save_undo_copy(const struct cmd_context *context, struct consul_cluster *cluster, const char *file,
		   const struct undo_request *request, struct undo_copy *ret, struct err *err)
	__attribute__((warn_unused_result));

/*
 * If `err` is a refusal of consul/plan/undo.h or a failure of save_undo_copy, adds the current command to the hint with
 * each option that lets it proceed. Returns -1.
 */
int save_hint_undo(const struct cmd_context *context, const struct consul_cluster *cluster, struct err *err);

#endif
