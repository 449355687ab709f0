/* What each turn decides. reconcile_step.c does the steps. */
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

void reconcile_event(const struct run *run, enum reconcile_event_kind kind, const char *text)
{
	struct reconcile_event event = { .kind = kind, .text = text, .number = run->result->steps + 1 };

	if (!run->options->notify)
		return;
	if (kind == RECONCILE_STEP || kind == RECONCILE_DONE) {
		event.step = run->result->pending;
		event.took_ms = reconcile_now(run) - run->begun_ms;
	}
	run->options->notify(run->options->notify_context, &event);
}

int64_t reconcile_now(const struct run *run)
{
	return poller_now(&run->poller);
}

/* The time limit of one step. */
static int64_t step_limit_ms(const struct run *run)
{
	int64_t stop_ms = run->result->last.set.grace_seconds * 1000 + STOP_SLACK_MS;

	if (run->options->step_ms > 0)
		return run->options->step_ms;
	return (stop_ms > RECONCILE_STEP_MS ? stop_ms : RECONCILE_STEP_MS) + RECONCILE_LOAD_MS(run->watch.most_bytes);
}

static int64_t broken_limit_ms(const struct run *run)
{
	return run->goal.kind == GOAL_ROLLOUT ? BROKEN_ROLLOUT_MS : BROKEN_MS;
}

/* A poller_observe_fn. */
static int observe_cluster(void *context, struct err *err)
{
	struct run *run = context;

	run->observed_ms = reconcile_now(run);
	if (poller_observe(run->ops, &run->result->last, err) < 0)
		return -1;
	run->result->seen = true;
	run->poller.grace_ms = step_limit_ms(run);
	return 0;
}

/* A poller.wait. */
static void on_wait(void *context, const char *text, bool again)
{
	const struct run *run = context;
	struct reconcile_event event = {
		.kind = RECONCILE_WAITING, .text = text, .number = run->result->steps + 1, .again = again
	};

	if (run->options->notify)
		run->options->notify(run->options->notify_context, &event);
}

/* --------------------------------------------------------------------------------------- waiting */

/* The run waits for another server than before: its time begins. */
static void note_subject(struct run *run, const struct decision *decision)
{
	if (run->subject && str_equal(run->subject, decision->subject ? decision->subject : ""))
		return;
	replace_string(&run->subject, xstrdup(decision->subject ? decision->subject : ""));
	run->since_ms = reconcile_now(run);
	run->broken_since_ms = run->explained_ms = CLOCK_NEVER;
	run->watch = (struct reconcile_watch){ .least_lag = UINT64_MAX, .measured_ms = run->since_ms };
}

static int explain(struct run *run, struct decision *decision, struct err *err)
{
	int64_t now_ms = reconcile_now(run);

	if (!run->ops->explain || !decision->look_at_events || !decision->subject ||
	    now_ms - run->since_ms < EXPLAIN_AFTER_MS)
		return 0;
	if (run->explained_ms != CLOCK_NEVER && now_ms - run->explained_ms < EXPLAIN_EVERY_MS) {
		if (str_starts_with(run->explained, decision->text))
			replace_string(&decision->text, xstrdup(run->explained));
		decision->broken |= run->explained_broken;
		return 0;
	}
	run->explained_ms = now_ms;
	if (run->ops->explain(run->ops->context, &run->result->last, decision, err) < 0)
		return -1;
	replace_string(&run->explained, xstrdup(decision->text));
	run->explained_broken = decision->broken;
	return 0;
}

/* A pod that does not exist has no events; its StatefulSet has. */
static int hint_describe(const struct run *run, const char *name, struct err *err)
{
	const struct cluster_state *state = &run->result->last;
	const struct server *server = cluster_state_server_by_name(state, name);
	bool has_pod = server && server->has_pod;

	return printed_hint(err, cluster_state_target(state), "details: kubectl describe %s %s {namespace}",
	                    has_pod ? "pod" : "statefulset", has_pod ? name : state->set.name);
}

static int give_up(struct run *run, const struct decision *decision, enum err_kind kind, struct err *err)
{
	_cleanup_free_ char *waited = clock_format_age((reconcile_now(run) - run->since_ms) / 1000);

	err_set(err, kind, "gave up after %s%s %s", waited, decision->kind == DECISION_WAIT ? ", waiting for" : ":",
	        decision->text);
	return decision->subject ? hint_describe(run, decision->subject, err) : -1;
}

/* Gives up if that takes too long. */
static int wait_for(struct run *run, struct decision *decision, struct err *err)
{
	note_subject(run, decision);
	if (explain(run, decision, err) < 0 || reconcile_watch(run, decision, err) < 0)
		return -1;
	poller_wait(&run->poller, decision->text);
	if (!decision->broken)
		run->broken_since_ms = CLOCK_NEVER;
	else if (run->broken_since_ms == CLOCK_NEVER)
		run->broken_since_ms = reconcile_now(run);
	if (run->broken_since_ms != CLOCK_NEVER && reconcile_now(run) - run->broken_since_ms >= broken_limit_ms(run))
		return give_up(run, decision, ERR_FAILED, err);
	if (reconcile_now(run) - run->since_ms >= step_limit_ms(run))
		return give_up(run, decision, ERR_TIMEOUT, err);
	return 0;
}

/* Elections and restarts pass; after a step they are its effect, and get the time of a step. */
static int wait_to_pass(struct run *run, struct decision *decision, struct err *err)
{
	bool begun = run->result->pending || run->result->steps > 0;
	int64_t grace_ms = !begun ? RECONCILE_GRACE_MS : decision->broken ? broken_limit_ms(run) : step_limit_ms(run);

	if (decision->subject)
		note_subject(run, decision);
	if (run->refused_since_ms == CLOCK_NEVER)
		run->refused_since_ms = reconcile_now(run);
	if (decision->is_transient &&
	    (explain(run, decision, err) < 0 || (begun && reconcile_watch(run, decision, err) < 0)))
		return -1;
	if (decision->is_transient && reconcile_now(run) - run->refused_since_ms < grace_ms) {
		poller_wait(&run->poller, decision->text);
		return 0;
	}
	return begun && decision->broken ? give_up(run, decision, ERR_FAILED, err) : decision_refusal(decision, err);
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

	owner_advice_pause(owner, &lines);
	return err_hint(err, "%s",
	                lines.count > 0 ? lines.items[0] : "run `helm upgrade` only before or after this command");
}

/* With its partition back, a pod that is deleted returns with the old template. Another template was never checked. */
static int check_held(const struct run *run, struct err *err)
{
	const struct cluster_state *state = &run->result->last;
	const struct owner *owner = &state->owner;
	bool is_lifted = str_equal(state->set.update_strategy, "OnDelete");

	if (!run->goal.held_revision || (is_lifted && str_equal(state->set.update_revision, run->goal.held_revision)))
		return 0;
	err_set(err, ERR_CONFLICT, "the %s of statefulset \"%s\" was %s during this run, %s%s",
	        is_lifted ? "pod template" : "updateStrategy", state->set.name, is_lifted ? "changed" : "set back",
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
static int make_plan(struct run *run, struct decision *decision, struct err *err)
{
	struct cluster_state *seen = &run->result->last;
	const struct step *pending = run->result->pending;
	_cleanup_err_ struct err failure = ERR_INIT;

	plan_next(seen, &run->goal, decision);
	if (!run->ops->check_start || decision->kind != DECISION_STEP ||
	    !start_guard_concerns_step(seen, &run->goal, &decision->step) ||
	    (pending && step_equal(pending, &decision->step)))
		return 0;
	decision_release(decision);
	if (run->ops->check_start(run->ops->context, seen, &failure) < 0) {
		if (!err_is_transient(&failure))
			return err_move(err, &failure);
		*decision = (struct decision){ .kind = DECISION_WAIT, .text = xstrdup(failure.message) };
		return 0;
	}
	if (seen->blockers.failed.count > 0) {
		_cleanup_free_ char *text =
		    xasprintf("not fully checked whether the next pod can start: %s", seen->blockers.failed.items[0]);

		reconcile_event(run, RECONCILE_NOTE, text);
	}
	plan_next(seen, &run->goal, decision);
	/* The step before it is over, although no other one begins. */
	if (decision->kind == PLAN_REFUSE)
		reconcile_finish_step(run);
	return 0;
}

/* A poller_act_fn: the next step, a wait, or the end. */
static int pursue_goal(void *context, bool *ret_over, struct err *err)
{
	struct run *run = context;
	struct decision decision = DECISION_INIT;
	int status = 0;

	if (check_identity(run, err) < 0 || check_held(run, err) < 0 ||
	    (run->goal.kind == GOAL_SCALE && check_replicas(run, err) < 0))
		return -1;
	reconcile_note_gone(run);
	if (make_plan(run, &decision, err) < 0)
		return -1;
	if (decision.kind != PLAN_REFUSE)
		run->refused_since_ms = CLOCK_NEVER;
	switch (decision.kind) {
	case DECISION_DONE:
		reconcile_finish_step(run);
		*ret_over = true;
		break;
	case DECISION_STEP:
		status = reconcile_step(run, &decision.step, step_limit_ms(run), err);
		break;
	case DECISION_WAIT:
		reconcile_finish_if_shown(run);
		status = wait_for(run, &decision, err);
		break;
	case PLAN_REFUSE:
		status = wait_to_pass(run, &decision, err);
		break;
	}
	decision_release(&decision);
	return status;
}

/* A poller_act_fn: over when the goal can be planned, or when what forbids it does not pass. */
static int find_plannable_state(void *context, bool *ret_over, struct err *err)
{
	struct run *run = context;
	struct decision decision = DECISION_INIT;

	(void)err;
	plan_next(&run->result->last, &run->goal, &decision);
	*ret_over = decision.kind != PLAN_REFUSE || !decision.is_transient ||
	            reconcile_now(run) - run->since_ms >= RECONCILE_GRACE_MS;
	if (!*ret_over)
		poller_wait(&run->poller, decision.text);
	decision_release(&decision);
	return 0;
}

/* ------------------------------------------------------------------------------------------- running */

static int run_poller(const struct cluster_ops *ops, const struct reconcile_options *options, poller_act_fn *act,
                      struct reconcile_result *result, struct err *err)
{
	struct run run = {
		.ops = ops,
		.options = options,
		.result = result,
		.poller = poller_on_ops(ops, RECONCILE_INTERVAL_MS, options->deadline_ms),
		.goal = *options->goal,
		.expected_replicas = -1,
		.ordered_replicas = -1,
		.refused_since_ms = CLOCK_NEVER,
		.broken_since_ms = CLOCK_NEVER,
		.explained_ms = CLOCK_NEVER,
	};
	int status;

	run.poller.wait = on_wait;
	run.poller.context = &run;
	run.poller.grace_ms = RECONCILE_GRACE_MS;
	run.goal.gone = &run.gone;
	run.since_ms = reconcile_now(&run);
	status = poller_run(&run.poller, observe_cluster, act, err);
	result->waiting_for = TAKE(run.poller.waiting_for);
	free(run.subject);
	free(run.explained);
	free(run.cannot_leave);
	free(run.uid);
	strv_release(&run.gone);
	strv_release(&run.noted);
	return status;
}

int reconcile(const struct cluster_ops *ops, const struct reconcile_options *options,
              struct reconcile_result *ret_result, struct err *err)
{
	return run_poller(ops, options, pursue_goal, ret_result, err);
}

int reconcile_preview(const struct cluster_ops *ops, const struct reconcile_options *options,
                      struct cluster_state *ret_state, struct err *err)
{
	struct reconcile_result result = RECONCILE_RESULT_INIT;
	int status = run_poller(ops, options, find_plannable_state, &result, err);

	*ret_state = result.last;
	result.last = (struct cluster_state)CLUSTER_STATE_INIT;
	reconcile_result_release(&result);
	if (status < 0 || !ops->check_start || !start_guard_concerns_goal(ret_state, options->goal))
		return status;
	return ops->check_start(ops->context, ret_state, err);
}

void reconcile_result_release(struct reconcile_result *result)
{
	if (result->pending)
		step_release(result->pending);
	free(result->pending);
	free(result->waiting_for);
	cluster_state_release(&result->last);
	*result = (struct reconcile_result)RECONCILE_RESULT_INIT;
}
