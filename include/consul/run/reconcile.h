/*
 * consul/run/reconcile.h - carries a goal out: observes the cluster, plans the next step, does it, and waits until the snapshot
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

/* world->crash, unless a server would lose its data (consul/plan/data_guard.h): ERR_REFUSED, and no process has ended. */
int act_crash(const struct world *world, const struct snapshot *seen, struct crash_order *orders, size_t count,
              struct err *err) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- events */

enum act_event_kind {
	ACT_STEP,    /* step begins; it is the number-th of this run */
	ACT_DONE,    /* step has had its effect, took_ms after it began */
	ACT_WAITING, /* for text; sent at every turn, with again unless the text has changed */
	ACT_NOTE,    /* text: something worth a line, such as an error after which the step is tried again */
};

struct act_event {
	enum act_event_kind kind;
	const struct step *step; /* ACT_STEP, ACT_DONE */
	int64_t number;
	int64_t took_ms;
	const char *text;
	bool again;              /* ACT_WAITING: the same text as last time */
};

typedef void act_tell(void *context, const struct act_event *event);

/* ----------------------------------------------------------------------------------------------- act */

struct act_options {
	const struct goal *goal;
	int64_t deadline_ms; /* of world->now_ms, for all steps together */
	int64_t step_ms;     /* the time limit of one step; 0: ACT_STEP_MS, and more for slow stops and much data */
	bool watches;        /* that limit counts from the last progress of a server that copies data; needs world->inspect */
	int64_t idle_ms;     /* such progress, and each server that is done, move the deadline that far ahead; 0: nothing does */
	act_tell *tell;      /* may be NULL */
	void *tell_context;
};

#define ACT_STEP_MS     ((int64_t)3 * 60 * 1000)
/* A server shows no progress while it loads its data. That is allowed 1 s for each 2 MB. */
#define ACT_LOAD_MS(bytes_) ((int64_t)((bytes_) / 2000))
#define ACT_INTERVAL_MS ((int64_t)500)       /* between two observations */
/* How long a refusal that may pass, or a failing observation, is tolerated. After the first step: for the time of a step. */
#define ACT_PATIENCE_MS ((int64_t)20 * 1000)

/*
 * The first observation, before the user is asked to confirm: a snapshot from which the goal can be planned. While the plan
 * is a refusal that may pass, it observes again, for ACT_PATIENCE_MS at most. The snapshot has its obstacles if the goal needs
 * new pods. options as for act. The caller releases
 * ret_snapshot (SNAPSHOT_INIT) in either case.
 */
int act_look(const struct world *world, const struct act_options *options, struct snapshot *ret_snapshot,
             struct err *err) __attribute__((warn_unused_result));

/* What the run did, and the last snapshot. */
struct act_result {
	int64_t steps;             /* that have had their effect */
	struct step *pending;      /* begun, without a visible effect; NULL: none. Owned */
	struct snapshot last;      /* SNAPSHOT_INIT if there was none */
	bool seen;
	char *waiting_for;         /* the text of the last wait; NULL: none. Owned */
};

#define ACT_RESULT_INIT { .last = SNAPSHOT_INIT }

/*
 * 0: the goal is reached. ERR_REFUSED: a safety rule forbids the next step. ERR_TIMEOUT: a step has no effect, or the time is
 * up. ERR_CONFLICT: another user or program changes the replicas. ERR_FAILED and others: Kubernetes or Consul refused a
 * change. The caller adds to the hint the command that continues the run, and releases ret_result in either case.
 */
int act(const struct world *world, const struct act_options *options, struct act_result *ret_result, struct err *err)
    __attribute__((warn_unused_result));

void act_result_release(struct act_result *result);

#endif
