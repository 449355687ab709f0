/* This file maintains the list of stages. */
#include "consul/definition/record_configmap.h"
#include "planner.h"

void deploy_plan_release(struct deploy_plan *plan)
{
	ARRAY_FOR_EACH (stage, plan->stages, plan->count) {
		free(stage->title);
		strv_release(&stage->writes);
		strv_release(&stage->restarts);
		strv_release(&stage->losses);
		strv_release(&stage->notes);
		deploy_objects_release(&stage->objects);
	}
	free(plan->stages);
	promises_release(&plan->promises);
	strv_release(&plan->warnings);
	strv_release(&plan->doubts);
	strv_release(&plan->risks);
	strv_release(&plan->client_steps);
	strv_release(&plan->old_claims);
	upgrade_release(&plan->upgrade);
	err_release(&plan->refusal);
	*plan = (struct deploy_plan){ 0 };
}

struct deploy_stage *deploy_find_stage(const struct deploy_plan *plan, enum deploy_stage_kind kind)
{
	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		if (stage->kind == kind)
			return stage;
	return NULL;
}

int deploy_refuse(const struct deploy_plan *plan, struct err *err)
{
	if (plan->upgrade.refusal) {
		err_set(err, ERR_REFUSED, "%s", plan->upgrade.refusal);
		return err_set_cause(err, ERR_CAUSE_OPTION, "image");
	}
	err_copy(err, &plan->refusal);
	return err_is_set(err) ? -1 : 0;
}

int64_t deploy_new_size(const struct deploy_wanted *wanted, const struct deploy_existing *existing)
{
	const int64_t size = wanted->definition.replicas;

	return existing->set && size != json_int_at(existing->set, "spec.replicas", 1) ? size : 0;
}

struct deploy_stage *stage_add(struct stage_planner *planner, enum deploy_stage_kind kind, const char *format, ...)
{
	struct deploy_stage *stage = ARRAY_PUSH(planner->plan->stages, planner->plan->count);

	*stage = (struct deploy_stage){ .kind = kind, .title = FORMAT_ARGUMENTS(format), .step = planner->step };
	stage->is_final = kind > STAGE_OBJECTS;
	return stage;
}

void stage_writes(const struct stage_planner *planner, struct deploy_stage *stage, const char *kind, const char *suffix)
{
	_cleanup_free_ char *resource = xasprintf("%s/%s%s", kind, planner->request->name, suffix);

	strv_add_once(&stage->writes, resource);
}

void stage_writes_record(const struct stage_planner *planner, struct deploy_stage *stage)
{
	const struct deploy_existing *existing = planner->existing;

	if (existing->record_known && (!existing->record || manifest_is_ours(existing->record)))
		stage_writes(planner, stage, "configmap", RECORD_SUFFIX);
}

void stage_refuse(struct stage_planner *planner, const struct deploy_stage *stage, enum deploy_obstacle obstacle,
                  struct err *reason)
{
	struct deploy_plan *plan = planner->plan;

	/*
	 * Only one refusal is reported, and the most permanent one is the most useful. For example, a request that is
	 * never allowed matters more than a temporary problem. Lower values of `obstacle` are more permanent.
	 */
	if (!err_is_set(&plan->refusal) || obstacle < plan->obstacle) {
		err_release(&plan->refusal);
		err_move(&plan->refusal, reason);
		plan->obstacle = obstacle;
		plan->refused = stage->kind;
	}
	err_release(reason);
}
