#include "consul/run/owned_servers.h"

#include "consul/model/labels.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/tls/encryption.h"
#include "consul/observe/inventory/helm_release.h"
#include "consul/run/partition_override.h"
#include "util/mem.h"

/*
 * If the servers come from a Helm chart, adds the inventory of related objects to `state`. The advice about scaling
 * needs the inventory, because it mentions the chart's client agents.
 */
static int add_inventory(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state other = CLUSTER_STATE_INIT;

	if (!state->owner.is_chart || state->inventory.count > 0)
		return 0;
	if (cluster_observe(cluster, OBSERVE_INVENTORY, CLUSTER_OBSERVE_MS, &other, err) < 0)
		return -1;
	inventory_release(&state->inventory);
	state->inventory = other.inventory;
	other.inventory = (struct inventory){ 0 };
	return 0;
}

int owner_notes(struct consul_cluster *cluster, struct cluster_state *state, const struct goal *goal,
                struct strv *lines, struct err *err)
{
	if (goal->held_revision)
		owner_advice_restart(state, lines);
	else if (goal->created_before && cluster_state_has_held_update(state) &&
	         !unfinished_has(&state->unfinished, UNFINISHED_RESTART))
		strv_add(lines, "the StatefulSet's rollingUpdate.partition is holding back an update, so the servers "
		                "keep their old pod template; to roll out the update, run restart without a pod name "
		                "and without --older-than");
	if (goal->kind != GOAL_SCALE || state->owner.kind == OWNER_NONE)
		return 0;
	if (helm_release_read(cluster->client, state, cluster_deadline(cluster, REQUEST_VERDICT), err) < 0 ||
	    add_inventory(cluster, state, err) < 0)
		return -1;
	owner_advice_scale(state, goal->replicas, lines);
	return 0;
}

/*
 * Returns whether it is safe to set the StatefulSet's update partition back to the value that it had before the run. A
 * recreated pod whose ordinal is below the partition gets the old template, and an older Consul version might be unable
 * to read a newer version's data. Restoring is therefore safe in two cases: all servers have the new template, or the
 * new template works on none of them. In the second case, the user must correct the template in the tool that applied
 * it, such as Helm.
 */
static bool may_hold_again(const struct cluster_state *state)
{
	bool has_old = false, has_new = false;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (server->other || !cluster_state_wants(state, server))
			continue;
		if (!server->has_pod || server->pod.deleting)
			return false;
		has_old |= cluster_state_has_old_pod(state, server);
		has_new |= !cluster_state_has_old_pod(state, server) &&
		           (server->pod.ready || agent_view_answered(&server->view));
	}
	return !has_old || !has_new;
}

static int give_back(const struct consul_cluster *cluster, const struct cluster_state *state, bool with_strategy,
                     struct strv *lines, struct err *err)
{
	if (partition_restore(cluster, &state->owner, with_strategy, err) == 0)
		return 0;
	if (with_strategy || err->kind == ERR_INTERRUPTED)
		return err_wrap(err, "cannot restore the partition of statefulset.apps/%s", state->set.name);
	if (state->owner.applies)
		strv_addf(lines, "cannot return ownership of the replicas field to %s: %s", state->owner.title,
		          err->message);
	err_release(err);
	return 0;
}

int owner_finish(struct consul_cluster *cluster, const struct goal *goal, struct strv *lines, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	bool with_strategy;

	if (cluster_observe(cluster, OBSERVE_RELEASE, CLUSTER_OBSERVE_MS, &state, err) < 0 ||
	    (goal->kind == GOAL_SCALE && add_inventory(cluster, &state, err) < 0))
		return -1;
	with_strategy = goal->kind == GOAL_ROLLOUT && unfinished_has(&state.unfinished, UNFINISHED_RESTART) &&
	                (!str_equal(state.set.update_strategy, "OnDelete") || may_hold_again(&state));
	if ((with_strategy || state.owner.scaled_by) && give_back(cluster, &state, with_strategy, lines, err) < 0)
		return -1;
	if (goal->kind == GOAL_SCALE && state.owner.kind != OWNER_NONE)
		owner_advice_scale(&state, state.set.replicas, lines);
	else if (with_strategy)
		owner_advice_after_restart(&state, lines);
	return 0;
}

bool owner_is_other(const struct cluster_state *state)
{
	return state->owner.kind != OWNER_NONE && !statefulset_is_ours(&state->set);
}

int owner_refuse(const struct cluster_state *state, const char *what, const struct strv *way, struct err *err)
{
	_cleanup_free_ char *hint = strv_join(way, "\n", "\n");

	err_set(err, ERR_REFUSED, "%s manages statefulset.apps/%s, so you must use that tool for %s",
	        state->owner.title, state->set.name, what);
	err_hint(err, "%s", hint);
	return err_label(err, "refused");
}
