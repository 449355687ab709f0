/* Old pods that never ran and block a rolling update. */
#include <stdlib.h>

#include "consul/deploy/deploy.h"
#include "consul/observe/not_ready_reason.h"

static bool cannot_start(const char *reason)
{
	enum not_ready_kind kind = not_ready_kind_of(reason);

	return kind == NOT_READY_PULL || kind == NOT_READY_IMAGE || kind == NOT_READY_CONFIG;
}

/* In this pod. The raft peers show whether an earlier pod ran. */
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

/* --------------------------------------------------------------------------------------- what others say */

static bool is_live(const struct member *member)
{
	return member && (member->status == MEMBER_ALIVE || member->status == MEMBER_LEAVING);
}

static bool is_live_member(const struct agent_view *view, const struct server *server)
{
	return is_live(agent_view_member_by_name(view, server->name)) ||
	       (server->pod.ip && is_live(agent_view_member_by_address(view, server->pod.ip)));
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

/* A running server with unknown peers may have any server as a peer. */
static bool all_running_report_peers(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (server->has_pod && (!server->container || server->container->running) && !server->view.peers_known)
			return false;
	}
	return true;
}

/* ------------------------------------------------------------------------------------------ the decision */

/* Pods that never ran need not wait for each other. */
static bool a_server_is_stopping(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (cluster_state_wants_ordinal(state, server->ordinal) && server->pod.deleting &&
		    !pod_never_ran(server))
			return true;
	}
	return false;
}

static bool blocks_rollout(const struct cluster_state *state, const struct server *server)
{
	const struct kube_statefulset *set = &state->set;

	return server->has_pod && cluster_state_wants_ordinal(state, server->ordinal) && !server->pod.deleting &&
	       set->uid && server->pod.uid && str_equal(server->pod.owner_uid, set->uid) &&
	       !kube_statefulset_is_newest(set, &server->pod) && pod_never_ran(server) &&
	       !is_known_to_a_server(state, server);
}

void deploy_stuck_pods(const struct cluster_state *state, struct deploy_stuck_pods *ret_pods)
{
	if (state->set.observed_generation < state->set.generation || a_server_is_stopping(state) ||
	    !all_running_report_peers(state))
		return;
	ret_pods->servers = xcalloc(state->server_count + 1, sizeof(const struct server *));
	for (size_t i = state->server_count; i-- > 0;)
		if (blocks_rollout(state, &state->servers[i]))
			ret_pods->servers[ret_pods->count++] = &state->servers[i];
}

void deploy_stuck_pods_release(struct deploy_stuck_pods *pods)
{
	free(pods->servers);
	*pods = (struct deploy_stuck_pods)DEPLOY_STUCK_PODS_INIT;
}
