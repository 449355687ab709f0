/* `kubectl consul reap`: removes servers that are gone from gossip and raft. */
#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "consul/health/diagnosis.h"
#include "consul/observe/observe.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)5 * 60 * 1000)

struct reap_options {
	bool yes;
	bool prune;
	enum change_dry_run dry_run;
};

static const struct option reap_option_table[] = {
	CHANGE_OPTION_YES(struct reap_options, yes),
	OPTION(struct reap_options, prune, OPTION_FLAG, "prune",
	       .help = "Also remove members that have left. Consul does that itself after 72 hours."),
	CHANGE_OPTION_DRY_RUN(struct reap_options, dry_run),
	{ 0 },
};

static int run_reap(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct reap_options *options = context->options;
	const struct strv *servers = &context->words->operands;
	_cleanup_free_ char *names = shell_quote_all(servers);
	_cleanup_free_ char *again = xasprintf("reap%s%s", options->prune ? " --prune" : "", names);
	struct change change = {
		.goal = { .kind = GOAL_REAP, .prune = options->prune, .servers = servers->count > 0 ? servers : NULL },
		.label = "reap",
		.again = again,
		.yes = options->yes,
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS),
	};

	(void)ret_exit_code;
	for (size_t i = 0; i < servers->count; i++)
		if (str_is_empty(servers->items[i]))
			return err_set(err, ERR_USAGE, "the name of a server must not be empty");
	return change_run(context, &change, err);
}

const struct command cmd_reap = {
	.name = "reap",
	.group = "Cluster",
	.summary = "Remove servers that are gone from gossip and raft",
	.also = "force-leave prune clean",
	.operands = "[SERVER...]",
	.operands_max = OBSERVE_SERVERS_MAX,
	.operand = COMPLETE_REMAINS,
	.options = reap_option_table,
	.options_size = sizeof(struct reap_options),
	.run = run_reap,
};
