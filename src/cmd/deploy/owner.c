/* The tool that owns the StatefulSet: warns that the tool will revert a change, and stops a run if it has done so. */
#include "cmd/common/owner_notes.h"
#include "consul/manifest/diff.h"
#include "consul/model/owners/owner_advice.h"
#include "run.h"
#include "util/mem.h"

bool deploy_changes_objects(const struct deploy_plan *plan)
{
	ARRAY_FOR_EACH (object, plan->objects.items, plan->objects.count)
		if (!object->live || (!object->create_only && object->change != APPLY_UNCHANGED))
			return true;
	return plan->removed.count > 0;
}

void deploy_warn_of_owner(struct deploy_run *run, const struct deploy_round *round)
{
	const struct deploy_plan *plan = &round->plan;

	if (run->owner.kind == OWNER_NONE || run->warned_of_owner)
		return;
	run->warned_of_owner = deploy_changes_objects(plan) || plan->changes.count > 0 || deploy_scales(run, plan) ||
	                       !volumes_plan_is_empty(&round->volumes.plan);
	if (run->warned_of_owner)
		owner_warn(run->context, &run->owner);
}

void deploy_remember_set(struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct apply_object *set = deploy_plan_set(plan);

	/* A response that is not the stored object gives nothing to compare with. */
	if (!set || !json_string_at(set->result, "metadata.name") || !deploy_is_cluster(plan, set))
		return;
	cJSON_Delete(run->sent.set);
	run->sent.set = cJSON_Duplicate(set->result, true);
	replace_string(&run->sent.path, xstrdup(set->path));
}

/* Returns the field that no longer has the value that the run gave it, or NULL. */
static const char *reverted_field(const struct deploy_run *run, const cJSON *live)
{
	static const char strategy[] = "spec.updateStrategy.type", version[] = "metadata.resourceVersion";

	if (!run->sent.replicas && str_equal(json_string_at(run->sent.set, version), json_string_at(live, version)))
		return NULL;
	if (difference_restarts(run->sent.set, live))
		return "pod template";
	if (str_equal(json_string_at(run->sent.set, strategy), "OnDelete") &&
	    !str_equal(json_string_at(live, strategy), "OnDelete"))
		return "updateStrategy";
	if (run->sent.replicas && json_int_at(live, "spec.replicas", 1) != run->sent.replicas)
		return "number of replicas";
	return NULL;
}

int deploy_check_not_reverted(const struct deploy_run *run, cJSON **ret_live, struct err *err)
{
	_cleanup_(owner_release) struct owner owner = { 0 };
	_cleanup_json_ cJSON *live = NULL;
	const char *field;

	if (!run->sent.set)
		return 0;
	if (kube_client_get(run->cluster->client, run->sent.path, deploy_deadline_ms(run), &live, err) < 0)
		return -1;
	field = reverted_field(run, live);
	if (field) {
		owner_read(live, &owner);
		return owner_fail_reverted(&owner, json_string_at(run->sent.set, "metadata.name"), field, err);
	}
	if (ret_live)
		*ret_live = TAKE(live);
	return 0;
}

void deploy_forget_set(struct deploy_run *run)
{
	cJSON_Delete(TAKE(run->sent.set));
	free(TAKE(run->sent.path));
}
