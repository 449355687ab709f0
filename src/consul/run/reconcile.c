/*
 * This file implements the loop that observes the cluster, plans the next step, performs it, and waits for its effect.
 */
#include "consul/run/reconcile.h"

#include <stdlib.h>

#include "consul/health/diagnosis.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/plan/applications.h"
#include "consul/plan/data_guard.h"
#include "consul/plan/promotion.h"
#include "consul/plan/start_guard.h"
#include "consul/run/poller.h"
#include "consul/run/stabilization.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

/* Data directories are measured only this often, because each measurement requires an exec in every server. */
#define MEASURE_EVERY_MS ((int64_t)10 * 1000)
/*
 * The run changes the cluster only if its last observation is at most this old. Steps with needs_no_quorum are exempt.
 *
 * The limit must be below 12 seconds. A server that has left Raft can become a voter again in as little as 12 seconds
 * if its container restarts, and an older observation would not show that.
 */
#define STALE_MS ((int64_t)10 * 1000)
/* The run gives up if a pod appears broken for this long, for example because its image cannot be pulled. */
#define BROKEN_MS ((int64_t)60 * 1000)
/*
 * During a rollout, the run gives up if a pod appears broken for this long. This limit is shorter than BROKEN_MS,
 * because the old pod template is known to work, so the new template is the likely cause. The time is long enough for
 * the kubelet to try twice to pull the image.
 */
#define BROKEN_ROLLOUT_MS ((int64_t)25 * 1000)
/* A pod can need its whole grace period to stop, and the kubelet can need this much additional time. */
#define STOP_SLACK_MS ((int64_t)90 * 1000)
/* Kubernetes events are read only after the run has waited for a while, and not in every iteration. */
#define EXPLAIN_AFTER_MS ((int64_t)3 * 1000)
#define EXPLAIN_EVERY_MS ((int64_t)5 * 1000)
/* While the run waits for one pod, it observes the whole cluster only this often, to notice other problems. */
#define POD_WAIT_MS ((int64_t)15 * 1000)
/* This replaces POD_WAIT_MS while the promotion of a server is being watched (consul/plan/promotion.h). */
#define PROMOTION_WAIT_MS RECONCILE_INTERVAL_MS
/* The run continues without a step that it does not need, if the step has had no effect for this long. */
#define OPTIONAL_STEP_MS ((int64_t)15 * 1000)

/* A conflict error from Kubernetes is shown to the user only after a step has had this many conflicts. */
#define CONFLICTS_REPORTED 5

/* This struct holds the state of one run. Times come from ops->now_ms, and CLOCK_NEVER means that a time is not set. */
struct run {
	const struct cluster_ops *ops;
	const struct reconcile_options *options;
	struct reconcile_result *result;
	struct poller poller;
	struct goal goal;          /* A copy of the goal, which also records the steps that proved impossible. */
	char *cannot_leave;        /* The storage for goal.cannot_leave. */
	struct strv gone;          /* The storage for goal.gone. */
	int64_t observed_ms;       /* When the last observation started. */
	char *uid;                 /* The StatefulSet's UID in the first observation. */
	int64_t expected_replicas; /* The last known replica count, or -1 if unknown. */
	int64_t ordered_replicas;  /* The count in a scale request whose effect is not confirmed yet, or -1. */
	int64_t restarted;         /* The number of restart steps that have begun. */
	struct stabilization stabilization;

	/* These fields describe the step in progress, which is result->pending. */
	int64_t begun_ms;
	int64_t ordered_ms; /* When the step's request was last sent. */
	bool conflicted;    /* That request failed with a conflict, and changed nothing. */
	int conflicts;      /* The number of conflicts during this step. */
	bool has_copied;    /* The server's services and checks were copied, or the step continues without a copy. */
	struct strv noted;  /* The errors of this step that were already reported. */

	/* These fields describe what the run is waiting for. */
	char *subject;
	int64_t since_ms;
	int64_t broken_since_ms;
	int64_t refused_since_ms;
	int64_t unread_since_ms; /* When the run finished its steps and began to wait for autopilot's settings. */
	int64_t explained_ms;
	char *explained;
	bool explained_broken;
	struct catch_up {
		uint64_t least_lag;  /* The smallest lag so far of the server that the run is waiting for. */
		uint64_t most_bytes; /* The largest size so far of that server's Raft directory, or 0 if unknown. */
		int64_t measured_ms;
	} watch;
};

static int64_t run_now(const struct run *run)
{
	return poller_now(&run->poller);
}

static void notify(const struct run *run, enum reconcile_event_kind kind, const char *text)
{
	struct reconcile_event event = { .kind = kind, .text = text, .number = run->result->steps + 1 };

	if (!run->options->notify)
		return;
	if (kind == RECONCILE_STEP || kind == RECONCILE_DONE) {
		event.step = run->result->pending;
		event.took_ms = run_now(run) - run->begun_ms;
	}
	run->options->notify(run->options->notify_context, &event);
}

/* -------------------------------------------------------------------------------- a server that catches up */

/* Extends the run's deadline to options->idle_ms from now, if that option is set. */
static void note_progress(struct run *run)
{
	int64_t now_ms = run_now(run);

	if (run->options->idle_ms > 0 && run->poller.deadline_ms < now_ms + run->options->idle_ms)
		run->poller.deadline_ms = now_ms + run->options->idle_ms;
}

static void gets_on(struct run *run)
{
	run->since_ms = run_now(run);
	if (run->refused_since_ms != CLOCK_NEVER)
		run->refused_since_ms = run->since_ms;
	note_progress(run);
}

/*
 * Returns the number of log entries that the server has not applied, or UINT64_MAX if it does not respond or has
 * applied none.
 */
static uint64_t lag_of(const struct cluster_state *state, const struct server *server)
{
	uint64_t own = server->view.self_known ? server->view.self.applied_index : 0, newest = own;

	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self_known && state->servers[i].view.self.commit_index > newest)
			newest = state->servers[i].view.self.commit_index;
	return own == 0 ? UINT64_MAX : newest - own;
}

/*
 * Measures the server's Raft directory, and treats growth as progress. Raft reports no progress while it receives a
 * snapshot, but it writes the snapshot to that directory.
 */
static int measure(struct run *run, const struct server *server, struct err *err)
{
	const struct cluster_state *state = &run->result->last;
	_cleanup_free_ struct data_dir *all = xcalloc(state->server_count, sizeof(*all));
	int status = run->ops->inspect(run->ops->context, state, all, err);
	uint64_t bytes = all[server - state->servers].raft_bytes;

	for (size_t i = 0; i < state->server_count; i++)
		data_dir_release(&all[i]);
	run->watch.measured_ms = run_now(run);
	if (bytes > run->watch.most_bytes) {
		run->watch.most_bytes = bytes;
		gets_on(run);
	}
	return status;
}

/*
 * Tracks a server that is catching up with the leader. Restarts the step's timeout whenever the server makes progress,
 * and adds the size of the server's data to the decision's text.
 */
static int watch_catch_up(struct run *run, struct decision *decision, struct err *err)
{
	const struct server *server = cluster_state_server_by_name(&run->result->last, decision->subject);
	_cleanup_free_ char *size = NULL;
	uint64_t lag;

	if (!run->options->watches || !server || !server->container || !server->container->running ||
	    server->pod.deleting)
		return 0;
	lag = lag_of(&run->result->last, server);
	if (lag <= LAG_MAX_ENTRIES)
		return 0;
	if (lag < run->watch.least_lag) {
		run->watch.least_lag = lag;
		gets_on(run);
	}
	if (run_now(run) - run->watch.measured_ms >= MEASURE_EVERY_MS && measure(run, server, err) < 0)
		return -1;
	if (run->watch.most_bytes == 0)
		return 0;
	size = size_text(run->watch.most_bytes);
	replace_string(&decision->text, xasprintf("%s; it has %s of data", decision->text, size));
	return 0;
}

/* --------------------------------------------------------------------------------------- the pace of steps */

/*
 * This struct holds two delays for a step that has had no visible effect. After again_ms, the step is repeated. After
 * without_ms, the run skips the step and continues.
 */
struct pace {
	int64_t again_ms;
	int64_t without_ms; /* 0 if the run cannot continue without the step. */
};

static struct pace pace_of(const struct step *step)
{
	static const struct pace optional = { .again_ms = 4000, .without_ms = OPTIONAL_STEP_MS };
	static const struct pace required = { .again_ms = 4000 };

	if (step->kind == STEP_LEAVE)
		return (struct pace){ .again_ms = 20000, .without_ms = 60000 };
	if (step->kind == STEP_TRANSFER_LEADER)
		return (struct pace){ .again_ms = 5000, .without_ms = OPTIONAL_STEP_MS };
	if (step->kind == STEP_MIN_QUORUM || step->kind == STEP_JOIN || step->is_optional)
		return optional;
	return required;
}

/* ---------------------------------------------------------------------------------------- outcomes */

/*
 * Records in the goal that this cluster cannot perform this kind of step, so that the plan avoids it. Returns false if
 * the run cannot continue without the step.
 */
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
	goal->cannot_set_expect |= step->kind == STEP_EXPECT;
	return pace_of(step).without_ms > 0;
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

/* Reports a note only once for each step, because repeating it at every attempt would only add noise. */
static void note_once(struct run *run, const char *text)
{
	if (strv_contains(&run->noted, text))
		return;
	strv_add(&run->noted, text);
	notify(run, RECONCILE_NOTE, text);
}

/* Handles the failure of the pending step. Returns 0 if the run can continue with the next observation. */
static int judge_failure(struct run *run, struct err *failure, struct err *err)
{
	struct step *step = run->result->pending;
	_cleanup_free_ char *text = NULL;

	if (failure->kind == ERR_INTERRUPTED)
		return err_move(err, failure);
	if (is_gone_anyway(step, failure))
		return 0;
	/*
	 * A conflict means that nothing was changed. The next observation determines whether the step is still needed.
	 * Kubernetes causes occasional conflicts by updating an object's status, so only repeated ones are reported.
	 */
	if (failure->kind == ERR_CONFLICT && ++run->conflicts < CONFLICTS_REPORTED)
		return 0;
	text = xasprintf("%s: %s", step->text, failure->message);
	if (failure->kind == ERR_CONFLICT || err_is_transient(failure)) {
		note_once(run, text);
		return 0;
	}
	if (go_without(run, step)) {
		notify(run, RECONCILE_NOTE, text);
		drop_pending(run);
		return 0;
	}
	err_move(err, failure);
	err_wrap(err, "%s", step->text);
	drop_pending(run); /* The step was rejected, so no step is in progress. */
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
		return ops->set_expect(ops->context, seen, step, err);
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

/*
 * Copies a server's services and checks before the pending step erases them (rule 12 in manual/safety.md). A failed
 * copy is an error only if the plan told the user that this server's registrations would be copied. For other servers,
 * the plan has already warned about the loss.
 */
static int copy_registrations(struct run *run, struct err *err)
{
	const struct cluster_state *seen = &run->result->last;
	const struct server *server = applications_erased_by(seen, &run->goal, run->result->pending);
	const struct strv *announced = run->options->copied;
	_cleanup_err_ struct err failure = ERR_INIT, unstored = ERR_INIT;
	_cleanup_free_ char *text = NULL;

	if (!server || run->has_copied || !run->ops->save_registrations)
		return 0;
	if (run->ops->save_registrations(run->ops->context, seen, server, &unstored, &failure) < 0 &&
	    (failure.kind == ERR_INTERRUPTED || (announced && strv_contains(announced, server->name)))) {
		err_move(err, &failure);
		return err_wrap(err, "cannot copy the services and checks of %s", server->name);
	}
	run->has_copied = true;
	if (err_is_set(&unstored) && run->result->pending->kind == STEP_RESTART) {
		text = xasprintf("the services and checks of %s will be lost if this run is interrupted: %s",
		                 server->name, unstored.message);
		note_once(run, text);
	}
	return run->ops->check_lease(run->ops->context, err);
}

static int do_pending(struct run *run, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	bool done;

	if (run->ops->check_lease(run->ops->context, err) < 0)
		return -1;
	if (copy_registrations(run, &failure) < 0) {
		run->ordered_ms = run_now(run);
		return judge_failure(run, &failure, err);
	}
	/*
	 * If the observation was slow, the state may be out of date, so observe again. Steps that need no quorum are
	 * exempt, because a leader that cannot commit makes every observation slow.
	 */
	if (run_now(run) - run->observed_ms > STALE_MS && !run->result->pending->needs_no_quorum) {
		run->ordered_ms = INT64_MIN / 2;
		run->poller.at_once = true;
		return 0;
	}
	done = do_it(run, &failure) == 0;
	run->ordered_ms = run_now(run);
	run->conflicted = failure.kind == ERR_CONFLICT;
	if (done && run->result->pending->kind == STEP_REPLICAS) {
		/* From now on, any other replica count must have been set by another user or program. */
		run->expected_replicas = run->result->pending->number;
		run->ordered_replicas = -1;
	}
	/*
	 * Observe again immediately, except after scaling, because Kubernetes needs a moment to react to a new replica
	 * count.
	 */
	run->poller.at_once = done && run->result->pending->kind != STEP_REPLICAS;
	return done ? 0 : judge_failure(run, &failure, err);
}

/*
 * Records the Consul node name of a server that this run has removed by scaling down. The planner needs the name to
 * find the entries that Consul still has for that server.
 */
static void note_gone(struct run *run)
{
	const struct step *pending = run->result->pending;

	if (pending && pending->node && step_shows(&run->result->last, pending))
		strv_add_once(&run->gone, pending->node);
}

/*
 * Ends the pending step because the plan no longer needs it. The step is reported as done if it took effect, and is
 * dropped otherwise.
 */
static void finish_step(struct run *run)
{
	if (!run->result->pending)
		return;
	if (!step_shows(&run->result->last, run->result->pending)) {
		_cleanup_free_ char *text =
		    xasprintf("%s: this step had no visible effect, and the plan no longer includes it",
		              run->result->pending->text);

		notify(run, RECONCILE_NOTE, text);
		drop_pending(run);
		return;
	}
	notify(run, RECONCILE_DONE, run->result->pending->text);
	run->result->steps++;
	/*
	 * Only scaling and restart steps count as progress that extends the deadline. Other steps could repeat forever,
	 * and the run would then never time out.
	 */
	if (run->result->pending->kind == STEP_REPLICAS || run->result->pending->kind == STEP_RESTART)
		note_progress(run);
	drop_pending(run);
}

/*
 * While the plan is waiting, marks the pending step as finished if the last observation shows that the step has taken
 * effect.
 */
static void finish_if_shown(struct run *run)
{
	const struct step *pending = run->result->pending;
	/*
	 * Only the following kinds of steps can end while the plan is waiting. After any other step, the wait counts as
	 * part of the step, so the step stays pending. For example, the plan may be waiting for a server or a PVC to
	 * appear or disappear.
	 */
	bool alone = pending && (pending->kind == STEP_FORCE_LEAVE || pending->kind == STEP_PRUNE ||
	                         pending->kind == STEP_REMOVE_PEER || pending->kind == STEP_MIN_QUORUM ||
	                         pending->kind == STEP_JOIN || pending->kind == STEP_REGISTER);

	if (alone && step_shows(&run->result->last, pending))
		finish_step(run);
}

static void begin_step(struct run *run, struct step *step)
{
	struct step *pending = xmalloc(sizeof(*pending));

	finish_step(run);
	*pending = *step;
	*step = (struct step)STEP_INIT;
	run->result->pending = pending;
	run->restarted += pending->kind == STEP_RESTART;
	run->conflicted = run->has_copied = false;
	run->conflicts = 0;
	strv_release(&run->noted);
	run->begun_ms = run->since_ms = run_now(run);
	replace_string(&run->subject, NULL);
	replace_string(&run->poller.waiting_for, NULL);
	notify(run, RECONCILE_STEP, pending->text);
}

/*
 * Handles a step that was already requested and that the plan still needs. Depending on the elapsed time, waits,
 * repeats the request, skips the step, or fails.
 */
static int wait_for_effect(struct run *run, int64_t limit_ms, struct err *err)
{
	const struct step *pending = run->result->pending;
	struct pace pace = pace_of(pending);
	int64_t now_ms = run_now(run);
	_cleanup_free_ char *text = NULL;

	if (pace.without_ms > 0 && now_ms - run->begun_ms >= pace.without_ms) {
		text = xasprintf("%s: this step had no effect; continuing without it", pending->text);
		notify(run, RECONCILE_NOTE, text);
		go_without(run, pending);
		drop_pending(run);
		return 0;
	}
	if (now_ms - run->begun_ms >= limit_ms) {
		_cleanup_free_ char *waited = clock_format_age((now_ms - run->begun_ms) / 1000);

		if (run->conflicted)
			return err_set(err, ERR_CONFLICT,
			               "%s: the change could not be applied, because another user or program kept "
			               "modifying the object for %s",
			               pending->text, waited);
		return err_set(err, ERR_TIMEOUT, "%s: no effect after %s", pending->text, waited);
	}
	if (run->conflicted || now_ms - run->ordered_ms >= pace.again_ms)
		return do_pending(run, err);
	text = xasprintf("the step has not taken effect yet: %s", pending->text);
	poller_wait(&run->poller, text);
	return 0;
}

/*
 * Returns whether `step` must wait because another server was just told to leave Consul. A leave cannot be canceled,
 * and has no visible effect for several seconds. In the meantime, the plan may select a different server to stop, for
 * example because one did not respond. That server must wait until the first leave has taken effect or has certainly
 * failed.
 */
static bool must_show_first(const struct run *run, const struct step *step)
{
	const struct step *pending = run->result->pending;

	return pending && pending->kind == STEP_LEAVE && (step->kind == STEP_LEAVE || step->kind == STEP_RESTART) &&
	       !str_equal(pending->subject, step->subject) && !step_shows(&run->result->last, pending) &&
	       run_now(run) - run->ordered_ms < pace_of(pending).again_ms;
}

/*
 * Starts `step`, and takes ownership of its contents. If `step` is already pending, waits for its effect for at most
 * `limit_ms` instead.
 */
static int take_step(struct run *run, struct step *step, int64_t limit_ms, struct err *err)
{
	if (run->result->pending && step_equal(run->result->pending, step))
		return wait_for_effect(run, limit_ms, err);
	if (must_show_first(run, step)) {
		_cleanup_free_ char *text =
		    xasprintf("the step has not taken effect yet: %s", run->result->pending->text);

		poller_wait(&run->poller, text);
		return 0;
	}
	begin_step(run, step);
	return do_pending(run, err);
}

/* ----------------------------------------------------------------------------------------------- observing */

/* Returns the timeout for one step. */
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

/* Observes the cluster into result->last. This is a poller_observe_fn. */
static int observe_cluster(void *context, struct err *err)
{
	struct run *run = context;

	run->observed_ms = run_now(run);
	if (poller_observe(run->ops, &run->result->last, err) < 0)
		return -1;
	run->result->seen = true;
	run->poller.grace_ms = step_limit_ms(run);
	return 0;
}

/* Reports a wait as a RECONCILE_WAITING event. This is the poller's `wait` callback. */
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

/* Restarts the wait timers if the run is now waiting for a different server. */
static void note_subject(struct run *run, const struct decision *decision)
{
	if (run->subject && str_equal(run->subject, decision->subject ? decision->subject : ""))
		return;
	replace_string(&run->subject, xstrdup(decision->subject ? decision->subject : ""));
	run->since_ms = run_now(run);
	run->broken_since_ms = run->explained_ms = CLOCK_NEVER;
	run->watch = (struct catch_up){ .least_lag = UINT64_MAX, .measured_ms = run->since_ms };
}

static int explain(struct run *run, struct decision *decision, struct err *err)
{
	int64_t now_ms = run_now(run);

	if (!run->ops->explain || !decision->needs_events || !decision->subject ||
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

/*
 * Adds a hint with a `kubectl describe` command. If the pod does not exist, the command describes the StatefulSet,
 * which has the relevant events.
 */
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
	_cleanup_free_ char *waited = clock_format_age((run_now(run) - run->since_ms) / 1000);

	err_set(err, kind, "gave up after %s%s %s", waited, decision->kind == DECISION_WAIT ? ", waiting for" : ":",
	        decision->text);
	return decision->subject ? hint_describe(run, decision->subject, err) : -1;
}

static void repeat_wait(void *context)
{
	const struct run *run = context;

	on_wait(context, run->poller.waiting_for, true);
}

/*
 * If the decision only waits for a pod, delays the next observation until that pod has changed. The wait ends at
 * until_ms at the latest, when the run would give up.
 */
static int wait_for_pod(struct run *run, const struct decision *decision, int64_t until_ms, struct err *err)
{
	const int64_t begun_ms = run_now(run);
	const struct cluster_state *state = &run->result->last;
	struct pod_wait wait = {
		.namespace_name = state->namespace_name,
		.deadline_ms = begun_ms + (run->stabilization.watches ? PROMOTION_WAIT_MS : POD_WAIT_MS),
		.tick = repeat_wait,
		.context = run,
	};

	if (!decision->awaits_pod || !run->ops->wait_for_pod)
		return 0;
	wait.server = cluster_state_server_by_name(state, decision->subject);
	wait.has_successor = cluster_state_wants(state, wait.server);
	if (until_ms < wait.deadline_ms)
		wait.deadline_ms = until_ms;
	if (run->poller.deadline_ms < wait.deadline_ms)
		wait.deadline_ms = run->poller.deadline_ms;
	if (run->ops->wait_for_pod(run->ops->context, &wait, err) < 0)
		return -1;
	run->poller.at_once = run_now(run) - begun_ms >= run->poller.interval_ms;
	return 0;
}

/* Reports what the plan is waiting for, and fails if the wait has lasted too long. */
static int wait_for(struct run *run, struct decision *decision, struct err *err)
{
	note_subject(run, decision);
	if (explain(run, decision, err) < 0 || watch_catch_up(run, decision, err) < 0)
		return -1;
	poller_wait(&run->poller, decision->text);
	if (!decision->broken)
		run->broken_since_ms = CLOCK_NEVER;
	else if (run->broken_since_ms == CLOCK_NEVER)
		run->broken_since_ms = run_now(run);
	if (run->broken_since_ms != CLOCK_NEVER && run_now(run) - run->broken_since_ms >= broken_limit_ms(run))
		return give_up(run, decision, ERR_FAILED, err);
	if (run_now(run) - run->since_ms >= step_limit_ms(run))
		return give_up(run, decision, ERR_TIMEOUT, err);
	return decision->broken ? 0 : wait_for_pod(run, decision, run->since_ms + step_limit_ms(run), err);
}

/*
 * Handles the planner's refusal to continue. Waits if the cause is temporary, such as an election or a restart. If the
 * run has already started a step, that step probably caused the refusal, so the step's time limit also applies to this
 * wait.
 */
static int wait_to_pass(struct run *run, struct decision *decision, struct err *err)
{
	bool begun = run->result->pending || run->result->steps > 0;
	int64_t grace_ms = RECONCILE_GRACE_MS;

	if (begun || run->options->follows_step)
		grace_ms = decision->broken ? broken_limit_ms(run) : step_limit_ms(run);
	if (decision->subject)
		note_subject(run, decision);
	if (run->refused_since_ms == CLOCK_NEVER)
		run->refused_since_ms = run_now(run);
	if (decision->is_transient &&
	    (explain(run, decision, err) < 0 || (begun && watch_catch_up(run, decision, err) < 0)))
		return -1;
	if (decision->is_transient && run_now(run) - run->refused_since_ms < grace_ms) {
		poller_wait(&run->poller, decision->text);
		return wait_for_pod(run, decision, run->refused_since_ms + grace_ms, err);
	}
	return begun && decision->broken ? give_up(run, decision, ERR_FAILED, err) : decision_refusal(decision, err);
}

/*
 * Returns true if `scale` should wait before it finishes, because a transient error prevented reading autopilot's
 * settings. The last step of `scale` updates min_quorum, and that step is skipped if the current value is unknown.
 */
static bool waits_for_autopilot(struct run *run)
{
	const struct autopilot_state *autopilot = &run->result->last.autopilot;
	_cleanup_free_ char *text = NULL;

	if (run->goal.kind != GOAL_SCALE || autopilot->known || !err_is_transient(&autopilot->err))
		return false;
	if (run->unread_since_ms == CLOCK_NEVER)
		run->unread_since_ms = run_now(run);
	if (run_now(run) - run->unread_since_ms < OPTIONAL_STEP_MS) {
		poller_wait(&run->poller, "autopilot's settings cannot be read yet");
		return true;
	}
	text = xasprintf("min_quorum was not checked, because autopilot's settings cannot be read: %s",
	                 autopilot->err.message);
	notify(run, RECONCILE_NOTE, text);
	return false;
}

/* --------------------------------------------------------------------------------------- deciding */

/* Fails if the StatefulSet was recreated during the run, because it is then a different cluster. */
static int check_identity(struct run *run, struct err *err)
{
	const struct kube_statefulset *set = &run->result->last.set;

	if (!run->uid && set->uid)
		run->uid = xstrdup(set->uid);
	if (!run->uid || str_equal(run->uid, set->uid))
		return 0;
	return err_set(err, ERR_CONFLICT, "statefulset \"%s\" was deleted and recreated during this run", set->name);
}

/*
 * Fails if the pod template or the update strategy has changed since the run set the strategy to OnDelete. Such a run
 * replaces the pods itself. The template must not change, because the run has checked only the template that it is
 * rolling out. The strategy must not change, because with RollingUpdate, Kubernetes would replace pods at the same time
 * as the run. With a partition, Kubernetes would also recreate a deleted pod with the old template.
 */
static int check_revision(const struct run *run, struct err *err)
{
	const struct cluster_state *state = &run->result->last;
	const char *revision = run->goal.held_revision ? run->goal.held_revision : run->goal.applied_revision;

	if (!revision)
		return 0;
	if (!str_equal(state->set.update_revision, revision))
		return owner_fail_reverted(&state->owner, state->set.name, "pod template", err);
	if (!str_equal(state->set.update_strategy, "OnDelete"))
		return owner_fail_reverted(&state->owner, state->set.name, "updateStrategy", err);
	return 0;
}

/*
 * Fails if another user or program has changed the replica count. That party has a different goal, so the two would
 * undo each other's changes forever.
 */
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
		return owner_hint_pause(owner, err);
	return err_hint(err, "find out who changed the replicas (an autoscaler, a GitOps controller or a colleague), "
	                     "and agree on the number first");
}

/* Plans the next step. The logs are searched again before a new step stops or adds a server. */
static int plan_with_logs(struct run *run, struct decision *decision, struct err *err)
{
	struct cluster_state *seen = &run->result->last;
	const struct step *pending = run->result->pending;

	plan_next(seen, &run->goal, decision);
	if (!pending || !step_equal(pending, &decision->step))
		promotion_guard(seen, &run->goal, run->restarted, decision);
	if (!run->ops->read_damage || decision->kind != DECISION_STEP ||
	    (pending && step_equal(pending, &decision->step)))
		return 0;
	if (decision->step.kind != STEP_REPLICAS && !step_stops_server(seen, &run->goal, &decision->step))
		return 0;
	decision_release(decision);
	if (run->ops->read_damage(run->ops->context, seen, err) < 0)
		return -1;
	plan_next(seen, &run->goal, decision);
	if (decision->kind == DECISION_REFUSE && pending && step_shows(seen, pending))
		finish_step(run);
	return 0;
}

/*
 * Plans the next step. Before each step that needs a new pod, checks again whether that pod could start, because a run
 * can take hours.
 */
static int make_plan(struct run *run, struct decision *decision, struct err *err)
{
	struct cluster_state *seen = &run->result->last;
	_cleanup_err_ struct err failure = ERR_INIT;
	const struct step *pending;

	if (plan_with_logs(run, decision, err) < 0)
		return -1;
	pending = run->result->pending;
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
	ARRAY_FOR_EACH (gap, seen->blockers.gaps.items, seen->blockers.gaps.count) {
		_cleanup_free_ char *text =
		    xasprintf("could not fully check whether the next pod can start: cannot %s: %s", gap->subject,
		              gap->err.message);

		if (gap->reason != GAP_DENIED)
			notify(run, RECONCILE_NOTE, text);
	}
	plan_next(seen, &run->goal, decision);
	/*
	 * The first call to plan_next chose a new step, which shows that the previous step is over. End the previous
	 * step even if the planner refuses to continue after the start check.
	 */
	if (decision->kind == DECISION_REFUSE)
		finish_step(run);
	return 0;
}

/* Performs the next step, waits, or ends the run, as the plan decides. This is a poller_act_fn. */
static int pursue_goal(void *context, bool *ret_over, struct err *err)
{
	struct run *run = context;
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;

	if (check_identity(run, err) < 0 || check_revision(run, err) < 0 ||
	    (run->goal.kind == GOAL_SCALE && check_replicas(run, err) < 0))
		return -1;
	note_gone(run);
	if (stabilization_adjust(&run->stabilization, &run->result->last, &run->goal, err) < 0)
		return -1;
	if (make_plan(run, &decision, err) < 0)
		return -1;
	if (decision.kind != DECISION_REFUSE)
		run->refused_since_ms = CLOCK_NEVER;
	if (decision.kind != DECISION_DONE)
		run->unread_since_ms = CLOCK_NEVER;
	switch (decision.kind) {
	case DECISION_DONE:
		if (waits_for_autopilot(run))
			break;
		finish_step(run);
		*ret_over = true;
		break;
	case DECISION_STEP:
		return take_step(run, &decision.step, step_limit_ms(run), err);
	case DECISION_WAIT:
		finish_if_shown(run);
		return wait_for(run, &decision, err);
	case DECISION_REFUSE:
		return wait_to_pass(run, &decision, err);
	}
	return 0;
}

/*
 * Ends the loop when the planner accepts the goal. Also ends it when the planner's refusal is permanent or has lasted
 * too long. This is a poller_act_fn.
 */
static int find_plannable_state(void *context, bool *ret_over, struct err *err)
{
	struct run *run = context;
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;

	(void)err;
	plan_next(&run->result->last, &run->goal, &decision);
	*ret_over = decision.kind != DECISION_REFUSE || !decision.is_transient ||
	            run_now(run) - run->since_ms >= RECONCILE_GRACE_MS;
	if (!*ret_over)
		poller_wait(&run->poller, decision.text);
	return 0;
}

/* ------------------------------------------------------------------------------------------- running */

static void restore_stabilization(struct run *run)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (stabilization_restore(&run->stabilization, &run->result->last, &failure) < 0)
		notify(run, RECONCILE_NOTE, failure.message);
}

static int run_poller(const struct cluster_ops *ops, const struct reconcile_options *options, poller_act_fn *act,
                      struct reconcile_result *result, struct err *err)
{
	struct run run = {
		.ops = ops,
		.options = options,
		.result = result,
		.poller = poller_on_ops(ops, RECONCILE_INTERVAL_MS, options->deadline_ms),
		.goal = *options->goal,
		.stabilization.ops = ops,
		.expected_replicas = -1,
		.ordered_replicas = -1,
		.refused_since_ms = CLOCK_NEVER,
		.unread_since_ms = CLOCK_NEVER,
		.broken_since_ms = CLOCK_NEVER,
		.explained_ms = CLOCK_NEVER,
	};
	int status;

	run.poller.wait = on_wait;
	run.poller.context = &run;
	run.poller.grace_ms = RECONCILE_GRACE_MS;
	run.goal.gone = &run.gone;
	run.since_ms = run_now(&run);
	status = poller_run(&run.poller, observe_cluster, act, err);
	restore_stabilization(&run);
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
