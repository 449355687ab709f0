/*
 * consul/run/poller.h - the polling loop that all commands use to wait: observe, pause, and observe again. The
 * functions block.
 *
 * The poller pauses between iterations, checks the Lease before each iteration, tracks the deadline, decides which
 * errors to retry, and remembers what the loop is waiting for. Because an iteration can take a long time, the Lease
 * must be checked again before each write (consul/run/progress.h).
 *
 *     struct poller poller = poller_on(cluster, 1000, deadline_ms);
 *     while (poller_next(&poller, err)) {
 *             if (count_pods(cluster, &count, err) < 0)
 *                     return -1;
 *             if (count == 0)
 *                     return 0;
 *             if (poller_is_late(&poller))
 *                     return err_set(err, ERR_TIMEOUT, "%d pods are still running", count);
 *     }
 *     return -1;
 *
 * A change with several steps passes two functions to poller_run instead. `look` observes the cluster, and `act`
 * chooses and performs the next step based only on that observation. As a result, a run can be restarted after an
 * interruption at any point. Scaling, reaping and rollouts (consul/run/reconcile.h), failover tests
 * (tasks/failover/drill.h) and recoveries (tasks/recover/apply.h) work this way.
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
	int64_t (*now_ms)(void *context); /* If NULL, clock_monotonic_ms is used. */
	/* If this callback is NULL, kube_client_sleep is used, so `context` must be a struct kube_client. */
	int (*sleep)(void *context, int64_t milliseconds, struct err *err);
};

/*
 * This struct holds the state of one polling loop. All times refer to `clock`. The loop may change any field in the
 * first group.
 */
struct poller {
	struct poller_clock clock;
	struct lease_check lease;
	int64_t interval_ms; /* The pause between iterations. */
	int64_t deadline_ms;
	bool has_begun; /* An iteration has run, so the next one starts with a pause. */
	bool at_once;   /* Skip the next pause. */

	/*
	 * This callback shows what the loop is waiting for. `again` is true if the text has not changed. The callback
	 * may be NULL.
	 */
	void (*wait)(void *context, const char *text, bool again);
	void *context;    /* Passed to `wait`, `look` and `act`. */
	int64_t grace_ms; /* How long poller_run retries an observation after transient errors. */

	/* The poller maintains the remaining fields. */
	bool blind; /* The last observation failed. */
	int64_t blind_since_ms;
	char *waiting_for; /* The last text passed to poller_wait, or NULL. Owned by the poller. */
};

/* Returns a poller that also checks the cluster's Lease, if this process holds the Lease. */
struct poller poller_on(struct consul_cluster *cluster, int64_t interval_ms, int64_t deadline_ms);

/*
 * Returns a poller that checks no Lease. If the user's credentials for the API server have expired, a pause also waits
 * for the new login, but not beyond `deadline_ms` (see kube_client_sleep).
 */
struct poller poller_on_client(struct kube_client *client, int64_t interval_ms, int64_t deadline_ms);

/* Returns a poller that uses the clock and the Lease of `ops`, which may be simulated. */
struct poller poller_on_ops(const struct cluster_ops *ops, int64_t interval_ms, int64_t deadline_ms);

/* Frees the poller's resources. This is required only after poller_wait or poller_run. */
void poller_release(struct poller *poller);

/*
 * Starts an iteration. Pauses first, except in the first iteration, and then checks the Lease. Returns false and sets
 * `err` if the run was interrupted or the Lease was lost.
 */
bool poller_next(struct poller *poller, struct err *err) __attribute__((warn_unused_result));

int64_t poller_now(const struct poller *poller);
bool poller_is_late(const struct poller *poller); /* True if the deadline has passed. */
bool poller_is_last(const struct poller *poller); /* True if the deadline will pass before the next iteration. */

/*
 * Returns whether `err` is transient (err_is_transient) and the deadline has not passed, so that the loop should retry.
 * If so, releases `err`.
 */
bool poller_retries(const struct poller *poller, struct err *err);

/* Reports what the loop is waiting for. Returns true if the text differs from the previous one. */
bool poller_wait(struct poller *poller, const char *text);

/* A function of this type observes the current state. */
typedef int poller_observe_fn(void *context, struct err *err);

/*
 * A function of this type chooses and performs at most one action. It sets *ret_over, which is initially false, when
 * the loop is finished. Returning -1 aborts the loop.
 */
typedef int poller_act_fn(void *context, bool *ret_over, struct err *err);

/*
 * Calls `look` and `act` repeatedly until `act` sets *ret_over. Fails with ERR_TIMEOUT instead of starting an iteration
 * after the deadline.
 */
int poller_run(struct poller *poller, poller_observe_fn *look, poller_act_fn *act, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Replaces *state with a new observation. Call this function from the `look` callback of poller_run. After a failure,
 * *state is unchanged.
 */
int poller_observe(const struct cluster_ops *ops, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

#endif
