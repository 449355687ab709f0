/*
 * This file enforces rule 14 in consul/plan/plan.h. A server that restarts applies the damaged entries, and a leader
 * copies them to other servers. Stopping a healthy server can make the damaged one the leader.
 */
#include "consul/health/conditions.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/damage.h"
#include "consul/model/settings/data_volume.h"
#include "consul/plan/planner.h"

/* A volume can be replaced only in a cluster of this size. */
#define REPLACEABLE_SIZE 3

bool plan_erases(const struct planner *planner, const struct server *server)
{
	const struct goal *goal = planner->goal;
	const struct data_volume home = data_volume_of(planner->state, server);

	if (goal->kind != GOAL_ROLLOUT || !goal_replaces(goal, planner->state, server))
		return false;
	return goal->old_claims || (home.kind != DATA_VOLUME_UNKNOWN && !data_volume_outlives_pod(&home));
}

static bool hint_way_out(struct planner *planner, const struct server *damaged)
{
	_cleanup_free_ char *command = NULL, *unrecorded = NULL;
	const struct err *failure = &damaged->diagnostics.damage.unrecorded;
	struct advice advice = condition_damage_advice(&planner->diagnosis);

	if (err_is_set(failure))
		unrecorded = xasprintf("\nthe damage could not be recorded, so it is known only while the log of %s "
		                       "exists: %s",
		                       damaged->name, failure->message);
	if (advice.kind == ADVICE_TEXT)
		return plan_hint(planner, "for the steps: kubectl consul explain log-damaged%s",
		                 unrecorded ? unrecorded : "");
	command = remedy_request_text(cluster_state_target(planner->state), &advice);
	strv_release(&advice.servers);
	return plan_hint(planner, "%s: %s%s",
	                 advice.kind == ADVICE_SCALE ? "its volume can be replaced once there are three servers"
	                                             : "first replace the damaged data",
	                 command, unrecorded ? unrecorded : "");
}

static bool refuse(struct planner *planner, const struct server *damaged, const char *consequence)
{
	plan_refuse(planner, RULE_DAMAGE, false, NULL, "the Raft log of %s is damaged (CON139), and %s", damaged->name,
	            consequence);
	return hint_way_out(planner, damaged);
}

/* Returns whether the cluster can do without the server, whose repair may have to precede the replacement. */
static bool is_useless(const struct planner *planner, const struct server_info *info)
{
	if (!info->running || info->server->pod.deleting || !info->peer || !info->peer->voter)
		return true;
	return condition_stores_nothing(planner->state, info->server) ||
	       lineage_is_foreign(planner->state, info->server);
}

static bool refuses_stop(struct planner *planner, const struct server_info *target, const struct server *damaged)
{
	if (!damage_of(planner->state, target->server))
		return !is_useless(planner, target) &&
		       refuse(planner, damaged, "that server could become the leader while another one is stopped");
	if (plan_erases(planner, target->server) || target->server->pod.deleting)
		return false;
	return refuse(planner, target->server, "the server would apply the damaged entries at its next start");
}

static bool refuses_addition(struct planner *planner, const struct server *damaged)
{
	if (cluster_state_size_with(planner->state, planner->goal->replicas) <= REPLACEABLE_SIZE)
		return false;
	return refuse(planner, damaged, "a new server could copy the damaged entries");
}

/* A server that does not respond can be removed or replaced without its log, which may be out of reach too. */
static bool refuses_unread(struct planner *planner, const struct server_info *target)
{
	const struct cluster_state *state = planner->state;

	if (planner->goal->unchecked)
		return false;
	FOR_EACH_SERVER (info, &planner->diagnosis) {
		const struct err *unread = damage_unread(state, info->server);
		const bool is_discarded = planner->goal->kind == GOAL_SCALE || plan_erases(planner, info->server);

		if (!unread || (info == target && is_discarded && !info->answered))
			continue;
		plan_refuse(planner, RULE_DAMAGE, unread->kind != ERR_FORBIDDEN, NULL,
		            "cannot determine whether a Raft log is damaged: %s", unread->message);
		if (unread->kind == ERR_FORBIDDEN)
			return plan_hint(planner,
			                 "a Role must allow \"get\" on \"pods/log\"; check: kubectl auth can-i "
			                 "get pods --subresource=log {namespace}");
		return plan_hint(planner, "check that the log can be read: kubectl logs %s {namespace}",
		                 info->server->name);
	}
	/* A recorded damage is an annotation of the PVC. */
	if (!gaps_have(&state->gaps, GAP_KEY_CLAIMS) || gaps_error(&state->gaps, GAP_KEY_CLAIMS)->kind == ERR_FORBIDDEN)
		return false;
	return state->set.claim_templates.count > 0 && plan_lacks_claims(planner);
}

/* The server that joins or returns copies the leader's log, so a damaged leader first gives up the leadership. */
static bool deposes_leader(struct planner *planner, const struct server_info *target)
{
	const struct server *leader = planner->assessment.leader;
	_cleanup_group_ struct group damaged = GROUP_INIT;
	const struct server_info *info;

	if (!leader || !damage_of(planner->state, leader))
		return false;
	info = plan_server(&planner->diagnosis, leader->name);
	if (plan_hands_over(planner, info))
		return true;
	if (!plan_heir(planner, info))
		return refuse(planner, leader, "no undamaged voter can take over the leadership");
	/* Without a transfer, the leader must be the next server to stop, and the election must have no bad outcome. */
	condition_group(&planner->diagnosis, condition_is_damaged, &damaged);
	if (info == target && damaged.count == 1)
		return false;
	plan_refuse(planner, RULE_DAMAGE, false, NULL,
	            "the Raft log of the leader %s is damaged (CON139), and the leadership cannot be transferred",
	            leader->name);
	return plan_hint(planner, "a transfer needs Consul 1.15 and an ACL token with operator:write; for other ways: "
	                          "kubectl consul explain log-damaged");
}

bool plan_check_damage(struct planner *planner, const struct server_info *target)
{
	const struct server *damaged = damage_find(planner->state);

	if (damaged && target && refuses_stop(planner, target, damaged))
		return true;
	if (damaged && !target && refuses_addition(planner, damaged))
		return true;
	if (target && target->server->pod.deleting)
		return false;
	return refuses_unread(planner, target) || deposes_leader(planner, target);
}

bool plan_refuses_damage(struct planner *planner)
{
	const struct server *damaged = damage_find(planner->state);

	if (damaged)
		return refuse(planner, damaged, "a crash could restart that server or make it the leader");
	return refuses_unread(planner, NULL);
}
