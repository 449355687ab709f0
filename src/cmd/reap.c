/*
 * Implements `kubectl consul reap`, which removes dead servers from gossip and Raft. The code that removes entries left
 * by dead pods is in reap/.
 */
#include "cmd/cmd.h"
#include "cmd/common/snapshot_first.h"
#include "consul/observe/observe.h"
#include "reap/catalog.h"
#include "util/cidr.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)5 * 60 * 1000)

#define REAP_OPTION(...) OPTION(struct reap_options, __VA_ARGS__)

static const char *const output_choices[] = { "table", "wide", "json", NULL };

static const struct option reap_option_table[] = {
	CHANGE_OPTION_YES(struct reap_options, yes),
	REAP_OPTION(prune, OPTION_FLAG, "prune",
	            .help =
	                "Also remove members with the status \"left\". Otherwise, Consul removes them after 72 hours."),
	REAP_OPTION(services, OPTION_FLAG, "services",
	            .help = "Remove the service instances and proxies of dead pods, and the empty virtual nodes of "
	                    "deleted Kubernetes nodes. No servers are removed."),
	REAP_OPTION(agents, OPTION_FLAG, "agents",
	            .help =
	                "Remove failed client agents whose pod and node have been deleted. No servers are removed."),
	REAP_OPTION(tokens, OPTION_FLAG, "tokens",
	            .help = "Remove the ACL login tokens of dead pods. No servers are removed."),
	REAP_OPTION(word.is_only_cluster, OPTION_FLAG, "only-cluster",
	            .help = "Declare that no other Kubernetes cluster uses this Consul datacenter, so that pods and "
	                    "nodes not found in this cluster can be treated as deleted."),
	REAP_OPTION(word.ranges, OPTION_LIST, "pod-cidr", .value_name = "RANGE",
	            .help = "Confirm that all addresses in this range, such as 10.244.0.0/16, are reserved for pods of "
	                    "this Kubernetes cluster. You also confirm that no proxy in front of the API server hides "
	                    "pods from you. Can be repeated."),
	REAP_OPTION(
	    word.methods, OPTION_LIST, "auth-method", .value_name = "NAME",
	    .help = "Confirm that only pods of this Kubernetes cluster log in with this auth method. Can be repeated."),
	REAP_OPTION(
	    word.names, OPTION_LIST, "dead", .value_name = "NAME",
	    .help =
	        "Confirm that an entry with the state \"unknown\" is dead. Use the name that -o wide "
	        "shows. If NAME is a node without a live agent, this also applies to the node's "
	        "\"unknown\" service instances. If NAME is a service, this applies to its \"unknown\" "
	        "instances that have a failing check and are not in maintenance mode. If NAME is an auth method with a "
	        "MaxTokenTTL, this applies to its tokens that identify no pod and never expire. Can be repeated."),
	REAP_OPTION(output, OPTION_CHOICE, "output", .letter = 'o', .choices = output_choices, .default_text = "table",
	            .wrong_choice = CMD_WRONG_OUTPUT("json,table,wide"),
	            .help = "Output format for --services, --agents and --tokens. One of: (table, wide, json)."),
	CHANGE_OPTION_SNAPSHOT(struct reap_options, snapshot_path),
	CHANGE_OPTION_DRY_RUN(struct reap_options, dry_run),
	{ 0 },
};

static bool is_for_catalog(const struct reap_options *options)
{
	return options->services || options->agents || options->tokens;
}

static int check_options(const struct cmd_context *context, struct err *err)
{
	static const char *const of_catalog[] = { "only-cluster", "pod-cidr", "auth-method", "dead", "output" };
	const struct reap_options *options = context->options;
	const struct strv *servers = &context->words->operands, *ranges = &options->word.ranges;

	if (strv_contains(servers, ""))
		return err_set(err, ERR_USAGE, "the server name must not be empty");
	if (strv_contains(&options->word.names, "") || strv_contains(&options->word.methods, ""))
		return err_set(err, ERR_USAGE, "the name for --dead or --auth-method must not be empty");
	if (is_for_catalog(options) && (servers->count > 0 || options->prune))
		return err_set(err, ERR_USAGE,
		               "SERVER and --prune cannot be combined with --services, --agents or --tokens");
	for (size_t i = 0; i < ARRAY_SIZE(of_catalog); i++)
		if (!is_for_catalog(options) && option_was_given(context->words, of_catalog[i]))
			return err_set(err, ERR_USAGE, "--%s requires --services, --agents or --tokens", of_catalog[i]);
	for (size_t i = 0; i < ranges->count; i++)
		if (!cidr_is_valid(ranges->items[i]))
			return err_set(
			    err, ERR_USAGE,
			    "invalid --pod-cidr \"%s\": expected one range of pod addresses, such as 10.244.0.0/16",
			    ranges->items[i]);
	return save_check_path(options->snapshot_path, err);
}

static int run_reap(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct reap_options *options = context->options;
	const struct strv *servers = &context->words->operands;
	struct change change = {
		.goal = { .kind = GOAL_REAP, .prune = options->prune, .servers = servers->count > 0 ? servers : NULL },
		.label = "reap",
		.snapshot_path = options->snapshot_path,
		.yes = options->yes,
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS),
	};

	(void)ret_exit_code;
	if (check_options(context, err) < 0)
		return -1;
	if (is_for_catalog(options))
		return reap_catalog(context, &change, err);
	return change_run(context, &change, err);
}

static const struct option_group option_groups[] = {
	{ "Common options", "prune dry-run yes" },
	{ "Entries left by dead pods", "services agents tokens only-cluster pod-cidr auth-method dead" },
	{ 0 },
};

const struct command cmd_reap = {
	.name = "reap",
	.group = "Basic Commands",
	.summary = "Remove dead servers, or entries left by dead pods",
	.also = "force-leave remove prune clean",
	.operands = "[SERVER...]",
	.operands_max = OBSERVE_SERVERS_MAX,
	.operand = COMPLETE_REMAINS,
	.is_disruptive = true,
	.options = reap_option_table,
	.option_groups = option_groups,
	.options_size = sizeof(struct reap_options),
	.changes = cmd_always,
	.run = run_reap,
};
