/* See include/cmd/common/change.h. */
#include "cmd/common/change.h"

#include <stdlib.h>

#include "cmd/common/choose_server.h"
#include "cmd/common/confirm.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/change.h"
#include "cmd/screen/health.h"
#include "consul/deploy/record_configmap.h"
#include "consul/health/assess.h"
#include "consul/health/diagnosis.h"
#include "consul/run/ops_kube.h"
#include "consul/run/partition_override.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

const char *const change_dry_run_choices[] = { "none", "client", NULL };

int change_read_older_than(const char *text, int64_t now_s, int64_t *ret_before_s, struct err *err)
{
	_cleanup_err_ struct err no_age = ERR_INIT;
	int64_t age_ms = 0;

	/* One second more: objects of this very second count as well. */
	*ret_before_s = now_s + 1;
	if (!text)
		return 0;
	if (clock_parse_rfc3339(text, ret_before_s) == 0) {
		/* New objects would be too old, too, and be replaced again and again. */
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

/* The observed cluster, and the plan for it. */
struct outlook {
	struct snapshot snapshot;     /* the current state; after make_plan: the state after the plan */
	struct assessment assessment; /* of the current state: valid until make_plan */
	struct strv notes;
	struct strv owner_notes;
	struct steps steps;
	struct plan last;
};

#define OUTLOOK_INIT                                                                                                   \
	{                                                                                                              \
		.snapshot = SNAPSHOT_INIT, .assessment = ASSESSMENT_INIT, .steps = STEPS_INIT, .last = PLAN_INIT       \
	}

static void outlook_release(struct outlook *outlook)
{
	plan_release(&outlook->last);
	steps_release(&outlook->steps);
	strv_release(&outlook->notes);
	strv_release(&outlook->owner_notes);
	assessment_release(&outlook->assessment);
	snapshot_release(&outlook->snapshot);
	*outlook = (struct outlook)OUTLOOK_INIT;
}

int change_begin(struct change_run *run, struct err *err)
{
	const struct cmd_context *context = run->context;

	run->handle = run->change->handle;
	if (!run->handle && connect_open(context, &run->handle, err) < 0)
		return -1;
	world_kube(run->handle, &run->world);
	run->title = xasprintf("%s in namespace %s", run->change->label, run->handle->namespace_name);
	live_begin(&run->live, run->handle, context->messages, &context->messages_term);
	return 0;
}

void change_end(struct change_run *run)
{
	if (!run->title)
		return;
	live_end(&run->live, run->handle);
	run->handle->deadline_ms = 0;
	free(run->title);
}

void change_begin_clock(struct change_run *run)
{
	run->started_ms = clock_monotonic_ms();
	run->deadline_ms = run->handle->deadline_ms = run->started_ms + run->change->timeout_ms;
}

bool change_has_timeout(const struct change_run *run)
{
	return run->context->global->timeout_ms > 0;
}

void change_renew_clock(struct change_run *run, int64_t more_ms)
{
	if (!change_has_timeout(run))
		run->deadline_ms = run->handle->deadline_ms = clock_monotonic_ms() + run->change->timeout_ms + more_ms;
}

int change_take_lease(struct change_run *run, struct err *err)
{
	run->has_locked = !run->handle->lease;
	return connect_lock(run->context, run->handle, run->change->label, &run->live, run->deadline_ms, err);
}

void change_give_lease_back(struct change_run *run)
{
	if (run->has_locked)
		handle_unlock(run->handle);
}

int change_hint_health(const struct change_run *run, struct err *err)
{
	if (err->kind != ERR_TIMEOUT)
		return -1;
	return where_hint(err, handle_where(run->handle), "to see what is wrong: kubectl consul health {set}");
}

static bool has_work(const struct outlook *outlook)
{
	return outlook->steps.count > 0 || outlook->steps.waits_for || outlook->last.kind == PLAN_WAIT;
}

static void make_plan(const struct change_run *run, struct outlook *outlook)
{
	/* The partition is not lifted yet; a dry run of deploy has not applied the new template. */
	if (run->change->goal.held_revision)
		replace_string(&outlook->snapshot.set.update_strategy, xstrdup("OnDelete"));
	else if (run->change->dry_run && run->change->goal.kind == GOAL_ROLLOUT && !run->change->goal.created_before &&
	         !run->change->goal.old_claims)
		plan_predict_template(&outlook->snapshot);
	plan_notes(&outlook->snapshot, &run->change->goal, &outlook->notes);
	plan_forward(&outlook->snapshot, &run->change->goal, &outlook->steps, &outlook->last);
}

/* ------------------------------------------------------------------------------------------- showing */

static void print(const struct change_run *run, FILE *file, const struct term *term, const struct outlook *outlook,
                  const char *head)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_free_ char *fit = term_text(term, head);

	if (has_work(outlook))
		buf_adds(&out, fit);
	else if (outlook->last.kind == PLAN_DONE)
		change_screen_goal(&outlook->snapshot, &run->change->goal, true, term, &out);
	change_screen_plan(&outlook->steps, &outlook->last, &outlook->notes, term, &out);
	fputs(buf_text(&out), file);
	if (has_work(outlook))
		owned_print(&outlook->owner_notes, file, term);
	fflush(file);
}

/* The user must see the plan before the question, even if standard output is redirected. */
static void print_plan(const struct change_run *run, const struct outlook *outlook, const char *head)
{
	const struct cmd_context *context = run->context;
	bool asks = !run->change->yes && !run->change->dry_run && has_work(outlook) && confirm_is_possible(context);

	if (asks && !context->output_term.is_tty)
		print(run, context->messages, &context->messages_term, outlook, head);
	else
		print(run, context->output, &context->output_term, outlook, head);
}

/* Whether there is a block that is redrawn. */
static bool is_live(const struct change_run *run)
{
	return run->live.term.is_tty && !run->live.term.dumb;
}

/* ---------------------------------------------------------------------------------------- telling */

void change_telling_release(struct change_telling *telling)
{
	free(telling->step);
	free(telling->waiting);
}

/* Draws the block on a terminal; does nothing elsewhere. */
static void redraw(struct change_telling *telling)
{
	struct change_run *run = telling->run;
	struct change_now now = {
		.title = run->title,
		.step = telling->step,
		.waiting = telling->waiting,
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

void change_tell(void *context, const struct act_event *event)
{
	struct change_telling *telling = context;
	struct change_run *run = telling->run;
	_cleanup_free_ char *line = change_screen_event(event);
	bool live = is_live(run);

	switch (event->kind) {
	case ACT_STEP:
		replace_string(&telling->step, xstrdup(line));
		replace_string(&telling->waiting, NULL);
		break;
	case ACT_DONE:
		replace_string(&telling->step, NULL);
		replace_string(&telling->waiting, NULL);
		if (live)
			replace_string(&line, change_screen_done(event));
		break;
	case ACT_WAITING:
		replace_string(&telling->waiting, xstrdup(line));
		break;
	case ACT_NOTE:
		break;
	}
	if (live ? event->kind == ACT_DONE || event->kind == ACT_NOTE : !event->again)
		live_log(&run->live, line);
	redraw(telling);
}

void change_tell_looking(struct change_telling *telling)
{
	replace_string(&telling->waiting, xstrdup("checking all servers"));
	redraw(telling);
}

static struct act_options options_of(struct change_telling *telling)
{
	return (struct act_options){
		.goal = &telling->run->change->goal,
		.deadline_ms = telling->run->deadline_ms,
		.tell = change_tell,
		.tell_context = telling,
	};
}

/* ------------------------------------------------------------------------------------------- the end */

/* The verdict, and with_findings what it comes from where it is not HEALTHY. */
static void print_verdict(const struct cmd_context *context, const struct snapshot *snapshot, FILE *file,
                          const struct term *term, bool with_findings)
{
	struct health_screen_options options = { .program = context->program->name };
	struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	assess(snapshot, &assessment);
	health_screen_verdict(snapshot, &assessment, term, &out);
	if (with_findings && assessment.verdict != VERDICT_HEALTHY)
		health_screen_findings(&assessment, &options, term, &out);
	fputs(buf_text(&out), file);
	assessment_release(&assessment);
}

void change_print_outcome(const struct cmd_context *context, const struct snapshot *snapshot)
{
	print_verdict(context, snapshot, context->output, &context->output_term, true);
}

static void tell_left(const struct change_run *run, const struct act_result *result, const struct err *err)
{
	static const struct act_result nothing = ACT_RESULT_INIT;
	const struct cmd_context *context = run->context;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	cmd_end_line(context, err);
	change_screen_left(result ? result : &nothing, run->change->continues, &context->messages_term, &out);
	fputs(buf_text(&out), context->messages);
	if (result && result->seen)
		print_verdict(context, &result->last, context->messages, &context->messages_term, false);
}

static int look_first(struct change_run *run, struct snapshot *ret_snapshot, struct err *err)
{
	struct change_telling telling = { .run = run };
	struct act_options options = options_of(&telling);
	int status;

	change_tell_looking(&telling);
	status = act_look(&run->world, &options, ret_snapshot, err);
	if (status == 0)
		term_live_clear(&run->live);
	change_telling_release(&telling);
	return status;
}

/* A server was added that does not start: the way back to the servers that the run began with. */
static void hint_to_scale_back(const struct change_run *run, const struct act_result *result, struct err *err)
{
	int64_t size = snapshot_size_with(&result->last, run->replicas);
	_cleanup_free_ char *words = NULL;

	if (run->replicas == 0 || !result->seen || result->last.set.replicas <= run->replicas ||
	    run->change->goal.kind != GOAL_SCALE || err->kind == ERR_CONFLICT)
		return;
	words = xasprintf("scale %lld%s", (long long)run->replicas, size < 3 || size % 2 == 0 ? " --force" : "");
	where_hint_command(err, handle_where(run->handle), "to go back", words);
}

int change_act(struct change_run *run, struct err *err)
{
	struct change_telling telling = { .run = run };
	struct act_result result = ACT_RESULT_INIT;
	struct act_options options;
	int status;

	change_renew_clock(run, 0);
	options = options_of(&telling);
	options.watches = true;
	if (change_has_timeout(run)) {
		options.step_ms = run->change->timeout_ms;
	} else {
		options.idle_ms = run->change->timeout_ms;
		run->handle->deadline_ms = 0; /* act has its own, which moves */
	}
	status = act(&run->world, &options, &result, err);
	change_renew_clock(run, 0);
	if (status < 0) {
		tell_left(run, &result, err);
		hint_to_scale_back(run, &result, err);
	} else {
		term_live_clear(&run->live);
	}
	act_result_release(&result);
	change_telling_release(&telling);
	return status;
}

static int report(struct change_run *run, struct err *err)
{
	const struct cmd_context *context = run->context;
	_cleanup_(snapshot_release) struct snapshot snapshot = SNAPSHOT_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	/* The result is reported even if the time is up. */
	run->handle->deadline_ms = 0;
	if (run->world.observe(run->world.context, &snapshot, err) < 0)
		return err_wrap(err, "%s is done, but the last check failed", run->change->label);
	change_screen_goal(&snapshot, &run->change->goal, false, &context->output_term, &out);
	if (run->change->goal.kind == GOAL_SCALE)
		change_screen_claims(&snapshot, &context->output_term, &out);
	fputs(buf_text(&out), context->output);
	if (!run->change->brief)
		change_print_outcome(context, &snapshot);
	return 0;
}

/* ------------------------------------------------------------------------------------------ before it */

static int save_backup(struct change_run *run, struct err *err)
{
	if (save_from_leader(run->context, run->handle, run->change->backup_path, run->deadline_ms, err) < 0)
		return -1;
	change_renew_clock(run, 0);
	run->saved = true;
	return 0;
}

static bool was_agreed(const struct outlook *agreed, const struct step *step)
{
	if (step->kind == STEP_TRANSFER_LEADER) /* the leader may change at any time */
		return true;
	for (size_t i = 0; i < agreed->steps.count; i++)
		if (step_equal(&agreed->steps.items[i], step))
			return true;
	return false;
}

/* The user agreed to the steps of that plan, and to no others. */
static int check_agreed(struct change_run *run, const struct outlook *agreed, struct err *err)
{
	_cleanup_(outlook_release) struct outlook now = OUTLOOK_INIT;

	if (run->world.observe(run->world.context, &now.snapshot, err) < 0)
		return -1;
	make_plan(run, &now);
	for (size_t i = 0; agreed->last.kind != PLAN_WAIT && i < now.steps.count; i++) {
		if (was_agreed(agreed, &now.steps.items[i]))
			continue;
		err_set(err, ERR_CONFLICT, "the cluster has changed since the plan was shown; the next step is now: %s",
		        now.steps.items[i].text);
		return err_hint(err, "see the new plan with --dry-run");
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------ the lease */

/* Before the question: names the user who is changing the cluster. */
static int note_other(const struct change_run *run, struct strv *notes, struct err *err)
{
	_cleanup_free_ char *who = NULL;

	if (handle_holder(run->handle, &who, err) < 0)
		return -1;
	if (who)
		strv_addf(notes, "this cluster is being changed right now by %s", who);
	return 0;
}

/* ------------------------------------------------------------------------------------- going on later */

static int hint_to_go_on(const struct change_run *run, struct err *err)
{
	_cleanup_free_ char *command = where_command(handle_where(run->handle), run->change->again);
	_cleanup_free_ char *path =
	    run->change->backup_path && !run->saved ? shell_word(run->change->backup_path) : NULL;
	_cleanup_free_ char *whole =
	    xasprintf("%s%s%s%s%s", command, path ? " --snapshot " : "", path ? path : "",
	              option_was_given(run->context->words, "skip-preflight") ? " --skip-preflight" : "",
	              option_was_given(run->context->words, "yes") ? " --yes" : "");

	return err_add_hint(err, "to go on from here", whole);
}

/* ------------------------------------------------------------------------------------------- the run */

/* What must be ready before the first change. */
static int prepare(struct change_run *run, const struct outlook *agreed, struct err *err)
{
	const char *revision = run->change->goal.held_revision;

	if (run->change->backup_path && save_backup(run, err) < 0)
		return -1;
	if (change_take_lease(run, err) < 0)
		return -1;
	if (!run->change->yes && check_agreed(run, agreed, err) < 0)
		return -1;
	return revision ? lent_fields_take_strategy(run->handle, revision, err) : 0;
}

/* Gives back what was taken from the owner, even if the time is up. status is the run's, and a failure stays one. */
static int finish(struct change_run *run, const struct outlook *agreed, int status, struct strv *notes, struct err *err)
{
	const struct owner *owner = &agreed->snapshot.owner;
	const struct goal *goal = &run->change->goal;
	_cleanup_err_ struct err second = ERR_INIT;

	if (goal->kind == GOAL_REAP || goal->old_claims ||
	    (owner->kind == OWNER_NONE && !owner->is_rolling && !goal->held_revision))
		return status;
	if (status < 0 && (goal->kind == GOAL_SCALE || err->kind == ERR_INTERRUPTED)) {
		for (size_t i = 0; goal->kind == GOAL_SCALE && i < agreed->owner_notes.count; i++)
			strv_add(notes, agreed->owner_notes.items[i]);
		return status;
	}
	run->handle->deadline_ms = 0;
	return owned_finish(run->handle, goal, notes, status < 0 ? &second : err) < 0 ? -1 : status;
}

/* Everything after the question. */
static int carry_out(struct change_run *run, const struct outlook *agreed, struct err *err)
{
	const struct cmd_context *context = run->context;
	_cleanup_strv_ struct strv notes = STRV_INIT;
	int status;

	change_begin_clock(run);
	status = prepare(run, agreed, err);
	if (status < 0)
		tell_left(run, NULL, err);
	else
		status = change_act(run, err);
	status = finish(run, agreed, status, &notes, err);
	change_give_lease_back(run);
	status = status < 0 ? hint_to_go_on(run, err) : report(run, err);
	if (status < 0)
		owned_print(&notes, context->messages, &context->messages_term);
	else
		owned_print(&notes, context->output, &context->output_term);
	return status;
}

/* The servers need no change, but an earlier run may have left the owner's fields taken. */
static int finish_only(struct change_run *run, const struct outlook *outlook, struct err *err)
{
	_cleanup_strv_ struct strv notes = STRV_INIT;
	int status = finish(run, outlook, 0, &notes, err);

	owned_print(&notes, run->context->output, &run->context->output_term);
	return status;
}

static int decide(struct change_run *run, const struct outlook *outlook, const char *head, struct err *err)
{
	const struct change *change = run->change;

	if (outlook->last.kind == PLAN_REFUSE && outlook->steps.count == 0)
		return plan_refusal(&outlook->last, err);
	print_plan(run, outlook, head);
	if (outlook->last.kind == PLAN_REFUSE)
		return plan_refusal(&outlook->last, err);
	if (change->dry_run)
		fputs("dry run: nothing was changed\n", run->context->output);
	if (change->dry_run)
		return 0;
	if (!has_work(outlook))
		return finish_only(run, outlook, err);
	if (!change->yes && confirm(run->context, clock_monotonic_ms() + change->timeout_ms, err) < 0)
		return -1;
	return carry_out(run, outlook, err);
}

/* reap also takes names that only Consul knows. */
static int check_names(const struct goal *goal, const struct snapshot *snapshot, struct err *err)
{
	for (size_t i = 0; goal->kind == GOAL_ROLLOUT && goal->servers && i < goal->servers->count; i++) {
		const struct server *server = snapshot_server_by_name(snapshot, goal->servers->items[i]);

		if (!server)
			return pick_fail_unknown(snapshot, goal->servers->items[i], err);
		if (goal->old_claims && !server->other && !snapshot_wants_ordinal(snapshot, server->ordinal))
			return err_set(err, ERR_USAGE, "%s is not among the replicas of the StatefulSet", server->name);
		if (server->other)
			return err_set(err, ERR_USAGE, "%s belongs to StatefulSet %s: choose that with --name",
			               server->name, server->other->name);
	}
	return 0;
}

static int look_and_decide(struct change_run *run, struct err *err)
{
	_cleanup_(outlook_release) struct outlook outlook = OUTLOOK_INIT;
	_cleanup_buf_ struct buf head = BUF_TEXT;

	change_begin_clock(run);
	if (look_first(run, &outlook.snapshot, err) < 0)
		return change_hint_health(run, err);
	run->replicas = outlook.snapshot.set.replicas;
	assess(&outlook.snapshot, &outlook.assessment);
	if (!run->change->handle)
		connect_tell_found(run->context, &outlook.snapshot);
	if (check_names(&run->change->goal, &outlook.snapshot, err) < 0 ||
	    owned_notes(run->handle, &outlook.snapshot, &run->change->goal, &outlook.owner_notes, err) < 0)
		return -1;
	change_screen_head(&outlook.snapshot, &outlook.assessment, &run->context->output_term, &head);
	make_plan(run, &outlook);
	if (has_work(&outlook) && (!run->change->yes || run->change->dry_run) &&
	    note_other(run, &outlook.notes, err) < 0)
		return -1;
	return decide(run, &outlook, buf_text(&head), err);
}

/* Users who may scale need not have the right to write it: uninstall and the next deploy do that, too. */
static void record_size(const struct handle *handle)
{
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (record_save(handle->client, handle->namespace_name, handle->name, handle_in_ms(handle, HANDLE_OBSERVE_MS),
	                &ignored) < 0)
		err_release(&ignored);
}

int change_run(const struct cmd_context *context, const struct change *change, struct err *err)
{
	_cleanup_(change_end) struct change_run run = CHANGE_RUN_INIT(context, change);

	if (change_begin(&run, err) < 0 || look_and_decide(&run, err) < 0)
		return -1;
	if (change->goal.kind == GOAL_SCALE && !change->dry_run)
		record_size(run.handle);
	return 0;
}
