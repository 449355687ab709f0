/* Defines the `kubectl consul snapshot` command group. The subcommands are in src/cmd/snapshot. */
#include "cmd/cmd.h"

const struct command cmd_snapshot = {
	.name = "snapshot",
	.is_group = true,
	.group = "Access, Debugging and Backup Commands",
	.summary = "Save, verify, restore and schedule snapshots",
	.also = "backup dump export import",
	.operands = "COMMAND",
	.run = cmd_run_group,
};
