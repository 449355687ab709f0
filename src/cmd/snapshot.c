/* `kubectl consul snapshot`: the group of save, inspect, restore, schedule and fetch. */
#include "cmd/cmd.h"

static int run_snapshot(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	(void)ret_exit_code;
	(void)err;
	cmd_print_help(context, context->command);
	return 0;
}

const struct command cmd_snapshot = {
	.name = "snapshot",
	.is_group = true,
	.group = "Consul",
	.summary = "Save, inspect, restore and schedule snapshots",
	.also = "backup save restore dump export import",
	.operands = "COMMAND",
	.run = run_snapshot,
};
