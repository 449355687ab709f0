/*
 * Implements `kubectl consul replace`, which gives servers new, empty volumes, one at a time. Each server then copies
 * the data from the leader.
 */
#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/connect.h"
#include "cmd/common/snapshot_first.h"
#include "consul/plan/replace.h"
#include "consul/run/start_check.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)

struct replace_options {
	bool all;
	const char *older_than;
	const char *snapshot_path;
	bool yes;
	bool skip_preflight;
	enum change_dry_run dry_run;
};

static const struct option replace_option_table[] = {
	OPTION(struct replace_options, all, OPTION_FLAG, "all", .help = "Replace all servers, the leader last."),
	OPTION(struct replace_options, older_than, OPTION_STRING, "older-than", .value_name = "TIME",
	       .help = "Only replace servers whose PVCs were created before this time. Accepts a timestamp such as "
	               "2026-01-31T10:00:00Z, or an age such as 2h."),
	CHANGE_OPTION_YES(struct replace_options, yes),
	CHANGE_OPTION_DRY_RUN(struct replace_options, dry_run),
	CHANGE_OPTION_SNAPSHOT(struct replace_options, snapshot_path),
	CHANGE_OPTION_SKIP_PREFLIGHT(struct replace_options, skip_preflight),
	{ 0 },
};

struct replacement {
	struct consul_cluster *cluster;
	const struct replace_choice *choice;
};

static int choose(const struct cmd_context *context, const struct cluster_state *state, int64_t before_s,
                  struct replace_choice *ret_choice, struct err *err)
{
	const int status = replace_choose(state, &context->words->operands, before_s, ret_choice, err);

	ARRAY_FOR_EACH (server, ret_choice->joining.items, ret_choice->joining.count)
		cmd_notify(context, "%s already has a new volume, and is still joining the cluster.", *server);
	return status;
}

/*
 * Checks again that the new volumes can be created. A StorageClass, a quota or a PVC may have changed while the user
 * was reading the plan.
 */
static int check_volumes_again(void *context, struct err *err)
{
	const struct replacement *replacement = context;

	return start_check_new_volumes_again(replacement->cluster, &replacement->choice->uids, err);
}

static int check_operands(const struct cmd_context *context, struct err *err)
{
	const struct replace_options *options = context->options;
	bool has_pods = context->words->operands.count > 0;

	if (has_pods && options->all)
		return err_set(err, ERR_USAGE, "POD and --all cannot be combined");
	if (!has_pods && !options->all)
		return err_set(err, ERR_USAGE, "specify a server pod (%s POD), or use --all", context->title);
	return save_check_path(options->snapshot_path, err);
}

static int run_replace(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct replace_options *options = context->options;
	const struct strv *pods = &context->words->operands;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(replace_choice_release) struct replace_choice choice = { 0 };
	struct replacement replacement = { .choice = &choice };
	struct change change = {
		.goal = { .kind = GOAL_ROLLOUT,
		          .unchecked = options->skip_preflight,
		          .servers = pods->count > 0 ? pods : NULL,
		          .old_claims = &choice.uids,
		          .new_volumes = &state.blockers },
		.label = "replace",
		.check = options->skip_preflight ? NULL : check_volumes_again,
		.check_context = &replacement,
		.snapshot_path = options->snapshot_path,
		.yes = options->yes,
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS),
	};
	struct consul_cluster *cluster = NULL;

	(void)ret_exit_code;
	if (check_operands(context, err) < 0 || connect_open(context, &cluster, err) < 0 ||
	    cluster_observe(cluster, OBSERVE_FOR_CHANGE, CLUSTER_OBSERVE_MS, &state, err) < 0 ||
	    change_read_older_than(options->older_than, state.taken_at, &change.older_than_s, err) < 0)
		return -1;
	connect_notify_found(context, &state);
	if (choose(context, &state, change.older_than_s, &choice, err) < 0 ||
	    (!options->skip_preflight && start_check_new_volumes(cluster, &state, &choice.names, NULL, err) < 0))
		return -1;
	replacement.cluster = cluster;
	return change_run(context, &change, err);
}

const struct command cmd_replace = {
	.name = "replace",
	.group = "Cluster Management Commands",
	.summary = "Replace a server's volume with a new, empty one",
	.operands = "[POD...]",
	.operands_max = OBSERVE_SERVERS_MAX,
	.operand = COMPLETE_SERVER,
	.also = "wipe rebuild",
	.is_disruptive = true,
	.options = replace_option_table,
	.options_size = sizeof(struct replace_options),
	.changes = cmd_always,
	.run = run_replace,
};
