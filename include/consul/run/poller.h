/*
 * consul/run/poller.h - the loop of every change that takes several steps: observe, decide, do one thing, wait, again. Blocks.
 *
 * The loop renews the Lease before each turn, repeats an observation that fails for now, keeps the deadline, and remembers
 * what it waits for. A change adds two functions: observe reads what is there, and act decides from that alone what is
 * next, and does it. So a run that was interrupted anywhere can be started again.
 *
 * scale, reap and rollout (consul/run/reconcile.h), drills (consul/failover/drill.h) and recoveries (consul/recover/apply.h)
 * are such changes. Changes of ACLs, certificates and gossip keys can be, too:
 *
 *	struct cluster_ops ops;
 *
 *	ops_kube(&kube, &ops);
 *	poller = (struct poller){ .ops = &ops, .observe = read_keys, .act = do_next_step, .context = &rotation,
 *	                        .deadline_ms = deadline_ms, .interval_ms = 1000, .grace_ms = 20000 };
 *	status = poller_run(&poller, err);
 *	poller_release(&poller);
 */
#ifndef CONSUL_RUN_POLLER_H
#define CONSUL_RUN_POLLER_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/run/ops.h"
#include "util/err.h"

/* Times are of ops->now_ms. observe and act may change interval_ms, grace_ms and deadline_ms. */
struct poller {
	const struct cluster_ops *ops; /* only keep, now_ms and sleep are used */

	/* Reads what is there. An error that leaves it open (err_is_transient) is tolerated for grace_ms. */
	int (*observe)(void *context, struct err *err);

	/* Decides, and does at most one thing. *ret_over is false at first. -1 ends the loop. */
	int (*act)(void *context, bool *ret_over, struct err *err);

	/* What the loop waits for; again: as last time. May be NULL. */
	void (*wait)(void *context, const char *text, bool again);

	void *context;
	int64_t deadline_ms; /* no turn begins after it: ERR_TIMEOUT */
	int64_t interval_ms; /* between two turns */
	int64_t grace_ms;

	/* Kept by the loop; 0 at first. */
	bool at_once;          /* set by act: the next turn need not wait */
	bool blind;            /* the last observation failed */
	int64_t blind_since_ms;
	char *waiting_for;     /* the last text of poller_wait; NULL: none. Owned */
};

int poller_run(struct poller *poller, struct err *err) __attribute__((warn_unused_result));
void poller_release(struct poller *poller);

/* For observe: replaces *state by a new one. On failure it stays as it was. */
int poller_observe(const struct poller *poller, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/* For act: says what the loop waits for. */
void poller_wait(struct poller *poller, const char *text);

int64_t poller_now(const struct poller *poller);

#endif
