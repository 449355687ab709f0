/*
 * tasks/failover/drill.h - runs a failover drill: crashes one server on purpose, and records when each step of the
 * recovery happens.
 *
 * All functions are pure except drill_observe and drill_run. These two block, and access the cluster only through
 * struct cluster_ops (consul/run/ops.h).
 *
 * The leader is determined only from the responses of the servers that were not crashed. A leader is considered new if
 * the Raft term has increased, even if the same server was elected again. The crashed server's own responses are used
 * only after it has restarted.
 */
#ifndef TASKS_FAILOVER_DRILL_H
#define TASKS_FAILOVER_DRILL_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "consul/plan/plan.h"
#include "consul/run/reconcile.h"
#include "util/err.h"
#include "util/str.h"

/*
 * These are the events of a drill, in the order in which they are displayed. A drill may have only some of the events,
 * and they may happen in a different order.
 */
enum drill_mark_kind {
	DRILL_DOWN,        /* The crashed server does not respond, or its container has exited. */
	DRILL_LEADER_LOST, /* Only if the leader was crashed: no other server still reports it as the leader. */
	/*
	 * Only if the leader was crashed: all other servers report a leader in a later term, and the reported server
	 * confirms that it is the leader.
	 */
	DRILL_NEW_LEADER,
	DRILL_RESTARTED,   /* The server's container or new pod is running, or the server responds again. */
	DRILL_ALIVE,       /* All servers respond, and list the server as alive at its current address. */
	DRILL_VOTER,       /* All servers list the server as a voter at its current address, and it has caught up. */
	DRILL_VERDICT,     /* The verdict is as good as before the crash, the pod is ready, and Kubernetes reports the restart. */
};
#define DRILL_MARKS 7

const char *drill_mark_name(enum drill_mark_kind kind); /* Returns the name used in reports, such as "leader-lost". */

struct drill_mark {
	bool expected; /* True if the event applies to this drill. */
	bool happened;
	bool unseen;   /* True if the event was not observed directly, but inferred from its effects. */
	int64_t at_ms; /* The time from the crash to the first observation that shows the event. */
	char *who;     /* Owned. The new leader for DRILL_NEW_LEADER, the verdict for DRILL_VERDICT, or NULL. */
};

/* A drill records one crash and the events that follow it. The struct owns its strings. */
struct drill {
	char *victim;        /* The pod of the crashed server. */
	char *pod_uid;
	bool led;
	int64_t restarts;    /* The container's restart count before the crash. */
	uint64_t term;       /* The Raft term before the crash. */
	enum verdict before; /* The verdict before the crash. */
	bool in_doubt;       /* The response to the crash request was lost, and Kubernetes shows no crash yet. */
	struct drill_mark marks[DRILL_MARKS];
	int64_t observations;    /* The number of observations since the crash. */
	int64_t since_ms;        /* The time from the crash to the end of the last observation. */
	int64_t longest_interval_ms; /* The longest time between two observations. Event times are only this precise. */
};

#define DRILL_INIT { 0 }
void drill_release(struct drill *drill);

/*
 * Decides whether the server in pod may be crashed now. If pod is NULL, the leader is chosen.
 *
 * All servers must respond, agree on a leader, be stable voters, and list each other as alive. No other change may be
 * in progress, and the remaining servers must form a quorum. The crash must not erase the last copy of the data, writes
 * must be committed, and the certificates must allow the server to rejoin (rules 7, 9 and 10 in consul/plan/plan.h).
 *
 * The decision is DECISION_DONE if the crash is allowed, and *ret_pod is then borrowed from state. Otherwise it is
 * DECISION_REFUSE, with is_transient set if the crash might be allowed later. The caller releases ret_decision.
 */
void drill_check(const struct cluster_state *state, const char *pod, const char **ret_pod, struct decision *ret_decision);

/* Initializes ret_drill just before the crash, from the state in which drill_check allowed the crash. */
void drill_begin(const struct cluster_state *state, const char *pod, struct drill *ret_drill);

/*
 * Updates the drill from a state that was observed since_ms after the crash. Records each event that this state is the
 * first to show. Returns a mask in which the bit (1 << kind) is set for each newly recorded event.
 *
 * If the response to the crash request was lost (drill->in_doubt), no event is recorded until Kubernetes reports that
 * the container has exited or was replaced. Failed queries to the server do not prove the crash, because the connection
 * problem that lost the response may also affect the queries.
 */
unsigned drill_take(struct drill *drill, const struct cluster_state *state, int64_t since_ms);

bool drill_is_over(const struct drill *drill); /* Returns true if all expected events have happened. */

/*
 * Returns a new string that describes the event to users, such as "consul-2 is the new leader". The event need not have
 * happened yet.
 */
char *drill_mark_text(const struct drill *drill, enum drill_mark_kind kind) __attribute__((warn_unused_result));

/* Adds to list the descriptions of the expected events that have not happened yet. */
void drill_list_missing(const struct drill *drill, struct strv *list);

/* ------------------------------------------------------------------------------------------ the loop */

/*
 * This callback runs once after the crash, when drill->observations is 0, and then after each observation. marks is the
 * result of drill_take, and may be 0.
 */
typedef void drill_notify(void *context, const struct drill *drill, unsigned marks);

struct drill_options {
	const char *pod;      /* The pod to crash, or NULL for the leader. */
	int64_t deadline_ms;  /* The deadline, as a time from ops->now_ms. */
	drill_notify *notify; /* The three callbacks are optional. Each is passed `context`. */

	/*
	 * This callback reports why the crash is delayed. Either a safety rule forbids the crash for now, or the
	 * cluster could not be observed.
	 */
	void (*wait)(void *context, const char *text);

	/*
	 * This callback runs just before the crash, with the chosen pod. If it returns -1, no server is crashed and
	 * drill_run fails with err.
	 */
	int (*prepare)(void *context, const struct cluster_state *state, const char *pod, struct err *err);

	void *context;
};

#define DRILL_INTERVAL_MS ((int64_t)100)        /* The time between two observations after the crash. */
/*
 * If the crash request gets no response, the drill waits this long for evidence that the server has crashed. The
 * request runs a command in the pod, which takes far less time than this.
 */
#define DRILL_DOUBT_MS    ((int64_t)30 * 1000)

/*
 * Observes the cluster until drill_check allows the crash. Temporary refusals and failed observations are tolerated for
 * RECONCILE_GRACE_MS. If the crash is refused, fails with ERR_REFUSED and the reason from drill_check. Also fails if
 * the chosen server would not start again.
 *
 * Initialize ret_state with CLUSTER_STATE_INIT, and release it even if the call fails. *ret_pod is borrowed from
 * ret_state.
 */
int drill_observe(const struct cluster_ops *ops, const struct drill_options *options, struct cluster_state *ret_state,
		  const char **ret_pod, struct err *err) __attribute__((warn_unused_result));

/*
 * Waits like drill_observe, crashes the server, and observes the cluster until the drill is over. The time of the crash
 * is taken to be halfway between the crash request and its response.
 *
 * Initialize ret_drill with DRILL_INIT, and release it even if the call fails. It contains the events observed so far.
 * If its victim is NULL, no server was crashed. After ERR_INTERRUPTED, the victim may or may not have been crashed.
 *
 * An ERR_TIMEOUT error lists the events that have not happened. If the response to the crash request was lost, the
 * function fails with the error of that request only if no crash is observed within DRILL_DOUBT_MS. If the server has a
 * pending raft/peers.json file, the function fails with ERR_FAILED without crashing the server, because the restart
 * would change the server's peers.
 */
int drill_run(const struct cluster_ops *ops, const struct drill_options *options, struct drill *ret_drill,
	      struct err *err) __attribute__((warn_unused_result));

#endif
