/* This file decides whether and how to recover. classify.c assigns the servers' roles. */
#include "tasks/recover/recovery.h"

#include <inttypes.h>

#include "consul/health/diagnosis.h"
#include "consul/health/remedies/remedy.h"
#include "consul/health/conditions.h"
#include "consul/model/damage.h"
#include "consul/model/settings/data_volume.h"
#include "consul/plan/data_guard.h"
#include "planner.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define LONE_ELECTION_S 60

const char *role_name(enum recovery_role role)
{
	static const char *const names[] = {
		[ROLE_REMAINS] = "remains", [ROLE_EMPTY] = "empty", [ROLE_RETURNS] = "may return",
		[ROLE_BROKEN] = "broken",   [ROLE_GONE] = "gone",   [ROLE_STRANGER] = "stranger",
	};

	return names[role];
}

/* ------------------------------------------------------------------------------------------ refusing */

/* Marks the plan as refused, and returns true. If there is no hint yet, the hint is the `health` command. */
__attribute__((format(printf, 4, 5))) static bool refuse(struct recovery_planner *planner, bool is_transient,
                                                         enum err_kind kind, const char *format, ...)
{
	struct recovery *recovery = planner->recovery;

	recovery->text = FORMAT_ARGUMENTS(format);
	recovery->kind = RECOVERY_REFUSED;
	recovery->is_transient = is_transient;
	recovery->exit_is = kind;
	recovery->refers_to_health = !recovery->hint;
	if (!recovery->hint)
		recovery->hint = printed_command(cluster_state_target(planner->state), "health");
	return true;
}

__attribute__((format(printf, 2, 3))) static void object(struct recovery_planner *planner, const char *format, ...)
{
	strv_take(&planner->objections, FORMAT_ARGUMENTS(format));
}

/* ------------------------------------------------------------------------------------------------ rows */

static int compare_rows(const void *left, const void *right)
{
	const struct recovery_server *a = left, *b = right;

	if (a->role != b->role)
		return a->role < b->role ? -1 : 1;
	if (a->role == ROLE_REMAINS && a->log_known != b->log_known)
		return a->log_known ? -1 : 1;
	if (a->role == ROLE_REMAINS && (recovery_is_ahead(a, b) || recovery_is_ahead(b, a)))
		return recovery_is_ahead(a, b) ? -1 : 1;
	if (a->server && b->server)
		return a->server < b->server ? -1 : 1;
	if (!a->server != !b->server)
		return a->server ? -1 : 1;
	return str_compare_natural(a->name, b->name);
}

/*
 * Sorts the rows, finds the row of the server with the newest data (planner->best), and computes how far each server is
 * behind that server.
 */
static void finish_rows(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;
	const struct recovery_server *best = NULL;

	if (recovery->count > 0)
		qsort(recovery->servers, recovery->count, sizeof(*recovery->servers), compare_rows);
	for (size_t i = 0; i < recovery->count; i++)
		if (planner->best && recovery->servers[i].server == planner->best)
			best = &recovery->servers[i];
	recovery->best = best;
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (best && row->log_known && best->log_known && row->last_term == best->last_term &&
		    row->last_index < best->last_index)
			row->behind = best->last_index - row->last_index;
}

/* ------------------------------------------------------------------------------------ two clusters */

static bool share_an_id(const struct agent_view *a, const struct agent_view *b)
{
	for (size_t i = 0; i < a->peer_count; i++)
		if (recovery_peer(b, a->peers[i].id))
			return true;
	return false;
}

static bool has_peers(const struct server *server)
{
	return server_is_running(server) && server->view.peers_known && server->view.peer_count > 0;
}

/* Returns the names of the server and of all servers that have a Raft peer in common with it. */
static char *side_of(const struct cluster_state *state, const struct server *server)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < state->server_count; i++)
		if (has_peers(&state->servers[i]) && share_an_id(&state->servers[i].view, &server->view))
			strv_add(&names, state->servers[i].name);
	return list_names(&names);
}

/*
 * Refuses if two servers have no Raft peer in common. They then belong to two clusters, and the data of one must not be
 * discarded in favor of the other.
 */
static bool refuse_two_clusters(struct recovery_planner *planner)
{
	const struct cluster_state *state = planner->state;

	for (size_t i = 0; i < state->server_count; i++) {
		for (size_t k = i + 1; k < state->server_count; k++) {
			const struct server *a = &state->servers[i], *b = &state->servers[k];
			_cleanup_free_ char *one = NULL, *other = NULL;

			if (!has_peers(a) || !has_peers(b) || share_an_id(&a->view, &b->view))
				continue;
			one = side_of(state, a);
			other = side_of(state, b);
			planner->recovery->hint =
			    xstrdup("to learn how to choose which cluster to keep: kubectl consul explain CON403");
			if (!a->view.self_known || !b->view.self_known)
				return refuse(planner, false, ERR_REFUSED,
				              "there may be two clusters: the raft peers of %s and the raft peers of "
				              "%s have no address in common, and their IDs are unknown without a token",
				              one, other);
			return refuse(planner, false, ERR_REFUSED,
			              "there are two clusters: the raft peers of %s have nothing in common with the "
			              "raft peers of %s",
			              one, other);
		}
	}
	return false;
}

/* ------------------------------------------------------------------------------- what cannot be done */

static bool refuse_without_data(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;
	_cleanup_strv_ struct strv places = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	bool nobody_told = true, all_empty = true;

	if (planner->best)
		return false;
	if (recovery->count == 0) {
		recovery_hint_none(planner);
		return refuse(planner, false, ERR_REFUSED, "the StatefulSet is scaled to 0: no server is running");
	}
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		strv_addf(&places, "%s: %s", row->name, row->why);
		nobody_told = nobody_told && row->role == ROLE_RETURNS && server_is_running(row->server);
		all_empty = all_empty && row->role == ROLE_EMPTY;
		if (row->role == ROLE_RETURNS)
			recovery_hint_return(planner, row);
		else if (row->role == ROLE_BROKEN)
			recovery_hint_broken(planner, row);
	}
	if (all_empty) {
		recovery->hint = printed_text(
		    cluster_state_target(planner->state),
		    "when the servers have a leader, restore a snapshot: kubectl consul snapshot restore FILE {set}");
		return refuse(planner, false, ERR_REFUSED, "no server has data: there is nothing to recover");
	}
	if (planner->hints.count > 0)
		recovery->hint = strv_join(&planner->hints, "\n", "\n");
	list = list_names(&places);
	return refuse(planner, planner->is_transient, nobody_told ? ERR_FAILED : ERR_REFUSED,
	              "a recovery needs a running server that reports its Raft data and peers: %s", list);
}

/*
 * Returns whether the cluster uses a Raft protocol older than version 3. Consul versions before 1.0 use such a protocol
 * by default. The older protocols need a different format of peers.json.
 */
static bool speaks_old_raft(const struct recovery_planner *planner)
{
	const struct agent_view *view = planner->peers;

	for (size_t i = 0; i < view->peer_count; i++)
		if (view->peers[i].protocol > 0 && view->peers[i].protocol < 3)
			return true;
	return view->self.version && str_starts_with(view->self.version, "0.");
}

static bool refuse_unwritable(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;

	if (speaks_old_raft(planner))
		return refuse(
		    planner, false, ERR_REFUSED,
		    "%s uses a raft protocol older than version 3, which needs a different format of peers.json",
		    planner->best->name);
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		if (row->role != ROLE_REMAINS)
			continue;
		recovery->hint = xstrdup_null(row->dir->err.hint);
		if (!row->dir->known)
			return refuse(planner, err_is_transient(&row->dir->err), ERR_FAILED,
			              "cannot read the data directory of %s: %s", row->name,
			              row->dir->err.message ? row->dir->err.message : "unknown reason");
		if (!row->dir->writable) {
			replace_string(&recovery->hint,
			               xstrdup("the container must run as the same user as Consul's process"));
			return refuse(planner, false, ERR_FAILED,
			              "cannot write raft/peers.json on %s: a command run with exec has no write access "
			              "to the raft directory",
			              row->name);
		}
		replace_string(&recovery->hint, NULL);
	}
	return false;
}

/*
 * Refuses if a restart would erase a server's data. A server restarts after it gets peers.json, so both its data and
 * that file must survive the restart.
 */
static bool refuse_to_erase(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		_cleanup_err_ struct err err = ERR_INIT;

		if (!recovery_gets_peers(recovery, row) || data_guard_crash(planner->state, row->server, &err) == 0)
			continue;
		replace_string(&recovery->hint, TAKE(err.hint));
		replace_string(&recovery->peers_json, NULL);
		strv_release(&recovery->notes);
		return refuse(planner, false, ERR_REFUSED, "%s", err.message);
	}
	return false;
}

/* Returns whether Kubernetes is replacing the server's pod with a pod that will have the same data. */
static bool is_being_replaced(const struct recovery_planner *planner, const struct server *server)
{
	const struct cluster_state *state = planner->state;
	struct data_volume home;

	if (!server || !cluster_state_wants(state, server))
		return false;
	/*
	 * With OrderedReady, Kubernetes creates missing pods one at a time after the recovery. A server without a pod
	 * therefore starts without the other missing servers. It can elect itself as a second leader only if it is the
	 * only voter.
	 */
	if (!server->has_pod)
		return planner->recovery->quorum.voters == 1 && state->claims_known &&
		       state->set.claim_templates.count > 0;
	home = data_volume_of(state, server);
	return server->pod.deleting && !server->pod.node_lost && data_volume_outlives_pod(&home);
}

/*
 * Refuses the recovery if Kubernetes is about to restart enough of the old voters to form a quorum. Those voters would
 * elect their own leader, in addition to the leader of the recovered cluster. --force does not override this check.
 */
static bool refuse_second_leader(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL, *command = NULL;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (row->role == ROLE_RETURNS && row->voter && is_being_replaced(planner, row->server))
			strv_add(&pods, row->name);
	if ((int64_t)pods.count < recovery->quorum.quorum)
		return false;
	names = list_names(&pods);
	command = printed_command(cluster_state_target(planner->state), "health --watch");
	replace_string(&recovery->hint, xasprintf("to see what is delaying the restart: %s\nto exclude a server's data "
	                                          "from the recovery, first delete that server's PVC",
	                                          command));
	return refuse(planner, true, ERR_REFUSED,
	              "Kubernetes is restarting enough voters (%s) to elect their own leader, so a recovery now would "
	              "result in two leaders",
	              names);
}

/* -------------------------------------------------------------------------------------- objections */

static void count_quorum(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;
	struct quorum *quorum = &recovery->quorum;

	quorum->known = true;
	for (size_t i = 0; i < planner->peers->peer_count; i++)
		quorum->voters += planner->peers->peers[i].voter;
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		quorum->live_voters += row->role == ROLE_REMAINS && row->voter;
		recovery->remaining += row->role == ROLE_REMAINS;
	}
	quorum->quorum = quorum->voters / 2 + 1;
}

/*
 * Returns whether the server in this row of the plan could be part of a quorum. This is true for every peer of the best
 * server (planner->best), and also for every other server of this cluster. The best server's peer set might lack a peer
 * that the other servers still list.
 */
static bool may_count(const struct recovery_server *row)
{
	return row->peer || row->server;
}

static const struct server *find_sealed(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (condition_is_sealed(state, &state->servers[i]))
			return &state->servers[i];
	return NULL;
}

/*
 * Returns whether the only voter will not elect itself. A server that rejects the token does not show that it has a new
 * node ID, but it would not need a minute for the election otherwise.
 */
static bool is_lone_voter_stuck(const struct recovery_planner *planner)
{
	const struct server *best = planner->best;

	if (planner->recovery->quorum.voters != 1 || condition_is_full(planner->state, best))
		return false;
	if (best->view.self_known)
		return planner->recovery->best->has_new_id;
	return best->container && planner->state->taken_at - best->container->started_at > LONE_ELECTION_S;
}

static void object_to_haste(struct recovery_planner *planner)
{
	const struct recovery *recovery = planner->recovery;
	const struct server *sealed = find_sealed(planner->state);

	if (recovery->quorum.live_voters >= recovery->quorum.quorum && sealed) {
		object(planner,
		       "enough voters are alive, but %s cannot store writes until it restarts with free space on its "
		       "volume",
		       sealed->name);
		recovery_hint_health(planner);
	} else if (recovery->quorum.live_voters >= recovery->quorum.quorum && !is_lone_voter_stuck(planner)) {
		object(planner,
		       "%" PRId64 " of %" PRId64 " voters are alive: they need a few seconds to find each other",
		       recovery->quorum.live_voters, recovery->quorum.voters);
		recovery_hint_wait(planner);
		planner->is_transient = true;
	}
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		if (row->role != ROLE_RETURNS || !may_count(row))
			continue;
		object(planner, "%s may return with its data (%s)", row->name, row->why);
		recovery_hint_return(planner, row);
	}
}

/*
 * Adds an objection (a refusal that --force overrides) if a server that is no longer in the StatefulSet might have
 * newer data. If the removal from Raft was never committed, that server could have been the leader afterward.
 *
 * Only the commit index and the member list of planner->best can rule this out. Both are lost in a restart, so the
 * objection is added if planner->best might have restarted.
 */
static void object_to_scaled_away(struct recovery_planner *planner)
{
	const struct strv *servers = &planner->scaled_away;
	_cleanup_free_ char *names = NULL;

	if (servers->count == 0 || !recovery_may_have_restarted(planner))
		return;
	names = list_names(servers);
	object(planner,
	       "cannot determine whether the %s of %s (no longer in the StatefulSet) %s newer data, because %s %s",
	       servers->count == 1 ? "PVC" : "PVCs", names, servers->count == 1 ? "has" : "have", planner->best->name,
	       planner->peers->self_known ? "has restarted and no longer knows what Raft had committed"
	                                  : "requires an ACL token to report which Raft log entries were committed");
	recovery_hint_scale_back(planner);
}

/* Returns whether both views have the same peer IDs with the same voter status. */
static bool same_peers(const struct agent_view *a, const struct agent_view *b)
{
	if (a->peer_count != b->peer_count)
		return false;
	for (size_t i = 0; i < a->peer_count; i++) {
		const struct peer *other = recovery_peer(b, a->peers[i].id);

		if (!other || other->voter != a->peers[i].voter)
			return false;
	}
	return true;
}

/*
 * Returns whether the server's peer set is merely an earlier version of the best server's peer set. All of these
 * conditions must hold:
 *  - The server's log is behind the best server's log.
 *  - One of the two peer sets contains the other.
 *  - Every peer that only this server lists has responded, so no absent server can have continued with the old set.
 */
static bool is_earlier_set(const struct recovery_planner *planner, const struct recovery_server *row)
{
	const struct recovery *recovery = planner->recovery;
	const struct agent_view *view = &row->server->view;

	if (!row->log_known || !recovery->best->log_known || !recovery_is_ahead(recovery->best, row))
		return false;
	ARRAY_FOR_EACH (peer, view->peers, view->peer_count) {
		bool answers = recovery_peer(planner->peers, peer->id) != NULL;

		for (size_t k = 0; !answers && k < recovery->count; k++)
			answers = recovery->servers[k].log_known && str_equal(recovery->servers[k].id, peer->id);
		if (!answers)
			return false;
	}
	return recovery_has_ids(view, planner->peers) || recovery_has_ids(planner->peers, view);
}

static void object_to_peers(struct recovery_planner *planner, const struct recovery_server *row)
{
	const char *best = planner->recovery->best->name;

	if (row->role != ROLE_REMAINS || !row->server->view.peers_known ||
	    same_peers(&row->server->view, planner->peers))
		return;
	if (is_earlier_set(planner, row))
		strv_addf(&planner->doubts, "%s has an older list of Raft peers than %s", row->name, best);
	else
		object(planner, "%s and %s do not have the same raft peers", row->name, best);
}

static void object_to_row(struct recovery_planner *planner, const struct recovery_server *row)
{
	const struct recovery *recovery = planner->recovery;
	const struct recovery_server *best = recovery->best;

	if (row->role == ROLE_BROKEN) {
		object(planner, "Consul does not start on %s, which may have newer data than %s", row->name,
		       best->name);
		recovery_hint_broken(planner, row);
	}
	object_to_peers(planner, row);
	if (row->log_known && recovery_is_ahead(row, best))
		object(planner, "%s has newer data than %s (%s)", row->name, best->name, row->why);
	if (row->role == ROLE_STRANGER && !row->log_known)
		object(planner, "%s may have newer data than %s (%s)", row->name, best->name, row->why);
	if (row->role == ROLE_REMAINS && row != best && !row->log_known)
		object(planner, "cannot determine how recent the data of %s is, so it may be newer than the data of %s",
		       row->name, best->name);
}

/* ---------------------------------------------------------------------------------------- peers.json */

static bool has_unknown_log(const struct recovery *recovery, const struct recovery_server *row)
{
	return row != recovery->best && row->role == ROLE_REMAINS && !row->log_known;
}

/*
 * A server that does not report its Raft log may have the newest data. This is true even for a non-voter, which can
 * have entries that the surviving voters are missing.
 *
 * A non-voter counts only if it is the only server with an unknown log. It then becomes a voter together with the best
 * server, and the server with the newer log wins the election. If several logs are unknown, non-voters do not count,
 * because several non-voters that are far behind could outvote the best server.
 */
bool recovery_may_be_newest(const struct recovery *recovery, const struct recovery_server *row)
{
	size_t unknown = 0;

	if (!has_unknown_log(recovery, row))
		return row == recovery->best;
	ARRAY_FOR_EACH (other, recovery->servers, recovery->count)
		unknown += has_unknown_log(recovery, other);
	return row->voter || unknown == 1;
}

/*
 * Returns whether peers.json lists the server as a voter. A server whose Raft log is shorter than that of
 * recovery->best starts as a non-voter, and is promoted later.
 *
 * A server whose log is unknown may have newer data than recovery->best (see recovery_may_be_newest). In that case,
 * even the servers whose logs are as new as that of recovery->best start as non-voters. Otherwise, they could outvote
 * the server with the unknown log.
 */
static bool votes_at_once(const struct recovery *recovery, const struct recovery_server *row)
{
	if (recovery_may_be_newest(recovery, row))
		return true;
	for (size_t i = 0; i < recovery->count; i++)
		if (&recovery->servers[i] != recovery->best && recovery_may_be_newest(recovery, &recovery->servers[i]))
			return false;
	return row->voter && (!recovery->best->log_known || !recovery_is_ahead(recovery->best, row));
}

/* Returns one entry of peers.json. */
static cJSON *recovery_peer_json(const char *id, const char *address, bool votes)
{
	return json_object("id", json_string(id), "address", json_string(address), "non_voter", json_bool(!votes),
	                   NULL);
}

static char *peers_json(const struct recovery *recovery)
{
	cJSON *peers = cJSON_CreateArray();

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (row->role == ROLE_REMAINS)
			cJSON_AddItemToArray(peers,
			                     recovery_peer_json(row->id, row->address, votes_at_once(recovery, row)));
	return json_text_take(peers);
}

/* ------------------------------- finishing an interrupted recovery when the cluster has a leader */

/* Returns a server that is the leader or has recently heard from a leader, or NULL. */
static const struct server *find_led(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct self *self = &server->view.self;

		if (!server_is_running(server))
			continue;
		if (server->view.status.leader_address)
			return server;
		if (self->role == RAFT_LEADER || (self->leader_address && self->last_contact_ms >= 0 &&
		                                  self->last_contact_ms <= LAST_CONTACT_MAX_MS))
			return server;
	}
	return NULL;
}

/*
 * Returns whether any server has a leftover peers.json. When such a server restarts, it forgets all peers that are not
 * in the file.
 */
static bool has_waiting_peers(const struct recovery_planner *planner)
{
	bool waiting = false;

	for (size_t i = 0; i < planner->state->server_count; i++)
		waiting |= planner->dirs[i].known && planner->dirs[i].peers_waiting;
	return waiting;
}

/*
 * Returns whether the server has different Raft peers than the leader, and needs a peers.json to correct them. This
 * happens if the server missed a recovery. A recovery with peers.json changes the peers without writing a Raft log
 * entry, so the leader never sends the new peers to a server whose log is up to date.
 *
 * Returns true only if the server's log is a prefix of the leader's log, because a server that starts with a peers.json
 * treats its whole log as committed.
 */
static bool differs(const struct recovery_planner *planner, const struct server *leader, const struct server *server)
{
	const struct agent_view *view = &server->view;
	const struct data_dir *dir = &planner->dirs[server - planner->state->servers];

	return leader && leader->view.self_known && dir->known && dir->writable && leader->view.peers_known &&
	       !condition_is_sealed(planner->state, server) && server != leader && server_is_running(server) &&
	       view->self_known && view->peers_known && view->self.last_log_term == leader->view.self.last_log_term &&
	       recovery_peer(&leader->view, recovery_id(planner, server)) &&
	       !(recovery_has_ids(view, &leader->view) && recovery_has_ids(&leader->view, view));
}

/*
 * Returns the names of the servers whose Raft peer set must be replaced with the leader's (see differs), or NULL if
 * there are none. The caller frees the string.
 */
static char *names_that_differ(const struct recovery_planner *planner, const struct server *leader)
{
	const struct cluster_state *state = planner->state;
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < state->server_count; i++)
		if (differs(planner, leader, &state->servers[i]))
			strv_add(&names, state->servers[i].name);
	return names.count > 0 ? list_names(&names) : NULL;
}

/*
 * Returns whether the cluster keeps its quorum during the restart of the servers whose list of Raft peers differs from
 * the leader's list.
 */
static bool stands_without(const struct recovery_planner *planner, const struct server *leader)
{
	const struct cluster_state *state = planner->state;
	const struct agent_view *view = &leader->view;
	size_t voters = 0, stay = 0;

	for (size_t i = 0; i < view->peer_count; i++)
		voters += view->peers[i].voter;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct peer *peer = recovery_peer(view, recovery_id(planner, server));

		stay += peer && peer->voter && server_is_running(server) && server->view.self_known &&
		        !differs(planner, leader, server);
	}
	return stay >= voters / 2 + 1;
}

static char *peers_of(const struct agent_view *view)
{
	cJSON *peers = cJSON_CreateArray();

	ARRAY_FOR_EACH (peer, view->peers, view->peer_count)
		cJSON_AddItemToArray(peers, recovery_peer_json(peer->id, peer->address, peer->voter));
	return json_text_take(peers);
}

/* Classifies the servers of a cluster that has a leader. The leader is treated as the best server. */
static void judge_servers(struct recovery_planner *planner, const struct server *leader)
{
	recovery_choose_best(planner);
	if (leader && leader->view.peers_known) {
		planner->best = leader;
		planner->peers = &leader->view;
	}
	recovery_classify_servers(planner);
	finish_rows(planner);
	recovery_add_commands(planner);
}

static void tidy(struct recovery_planner *planner, const struct server *leader, const char *differing)
{
	struct recovery *recovery = planner->recovery;

	recovery->kind = RECOVERY_TIDY;
	judge_servers(planner, leader);
	for (size_t i = 0; i < recovery->count; i++)
		recovery->servers[i].differs = differs(planner, leader, recovery->servers[i].server);
	if (!differing)
		return;
	/*
	 * The peer lists might differ only briefly, because the leader might be about to replicate its list to the
	 * other servers.
	 */
	recovery->is_transient = true;
	recovery->peers_json = peers_of(&leader->view);
	strv_addf(&recovery->notes, "the list of Raft peers on %s differs from the list on the leader %s", differing,
	          leader->name);
	if (!stands_without(planner, leader))
		strv_addf(&recovery->notes, "restarting %s will leave the cluster without a leader for a few seconds",
		          differing);
}

/*
 * Returns the names of the servers that cannot use their data, or NULL if there are none. The caller frees the string.
 */
static char *names_that_are_broken(const struct recovery_planner *planner)
{
	const struct cluster_state *state = planner->state;
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < state->server_count; i++)
		if (recovery_is_broken(planner, &state->servers[i]))
			strv_add(&names, state->servers[i].name);
	return names.count > 0 ? list_names(&names) : NULL;
}

/* Refuses because the cluster works without the broken servers. The user must repair them instead. */
static void refuse_for_broken(struct recovery_planner *planner, const struct assessment *assessment, const char *broken)
{
	_cleanup_free_ char *watch = printed_command(cluster_state_target(planner->state), "health --watch");

	judge_servers(planner, assessment->leader);
	planner->recovery->hint =
	    xasprintf("repair %s with the commands above; to watch the progress: %s", broken, watch);
	refuse(planner, false, ERR_REFUSED,
	       "the cluster has a leader, %s, and needs no recovery: only the data of %s is unusable",
	       assessment->leader_name, broken);
}

/*
 * Returns whether too few voters are alive. A leader then steps down within seconds, and only after that can the
 * cluster be recovered.
 */
static bool has_lost_quorum(const struct quorum *quorum)
{
	return quorum->known && quorum->live_voters < quorum->quorum;
}

static void end_led(struct recovery_planner *planner, const struct assessment *assessment, bool force)
{
	struct recovery *recovery = planner->recovery;
	_cleanup_free_ char *differing = names_that_differ(planner, assessment->leader);
	_cleanup_free_ char *broken = names_that_are_broken(planner);

	if (differing && !force && !stands_without(planner, assessment->leader)) {
		recovery->hint =
		    xasprintf("use --force to restart %s; there will be no leader for a few seconds", differing);
		refuse(planner, true, ERR_REFUSED,
		       "%s must restart to load the same raft peers as the leader %s, but the restart would briefly "
		       "cause a loss of quorum",
		       differing, assessment->leader_name);
		recovery->forceable = true;
	} else if (differing || has_waiting_peers(planner)) {
		tidy(planner, assessment->leader, differing);
	} else if (broken) {
		refuse_for_broken(planner, assessment, broken);
	} else {
		recovery_hint_led(planner, assessment->quorum.live_voters);
		refuse(planner, has_lost_quorum(&assessment->quorum), ERR_REFUSED,
		       "the cluster has a leader, %s: there is nothing to recover", assessment->leader_name);
	}
}

/*
 * Handles a cluster that has, or may have, a leader. In that case, the function either refuses the recovery or plans to
 * finish an earlier one (RECOVERY_TIDY), and returns true. Otherwise it returns false. `force` allows restarts that
 * briefly leave the cluster without a leader.
 */
static bool ends_with_leader(struct recovery_planner *planner, bool force)
{
	const struct recovery *recovery = planner->recovery;
	const struct server *led = find_led(planner->state);
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	assess(planner->state, &assessment);
	if (assessment.leader_name)
		end_led(planner, &assessment, force);
	else if (led && led->view.self.role == RAFT_LEADER)
		refuse(planner, true, ERR_REFUSED, "%s is the leader, but not all servers follow it", led->name);
	else if (led)
		refuse(planner, true, ERR_REFUSED, "%s is still in contact with a leader: %s", led->name,
		       led->view.self_known ? led->view.self.leader_address : led->view.status.leader_address);
	return recovery->kind == RECOVERY_TIDY || recovery->text;
}

/* --------------------------------------------------------------------------------------- all together */

/*
 * Refuses the recovery if it needs the data of a server that Kubernetes is waiting to remove after a scale-down. With
 * the OrderedReady policy, that server's pod keeps running only until the pods with lower ordinals are ready. Those
 * pods become ready as soon as the recovery restores a leader. Kubernetes would then stop the server, possibly before
 * another server has become a voter.
 */
static bool refuse_unwanted(struct recovery_planner *planner)
{
	const struct cluster_state *state = planner->state;
	struct recovery *recovery = planner->recovery;
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL, *command = NULL;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (row->role == ROLE_REMAINS && !cluster_state_wants(state, row->server))
			strv_add(&pods, row->name);
	if (pods.count == 0)
		return false;
	names = list_names(&pods);
	command = remedy_scale_back(state, &pods);
	replace_string(&recovery->hint, xasprintf("scale up first, so that Kubernetes keeps %s: %s", names, command));
	return refuse(planner, true, ERR_REFUSED,
	              "the recovery needs the data of %s, which Kubernetes will stop because the StatefulSet has too "
	              "few replicas",
	              names);
}

/*
 * A server applies its whole log when it starts with peers.json. Refuses to restart a damaged server, unless no intact
 * server remains. In that case, object_to_damage leaves the decision to the user.
 */
static bool refuse_damaged(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;
	const struct recovery_server *damaged = NULL;
	bool has_intact_server = recovery->kind == RECOVERY_TIDY;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		if (!recovery_gets_peers(recovery, row))
			continue;
		if (damage_of(planner->state, row->server))
			damaged = row;
		else
			has_intact_server = true;
	}
	if (!damaged || !has_intact_server)
		return false;
	replace_string(&recovery->hint, xstrdup("first discard the data of that server; for the steps: kubectl consul "
	                                        "explain log-damaged"));
	replace_string(&recovery->peers_json, NULL);
	strv_release(&recovery->notes);
	return refuse(planner, false, ERR_REFUSED,
	              "the Raft log of %s is damaged (CON139), and the recovery would restart that server with it",
	              damaged->name);
}

static void object_to_damage(struct recovery_planner *planner)
{
	bool has_intact_server = false;

	ARRAY_FOR_EACH (row, planner->recovery->servers, planner->recovery->count) {
		const struct err *unread =
		    row->role == ROLE_REMAINS ? damage_unread(planner->state, row->server) : NULL;

		has_intact_server |= row->role == ROLE_REMAINS && !damage_of(planner->state, row->server);
		if (!unread)
			continue;
		object(planner, "cannot determine whether a Raft log is damaged: %s", unread->message);
		planner->is_transient |= err_is_transient(unread);
	}
	if (!has_intact_server)
		object(planner, "every remaining server has a damaged Raft log (CON139), so values can be wrong");
}

static void decide(struct recovery_planner *planner, bool force)
{
	struct recovery *recovery = planner->recovery;

	if (planner->objections.count > 0 && !force) {
		if (planner->hints.count == 0)
			strv_take(&planner->hints, printed_command(cluster_state_target(planner->state), "health"));
		strv_add(&planner->hints,
		         "use --force to recover anyway; any data that the new leader does not have will be lost");
		recovery->kind = RECOVERY_REFUSED;
		recovery->forceable = true;
		recovery->is_transient = planner->is_transient;
		recovery->exit_is = ERR_REFUSED;
		recovery->text = strv_join(&planner->objections, "; ", "; ");
		recovery->hint = strv_join(&planner->hints, "\n", "\n");
		return;
	}
	if (refuse_unwanted(planner) || refuse_damaged(planner))
		return;
	recovery->kind = RECOVERY_GO;
	recovery->is_transient = planner->objections.count > 0 && planner->is_transient;
	recovery->peers_json = peers_json(recovery);
	recovery_note(planner);
}

static void object_to_foreign_data(struct recovery_planner *planner)
{
	ARRAY_FOR_EACH (row, planner->recovery->servers, planner->recovery->count)
		if (row->role == ROLE_REMAINS && lineage_is_foreign(planner->state, row->server))
			strv_addf(&planner->objections,
			          "%s uses the data of a lost or separate cluster, and could become the leader",
			          row->name);
}

static void plan(struct recovery_planner *planner, bool force)
{
	struct recovery *recovery = planner->recovery;

	if (refuse_two_clusters(planner))
		return;
	if (ends_with_leader(planner, force)) {
		if (recovery->kind == RECOVERY_TIDY && !refuse_to_erase(planner))
			refuse_damaged(planner);
		return;
	}
	recovery_choose_best(planner);
	recovery_classify_servers(planner);
	recovery_match_peers(planner);
	finish_rows(planner);
	recovery_add_commands(planner);
	if (refuse_without_data(planner))
		return;
	count_quorum(planner);
	if (refuse_to_erase(planner) || refuse_unwritable(planner) || refuse_second_leader(planner))
		return;
	object_to_haste(planner);
	object_to_scaled_away(planner);
	object_to_foreign_data(planner);
	object_to_damage(planner);
	for (size_t i = 0; i < recovery->count; i++)
		object_to_row(planner, &recovery->servers[i]);
	decide(planner, force);
}

void recovery_plan(const struct cluster_state *state, const struct data_dir *dirs,
                   const struct recovery_options *options, struct recovery *ret_recovery)
{
	struct recovery_planner planner = { .state = state, .dirs = dirs, .recovery = ret_recovery };

	plan(&planner, options->force);
	strv_release(&planner.scaled_away);
	strv_release(&planner.objections);
	strv_release(&planner.doubts);
	strv_release(&planner.hints);
}

/* --------------------------------------------------------------------------------------------- the rest */

int recovery_refusal(const struct recovery *recovery, struct err *err)
{
	err_set(err, recovery->exit_is, "%s", recovery->text);
	if (recovery->hint)
		err_hint(err, "%s", recovery->hint);
	return recovery->exit_is == ERR_REFUSED ? err_label(err, "refused") : -1;
}

static bool is_discarded(const struct recovery_server *row)
{
	return row->role != ROLE_REMAINS && row->role != ROLE_EMPTY && row->role != ROLE_GONE;
}

/* Returns whether every server that loses its data in plan `a` also loses its data in plan `b`. */
bool recovery_gets_peers(const struct recovery *recovery, const struct recovery_server *row)
{
	return recovery->kind == RECOVERY_TIDY ? row->differs : row->role == ROLE_REMAINS;
}

const char *recovery_gets_id(const struct recovery *recovery, const struct recovery_server *row)
{
	return recovery_gets_peers(recovery, row) && !str_equal(row->id, row->dir->node_id) ? row->id : NULL;
}

bool recovery_loses_file(const struct recovery *recovery, const struct recovery_server *row)
{
	return recovery->kind == RECOVERY_TIDY && !row->differs && row->dir && row->dir->known &&
	       row->dir->peers_waiting;
}

void recovery_promises(const struct recovery *recovery, struct promises *ret)
{
	_cleanup_free_ char *goal =
	    xasprintf("%d %s", (int)recovery->kind, recovery->peers_json ? recovery->peers_json : "");

	promises_add(ret, PROMISE_TARGET, goal, "the recovery leads to the Raft peers that were shown");
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		if (is_discarded(row))
			promises_add(ret, RISK_DELETES, row->name, "the data of %s is discarded", row->name);
		if (recovery_gets_peers(recovery, row) || recovery_loses_file(recovery, row))
			promises_add(ret, RISK_REPLACES, row->server->pod.uid, "peers.json is changed in the pod %s",
			             row->name);
	}
}

void recovery_list_worse(const struct recovery *agreed, const struct recovery *now, struct strv *ret_lines)
{
	_cleanup_promises_ struct promises before = { 0 }, after = { 0 };

	recovery_promises(agreed, &before);
	recovery_promises(now, &after);
	promises_list_worse(&before, &after, ret_lines);
}

void recovery_release(struct recovery *recovery)
{
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		free(row->name);
		free(row->id);
		free(row->address);
		free(row->why);
	}
	free(recovery->servers);
	free(recovery->text);
	free(recovery->hint);
	free(recovery->peers_json);
	strv_release(&recovery->notes);
	strv_release(&recovery->commands);
	strv_release(&recovery->replaced);
	*recovery = (struct recovery)RECOVERY_INIT;
}
