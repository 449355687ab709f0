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
#include "tasks/recover/accept_loss.h"
#include "tasks/recover/run.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)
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
	struct recovery_run recovery;
	int64_t shown_ms; /* The time at which the progress of a copy was last shown. */
};

/*
 * Returns the arguments that resume the recovery, such as "recover --force --save DIR --yes". Options whose work is
 * finished are omitted. The caller frees the result.
 */
static char *command_words(const struct recover_run *run)
{
	const char *omitted[4] = { "yes" };
	size_t count = 1;

	if (run->recovery.saved)
		omitted[count++] = "save";
	if (run->recovery.has_snapshot)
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

static void show_copied(void *context, uint64_t total)
{
	struct recover_run *run = context;
	const struct recovery_server *best = run->recovery.observation.recovery.best;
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

static void print_commands(const struct recover_run *run)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	recover_screen_commands(&run->recovery.observation.recovery, &run->base.context->output_term, &out);
	fputs(buf_text(&out), run->base.context->output);
	fflush(run->base.context->output);
}

/* Reports whether anything was changed, and adds the command that resumes the recovery to err. */
static void notify_how_to_go_on(struct recover_run *run, struct err *err)
{
	_cleanup_free_ char *words = command_words(run);

	cmd_end_line(run->base.context, err);
	fputs(run->recovery.begun
	          ? "the recovery has started, but did not finish\nservers may still restart with peers.json "
	            "and continue the recovery without this command\n"
	          : "nothing was changed\n",
	      run->base.context->messages);
	printed_hint_command(err, cluster_target(run->base.cluster), "to resume", words);
}

static void clear_display(void *context)
{
	term_live_clear(&((struct recover_run *)context)->base.live);
}

static int execute(struct recover_run *run, struct err *err)
{
	struct change_run *base = &run->base;
	struct recovery_run *recovery = &run->recovery;
	struct change_display display = CHANGE_DISPLAY_INIT(base->context, base->change);
	int status;

	display.output.run = base;
	recovery->cluster = base->cluster;
	recovery->ops = &base->ops;
	recovery->user = change_user(&display, base->cluster, run->options->yes);
	recovery->options = options_of(run);
	recovery->started_ms = base->started_ms;
	recovery->timeout_ms = base->change->timeout_ms;
	recovery->directory = run->options->directory;
	recovery->snapshot_path = run->options->snapshot_path;
	recovery->show_copied = show_copied;
	recovery->clear = clear_display;
	recovery->context = run;
	run->shown_ms = clock_monotonic_ms();
	status = recovery_run_execute(recovery, err);
	change_output_release(&display.output);
	return status;
}

/* `status` is the result of the approval. */
static int carry_out(struct recover_run *run, int status, struct err *err)
{
	if (status == 0)
		status = execute(run, err);
	if (status == 0) {
		change_print_outcome(run->base.context, &run->recovery.outcome);
	} else if (!run->recovery.has_leader) {
		term_live_clear(&run->base.live);
		notify_how_to_go_on(run, err);
	}
	change_give_lease_back(&run->base);
	if (run->recovery.begun)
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
	struct recovery *recovery = &run->recovery.observation.recovery;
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
	return change_note_applications(&run->base, &run->recovery.observation.state, &restarted, AGENT_CRASHES,
	                                &recovery->notes, risks, err);
}

static void print_plan(const struct recover_run *run)
{
	const struct recovery *recovery = &run->recovery.observation.recovery;
	const struct cmd_context *context = run->base.context;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	recover_screen_servers(&run->recovery.observation, &context->output_term, &out);
	if (recovery->kind != RECOVERY_REFUSED)
		recover_screen_plan(&run->recovery.observation, run->options->directory, &context->output_term, &out);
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
	const struct recovery *recovery = &run->recovery.observation.recovery;
	const struct recovery_apply_options options = options_of(run);
	int status;

	change_notify_observing(&run->output);
	status = recovery_observe(&base->ops, &options, &run->recovery.observation, err);
	term_live_clear(&base->live);
	if (status < 0) {
		if (err->kind == ERR_INTERRUPTED)
			fputs("nothing was changed\n", base->context->messages);
		return -1;
	}
	connect_notify_found(base->context, &run->recovery.observation.state);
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

static int plan_acceptance(void *context, struct promises *ret, struct err *err)
{
	struct recover_run *run = context;
	const struct progress progress = plain_progress(run->base.context, run->base.cluster);

	return loss_plan_acceptance(run->base.cluster, &progress, &run->recovery.observation.state, ret, err);
}

static int show_loss(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	const struct recover_run *run = context;
	const struct data_loss *loss = &run->recovery.observation.state.lineage.loss;
	_cleanup_free_ char *text = loss->evidence ? data_loss_describe(loss) : NULL;

	(void)asks, (void)err;
	if (text)
		cmd_print(screen, "%s: %s", text, loss->evidence);
	else if (loss_needs_acceptance(&run->recovery.observation.state))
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
	if (!loss_needs_acceptance(&run->recovery.observation.state))
		return 0;
	if (run->base.may_run) {
		if (cluster_accept_data(run->base.cluster, err) < 0)
			return -1;
		cmd_print(context, "%s: the servers continue with their current data",
		          run->recovery.observation.state.lineage.loss.evidence ? "data loss accepted"
		                                                                : "restore ended");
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
		                   .recovery = RECOVERY_RUN_INIT };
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
	recovery_run_release(&run.recovery);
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
