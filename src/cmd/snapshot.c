/* `kubectl consul snapshot`: the group of save, inspect, restore, schedule and fetch. */
#include "cmd/cmd.h"

const struct command cmd_snapshot = {
	.name = "snapshot",
	.is_group = true,
	.group = "Consul",
	.summary = "Save, inspect, restore and schedule snapshots",
	.also = "backup save restore dump export import",
	.operands = "COMMAND",
	.run = cmd_run_group,
};
