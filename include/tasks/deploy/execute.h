/*
 * tasks/deploy/execute.h - runs a deploy. The executor observes the cluster, computes a plan
 * (tasks/deploy/plan/plan.h), runs the first stage, and repeats. The functions block.
 */
#ifndef TASKS_DEPLOY_EXECUTE_H
#define TASKS_DEPLOY_EXECUTE_H

#include "tasks/deploy/plan/plan.h"
#include "tasks/deploy/read/cluster.h"
#include "consul/run/approval.h"
#include "consul/run/ops.h"

/*
 * A round holds one observation of the cluster and the plan computed from it. The struct must be zero-initialized, and
 * must not be moved.
 */
struct deploy_round {
	struct deploy_observed observed;
	struct deploy_wanted wanted;
	struct deploy_plan plan;
};

void deploy_round_release(struct deploy_round *round);

/*
 * A deploy accesses Kubernetes, Consul and the user only through these operations. The tests provide a simulated
 * implementation.
 */
struct deploy_ops {
	void *context;
	struct cluster_ops cluster; /* For the clock and the Lease. */
	struct approval_user user;
	int64_t stage_timeout_ms;

	/* The operations in this group do not change the cluster's objects. */
	int (*read)(void *context, const struct deploy_request *request, struct deploy_existing *ret, struct err *err);
	/*
	 * If the cluster is live, tests the changes to its existing objects with a server-side dry run. Also plans the
	 * objects of the snapshot schedule, and reads observed.storage.
	 */
	int (*test)(void *context, struct deploy_round *round, struct err *err);
	/*
	 * Observes the servers. wants is a bit mask of enum observe_wants. The caller releases ret even after a
	 * failure.
	 */
	int (*observe)(void *context, unsigned wants, struct cluster_state *ret, struct err *err);
	int (*can_expand)(void *context, const char *claim, const char *size, bool *ret_can, struct err *err);
	/*
	 * Completes the observation in `round`. Reads the services that are registered on the servers, and looks for
	 * problems that would keep a new pod from starting. If volumes will be replaced, also checks whether new
	 * volumes can be provisioned.
	 */
	int (*inspect)(void *context, struct deploy_round *round, struct err *err);
	/* Prints the warnings, and runs the preflight checks for all stages. */
	int (*review)(void *context, struct deploy_round *round, struct err *err);
	/* Prints a plan that the user has not seen. */
	void (*show)(void *context, const struct deploy_round *round);
	/* Takes the Lease, unless the run already holds it or the cluster is new. */
	int (*lock)(void *context, const struct deploy_existing *existing, bool *ret_has_locked, struct err *err);
	void (*unlock)(void *context);

	void (*announce)(void *context, const struct deploy_round *round, const struct deploy_stage *stage);
	void (*notify)(void *context, const char *line);

	/*
	 * The following operations change the cluster. Most of them check the Lease before each write. The final `wait`
	 * releases the Lease.
	 */
	int (*apply)(void *context, struct deploy_objects *objects, bool begins_rollout, struct err *err);
	int (*apply_set)(void *context, struct deploy_objects *objects, struct err *err);
	/*
	 * Writes the ConfigMap NAME-record, which keeps a copy of the cluster's settings
	 * (consul/definition/record_configmap.h). A failure only causes a warning, unless is_required is true.
	 */
	int (*record)(void *context, bool is_required, struct err *err);
	/* Sets MANIFEST_ANNOTATION_PAUSED, or removes it if value is NULL. */
	int (*mark_pause)(void *context, const char *value, struct err *err);
	/* Replaces the outdated pods (GOAL_ROLLOUT) of the StatefulSet that the stage has applied. */
	int (*replace_pods)(void *context, const struct deploy_round *round, struct deploy_stage *stage, struct err *err);
	int (*pursue)(void *context, const struct goal *goal, struct err *err);
	/*
	 * Waits until all servers are voters, and sets up ACLs. If stage->is_final is false, also fails if the
	 * cluster's health is CRITICAL or UNKNOWN after the wait, so that the next stage does not start.
	 */
	int (*wait)(void *context, const struct deploy_round *round, const struct deploy_stage *stage, struct err *err);
	/* Performs each stage that has no dedicated callback, such as STAGE_CERTIFICATE and STAGE_SCHEDULE. */
	int (*perform)(void *context, struct deploy_round *round, const struct deploy_stage *stage, struct err *err);
};

/*
 * Observes the cluster and computes a plan. If is_patient is true and the plan is refused for a reason that may be
 * temporary, tries again for up to RECONCILE_GRACE_MS. The result replaces the contents of round. The caller releases
 * round even after a failure.
 */
int deploy_prepare(const struct deploy_ops *ops, const struct deploy_request *request, const struct deploy_history *history,
		   bool is_patient, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/*
 * Runs all stages. No stage starts until the whole plan has passed its checks and is approved
 * (consul/run/approval.h). ret_last receives
 * the last round. If the first stage of that round has `pauses` set, the function has succeeded without running it.
 * The caller releases history and ret_last even after a failure.
 */
int deploy_execute(const struct deploy_ops *ops, const struct deploy_request *request, struct deploy_history *history,
		   struct deploy_round *ret_last, struct err *err) __attribute__((warn_unused_result));

#endif
