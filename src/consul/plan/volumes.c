#include "consul/plan/volumes.h"

#include "consul/health/conditions.h"
#include "consul/model/settings/data_volume.h"
#include "consul/plan/plan.h"
#include "kube/objects/quota.h"
#include "util/mem.h"

static bool is_less(const char *a, const char *b)
{
	return a && b && kube_quantity(a) >= 0 && kube_quantity(a) < kube_quantity(b);
}

bool volumes_differ(const struct volume_spec *template, const struct volume_spec *wanted)
{
	return is_less(wanted->size, template->size) || is_less(template->size, wanted->size) ||
	       (wanted->class && !str_equal(wanted->class, template->class));
}

bool volumes_is_growing(const struct kube_claim *claim)
{
	return is_less(claim->capacity, claim->requested);
}

static int refuse_shrinking(const struct kube_claim *claim, const char *size, struct err *err)
{
	err_set(err, ERR_REFUSED, "PVC %s has a size of %s, and volumes cannot shrink to %s", claim->name,
	        claim->requested, size);
	err_set_cause(err, ERR_CAUSE_OPTION, "storage-size");
	return err_hint(err, "use --storage-size %s or more", claim->requested);
}

/* Returns true if the PVC holds Consul's data. PVCs from additional PVC templates that users have added do not. */
static bool is_for_data(const struct cluster_state *state, const struct kube_claim *claim)
{
	const char *pod = cluster_state_claim_pod(state, claim->name);
	const struct server *server = cluster_state_server_by_name(state, pod);
	const struct kube_claim *data = server ? data_volume_claim(state, server) : NULL;

	return cluster_state_claim_ordinal(state, claim->name) >= 0 && (!data || data == claim);
}

/*
 * Decides whether a deploy can continue although the PVCs could not be listed. The permission to list PVCs is optional,
 * so a permission error is ignored unless the PVC template changes. Any other error fails the deploy, even if the
 * template already has the requested size and class. The PVCs can still differ from the template, because an earlier
 * deploy may have stopped after it changed only the template.
 */
static int judge_without_servers(const struct err *why, bool template_changes, struct err *err)
{
	const char *reason = why->message ? why->message : "unknown reason";

	if (why->kind != ERR_FORBIDDEN) {
		err_set(err, ERR_UNAVAILABLE,
		        "cannot determine whether the volumes have the requested size and class: %s", reason);
		return err_hint(err, "run the command again");
	}
	if (template_changes)
		return err_set(err, ERR_REFUSED, "cannot change the volumes, because PVCs cannot be listed: %s",
		               reason);
	return 0;
}

static bool has_former_id(const struct cluster_state *state)
{
	const struct strv none = STRV_INIT;
	const struct goal goal = { .kind = GOAL_ROLLOUT, .old_claims = &none };
	_cleanup_(decision_release) struct decision next = DECISION_INIT;

	plan_next(state, &goal, &next);
	return next.kind == DECISION_STEP && next.step.kind == STEP_REMOVE_PEER;
}

int volumes_plan(const struct cluster_state *state, const struct volume_spec *template,
                 const struct volume_spec *wanted, struct volumes_plan *ret_plan, struct err *err)
{
	bool template_shrinks = is_less(wanted->size, template->size);

	ret_plan->template_changes = volumes_differ(template, wanted);
	if (!state->claims_known)
		return judge_without_servers(gaps_error(&state->gaps, GAP_KEY_CLAIMS), ret_plan->template_changes, err);
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count) {
		bool moves = wanted->class && claim->storage_class && !str_equal(wanted->class, claim->storage_class);
		bool is_small = is_less(claim->requested, wanted->size);

		if (!is_for_data(state, claim))
			continue;
		if (!cluster_state_wants_ordinal(state, cluster_state_claim_ordinal(state, claim->name))) {
			if (moves || is_small)
				strv_add(&ret_plan->unused, claim->name);
		} else if ((moves || template_shrinks) && is_less(wanted->size, claim->requested)) {
			return refuse_shrinking(claim, wanted->size, err);
		} else if (moves || (is_small && (claim->deleting || !claim->volume))) {
			strv_add(&ret_plan->replaced, claim->name);
		} else if (is_small) {
			strv_add(&ret_plan->expanded, claim->name);
		} else if (volumes_is_growing(claim) && is_less(claim->capacity, wanted->size)) {
			strv_add(&ret_plan->growing, claim->name);
		}
	}
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (cluster_state_wants_ordinal(state, server->ordinal) && condition_is_sealed(state, server))
			strv_add(&ret_plan->sealed, server->name);
	ret_plan->has_former_id = volumes_plan_is_empty(ret_plan) && has_former_id(state);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		ret_plan->has_registrations |= server->registrations.copy_waits;
	return 0;
}

void volumes_plan_replace(struct volumes_plan *plan, size_t index)
{
	struct strv *from = &plan->expanded;
	struct strv rest = STRV_INIT;

	for (size_t i = 0; i < from->count; i++)
		strv_add(i == index ? &plan->replaced : &rest, from->items[i]);
	strv_release(from);
	*from = rest;
}

void volumes_plan_uids(const struct volumes_plan *plan, const struct cluster_state *state, struct strv *uids)
{
	for (size_t i = 0; i < plan->replaced.count; i++) {
		/* In a predicted state, a PVC that was already being deleted has gone with its pod. */
		const struct kube_claim *claim = cluster_state_claim_by_name(state, plan->replaced.items[i]);
		const char *uid = claim ? claim->uid : NULL;

		strv_add(uids, uid ? uid : "");
	}
}

const char *volumes_plan_claim(const struct volumes_plan *plan)
{
	const struct strv *lists[] = { &plan->replaced, &plan->expanded, &plan->growing };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		if (lists[i]->count > 0)
			return lists[i]->items[0];
	return NULL;
}

bool volumes_plan_is_empty(const struct volumes_plan *plan)
{
	return !plan->template_changes && !plan->has_former_id && !plan->has_registrations && plan->sealed.count == 0 &&
	       !volumes_plan_claim(plan);
}

void volumes_plan_release(struct volumes_plan *plan)
{
	strv_release(&plan->expanded);
	strv_release(&plan->growing);
	strv_release(&plan->replaced);
	strv_release(&plan->unused);
	strv_release(&plan->sealed);
}
