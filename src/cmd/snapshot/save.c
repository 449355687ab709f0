/*
 * Implements `kubectl consul snapshot save`, which writes a snapshot of Consul's data to a file or to standard output.
 */
#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/model/damage.h"
#include "consul/observe/diagnostics/damage.h"
#include "file.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS  ((int64_t)15 * 60 * 1000)
#define PROGRESS_MS ((int64_t)100) /* The interval between progress updates. */

struct save_options {
	bool overwrite;
};

static const struct option save_option_table[] = {
	OPTION(struct save_options, overwrite, OPTION_FLAG, "overwrite",
	       .help = "Replace the file if it exists. The old file is kept until the new file is complete."),
	{ 0 },
};

struct save_run {
	struct consul_cluster *cluster;
	const struct server *server;
	struct term_live live;
	int64_t shown_ms;
};

static void show_progress(void *context, uint64_t total)
{
	struct save_run *run = context;
	_cleanup_free_ char *size = NULL, *block = NULL;

	if (!run->live.term.is_tty || clock_monotonic_ms() < run->shown_ms + PROGRESS_MS)
		return;
	run->shown_ms = clock_monotonic_ms();
	size = size_text(total);
	block = xasprintf("Saving the data of %s: %s\n", run->server->name, size);
	live_show(&run->live, block, block);
}

/* Returns the default file name, CLUSTER-TIME.snap, as a new string. */
static char *default_name(const struct cluster_state *state)
{
	_cleanup_free_ char *time = clock_format_rfc3339(state->taken_at);
	size_t kept = 0;

	for (size_t i = 0; time[i]; i++)
		if (time[i] != ':')
			time[kept++] = time[i];
	time[kept] = '\0';
	return xasprintf("%s-%s.snap", state->set.name, time);
}

static int save(const struct cmd_context *context, struct save_run *run, const struct cluster_state *state,
                const char *path, bool overwrite, struct err *err)
{
	bool to_output = str_equal(path, "-");
	struct snapshot_target target = {
		.path = to_output ? NULL : path,
		.replaces_file = overwrite,
		.sink = to_output ? snapshot_file_write : NULL,
		.sink_context = context->output,
		.on_bytes = show_progress,
		.on_bytes_context = run,
		.idle_ms = run->cluster->idle_ms,
	};
	struct snapshot_info info = { 0 };
	int status;

	live_begin(&run->live, run->cluster, context->messages, &context->messages_term);
	status = snapshot_download(run->cluster->client, run->server, &run->cluster->access, &target,
	                           cmd_deadline_ms(context, TIMEOUT_MS), &info, err);
	term_live_clear(&run->live);
	live_end(&run->live, run->cluster);
	if (status < 0)
		return err_wrap(err, "cannot save a snapshot");
	return snapshot_file_print_saved(context, path, &info, state->taken_at, err);
}

static void warn_of_source(const struct cmd_context *context, const struct cluster_state *state,
                           const struct server *source)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	if (damage_of(state, source))
		cmd_notify(context,
		           "Warning: the Raft log of %s is damaged (CON139), and no undamaged server responds. The "
		           "snapshot can contain wrong values.",
		           source->name);
	if (source->view.self.role == RAFT_LEADER)
		return;
	if (leader && damage_of(state, leader))
		cmd_notify(context,
		           "Warning: the Raft log of the leader %s is damaged (CON139). The snapshot contains the data "
		           "of %s, which may be missing the latest writes.",
		           leader->name, source->name);
	else
		cmd_notify(
		    context,
		    "Warning: the cluster has no leader. The snapshot contains the data of %s, which may be stale.",
		    source->name);
}

static int run_save(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct save_options *options = context->options;
	const struct strv *operands = &context->words->operands;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct save_run run = { 0 };
	_cleanup_free_ char *path = operands->count > 0 ? xstrdup(operands->items[0]) : NULL;

	(void)ret_exit_code;
	if (path && snapshot_file_check_output(context, path, err) < 0)
		return -1;
	if (connect_open(context, &run.cluster, err) < 0 ||
	    connect_server(context, SERVER_ANY, &state, &run.server, err) < 0)
		return -1;
	if (damage_read(run.cluster, &state, err) < 0)
		return -1;
	if (snapshot_source(&state))
		run.server = snapshot_source(&state);
	warn_of_source(context, &state, run.server);
	if (!path)
		path = default_name(&state);
	return save(context, &run, &state, path, options->overwrite, err);
}

const struct command cmd_snapshot_save = {
	.name = "snapshot save",
	.summary = "Save Consul's data to a file",
	.operands = "[FILE|-]",
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.options = save_option_table,
	.options_size = sizeof(struct save_options),
	.run = run_save,
};
