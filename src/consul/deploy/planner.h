/* This header declares the state and functions that the source files of deploy_plan share. */
#ifndef CONSUL_DEPLOY_PLANNER_H
#define CONSUL_DEPLOY_PLANNER_H

#include "consul/deploy/plan.h"
#include "consul/plan/plan.h"

struct stage_planner {
	const struct deploy_request *request;
	const struct deploy_wanted *wanted;
	const struct deploy_existing *existing;
	struct deploy_observed *observed;
	const struct deploy_history *history;
	struct deploy_plan *plan;

	/* The following members describe the cluster after the stages that have been planned so far. */
	struct deploy_step step;
	struct apply_list objects; /* Borrowed from the last stage with objects. Empty if there is no such stage. */
	bool can_predict;          /* observed->servers is a reliable basis for predictions. */
	bool has_restarted;
};

/* Appends a stage. The result is valid until the next call. */
struct deploy_stage *stage_add(struct stage_planner *planner, enum deploy_stage_kind kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Adds the object KIND/NAME + suffix to stage->writes, where NAME is the cluster's name. */
void stage_writes(const struct stage_planner *planner, struct deploy_stage *stage, const char *kind, const char *suffix);

/*
 * Adds the record ConfigMap to stage->writes, unless the user lacks permission to read it or it belongs to another
 * tool.
 */
void stage_writes_record(const struct stage_planner *planner, struct deploy_stage *stage);

/*
 * Stores reason as the plan's refusal, unless the plan already has a refusal that is at least as permanent. Always
 * empties reason.
 */
void stage_refuse(struct stage_planner *planner, const struct deploy_stage *stage, enum deploy_obstacle obstacle,
		  struct err *reason);

/*
 * Simulates the steps toward the goal on the predicted state, and adds the resulting restarts, writes, losses and
 * refusal to the stage. `is_lenient` is true for a stage that repairs or finishes a rollout. The simulation refuses
 * such a stage only if the stage endangers the data or if a pod cannot start.
 */
void stage_predict(struct stage_planner *planner, struct deploy_stage *stage, const struct goal *goal, bool is_lenient);

/*
 * Adds a server to stage->restarts that the prediction may have missed, for example because its restart has already
 * begun.
 */
void stage_restarts_too(struct deploy_stage *stage, const char *server);

/* Returns whether the user has permission to query the servers. */
bool stage_may_query(const struct cluster_state *state);

/*
 * Adds STAGE_EXPAND, STAGE_DELETE_SET with its STAGE_RECREATE, and STAGE_VOLUMES, as far as they are needed
 * (plan_volumes.c).
 */
void plan_volume_stages(struct stage_planner *planner);

/*
 * plan_recreation adds STAGE_RECREATE for a cluster whose StatefulSet was deleted. plan_object_stages adds
 * STAGE_TOKEN_FILE, STAGE_TOKENS and STAGE_OBJECTS. Both are in plan_objects.c.
 */
int plan_recreation(struct stage_planner *planner, struct err *err) __attribute__((warn_unused_result));
int plan_object_stages(struct stage_planner *planner, struct err *err) __attribute__((warn_unused_result));

#endif
