#include "consul/plan/start_guard.h"

#include <inttypes.h>

#include "consul/model/settings/data_volume.h"

static bool grows(const struct cluster_state *state, const struct goal *goal)
{
	return goal->kind == GOAL_SCALE && goal->replicas > state->set.replicas;
}

bool start_guard_concerns_goal(const struct cluster_state *state, const struct goal *goal)
{
	return !goal->unchecked && (goal->kind == GOAL_ROLLOUT || grows(state, goal));
}

static bool leads_to_new_server(enum step_kind kind)
{
	return kind == STEP_REPLICAS || kind == STEP_EXPECT || kind == STEP_DELETE_CLAIM;
}

static bool leads_to_new_pod(enum step_kind kind)
{
	return kind == STEP_RESTART || kind == STEP_LEAVE || kind == STEP_TRANSFER_LEADER || kind == STEP_DELETE_CLAIM;
}

bool start_guard_concerns_step(const struct cluster_state *state, const struct goal *goal, const struct step *step)
{
	const struct server *server = cluster_state_server_by_name(state, step->subject);

	if (!start_guard_concerns_goal(state, goal))
		return false;
	if (goal->kind == GOAL_SCALE)
		return leads_to_new_server(step->kind);
	if (!server || !server->container)
		return false;
	if (!server->container->running || server->pod.deleting)
		return false;
	return leads_to_new_pod(step->kind);
}

static bool starts_empty(const struct cluster_state *state, const struct goal *goal, const char *name)
{
	const struct server *server = cluster_state_server_by_name(state, name);
	struct data_volume home;

	if (!server || goal->old_claims)
		return goal->old_claims || goal->kind == GOAL_SCALE;
	home = data_volume_of(state, server);
	return !data_volume_outlives_pod(&home);
}

/*
 * Returns true if the blocker prevents the change. `server` is the server to be replaced, or NULL if servers are being
 * added.
 */
static bool stands_in_way(const struct cluster_state *state, const struct start_blocker *blocker,
                          const struct goal *goal, const char *server)
{
	/*
	 * A network problem matters only if an existing server must rejoin other servers. A new server that cannot join
	 * does no harm, and a single server has no other server to join.
	 */
	if (blocker->kind == BLOCKER_NETWORK)
		return server && cluster_state_size(state) > 1;
	if (blocker->kind == BLOCKER_EMPTY)
		return starts_empty(state, goal, server);
	if (blocker->kind == BLOCKER_GROWTH)
		return !server && goal->replicas > blocker->room;
	if (blocker->is_of_volume && goal->old_claims)
		return false;
	return blocker->kind != BLOCKER_SERVER || str_equal(blocker->server, server);
}

int start_guard_guard_step(const struct cluster_state *state, const struct goal *goal, const struct step *step,
                           struct err *err)
{
	const char *server = goal->kind == GOAL_ROLLOUT ? step->subject : NULL;

	if (!start_guard_concerns_step(state, goal, step))
		return 0;
	ARRAY_FOR_EACH (blocker, state->blockers.items, state->blockers.count) {
		if (blocker->is_transient || !stands_in_way(state, blocker, goal, server))
			continue;
		if (server)
			err_set(err, ERR_REFUSED, "%s would not start again: %s", server, blocker->text);
		else if (goal->replicas == 1)
			err_set(err, ERR_REFUSED, "the server would not start: %s", blocker->text);
		else
			err_set(err, ERR_REFUSED, "not all %" PRId64 " servers would start: %s", goal->replicas,
			        blocker->text);
		return err_hint(err, "%s\nif you are sure that the pods will start, add --skip-preflight",
		                blocker->hint);
	}
	return 0;
}

/*
 * Returns true if the blocker is a reason not to kill a server's process. A NetworkPolicy that denies traffic between
 * the servers is such a reason only while there is a leader. Without a leader, the plugin cannot tell from the servers'
 * state whether Kubernetes enforces the policy. A policy that might have no effect must not prevent a recovery.
 */
static bool prevents_crash(const struct cluster_state *state, const struct start_blocker *blocker)
{
	if (blocker->kind == BLOCKER_NETWORK)
		return !blocker->is_transient && cluster_state_size(state) > 1 && cluster_state_claimed_leader(state);
	return blocker->kind == BLOCKER_CONTAINER;
}

int start_guard_guard_crash(const struct cluster_state *state, const struct server *server, struct err *err)
{
	/* The blockers apply only to pods with the newest template of this StatefulSet. */
	if (server->other || cluster_state_has_old_pod(state, server))
		return 0;
	ARRAY_FOR_EACH (blocker, state->blockers.items, state->blockers.count) {
		if (!prevents_crash(state, blocker))
			continue;
		err_set(err, ERR_REFUSED, "%s would not start again: %s%s (rule: %s)", server->name, blocker->text,
		        blocker->object ? ", and the server's container cannot start without it" : "",
		        rule_name(RULE_COMES_BACK));
		err_hint(err, "%s", blocker->hint);
		return err_label(err, "refused");
	}
	return 0;
}

void start_guard_notes(const struct cluster_state *state, const struct goal *goal, struct strv *list)
{
	if (!start_guard_concerns_goal(state, goal))
		return;
	ARRAY_FOR_EACH (blocker, state->blockers.items, state->blockers.count) {
		const struct server *server = cluster_state_server_by_name(state, blocker->server);
		bool matters = goal->kind == GOAL_ROLLOUT ? server && goal_replaces(goal, state, server)
		                                          : stands_in_way(state, blocker, goal, NULL);

		if (blocker->kind == BLOCKER_NETWORK) {
			if (grows(state, goal) || (blocker->is_transient && cluster_state_size(state) > 1))
				strv_add(list, blocker->text);
		} else if (blocker->is_transient && matters) {
			strv_addf(list, "%s; a pod stays Pending unless an autoscaler adds a node", blocker->text);
		}
	}
	if (state->blockers.is_key_unchecked && starts_empty(state, goal, NULL))
		strv_add(list, "could not check whether a server that starts without data would get the current gossip "
		               "key, because Consul did not list its gossip keys");
	start_blockers_unchecked(&state->blockers, goal->new_volumes, list);
}

void start_guard_crash_notes(const struct cluster_state *state, struct strv *list)
{
	ARRAY_FOR_EACH (blocker, state->blockers.items, state->blockers.count) {
		if (blocker->kind != BLOCKER_POD)
			continue;
		strv_addf(list,
		          "this command restarts servers inside their existing pods; do not delete a server pod, "
		          "because its replacement would not start: %s",
		          blocker->text);
		break;
	}
	ARRAY_FOR_EACH (blocker, state->blockers.items, state->blockers.count)
		if (blocker->kind == BLOCKER_NETWORK && cluster_state_size(state) > 1)
			strv_add(list, blocker->text);
	start_blockers_unchecked(&state->blockers, NULL, list);
}
