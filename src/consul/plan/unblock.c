/*
 * This file detects what prevents new servers from forming a cluster: outdated pods that never ran, servers that did
 * not find each other, and servers that expect more servers than there are.
 */
#include "consul/plan/unblock.h"

#include <inttypes.h>

#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/node_addresses.h"
#include "consul/model/tls/encryption.h"
#include "consul/plan/planner.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------ pods that never ran */

static bool cannot_start(const char *reason)
{
	enum not_ready_kind kind = not_ready_kind_of(reason);

	return kind == NOT_READY_PULL || kind == NOT_READY_IMAGE || kind == NOT_READY_CONFIG;
}

/*
 * Returns true if the container has never run in the current pod. The server may still have run in an earlier pod, so
 * the Raft peers must be checked separately.
 */
static bool container_never_ran(const struct kube_container *container)
{
	return !container->running && !container->ready && container->restarts == 0 && container->started_at == 0 &&
	       !container->terminated_reason && !container->was_terminated;
}

static bool pod_never_ran(const struct server *server)
{
	const struct kube_pod *pod = &server->pod;
	const struct kube_container *container = server->container;

	if (!container || !container_never_ran(container) || pod->ready || !str_equal(pod->phase, "Pending"))
		return false;
	if (pod->unscheduled_message && !pod->node)
		return !container->waiting_reason;
	return cannot_start(container->waiting_reason);
}

static bool is_live(const struct member *member)
{
	return member && (member->status == MEMBER_ALIVE || member->status == MEMBER_LEAVING);
}

static bool is_live_member(const struct agent_view *view, const struct server *server)
{
	return is_live(agent_view_member_by_name(view, server->name)) || is_live(server_member_in(view, server));
}

static bool is_known_to_a_server(const struct cluster_state *state, const struct server *server)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct agent_view *view = &state->servers[i].view;

		if (cluster_state_is_peer(view, server) || is_live_member(view, server))
			return true;
	}
	return false;
}

/*
 * Returns true if all running servers report their Raft peers. If a running server does not report them, the plugin
 * cannot rule out that any given pod is one of its peers.
 */
static bool all_running_report_peers(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->has_pod && (!server->container || server->container->running) && !server->view.peers_known)
			return false;
	return true;
}

/*
 * Returns true if a pod in which Consul has run is being deleted. The deletion of a pod in which Consul never ran is
 * ignored, because such pods need not be replaced one at a time.
 */
static bool a_server_is_stopping(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (cluster_state_wants_ordinal(state, server->ordinal) && server->pod.deleting &&
		    !pod_never_ran(server))
			return true;
	return false;
}

/* Returns true if the StatefulSet owns the server's pod, and has created it from an earlier template. */
static bool has_outdated_pod(const struct kube_statefulset *set, const struct server *server)
{
	if (!server->has_pod || !server->pod.uid)
		return false;
	if (!set->uid || !str_equal(server->pod.owner_uid, set->uid))
		return false;
	return !kube_statefulset_is_newest(set, &server->pod);
}

static bool blocks_rollout(const struct cluster_state *state, const struct server *server)
{
	if (!cluster_state_wants_ordinal(state, server->ordinal))
		return false;
	if (!has_outdated_pod(&state->set, server) || server->pod.deleting)
		return false;
	return pod_never_ran(server) && !is_known_to_a_server(state, server);
}

void unblock_stuck_pods(const struct cluster_state *state, struct strv *names)
{
	if (state->set.observed_generation < state->set.generation || a_server_is_stopping(state) ||
	    !all_running_report_peers(state))
		return;
	for (size_t i = state->server_count; i-- > 0;)
		if (blocks_rollout(state, &state->servers[i]))
			strv_add(names, state->servers[i].name);
}

/* --------------------------------------------------------------------------------------- unjoined servers */

static bool runs(const struct server *server)
{
	return server->has_pod && !server->pod.deleting && (!server->container || server->container->running);
}

static bool is_ours(const struct cluster_state *state, const char *ip)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (server_has_address(&state->servers[i], ip))
			return true;
	return false;
}

static bool has_strangers(const struct cluster_state *state, const struct agent_view *view)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (member->is_server && member->status == MEMBER_ALIVE && !is_ours(state, member->address))
			return true;
	return false;
}

/* Returns true if the server has reported that it has no peers, no leader and no Raft log. */
static bool reports_no_raft_state(const struct agent_view *view)
{
	if (!view->peers_known || !view->self_known)
		return false;
	if (view->peer_count > 0)
		return false;
	if (!str_is_empty(view->self.leader_address) || view->self.role == RAFT_LEADER)
		return false;
	return view->self.last_log_index == 0 && view->self.commit_index == 0;
}

static bool is_blank(const struct cluster_state *state, const struct server *server)
{
	const struct agent_view *view = &server->view;

	if (!server->container || !server->pod.ip || !server->pod.uid)
		return false;
	if (!view->members_known || view->member_count == 0)
		return false;
	return reports_no_raft_state(view) && !has_strangers(state, view);
}

static bool share_a_member(const struct agent_view *a, const struct agent_view *b)
{
	ARRAY_FOR_EACH (member, a->members, a->member_count)
		if (agent_view_member_by_name(b, member->name) || agent_view_member_by_address(b, member->address))
			return true;
	return false;
}

const struct server *unblock_unjoined(const struct cluster_state *state, struct strv *names)
{
	const struct server *target = NULL;

	for (size_t i = 0; i < state->server_count; i++)
		if (runs(&state->servers[i]) && !is_blank(state, &state->servers[i]))
			return NULL;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!runs(server))
			continue;
		if (!target)
			target = server;
		else if (!share_a_member(&server->view, &target->view))
			strv_add(names, server->name);
	}
	return target;
}

/* ------------------------------------------------------------------------------- too few for an election */

const struct server *unblock_expecting_more(const struct cluster_state *state)
{
	const struct server *found = NULL;

	if (!statefulset_is_ours(&state->set) || state->other_count > 0)
		return NULL;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct member *own = server_member_in(&server->view, server);

		if (!runs(server))
			continue;
		if (!is_blank(state, server))
			return NULL;
		if (!found && own && own->expect > state->set.replicas)
			found = server;
	}
	return found;
}

/* A server that does not run could have the data, so the setting is lowered only while all servers are running. */
static bool all_servers_run(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!runs(server))
			return false;
	return (int64_t)state->server_count == state->set.replicas;
}

static struct step *plan_replacement(struct planner *planner, const struct server *server, const char *reason)
{
	struct step *step = plan_step(planner, STEP_RESTART, server->name, "replace pod/%s: %s", server->name, reason);

	step->object = xstrdup(server->name);
	step->uid = xstrdup(server->pod.uid);
	return step;
}

static struct step *plan_lower_expect(struct planner *planner)
{
	const struct cluster_state *state = planner->state;
	const struct expect_state *expect = &state->expect;
	const struct server *server = unblock_expecting_more(state);
	struct step *step;

	if (!server || planner->goal->cannot_delete || err_is_set(&expect->err))
		return NULL;
	if (expect->known && expect->expect <= state->set.replicas)
		return plan_replacement(planner, server, "it has no data, and must load the lower bootstrap_expect");
	if ((expect->known && !expect->can_change) || !all_servers_run(state))
		return NULL;
	step = plan_step(planner, STEP_EXPECT, NULL,
	                 "lower bootstrap_expect to %" PRId64
	                 ", so that the servers, which have no data, can elect a leader",
	                 state->set.replicas);
	step->number = state->set.replicas;
	step->waives_age = expect->waives_age;
	return step;
}

bool plan_unblock(struct planner *planner)
{
	_cleanup_strv_ struct strv stuck = STRV_INIT, unjoined = STRV_INIT;
	const struct server *target = unblock_unjoined(planner->state, &unjoined);
	struct step *step;

	unblock_stuck_pods(planner->state, &stuck);
	if (stuck.count > 0 && !planner->goal->cannot_delete) {
		const struct server *server = cluster_state_server_by_name(planner->state, stuck.items[0]);

		step = plan_replacement(planner, server, "it never ran, and blocks the update");
	} else if (unjoined.count > 0 && !planner->goal->cannot_join) {
		step = plan_step(planner, STEP_JOIN, unjoined.items[0], "join %s to %s: they have not found each other",
		                 unjoined.items[0], target->name);
		step->through = xstrdup(unjoined.items[0]);
		step->object =
		    node_addresses_join_server(cluster_state_server_by_name(planner->state, unjoined.items[0]), target);
	} else {
		step = plan_lower_expect(planner);
	}
	if (!step)
		return false;
	step->has_no_vote = true;
	return true;
}
