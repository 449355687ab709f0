#include "consul/plan/promotion.h"

#include <inttypes.h>

#include "consul/model/tls/encryption.h"
#include "consul/plan/planner.h"
#include "util/mem.h"

/* A server that crashes while it starts has done so by this age. */
#define STARTED_S 2
/* The plugin relies on a server from this age. */
#define PROVEN_S (STABILIZATION_DEFAULT_MS / 1000)
/* If a server has no vote at this age, it is not merely waiting for autopilot's next cycle. */
#define OVERDUE_S 30

/* Returns whether the time is known to be the default of `deploy`, or the value to which a run has shortened it. */
static bool is_ours_to_change(const struct cluster_state *state)
{
	const struct autopilot_state *autopilot = &state->autopilot;

	/* The time would also apply to the servers of the other workloads. */
	if (state->other_count > 0)
		return false;
	if (!statefulset_is_ours(&state->set) || autopilot->is_stabilization_chosen)
		return false;
	return autopilot->stabilization_ms == STABILIZATION_DEFAULT_MS ||
	       autopilot->stabilization_ms == STABILIZATION_SHORT_MS;
}

bool promotion_is_shortened(const struct cluster_state *state)
{
	return is_ours_to_change(state) && state->autopilot.stabilization_ms == STABILIZATION_SHORT_MS;
}

static bool starts_servers(const struct goal *goal)
{
	return goal->kind == GOAL_SCALE || goal->kind == GOAL_ROLLOUT;
}

/*
 * Returns the age of a running container. The node's clock gives its start, and the API server's clock gives the other
 * two times. The age is negative if the node's clock is far ahead.
 */
static int64_t running_for_s(const struct cluster_state *state, const struct server *server)
{
	if (server->container->started_at < server->pod.created_at)
		return state->taken_at - server->pod.created_at;
	return state->taken_at - server->container->started_at;
}

/* ------------------------------------------------------------------------------------ before the vote */

static bool is_voter(const struct server_info *info)
{
	return info->peer && info->peer->voter;
}

static bool is_fresh(const struct planner *planner, const struct server_info *info)
{
	const struct server *server = info->server;

	if (!info->running || !server->container || server->pod.deleting)
		return false;
	return server->container->restarts == 0 && running_for_s(planner->state, server) < OVERDUE_S;
}

/*
 * The lag counts entries, and a single entry can stand for a restored snapshot of any size. The server must therefore
 * also have the entry that has added it to Raft, which follows all data that existed at that time.
 */
static bool has_caught_up(const struct planner *planner, const struct server_info *info)
{
	const struct server_status *status = &planner->assessment.servers[info - planner->diagnosis.infos];
	const struct agent_view *own = &info->server->view;

	if (!info->peer || !status->lag_known || status->lag > LAG_MAX_ENTRIES)
		return false;
	ARRAY_FOR_EACH (peer, own->peers, own->peer_count)
		if (str_equal(peer->address, info->peer->address))
			return true;
	return false;
}

static bool is_sound(const struct planner *planner, const struct server_info *info)
{
	if (!info->wanted || !is_fresh(planner, info) || running_for_s(planner->state, info->server) < STARTED_S)
		return false;
	return info->live && has_caught_up(planner, info);
}

/* The time applies to every peer, so also to a peer that has no pod in this namespace. */
static bool has_unknown_non_voter(const struct diagnosis *diagnosis)
{
	const struct agent_view *view = &diagnosis->peers_of->view;

	for (size_t i = 0; i < view->peer_count; i++)
		if (!view->peers[i].voter && !diagnosis->peer_taken[i])
			return true;
	return false;
}

static struct promotion_plan judge_joining(const struct planner *planner)
{
	struct quorum if_all_fail = planner->assessment.quorum;
	int64_t joining = 0, fresh = 0, sound = 0;

	if (!planner->diagnosis.peers_of || has_unknown_non_voter(&planner->diagnosis))
		return (struct promotion_plan){ 0 };
	FOR_EACH_SERVER (info, &planner->diagnosis) {
		if (is_voter(info) || info->reserve)
			continue;
		joining++;
		fresh += is_fresh(planner, info);
		sound += is_sound(planner, info);
	}
	/* A sound server can still crash later. That must not cost the quorum, as it would with two servers. */
	plan_arithmetic(&if_all_fail, joining, 0);
	if (if_all_fail.live_voters < if_all_fail.quorum)
		return (struct promotion_plan){ 0 };
	return (struct promotion_plan){ .shortens = joining > 0 && sound == joining, .watches = fresh > 0 };
}

struct promotion_plan promotion_plan(const struct cluster_state *state, const struct goal *goal)
{
	struct planner planner = { .state = state, .goal = goal };
	struct promotion_plan plan = { 0 };

	if (!starts_servers(goal) || !is_ours_to_change(state))
		return plan;
	/* Kubernetes would stop the next server as soon as this one is ready. */
	if (cluster_state_is_rolling(state))
		return plan;
	diagnosis_begin(&planner.diagnosis, state, &planner.assessment);
	plan = judge_joining(&planner);
	diagnosis_release(&planner.diagnosis);
	assessment_release(&planner.assessment);
	return plan;
}

/* ------------------------------------------------------------------------------------- after the vote */

/* Unread settings may hide a shortened time. */
static bool may_have_been_shortened(const struct cluster_state *state)
{
	if (cluster_state_size(state) < 2)
		return false;
	if (!state->autopilot.known)
		return statefulset_is_ours(&state->set);
	return is_ours_to_change(state);
}

static bool relies_on_servers(const struct cluster_state *state, const struct goal *goal, int64_t restarted,
                              const struct decision *decision)
{
	const struct step *step = &decision->step;
	const struct server *target = cluster_state_server_by_name(state, step->subject);

	/* The last server of a longer rollout has its own data, and a template that an earlier server has proven. */
	if (decision->kind == DECISION_DONE)
		return restarted < 2 || goal->old_claims;
	if (decision->kind != DECISION_STEP || step->needs_no_quorum)
		return false;
	if (!step_stops_server(state, goal, step))
		return step->kind == STEP_REPLICAS;
	return target && server_is_running(target) && !target->pod.deleting;
}

/* If the node's clock is far ahead, the age is unknown, and the run must not wait for that clock. */
static bool is_unproven(const struct cluster_state *state, const struct server *server)
{
	if (!cluster_state_wants(state, server) || !server->container || !server->container->running)
		return false;
	return running_for_s(state, server) > -PROVEN_S && running_for_s(state, server) < PROVEN_S;
}

void promotion_guard(const struct cluster_state *state, const struct goal *goal, int64_t restarted,
                     struct decision *decision)
{
	if (!starts_servers(goal) || !may_have_been_shortened(state) ||
	    !relies_on_servers(state, goal, restarted, decision))
		return;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!is_unproven(state, server) || str_equal(server->name, decision->step.subject))
			continue;
		decision_release(decision);
		decision->kind = DECISION_WAIT;
		decision->subject = xstrdup(server->name);
		decision->text = xasprintf("%s: must keep running for %" PRId64 "s", server->name, PROVEN_S);
		return;
	}
}

/* ----------------------------------------------------------------------------------------------- note */

static bool needs_promotion(const struct cluster_state *state, const struct goal *goal)
{
	if (goal->kind == GOAL_SCALE)
		return goal->replicas > state->set.replicas;
	if (goal->kind != GOAL_ROLLOUT || cluster_state_size(state) < 2)
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (goal_replaces(goal, state, server))
			return true;
	return false;
}

void promotion_note(const struct cluster_state *state, const struct goal *goal, struct strv *list)
{
	if (is_ours_to_change(state) && needs_promotion(state, goal))
		strv_add(list, "autopilot's server_stabilization_time is shortened while a server that has caught up "
		               "waits for its vote");
}
