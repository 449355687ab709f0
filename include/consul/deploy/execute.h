/*
 * consul/deploy/execute.h - runs a deploy: observes the cluster, plans (consul/deploy/plan.h), runs the first stage, and starts
 * again. Blocks.
 */
#ifndef CONSUL_DEPLOY_EXECUTE_H
#define CONSUL_DEPLOY_EXECUTE_H

#include "consul/deploy/plan.h"
#include "consul/run/ops.h"

/* One observation, and the plan for it. Starts as zeros, and must not be moved. */
struct deploy_round {
	struct deploy_observed observed;
	struct deploy_wanted wanted;
	struct deploy_plan plan;
};

void deploy_round_release(struct deploy_round *round);

/* Everything that a deploy does to the outside: Kubernetes, Consul and the user, or the simulation of the tests. */
struct deploy_ops {
	void *context;
	struct cluster_ops cluster; /* for the clock and the Lease */
	int64_t stage_timeout_ms;

	/* These change nothing. */
	int (*read)(void *context, const struct deploy_request *request, struct deploy_existing *ret, struct err *err);
	/* Lets the API server test the wanted objects, and adds the snapshot schedule. */
	int (*test)(void *context, struct deploy_round *round, struct err *err);
	/* wants is a set of enum observe_wants. The caller releases ret in either case. */
	int (*observe)(void *context, unsigned wants, struct cluster_state *ret, struct err *err);
	int (*can_expand)(void *context, const char *claim, const char *size, bool *ret_can, struct err *err);
	/* Adds the start blockers and registrations to the observed servers, and checks the supply of new volumes. */
	int (*inspect)(void *context, struct deploy_round *round, struct err *err);
	/* Prints the warnings, and runs the preflight checks for all stages. */
	int (*review)(void *context, struct deploy_round *round, struct err *err);
	/* Asks the user, unless earlier responses cover the plan. */
	int (*confirm)(void *context, const struct deploy_round *round, bool *ret_has_asked, struct err *err);
	/* Takes the Lease, unless the run holds it or the cluster is new. */
	int (*lock)(void *context, const struct deploy_existing *existing, bool *ret_has_locked, struct err *err);

	void (*announce)(void *context, const struct deploy_round *round, const struct deploy_stage *stage);
	void (*notify)(void *context, const char *line);

	/* These check the Lease before each write. */
	int (*apply)(void *context, struct deploy_objects *objects, bool begins_rollout, struct err *err);
	int (*apply_set)(void *context, struct deploy_objects *objects, struct err *err);
	/* Writes the record. A failure is only a warning, unless is_required. */
	int (*record)(void *context, bool is_required, struct err *err);
	/* Pursues GOAL_ROLLOUT for the StatefulSet that the stage has applied. */
	int (*replace_pods)(void *context, const struct deploy_round *round, struct deploy_stage *stage, struct err *err);
	int (*pursue)(void *context, const struct goal *goal, struct err *err);
	/* Waits until all servers vote, and sets up ACLs. Before a further stage, fails if there is no quorum. */
	int (*wait)(void *context, const struct deploy_round *round, const struct deploy_stage *stage, struct err *err);
	/* Performs a stage that is a single operation. */
	int (*perform)(void *context, struct deploy_round *round, const struct deploy_stage *stage, struct err *err);
};

/*
 * Observes the cluster and plans. If is_patient, repeats that for a while as long as the plan's refusal may be transient. round
 * is replaced, and the caller releases it in either case.
 */
int deploy_prepare(const struct deploy_ops *ops, const struct deploy_request *request, const struct deploy_history *history,
		   bool is_patient, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/*
 * Runs all stages. Nothing is written before the plan for all stages has passed its checks with the Lease held, and after the
 * last question. The caller releases history and ret_last, the last round, in either case.
 */
int deploy_execute(const struct deploy_ops *ops, const struct deploy_request *request, struct deploy_history *history,
		   struct deploy_round *ret_last, struct err *err) __attribute__((warn_unused_result));

#endif
