/* See include/consul/run/reconcile.h: what each turn decides. reconcile_step.c does the steps. */
#include "consul/run/reconcile.h"

#include <stdlib.h>

#include "consul/model/owner_advice.h"
#include "consul/plan/start_guard.h"
#include "reconcile_run.h"
#include "util/clock.h"
#include "util/mem.h"

/* How long a pod may look broken (an image that cannot be pulled) before the run gives up. */
#define BROKEN_MS ((int64_t)60 * 1000)
/* The same in a rollout, where the old template worked: by then kubelet has tried twice to pull the image. */
#define BROKEN_ROLLOUT_MS ((int64_t)25 * 1000)
/* A pod may need its whole grace period to stop, and kubelet some time more. */
#define STOP_SLACK_MS ((int64_t)90 * 1000)
/* Kubernetes' events are read only after the run has waited for a while, and not at every turn. */
#define EXPLAIN_AFTER_MS ((int64_t)3 * 1000)
#define EXPLAIN_EVERY_MS ((int64_t)5 * 1000)

void act_event(const struct run *run, enum act_event_kind kind, const char *text)
{
	struct act_event event = { .kind = kind, .text = text, .number = run->result->steps + 1 };

	if (!run->options->tell)
		return;
	if (kind == ACT_STEP || kind == ACT_DONE) {
		event.step = run->result->pending;
		event.took_ms = act_now(run) - run->begun_ms;
	}
	run->options->tell(run->options->tell_context, &event);
}

int64_t act_now(const struct run *run)
{
	return turns_now(&run->turns);
}

/* The time limit of one step. */
static int64_t step_limit_ms(const struct run *run)
{
	int64_t stop_ms = run->result->last.set.grace_seconds * 1000 + STOP_SLACK_MS;

	if (run->options->step_ms > 0)
		return run->options->step_ms;
	return (stop_ms > ACT_STEP_MS ? stop_ms : ACT_STEP_MS) + ACT_LOAD_MS(run->watch.most_bytes);
}

static int64_t broken_limit_ms(const struct run *run)
{
	return run->goal.kind == GOAL_ROLLOUT ? BROKEN_ROLLOUT_MS : BROKEN_MS;
}

/* A turns.observe. */
static int observe_cluster(void *context, struct err *err)
{
	struct run *run = context;

	run->observed_ms = act_now(run);
	if (turns_observe(&run->turns, &run->result->last, err) < 0)
		return -1;
	run->result->seen = true;
	run->turns.patience_ms = step_limit_ms(run);
	return 0;
}

/* A turns.wait. */
static void on_wait(void *context, const char *text, bool again)
{
	const struct run *run = context;
	struct act_event event = {
		.kind = ACT_WAITING, .text = text, .number = run->result->steps + 1, .again = again
	};

	if (run->options->tell)
		run->options->tell(run->options->tell_context, &event);
}

/* --------------------------------------------------------------------------------------- waiting */

/* The run waits for another server than before: its time begins. */
static void note_subject(struct run *run, const struct plan *plan)
{
	if (run->subject && str_equal(run->subject, plan->subject ? plan->subject : ""))
		return;
	replace_string(&run->subject, xstrdup(plan->subject ? plan->subject : ""));
	run->since_ms = act_now(run);
	run->broken_since_ms = run->explained_ms = CLOCK_NEVER;
	run->watch = (struct act_watch){ .least_lag = UINT64_MAX, .measured_ms = run->since_ms };
}

static int explain(struct run *run, struct plan *plan, struct err *err)
{
	int64_t now_ms = act_now(run);

	if (!run->world->explain || !plan->look_at_events || !plan->subject ||
	    now_ms - run->since_ms < EXPLAIN_AFTER_MS)
		return 0;
	if (run->explained_ms != CLOCK_NEVER && now_ms - run->explained_ms < EXPLAIN_EVERY_MS) {
		if (str_starts_with(run->explained, plan->text))
			replace_string(&plan->text, xstrdup(run->explained));
		plan->broken |= run->explained_broken;
		return 0;
	}
	run->explained_ms = now_ms;
	if (run->world->explain(run->world->context, &run->result->last, plan, err) < 0)
		return -1;
	replace_string(&run->explained, xstrdup(plan->text));
	run->explained_broken = plan->broken;
	return 0;
}

/* A pod that does not exist has no events; its StatefulSet has. */
static int hint_describe(const struct run *run, const char *name, struct err *err)
{
	const struct snapshot *snapshot = &run->result->last;
	const struct server *server = snapshot_server_by_name(snapshot, name);
	bool has_pod = server && server->has_pod;

	return where_hint(err, snapshot_where(snapshot), "details: kubectl describe %s %s {namespace}",
	                  has_pod ? "pod" : "statefulset", has_pod ? name : snapshot->set.name);
}

static int give_up(struct run *run, const struct plan *plan, enum err_kind kind, struct err *err)
{
	_cleanup_free_ char *waited = clock_format_age((act_now(run) - run->since_ms) / 1000);

	err_set(err, kind, "gave up after %s%s %s", waited, plan->kind == PLAN_WAIT ? ", waiting for" : ":",
	        plan->text);
	return plan->subject ? hint_describe(run, plan->subject, err) : -1;
}

/* Gives up if that takes too long. */
static int wait_for(struct run *run, struct plan *plan, struct err *err)
{
	note_subject(run, plan);
	if (explain(run, plan, err) < 0 || act_watch(run, plan, err) < 0)
		return -1;
	turns_wait(&run->turns, plan->text);
	if (!plan->broken)
		run->broken_since_ms = CLOCK_NEVER;
	else if (run->broken_since_ms == CLOCK_NEVER)
		run->broken_since_ms = act_now(run);
	if (run->broken_since_ms != CLOCK_NEVER && act_now(run) - run->broken_since_ms >= broken_limit_ms(run))
		return give_up(run, plan, ERR_FAILED, err);
	if (act_now(run) - run->since_ms >= step_limit_ms(run))
		return give_up(run, plan, ERR_TIMEOUT, err);
	return 0;
}

/* Elections and restarts pass; after a step they are its effect, and get the time of a step. */
static int wait_to_pass(struct run *run, struct plan *plan, struct err *err)
{
	bool begun = run->result->pending || run->result->steps > 0;
	int64_t patience_ms = !begun ? ACT_PATIENCE_MS : plan->broken ? broken_limit_ms(run) : step_limit_ms(run);

	if (plan->subject)
		note_subject(run, plan);
	if (run->refused_since_ms == CLOCK_NEVER)
		run->refused_since_ms = act_now(run);
	if (plan->may_pass && (explain(run, plan, err) < 0 || (begun && act_watch(run, plan, err) < 0)))
		return -1;
	if (plan->may_pass && act_now(run) - run->refused_since_ms < patience_ms) {
		turns_wait(&run->turns, plan->text);
		return 0;
	}
	return begun && plan->broken ? give_up(run, plan, ERR_FAILED, err) : plan_refusal(plan, err);
}

/* --------------------------------------------------------------------------------------- deciding */

/* A StatefulSet that was recreated is another cluster. */
static int check_identity(struct run *run, struct err *err)
{
	const struct kube_statefulset *set = &run->result->last.set;

	if (!run->uid && set->uid)
		run->uid = xstrdup(set->uid);
	if (!run->uid || str_equal(run->uid, set->uid))
		return 0;
	return err_set(err, ERR_CONFLICT, "statefulset \"%s\" was deleted and recreated during this run", set->name);
}

/* What to do about the owner, who has just changed the StatefulSet. Returns -1. */
static int hint_owner(const struct owner *owner, struct err *err)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	owner_way_pause(owner, &lines);
	return err_hint(err, "%s",
	                lines.count > 0 ? lines.items[0] : "run `helm upgrade` only before or after this command");
}

/* With its partition back, a pod that is deleted returns with the old template. Another template was never checked. */
static int check_held(const struct run *run, struct err *err)
{
	const struct snapshot *snapshot = &run->result->last;
	const struct owner *owner = &snapshot->owner;
	bool is_lifted = str_equal(snapshot->set.update_strategy, "OnDelete");

	if (!run->goal.held_revision ||
	    (is_lifted && str_equal(snapshot->set.update_revision, run->goal.held_revision)))
		return 0;
	err_set(err, ERR_CONFLICT, "the %s of statefulset \"%s\" was %s during this run, %s%s",
	        is_lifted ? "pod template" : "updateStrategy", snapshot->set.name, is_lifted ? "changed" : "set back",
	        owner->title ? "probably by its owner, " : "by another user or program",
	        owner->title ? owner->title : "");
	return owner->title ? hint_owner(owner, err) : -1;
}

/* Another user or program that changes the replicas has another goal: both would continue for ever. */
static int check_replicas(struct run *run, struct err *err)
{
	int64_t replicas = run->result->last.set.replicas, expected = run->expected_replicas;
	const struct owner *owner = &run->result->last.owner;
	bool by_owner = owner->title && (owner->has_replicas || !owner->scaled_by);

	run->expected_replicas = replicas;
	if (expected < 0 || expected == replicas || replicas == run->ordered_replicas)
		return 0;
	err_set(err, ERR_CONFLICT, "%s changed the replicas of statefulset \"%s\" from %lld to %lld during this run",
	        by_owner ? owner->title : "another user or program", run->result->last.set.name, (long long)expected,
	        (long long)replicas);
	if (by_owner)
		return hint_owner(owner, err);
	return err_hint(
	    err,
	    "find out who did it (an autoscaler, a GitOps controller, a colleague), and agree on the number first");
}

/* What would keep a pod from starting is read again before each step that needs one: a run may take hours. */
static int make_plan(struct run *run, struct plan *plan, struct err *err)
{
	struct snapshot *seen = &run->result->last;
	const struct step *pending = run->result->pending;
	_cleanup_err_ struct err failure = ERR_INIT;

	plan_next(seen, &run->goal, plan);
	if (!run->world->foresee || plan->kind != PLAN_STEP || !comeback_concerns_step(seen, &run->goal, &plan->step) ||
	    (pending && step_equal(pending, &plan->step)))
		return 0;
	plan_release(plan);
	if (run->world->foresee(run->world->context, seen, &failure) < 0) {
		if (!err_leaves_open(&failure))
			return err_move(err, &failure);
		*plan = (struct plan){ .kind = PLAN_WAIT, .text = xstrdup(failure.message) };
		return 0;
	}
	if (seen->obstacles.failed.count > 0) {
		_cleanup_free_ char *text =
		    xasprintf("not fully checked whether the next pod can start: %s", seen->obstacles.failed.items[0]);

		act_event(run, ACT_NOTE, text);
	}
	plan_next(seen, &run->goal, plan);
	/* The step before it is over, although no other one begins. */
	if (plan->kind == PLAN_REFUSE)
		act_finish_step(run);
	return 0;
}

/* A turns.act: the next step, a wait, or the end. */
static int pursue_goal(void *context, bool *ret_over, struct err *err)
{
	struct run *run = context;
	struct plan plan = PLAN_INIT;
	int status = 0;

	if (check_identity(run, err) < 0 || check_held(run, err) < 0 ||
	    (run->goal.kind == GOAL_SCALE && check_replicas(run, err) < 0))
		return -1;
	act_note_gone(run);
	if (make_plan(run, &plan, err) < 0)
		return -1;
	if (plan.kind != PLAN_REFUSE)
		run->refused_since_ms = CLOCK_NEVER;
	switch (plan.kind) {
	case PLAN_DONE:
		act_finish_step(run);
		*ret_over = true;
		break;
	case PLAN_STEP:
		status = act_step(run, &plan.step, step_limit_ms(run), err);
		break;
	case PLAN_WAIT:
		act_finish_if_shown(run);
		status = wait_for(run, &plan, err);
		break;
	case PLAN_REFUSE:
		status = wait_to_pass(run, &plan, err);
		break;
	}
	plan_release(&plan);
	return status;
}

/* A turns.act: over when the goal can be planned, or when what forbids it does not pass. */
static int find_fit_snapshot(void *context, bool *ret_over, struct err *err)
{
	struct run *run = context;
	struct plan plan = PLAN_INIT;

	(void)err;
	plan_next(&run->result->last, &run->goal, &plan);
	*ret_over = plan.kind != PLAN_REFUSE || !plan.may_pass || act_now(run) - run->since_ms >= ACT_PATIENCE_MS;
	if (!*ret_over)
		turns_wait(&run->turns, plan.text);
	plan_release(&plan);
	return 0;
}

/* ------------------------------------------------------------------------------------------- running */

static int run_turns(const struct world *world, const struct act_options *options,
                     int (*act_on)(void *context, bool *ret_over, struct err *err), struct act_result *result,
                     struct err *err)
{
	struct run run = {
		.world = world,
		.options = options,
		.result = result,
		.goal = *options->goal,
		.expected_replicas = -1,
		.ordered_replicas = -1,
		.refused_since_ms = CLOCK_NEVER,
		.broken_since_ms = CLOCK_NEVER,
		.explained_ms = CLOCK_NEVER,
	};
	int status;

	run.turns = (struct turns){
		.world = world,
		.observe = observe_cluster,
		.act = act_on,
		.wait = on_wait,
		.context = &run,
		.deadline_ms = options->deadline_ms,
		.interval_ms = ACT_INTERVAL_MS,
		.patience_ms = ACT_PATIENCE_MS,
	};
	run.goal.gone = &run.gone;
	run.since_ms = act_now(&run);
	status = turns_run(&run.turns, err);
	result->waiting_for = TAKE(run.turns.waiting_for);
	free(run.subject);
	free(run.explained);
	free(run.cannot_leave);
	free(run.uid);
	strv_release(&run.gone);
	strv_release(&run.noted);
	return status;
}

int act(const struct world *world, const struct act_options *options, struct act_result *ret_result, struct err *err)
{
	return run_turns(world, options, pursue_goal, ret_result, err);
}

int act_look(const struct world *world, const struct act_options *options, struct snapshot *ret_snapshot,
             struct err *err)
{
	struct act_result result = ACT_RESULT_INIT;
	int status = run_turns(world, options, find_fit_snapshot, &result, err);

	*ret_snapshot = result.last;
	result.last = (struct snapshot)SNAPSHOT_INIT;
	act_result_release(&result);
	if (status < 0 || !world->foresee || !comeback_concerns_goal(ret_snapshot, options->goal))
		return status;
	return world->foresee(world->context, ret_snapshot, err);
}

void act_result_release(struct act_result *result)
{
	if (result->pending)
		step_release(result->pending);
	free(result->pending);
	free(result->waiting_for);
	snapshot_release(&result->last);
	*result = (struct act_result)ACT_RESULT_INIT;
}
