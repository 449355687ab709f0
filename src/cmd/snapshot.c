/* `kubectl consul snapshot`: only the group of its commands. */
#include "cmd/cmd.h"

const struct command cmd_snapshot = {
	.name = "snapshot",
	.is_group = true,
	.group = "Access, Debugging and Backup Commands",
	.summary = "Save, verify, restore and schedule snapshots",
	.also = "backup save restore dump export import",
	.operands = "COMMAND",
	.run = cmd_run_group,
};
