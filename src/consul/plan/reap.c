/*
 * This file plans the cleanup after servers have been removed. Such servers can leave behind failed gossip members and
 * Raft peers.
 *
 * By default, a server is cleaned up only if it belongs to this StatefulSet, is outside the replica count, and has no
 * pod (rule 4 in consul/plan/plan.h). The user can select other servers by name. Removing a dead server requires a
 * quorum (see plan_check_agreement), and never endangers the quorum.
 */

#include "consul/plan/planner.h"
#include "util/format.h"
#include "util/mem.h"

static bool is_selective(const struct planner *planner)
{
	return planner->goal->servers && planner->goal->servers->count > 0;
}

static bool is_named(const struct planner *planner, const char *name)
{
	return name && is_selective(planner) && strv_contains(planner->goal->servers, name);
}

/* ------------------------------------------------------------------------------------------ steps */

/*
 * Plans a force-leave of a failed member. `through` is the pod that receives the request, and whose member list shows
 * the member as failed.
 */
static bool force_leave(struct planner *planner, const struct member *member, const char *through)
{
	const struct peer *peer = diagnosis_peer_of_member(&planner->diagnosis, member);
	struct step *step = plan_step(planner, STEP_FORCE_LEAVE, member->name, "force-leave %s (%s), which has failed",
	                              member->name, member->address);

	step->object = xstrdup(member->name);
	step->through = xstrdup_null(through);
	if (peer)
		plan_arithmetic(&step->after, peer->voter ? -1 : 0, 0);
	return true;
}

static bool prune(struct planner *planner, const struct member *member)
{
	struct step *step = plan_step(planner, STEP_PRUNE, member->name, "prune %s (%s), which has left", member->name,
	                              member->address);

	step->object = xstrdup(member->name);
	step->through = xstrdup_null(plan_through(planner));
	return true;
}

/*
 * Returns the alive server member that matches this Raft peer, or NULL. A member matches if it has the peer's ID. It
 * also matches if it has the peer's address and the two IDs do not conflict. A peer with such a member is never
 * removed.
 */
static const struct member *find_living(const struct planner *planner, const struct peer *peer)
{
	const struct agent_view *view = &planner->diagnosis.members_of->view;

	ARRAY_FOR_EACH (member, view->members, view->member_count) {
		bool is_same = !str_is_empty(peer->id) && str_equal(peer->id, member->id);

		if (member->is_server && member->status == MEMBER_ALIVE &&
		    (is_same || diagnosis_peer_of_member(&planner->diagnosis, member) == peer))
			return member;
	}
	return NULL;
}

static bool remove_peer(struct planner *planner, const struct peer *peer)
{
	const struct member *living = find_living(planner, peer);
	/* With Raft protocol 2, the address is used as the ID, and Consul can remove peers only by address. */
	bool by_address = str_is_empty(peer->id) || str_equal(peer->id, peer->address);
	const char *name = peer->name ? peer->name : "(unknown)";
	struct step *step;

	if (living)
		return plan_refuse(planner, RULE_COULD_RETURN, true, NULL, "Raft peer %s belongs to %s, which is alive",
		                   peer->address, living->name);
	step = plan_step(planner, STEP_REMOVE_PEER, peer->name ? peer->name : peer->address,
	                 "remove peer %s (%s) from Raft", peer->address, name);
	step->by_address = by_address;
	step->object = xstrdup(by_address ? peer->address : peer->id);
	step->through = xstrdup_null(plan_through(planner));
	plan_arithmetic(&step->after, peer->voter ? -1 : 0, 0);
	return true;
}

/* --------------------------------------------------------------------------------------- one member */

static const struct server_info *server_of_peer(const struct planner *planner, const struct peer *peer)
{
	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (info->peer == peer || (peer->id && str_equal(peer->id, info->server->view.self.id)))
			return info;
	return NULL;
}

/*
 * Refuses to remove the member if a live server has the same node ID. Consul would also remove the live server's Raft
 * peer.
 */
static bool refuses_shared_id(struct planner *planner, const struct member *member, const struct peer *peer)
{
	const struct server_info *info = peer ? server_of_peer(planner, peer) : NULL;

	if (!info || !info->live)
		return false;
	return plan_refuse(planner, RULE_COULD_RETURN, false, info,
	                   "%s cannot be removed, because it has the same node ID as the live server %s: Consul would "
	                   "also remove the live server from Raft",
	                   member->name, info->server->name);
}

/* Plans the next step to remove this member. Returns false if there is nothing left to do. */
static bool clean_member(struct planner *planner, const struct member *member, bool own)
{
	const struct peer *peer = diagnosis_peer_of_member(&planner->diagnosis, member);

	switch (member->status) {
	case MEMBER_FAILED:
		return refuses_shared_id(planner, member, peer) || force_leave(planner, member, plan_through(planner));
	case MEMBER_LEAVING:
		return plan_wait(planner, NULL, "%s: leaving", member->name);
	case MEMBER_LEFT:
		if (peer && (!own || !server_of_peer(planner, peer)))
			return refuses_shared_id(planner, member, peer) || remove_peer(planner, peer);
		return planner->goal->prune && prune(planner, member);
	case MEMBER_ALIVE:
	case MEMBER_UNKNOWN:
		break;
	}
	return false;
}

/* ------------------------------------------------------------------- servers selected automatically */

/*
 * A Consul node can be named after its host instead of its pod. In that case, the 7 in a node name such as consul-7 is
 * not the pod's ordinal.
 */
bool plan_nodes_are_pods(const struct planner *planner)
{
	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (info->member && !str_equal(info->member->name, info->server->name))
			return false;
	return true;
}

/*
 * Returns a server within the desired replicas that could not be matched with a gossip member, or NULL if there is
 * none. While such a server exists, any gossip member might belong to it.
 */
static const struct server_info *find_memberless(const struct planner *planner)
{
	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (info->wanted && !info->member)
			return info;
	return NULL;
}

/*
 * Returns true if the Consul node `node` was a server of this StatefulSet that has been removed by scaling down. Either
 * the current command removed the server, or the ordinal in the node's name is outside the desired replicas.
 */
static bool is_gone(const struct planner *planner, const char *node)
{
	int64_t ordinal = kube_ordinal(planner->state->set.name, node);

	if (planner->goal->gone && strv_contains(planner->goal->gone, node))
		return !find_memberless(planner);
	return ordinal >= 0 && !cluster_state_wants_ordinal(planner->state, ordinal) && plan_nodes_are_pods(planner);
}

static bool is_leftover(const struct planner *planner, size_t index)
{
	const struct member *member = &planner->diagnosis.members_of->view.members[index];

	return member->is_server && !planner->diagnosis.member_taken[index] && is_gone(planner, member->name);
}

static bool clean_members(struct planner *planner)
{
	const struct agent_view *view = &planner->diagnosis.members_of->view;

	for (size_t i = 0; i < view->member_count; i++)
		if (is_leftover(planner, i) && clean_member(planner, &view->members[i], true))
			return true;
	return false;
}

/*
 * Refuses if gossip reports a removed server as alive. The refusal is temporary, because gossip needs a few seconds to
 * detect a stopped server. If the member remains alive, it is a different server with the same name.
 */
static bool has_live_leftover(struct planner *planner)
{
	const struct agent_view *view = &planner->diagnosis.members_of->view;

	for (size_t i = 0; i < view->member_count; i++) {
		const struct member *member = &view->members[i];
		_cleanup_free_ char *word = NULL;

		if (!is_leftover(planner, i) || member->status != MEMBER_ALIVE)
			continue;
		word = shell_quote(member->address);
		plan_refuse(planner, RULE_COULD_RETURN, true, NULL,
		            "%s matches none of the server pods that were checked, but gossip reports it as alive (%s)",
		            member->name, member->address);
		return plan_hint(planner,
		                 "find the pod with this address: kubectl get pods -A -o wide "
		                 "--field-selector=status.podIP=%s {context}",
		                 word);
	}
	return false;
}

/*
 * Returns a server to which a Raft peer without a name might belong, or NULL if there is none. A server that the
 * StatefulSet should run qualifies if it does not respond or has no known peer. Any other server qualifies if it still
 * has a pod and has no known peer.
 */
static const struct server_info *find_peerless(const struct planner *planner)
{
	FOR_EACH_SERVER (info, &planner->diagnosis) {
		const bool may_run = info->wanted || info->server->has_pod;

		if (info->wanted && !info->answered)
			return info;
		if (may_run && !info->peer)
			return info;
	}
	return NULL;
}

/*
 * Returns true if the Raft peer appears to be left over from a removed server. Such a peer matches no pod and no gossip
 * member. If it has a name, the name must be that of a removed server. A peer without a name also counts, although it
 * might belong to an existing server (see find_peerless).
 */
static bool is_orphan(const struct planner *planner, size_t index)
{
	const struct peer *peer = &planner->diagnosis.peers_of->view.peers[index];

	if (planner->diagnosis.peer_taken[index] || server_of_peer(planner, peer) ||
	    diagnosis_member_of_peer(&planner->diagnosis, peer))
		return false;
	return !peer->name || is_gone(planner, peer->name);
}

bool plan_reap_peers(struct planner *planner)
{
	const struct agent_view *view = &planner->diagnosis.peers_of->view;
	const struct server_info *peerless = find_peerless(planner);

	for (size_t i = 0; i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];
		_cleanup_free_ char *word = shell_quote(str_is_empty(peer->id) ? peer->address : peer->id);

		if (!is_orphan(planner, i))
			continue;
		if (peer->name || !peerless)
			return remove_peer(planner, peer);
		if (planner->goal->kind != GOAL_REAP)
			continue; /* The peer might be the server `peerless`. A later check waits for that server. */
		plan_refuse(
		    planner, RULE_COULD_RETURN, true, peerless,
		    "the unnamed Raft peer %s may belong to %s, which does not respond or has no known Raft peer",
		    peer->address, peerless->server->name);
		return plan_hint(planner, "if you are sure that no server uses it: kubectl consul reap %s {set}", word);
	}
	return false;
}

/* ------------------------------------------------------------------------------ every server's own list */

/* Returns true if the member matches one of the current servers, by name or by ID. */
static bool is_of_server(const struct planner *planner, const struct member *member)
{
	FOR_EACH_SERVER (info, &planner->diagnosis) {
		if (str_equal(member->name, info->server->name))
			return true;
		if (info->member && str_equal(member->name, info->member->name))
			return true;
		if (!str_is_empty(member->id) && str_equal(member->id, info->server->view.self.id))
			return true;
	}
	return false;
}

/* Handles a member that the leader has removed, but that the server `viewer` still lists. */
static bool clean_member_of(struct planner *planner, const struct server_info *viewer, const struct member *member)
{
	const char *name = viewer->server->name;

	if (member->status == MEMBER_FAILED) {
		if (refuses_shared_id(planner, member, diagnosis_peer_of_member(&planner->diagnosis, member)))
			return true;
		force_leave(planner, member, name);
		replace_string(&planner->decision->step.text,
		               xasprintf("force-leave %s on %s, which still sees it as failed", member->name, name));
		return true;
	}
	if (member->status == MEMBER_LEFT && planner->goal->prune) {
		struct step *step =
		    plan_step(planner, STEP_PRUNE, member->name,
		              "prune %s from the member list of %s, which still lists that member", member->name, name);

		step->object = xstrdup(member->name);
		step->through = xstrdup(name);
		return true;
	}
	if (member->status == MEMBER_ALIVE || member->status == MEMBER_LEAVING)
		return plan_wait(planner, NULL, "%s was removed from the cluster, but %s still sees it as %s",
		                 member->name, name, member_status_name(member->status));
	return false;
}

/*
 * Plans a step that clears a removed server from the member list of any live server. Every list is checked, because the
 * lists can differ for two reasons.
 *
 * First, a server can detect a member's failure before it receives the leave message, which the leader sees first. That
 * server keeps the member as "failed", for up to 72 hours if the leader has already forgotten the member.
 *
 * Second, a server can miss a prune. Serf broadcasts a prune only once, and a server ignores the broadcast unless it is
 * newer than the server's own entry for the member. Serf compares logical clocks (Lamport time), and each periodic
 * state exchange (push/pull) advances the entry's time. However, a server always performs a prune that is sent to it
 * directly.
 */
static bool clean_other_lists(struct planner *planner)
{
	FOR_EACH_SERVER (viewer, &planner->diagnosis) {
		const struct agent_view *view = &viewer->server->view;

		for (size_t i = 0; viewer->wanted && viewer->live && i < view->member_count; i++) {
			const struct member *member = &view->members[i];
			bool removed =
			    is_selective(planner) ? is_named(planner, member->name) : is_gone(planner, member->name);

			if (member->is_server && removed && !is_of_server(planner, member) &&
			    clean_member_of(planner, viewer, member))
				return true;
		}
	}
	return false;
}

/* -------------------------------------------------------------------- servers specified by the user */

static bool names_member(const struct planner *planner, const struct member *member)
{
	if (is_named(planner, member->name))
		return true;
	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (info->member == member && is_named(planner, info->server->name))
			return true;
	return false;
}

/* A live server is never reaped, even if the user specifies it by name. */
static bool lives(struct planner *planner, const struct server_info *info)
{
	if (!info || !info->live)
		return false;
	return plan_refuse(planner, RULE_COULD_RETURN, false, info, "%s is alive: reap removes only dead servers",
	                   info->server->name);
}

static bool refuses_named(struct planner *planner, const struct member *member)
{
	if (!member->is_server)
		return plan_refuse(planner, RULE_COULD_RETURN, false, NULL, "%s is a client agent, not a server",
		                   member->name);
	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (info->member == member && lives(planner, info))
			return true;
	if (member->status == MEMBER_ALIVE)
		return plan_refuse(planner, RULE_COULD_RETURN, true, NULL, "gossip reports %s as alive (%s)",
		                   member->name, member->address);
	return false;
}

static bool clean_named_members(struct planner *planner)
{
	const struct agent_view *view = &planner->diagnosis.members_of->view;

	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (names_member(planner, member) &&
		    (refuses_named(planner, member) || clean_member(planner, member, false)))
			return true;
	return false;
}

/* The user can specify a peer by its ID, its address, its node name or its pod. */
static bool names_peer(const struct planner *planner, const struct peer *peer, const struct server_info *info)
{
	return is_named(planner, peer->id) || is_named(planner, peer->address) || is_named(planner, peer->name) ||
	       (info && is_named(planner, info->server->name));
}

/* Refuses if the user specified a pod, and it is unclear which of several peers belongs to that pod. */
static bool refuses_guess(struct planner *planner, const struct peer *peer, const struct server_info *info)
{
	if (!info || !info->peer_is_guessed || names_peer(planner, peer, NULL))
		return false;
	plan_refuse(planner, RULE_COULD_RETURN, true, info,
	            "cannot determine which Raft peer belongs to %s: several peers have addresses that match no pod",
	            info->server->name);
	return plan_hint_health(planner, "specify the peer's address or ID instead");
}

static bool clean_named_peers(struct planner *planner)
{
	const struct agent_view *view = &planner->diagnosis.peers_of->view;

	ARRAY_FOR_EACH (peer, view->peers, view->peer_count) {
		const struct server_info *info = server_of_peer(planner, peer);
		const struct member *member = diagnosis_member_of_peer(&planner->diagnosis, peer);

		if (!names_peer(planner, peer, info))
			continue;
		if (lives(planner, info) || refuses_guess(planner, peer, info))
			return true;
		if (!member)
			return remove_peer(planner, peer);
		if (refuses_named(planner, member) || clean_member(planner, member, false))
			return true;
	}
	return false;
}

/*
 * Returns a running server that neither responds nor is a known peer, or NULL. In that situation, the responding
 * servers might be a separate cluster, and the unresponsive servers might be the real cluster.
 */
static const struct server_info *find_unheard(const struct planner *planner)
{
	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (info->wanted && info->running && !info->answered && !info->peer)
			return info;
	return NULL;
}

bool plan_reap(struct planner *planner)
{
	const struct server_info *unheard = find_unheard(planner);

	/*
	 * Plan no removal while a running server does not respond and is not listed as a Raft peer. `reap` refuses in
	 * that case. Scaling and rollouts continue to a later check, which waits for that server.
	 */
	if (unheard && planner->goal->kind != GOAL_REAP)
		return false;
	if (unheard) {
		plan_refuse(
		    planner, RULE_UNKNOWN, true, unheard,
		    "%s is running but does not respond, and the responding servers do not list it as a Raft peer",
		    unheard->server->name);
		return plan_hint_health(planner, "this server may belong to another cluster");
	}
	if (is_selective(planner))
		return clean_named_members(planner) || clean_named_peers(planner) || clean_other_lists(planner);
	/*
	 * First check for a member that has no pod but is still alive. Such a member means that a server elsewhere uses
	 * the same name, or that gossip has not yet detected that the server stopped.
	 */
	return has_live_leftover(planner) || clean_members(planner) || plan_reap_peers(planner) ||
	       clean_other_lists(planner);
}

bool plan_check_orphan_voter(struct planner *planner)
{
	const struct agent_view *view = &planner->diagnosis.peers_of->view;

	for (size_t i = 0; i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];
		const struct member *member = diagnosis_member_of_peer(&planner->diagnosis, peer);
		_cleanup_free_ char *word = NULL;

		if (!peer->voter || planner->diagnosis.peer_taken[i] || (member && member->status == MEMBER_ALIVE))
			continue;
		word = shell_quote(member ? member->name : str_is_empty(peer->id) ? peer->address : peer->id);
		plan_refuse(planner, RULE_QUORUM, true, NULL, "Raft voter %s (%s) is dead and has no pod",
		            peer->name ? peer->name : "(unknown)", peer->address);
		return plan_hint(planner, "if that server will not return, remove it: kubectl consul reap %s {set}",
		                 word);
	}
	return false;
}
