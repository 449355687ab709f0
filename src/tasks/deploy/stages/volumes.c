#include "volumes.h"

#include "consul/definition/claim_retention.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/stages/servers.h"

#define INTERVAL_MS ((int64_t)2000)

int deploy_expand_volumes(const struct deploy_run *run, const struct deploy_observed *observed, struct err *err)
{
	for (size_t i = 0; i < observed->volumes.expanded.count; i++) {
		const char *claim = observed->volumes.expanded.items[i];
		bool can;

		if (deploy_check_lease(run, err) < 0 ||
		    run->effects->expand(run, claim, observed->volume.size, false, &can, err) < 0)
			return -1;
		progress_print(&run->user.progress, "persistentvolumeclaim/%s configured", claim);
	}
	return 0;
}

int deploy_delete_set(struct deploy_run *run, const struct deploy_existing *existing, struct err *err)
{
	const struct apply_object *set = apply_list_find(&existing->objects, "StatefulSet", NULL);
	int64_t deadline_ms;

	/* The next plan recreates the StatefulSet from the record, so the record must be saved first. */
	if (deploy_record_stage(run, true, err) < 0)
		return -1;
	deadline_ms = cluster_timeout_end(run->cluster, DEPLOY_ROLL_TIMEOUT_MS);
	if (claim_retention_is_at_risk(existing->set) &&
	    run->effects->retain_claims(run, existing->set, deadline_ms, err) < 0)
		return -1;
	if (deploy_check_lease(run, err) < 0)
		return -1;
	if (run->effects->remove(run, set, json_string_at(existing->set, "metadata.uid"), true, deadline_ms, err) < 0)
		return err_wrap(err, "cannot delete %s to change its PVC template", set->resource);
	cJSON_Delete(TAKE(run->sent_set));
	progress_print(&run->user.progress, "%s deleted, without its pods", set->resource);
	return 0;
}

/* ----------------------------------------------------------------------------------------------- the new volumes */

/* Returns the first PVC whose volume is still smaller than its request, or NULL. */
static const struct kube_claim *find_growing(const struct cluster_state *state, const struct strv *claims)
{
	for (size_t i = 0; i < claims->count; i++) {
		const struct kube_claim *claim = cluster_state_claim_by_name(state, claims->items[i]);

		if (claim && volumes_is_growing(claim))
			return claim;
	}
	return NULL;
}

static int give_up(const struct cluster_state *state, const struct kube_claim *claim, enum err_kind kind,
                   struct err *err)
{
	err_set(err, kind, "the volume of PVC %s still has a capacity of %s, not %s%s%s", claim->name, claim->capacity,
	        claim->requested, claim->growth ? ": " : "", claim->growth ? claim->growth : "");
	return printed_hint(err, cluster_state_target(state),
	                    "details: kubectl describe persistentvolumeclaim %s {namespace}\nif the expansion requires "
	                    "a new pod: kubectl consul restart {set}",
	                    claim->name);
}

static int wait_for_growth(struct deploy_run *run, const struct strv *claims, struct err *err)
{
	_cleanup_(poller_release) struct poller poller =
	    deploy_poller(run, INTERVAL_MS, cluster_timeout_ms(run->cluster, DEPLOY_ROLL_TIMEOUT_MS));

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		const struct kube_claim *claim;

		if (run->effects->observe(run, run->cluster, 0, &state, err) < 0)
			return -1;
		claim = find_growing(&state, claims);
		if (!claim && state.claims_known)
			return 0;
		if (claim && claim->growth && strstr(claim->growth, "Infeasible"))
			return give_up(&state, claim, ERR_FAILED, err);
		if (poller_is_late(&poller)) {
			if (claim)
				return give_up(&state, claim, ERR_TIMEOUT, err);
			err_copy(err, gaps_error(&state.gaps, GAP_KEY_CLAIMS));
			return -1;
		}
		if (!claim || !poller_wait(&poller, claim->name))
			continue;
		progress_notify(&run->user.progress,
		                "waiting: the volume of PVC %s still has a capacity of %s, not %s; some storage "
		                "drivers expand a volume only when its pod is recreated",
		                claim->name, claim->capacity, claim->requested);
	}
	return -1;
}

/*
 * Restarts the servers whose write-ahead log stopped accepting writes after their volume was full. The function reads
 * the logs again, because a server may have run out of space since the plan was computed.
 */
static int restart_sealed(struct deploy_run *run, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct goal goal = { .kind = GOAL_ROLLOUT, .sealed_only = true };
	bool has_sealed = false;

	if (run->effects->observe(run, run->cluster, OBSERVE_DIAGNOSTICS, &state, err) < 0)
		return -1;
	goal.created_before = state.taken_at + 1;
	ARRAY_FOR_EACH (server, state.servers, state.server_count) {
		const struct err *unread = &server->diagnostics.log.err;

		has_sealed |= goal_replaces(&goal, &state, server);
		if (!err_is_set(unread))
			continue;
		progress_notify(
		    &run->user.progress,
		    "Warning: could not check whether %s must restart after its volume was full (CON138): %s",
		    server->name, unread->message);
	}
	return has_sealed ? deploy_pursue(run, &goal, err) : 0;
}

/*
 * Fails if a PVC still has the wrong size or class. The stage is not repeated, because a webhook that modifies every
 * new PVC would otherwise cause the volumes to be replaced forever.
 */
static int check_claims(struct deploy_run *run, const struct volume_spec *wanted, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(volumes_plan_release) struct volumes_plan left = VOLUMES_PLAN_INIT;
	const char *claim;

	if (run->effects->observe(run, run->cluster, 0, &state, err) < 0 ||
	    volumes_plan(&state, wanted, wanted, &left, err) < 0)
		return -1;
	claim = volumes_plan_claim(&left);
	if (!claim)
		return 0;
	err_set(err, ERR_FAILED, "PVC %s still does not have the requested size or StorageClass", claim);
	return printed_hint(err, cluster_state_target(&state),
	                    "details: kubectl describe persistentvolumeclaim %s {namespace}", claim);
}

int deploy_finish_volumes(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct volumes_plan *volumes = &round->observed.volumes;
	const struct goal goal = { .kind = GOAL_ROLLOUT, .old_claims = &round->plan.old_claims };
	const bool replaces = volumes->replaced.count > 0 || volumes->has_former_id || volumes->has_registrations;

	if (volumes->growing.count > 0 && wait_for_growth(run, &volumes->growing, err) < 0)
		return -1;
	if (replaces && deploy_pursue(run, &goal, err) < 0)
		return -1;
	if (restart_sealed(run, err) < 0)
		return -1;
	return check_claims(run, &round->observed.volume, err);
}
