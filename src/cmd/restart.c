/*
 * Implements `kubectl consul restart`, which restarts the servers one at a time, the leader last. restart/agents.c
 * handles --agents.
 */
#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/live_progress.h"
#include "consul/run/restart_goal.h"
#include "restart/agents.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)

static const struct option restart_option_table[] = {
	OPTION(struct restart_options, agents, OPTION_FLAG, "agents",
	       .help = "Restart the client agents instead of the servers, one node at a time. The arguments are then "
	               "nodes or agent pods."),
	OPTION(struct restart_options, older_than, OPTION_STRING, "older-than", .value_name = "TIME",
	       .help = "Only restart pods that were created before this time. Accepts a timestamp such as "
	               "2026-01-31T10:00:00Z, or an age such as 2h. By default, all pods are restarted."),
	OPTION(struct restart_options, force, OPTION_FLAG, "force",
	       .help =
	           "Restart the servers even if Consul does not support the change to the version in the pod template. "
	           "This applies when the StatefulSet's rollingUpdate.partition has held back an image update."),
	CHANGE_OPTION_YES(struct restart_options, yes),
	CHANGE_OPTION_DRY_RUN(struct restart_options, dry_run),
	CHANGE_OPTION_SKIP_PREFLIGHT(struct restart_options, skip_preflight),
	{ 0 },
};

static int restart_servers(const struct cmd_context *context, struct err *err)
{
	const struct restart_options *options = context->options;
	struct restart_request request = { .servers = &context->words->operands,
		                           .has_age_limit = options->older_than != NULL,
		                           .skips_preflight = options->skip_preflight,
		                           .force = options->force };
	struct change change = {
		.label = "restart",
		.yes = options->yes,
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS),
	};
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct consul_cluster *cluster = NULL;
	struct progress progress;

	if (connect_open(context, &cluster, err) < 0 || restart_observe(cluster, &state, err) < 0)
		return -1;
	if (change_read_older_than(options->older_than, state.taken_at, &request.created_before, err) < 0)
		return -1;
	connect_notify_found(context, &state);
	progress = plain_progress(context, cluster);
	if (restart_choose_goal(cluster, &state, &request, &progress, &change.goal, err) < 0)
		return -1;
	change.older_than_s = change.goal.created_before;
	return change_run(context, &change, err);
}

static int run_restart(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct restart_options *options = context->options;

	(void)ret_exit_code;
	if (options->agents && options->force)
		return err_set(err, ERR_USAGE, "--force applies only to servers, and cannot be used with --agents");
	return options->agents ? restart_agents(context, err) : restart_servers(context, err);
}

const struct command cmd_restart = {
	.name = "restart",
	.group = "Cluster Management Commands",
	.summary = "Restart servers or client agents, one at a time",
	.operands = "[POD...]",
	.operands_max = OBSERVE_SERVERS_MAX,
	.operand = COMPLETE_SERVER,
	.also = "reboot",
	.is_disruptive = true,
	.options = restart_option_table,
	.option_groups = CMD_COMMON_OPTIONS("agents dry-run yes"),
	.options_size = sizeof(struct restart_options),
	.changes = cmd_always,
	.run = run_restart,
};
