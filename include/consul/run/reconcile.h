/*
 * consul/run/reconcile.h - changes the cluster until a goal is reached. The loop (consul/run/poller.h) observes the
 * cluster, plans the next step, performs it, and waits until the step takes effect. The functions block.
 *
 * While a pod stops or starts, the loop mostly watches only that pod (consul/observe/pod_wait.h). Each step is still
 * planned from a new observation of the whole cluster.
 *
 * Progress is reported through events. An interrupted run can be restarted, because each step is planned from the
 * observed state.
 */
#ifndef CONSUL_RUN_RECONCILE_H
#define CONSUL_RUN_RECONCILE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "consul/plan/plan.h"
#include "consul/run/ops.h"
#include "util/err.h"

/*
 * Calls ops->crash, unless a server would lose its data (consul/plan/data_guard.h). In that case, fails with
 * ERR_REFUSED without killing any process.
 */
int reconcile_crash(const struct cluster_ops *ops, const struct cluster_state *seen, struct crash_order *orders,
		    size_t count, struct err *err) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- events */

enum reconcile_event_kind {
	RECONCILE_STEP,    /* `step` starts. `number` is its position in this run. */
	RECONCILE_DONE,    /* `step` took effect, took_ms after it started. */
	RECONCILE_WAITING, /* The run is waiting for `text`. Sent about once per second. */
	RECONCILE_NOTE,    /* `text` is a notice, such as an error that will be retried. */
};

struct reconcile_event {
	enum reconcile_event_kind kind;
	const struct step *step; /* Set for RECONCILE_STEP and RECONCILE_DONE. */
	int64_t number;
	int64_t planned;         /* The number of steps in the approved plan, or 0. Only the receiver can set it. */
	int64_t took_ms;
	const char *text;
	bool again;              /* For RECONCILE_WAITING, true if the text is unchanged. */
};

typedef void reconcile_notify(void *context, const struct reconcile_event *event);

/* ----------------------------------------------------------------------------------------- reconcile */

struct reconcile_options {
	const struct goal *goal;
	int64_t deadline_ms;      /* The deadline for all steps, on the clock of ops->now_ms. */
	int64_t step_ms;          /* The timeout of one step, or 0 for the default (at least RECONCILE_STEP_MS). */
	bool watches;             /* Reset the step's timeout while a server catches up. Needs ops->inspect. */
	bool follows_step;        /* The caller has just made a step itself, so refusals have a step's timeout. */
	int64_t idle_ms;          /* If not 0, any progress extends the deadline to idle_ms from that moment. */
	/*
	 * The servers whose registrations the plan promised to copy, or NULL. If one of these copies fails, the run
	 * fails.
	 */
	const struct strv *copied;
	reconcile_notify *notify; /* may be NULL */
	void *notify_context;
};

#define RECONCILE_STEP_MS     ((int64_t)3 * 60 * 1000)
/* A server shows no progress while it loads its data, so a step's default timeout grows by 1 second for each 2 MB. */
#define RECONCILE_LOAD_MS(bytes_) ((int64_t)((bytes_) / 2000))
#define RECONCILE_INTERVAL_MS ((int64_t)500)       /* The pause between observations. */
/*
 * At the start of a run, temporary refusals and failed observations are retried for this long. Later, the timeout of a
 * step applies instead. For failed observations, it applies once an observation has succeeded. For refusals, it
 * normally applies once the first step has started.
 */
#define RECONCILE_GRACE_MS ((int64_t)20 * 1000)

/*
 * Makes the first observation, from which the caller computes the plan that the user confirms. If the plan is refused
 * for a reason that may be temporary, observes again for at most RECONCILE_GRACE_MS. If the goal needs new pods,
 * ret_state->blockers lists the problems that would keep them from starting.
 *
 * `options` is the same as for reconcile. The caller initializes *ret_state with CLUSTER_STATE_INIT, and releases it
 * even after a failure.
 */
int reconcile_preview(const struct cluster_ops *ops, const struct reconcile_options *options,
		      struct cluster_state *ret_state, struct err *err) __attribute__((warn_unused_result));

/* This struct records what the run did, and its last observation. */
struct reconcile_result {
	int64_t steps;             /* The number of steps that have taken effect. */
	struct step *pending;      /* The step that has started but not taken effect, or NULL. Owned. */
	struct cluster_state last; /* The last observation, valid if `seen` is true. */
	bool seen;
	char *waiting_for;         /* The text of the last wait, or NULL. Owned. */
};

#define RECONCILE_RESULT_INIT { .last = CLUSTER_STATE_INIT }

/*
 * Runs the loop, and returns 0 when the goal is reached. Fails with ERR_REFUSED if a safety rule forbids the next step,
 * with ERR_TIMEOUT if a step has no effect or the deadline passes, and with ERR_CONFLICT if another user or program
 * recreates the StatefulSet, changes the replicas during scaling, or keeps changing an object that a step must change.
 * Other errors, such as ERR_FAILED, mean that Kubernetes or Consul rejected a change.
 *
 * The caller adds the command for resuming to the error's hint, and releases *ret_result even after a failure.
 */
int reconcile(const struct cluster_ops *ops, const struct reconcile_options *options, struct reconcile_result *ret_result,
	      struct err *err) __attribute__((warn_unused_result));

void reconcile_result_release(struct reconcile_result *result);

#endif
