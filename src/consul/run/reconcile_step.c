/* One step: carries it out, and judges the outcome. */
#include <stdlib.h>

#include "consul/plan/data_guard.h"
#include "reconcile_run.h"
#include "util/clock.h"
#include "util/mem.h"

/*
 * No change is based on an older observation. (A server that left, and whose container restarts, may vote again 12 s
 * after it was out of raft.)
 */
#define STALE_MS ((int64_t)10 * 1000)

/* When a step without a visible effect is ordered again, and when the run continues without its effect. */
struct pace {
	int64_t again_ms;
	int64_t without_ms; /* 0: the run needs it */
};

static struct pace pace_of(enum step_kind kind)
{
	static const struct pace paces[] = {
		[STEP_LEAVE] = { .again_ms = 20000, .without_ms = 60000 },
		[STEP_TRANSFER_LEADER] = { .again_ms = 5000, .without_ms = 15000 },
		[STEP_MIN_QUORUM] = { .again_ms = 4000, .without_ms = 15000 },
		[STEP_JOIN] = { .again_ms = 4000, .without_ms = 15000 },
		[STEP_RESTART] = { .again_ms = 4000 }, /* as all others */
	};

	return paces[paces[kind].again_ms > 0 ? kind : STEP_RESTART];
}

/* ---------------------------------------------------------------------------------------- outcomes */

/* Notes that this cluster does not carry out such steps. False: the run needs the step. */
static bool go_without(struct run *run, const struct step *step)
{
	struct goal *goal = &run->goal;

	if (step->kind == STEP_LEAVE) {
		replace_string(&run->cannot_leave, xstrdup(step->through));
		goal->cannot_leave = run->cannot_leave;
	}
	goal->cannot_transfer |= step->kind == STEP_TRANSFER_LEADER;
	goal->cannot_set_minimum |= step->kind == STEP_MIN_QUORUM;
	goal->cannot_join |= step->kind == STEP_JOIN;
	return pace_of(step->kind).without_ms > 0;
}

static void drop_pending(struct run *run)
{
	step_release(run->result->pending);
	free(TAKE(run->result->pending));
}

static bool is_gone_anyway(const struct step *step, const struct err *err)
{
	return err->kind == ERR_NOT_FOUND && (step->kind == STEP_FORCE_LEAVE || step->kind == STEP_PRUNE ||
	                                      step->kind == STEP_REMOVE_PEER || step->kind == STEP_DELETE_CLAIM);
}

/* The same text at each attempt would only be noise. */
static void note_once(struct run *run, const char *text)
{
	if (strv_contains(&run->noted, text))
		return;
	strv_add(&run->noted, text);
	reconcile_event(run, RECONCILE_NOTE, text);
}

/* The step failed. 0: the run continues from the next observation. */
static int judge_failure(struct run *run, struct err *failure, struct err *err)
{
	struct step *step = run->result->pending;
	_cleanup_free_ char *text = NULL;

	if (failure->kind == ERR_INTERRUPTED)
		return err_move(err, failure);
	if (is_gone_anyway(step, failure))
		return 0;
	text = xasprintf("%s: %s", step->text, failure->message);
	/* After a conflict nothing was changed: the next observation decides whether the step is still needed. */
	if (failure->kind == ERR_CONFLICT || err_is_transient(failure)) {
		note_once(run, text);
		return 0;
	}
	if (go_without(run, step)) {
		reconcile_event(run, RECONCILE_NOTE, text);
		drop_pending(run);
		return 0;
	}
	err_move(err, failure);
	err_wrap(err, "%s", step->text);
	drop_pending(run); /* it was refused: no step is in progress */
	return -1;
}

/* ------------------------------------------------------------------------------------------- doing */

static int do_it(struct run *run, struct err *err)
{
	const struct cluster_ops *ops = run->ops;
	const struct cluster_state *seen = &run->result->last;
	const struct step *step = run->result->pending;

	if (data_guard_step(seen, &run->goal, step, err) < 0)
		return -1;
	if (step->kind == STEP_REPLICAS) {
		run->ordered_replicas = step->number;
		return ops->set_replicas(ops->context, seen, step->number, err);
	}
	if (step->kind == STEP_DELETE_CLAIM)
		return ops->delete_claim(ops->context, seen, step->object, err);
	if (step->kind == STEP_EXPECT)
		return ops->set_expect(ops->context, seen, step->number, err);
	if (step->kind == STEP_RESTART)
		return ops->delete_pod(ops->context, seen, step->object, err);
	return ops->send(ops->context, seen, step, err);
}

int reconcile_crash(const struct cluster_ops *ops, const struct cluster_state *seen, struct crash_order *orders,
                    size_t count, struct err *err)
{
	for (size_t i = 0; i < count; i++) {
		const struct server *server = cluster_state_server_by_name(seen, orders[i].pod);

		if (server && data_guard_crash(seen, server, err) < 0)
			return -1;
	}
	return ops->crash(ops->context, seen, orders, count, err);
}

static int do_pending(struct run *run, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	bool done;

	if (run->ops->check_lease(run->ops->context, err) < 0)
		return -1;
	/* The API server was slow: the state may be out of date. */
	if (reconcile_now(run) - run->observed_ms > STALE_MS) {
		run->told_ms = INT64_MIN / 2;
		run->poller.at_once = true;
		return 0;
	}
	done = do_it(run, &failure) == 0;
	run->told_ms = reconcile_now(run);
	run->conflicted = failure.kind == ERR_CONFLICT;
	if (done && run->result->pending->kind == STEP_REPLICAS) {
		/* From now on any other number was set by another user or program. */
		run->expected_replicas = run->result->pending->number;
		run->ordered_replicas = -1;
	}
	/* Kubernetes needs a moment to notice a new number. */
	run->poller.at_once = done && run->result->pending->kind != STEP_REPLICAS;
	return done ? 0 : judge_failure(run, &failure, err);
}

void reconcile_note_gone(struct run *run)
{
	const struct step *pending = run->result->pending;

	if (pending && pending->node && step_shows(&run->result->last, pending) &&
	    !strv_contains(&run->gone, pending->node))
		strv_add(&run->gone, pending->node);
}

void reconcile_finish_step(struct run *run)
{
	if (!run->result->pending)
		return;
	if (!step_shows(&run->result->last, run->result->pending)) {
		_cleanup_free_ char *text =
		    xasprintf("%s: no effect seen, but another step is needed now", run->result->pending->text);

		reconcile_event(run, RECONCILE_NOTE, text);
		drop_pending(run);
		return;
	}
	reconcile_event(run, RECONCILE_DONE, run->result->pending->text);
	run->result->steps++;
	/* Other steps could repeat for ever. */
	if (run->result->pending->kind == STEP_REPLICAS || run->result->pending->kind == STEP_RESTART)
		reconcile_note_progress(run);
	drop_pending(run);
}

void reconcile_finish_if_shown(struct run *run)
{
	const struct step *pending = run->result->pending;
	/* The other steps end only when their server or their claim has come or gone, which the plan waits for. */
	bool alone = pending && (pending->kind == STEP_FORCE_LEAVE || pending->kind == STEP_PRUNE ||
	                         pending->kind == STEP_REMOVE_PEER || pending->kind == STEP_MIN_QUORUM ||
	                         pending->kind == STEP_JOIN);

	if (alone && step_shows(&run->result->last, pending))
		reconcile_finish_step(run);
}

static void begin_step(struct run *run, struct step *step)
{
	struct step *pending = xmalloc(sizeof(*pending));

	reconcile_finish_step(run);
	*pending = *step;
	*step = (struct step)STEP_INIT;
	run->result->pending = pending;
	run->conflicted = false;
	strv_release(&run->noted);
	run->begun_ms = run->since_ms = reconcile_now(run);
	replace_string(&run->subject, NULL);
	replace_string(&run->poller.waiting_for, NULL);
	reconcile_event(run, RECONCILE_STEP, pending->text);
}

/* The step was ordered, and the plan still wants it. */
static int wait_for_effect(struct run *run, int64_t limit_ms, struct err *err)
{
	const struct step *pending = run->result->pending;
	struct pace pace = pace_of(pending->kind);
	int64_t now_ms = reconcile_now(run);
	_cleanup_free_ char *text = NULL;

	if (pace.without_ms > 0 && now_ms - run->begun_ms >= pace.without_ms) {
		text = xasprintf("%s: no effect, continuing without it", pending->text);
		reconcile_event(run, RECONCILE_NOTE, text);
		go_without(run, pending);
		drop_pending(run);
		return 0;
	}
	if (now_ms - run->begun_ms >= limit_ms) {
		_cleanup_free_ char *waited = clock_format_age((now_ms - run->begun_ms) / 1000);

		if (run->conflicted)
			return err_set(err, ERR_CONFLICT,
			               "%s: another user or program has kept changing the object for %s", pending->text,
			               waited);
		return err_set(err, ERR_TIMEOUT, "%s: no effect after %s", pending->text, waited);
	}
	if (run->conflicted || now_ms - run->told_ms >= pace.again_ms)
		return do_pending(run, err);
	text = xasprintf("no effect yet: %s", pending->text);
	poller_wait(&run->poller, text);
	return 0;
}

/*
 * A server cannot take back a leave, and for some seconds nothing shows of it. If the plan now prefers another server
 * (because one did not answer), that one must wait until the leave shows or has certainly failed.
 */
static bool must_show_first(const struct run *run, const struct step *step)
{
	const struct step *pending = run->result->pending;

	return pending && pending->kind == STEP_LEAVE && (step->kind == STEP_LEAVE || step->kind == STEP_RESTART) &&
	       !str_equal(pending->subject, step->subject) && !step_shows(&run->result->last, pending) &&
	       reconcile_now(run) - run->told_ms < pace_of(STEP_LEAVE).again_ms;
}

int reconcile_step(struct run *run, struct step *step, int64_t limit_ms, struct err *err)
{
	if (run->result->pending && step_equal(run->result->pending, step))
		return wait_for_effect(run, limit_ms, err);
	if (must_show_first(run, step)) {
		_cleanup_free_ char *text = xasprintf("no effect yet: %s", run->result->pending->text);

		poller_wait(&run->poller, text);
		return 0;
	}
	begin_step(run, step);
	return do_pending(run, err);
}
