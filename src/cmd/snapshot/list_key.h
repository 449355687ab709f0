/* cmd/snapshot/list_key.h - prints the result of `snapshot list --key`. */
#ifndef CMD_SNAPSHOT_LIST_KEY_H
#define CMD_SNAPSHOT_LIST_KEY_H

#include "cmd/cmd.h"
#include "tasks/backup/restore/key_history.h"

/* Prints a row for each snapshot and undo copy. */
void list_key_print(const struct cmd_context *context, const struct key_history *history, bool is_wide);

/* Warns about each snapshot that could not be read, and counts the snapshots that belong to other schedules. */
void list_key_notify_unread(const struct cmd_context *context, const struct places *places,
			    const struct key_history *history);

/* Prints the commands that restore the key, which work only for the snapshots of the cluster's schedule. */
void list_key_notify_restore(const struct cmd_context *context, const struct places *places,
			     const struct key_history *history);

#endif
