#include "cmd/common/change.h"

#include <stdlib.h>

#include "cmd/common/confirm.h"
#include "cmd/common/examine.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "cmd/common/resume.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/change.h"
#include "cmd/screen/health.h"
#include "consul/definition/record_configmap.h"
#include "consul/observe/catalog/applications.h"
#include "tasks/advice/advice.h"
#include "util/clock.h"
#include "util/mem.h"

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

static void begin_display(struct change_run *run)
{
	run->title = xasprintf("%s in namespace %s", run->change->label, run->cluster->namespace_name);
	live_begin(&run->live, run->cluster, run->context->messages, &run->context->messages_term);
}

int change_begin(struct change_run *run, struct err *err)
{
	run->cluster = run->change->cluster;
	if (!run->cluster && connect_open(run->context, &run->cluster, err) < 0)
		return -1;
	ops_kube(run->cluster, &run->ops);
	run->cluster->records_damage = !run->change->dry_run;
	begin_display(run);
	return 0;
}

void change_end(struct change_run *run)
{
	if (!run->title)
		return;
	live_end(&run->live, run->cluster);
	run->cluster->deadline_ms = 0;
	free(TAKE(run->title));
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

int change_hint_health(const struct change_run *run, struct err *err)
{
	return goal_hint_health(run->cluster, err);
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

/* Returns whether progress is shown in a block of lines that is redrawn in place. */
static bool is_live(const struct change_run *run)
{
	return run->live.term.is_tty && !run->live.term.dumb;
}

/* ---------------------------------------------------------------------------------------- telling */

void change_output_release(struct change_output *output)
{
	free(TAKE(output->step));
	free(TAKE(output->waiting));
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

/* ----------------------------------------------------------------------------------------- the display of a goal */

static void begin_goal(struct change_display *display, const struct goal_run *goal)
{
	if (!display->run.change) {
		display->stage =
		    (struct change){ .label = goal->label, .timeout_ms = goal->timeout_ms, .cluster = goal->cluster };
		display->run.change = &display->stage;
	}
	display->run.cluster = goal->cluster;
	display->output.run = &display->run;
	begin_display(&display->run);
}

static void end_goal(struct change_display *display)
{
	change_output_release(&display->output);
	change_end(&display->run);
	buf_release(&display->head);
	*display = (struct change_display)CHANGE_DISPLAY_INIT(display->run.context, NULL);
}

static void show_observed(struct change_display *display, const struct preview *preview)
{
	const struct cmd_context *context = display->run.context;

	change_output_release(&display->output);
	term_live_clear(&display->run.live);
	if (!display->run.change->cluster)
		connect_notify_found(context, &preview->state);
	buf_release(&display->head);
	display->head = (struct buf)BUF_TEXT;
	change_screen_head(&preview->state, &preview->assessment, &context->output_term, &display->head);
}

static void print_plan(const struct change_display *display, const struct goal_run *goal, bool asks)
{
	const struct cmd_context screen = confirm_screen(display->run.context, asks);
	const struct preview *preview = &goal->preview;
	const struct term *term = &screen.output_term;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_free_ char *head = term_text(term, buf_text(&display->head));

	if (preview_has_work(preview))
		buf_adds(&out, head);
	else if (preview->last.kind == DECISION_DONE)
		change_screen_goal(&preview->state, goal->goal, true, term, &out);
	change_screen_plan(&preview->steps, &preview->last, &preview->notes, term, &out);
	change_screen_notes(&preview->application_notes, term, &out);
	fputs(buf_text(&out), screen.output);
	if (preview_has_work(preview))
		owner_print(&preview->owner_notes, screen.output, term);
	fflush(screen.output);
}

static void print_stop(const struct cmd_context *context, const struct goal_run *goal, const struct goal_event *event)
{
	static const struct reconcile_result nothing = RECONCILE_RESULT_INIT;
	const struct reconcile_result *result = event->result ? event->result : &nothing;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	cmd_end_line(context, event->err);
	change_screen_left(result, goal->continues, &context->messages_term, &out);
	fputs(buf_text(&out), context->messages);
	if (result->seen && !examine_after_failure(context, goal->cluster, event->err))
		print_verdict(context, &result->last, context->messages, &context->messages_term, false);
}

static void print_result(const struct cmd_context *context, const struct goal_run *goal,
                         const struct cluster_state *state)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	change_screen_goal(state, goal->goal, false, &context->output_term, &out);
	if (goal->goal->kind == GOAL_SCALE)
		change_screen_claims(state, &context->output_term, &out);
	fputs(buf_text(&out), context->output);
	if (!goal->is_stage)
		change_print_outcome(context, state);
}

static void show_event(void *user, const struct goal_run *goal, const struct goal_event *event)
{
	struct change_display *display = user;
	const struct cmd_context *context = display->run.context;
	const struct cmd_context notes = cmd_divert_output(context, event->err != NULL);

	display->run.started_ms = goal->started_ms;
	display->run.planned_steps = goal->planned_steps;
	switch (event->kind) {
	case GOAL_RUN_BEGINS:
		begin_goal(display, goal);
		break;
	case GOAL_RUN_OBSERVES:
		change_notify_observing(&display->output);
		break;
	case GOAL_RUN_OBSERVED:
		show_observed(display, &goal->preview);
		break;
	case GOAL_RUN_PLANNED:
		print_plan(display, goal, event->asks);
		break;
	case GOAL_RUN_PROCEEDS:
		change_notify(&display->output, event->step);
		break;
	case GOAL_RUN_STOPPED:
		print_stop(context, goal, event);
		break;
	case GOAL_RUN_EXECUTED:
		term_live_clear(&display->output.run->live);
		break;
	case GOAL_RUN_VERIFIED:
		print_result(context, goal, event->state);
		break;
	case GOAL_RUN_HAS_NOTES:
		owner_print(event->notes, notes.output, &notes.output_term);
		break;
	case GOAL_RUN_ENDS:
		end_goal(display);
		break;
	}
}

static int lock_for_goal(void *user, struct consul_cluster *cluster, const char *label, int64_t deadline_ms,
                         struct err *err)
{
	struct change_display *display = user;
	struct change_run *shown = display->output.run;

	return connect_lock(display->run.context, cluster, label, shown ? &shown->live : NULL, deadline_ms, err);
}

struct goal_user change_user(struct change_display *display, struct consul_cluster *cluster, bool yes)
{
	return (struct goal_user){ .approval = confirm_user(display->run.context, yes),
		                   .progress = plain_progress(display->run.context, cluster),
		                   .context = display,
		                   .lock = lock_for_goal,
		                   .show = show_event };
}

/* --------------------------------------------------------------------------------------------- the run of a goal */

static struct goal_run goal_run_for(struct change_display *display, struct consul_cluster *cluster)
{
	const struct change *change = display->run.change;

	return (struct goal_run){
		.cluster = cluster,
		.goal = &change->goal,
		.user = change_user(display, cluster, change->yes),
		.label = change->label,
		.timeout_ms = change->timeout_ms,
		.is_dry_run = change->dry_run,
		.continues = change->continues,
		.follows_step = change->follows_step,
	};
}

struct preparation {
	const struct change *change;
	bool has_saved;
};

/* Runs the command's own checks, and saves the file of --snapshot. */
static int prepare(const struct goal_run *goal, struct err *err)
{
	struct preparation *preparation = goal->prepare_context;
	const struct change *change = preparation->change;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *leader = NULL;

	if (change->check && change->check(change->check_context, err) < 0)
		return -1;
	if (!change->snapshot_path)
		return 0;
	if (save_find_leader(goal->cluster, &state, &leader, err) < 0)
		return -1;
	if (save_to_file(goal->cluster, leader, change->snapshot_path, goal->deadline_ms, &goal->user.progress, err) <
	    0)
		return -1;
	preparation->has_saved = true;
	return 0;
}

static int hint_to_go_on(const struct cmd_context *context, const struct consul_cluster *cluster,
                         const struct preparation *preparation, struct err *err)
{
	const struct change *change = preparation->change;
	const char *const omitted[] = { "older-than", preparation->has_saved ? "snapshot" : NULL, NULL };
	_cleanup_free_ char *time = clock_format_rfc3339(change->older_than_s);
	_cleanup_free_ char *pinned = change->older_than_s ? xasprintf("--older-than %s", time) : NULL;
	_cleanup_free_ char *words = resume_arguments_with(context, omitted, pinned);

	return printed_hint_command(err, cluster_target(cluster), "to resume", words);
}

int change_run(const struct cmd_context *context, const struct change *change, struct err *err)
{
	struct change_display display = CHANGE_DISPLAY_INIT(context, change);
	struct preparation preparation = { .change = change };
	struct consul_cluster *cluster = change->cluster;
	struct goal_run goal;
	int status;

	if (!cluster && connect_open(context, &cluster, err) < 0)
		return -1;
	goal = goal_run_for(&display, cluster);
	goal.prepare = prepare;
	goal.prepare_context = &preparation;
	status = goal_run(&goal, err);
	if (goal.has_scaled)
		record_save_if_possible(cluster);
	return goal.can_resume ? hint_to_go_on(context, cluster, &preparation, err) : status;
}
