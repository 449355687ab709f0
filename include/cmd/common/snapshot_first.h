/* cmd/common/snapshot_first.h - the options --snapshot and --no-undo (tasks/backup/storage/save_first.h). */
#ifndef CMD_COMMON_SNAPSHOT_FIRST_H
#define CMD_COMMON_SNAPSHOT_FIRST_H

#include <stdint.h>
#include <stdio.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "tasks/backup/storage/save_first.h"

/*
 * Fails with ERR_CONFIG if the file for --snapshot already exists. Call this function before the first request.
 * `path` is NULL if the option was omitted.
 */
int save_check_path(const char *path, struct err *err) __attribute__((warn_unused_result));

/* Calls save_to_file, and prints the path and size to `told`. */
int save_snapshot_of(const struct server *server, struct consul_cluster *cluster, const char *path, int64_t deadline_ms,
		     FILE *told, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------ undo copies */

/* Defines the row of --no-undo. `step_` says what cannot be undone. */
#define SAVE_OPTION_NO_UNDO(type_, member_, step_)                                                                     \
	OPTION(type_, member_, OPTION_FLAG, "no-undo", .help = "Save no copy of the data before " step_ ".")

/* Works like save_check_path, and fails with ERR_USAGE if the options contradict each other. */
int save_check_undo(const struct undo_options *options, struct err *err) __attribute__((warn_unused_result));

/*
 * If `err` is a refusal of consul/plan/undo.h or a failure of save_undo_copy, adds the current command to the hint with
 * each option that lets it proceed. Returns -1.
 */
int save_hint_undo(const struct cmd_context *context, const struct consul_cluster *cluster, struct err *err);

#endif
