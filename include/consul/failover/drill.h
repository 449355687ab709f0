/*
 * consul/failover/drill.h - crashes one server on purpose, and records what the cluster does about it, with times.
 *
 * Pure but for drill_observe and drill_run, which block, and reach the cluster through its operations only (consul/run/ops.h).
 *
 * Only the other servers tell who leads, and a leader counts as new when raft's term is later: it may be the same server
 * again. What the crashed server says about itself counts from its return on.
 */
#ifndef CONSUL_FAILOVER_DRILL_H
#define CONSUL_FAILOVER_DRILL_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "consul/plan/plan.h"
#include "consul/run/reconcile.h"
#include "util/err.h"
#include "util/str.h"

/* The events of a drill, as they are shown. Not every drill has all of them, or in this order. */
enum drill_mark_kind {
	DRILL_DOWN,        /* the server does not answer, or its container has ended */
	DRILL_LEADER_LOST, /* only if it was the leader: no other server names it as leader any more */
	DRILL_NEW_LEADER,  /* only if it was the leader: all others name a leader of a later term, which says so itself; who: its pod */
	DRILL_RESTARTED,   /* its container runs again, or it answers again, or its new pod runs */
	DRILL_ALIVE,       /* all servers answer, and list it as alive with its present address */
	DRILL_VOTER,       /* all servers have it as a voter with that address, and it follows a leader without lag */
	DRILL_VERDICT,     /* the verdict is as good as before, the pod is ready, and Kubernetes knows of the restart; who: the verdict */
};
#define DRILL_MARKS 7

const char *drill_mark_name(enum drill_mark_kind kind); /* "down", "leader-lost", … : as in reports */

struct drill_mark {
	bool expected; /* in this drill */
	bool happened;
	bool unseen;   /* it happened between two observations, since the later one shows its consequence */
	int64_t at_ms; /* since the crash, in the first observation that shows it */
	char *who;     /* NULL: no server. Owned */
};

/* One crash and its consequences. Owns its strings. */
struct drill {
	char *victim;        /* pod */
	char *pod_uid;
	bool led;
	int64_t restarts;    /* of its container, before */
	uint64_t term;       /* raft's, before */
	enum verdict before; /* the verdict */
	bool in_doubt;       /* the answer to the crash order was lost, and Kubernetes does not show a crash yet */
	struct drill_mark marks[DRILL_MARKS];
	int64_t observations;    /* observations since the crash */
	int64_t since_ms;        /* when the last one was complete, since the crash */
	int64_t longest_interval_ms; /* the longest time between two: how exact the times are */
};

#define DRILL_INIT { 0 }
void drill_release(struct drill *drill);

/*
 * Whether the server in pod (NULL: the leader) may be crashed now. All servers must agree on a leader, answer, be stable
 * voters, and list each other as alive; no other change may be in progress; and the others must be a quorum. DECISION_DONE:
 * it may, and *ret_pod is borrowed from the state. DECISION_REFUSE: it may not; with is_transient perhaps later. The caller
 * releases ret_plan.
 */
void drill_check(const struct cluster_state *state, const char *pod, const char **ret_pod, struct decision *ret_decision);

/* A drill that is about to begin, from the state that allowed it. */
void drill_begin(const struct cluster_state *state, const char *pod, struct drill *ret_drill);

/*
 * Reads a state, taken since_ms after the crash. Marks the events that it shows for the first time, and returns a bit
 * (1 << kind) for each. Marks nothing while the crash is in doubt: until Kubernetes reports that the container has ended
 * or is another one. A server that does not answer proves nothing, since its answer may have been lost.
 */
unsigned drill_take(struct drill *drill, const struct cluster_state *state, int64_t since_ms);

bool drill_is_over(const struct drill *drill); /* all expected events have happened */

/* "consul-2 is the new leader": for users, also if it has not happened. New string. */
char *drill_mark_text(const struct drill *drill, enum drill_mark_kind kind) __attribute__((warn_unused_result));

/* Adds the texts of the expected events that have not happened. */
void drill_list_missing(const struct drill *drill, struct strv *list);

/* ------------------------------------------------------------------------------------------ the loop */

/* After the crash (drill->observations is 0 then), and after each observation. marks: as from drill_take; may be 0. */
typedef void drill_notify(void *context, const struct drill *drill, unsigned marks);

struct drill_options {
	const char *pod;      /* NULL: the leader */
	int64_t deadline_ms;  /* of ops->now_ms */
	drill_notify *notify; /* this and those below may be NULL; all get context */

	/* Why the crash has to wait: a refusal that may pass, or an observation that failed. */
	void (*wait)(void *context, const char *text);

	/* Right before the crash, with the pod that was chosen. -1: no crash, and drill_run fails with err. */
	int (*prepare)(void *context, const struct cluster_state *state, const char *pod, struct err *err);

	void *context;
};

#define DRILL_INTERVAL_MS ((int64_t)100)        /* between two observations */
#define DRILL_DOUBT_MS    ((int64_t)30 * 1000)  /* a crash that does not show by then did not happen; an exec ends well before */

/*
 * Observes until drill_check allows the crash. Tolerates refusals that may pass, and failing observations, for
 * RECONCILE_GRACE_MS. ERR_REFUSED: the reason of drill_check. The caller releases ret_state (CLUSTER_STATE_INIT) in either
 * case; *ret_pod is borrowed from it.
 */
int drill_observe(const struct cluster_ops *ops, const struct drill_options *options, struct cluster_state *ret_state,
		  const char **ret_pod, struct err *err) __attribute__((warn_unused_result));

/*
 * Does what drill_observe does, crashes the server, and observes until the drill is over. The caller releases ret_drill
 * (DRILL_INIT) in either case; it has what was seen. victim NULL: no server was crashed (after ERR_INTERRUPTED one may have
 * been). ERR_TIMEOUT: names what has not happened. If the answer to the crash order was lost, its err is returned only
 * when no crash shows for DRILL_DOUBT_MS. A server with a waiting raft/peers.json is not crashed, since the restart would
 * change its peers: ERR_FAILED.
 *
 * The time of the crash is the middle between the order and its answer.
 */
int drill_run(const struct cluster_ops *ops, const struct drill_options *options, struct drill *ret_drill,
	      struct err *err) __attribute__((warn_unused_result));

#endif
