/*
 * cmd/snapshot/restore.h - declares what the two forms of `snapshot restore` share. restore.c restores all data, and
 * restore_keys.c restores selected keys.
 */
#ifndef CMD_SNAPSHOT_RESTORE_H
#define CMD_SNAPSHOT_RESTORE_H

#include "cmd/common/change.h"
#include "tasks/backup/restore/run.h"
#include "source.h"

struct restore_options {
	bool yes;
	struct undo_options undo;
	enum tristate restores_acls;
	struct strv keys, key_prefixes;
	enum change_dry_run dry_run;
};

/* These functions print the plan, the steps that remain for the user, and the command that undoes a full restore. */
void restore_print_plan(const struct cmd_context *context, const struct restore_run *run, const struct strv *losses);
void restore_print_steps(const struct cmd_context *context, const struct restore_run *run);
void restore_print_undo(const struct cmd_context *context, const struct restore_run *run);

/* Runs `snapshot restore` with --key or --key-prefix. Defined in restore_keys.c. */
int restore_keys(const struct cmd_context *context, struct err *err) __attribute__((warn_unused_result));

#endif
