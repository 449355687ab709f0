/* `kubectl consul restart`: all servers or some restart, one at a time, the leader last. */
#include "cmd/change.h"
#include "cmd/cmd.h"
#include "cmd/connect.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/words.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)
#define ASK_MS     ((int64_t)10 * 1000)

struct restart_options {
	const char *older_than;
	bool yes;
	bool skip_preflight;
	enum change_dry_run dry_run;
};

static const struct option restart_option_table[] = {
	OPTION(struct restart_options, older_than, OPTION_STRING, "older-than", .value_name = "TIME",
	       .help = "Only servers whose pods were created earlier than this: a time such as 2026-01-31T10:00:00Z, "
	               "or an age "
	               "such as 2h. All servers unless given."),
	CHANGE_OPTION_YES(struct restart_options, yes),
	CHANGE_OPTION_DRY_RUN(struct restart_options, dry_run),
	CHANGE_OPTION_SKIP_PREFLIGHT(struct restart_options, skip_preflight),
	{ 0 },
};

/* By the API server's clock, which pods have their times from. */
static int read_clock(struct handle *handle, int64_t *ret_now_s, struct err *err)
{
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_GET, .path = "/version" };

	if (kube_client_do(handle->client, &call, clock_monotonic_ms() + ASK_MS, err) < 0 && !call.answered_at)
		return -1;
	err_release(err);
	*ret_now_s = call.answered_at ? call.answered_at : clock_wall_s();
	return 0;
}

static int read_limit(const char *text, int64_t now_s, int64_t *ret_before_s, struct err *err)
{
	_cleanup_err_ struct err no_age = ERR_INIT;
	int64_t age_ms = 0;

	/* One second more: pods of this very second are to restart as well. */
	*ret_before_s = now_s + 1;
	if (!text)
		return 0;
	if (clock_parse_rfc3339(text, ret_before_s) == 0) {
		/* New pods would be too old, too, and restart again and again. */
		if (*ret_before_s > now_s + 1)
			return err_set(err, ERR_USAGE, "--older-than \"%s\" is in the future", text);
		*ret_before_s = *ret_before_s > 0 ? *ret_before_s : 1;
		return 0;
	}
	if (clock_parse_timeout(text, &age_ms, &no_age) < 0)
		return err_set(err, ERR_USAGE, "--older-than \"%s\" is neither a time nor an age", text);
	*ret_before_s = now_s > age_ms / 1000 ? now_s - age_ms / 1000 : 1;
	return 0;
}

static int run_restart(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct restart_options *options = context->options;
	const struct strv *pods = &context->words->operands;
	struct handle *handle = NULL;
	_cleanup_free_ char *time = NULL, *names = shell_words(pods), *again = NULL;
	struct change change = {
		.goal = { .kind = GOAL_ROLLOUT,
		          .unchecked = options->skip_preflight,
		          .servers = pods->count > 0 ? pods : NULL },
		.label = "restart",
		.yes = options->yes,
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS),
	};
	int64_t now_s = 0;

	(void)ret_exit_code;
	if (connect_open(context, &handle, err) < 0 || read_clock(handle, &now_s, err) < 0 ||
	    read_limit(options->older_than, now_s, &change.goal.created_before, err) < 0)
		return -1;
	time = clock_format_rfc3339(change.goal.created_before);
	again = xasprintf("restart%s --older-than %s", names, time);
	change.again = again;
	return change_run(context, &change, err);
}

const struct command cmd_restart = {
	.name = "restart",
	.group = "Cluster",
	.summary = "Restart all servers or some, one at a time",
	.operands = "[POD...]",
	.operands_max = OBSERVE_SERVERS_MAX,
	.operand = COMPLETE_SERVER,
	.also = "rollout reboot",
	.description = "Restarts all servers, or those that you name, one at a time, the leader last. The next server "
	               "restarts when the one "
	               "before it votes again. "
	               "The steps are shown first; then you are asked. No step starts that could cost the quorum, or "
	               "if it is known that the server would not come back.\n\n"
	               "Without --timeout, it goes on while the servers make progress.",
	.examples = "# Which steps would it take?\n"
	            "kubectl consul restart -n consul --dry-run\n"
	            "\n"
	            "# Restart all servers\n"
	            "kubectl consul restart -n consul\n"
	            "\n"
	            "# Restart one server\n"
	            "kubectl consul restart consul-1 -n consul",
	.options = restart_option_table,
	.options_size = sizeof(struct restart_options),
	.run = run_restart,
};
