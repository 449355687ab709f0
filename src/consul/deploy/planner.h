/* What the files of deploy_plan share. */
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

	/* The cluster as the stages so far leave it. */
	struct deploy_step step;
	struct apply_list objects; /* borrowed from the last stage that has objects; empty: they are as observed */
	bool can_predict;          /* observed->servers is reliable */
	bool has_restarted;
};

/* Appends a stage. The result is valid until the next call. */
struct deploy_stage *stage_add(struct stage_planner *planner, enum deploy_stage_kind kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Adds the object KIND/NAMESUFFIX to what the stage writes, where NAME is the cluster's name. */
void stage_writes(const struct stage_planner *planner, struct deploy_stage *stage, const char *kind, const char *suffix);

/* Adds the record, unless the user may not read it or it belongs to another tool. */
void stage_writes_record(const struct stage_planner *planner, struct deploy_stage *stage);

/* Keeps the first refusal of the plan, and empties reason. */
void stage_refuse(struct stage_planner *planner, const struct deploy_stage *stage, enum deploy_obstacle obstacle,
		  struct err *reason);

/*
 * Follows the steps toward the goal on the predicted state, and adds their restarts, writes, losses and refusal to the stage. A
 * lenient stage repairs or finishes a rollout, so only a danger to the data or a pod that cannot start refuses it in advance.
 */
void stage_predict(struct stage_planner *planner, struct deploy_stage *stage, const struct goal *goal, bool is_lenient);

/* Adds a server whose restart the prediction may have missed, for example because it has begun already. */
void stage_restarts_too(struct deploy_stage *stage, const char *server);

/* Returns whether the user may query the servers. */
bool stage_may_query(const struct cluster_state *state);

/* plan_volumes.c: STAGE_EXPAND, STAGE_DELETE_SET with its STAGE_RECREATE, and STAGE_VOLUMES. */
void plan_volume_stages(struct stage_planner *planner);

/* plan_objects.c: STAGE_RECREATE for a former cluster; and STAGE_TOKEN_FILE, STAGE_TOKENS and STAGE_OBJECTS. */
int plan_recreation(struct stage_planner *planner, struct err *err) __attribute__((warn_unused_result));
int plan_object_stages(struct stage_planner *planner, struct err *err) __attribute__((warn_unused_result));

#endif
