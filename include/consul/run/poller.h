/*
 * consul/run/poller.h - the one way to wait: observe, pause, and observe again. Blocks.
 *
 * The poller makes the pause, checks the Lease before each turn, knows the deadline and which errors may pass, and remembers
 * what the loop waits for. A turn may take long: a write checks the Lease again (consul/run/progress.h).
 *
 *	struct poller poller = poller_on(cluster, 1000, deadline_ms);
 *
 *	while (poller_next(&poller, err)) {
 *		if (count_pods(cluster, &count, err) < 0)
 *			return -1;
 *		if (count == 0)
 *			return 0;
 *		if (poller_is_late(&poller))
 *			return err_set(err, ERR_TIMEOUT, "%d pods still run", count);
 *	}
 *	return -1;
 *
 * A change of several steps gives two functions to poller_run instead: look reads what is there, and act decides from
 * that alone what is next, and does it. So a run that was interrupted anywhere can be started again. scale, reap and rollout
 * (consul/run/reconcile.h), drills (consul/failover/drill.h) and recoveries (consul/recover/apply.h) are such changes.
 */
#ifndef CONSUL_RUN_POLLER_H
#define CONSUL_RUN_POLLER_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/run/ops.h"
#include "consul/run/progress.h"
#include "util/err.h"

struct poller_clock {
	void *context;
	int64_t (*now_ms)(void *context); /* NULL: clock_monotonic_ms */
	int (*sleep)(void *context, int64_t milliseconds, struct err *err); /* NULL: context is a struct kube_client */
};

/* Times are of its clock. The loop may change any field of the first group. */
struct poller {
	struct poller_clock clock;
	struct lease_check lease;
	int64_t interval_ms; /* between two turns */
	int64_t deadline_ms;
	bool has_begun; /* there was a turn, so the next one begins with a pause */
	bool at_once;   /* that pause is left out */

	/* Shows what the loop waits for; again: as last time. May be NULL. */
	void (*wait)(void *context, const char *text, bool again);
	void *context;    /* of wait, look and act */
	int64_t grace_ms; /* how long poller_run repeats an observation with a transient error */

	/* Kept by the poller. */
	bool blind; /* the last observation failed */
	int64_t blind_since_ms;
	char *waiting_for; /* the last text of poller_wait; NULL: none. Owned */
};

/* With the Lease of the cluster, whenever it is locked. */
struct poller poller_on(struct consul_cluster *cluster, int64_t interval_ms, int64_t deadline_ms);

/* Without a Lease. A pause waits for a login until deadline_ms at most (kube_client_sleep). */
struct poller poller_on_client(struct kube_client *client, int64_t interval_ms, int64_t deadline_ms);

/* With the clock and the Lease of ops, which may be simulated. */
struct poller poller_on_ops(const struct cluster_ops *ops, int64_t interval_ms, int64_t deadline_ms);

/* Needed only after poller_wait or poller_run. */
void poller_release(struct poller *poller);

/* Begins a turn: pauses, unless it is the first, and checks the Lease. False with err: interrupted, or the Lease is lost. */
bool poller_next(struct poller *poller, struct err *err) __attribute__((warn_unused_result));

int64_t poller_now(const struct poller *poller);
bool poller_is_late(const struct poller *poller); /* the deadline has come */
bool poller_is_last(const struct poller *poller); /* it will have come at the next turn */

/* Whether another turn may succeed where this one has failed (err_is_transient), and is in time. Then err is released. */
bool poller_retries(const struct poller *poller, struct err *err);

/* Says what the loop waits for. True: that is new. */
bool poller_wait(struct poller *poller, const char *text);

/* Reads what is there. */
typedef int poller_observe_fn(void *context, struct err *err);

/* Decides, and does at most one thing. *ret_over is false at first. -1 ends the loop. */
typedef int poller_act_fn(void *context, bool *ret_over, struct err *err);

/* Turns of look and act, until act says that it is over. No turn begins after the deadline: ERR_TIMEOUT. */
int poller_run(struct poller *poller, poller_observe_fn *look, poller_act_fn *act, struct err *err)
	__attribute__((warn_unused_result));

/* For look: replaces *state by a new one. On failure it stays as it was. */
int poller_observe(const struct cluster_ops *ops, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

#endif
