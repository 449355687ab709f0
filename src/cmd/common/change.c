#include "cmd/common/change.h"

#include <stdlib.h>

#include "cmd/common/connect.h"
#include "cmd/common/confirm.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "cmd/common/resume.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/change.h"
#include "cmd/common/examine.h"
#include "cmd/screen/health.h"
#include "consul/history/collect.h"
#include "consul/definition/record_configmap.h"
#include "tasks/advice/advice.h"
#include "consul/observe/catalog/applications.h"
#include "consul/plan/preview.h"
#include "consul/plan/promotion.h"
#include "consul/run/agents_rejoin.h"
#include "consul/run/ops_kube.h"
#include "consul/run/partition_override.h"
#include "consul/run/stabilization.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

const char *const change_dry_run_choices[] = { "none", "client", NULL };

int change_read_older_than(const char *text, int64_t now_s, int64_t *ret_before_s, struct err *err)
{
	_cleanup_err_ struct err no_age = ERR_INIT;
	int64_t age_ms = 0;

	/* Add one second, so that objects created in the current second are included. */
	*ret_before_s = now_s + 1;
	if (!text)
		return 0;
	if (clock_parse_rfc3339(text, ret_before_s) == 0) {
		/* With a future cutoff, new objects would also be too old, and would be replaced endlessly. */
		if (*ret_before_s > now_s + 1)
			return err_set(err, ERR_USAGE, "--older-than \"%s\" is in the future", text);
		*ret_before_s = *ret_before_s > 0 ? *ret_before_s : 1;
		return 0;
	}
	if (clock_parse_timeout(text, &age_ms, &no_age) < 0)
		return err_set(err, ERR_USAGE, "--older-than \"%s\" is not a valid time or duration", text);
	*ret_before_s = now_s > age_ms / 1000 ? now_s - age_ms / 1000 : 1;
	return 0;
}

int change_begin(struct change_run *run, struct err *err)
{
	const struct cmd_context *context = run->context;

	run->cluster = run->change->cluster;
	if (!run->cluster && connect_open(context, &run->cluster, err) < 0)
		return -1;
	ops_kube(run->cluster, &run->ops);
	run->cluster->records_damage = !run->change->dry_run;
	run->title = xasprintf("%s in namespace %s", run->change->label, run->cluster->namespace_name);
	live_begin(&run->live, run->cluster, context->messages, &context->messages_term);
	return 0;
}

void change_end(struct change_run *run)
{
	if (!run->title)
		return;
	live_end(&run->live, run->cluster);
	run->cluster->deadline_ms = 0;
	strv_release(&run->copied);
	strv_release(&run->services);
	free(run->title);
}

void change_begin_clock(struct change_run *run)
{
	run->started_ms = clock_monotonic_ms();
	run->deadline_ms = run->cluster->deadline_ms = run->started_ms + run->change->timeout_ms;
}

bool change_has_timeout(const struct change_run *run)
{
	return run->context->global->timeout_ms > 0;
}

void change_renew_clock(struct change_run *run, int64_t more_ms)
{
	if (!change_has_timeout(run))
		run->deadline_ms = run->cluster->deadline_ms = clock_monotonic_ms() + run->change->timeout_ms + more_ms;
}

void change_give_lease_back(struct change_run *run)
{
	if (run->has_locked)
		cluster_unlock(run->cluster);
	run->has_locked = false;
}

/* ------------------------------------------------------------------------------------------ the approval */

struct approving {
	struct change_run *run;
	const struct change_planner *planner;
	bool is_lease_refused;
};

static int plan_for_approval(void *context, struct promises *ret, struct err *err)
{
	const struct change_planner *planner = ((const struct approving *)context)->planner;

	return planner->plan(planner->context, ret, err);
}

static int show_for_approval(void *context, bool asks, struct err *err)
{
	const struct approving *approving = context;
	const struct cmd_context screen = confirm_screen(approving->run->context, asks);
	const int status = approving->planner->show(approving->planner->context, &screen, asks, err);

	fflush(screen.output);
	return status;
}

static int lock_for_approval(void *context, bool *ret_is_new, struct err *err)
{
	struct approving *approving = context;
	struct change_run *run = approving->run;

	*ret_is_new = !run->cluster->lease;
	if (!run->is_confirmed)
		change_begin_clock(run);
	run->is_confirmed = true;
	run->has_locked |= *ret_is_new;
	if (connect_lock(run->context, run->cluster, run->change->label, &run->live, run->deadline_ms, err) == 0)
		return 0;
	approving->is_lease_refused = true;
	return -1;
}

static void unlock_for_approval(void *context)
{
	struct change_run *run = ((const struct approving *)context)->run;

	run->is_confirmed = false;
	change_give_lease_back(run);
}

int change_approve(struct change_run *run, const struct change_planner *planner, struct err *err)
{
	struct approving approving = { .run = run, .planner = planner };
	_cleanup_(approval_release) struct approval approval = {
		.user = confirm_user(run->context, run->change->yes),
		.context = &approving,
		.plan = plan_for_approval,
		.show = show_for_approval,
		.lock = lock_for_approval,
		.unlock = unlock_for_approval,
		.is_dry_run = run->change->dry_run,
		.is_final = planner->is_final,
		.has_changed = run->change->continues,
	};
	const int status = approval_obtain(&approval, err);

	if (err->kind == ERR_REFUSED && !approving.is_lease_refused)
		run->is_confirmed = false;
	run->may_run = approval.may_run;
	return status;
}

/* ----------------------------------------------------------------------------------------------- parts */

int change_save_history(const struct cmd_context *context, struct consul_cluster *cluster, struct err *err)
{
	_cleanup_err_ struct err unsaved = ERR_INIT;

	if (history_save(cluster, &unsaved, err) < 0)
		return -1;
	if (err_is_set(&unsaved))
		cmd_notify(
		    context,
		    "Warning: could not save the history, so incidents in the servers' current logs can be lost: %s",
		    unsaved.message);
	return 0;
}

int change_hint_health(const struct change_run *run, struct err *err)
{
	if (err->kind != ERR_TIMEOUT)
		return -1;
	return printed_hint(err, cluster_target(run->cluster), "to see what is wrong: kubectl consul health {set}");
}

int change_note_applications(const struct change_run *run, struct cluster_state *state, const struct strv *pods,
                             enum agent_fate fate, struct strv *notes, struct promises *risks, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_free_ enum agent_fate *fates = xcalloc(state->server_count + 1, sizeof(*fates));

	if (applications_read(cluster->client, &cluster->access, false, state,
	                      cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	for (size_t i = 0; i < state->server_count; i++)
		fates[i] = !pods || strv_contains(pods, state->servers[i].name) ? fate : AGENT_STAYS;
	applications_notes(state, fates, notes, notes);
	applications_risks(state, fates, risks);
	return 0;
}

/*
 * Reads the service registrations. Records which servers' registrations can be copied, and which services must be
 * registered again after the change, so that the run can verify both later.
 */
static int read_registrations(struct change_run *run, struct cluster_state *state, struct err *err)
{
	if (run->ops.read_registrations(run->ops.context, &run->change->goal, state, err) < 0)
		return -1;
	strv_release(&run->copied);
	strv_release(&run->services);
	applications_list(state, &run->change->goal, &run->services);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->registrations.can_copy)
			strv_add(&run->copied, server->name);
	return 0;
}

/* ------------------------------------------------------------------------------------------- showing */

/* This struct holds the last plan of change_run. */
struct goal_plan {
	struct change_run *run;
	struct preview preview;
	struct buf head; /* The cluster's state, which precedes the steps. */
};

static void goal_plan_release(struct goal_plan *plan)
{
	preview_release(&plan->preview);
	buf_release(&plan->head);
}

static void print_plan(const struct goal_plan *plan, const struct cmd_context *screen)
{
	const struct preview *preview = &plan->preview;
	const struct term *term = &screen->output_term;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_free_ char *fit = term_text(term, buf_text(&plan->head));

	if (preview_has_work(preview))
		buf_adds(&out, fit);
	else if (preview->last.kind == DECISION_DONE)
		change_screen_goal(&preview->state, &plan->run->change->goal, true, term, &out);
	change_screen_plan(&preview->steps, &preview->last, &preview->notes, term, &out);
	change_screen_notes(&preview->application_notes, term, &out);
	fputs(buf_text(&out), screen->output);
	if (preview_has_work(preview))
		owner_print(&preview->owner_notes, screen->output, term);
	fflush(screen->output);
}

/* Returns whether progress is shown in a block of lines that is redrawn in place. */
static bool is_live(const struct change_run *run)
{
	return run->live.term.is_tty && !run->live.term.dumb;
}

/* ---------------------------------------------------------------------------------------- telling */

void change_output_release(struct change_output *output)
{
	free(output->step);
	free(output->waiting);
}

/* Redraws the progress block. Does nothing if the output is not a terminal. */
static void redraw(struct change_output *output)
{
	struct change_run *run = output->run;
	struct change_now now = {
		.title = run->title,
		.step = output->step,
		.waiting = output->waiting,
		.passed_ms = clock_monotonic_ms() - run->started_ms,
		.allowed_ms = run->change->timeout_ms,
	};
	_cleanup_buf_ struct buf block = BUF_TEXT;

	if (!is_live(run))
		return;
	term_live_refresh(&run->live);
	change_screen_now(&now, &run->live.term, &block);
	live_show(&run->live, buf_text(&block), "");
}

void change_notify(void *context, const struct reconcile_event *numbered)
{
	struct change_output *output = context;
	struct change_run *run = output->run;
	struct reconcile_event shown = *numbered, *event = &shown;
	_cleanup_free_ char *line = NULL;
	bool live = is_live(run);

	if (run->change->omits_step_numbers)
		shown.number = 0;
	if (live)
		shown.planned = run->planned_steps;
	line = change_screen_event(event);
	switch (event->kind) {
	case RECONCILE_STEP:
		replace_string(&output->step, xstrdup(line));
		replace_string(&output->waiting, NULL);
		break;
	case RECONCILE_DONE:
		replace_string(&output->step, NULL);
		replace_string(&output->waiting, NULL);
		if (live)
			replace_string(&line, change_screen_done(event));
		break;
	case RECONCILE_WAITING:
		replace_string(&output->waiting, xstrdup(line));
		break;
	case RECONCILE_NOTE:
		break;
	}
	if (live ? event->kind == RECONCILE_DONE || event->kind == RECONCILE_NOTE : !event->again)
		live_log(&run->live, line);
	redraw(output);
}

void change_notify_observing(struct change_output *output)
{
	replace_string(&output->waiting, xstrdup("checking all servers"));
	redraw(output);
}

static struct reconcile_options options_of(struct change_output *output)
{
	return (struct reconcile_options){
		.goal = &output->run->change->goal,
		.deadline_ms = output->run->deadline_ms,
		.follows_step = output->run->change->follows_step,
		.copied = &output->run->copied,
		.notify = change_notify,
		.notify_context = output,
	};
}

/* ------------------------------------------------------------------------------------------- the end */

/* Prints the verdict. If `with_findings` is true and the verdict is not HEALTHY, also prints the findings. */
static void print_verdict(const struct cmd_context *context, const struct cluster_state *state, FILE *file,
                          const struct term *term, bool with_findings)
{
	struct health_screen_options options = { .program = context->program->name };
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	advice_assess(state, &assessment);
	health_screen_verdict(state, &assessment, term, &out);
	if (with_findings && assessment.verdict != VERDICT_HEALTHY)
		health_screen_findings(&assessment, &options, term, &out);
	fputs(buf_text(&out), file);
}

void change_print_outcome(const struct cmd_context *context, const struct cluster_state *state)
{
	print_verdict(context, state, context->output, &context->output_term, true);
}

static void notify_left(const struct change_run *run, const struct reconcile_result *result, const struct err *err)
{
	static const struct reconcile_result nothing = RECONCILE_RESULT_INIT;
	const struct cmd_context *context = run->context;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	cmd_end_line(context, err);
	change_screen_left(result ? result : &nothing, run->change->continues, &context->messages_term, &out);
	fputs(buf_text(&out), context->messages);
	if (result && result->seen && !examine_after_failure(context, run->cluster, err))
		print_verdict(context, &result->last, context->messages, &context->messages_term, false);
}

static int observe_first(struct change_run *run, struct cluster_state *ret_state, struct err *err)
{
	_cleanup_(change_output_release) struct change_output output = { .run = run };
	struct reconcile_options options = options_of(&output);

	change_notify_observing(&output);
	if (reconcile_preview(&run->ops, &options, ret_state, err) < 0)
		return -1;
	term_live_clear(&run->live);
	return 0;
}

/*
 * If scaling up failed after a server was added, adds a hint with the command that restores the original number of
 * servers.
 */
static void hint_to_scale_back(const struct change_run *run, const struct reconcile_result *result, struct err *err)
{
	int64_t size = cluster_state_size_with(&result->last, run->replicas);
	_cleanup_free_ char *words = NULL;

	if (run->replicas == 0 || !result->seen || result->last.set.replicas <= run->replicas ||
	    run->change->goal.kind != GOAL_SCALE || err->kind == ERR_CONFLICT)
		return;
	words = xasprintf("scale %lld%s", (long long)run->replicas, size < 3 || size % 2 == 0 ? " --force" : "");
	printed_hint_command(err, cluster_target(run->cluster), "to go back", words);
}

/* A missing permission is not a failure, because the plan has reported it. */
static bool lacks_minimum(const struct change_run *run, const struct cluster_state *state)
{
	const struct goal *goal = &run->change->goal;
	const struct autopilot_state *autopilot = &state->autopilot;

	if (goal->kind != GOAL_SCALE || !kube_client_lasting_failure(run->cluster->client))
		return false;
	if (!autopilot->known)
		return autopilot->err.kind != ERR_FORBIDDEN;
	return autopilot->has_min_quorum &&
	       autopilot->min_quorum != cluster_state_size_with(state, goal->replicas) / 2 + 1;
}

int change_reconcile(struct change_run *run, struct err *err)
{
	_cleanup_(change_output_release) struct change_output output = { .run = run };
	_cleanup_(reconcile_result_release) struct reconcile_result result = RECONCILE_RESULT_INIT;
	struct reconcile_options options;
	int status;

	change_renew_clock(run, 0);
	options = options_of(&output);
	options.watches = true;
	if (change_has_timeout(run)) {
		options.step_ms = run->change->timeout_ms;
	} else {
		options.idle_ms = run->change->timeout_ms;
		run->cluster->deadline_ms = 0; /* reconcile enforces the timeout, and restarts it on progress. */
	}
	status = reconcile(&run->ops, &options, &result, err);
	change_renew_clock(run, 0);
	if (status < 0) {
		notify_left(run, &result, err);
		hint_to_scale_back(run, &result, err);
	} else {
		term_live_clear(&run->live);
		run->lacks_minimum = lacks_minimum(run, &result.last);
	}
	return status;
}

/*
 * Warns about expected services that are missing from the catalog after the change. This is not an error, because an
 * application may have deregistered its own service.
 */
static int check_services(const struct change_run *run, struct cluster_state *state, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_strv_ struct strv present = STRV_INIT, missing = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (run->services.count == 0)
		return 0;
	if (applications_read(cluster->client, &cluster->access, true, state,
	                      cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	applications_list(state, NULL, &present);
	strv_add_except(&missing, &run->services, &present);
	list = list_names(&missing);
	if (missing.count > 0)
		cmd_notify(run->context,
		           "Warning: %s currently missing from the catalog: %s. The agent keeps trying to register "
		           "each missing service, but needs the ACL token that originally registered it.",
		           missing.count == 1 ? "this service is" : "these services are", list);
	return 0;
}

static int report(struct change_run *run, struct err *err)
{
	const struct cmd_context *context = run->context;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct progress progress = plain_progress(context, run->cluster);
	/* A brief change is a stage of `deploy`, which waits for the agents after its last stage. */
	const bool awaits_agents = run->change->goal.kind == GOAL_ROLLOUT && !run->change->brief;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	/* Clear the deadline, so that the result is reported even after the timeout has expired. */
	run->cluster->deadline_ms = 0;
	if (run->ops.observe(run->ops.context, &state, err) < 0 || check_services(run, &state, err) < 0)
		return err_wrap(err, "%s finished, but the final check failed", run->change->label);
	if (cluster_state_size(&state) == 1 && agents_rejoin(run->cluster, awaits_agents, &progress, err) < 0)
		return -1;
	change_screen_goal(&state, &run->change->goal, false, &context->output_term, &out);
	if (run->change->goal.kind == GOAL_SCALE)
		change_screen_claims(&state, &context->output_term, &out);
	fputs(buf_text(&out), context->output);
	if (!run->change->brief)
		change_print_outcome(context, &state);
	return 0;
}

/* ------------------------------------------------------------------------------------------ before it */

static int save_snapshot(struct change_run *run, struct err *err)
{
	if (save_from_leader(run->context, run->cluster, run->change->snapshot_path, run->deadline_ms, err) < 0)
		return -1;
	change_renew_clock(run, 0);
	run->saved = true;
	return 0;
}

/* ------------------------------------------------------------------------------------------ the lease */

/*
 * Adds a note that identifies the holder of the Lease, if another run is changing the cluster. The note is shown before
 * the prompt.
 */
static int note_other(const struct change_run *run, struct strv *notes, struct err *err)
{
	_cleanup_free_ char *who = NULL;

	if (cluster_lease_holder(run->cluster, &who, err) < 0)
		return -1;
	if (who)
		strv_addf(notes, "this cluster is currently being changed by %s", who);
	return 0;
}

/* ------------------------------------------------------------------------------------- going on later */

static int hint_to_go_on(const struct change_run *run, struct err *err)
{
	const struct change *change = run->change;
	const char *const omitted[] = { "older-than", run->saved ? "snapshot" : NULL, NULL };
	_cleanup_free_ char *time = clock_format_rfc3339(change->older_than_s);
	_cleanup_free_ char *pinned = change->older_than_s ? xasprintf("--older-than %s", time) : NULL;
	_cleanup_free_ char *words = resume_arguments_with(run->context, omitted, pinned);

	return printed_hint_command(err, cluster_target(run->cluster), "to resume",
	                            change->again ? change->again : words);
}

/* ------------------------------------------------------------------------------------------- the run */

/*
 * Runs the command's own checks, saves the snapshot, and overrides the StatefulSet's partition. Each of these steps is
 * skipped unless the change requests it.
 */
static int prepare(struct change_run *run, struct err *err)
{
	const struct change *change = run->change;
	const char *revision = change->goal.held_revision;

	if ((change->check && change->check(change->check_context, err) < 0) ||
	    (change->snapshot_path && save_snapshot(run, err) < 0))
		return -1;
	return revision ? partition_override(run->cluster, revision, err) : 0;
}

/*
 * Restores the update strategy that the run overrode, and makes the tool that manages the StatefulSet (such as Helm)
 * the field manager of `replicas` again; see owner_finish. This happens even after the timeout has expired. `status` is
 * the result of the run so far. If `status` is a failure, this function also returns a failure.
 */
static int finish(struct change_run *run, const struct preview *agreed, int status, struct strv *notes, struct err *err)
{
	const struct owner *owner = &agreed->state.owner;
	const struct goal *goal = &run->change->goal;
	_cleanup_err_ struct err second = ERR_INIT;

	if (goal->kind == GOAL_REAP || goal->old_claims ||
	    (owner->kind == OWNER_NONE && !unfinished_has(&agreed->state.unfinished, UNFINISHED_RESTART) &&
	     !goal->held_revision))
		return status;
	if (status < 0 && (goal->kind == GOAL_SCALE || err->kind == ERR_INTERRUPTED)) {
		if (goal->kind == GOAL_SCALE)
			strv_add_all(notes, &agreed->owner_notes);
		return status;
	}
	run->cluster->deadline_ms = 0;
	return owner_finish(run->cluster, goal, notes, status < 0 ? &second : err) < 0 ? -1 : status;
}

/* Executes the plan and reports the result. `status` is the result of the approval. */
static int carry_out(struct change_run *run, const struct preview *agreed, int status, struct err *err)
{
	const struct cmd_context *context = run->context;
	_cleanup_strv_ struct strv notes = STRV_INIT;

	if (status == 0 && run->change->goal.kind == GOAL_ROLLOUT)
		status = change_save_history(context, run->cluster, err);
	if (status == 0)
		status = prepare(run, err);
	if (status < 0)
		notify_left(run, NULL, err);
	else
		status = change_reconcile(run, err);
	status = finish(run, agreed, status, &notes, err);
	change_give_lease_back(run);
	status = status < 0 ? hint_to_go_on(run, err) : report(run, err);
	if (status < 0)
		owner_print(&notes, context->messages, &context->messages_term);
	else
		owner_print(&notes, context->output, &context->output_term);
	return status;
}

/*
 * Finishes a run in which the servers need no change. An earlier run may have overridden the StatefulSet's update
 * strategy, become the field manager of `replicas`, or shortened autopilot's stabilization time, and that must still
 * be undone.
 */
static int finish_only(struct change_run *run, const struct preview *preview, struct err *err)
{
	_cleanup_strv_ struct strv notes = STRV_INIT;
	_cleanup_err_ struct err unrestored = ERR_INIT;
	struct stabilization stabilization = { .ops = &run->ops,
		                               .may_be_short = promotion_is_shortened(&preview->state) };
	int status = finish(run, preview, 0, &notes, err);

	owner_print(&notes, run->context->output, &run->context->output_term);
	if (stabilization_restore(&stabilization, &preview->state, &unrestored) < 0)
		cmd_notify(run->context, "Warning: %s", unrestored.message);
	return status;
}

/*
 * Checks that the servers specified for a rollout belong to this StatefulSet. Other goals are not checked, because
 * `reap` also accepts names that exist only in Consul.
 */
static int check_names(const struct goal *goal, const struct cluster_state *state, struct err *err)
{
	for (size_t i = 0; goal->kind == GOAL_ROLLOUT && goal->servers && i < goal->servers->count; i++) {
		const struct server *server = cluster_state_server_by_name(state, goal->servers->items[i]);

		if (!server)
			return server_fail_unknown(state, goal->servers->items[i], err);
		if (goal->old_claims && !server->other && !cluster_state_wants_ordinal(state, server->ordinal))
			return err_set(err, ERR_USAGE,
			               "%s is outside the StatefulSet's desired replicas, so it cannot be replaced",
			               server->name);
		if (server->other)
			return err_set(err, ERR_USAGE,
			               "%s belongs to StatefulSet %s; select that StatefulSet with --name",
			               server->name, server->other->name);
	}
	return 0;
}

static int plan_goal(void *context, struct promises *ret, struct err *err)
{
	struct goal_plan *plan = context;
	struct change_run *run = plan->run;
	const struct goal *goal = &run->change->goal;
	struct preview *preview = &plan->preview;
	const bool is_first = !preview->state.set.name;

	goal_plan_release(plan);
	*plan = (struct goal_plan){ run, PREVIEW_INIT, BUF_TEXT };
	if (observe_first(run, &preview->state, err) < 0)
		return is_first ? change_hint_health(run, err) : -1;
	run->replicas = preview->state.set.replicas;
	assess(&preview->state, &preview->assessment);
	if (is_first && !run->change->cluster)
		connect_notify_found(run->context, &preview->state);
	if (check_names(goal, &preview->state, err) < 0)
		return -1;
	if (owner_notes(run->cluster, &preview->state, goal, &preview->owner_notes, err) < 0)
		return -1;
	change_screen_head(&preview->state, &preview->assessment, &run->context->output_term, &plan->head);
	preview_assume_changes(preview, goal, run->change->dry_run);
	if (read_registrations(run, &preview->state, err) < 0)
		return -1;
	preview_plan(preview, goal, ret);
	run->planned_steps = preview->last.kind == DECISION_DONE ? (int64_t)preview->steps.count : 0;
	if (preview->last.kind != DECISION_REFUSE)
		return 0;
	if (preview->steps.count > 0)
		print_plan(plan, run->context);
	return decision_refusal(&preview->last, err);
}

static int show_goal(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	struct goal_plan *plan = context;
	const bool names_holder = asks || plan->run->change->dry_run;

	if (names_holder && preview_has_work(&plan->preview) && note_other(plan->run, &plan->preview.notes, err) < 0)
		return -1;
	print_plan(plan, screen);
	return 0;
}

static int approve_and_run(struct change_run *run, struct err *err)
{
	_cleanup_(goal_plan_release) struct goal_plan plan = { run, PREVIEW_INIT, BUF_TEXT };
	const struct change_planner planner = { .context = &plan, .plan = plan_goal, .show = show_goal };
	int status;

	change_begin_clock(run);
	status = change_approve(run, &planner, err);
	if (run->may_run || (status < 0 && run->is_confirmed))
		return carry_out(run, &plan.preview, status, err);
	if (status == 0 && run->change->dry_run)
		fputs("dry run: nothing was changed\n", run->context->output);
	else if (status == 0)
		status = finish_only(run, &plan.preview, err);
	change_give_lease_back(run);
	return status;
}

/*
 * Updates the ConfigMap that records the cluster's definition (consul/definition/record_configmap.h) with the new
 * size. Errors are ignored, because a user who can scale might not have permission to write the ConfigMap. `uninstall`
 * and the next `deploy` also update it.
 */
static void record_size(const struct consul_cluster *cluster)
{
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (record_save(cluster->client, cluster->namespace_name, cluster->name,
	                cluster_deadline(cluster, REQUEST_VERDICT), NULL, &ignored) < 0)
		err_release(&ignored);
}

int change_run(const struct cmd_context *context, const struct change *change, struct err *err)
{
	_cleanup_(change_end) struct change_run run = CHANGE_RUN_INIT(context, change);

	if (change_begin(&run, err) < 0)
		return -1;
	run.cluster->adds_servers = change->goal.kind == GOAL_SCALE;
	if (approve_and_run(&run, err) < 0)
		return -1;
	if (change->goal.kind == GOAL_SCALE && !change->dry_run)
		record_size(run.cluster);
	if (!run.lacks_minimum)
		return 0;
	err_set(err, ERR_FAILED, "the servers were scaled, but autopilot's min_quorum was not updated");
	return err_hint(err, "run this command again");
}
