/* This file determines which server has the newest data, and the role of each server and of each other Raft peer. */
#include <inttypes.h>

#include "consul/health/conditions.h"
#include "consul/model/claim_age.h"
#include "consul/model/labels.h"
#include "consul/model/logs/data_too_new.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/node_addresses.h"
#include "consul/model/parse.h"
#include "planner.h"
#include "util/clock.h"
#include "util/mem.h"

const struct peer *recovery_peer(const struct agent_view *view, const char *id)
{
	for (size_t i = 0; view && !str_is_empty(id) && i < view->peer_count; i++)
		if (str_equal(view->peers[i].id, id))
			return &view->peers[i];
	return NULL;
}

bool recovery_has_ids(const struct agent_view *view, const struct agent_view *other)
{
	for (size_t i = 0; i < other->peer_count; i++)
		if (!recovery_peer(view, other->peers[i].id))
			return false;
	return true;
}

/* Returns whether the agent reports that it has data, meaning a Raft log or Raft peers. */
static bool reports_data(const struct agent_view *view)
{
	return (view->peers_known && view->peer_count > 0) || (view->self_known && view->self.last_log_index > 0);
}

static bool reports_itself(const struct server *server)
{
	return server_is_running(server) && (server->view.self_known || server->view.peers_known);
}

static const struct data_dir *data_dir_of(const struct recovery_planner *planner, const struct server *server)
{
	return &planner->dirs[server - planner->state->servers];
}

const char *recovery_id(const struct recovery_planner *planner, const struct server *server)
{
	const struct data_dir *dir = data_dir_of(planner, server);

	if (server->view.self_known && server->view.self.id)
		return server->view.self.id;
	return dir->known ? dir->node_id : NULL;
}

/* Returns false if the data directory was emptied while the process was running. */
static bool is_on_disk(const struct recovery_planner *planner, const struct server *server)
{
	const struct data_dir *dir = data_dir_of(planner, server);

	return !dir->known || dir->has_raft;
}

/* --------------------------------------------------------------------------------------------- the best */

/* Returns whether a's log is newer than b's log, using Raft's own ordering. */
static bool is_further(const struct self *a, const struct self *b)
{
	return a->last_log_term != b->last_log_term ? a->last_log_term > b->last_log_term
	                                            : a->last_log_index > b->last_log_index;
}

bool recovery_is_ahead(const struct recovery_server *a, const struct recovery_server *b)
{
	const struct self left = { .last_log_term = a->last_term, .last_log_index = a->last_index };
	const struct self right = { .last_log_term = b->last_term, .last_log_index = b->last_index };

	return is_further(&left, &right);
}

/*
 * Returns whether the server is a voter according to its own peer list. This matters because servers do not elect a
 * non-voter as the leader in Consul 1.14 (Raft library 1.3.10) and later.
 */
static bool votes(const struct recovery_planner *planner, const struct server *server)
{
	const struct peer *peer = recovery_peer(&server->view, recovery_id(planner, server));

	return peer && peer->voter;
}

void recovery_choose_best(struct recovery_planner *planner)
{
	const struct cluster_state *state = planner->state;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct agent_view *view = &server->view;

		if (!reports_itself(server) || !(view->self_known || view->status.known) || !view->peers_known ||
		    !is_on_disk(planner, server))
			continue;
		if (!recovery_peer(view, recovery_id(planner, server)) && !condition_has_new_id(state, server))
			continue;
		if (!planner->best || is_further(&view->self, &planner->best->view.self) ||
		    (votes(planner, server) && !votes(planner, planner->best) &&
		     !is_further(&planner->best->view.self, &view->self)))
			planner->best = server;
	}
	if (planner->best)
		planner->peers = &planner->best->view;
	planner->heard_at = claim_age_heard_at(state);
}

/*
 * Both the last contact and the commit index are checked. The last contact alone does not prove that the server has had
 * a leader since it started, because Raft also updates it when the server grants a vote. The commit index stays 0 until
 * the server hears from a leader.
 */
bool recovery_may_have_restarted(const struct recovery_planner *planner)
{
	const struct agent_view *view = planner->peers;

	return view && (!view->self_known || view->self.commit_index == 0 || view->self.last_contact_ms < 0);
}

/* ---------------------------------------------------------------------------------------------- claims */

/*
 * Returns whether the pod that was created together with the PVC still exists, and its node is working. A PVC that was
 * created after the cluster lost its leader is known to be empty only in that case. Otherwise, a pod that is now
 * deleted or unreachable might have stored data on the PVC, received from a leader that the surviving servers could not
 * reach.
 */
static bool has_its_first_pod(const struct kube_claim *claim, const struct server *server)
{
	return server && server->has_pod && !server->pod.node_lost &&
	       !claim_age_is_newer(server->pod.created_at, claim->created_at);
}

static bool claim_may_have_data(const struct recovery_planner *planner, const struct kube_claim *claim,
                                const struct server *server, struct buf *why)
{
	_cleanup_free_ char *age = clock_format_age(claim->created_at - planner->heard_at);

	if (claim->deleting && !(server && server->has_pod))
		buf_addf(why, "its PVC %s is being deleted", claim->name);
	else if (str_equal(claim->phase, "Lost"))
		buf_addf(why, "its PVC %s is Lost: the volume no longer exists", claim->name);
	else if (claim->phase && !str_equal(claim->phase, "Bound"))
		buf_addf(why, "its PVC %s is %s: it has no volume yet", claim->name, claim->phase);
	else if (claim_age_is_newer(claim->created_at, planner->heard_at) && has_its_first_pod(claim, server))
		buf_addf(why,
		         "its PVC %s has no data: the PVC was created %s after the surviving servers last heard from a "
		         "leader",
		         claim->name, age);
	else {
		buf_addf(why, "its PVC %s exists", claim->name);
		return true;
	}
	return false;
}

/*
 * Returns whether the server might still have data. This function is for a StatefulSet without volumeClaimTemplates,
 * where the data is in the pod or on another kind of volume, such as a directory on the node.
 */
static bool pod_may_have_data(const struct recovery_planner *planner, const struct server *server, struct buf *why)
{
	if (!server || !server->has_pod) {
		buf_adds(why, "cannot determine where its data is: the StatefulSet has no volumeClaimTemplates");
		return true;
	}
	if (server->pod.claims.count > 0) {
		buf_addf(why, "its PVC %s exists", server->pod.claims.items[0]);
		return true;
	}
	if (claim_age_is_newer(server->pod.created_at, planner->heard_at)) {
		buf_adds(why, "it has no PVC, and its pod was created after the last contact with a leader");
		return false;
	}
	buf_adds(why, "it has no PVC, but its pod may still contain its data");
	return true;
}

bool recovery_may_have_data(const struct recovery_planner *planner, const char *pod, const struct server *server,
                            struct buf *why)
{
	const struct cluster_state *state = planner->state;
	const struct kube_statefulset *set = cluster_state_set_of_name(state, pod);
	_cleanup_buf_ struct buf reason = BUF_TEXT;

	if (!set || set->claim_templates.count == 0)
		return pod_may_have_data(planner, server, why);
	if (!state->claims_known) {
		const char *unlisted = gaps_error(&state->gaps, GAP_KEY_CLAIMS)->message;

		buf_addf(why, "cannot determine whether it has a PVC: %s",
		         unlisted ? unlisted : "PVCs cannot be listed");
		return true;
	}
	for (size_t i = 0; i < state->claim_count; i++) {
		if (!str_equal(cluster_state_claim_pod(state, state->claims[i].name), pod))
			continue;
		buf_clear(&reason);
		if (claim_may_have_data(planner, &state->claims[i], server, &reason)) {
			buf_adds(why, buf_text(&reason));
			return true;
		}
	}
	buf_adds(why, reason.len > 0 ? buf_text(&reason) : "it has no PVC");
	return false;
}

/* --------------------------------------------------------------------------------------------- servers */

struct recovery_server *recovery_add(struct recovery_planner *planner, enum recovery_role role, const char *name)
{
	struct recovery *recovery = planner->recovery;
	struct recovery_server *row = ARRAY_PUSH(recovery->servers, recovery->count);

	row->role = role;
	row->name = xstrdup(name);
	return row;
}

static enum recovery_role judge_speaker(struct recovery_planner *planner, const struct server *server, struct buf *why)
{
	if (!reports_data(&server->view)) {
		buf_adds(why, "is running without data, and will join automatically");
		return ROLE_EMPTY;
	}
	if (!recovery_id(planner, server)) {
		planner->is_transient = true;
		buf_adds(why, "is running with data, but its node ID is unknown");
		return ROLE_RETURNS;
	}
	if (!is_on_disk(planner, server)) {
		buf_adds(why, "its data directory was emptied: it will restart without data");
		return ROLE_EMPTY;
	}
	if (!planner->peers) {
		buf_adds(why, server->view.peers_known ? "is running with data, but was removed from Raft"
		                                       : "is running with data, but does not report its Raft peers");
		return ROLE_RETURNS;
	}
	if (recovery_peer(planner->peers, recovery_id(planner, server))) {
		if (server->view.status.known)
			buf_adds(
			    why,
			    "is running with data, but the plugin needs an ACL token to read how recent the data is");
		else
			buf_adds(why,
			         server == planner->best ? "is running with the newest data" : "is running with data");
		return ROLE_REMAINS;
	}
	if (condition_has_new_id(planner->state, server)) {
		buf_adds(why, "is running with data that does not list its current node ID");
		return ROLE_REMAINS;
	}
	buf_addf(why, "has data, but is not a raft peer of %s", planner->best->name);
	return ROLE_STRANGER;
}

bool recovery_is_broken(const struct recovery_planner *planner, const struct server *server)
{
	enum startup_error startup_error = data_dir_of(planner, server)->startup_error;

	return server->has_pod && !reports_itself(server) &&
	       (data_too_new(startup_error) || startup_error_text(startup_error));
}

/*
 * Returns whether Consul exits during startup because it cannot use the data, according to its log. If so, appends the
 * reason to `why`.
 */
static bool is_broken(const struct server *server, const struct data_dir *dir, struct buf *why)
{
	_cleanup_free_ char *newer =
	    data_too_new(dir->startup_error) ? data_too_new_text(server, dir->startup_error) : NULL;
	const char *text = newer ? newer : startup_error_text(dir->startup_error);

	if (!text)
		return false;
	buf_addf(why, "%s%s%s%s", newer ? "" : "Consul does not start: ", text, dir->exit_message ? ": " : "",
	         dir->exit_message ? dir->exit_message : "");
	return true;
}

/* Returns the role of a server that is running but does not respond, based on its data directory. */
static enum recovery_role judge_silent(struct recovery_planner *planner, const struct server *server, struct buf *why)
{
	const struct data_dir *dir = data_dir_of(planner, server);
	const struct err *silence = agent_view_first_err(&server->view);
	enum recovery_role role;

	if (is_broken(server, dir, why))
		return ROLE_BROKEN;
	if (!dir->known || (dir->has_raft && !planner->peers)) {
		planner->is_transient = true;
		buf_adds(why, dir->known ? "is running with data, but does not respond"
		                         : "is running, but does not respond");
		role = ROLE_RETURNS;
	} else if (!dir->has_raft) {
		buf_adds(why, "is running without data, and will join automatically");
		return ROLE_EMPTY;
	} else if (recovery_peer(planner->peers, dir->node_id)) {
		buf_adds(why, "is running with data, but it is unknown how recent the data is");
		role = ROLE_REMAINS;
	} else if (!recovery_may_have_data(planner, server->name, server, why)) {
		return ROLE_EMPTY;
	} else {
		buf_clear(why);
		buf_addf(why, "has data, but is not a raft peer of %s", planner->best->name);
		role = ROLE_STRANGER;
	}
	if (silence && silence->message)
		buf_addf(why, ": %s", silence->message);
	return role;
}

static bool is_about_to_change(const struct server *server)
{
	const struct kube_container *container = server->container;

	if (server->pod.unscheduled_message)
		return false;
	return !server->has_pod || server->pod.deleting || !container ||
	       not_ready_kind_of(container->waiting_reason) == NOT_READY_STARTING;
}

static enum recovery_role judge_absent(struct recovery_planner *planner, const struct server *server, struct buf *why)
{
	const struct data_dir *dir = data_dir_of(planner, server);
	const struct log_pattern *pattern = dir->exit_message ? log_pattern_of(dir->exit_message) : NULL;
	const char *message = server->exit_message ? NULL : dir->exit_message; /* The reason quotes the former. */
	_cleanup_(not_ready_release) struct not_ready not_ready = NOT_READY_INIT;
	enum recovery_role role;

	if (server->has_pod && is_broken(server, dir, why))
		return ROLE_BROKEN;
	if (server->has_pod) {
		not_ready_explain(server, false, false, &not_ready);
		buf_addf(why, "%s%s%s; ", not_ready.reason, message ? ": " : "", message ? message : "");
		if (pattern && pattern->cause)
			buf_addf(why, "%s; ", pattern->cause);
	} else {
		buf_adds(why, "no pod; ");
	}
	role = recovery_may_have_data(planner, server->name, server, why) ? ROLE_RETURNS : ROLE_GONE;
	planner->is_transient |= role == ROLE_RETURNS && is_about_to_change(server) &&
	                         (server->has_pod || cluster_state_wants_name(planner->state, server->name));
	return role;
}

/*
 * Returns the server's address as a new string, such as "10.0.0.7:8300" or "[fd00::7]:8300", or NULL if it has none.
 * For a pod created by `deploy`, the RPC port is taken from the pod spec, because the port recorded in Raft might be
 * outdated.
 */
static char *address_of(const struct cluster_state *state, const struct server *server, const struct peer *peer)
{
	const char *ip = server_address(server);
	int64_t port = 0;

	if (!ip)
		return peer ? xstrdup_null(peer->address) : NULL;
	if (server->container && !server->other && str_equal(state->set.managed_by, MANIFEST_MANAGED_BY))
		port = node_addresses_ports_of(server->container).rpc;
	else if (peer && peer->address)
		free(parse_split_address(peer->address, &port));
	return xasprintf(strchr(ip, ':') ? "[%s]:%" PRId64 : "%s:%" PRId64, ip, port > 0 ? port : 8300);
}

static void classify_server(struct recovery_planner *planner, const struct server *server)
{
	_cleanup_buf_ struct buf why = BUF_TEXT;
	struct recovery_server *row;
	const char *id = reports_itself(server) || server_is_running(server) ? recovery_id(planner, server) : NULL;
	const struct peer *peer = recovery_peer(planner->peers, id);
	enum recovery_role role = reports_itself(server)      ? judge_speaker(planner, server, &why)
	                          : server_is_running(server) ? judge_silent(planner, server, &why)
	                                                      : judge_absent(planner, server, &why);

	row = recovery_add(planner, role, server->name);
	row->server = server;
	row->dir = data_dir_of(planner, server);
	row->id = xstrdup_null(id);
	row->why = buf_detach(&why);
	row->has_new_id = role == ROLE_REMAINS && !peer;
	row->peer = peer != NULL;
	row->voter = peer && peer->voter;
	row->address = address_of(planner->state, server, peer);
	if (!reports_itself(server) || !server->view.self_known)
		return;
	row->last_index = server->view.self.last_log_index;
	row->last_term = server->view.self.last_log_term;
	row->log_known = row->last_index > 0 && row->last_term > 0;
}

void recovery_classify_servers(struct recovery_planner *planner)
{
	for (size_t i = 0; i < planner->state->server_count; i++)
		classify_server(planner, &planner->state->servers[i]);
}

/* -------------------------------------------------------------- raft peers that belong to no running server */

/*
 * Returns whether the member and the peer are the same server. Addresses are compared only if the member has no ID,
 * because addresses are reused.
 */
static bool is_member_of(const struct member *member, const struct peer *peer)
{
	if (!member->is_server)
		return false;
	if (!str_is_empty(member->id))
		return str_equal(member->id, peer->id);
	return parse_address_is(peer->address, member->address);
}

/* Returns the gossip member for this peer if any server still lists it, and otherwise NULL. */
static const struct member *member_of(const struct cluster_state *state, const struct peer *peer)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		ARRAY_FOR_EACH (member, server->view.members, server->view.member_count)
			if (is_member_of(member, peer))
				return member;
	return NULL;
}

static struct recovery_server *row_of_id(const struct recovery_planner *planner, const char *id)
{
	struct recovery *recovery = planner->recovery;

	for (size_t i = 0; id && i < recovery->count; i++)
		if (str_equal(recovery->servers[i].id, id))
			return &recovery->servers[i];
	return NULL;
}

static struct recovery_server *row_of_node(const struct recovery_planner *planner, const char *node)
{
	ARRAY_FOR_EACH (row, planner->recovery->servers, planner->recovery->count)
		if (row->server && (str_equal(row->server->name, node) || str_equal(row->server->view.self.name, node)))
			return row;
	return NULL;
}

/*
 * Returns whether `row` describes a server of this StatefulSet whose node ID is unknown, so that it could match any
 * peer.
 */
static bool is_open(const struct recovery_server *row)
{
	return row->server && !row->id &&
	       (row->role == ROLE_RETURNS || row->role == ROLE_BROKEN || row->role == ROLE_GONE);
}

static void take_peer(struct recovery_server *row, const struct peer *peer)
{
	replace_string(&row->id, xstrdup_null(peer->id));
	replace_string(&row->address, xstrdup_null(peer->address));
	row->peer = true;
	row->voter = peer->voter;
}

static void add_gone(struct recovery_planner *planner, const struct peer *peer, const char *name, const char *why)
{
	struct recovery_server *row = recovery_add(planner, ROLE_GONE, name ? name : peer->address);

	row->why = xstrdup(why);
	take_peer(row, peer);
	if (str_equal(peer->id, peer->address)) /* An address in the ID field is a placeholder for an unknown ID. */
		replace_string(&row->id, NULL);
}

/*
 * Adds a peer that has no pod to the recovery's list of servers. Such a peer is no longer in the StatefulSet, or runs
 * elsewhere. A server with the status "left" may still return, because a server also leaves when it reboots.
 */
static void add_placeless(struct recovery_planner *planner, const struct peer *peer, const char *node,
                          const struct member *member)
{
	_cleanup_buf_ struct buf why = BUF_TEXT;
	struct recovery_server *row;
	bool returns = true;

	if (cluster_state_set_of_name(planner->state, node)) {
		buf_adds(&why, "is no longer in the StatefulSet; ");
		returns = recovery_may_have_data(planner, node, NULL, &why);
	} else {
		buf_addf(&why, "none of the checked pods has its name%s, so the location of its data is unknown",
		         member && member->status == MEMBER_LEFT ? " and it has left" : "");
	}
	row = recovery_add(planner, returns ? ROLE_RETURNS : ROLE_GONE, node);
	row->why = buf_detach(&why);
	take_peer(row, peer);
}

/* ------------------------------------------------------------------------------------- nameless peers */

static bool has_row(const struct recovery_planner *planner, const char *name)
{
	for (size_t i = 0; i < planner->recovery->count; i++)
		if (str_equal(planner->recovery->servers[i].name, name))
			return true;
	return false;
}

/*
 * Returns whether a server that is not in the peer list might still be a voter. Raft uses a new peer list as soon as
 * that list is in the log, even before it is committed. If the removal of a voter was never committed, the server is
 * missing from the list but still has its vote.
 *
 * This cannot be observed directly. It is assumed if the log might have uncommitted entries and one of two signs is
 * present: gossip still lists the server, or exactly half of the voters have survived.
 */
static bool may_still_vote(const struct recovery_planner *planner, const char *name)
{
	const struct agent_view *view = planner->peers;
	size_t voters = 0, remaining = 0;

	ARRAY_FOR_EACH (peer, view->peers, view->peer_count) {
		const struct recovery_server *row = row_of_id(planner, peer->id);

		voters += peer->voter;
		remaining += peer->voter && row && row->role == ROLE_REMAINS;
	}
	return (!view->self_known || view->self.commit_index < view->self.last_log_index) &&
	       (agent_view_member_by_name(view, name) || 2 * remaining == voters);
}

/*
 * Finds the servers that a scale-down removed, but whose PVCs might still hold data. If such a server might still be a
 * voter, it is added to the recovery's list of servers. Otherwise, it only gets a warning in planner->doubts. If
 * `must_be` is true, all of these servers are added. Returns the number of added servers.
 */
static size_t add_leftover_claims(struct recovery_planner *planner, bool must_be)
{
	const struct cluster_state *state = planner->state;
	size_t added = 0;

	for (size_t i = 0; i < state->claim_count; i++) {
		const char *name = cluster_state_claim_pod(state, state->claims[i].name);
		_cleanup_buf_ struct buf why = BUF_TEXT;
		struct recovery_server *row;

		if (!name || cluster_state_wants_name(state, name) || has_row(planner, name))
			continue;
		/* A PVC of a lost cluster is not a voter's, and must not be started. */
		if (lineage_origin(state, &state->claims[i]) == ORIGIN_FOREIGN)
			continue;
		buf_adds(&why, "is no longer in the StatefulSet, and may be one of the voters; ");
		if (!recovery_may_have_data(planner, name, NULL, &why))
			continue;
		if (!must_be && !may_still_vote(planner, name)) {
			strv_addf(&planner->doubts,
			          "%s is no longer in the StatefulSet, but its PVC %s still exists. If that server is "
			          "still a voter, the recovery loses any data that is only in this PVC",
			          name, state->claims[i].name);
			strv_add_once(&planner->scaled_away, name);
			continue;
		}
		row = recovery_add(planner, ROLE_RETURNS, name);
		row->why = buf_detach(&why);
		row->peer = row->voter = true;
		added++;
	}
	return added;
}

/*
 * Some Raft peers have no known node name, and may be servers that a scale-down removed. Adds those servers to the
 * recovery's list of servers. `must_be` is true if the current servers are too few to account for all of the unnamed
 * peers. Returns the number of added entries.
 */
static size_t add_leftovers(struct recovery_planner *planner, bool must_be)
{
	const struct cluster_state *state = planner->state;
	struct recovery_server *row;

	if (state->claims_known && (!must_be || state->set.claim_templates.count > 0))
		return add_leftover_claims(planner, must_be);
	row = recovery_add(planner, ROLE_RETURNS, "a scaled-down server");
	row->why = xstrdup(state->claims_known ? "cannot determine where its data is"
	                                       : "cannot determine whether it has a PVC: PVCs cannot be listed");
	row->peer = row->voter = true;
	return 1;
}

/* This struct counts the servers that could be one of the Raft peers whose node names are unknown. */
struct open_places {
	size_t returning; /* The number of those servers that may still return. */
	size_t all;       /* The servers that could be such a peer, whether or not they may return. */
};

/*
 * Counts the servers that could match a Raft peer whose node name is unknown. Each such server that may still return
 * with its data is marked as a voter, because it could be any of these peers.
 */
static struct open_places open_places(struct recovery_planner *planner, bool *is_predecessor_known)
{
	struct recovery *recovery = planner->recovery;
	struct open_places places = { 0 };

	for (size_t i = 0; i < recovery->count; i++) {
		struct recovery_server *row = &recovery->servers[i];
		bool open = is_open(row);
		bool is_successor = row->has_new_id || (row->server && row->role == ROLE_EMPTY && !row->peer);

		if (open && row->role != ROLE_GONE) {
			row->peer = row->voter = true;
			places.returning++;
		}
		places.all += open || (is_successor && !is_predecessor_known[i]);
	}
	return places;
}

/*
 * Handles the Raft peers whose node name is unknown. If there are more such peers than servers that could match them,
 * the extra peers must be servers that a scale-down removed.
 *
 * The peers cannot be told apart. They are therefore marked as gone all together, and only if no server or PVC could
 * still hold the data of one of them.
 */
static void place_nameless(struct recovery_planner *planner, const struct peer *const *peers, size_t count,
                           bool *is_predecessor_known)
{
	struct open_places places = open_places(planner, is_predecessor_known);
	size_t leftovers = add_leftovers(planner, count > places.all);

	if (places.returning + leftovers > 0)
		return;
	for (size_t i = 0; i < count; i++)
		add_gone(planner, peers[i], NULL, "this Raft peer matches no server or PVC of the StatefulSet");
}

/* ------------------------------------------------------------------------------------------------ all */

/*
 * Matches a Raft peer to the server that has the node name `node`. If that server has a different node ID or is running
 * without data, the peer belongs to an earlier server with the same name, and is marked as gone.
 */
static void place_named(struct recovery_planner *planner, const struct peer *peer, const char *node,
                        const struct member *member, bool *is_predecessor_known)
{
	struct recovery_server *row = row_of_node(planner, node);
	const char *why;

	if (row && is_open(row)) {
		take_peer(row, peer);
	} else if (row) {
		is_predecessor_known[row - planner->recovery->servers] = true;
		why = row->role == ROLE_EMPTY ? "its data is lost: it was replaced by a new server that has no data"
		                              : "another server has replaced it";
		add_gone(planner, peer, node, why);
	} else {
		add_placeless(planner, peer, node, member);
	}
}

/*
 * Gives the only server the ID of the only peer back, unless its new ID comes from the configuration. With another ID,
 * the agent could not update the catalog, which reserves its node name for the former ID.
 */
static void take_former_id(struct recovery_planner *planner)
{
	struct recovery_server *row = planner->recovery->servers;

	if (planner->recovery->count != 1 || planner->peers->peer_count != 1 || !row->has_new_id ||
	    !str_equal(row->dir->node_id, row->id))
		return;
	replace_string(&row->id, xstrdup(planner->peers->peers[0].id));
	row->peer = row->voter = true;
}

void recovery_match_peers(struct recovery_planner *planner)
{
	const struct agent_view *view = planner->peers;
	size_t places = planner->recovery->count, count = 0;
	_cleanup_free_ const struct peer **nameless = NULL;
	_cleanup_free_ bool *is_predecessor_known = NULL;

	if (!view)
		return;
	take_former_id(planner);
	nameless = xcalloc(view->peer_count + 1, sizeof(*nameless));
	is_predecessor_known = xcalloc(places + view->peer_count + 1, sizeof(bool));
	ARRAY_FOR_EACH (peer, view->peers, view->peer_count) {
		const struct member *member = member_of(planner->state, peer);
		const char *node = peer->name ? peer->name : member ? member->name : NULL;

		if (row_of_id(planner, peer->id))
			continue;
		if (node)
			place_named(planner, peer, node, member, is_predecessor_known);
		else
			nameless[count++] = peer;
	}
	if (count > 0)
		place_nameless(planner, nameless, count, is_predecessor_known);
	else
		add_leftover_claims(planner, false);
}
