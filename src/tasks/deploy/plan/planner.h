/* This header declares the state and functions that the source files of deploy_plan share. */
#ifndef CONSUL_DEPLOY_PLANNER_H
#define CONSUL_DEPLOY_PLANNER_H

#include "tasks/deploy/plan/plan.h"
#include "consul/model/inventory/client_modes.h"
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
	bool can_predict;          /* Whether later stages can be predicted from observed->servers. */
	bool has_restarted;
	bool defers_volumes; /* The volume stages follow the first rollout: see volumes_await_repair. */
};

/* Appends a stage. The result is valid until the next call. */
struct deploy_stage *stage_add(struct stage_planner *planner, enum deploy_stage_kind kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Adds the object KIND/NAME + suffix to stage->writes, where NAME is the cluster's name. */
void stage_writes(const struct stage_planner *planner, struct deploy_stage *stage, const char *kind, const char *suffix);

/*
 * Adds the record ConfigMap to stage->writes. Does nothing if the user has no permission to read that ConfigMap, or if
 * the ConfigMap belongs to another tool.
 */
void stage_writes_record(const struct stage_planner *planner, struct deploy_stage *stage);

/*
 * Stores `reason` as the plan's refusal. If the plan already has a refusal, it is replaced only if the new obstacle is
 * less likely to go away by itself (see enum deploy_obstacle). `reason` is always empty afterward.
 */
void stage_refuse(struct stage_planner *planner, const struct deploy_stage *stage, enum deploy_obstacle obstacle,
		  struct err *reason);

/*
 * Simulates the steps toward the goal, starting from the state that the earlier stages are predicted to leave. Adds the
 * resulting restarts, writes and losses to the stage. If a step would be refused, refuses_in_advance decides whether
 * the stage is refused. Does nothing if planner->can_predict is false.
 *
 * Set `is_lenient` for a stage that repairs or finishes a rollout. The simulation refuses such a stage only if it
 * endangers the data, or if a pod could not start.
 */
void stage_predict(struct stage_planner *planner, struct deploy_stage *stage, const struct goal *goal, bool is_lenient);

/*
 * Adds a server to stage->restarts that the prediction may have missed, for example because its restart has already
 * begun.
 */
void stage_restarts_too(struct deploy_stage *stage, const char *server);

/* Returns whether the user has permission to query the servers. */
bool stage_may_query(const struct cluster_state *state);

/* plan_undo sets plan->undo, and calls plan_snapshot unless the copy is deferred. Both are in undo.c. */
void plan_undo(struct stage_planner *planner);
void plan_snapshot(struct stage_planner *planner);

/*
 * Adds the stages that are needed to change the volumes: STAGE_EXPAND, STAGE_DELETE_SET followed by STAGE_RECREATE, and
 * STAGE_VOLUMES. Defined in volumes.c.
 */
void plan_volume_stages(struct stage_planner *planner);

/*
 * Returns whether a rollout must precede the volume stages, because an earlier rollout has failed. A server whose PVC
 * is deleted would otherwise start with the pod template that does not work.
 */
bool volumes_await_repair(const struct stage_planner *planner);

/*
 * Warns about PVCs that differ from the PVC template, and that the request does not change. An interrupted volume change
 * leaves such PVCs. The change is not resumed unasked, because it can delete PVCs.
 */
void plan_volume_warning(struct stage_planner *planner);

/*
 * plan_recreation adds STAGE_RECREATE for a cluster whose StatefulSet was deleted. plan_object_stages adds
 * STAGE_TOKEN_FILE, STAGE_TOKENS and STAGE_OBJECTS. Both are in objects.c.
 */
int plan_recreation(struct stage_planner *planner, struct err *err) __attribute__((warn_unused_result));
int plan_object_stages(struct stage_planner *planner, struct err *err) __attribute__((warn_unused_result));

/* Names the clients that each of the planned stages cuts off, and decides where the run pauses. Defined in clients.c. */
int plan_clients(struct stage_planner *planner, const struct client_modes *clients, struct err *err)
    __attribute__((warn_unused_result));

/* Names the peers that the change may cut off, and refuses if it certainly does. Defined in peers.c. */
void plan_peers(struct stage_planner *planner);

/*
 * Adds a warning and a question for each Service of another application that would begin to select the server pods.
 * Adds only a warning if the Services could not be listed.
 */
void plan_other_services(struct stage_planner *planner);

#endif
