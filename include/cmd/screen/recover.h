/*
 * cmd/screen/recover.h - formats the plan for a recovery: the servers, steps, notes and commands. This module sends no
 * requests.
 *
 * Control characters in names from the cluster are replaced, tables are no wider than the terminal, and long commands
 * continue after a backslash.
 */
#ifndef CMD_RECOVER_SCREEN_H
#define CMD_RECOVER_SCREEN_H

#include "tasks/recover/apply.h"
#include "util/buf.h"
#include "util/term.h"

/*
 * Appends the cluster's state. For each server, also appends its Raft state, its role in the recovery, and the reason
 * for that role. Appends nothing if the recovery lists no servers.
 */
void recover_screen_servers(const struct recovery_observation *observation, const struct term *term, struct buf *out);

/*
 * Appends the steps and notes of a RECOVERY_GO or RECOVERY_TIDY plan. `directory` is where the copy of the Raft data is
 * saved, or NULL if no copy is made.
 */
void recover_screen_plan(const struct recovery_observation *observation, const char *directory, const struct term *term,
			 struct buf *out);

/* Appends the commands that the user must run manually, if there are any. */
void recover_screen_commands(const struct recovery *recovery, const struct term *term, struct buf *out);

#endif
