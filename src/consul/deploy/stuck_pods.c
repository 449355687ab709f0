/* Old pods that never ran and block a rolling update: see include/consul/deploy/deploy.h.
 */
#include <stdlib.h>

#include "consul/deploy/deploy.h"
#include "consul/observe/not_ready_reason.h"
#include "util/buf.h"

static bool cannot_start(const char *reason)
{
	enum waiting_kind kind = waiting_kind_of(reason);

	return kind == WAITING_PULL || kind == WAITING_IMAGE || kind == WAITING_CONFIG;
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

static bool is_live_member(const struct view *view, const struct server *server)
{
	return is_live(view_member_by_name(view, server->name)) ||
	       (server->pod.ip && is_live(view_member_by_address(view, server->pod.ip)));
}

static bool is_known_to_anybody(const struct snapshot *snapshot, const struct server *server)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct view *view = &snapshot->servers[i].view;

		if (snapshot_is_peer(view, server) || is_live_member(view, server))
			return true;
	}
	return false;
}

/* A running server with unknown peers may have any server as a peer. */
static bool all_that_run_have_told(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];

		if (server->has_pod && (!server->container || server->container->running) && !server->view.peers_known)
			return false;
	}
	return true;
}

/* ------------------------------------------------------------------------------------------ the decision */

/* Pods that never ran need not wait for each other. */
static bool a_server_is_stopping(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];

		if (snapshot_wants_ordinal(snapshot, server->ordinal) && server->pod.deleting && !pod_never_ran(server))
			return true;
	}
	return false;
}

static bool is_in_the_way(const struct snapshot *snapshot, const struct server *server)
{
	const struct kube_statefulset *set = &snapshot->set;

	return server->has_pod && snapshot_wants_ordinal(snapshot, server->ordinal) && !server->pod.deleting &&
	       set->uid && server->pod.uid && str_equal(server->pod.owner_uid, set->uid) &&
	       !kube_statefulset_is_newest(set, &server->pod) && pod_never_ran(server) &&
	       !is_known_to_anybody(snapshot, server);
}

void deploy_never_ran(const struct snapshot *snapshot, struct deploy_never_ran *ret_pods)
{
	if (snapshot->set.observed_generation < snapshot->set.generation || a_server_is_stopping(snapshot) ||
	    !all_that_run_have_told(snapshot))
		return;
	ret_pods->servers = xcalloc(snapshot->server_count + 1, sizeof(const struct server *));
	for (size_t i = snapshot->server_count; i-- > 0;)
		if (is_in_the_way(snapshot, &snapshot->servers[i]))
			ret_pods->servers[ret_pods->count++] = &snapshot->servers[i];
}

void deploy_never_ran_release(struct deploy_never_ran *pods)
{
	free(pods->servers);
	*pods = (struct deploy_never_ran)DEPLOY_NEVER_RAN_INIT;
}
