/*
 * Removes what is left of servers that are gone: failed members, and raft peers without a server. See
 * include/consul/plan/planner.h.
 *
 * If the user names no server, only those of this StatefulSet are removed that have neither a replica nor a pod (rule
 * 4). To remove a dead server needs a quorum (plan_distrusts), and never endangers it.
 */
#include <inttypes.h>

#include "consul/model/parse.h"
#include "consul/plan/planner.h"
#include "util/format.h"
#include "util/mem.h"

static bool is_selective(const struct planning *planning)
{
	return planning->goal->servers && planning->goal->servers->count > 0;
}

static bool is_named(const struct planning *planning, const char *name)
{
	return name && is_selective(planning) && strv_contains(planning->goal->servers, name);
}

/* ------------------------------------------------------------------------------------------ steps */

/* through: the pod whose member list has it as failed. */
static bool force_leave(struct planning *planning, const struct member *member, const char *through)
{
	const struct peer *peer = diagnosis_peer_of_member(&planning->diagnosis, member);
	struct step *step = plan_step(planning, STEP_FORCE_LEAVE, member->name, "force-leave %s (%s), which has failed",
	                              member->name, member->address);

	step->object = xstrdup(member->name);
	step->through = xstrdup_null(through);
	if (peer)
		plan_arithmetic(&step->after, peer->voter ? -1 : 0, 0);
	return true;
}

static bool prune(struct planning *planning, const struct member *member)
{
	struct step *step = plan_step(planning, STEP_PRUNE, member->name, "prune %s (%s), which has left", member->name,
	                              member->address);

	step->object = xstrdup(member->name);
	step->through = xstrdup_null(plan_through(planning, NULL));
	return true;
}

/* A member that is alive has this id, or this address and no other id: its peer is never removed. */
static const struct member *find_living(const struct planning *planning, const struct peer *peer)
{
	const struct view *view = &planning->diagnosis.members_of->view;

	for (size_t i = 0; i < view->member_count; i++) {
		const struct member *member = &view->members[i];
		bool is_same = !str_is_empty(peer->id) && str_equal(peer->id, member->id);

		if (member->is_server && member->status == MEMBER_ALIVE &&
		    (is_same || diagnosis_peer_of_member(&planning->diagnosis, member) == peer))
			return member;
	}
	return NULL;
}

static bool remove_peer(struct planning *planning, const struct peer *peer)
{
	const struct member *living = find_living(planning, peer);
	/* With raft protocol 2 the address is the id, and Consul removes peers by address only. */
	bool by_address = str_is_empty(peer->id) || str_equal(peer->id, peer->address);
	const char *name = peer->name ? peer->name : "(unknown)";
	struct step *step;

	if (living)
		return plan_refuse(planning, RULE_COULD_RETURN, true, NULL,
		                   "raft peer %s belongs to %s, which is alive", peer->address, living->name);
	step = plan_step(planning, STEP_REMOVE_PEER, peer->name ? peer->name : peer->address,
	                 "remove peer %s (%s) from raft", peer->address, name);
	step->by_address = by_address;
	step->object = xstrdup(by_address ? peer->address : peer->id);
	step->through = xstrdup_null(plan_through(planning, NULL));
	plan_arithmetic(&step->after, peer->voter ? -1 : 0, 0);
	return true;
}

/* --------------------------------------------------------------------------------------- one member */

static const struct place *place_of_peer(const struct planning *planning, const struct peer *peer)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->peer == peer || (peer->id && str_equal(peer->id, place->server->view.self.id)))
			return place;
	return NULL;
}

/* Consul removes the peer with this id, even if a live server has it now. */
static bool refuses_shared_id(struct planning *planning, const struct member *member, const struct peer *peer)
{
	const struct place *place = peer ? place_of_peer(planning, peer) : NULL;

	if (!place || !place->live)
		return false;
	return plan_refuse(
	    planning, RULE_COULD_RETURN, false, place,
	    "%s, which is gone, has the same node id as %s, which is alive: removing one would remove both",
	    member->name, place->server->name);
}

/* Removes this member. False: nothing is left to do. */
static bool clean_member(struct planning *planning, const struct member *member, bool own)
{
	const struct peer *peer = diagnosis_peer_of_member(&planning->diagnosis, member);

	switch (member->status) {
	case MEMBER_FAILED:
		return refuses_shared_id(planning, member, peer) ||
		       force_leave(planning, member, plan_through(planning, NULL));
	case MEMBER_LEAVING:
		return plan_wait(planning, NULL, "%s: leaving", member->name);
	case MEMBER_LEFT:
		if (peer && (!own || !place_of_peer(planning, peer)))
			return refuses_shared_id(planning, member, peer) || remove_peer(planning, peer);
		return planning->goal->prune && prune(planning, member);
	case MEMBER_ALIVE:
	case MEMBER_UNKNOWN:
		break;
	}
	return false;
}

/* ---------------------------------------------------------------------------------- without names */

/* Nodes may have the names of machines, such as consul-7: then the name says nothing about the ordinal. */
bool plan_nodes_are_pods(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->member && !str_equal(place->member->name, place->server->name))
			return false;
	return true;
}

/* A wanted server without a known member: any member may be this server. */
static const struct place *find_memberless(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->wanted && !place->member)
			return place;
	return NULL;
}

/* A server of this StatefulSet without a replica: its name says so, or this run has scaled it away. */
static bool is_gone(const struct planning *planning, const char *node)
{
	int64_t ordinal = kube_ordinal(planning->snapshot->set.name, node);

	if (planning->goal->gone && strv_contains(planning->goal->gone, node))
		return !find_memberless(planning);
	return ordinal >= 0 && !snapshot_wants_ordinal(planning->snapshot, ordinal) && plan_nodes_are_pods(planning);
}

static bool is_leftover(const struct planning *planning, size_t index)
{
	const struct member *member = &planning->diagnosis.members_of->view.members[index];

	return member->is_server && !planning->diagnosis.member_taken[index] && is_gone(planning, member->name);
}

static bool clean_members(struct planning *planning)
{
	const struct view *view = &planning->diagnosis.members_of->view;

	for (size_t i = 0; i < view->member_count; i++)
		if (is_leftover(planning, i) && clean_member(planning, &view->members[i], true))
			return true;
	return false;
}

/* Gossip needs some seconds to notice. A member that stays alive is another server with this name. */
static bool has_live_leftover(struct planning *planning)
{
	const struct view *view = &planning->diagnosis.members_of->view;

	for (size_t i = 0; i < view->member_count; i++) {
		const struct member *member = &view->members[i];
		_cleanup_free_ char *word = NULL;

		if (!is_leftover(planning, i) || member->status != MEMBER_ALIVE)
			continue;
		word = shell_word(member->address);
		plan_refuse(planning, RULE_COULD_RETURN, true, NULL,
		            "%s has no pod here, but gossip reports it as alive (%s)", member->name, member->address);
		plan_hint(planning,
		          "find the pod with this address: kubectl get pods -A -o wide "
		          "--field-selector=status.podIP=%s {context}",
		          word);
		return true;
	}
	return false;
}

/* A wanted server without a known peer: a nameless peer may be this server. */
static const struct place *find_peerless(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->wanted && (!place->peer || !place->answered))
			return place;
	return NULL;
}

/* The member that has this peer. Clients do not count: one may have got the address of a former server. */
static const struct member *member_of_peer(const struct planning *planning, const struct peer *peer)
{
	const struct view *view = &planning->diagnosis.members_of->view;

	for (size_t i = 0; i < view->member_count; i++)
		if (view->members[i].is_server &&
		    diagnosis_peer_of_member(&planning->diagnosis, &view->members[i]) == peer)
			return &view->members[i];
	return NULL;
}

/* No pod and no member has this peer, and its name, if it has one, is of a server that is gone. */
static bool is_orphan(const struct planning *planning, size_t index)
{
	const struct peer *peer = &planning->diagnosis.peers_of->view.peers[index];

	if (planning->diagnosis.peer_taken[index] || place_of_peer(planning, peer) || member_of_peer(planning, peer))
		return false;
	return !peer->name || is_gone(planning, peer->name);
}

bool plan_cleans_peers(struct planning *planning)
{
	const struct view *view = &planning->diagnosis.peers_of->view;
	const struct place *peerless = find_peerless(planning);

	for (size_t i = 0; i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];
		_cleanup_free_ char *word = shell_word(str_is_empty(peer->id) ? peer->address : peer->id);

		if (!is_orphan(planning, i))
			continue;
		if (peer->name || !peerless)
			return remove_peer(planning, peer);
		if (planning->goal->kind != GOAL_REAP)
			continue; /* the plan waits for that server next */
		plan_refuse(planning, RULE_COULD_RETURN, true, peerless,
		            "peer %s (unknown) may belong to %s, which does not answer or is not in raft",
		            peer->address, peerless->server->name);
		plan_hint(planning, "if you are sure that no server uses it: kubectl consul reap %s {set}", word);
		return true;
	}
	return false;
}

/* ------------------------------------------------------------------------------ every server's own list */

/* The member is one of the present servers, by name or by id. */
static bool is_of_place(const struct planning *planning, const struct member *member)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (str_equal(member->name, place->server->name) ||
		    (place->member && str_equal(member->name, place->member->name)) ||
		    (!str_is_empty(member->id) && str_equal(member->id, place->server->view.self.id)))
			return true;
	return false;
}

/* The leader has removed the member, but this server still lists it. */
static bool clean_member_of(struct planning *planning, const struct place *viewer, const struct member *member)
{
	const char *name = viewer->server->name;

	if (member->status == MEMBER_FAILED) {
		if (refuses_shared_id(planning, member, diagnosis_peer_of_member(&planning->diagnosis, member)))
			return true;
		force_leave(planning, member, name);
		replace_string(&planning->plan->step.text,
		               xasprintf("force-leave %s on %s, which still sees it as failed", member->name, name));
		return true;
	}
	if (member->status == MEMBER_ALIVE || member->status == MEMBER_LEAVING)
		return plan_wait(planning, NULL, "%s: removed, but %s still sees it as %s", member->name, name,
		                 member_status_name(member->status));
	return false;
}

/*
 * The leader knows first that a server has left. A server that noticed the failure before it heard of the leave keeps
 * the member as failed, for up to 72 hours if the leader has forgotten it by then.
 */
static bool clean_other_lists(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (viewer, diagnosis) {
		const struct view *view = &viewer->server->view;

		for (size_t i = 0; viewer->wanted && viewer->live && i < view->member_count; i++) {
			const struct member *member = &view->members[i];
			bool removed =
			    is_selective(planning) ? is_named(planning, member->name) : is_gone(planning, member->name);

			if (member->is_server && removed && !is_of_place(planning, member) &&
			    clean_member_of(planning, viewer, member))
				return true;
		}
	}
	return false;
}

/* ------------------------------------------------------------------------------------- with names */

static bool names_member(const struct planning *planning, const struct member *member)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	if (is_named(planning, member->name))
		return true;
	FOR_EACH_PLACE (place, diagnosis)
		if (place->member == member && is_named(planning, place->server->name))
			return true;
	return false;
}

/* A live server is never reaped, even if the user names it. */
static bool lives(struct planning *planning, const struct place *place)
{
	if (!place || !place->live)
		return false;
	return plan_refuse(planning, RULE_COULD_RETURN, false, place,
	                   "%s is alive: reap only removes servers that are gone", place->server->name);
}

static bool refuses_named(struct planning *planning, const struct member *member)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	if (!member->is_server)
		return plan_refuse(planning, RULE_COULD_RETURN, false, NULL, "%s is a client agent, not a server",
		                   member->name);
	FOR_EACH_PLACE (place, diagnosis)
		if (place->member == member && lives(planning, place))
			return true;
	if (member->status == MEMBER_ALIVE)
		return plan_refuse(planning, RULE_COULD_RETURN, true, NULL, "gossip reports %s as alive (%s)",
		                   member->name, member->address);
	return false;
}

static bool clean_named_members(struct planning *planning)
{
	const struct view *view = &planning->diagnosis.members_of->view;

	for (size_t i = 0; i < view->member_count; i++) {
		const struct member *member = &view->members[i];

		if (names_member(planning, member) &&
		    (refuses_named(planning, member) || clean_member(planning, member, false)))
			return true;
	}
	return false;
}

/* The user may give the id, the address, the node name or the pod. */
static bool names_peer(const struct planning *planning, const struct peer *peer, const struct place *place)
{
	return is_named(planning, peer->id) || is_named(planning, peer->address) || is_named(planning, peer->name) ||
	       (place && is_named(planning, place->server->name));
}

/* The user named a server, and several peers may belong to it. */
static bool refuses_guess(struct planning *planning, const struct peer *peer, const struct place *place)
{
	if (!place || !place->peer_is_guessed || names_peer(planning, peer, NULL))
		return false;
	plan_refuse(planning, RULE_COULD_RETURN, true, place,
	            "cannot tell which raft peer belongs to %s: several peers have addresses that no pod has",
	            place->server->name);
	plan_hint_health(planning, "name the peer's address or id instead");
	return true;
}

static bool clean_named_peers(struct planning *planning)
{
	const struct view *view = &planning->diagnosis.peers_of->view;

	for (size_t i = 0; i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];
		const struct place *place = place_of_peer(planning, peer);
		const struct member *member = member_of_peer(planning, peer);

		if (!names_peer(planning, peer, place))
			continue;
		if (lives(planning, place) || refuses_guess(planning, peer, place))
			return true;
		if (!member)
			return remove_peer(planning, peer);
		if (refuses_named(planning, member) || clean_member(planning, member, false))
			return true;
	}
	return false;
}

/* The servers that answer may be a separate cluster, and the silent ones the real one. */
static const struct place *find_unheard(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->wanted && place->running && !place->answered && !place->peer)
			return place;
	return NULL;
}

bool plan_cleans(struct planning *planning)
{
	const struct place *unheard = find_unheard(planning);

	/* Scale and rollout wait for it next. */
	if (unheard && planning->goal->kind != GOAL_REAP)
		return false;
	if (unheard) {
		plan_refuse(planning, RULE_UNKNOWN, true, unheard,
		            "%s runs but does not answer, and the servers that answer do not have it as a raft peer",
		            unheard->server->name);
		plan_hint_health(planning, "it may belong to another cluster");
		return true;
	}
	if (is_selective(planning))
		return clean_named_members(planning) || clean_named_peers(planning) || clean_other_lists(planning);
	/* First of all: a live member shows that other servers have these names, or that gossip has not noticed yet. */
	return has_live_leftover(planning) || clean_members(planning) || plan_cleans_peers(planning) ||
	       clean_other_lists(planning);
}

bool plan_has_dead_stranger(struct planning *planning)
{
	const struct view *view = &planning->diagnosis.peers_of->view;

	for (size_t i = 0; i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];
		const struct member *member = member_of_peer(planning, peer);
		_cleanup_free_ char *word = NULL;

		if (!peer->voter || planning->diagnosis.peer_taken[i] || (member && member->status == MEMBER_ALIVE))
			continue;
		word = shell_word(member ? member->name : str_is_empty(peer->id) ? peer->address : peer->id);
		plan_refuse(planning, RULE_QUORUM, true, NULL, "raft voter %s (%s) is dead and has no pod",
		            peer->name ? peer->name : "(unknown)", peer->address);
		plan_hint(planning, "if it will not return: kubectl consul reap %s {set}", word);
		return true;
	}
	return false;
}
