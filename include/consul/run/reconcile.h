/*
 * consul/run/reconcile.h - carries a goal out: observes the cluster, plans the next step, does it, and waits until the state
 * shows its effect (the loop is consul/run/poller.h). Blocks.
 *
 * Events tell what it does as it happens. Nothing is stored that a run started again would need.
 */
#ifndef CONSUL_RUN_RECONCILE_H
#define CONSUL_RUN_RECONCILE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "consul/plan/plan.h"
#include "consul/run/ops.h"
#include "util/err.h"

/* ops->crash, unless a server would lose its data (consul/plan/data_guard.h): ERR_REFUSED, and no process has ended. */
int reconcile_crash(const struct cluster_ops *ops, const struct cluster_state *seen, struct crash_order *orders,
		    size_t count, struct err *err) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- events */

enum reconcile_event_kind {
	RECONCILE_STEP,    /* step begins; it is the number-th of this run */
	RECONCILE_DONE,    /* step has had its effect, took_ms after it began */
	RECONCILE_WAITING, /* for text; sent at every turn, with again unless the text has changed */
	RECONCILE_NOTE,    /* text: something worth a line, such as an error after which the step is tried again */
};

struct reconcile_event {
	enum reconcile_event_kind kind;
	const struct step *step; /* RECONCILE_STEP, RECONCILE_DONE */
	int64_t number;
	int64_t took_ms;
	const char *text;
	bool again;              /* RECONCILE_WAITING: the same text as last time */
};

typedef void reconcile_notify(void *context, const struct reconcile_event *event);

/* ----------------------------------------------------------------------------------------- reconcile */

struct reconcile_options {
	const struct goal *goal;
	int64_t deadline_ms;      /* of ops->now_ms, for all steps together */
	int64_t step_ms;          /* the time limit of one step; 0: RECONCILE_STEP_MS, and more for slow stops and much data */
	bool watches;             /* that limit counts from the last progress of a server that copies data; needs ops->inspect */
	int64_t idle_ms;          /* such progress, and each server that is done, move the deadline that far ahead; 0: nothing does */
	const struct strv *copied; /* servers that do not stop unless their registrations are copied; may be NULL */
	reconcile_notify *notify; /* may be NULL */
	void *notify_context;
};

#define RECONCILE_STEP_MS     ((int64_t)3 * 60 * 1000)
/* A server shows no progress while it loads its data. That is allowed 1 s for each 2 MB. */
#define RECONCILE_LOAD_MS(bytes_) ((int64_t)((bytes_) / 2000))
#define RECONCILE_INTERVAL_MS ((int64_t)500)       /* between two observations */
/* How long a refusal that may pass, or a failing observation, is tolerated. After the first step: for the time of a step. */
#define RECONCILE_GRACE_MS ((int64_t)20 * 1000)

/*
 * The first observation, before the user is asked to confirm: a state from which the goal can be planned. While the plan
 * is a refusal that may pass, it observes again, for RECONCILE_GRACE_MS at most. The state has its blockers if the goal needs
 * new pods. options as for reconcile. The caller releases
 * ret_state (CLUSTER_STATE_INIT) in either case.
 */
int reconcile_preview(const struct cluster_ops *ops, const struct reconcile_options *options,
		      struct cluster_state *ret_state, struct err *err) __attribute__((warn_unused_result));

/* What the run did, and the last observation. */
struct reconcile_result {
	int64_t steps;             /* that have had their effect */
	struct step *pending;      /* begun, without a visible effect; NULL: none. Owned */
	struct cluster_state last; /* CLUSTER_STATE_INIT if there was none */
	bool seen;
	char *waiting_for;         /* the text of the last wait; NULL: none. Owned */
};

#define RECONCILE_RESULT_INIT { .last = CLUSTER_STATE_INIT }

/*
 * 0: the goal is reached. ERR_REFUSED: a safety rule forbids the next step. ERR_TIMEOUT: a step has no effect, or the time is
 * up. ERR_CONFLICT: another user or program changes the replicas. ERR_FAILED and others: Kubernetes or Consul refused a
 * change. The caller adds to the hint the command that continues the run, and releases ret_result in either case.
 */
int reconcile(const struct cluster_ops *ops, const struct reconcile_options *options, struct reconcile_result *ret_result,
	      struct err *err) __attribute__((warn_unused_result));

void reconcile_result_release(struct reconcile_result *result);

#endif
