/*
 * Implements `kubectl consul snapshot restore`. The command shows what the snapshot would replace, asks for
 * confirmation, and runs the steps of consul/backup/restore_run.h.
 */
#include "restore.h"

#include "cmd/common/choose_server.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/schedule.h"
#include "cmd/screen/health.h"
#include "consul/health/assess.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/format.h"

/*
 * After a restore, the command waits at most this long for the cluster to become healthy. The wait is needed because
 * the readiness probes must pass and the servers must register again.
 */
#define HEALTHY_MS  ((int64_t)60 * 1000)
#define INTERVAL_MS ((int64_t)1000)

static const struct option restore_option_table[] = {
	OPTION(struct restore_options, keys, OPTION_LIST, "key", .value_name = "KEY",
	       .help = "Restore only this KV key, if it is missing or differs from the snapshot. Other data is not "
	               "changed. Can be repeated."),
	OPTION(struct restore_options, key_prefixes, OPTION_LIST, "key-prefix", .value_name = "PREFIX",
	       .help = "Restore only the KV keys that have this prefix and are missing or differ from the snapshot. "
	               "Use / for all keys. Other data is not changed. Can be repeated."),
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

static int find_server(const void *context, unsigned wants, struct cluster_state *ret_state,
                       const struct server **ret_server, struct err *err)
{
	return choose_server_observing(context, wants, ret_state, ret_server, err);
}

static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	struct restore_run *run = context;
	_cleanup_strv_ struct strv losses = STRV_INIT;

	(void)asks;
	if (restore_run_list_losses(run, &losses, err) < 0)
		return -1;
	restore_print_plan(screen, run, &losses);
	return 0;
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct restore_run *run = context;
	_cleanup_err_ struct err unshown = ERR_INIT;

	run->deadline_ms = run->cluster->deadline_ms;
	if (restore_run_plan(run, err) == 0) {
		restore_plan_promises(&run->plan, &run->state, &run->target, ret);
		return 0;
	}
	/* The user needs the plan to choose between --snapshot and --no-undo. */
	if (err->cause == ERR_CAUSE_OPTION && show_plan(context, run->context, false, &unshown) < 0)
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
	const struct change_planner planner = { .context = run, .plan = make_plan, .show = show_plan };
	_cleanup_(change_end) struct change_run base = CHANGE_RUN_INIT(context, &change);

	if (change_begin(&base, err) < 0)
		return -1;
	change_begin_clock(&base);
	if (change_approve(&base, &planner, err) < 0)
		return -1;
	*ret_may_run = base.may_run;
	return 0;
}

static int save_present(const struct cmd_context *context, struct restore_run *run, struct err *err)
{
	const struct progress progress = plain_progress(context, run->cluster);
	struct undo_request request;

	if (restore_run_revive_token(run, &progress, err) < 0)
		return -1;
	if (run->plan.undo == UNDO_NEEDLESS || run->plan.undo == UNDO_WAIVED)
		return 0;
	request = (struct undo_request){ .state = &run->state,
		                         .leader = snapshot_source_for(&run->state, run->leader),
		                         .first_copy = run->plan.first_copy,
		                         .source = run->file.stored_name,
		                         .deadline_ms = run->deadline_ms };
	if (save_undo_copy(context, run->cluster, run->request.undo.file, &request, &run->copy, err) < 0)
		return err_wrap(err, "nothing was restored");
	return 0;
}

/*
 * A restore of the same snapshot can be repeated. By then, the cluster has data that applications may have changed, so
 * a run without storage for that copy needs a new file.
 */
static void hint_finish(const struct cmd_context *context, const struct restore_run *run, struct err *err)
{
	const struct undo_options *undo = &run->request.undo;
	_cleanup_free_ char *path = xasprintf("%s.retry", undo->file ? undo->file : "before.snap");
	_cleanup_free_ char *quoted = shell_quote(path), *option = NULL;

	if (!undo->is_waived && !run->target.storage.exists)
		option = xasprintf("--snapshot %s", quoted);
	source_hint(context, run->cluster, "to finish the restore", run->file.label, option, err);
}

/*
 * Waits up to HEALTHY_MS for the cluster to become healthy, and prints the result. If the cluster is still unhealthy,
 * the findings explain why.
 */
static int show_health(const struct cmd_context *context, const struct restore_run *run, int *ret_exit_code,
                       struct err *err)
{
	struct poller poller = poller_on(run->cluster, INTERVAL_MS, clock_sooner(run->deadline_ms, HEALTHY_MS));

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
		bool is_last = poller_is_last(&poller);

		if (cluster_observe(run->cluster, OBSERVE_ANY_WORKLOAD | OBSERVE_LOGS, CLUSTER_OBSERVE_MS, &state,
		                    err) < 0)
			return -1;
		assess(&state, &assessment);
		if (is_last || assessment.verdict == VERDICT_HEALTHY) {
			change_print_outcome(context, &state);
			*ret_exit_code = health_exit_code(assessment.verdict);
			return 0;
		}
	}
	return -1;
}

static int restore(const struct cmd_context *context, struct restore_run *run, int *ret_exit_code, struct err *err)
{
	const struct progress progress = plain_progress(context, run->cluster);
	const bool is_restored = restore_run_send(run, &progress, err) == 0;
	int status = -1;

	if (is_restored) {
		fprintf(context->output, "snapshot restored: %s\n",
		        run->file.label ? run->file.label : run->file.shown);
		fflush(context->output);
		status = restore_run_repair(run, &progress, err);
	}
	if (status < 0 && run->is_sent && run->leader->view.self.acls_enabled != 0)
		cmd_notify(context, "Warning: until the restore is finished, ACL tokens that were revoked after the "
		                    "snapshot may work again.");
	if (status < 0 && run->is_sent)
		hint_finish(context, run, err);
	cluster_unlock(run->cluster);
	if (status == 0)
		status = show_health(context, run, ret_exit_code, err);
	if (status == 0)
		schedule_warn_if_off(context, run->cluster);
	if (is_restored)
		restore_print_steps(context, run);
	if (run->is_sent)
		restore_print_undo(context, run);
	return status;
}

static int plan_and_restore(const struct cmd_context *context, struct restore_run *run, int *ret_exit_code,
                            struct err *err)
{
	bool may_run = false;

	if (approve(context, run, &may_run, err) < 0 || (may_run && save_present(context, run, err) < 0)) {
		cluster_unlock(run->cluster);
		return save_hint_undo(context, run->cluster, err);
	}
	if (may_run)
		return restore(context, run, ret_exit_code, err);
	fputs("dry run: nothing was changed\n", context->output);
	return 0;
}

static int restore_all(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct restore_options *options = context->options;
	_cleanup_(restore_run_release) struct restore_run run;

	restore_run_init(&run);
	run.observe = find_server;
	run.context = context;
	run.request.undo = options->undo;
	if (source_read(context, true, &run.file, err) < 0)
		return err_wrap(err, "nothing was restored");
	run.request.is_latest = source_is_latest(context, &run.file);
	if (connect_open(context, &run.cluster, err) < 0)
		return -1;
	if (plan_and_restore(context, &run, ret_exit_code, err) == 0)
		return 0;
	if (run.plan.refusal)
		source_hint(context, run.cluster, "to restore the snapshot anyway", run.file.label, NULL, err);
	return -1;
}

static int run_restore(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct restore_options *options = context->options;

	if (save_check_undo(&options->undo, err) < 0)
		return -1;
	if (options->keys.count > 0 || options->key_prefixes.count > 0)
		return restore_keys(context, err);
	return restore_all(context, ret_exit_code, err);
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
