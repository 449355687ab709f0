/*
 * This file reconstructs the list of Raft peers for servers that reject the plugin's ACL token. See
 * recovery_take_status in include/tasks/recover/recovery.h.
 *
 * Without a token, a server reports only the addresses of its peers. The plugin gets the peers' IDs from the other
 * servers and from the data directories. If a peer matches no server, the plugin uses the peer's address as a
 * placeholder ID. A placeholder is never written to a peers.json file.
 */
#include "planner.h"
#include "util/mem.h"

static bool reports_only_status(const struct server *server)
{
	return server_is_running(server) && server->view.status.known && !server->view.peers_known;
}

static bool is_nameless(const struct peer *peer)
{
	return str_equal(peer->id, peer->address);
}

/*
 * Returns the peer with this address, as reported by a server that accepts the token. Returns NULL if no such server
 * reports it.
 */
static const struct peer *reported_peer(const struct cluster_state *state, const char *address)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		ARRAY_FOR_EACH (peer, server->view.peers, server->view.peer_count)
			if (server->view.self_known && str_equal(peer->address, address) && peer->id)
				return peer;
	return NULL;
}

static void add_peers(const struct cluster_state *state, struct agent_view *view)
{
	const struct strv *addresses = &view->status.peers;

	agent_view_clear_peers(view);
	view->peers = xcalloc(addresses->count + 1, sizeof(*view->peers));
	for (size_t i = 0; i < addresses->count; i++) {
		const struct peer *reported = reported_peer(state, addresses->items[i]);

		view->peers[view->peer_count++] = (struct peer){
			.id = xstrdup(reported ? reported->id : addresses->items[i]),
			.address = xstrdup(addresses->items[i]),
			.leader = str_equal(addresses->items[i], view->status.leader_address),
			.voter = !reported || reported->voter,
		};
	}
	view->peers_known = true;
	view->peers_source = view->status.leader_address ? PEERS_RAFT : PEERS_SELF;
}

/*
 * Sets the ID of the peer at address. The ID is set in the peer lists of all servers, so that equal peer sets remain
 * equal.
 */
static void name_peer(struct cluster_state *state, const char *address, const char *id)
{
	for (size_t i = 0; i < state->server_count; i++) {
		struct agent_view *view = &state->servers[i].view;

		for (size_t k = 0; view->status.known && !recovery_peer(view, id) && k < view->peer_count; k++)
			if (is_nameless(&view->peers[k]) && str_equal(view->peers[k].address, address))
				replace_string(&view->peers[k].id, xstrdup(id));
	}
}

/*
 * Finds the server's own entry in its list of Raft peers, and assigns `id` to that entry. Only entries without an ID
 * are considered, and they are matched by address.
 *
 * A recreated pod has a new address that matches no entry. If `has_moved` is true, the function therefore takes the
 * first entry without an ID. That entry might belong to another server, but the number of peers is still correct.
 */
static void find_itself(struct cluster_state *state, const struct server *server, const char *id, bool has_moved)
{
	const struct agent_view *view = &server->view;

	for (size_t k = 0; id && view->status.known && !recovery_peer(view, id) && k < view->peer_count; k++)
		if (is_nameless(&view->peers[k]) && (has_moved || server_has_address(server, view->peers[k].address)))
			name_peer(state, view->peers[k].address, id);
}

/*
 * Returns the node ID of the server that now has this address, or NULL if there is none. Only servers that have Raft
 * data (at least one peer) are considered.
 */
static const char *id_at(const struct cluster_state *state, const struct data_dir *dirs, const char *address)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.peer_count > 0 && server_has_address(&state->servers[i], address))
			return dirs[i].node_id;
	return NULL;
}

/*
 * Assigns IDs to the peers in `view` by address, but only if every peer address belongs to a current server. This
 * handles an interrupted recovery, after which one server's peer list has the current addresses, while the other lists
 * still have the old ones. All addresses must match, because a single match can be accidental: Kubernetes reuses
 * addresses for other pods.
 */
static void find_recovered(struct cluster_state *state, const struct data_dir *dirs, const struct agent_view *view)
{
	for (size_t k = 0; k < view->peer_count; k++)
		if (!id_at(state, dirs, view->peers[k].address))
			return;
	for (size_t k = 0; k < view->peer_count; k++)
		name_peer(state, view->peers[k].address, id_at(state, dirs, view->peers[k].address));
}

void recovery_take_status(struct cluster_state *state, const struct data_dir *dirs)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (reports_only_status(&state->servers[i]))
			add_peers(state, &state->servers[i].view);
	for (size_t i = 0; i < state->server_count; i++)
		find_itself(state, &state->servers[i], dirs[i].node_id, false);
	for (size_t i = 0; i < state->server_count; i++)
		find_recovered(state, dirs, &state->servers[i].view);
	for (size_t i = 0; i < state->server_count; i++)
		find_itself(state, &state->servers[i], dirs[i].node_id, true);
}
