/*
 * consul/run/reconcile_run.h - one run of reconcile: what reconcile.c (what each turn decides), reconcile_step.c (one step)
 * and reconcile_watch.c (progress) share.
 */
#ifndef CONSUL_RUN_RECONCILE_RUN_H
#define CONSUL_RUN_RECONCILE_RUN_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/run/poller.h"
#include "consul/run/reconcile.h"

/* Times are of ops->now_ms; CLOCK_NEVER: not. */
struct run {
	const struct cluster_ops *ops;
	const struct reconcile_options *options;
	struct reconcile_result *result;
	struct poller poller;
	struct goal goal;          /* with what the run has learned */
	char *cannot_leave;        /* owns goal.cannot_leave */
	struct strv gone;          /* what goal.gone points to */
	int64_t observed_ms;       /* when the last observation began */
	char *uid;                 /* of the StatefulSet in the first observation */
	int64_t expected_replicas; /* as in the last observation; -1: not known */
	int64_t ordered_replicas;  /* what the run has ordered: if the answer was lost, a conflict may be with that; -1 */

	/* The step in progress: result->pending. */
	int64_t begun_ms;
	int64_t told_ms;   /* when it was last ordered */
	bool conflicted;   /* then the object had changed, and the order was not carried out */
	struct strv noted; /* errors of this step that the user has seen */

	/* What the run waits for. */
	char *subject;
	int64_t since_ms;
	int64_t broken_since_ms;
	int64_t refused_since_ms;
	int64_t explained_ms;
	char *explained;
	bool explained_broken;
	struct reconcile_watch {
		uint64_t least_lag;  /* of subject so far */
		uint64_t most_bytes; /* in its raft directory; 0: not known */
		int64_t measured_ms;
	} watch;
};

int64_t reconcile_now(const struct run *run);
void reconcile_event(const struct run *run, enum reconcile_event_kind kind, const char *text);

/* Moves the deadline of the run, if options->idle_ms allows. */
void reconcile_note_progress(struct run *run);

/* While the plan's subject is behind: its time begins again whenever it gets on, and the plan's text says how far it is. */
int reconcile_watch(struct run *run, struct decision *decision, struct err *err) __attribute__((warn_unused_result));

/* Notes the node name of a server whose replica is gone: it tells what is left of it. Before each plan. */
void reconcile_note_gone(struct run *run);

/* The plan has no more use for the pending step: it has had its effect, or is dropped. */
void reconcile_finish_step(struct run *run);

/* The same while the plan waits for something else, if the effect shows. */
void reconcile_finish_if_shown(struct run *run);

/*
 * The plan wants this step, and its content is taken. Begins it; if it is the pending one, waits for its effect, orders it
 * again after a while, or gives up after limit_ms.
 */
int reconcile_step(struct run *run, struct step *step, int64_t limit_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
