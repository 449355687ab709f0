/*
 * consul/run/goal_run.h - takes a cluster to a goal (consul/plan/plan.h), for `scale`, `reap`, `restart`, `replace` and
 * the stages of `deploy`. The functions block.
 *
 *   1. Observe the cluster, and compute the whole plan (consul/plan/preview.h).
 *   2. Stop if the plan is refused or empty, or if this is a dry run. Except in a dry run, an empty plan still undoes
 *      the temporary changes that an earlier run made to the StatefulSet.
 *   3. Obtain the approval (consul/run/approval.h), which also acquires the Lease.
 *   4. Call the caller's `prepare`, for example to save a snapshot.
 *   5. Execute the plan (consul/run/reconcile.h), and release the Lease unless the caller already had it.
 *   6. Observe the cluster again, and report the result.
 *
 * A failure skips the remaining steps, except that the Lease is released and the failure is reported.
 */
#ifndef CONSUL_RUN_GOAL_RUN_H
#define CONSUL_RUN_GOAL_RUN_H

#include "consul/plan/preview.h"
#include "consul/run/approval.h"
#include "consul/run/progress.h"
#include "consul/run/reconcile.h"

enum goal_event_kind {
	GOAL_RUN_BEGINS,
	GOAL_RUN_OBSERVES,  /* The observation for a plan starts. It takes several seconds if a server hangs. */
	GOAL_RUN_OBSERVED,  /* run->preview has the current state and its assessment. */
	GOAL_RUN_PLANNED,   /* run->preview has the plan. `asks` says whether a prompt follows. */
	GOAL_RUN_PROCEEDS,  /* `step` is an event of the loop. */
	GOAL_RUN_STOPPED,   /* The approved change has failed with `err`. `result` is NULL if no step has started. */
	GOAL_RUN_EXECUTED,  /* The last step has taken effect. */
	GOAL_RUN_VERIFIED,  /* `state` is the cluster after the change. */
	GOAL_RUN_HAS_NOTES, /* `notes` tell the user what remains to be done. `err` is set if the run has failed. */
	GOAL_RUN_ENDS,
};

/* All pointers are borrowed, and are NULL unless the kind mentions them. */
struct goal_event {
	enum goal_event_kind kind;
	bool asks;
	const struct reconcile_event *step;
	const struct reconcile_result *result;
	const struct cluster_state *state;
	const struct strv *notes;
	const struct err *err;
};

struct goal_run;

/* Describes who runs the change. cmd/common/change.h provides the real user. */
struct goal_user {
	struct approval_user approval;
	struct progress progress;
	void *context;
	/* Calls cluster_lock in the user's name, and shows who holds the Lease in the meantime. */
	int (*lock)(void *context, struct consul_cluster *cluster, const char *label, int64_t deadline_ms,
		    struct err *err);
	void (*show)(void *context, const struct goal_run *run, const struct goal_event *event);
};

struct goal_run {
	/* The caller sets the members of this group, and initializes the others to zero. All pointers are borrowed. */
	struct consul_cluster *cluster;
	const struct goal *goal;
	struct goal_user user;
	const char *label; /* For example "scale 5". Other users see it in the Lease. */
	/* The timer restarts after the prompt. Unless the user has specified --timeout, progress also restarts it. */
	int64_t timeout_ms;
	bool is_dry_run;
	bool continues;    /* The command may already have changed the cluster. This affects only the messages. */
	bool follows_step; /* See struct reconcile_options. */
	bool is_stage;     /* The caller later waits for the client agents, and reports the cluster's health. */
	int (*prepare)(const struct goal_run *run, struct err *err); /* Called with the Lease held. May be NULL. */
	void *prepare_context;

	/* These members are the result. */
	bool can_resume; /* The run has failed after its approval, so the caller should print how to resume. */
	bool has_scaled; /* The StatefulSet has the number of replicas of a GOAL_SCALE. */

	struct cluster_ops ops;
	struct preview preview;
	int64_t started_ms, deadline_ms;
	int64_t planned_steps; /* The number of steps in the last plan, or 0 if unknown. */
	int64_t replicas;      /* The replica count before the first step, or 0 if unknown. */
	struct strv copied;    /* The servers whose service registrations the plan copies. */
	struct strv services;  /* The services expected to be registered again after the change. */
	bool is_confirmed;     /* The user has approved the last plan. */
	bool is_lease_refused;
	bool has_locked;    /* This run, rather than its caller, acquired the Lease. */
	bool lacks_minimum; /* A failed request has kept `scale` from updating autopilot's min_quorum. */
};

/*
 * Runs all steps. Returns 0 if the goal was reached, if there was nothing to do, or after a dry run. Fails with the
 * errors of consul/run/reconcile.h and consul/run/approval.h. The struct needs no release.
 */
int goal_run(struct goal_run *run, struct err *err) __attribute__((warn_unused_result));

/*
 * Only runs the loop of step 5, for a caller that has its own approval and holds the Lease. That caller also sets
 * `ops`, `started_ms` and `deadline_ms`.
 */
int goal_run_reconcile(struct goal_run *run, struct err *err) __attribute__((warn_unused_result));

/* Calls history_save, and warns if the history was not saved. Call it before the first server is stopped. */
int goal_save_history(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

/* Adds a hint to run `health` if `err` is a timeout. Use it for failures before the first change. Returns -1. */
int goal_hint_health(const struct consul_cluster *cluster, struct err *err);

#endif
