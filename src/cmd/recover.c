/*
 * Implements `kubectl consul recover`, which restores a cluster that has permanently lost quorum, using the remaining
 * servers.
 */

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/change.h"
#include "cmd/screen/recover.h"
#include "tasks/recover/apply.h"
#include "tasks/recover/catalog.h"
#include "tasks/recover/raft_copy.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * This timeout applies to two waits. After all servers have become voters, the command waits for the verdict HEALTHY.
 * In check_log, it waits for a server to report its last Raft log index.
 */
#define SETTLES_MS          ((int64_t)30 * 1000)
#define OBSERVE_INTERVAL_MS ((int64_t)1000)
#define TIMEOUT_MS          ((int64_t)15 * 60 * 1000)
/* During a copy, progress is shown every REDRAW_MS on a terminal, and every LINE_MS otherwise. */
#define REDRAW_MS ((int64_t)100)
#define LINE_MS   ((int64_t)5000)

struct recover_options {
	bool yes;
	bool force;
	bool accepts_loss;
	const char *directory;
	const char *snapshot_path;
};

static const struct option recover_option_table[] = {
	OPTION(struct recover_options, yes, OPTION_FLAG, "yes", .letter = 'y',
	       .help = "Perform the recovery. Without this option, the command only shows what it would do."),
	OPTION(struct recover_options, directory, OPTION_STRING, "save", .value_name = "DIR",
	       .complete = COMPLETE_DIRECTORY,
	       .help = "Before any change, save the Raft directory of the server with the newest data as DIR/POD.tar. "
	               "The file must not exist yet. It contains all secrets stored in Consul."),
	CMD_OPTION_FILE(
	    struct recover_options, snapshot_path, "snapshot",
	    "Before any change, save a snapshot of Consul's data to this new file. The file contains all "
	    "secrets stored in Consul. If the server cannot create a snapshot, for example after a restart, "
	    "its Raft directory is saved as FILE.raft/POD.tar instead."),
	OPTION(struct recover_options, force, OPTION_FLAG, "force",
	       .help = "Recover even if this leaves out servers that may return or may have newer data. Data that "
	               "exists only on those servers is lost. The command still refuses if there is a leader, or if "
	               "the servers form two clusters."),
	OPTION(struct recover_options, accepts_loss, OPTION_FLAG, "accept-data-loss",
	       .help = "After all servers have lost their data, continue with their current data instead of restoring "
	               "a snapshot. This only ends the report of the loss, or of an unfinished restore, in health."),
	{ 0 },
};

/* Holds the state of one run of `recover`. */
struct recover_run {
	struct change_run base; /* The connection, the cluster operations and the live display. */
	const struct recover_options *options;
	struct change_output output;
	struct recovery_observation observation;
	bool saved;        /* Whether the Raft directory has been saved. */
	bool has_snapshot; /* Whether the backup for --snapshot has been saved. */
	int64_t shown_ms;  /* The time at which the progress of a copy was last shown. */
	bool begun;        /* Whether anything was, or may have been, changed. */
};

/*
 * Returns the arguments that resume the recovery, such as "recover --force --save DIR --yes". Options whose work is
 * finished are omitted. The caller frees the result.
 */
static char *command_words(const struct recover_run *run)
{
	const char *omitted[4] = { "yes" };
	size_t count = 1;

	if (run->saved)
		omitted[count++] = "save";
	if (run->has_snapshot)
		omitted[count] = "snapshot";
	return resume_arguments_with(run->base.context, omitted, "--yes");
}

static struct recovery_apply_options options_of(struct recover_run *run)
{
	return (struct recovery_apply_options){
		.recovery = { .force = run->options->force },
		.deadline_ms = run->base.deadline_ms,
		.has_timeout = change_has_timeout(&run->base),
		.notify = change_notify,
		.notify_context = &run->output,
	};
}

/* -------------------------------------------------------------------------------------------- carrying it out */

/*
 * Extends the deadline in proportion to the size of the Raft data, because each step of a recovery takes longer with
 * more data.
 */
static void renew_clock(struct recover_run *run)
{
	const struct recovery_server *best = run->observation.recovery.best;

	change_renew_clock(&run->base, best && best->dir ? RECONCILE_LOAD_MS(best->dir->raft_bytes) : 0);
}

static void show_copied(void *context, uint64_t total)
{
	struct recover_run *run = context;
	const struct recovery_server *best = run->observation.recovery.best;
	_cleanup_free_ char *done = NULL, *all = NULL, *text = NULL;

	if (clock_monotonic_ms() < run->shown_ms + (run->base.live.term.is_tty ? REDRAW_MS : LINE_MS))
		return;
	run->shown_ms = clock_monotonic_ms();
	done = size_text(total);
	all = best->dir->raft_bytes > total ? size_text(best->dir->raft_bytes) : NULL;
	text =
	    xasprintf("copying the Raft directory of %s: %s%s%s", best->name, done, all ? " of " : "", all ? all : "");
	change_notify(&run->output, &(struct reconcile_event){ .kind = RECONCILE_WAITING, .text = text });
}

/* Implements raft_copy.check_log. Fails if the server's last log index or term has changed since the plan was made. */
static int check_log(void *context, struct err *err)
{
	struct recover_run *run = context;
	const struct server *copied = run->observation.recovery.best->server;
	struct poller poller = poller_on(run->base.cluster, OBSERVE_INTERVAL_MS, clock_monotonic_ms() + SETTLES_MS);

	renew_clock(run);
	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		const struct server *server;

		if (cluster_observe(run->base.cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
			return -1;
		server = cluster_state_server_by_name(&state, copied->name);
		if (server && server->view.self_known) {
			if (server->view.self.last_log_index == copied->view.self.last_log_index &&
			    server->view.self.last_log_term == copied->view.self.last_log_term)
				return 0;
			err_set(err, ERR_CONFLICT, "the server's Raft log has changed since the plan was shown");
			return err_hint(err, "the cluster may have a leader again, because only a leader creates new "
			                     "log entries; run the command without --yes to check the plan again");
		}
		if (poller_is_late(&poller))
			return err_set(err, ERR_UNAVAILABLE,
			               "cannot check whether the server's Raft log changed during the copy: the server "
			               "does not report its state");
	}
	return -1;
}

static int save_raft(struct recover_run *run, const char *directory, struct err *err)
{
	const struct recovery_server *best = run->observation.recovery.best;
	const struct raft_copy copy = { .server = best->server,
		                        .data_dir = best->dir->path,
		                        .directory = directory,
		                        .on_bytes = show_copied,
		                        .check_log = check_log,
		                        .context = run,
		                        .idle_ms = run->base.cluster->idle_ms };
	_cleanup_free_ char *path = NULL, *shown = NULL;
	uint64_t bytes = 0;

	run->shown_ms = clock_monotonic_ms();
	renew_clock(run);
	if (raft_copy_save(run->base.cluster->client, &copy, run->base.deadline_ms, &path, &bytes, err) < 0)
		return err_wrap(err, "cannot save the Raft directory of %s", best->name);
	term_live_clear(&run->base.live);
	shown = str_visible(path, 0);
	run->saved = true;
	fprintf(run->base.context->output, "Raft directory of %s saved: %s (%llu bytes)\n", best->name, shown,
	        (unsigned long long)bytes);
	fflush(run->base.context->output);
	return 0;
}

/*
 * Saves the snapshot for --snapshot. Without a leader, the snapshot contains only the data of the server with the
 * newest log. If that server has restarted since the quorum was lost, it has not applied its log and cannot create a
 * snapshot. In that case, its Raft directory is saved instead.
 */
static int save_snapshot(struct recover_run *run, struct err *err)
{
	const struct recovery *recovery = &run->observation.recovery;
	const struct cmd_context *context = run->base.context;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *directory = NULL;

	if (!run->options->snapshot_path || recovery->kind != RECOVERY_GO)
		return 0;
	if (save_snapshot_of(recovery->best->server, run->base.cluster, run->options->snapshot_path,
	                     run->base.deadline_ms, context->output, &failure) < 0) {
		if (failure.kind != ERR_UNAVAILABLE && failure.kind != ERR_FORBIDDEN)
			return err_move(err, &failure);
		cmd_notify(context, "Warning: %s", failure.message);
		cmd_notify(context,
		           "Warning: %s was not written; the copy of the Raft directory serves as the backup instead",
		           run->options->snapshot_path);
		directory = xasprintf("%s.raft", run->options->snapshot_path);
		if (!run->saved && save_raft(run, directory, err) < 0)
			return -1;
	}
	run->has_snapshot = true;
	return 0;
}

static struct goal all_vote(const struct recover_run *run)
{
	return (struct goal){ .kind = GOAL_SCALE, .replicas = run->observation.state.set.replicas, .force = true };
}

/*
 * Makes the remaining servers join the cluster after it has elected a leader, and then the catalog. The plan does not
 * show the steps of joining in advance, because they depend on the state of servers that may still be restarting.
 */
static int complete(struct recover_run *run, struct err *err)
{
	struct change_run *base = &run->base;
	const struct progress progress = plain_progress(base->context, base->cluster);
	const struct change *recovery = base->change;
	struct change change = *recovery;
	_cleanup_free_ char *again = NULL;
	int status;

	change.goal = all_vote(run);
	change.continues = true;
	change.follows_step = true;
	base->change = &change;
	status = change_reconcile(base, err);
	base->change = recovery;
	again = xasprintf("scale %lld --force --yes", (long long)change.goal.replicas);
	if (status < 0)
		return printed_hint_command(err, cluster_target(run->base.cluster), "to resume", again);
	return recovery_repair_catalog(base->cluster, &progress, err);
}

/*
 * Returns true if a server must join the cluster again. This can happen even after all servers have become voters,
 * because the "leave" message from a server's previous pod can arrive late through gossip.
 */
static bool must_join_again(const struct recover_run *run, const struct cluster_state *state)
{
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;
	struct goal goal = all_vote(run);

	plan_next(state, &goal, &decision);
	return decision.kind == DECISION_STEP && decision.step.kind == STEP_JOIN;
}

/*
 * Waits briefly for the verdict HEALTHY, because the pod of a new voter needs a few seconds to become ready. Then
 * prints the cluster's health. Both happen even if the command's deadline has passed.
 */
static int report(struct recover_run *run, bool may_join, struct err *err)
{
	struct change_run *base = &run->base;
	struct poller poller = poller_on(base->cluster, OBSERVE_INTERVAL_MS, clock_monotonic_ms() + SETTLES_MS);

	base->cluster->deadline_ms = 0;
	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
		bool settled;

		if (base->ops.observe(base->ops.context, &state, err) < 0)
			return -1;
		assess(&state, &assessment);
		settled = assessment.verdict == VERDICT_HEALTHY;
		if (!settled && may_join && clock_monotonic_ms() < base->deadline_ms && must_join_again(run, &state)) {
			may_join = false;
			if (complete(run, err) < 0)
				return -1;
			poller.deadline_ms = clock_monotonic_ms() + SETTLES_MS;
			poller.at_once = true;
		} else if (settled || poller_is_late(&poller)) {
			change_print_outcome(base->context, &state);
			return 0;
		}
	}
	return -1;
}

static void print_commands(const struct recover_run *run)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	recover_screen_commands(&run->observation.recovery, &run->base.context->output_term, &out);
	fputs(buf_text(&out), run->base.context->output);
	fflush(run->base.context->output);
}

/* Reports whether anything was changed, and adds the command that resumes the recovery to err. */
static void notify_how_to_go_on(struct recover_run *run, struct err *err)
{
	_cleanup_free_ char *words = command_words(run);

	cmd_end_line(run->base.context, err);
	fputs(run->begun ? "the recovery has started, but did not finish\nservers may still restart with peers.json "
	                   "and continue the recovery without this command\n"
	                 : "nothing was changed\n",
	      run->base.context->messages);
	printed_hint_command(err, cluster_target(run->base.cluster), "to resume", words);
}

/* `status` is the result of the approval. */
static int carry_out(struct recover_run *run, int status, struct err *err)
{
	struct change_run *base = &run->base;
	struct recovery_apply_options options;
	bool tidy = run->observation.recovery.kind == RECOVERY_TIDY;

	renew_clock(run);
	if (status == 0 && run->options->directory && run->observation.recovery.kind == RECOVERY_GO)
		status = save_raft(run, run->options->directory, err);
	if (status == 0)
		status = save_snapshot(run, err);
	if (status == 0 && !tidy)
		status = change_save_history(base->context, base->cluster, err);
	renew_clock(run);
	options = options_of(run);
	if (status == 0)
		status = recovery_apply(&base->ops, &options, &run->observation.recovery, &run->begun, err);
	term_live_clear(&base->live);
	if (status < 0)
		notify_how_to_go_on(run, err);
	if (status == 0 && !tidy)
		status = complete(run, err);
	if (status == 0)
		status = report(run, !tidy, err);
	change_give_lease_back(base);
	if (run->begun)
		print_commands(run);
	return status;
}

/* --------------------------------------------------------------------------------------------- the plan */

/*
 * Adds notes about what applications will lose. If a server has lost its data, the services that applications
 * registered with that server cannot be recovered, even though the catalog still lists them.
 */
static int note_applications(struct recover_run *run, struct promises *risks, struct err *err)
{
	struct recovery *recovery = &run->observation.recovery;
	_cleanup_strv_ struct strv restarted = STRV_INIT, lost = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	if (recovery->kind != RECOVERY_GO)
		return 0;
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (row->server || row->peer)
			strv_add_once(row->role == ROLE_REMAINS ? &restarted : &lost, row->name);
	names = list_names(&lost);
	strv_add(&recovery->notes, "without a leader, applications may lose their locks");
	if (lost.count > 0)
		strv_addf(&recovery->notes,
		          "services and sessions that applications registered with %s will not be recovered", names);
	return change_note_applications(&run->base, &run->observation.state, &restarted, AGENT_CRASHES,
	                                &recovery->notes, risks, err);
}

static void print_plan(const struct recover_run *run)
{
	const struct recovery *recovery = &run->observation.recovery;
	const struct cmd_context *context = run->base.context;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	recover_screen_servers(&run->observation, &context->output_term, &out);
	if (recovery->kind != RECOVERY_REFUSED)
		recover_screen_plan(&run->observation, run->options->directory, &context->output_term, &out);
	if (recovery->kind == RECOVERY_GO && !run->options->directory && !run->options->snapshot_path)
		change_screen_line(&out, &context->output_term,
		                   "note: to back up the data first, add --snapshot FILE for a snapshot, or --save DIR "
		                   "for the whole Raft directory",
		                   "      ");
	if (!run->options->yes)
		recover_screen_commands(recovery, &context->output_term, &out);
	fputs(buf_text(&out), context->output);
	fflush(context->output);
}

static void say_how(const struct recover_run *run)
{
	_cleanup_free_ char *words = command_words(run);
	_cleanup_free_ char *command = printed_command(cluster_target(run->base.cluster), words);
	fputs("\ndry run: nothing was changed; to perform the recovery, run:\n", run->base.context->output);
	cmd_print(run->base.context, "  %s", command);
}

static int plan_recovery(void *context, struct promises *ret, struct err *err)
{
	struct recover_run *run = context;
	struct change_run *base = &run->base;
	const struct recovery *recovery = &run->observation.recovery;
	const struct recovery_apply_options options = options_of(run);
	int status;

	change_notify_observing(&run->output);
	status = recovery_observe(&base->ops, &options, &run->observation, err);
	term_live_clear(&base->live);
	if (status < 0) {
		if (err->kind == ERR_INTERRUPTED)
			fputs("nothing was changed\n", base->context->messages);
		return -1;
	}
	connect_notify_found(base->context, &run->observation.state);
	if (note_applications(run, ret, err) < 0)
		return -1;
	if (recovery->kind == RECOVERY_REFUSED) {
		print_plan(run);
		return recovery_refusal(recovery, err);
	}
	recovery_promises(recovery, ret);
	return 0;
}

static int show_recovery(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	(void)screen, (void)asks, (void)err;
	print_plan(context);
	return 0;
}

static int recover(struct recover_run *run, struct err *err)
{
	/* The plan is final here, because recovery_apply plans again after the copies are saved. */
	const struct change_planner planner = { run, plan_recovery, show_recovery, .is_final = true };
	const int status = change_approve(&run->base, &planner, err);

	if (run->base.is_confirmed)
		return carry_out(run, status, err);
	if (status == 0)
		say_how(run);
	return status;
}

/* ------------------------------------------------------------------------------------- --accept-data-loss */

static bool has_doubtful_data(const struct cluster_state *state)
{
	return state->lineage.loss.evidence || unfinished_has(&state->unfinished, UNFINISHED_RESTORE);
}

static int plan_acceptance(void *context, struct promises *ret, struct err *err)
{
	struct recover_run *run = context;
	struct consul_cluster *cluster = run->base.cluster;
	struct cluster_state *state = &run->observation.state;
	const struct data_loss *loss = &state->lineage.loss;
	const bool is_first = !state->set.name;

	cluster_state_release(state);
	if (cluster_observe(cluster, OBSERVE_FOR_LOSS | OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, state, err) < 0)
		return -1;
	if (is_first)
		connect_notify_found(run->base.context, state);
	if (!loss->evidence && state->lineage.at != state->taken_at) {
		err_set(err, ERR_UNAVAILABLE,
		        "cannot check for lost data, because the state of the leader or of the PVCs is unknown");
		return printed_hint_command(err, cluster_target(cluster), "to see why", "health");
	}
	promises_add(ret, PROMISE_TARGET, state->set.uid, "statefulset.apps/%s is the one that was shown",
	             state->set.name);
	ret->is_idle = !has_doubtful_data(state);
	return 0;
}

static int show_loss(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	const struct recover_run *run = context;
	const struct data_loss *loss = &run->observation.state.lineage.loss;
	_cleanup_free_ char *text = loss->evidence ? data_loss_describe(loss) : NULL;

	(void)asks, (void)err;
	if (text)
		cmd_print(screen, "%s: %s", text, loss->evidence);
	else if (has_doubtful_data(&run->observation.state))
		cmd_print(screen, "a restore has not finished, and its remaining steps will be skipped");
	else
		cmd_print(screen, "found no data loss to accept");
	return 0;
}

/* Records in the journal that the user accepts the current data. Without --yes, only shows the loss. */
static int accept_loss(struct recover_run *run, struct err *err)
{
	const struct change_planner planner = { .context = run, .plan = plan_acceptance, .show = show_loss };
	const struct cmd_context *context = run->base.context;
	_cleanup_free_ char *command = NULL;

	if (change_approve(&run->base, &planner, err) < 0)
		return -1;
	if (!has_doubtful_data(&run->observation.state))
		return 0;
	if (run->base.may_run) {
		if (cluster_accept_data(run->base.cluster, err) < 0)
			return -1;
		cmd_print(context, "%s: the servers continue with their current data",
		          run->observation.state.lineage.loss.evidence ? "data loss accepted" : "restore ended");
		return 0;
	}
	command = printed_command(cluster_target(run->base.cluster), "recover --accept-data-loss --yes");
	cmd_print(context, "dry run: nothing was changed; to continue with the current data, run:");
	cmd_print(context, "  %s", command);
	return 0;
}

static int run_recover(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct recover_options *options = context->options;
	const struct change change = { .label = "recover",
		                       .yes = options->yes,
		                       .dry_run = !options->yes,
		                       .omits_step_numbers = true,
		                       .timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS) };
	struct recover_run run = { .base = CHANGE_RUN_INIT(context, &change),
		                   .options = options,
		                   .observation = RECOVERY_OBSERVATION_INIT };
	int status;

	(void)ret_exit_code;
	run.output.run = &run.base;
	if (options->accepts_loss && (options->force || options->directory || options->snapshot_path))
		return err_set(err, ERR_USAGE,
		               "--accept-data-loss cannot be combined with --force, --save or --snapshot");
	if (save_check_path(options->snapshot_path, err) < 0)
		return -1;
	status = change_begin(&run.base, err);
	if (status == 0) {
		change_begin_clock(&run.base);
		status = options->accepts_loss ? accept_loss(&run, err) : recover(&run, err);
	}
	change_output_release(&run.output);
	recovery_observation_release(&run.observation);
	change_end(&run.base);
	return status;
}

const struct command cmd_recover = {
	.name = "recover",
	.group = "Cluster Management Commands",
	.summary = "Recover a cluster that has lost the majority of its servers",
	.also = "rescue",
	.is_disruptive = true,
	.options = recover_option_table,
	.options_size = sizeof(struct recover_options),
	.changes = cmd_always,
	.run = run_recover,
};
