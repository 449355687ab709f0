/*
 * Implements `kubectl consul snapshot restore`. The command shows what the snapshot would replace, asks for
 * confirmation, and runs the steps of tasks/backup/restore/run.h.
 */
#include "restore.h"

#include <unistd.h>

#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/health.h"
#include "tasks/backup/schedule/status.h"
#include "util/format.h"

static const struct option restore_option_table[] = {
	OPTION(struct restore_options, keys, OPTION_LIST, "key", .value_name = "KEY",
	       .help = "Restore only this KV key, if it is missing or differs from the snapshot. Other data is not "
	               "changed. Can be repeated."),
	OPTION(struct restore_options, key_prefixes, OPTION_LIST, "key-prefix", .value_name = "PREFIX",
	       .help = "Restore only the KV keys that have this prefix and are missing or differ from the snapshot. "
	               "Use / for all keys. Other data is not changed. Can be repeated."),
	OPTION(struct restore_options, restores_acls, OPTION_FLAG, "restore-acls", .shown_default = OPTION_VARIES,
	       .help =
	           "Also bring back the snapshot's ACLs, except for recorded revocations. By default, the ACLs stay "
	           "as they are, unless the cluster has lost them. For a snapshot of other servers, you must pass "
	           "--restore-acls or --restore-acls=false."),
	CMD_OPTION_FILE(struct restore_options, undo.file, "snapshot",
	                "Save the current data to this new file first, instead of beside the scheduled snapshots."),
	SAVE_OPTION_NO_UNDO(struct restore_options, undo.is_waived, "the restore replaces it"),
	CHANGE_OPTION_YES(struct restore_options, yes),
	OPTION(struct restore_options, dry_run, OPTION_CHOICE, "dry-run", .choices = change_dry_run_choices,
	       .default_text = "none", .bare_text = "client",
	       .wrong_choice = "Invalid dry-run value ($). Must be \"none\" or \"client\".",
	       .help = "Must be \"none\" or \"client\". With client (or no value), only show what would be replaced."),
	{ 0 },
};

/* Connects the restore to the approval's callbacks. */
struct restore_command {
	const struct cmd_context *context;
	struct restore_run *run;
};

static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	struct restore_run *run = ((struct restore_command *)context)->run;
	_cleanup_strv_ struct strv losses = STRV_INIT;

	(void)asks;
	if (run->plan.only_finishes) {
		cmd_print(
		    screen,
		    "Consul has already confirmed the restore of %s, so only its remaining steps will run. No data "
		    "is replaced.",
		    run->file.shown);
		return 0;
	}
	if (restore_run_describe(run, &losses, err) < 0)
		return -1;
	restore_print_plan(screen, run, &losses);
	return 0;
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	const struct restore_command *command = context;
	struct restore_run *run = command->run;
	_cleanup_err_ struct err unshown = ERR_INIT;

	run->deadline_ms = run->cluster->deadline_ms;
	if (restore_run_plan(run, ret, err) == 0)
		return 0;
	/* The user needs the plan to choose an option. */
	if (err->cause == ERR_CAUSE_OPTION && show_plan(context, command->context, false, &unshown) < 0)
		err_release(&unshown);
	return -1;
}

/* If *ret_may_run is set, returns with the Lease held. */
static int approve(const struct cmd_context *context, struct restore_run *run, bool *ret_may_run, struct err *err)
{
	const struct restore_options *options = context->options;
	const struct change change = { .label = "snapshot restore",
		                       .yes = options->yes,
		                       .dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		                       .timeout_ms = global_timeout_ms(context->global, RESTORE_TIMEOUT_MS) };
	struct restore_command command = { context, run };
	const struct change_planner planner = { .context = &command, .plan = make_plan, .show = show_plan };
	_cleanup_(change_end) struct change_run base = CHANGE_RUN_INIT(context, &change);

	if (change_begin(&base, err) < 0)
		return -1;
	change_begin_clock(&base);
	if (change_approve(&base, &planner, err) < 0)
		return -1;
	*ret_may_run = base.may_run;
	return 0;
}

/* Adds the current command as a hint. A run that saves its copy to a file needs a new file. */
static int hint_again(const struct cmd_context *context, const struct restore_run *run, const char *label,
                      struct err *err)
{
	const struct undo_options *undo = &run->request.undo;
	_cleanup_free_ char *path = xasprintf("%s.retry", undo->file ? undo->file : "before.snap");
	_cleanup_free_ char *quoted = shell_quote(path), *option = NULL;

	if (!undo->is_waived && !run->target.storage.exists)
		option = xasprintf("--snapshot %s", quoted);
	return source_hint(context, run->cluster, label, run->file.label, option, err);
}

/* Only a recorded confirmation keeps the same command from replacing the data again. */
static int hint_finish(const struct cmd_context *context, const struct restore_run *run, struct err *err)
{
	if (run->is_unrecorded)
		return printed_hint_command(err, cluster_target(run->cluster), "to see what is left to do", "health");
	if (run->cluster->journal.run.restore.is_uploaded)
		return source_hint(context, run->cluster, "to finish the restore", run->file.label, "", err);
	return hint_again(context, run, "to repeat the restore", err);
}

static void hint_acls(const struct cmd_context *context, const struct restore_run *run, const char *label,
                      const char *option, struct err *err)
{
	_cleanup_free_ char *words = resume_arguments_with(context, NULL, option);

	printed_hint_command(err, cluster_target(run->cluster), label, words);
}

/* Adds the commands that continue after a refusal or a failure before the upload. */
static int hint_options(const struct cmd_context *context, const struct restore_run *run, struct err *err)
{
	if (run->plan.refusal)
		return source_hint(context, run->cluster, "to restore the snapshot anyway", run->file.label, NULL, err);
	if (run->request.undo.file && access(run->request.undo.file, F_OK) == 0)
		return hint_again(context, run, "to try again", err);
	if (run->plan.acls.way != ACLS_UNDECIDED)
		return save_hint_undo(context, run->cluster, err);
	hint_acls(context, run, "to rebuild that cluster here, with its tokens", "--restore-acls", err);
	hint_acls(context, run, "to copy only its data, as for staging", "--restore-acls=false", err);
	return -1;
}

/* If the cluster has not become healthy, the findings explain why. */
static int show_health(const struct cmd_context *context, const struct restore_run *run, int *ret_exit_code,
                       struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	enum verdict verdict;

	if (restore_run_await_health(run, &state, &verdict, err) < 0)
		return -1;
	change_print_outcome(context, &state);
	*ret_exit_code = health_exit_code(verdict);
	return 0;
}

/* Prints what follows restore_run_execute, whose result is `status`. */
static int report(const struct cmd_context *context, const struct restore_run *run, int status, int *ret_exit_code,
                  struct err *err)
{
	if (status < 0 && run->is_sent)
		hint_finish(context, run, err);
	else if (status < 0)
		hint_options(context, run, err);
	if (status == 0)
		status = show_health(context, run, ret_exit_code, err);
	if (status == 0)
		schedule_warn_if_off(run->cluster, run->progress);
	if (run->cluster->journal.run.restore.is_finished)
		restore_print_steps(context, run);
	if (run->is_sent)
		restore_print_undo(context, run);
	return status;
}

static int restore_all(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct restore_options *options = context->options;
	_cleanup_(restore_run_release) struct restore_run run;
	struct progress progress;
	bool may_run = false;
	int status;

	restore_run_init(&run);
	if (source_read(context, true, &run.file, err) < 0)
		return err_wrap(err, "nothing was restored");
	if (connect_open(context, &run.cluster, err) < 0)
		return -1;
	progress = plain_progress(context, run.cluster);
	run.progress = &progress;
	run.interrupt_fd = context->interrupt_fd;
	run.target.acls.request = options->restores_acls;
	run.request.undo = options->undo;
	run.request.stored_name = run.file.stored_name;
	run.request.is_latest = source_is_latest(context, &run.file);
	run.request.operand = source_operand(context, &run.file);

	if (approve(context, &run, &may_run, err) < 0) {
		cluster_unlock(run.cluster);
		return hint_options(context, &run, err);
	}
	if (!may_run) {
		fputs("dry run: nothing was changed\n", context->output);
		return 0;
	}
	status = restore_run_execute(&run, err);
	cluster_unlock(run.cluster);
	return report(context, &run, status, ret_exit_code, err);
}

static int run_restore(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct restore_options *options = context->options;

	if (save_check_undo(&options->undo, err) < 0)
		return -1;
	if (options->keys.count == 0 && options->key_prefixes.count == 0)
		return restore_all(context, ret_exit_code, err);
	if (options->restores_acls == TRISTATE_YES)
		return err_set(err, ERR_USAGE, "--restore-acls cannot be combined with --key or --key-prefix");
	return restore_keys(context, err);
}

const struct command cmd_snapshot_restore = {
	.name = "snapshot restore",
	.summary = "Restore all data or selected keys from a snapshot",
	.operands = SOURCE_OPERANDS,
	.operands_min = 1,
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.operand_choices = WORDS(SOURCE_LATEST),
	.is_disruptive = true,
	.options = restore_option_table,
	.options_size = sizeof(struct restore_options),
	.changes = cmd_always,
	.run = run_restore,
};
