/* The raft peers that do not belong to a running server. */
#include "consul/model/parse.h"
#include "planner.h"
#include "util/mem.h"

/* -------------------------------------------------------------------------------------- peers by name */

/* Compares ids; addresses only if the member list has no ids, since addresses are used again. */
static bool is_member_of(const struct member *member, const struct peer *peer)
{
	if (!member->is_server)
		return false;
	if (!str_is_empty(member->id))
		return str_equal(member->id, peer->id);
	return parse_address_is(peer->address, member->address);
}

/* The member that some server still lists; NULL: none does. */
static const struct member *member_of(const struct cluster_state *state, const struct peer *peer)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct agent_view *view = &state->servers[i].view;

		for (size_t k = 0; k < view->member_count; k++)
			if (is_member_of(&view->members[k], peer))
				return &view->members[k];
	}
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
	struct recovery *recovery = planner->recovery;

	for (size_t i = 0; i < recovery->count; i++) {
		const struct server *server = recovery->servers[i].server;

		if (server && (str_equal(server->name, node) || str_equal(server->view.self.name, node)))
			return &recovery->servers[i];
	}
	return NULL;
}

/* A server of this StatefulSet whose id is not known. */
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
	if (str_equal(peer->id, peer->address)) /* the id is not known */
		replace_string(&row->id, NULL);
}

/* The server was scaled away, or runs elsewhere. A server that has left may return: one that reboots leaves, too. */
static void add_placeless(struct recovery_planner *planner, const struct peer *peer, const char *node,
                          const struct member *member)
{
	_cleanup_buf_ struct buf why = BUF_TEXT;
	struct recovery_server *row;
	bool returns = true;

	if (cluster_state_set_of_name(planner->state, node)) {
		buf_adds(&why, "was scaled away; ");
		returns = recovery_may_have_data(planner, node, NULL, &why);
	} else {
		buf_addf(&why, "no pod has its name%s: cannot tell where its data is",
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
 * Raft uses a peer set as soon as it is in the log. If the removal of a voter was never committed, that server still
 * has its vote. That cannot be seen, but there are two signs: gossip still lists the server, or the remaining
 * voters lack just one vote of an even number.
 */
static bool may_still_vote(const struct recovery_planner *planner, const char *name)
{
	const struct agent_view *view = planner->peers;
	size_t voters = 0, remaining = 0;

	for (size_t i = 0; i < view->peer_count; i++) {
		const struct recovery_server *row = row_of_id(planner, view->peers[i].id);

		voters += view->peers[i].voter;
		remaining += view->peers[i].voter && row && row->role == ROLE_REMAINS;
	}
	return (!view->self_known || view->self.commit_index < view->self.last_log_index) &&
	       (agent_view_member_by_name(view, name) || 2 * remaining == voters);
}

/* For each claim of a server that was scaled away: a row if it counts as a voter, else a doubt. Returns the rows. */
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
		buf_adds(&why, "was scaled away, and may be one of the voters; ");
		if (!recovery_may_have_data(planner, name, NULL, &why))
			continue;
		if (!must_be && !may_still_vote(planner, name)) {
			strv_addf(
			    &planner->doubts,
			    "%s was scaled away, but its claim %s exists: if it has a voter's data, that data is lost",
			    name, state->claims[i].name);
			if (!strv_contains(&planner->scaled_away, name))
				strv_add(&planner->scaled_away, name);
			continue;
		}
		row = recovery_add(planner, ROLE_RETURNS, name);
		row->why = buf_detach(&why);
		row->peer = row->voter = true;
		added++;
	}
	return added;
}

/* Servers that were scaled away may have the nameless peers, or must have some (must_be). Returns the added rows. */
static size_t add_leftovers(struct recovery_planner *planner, bool must_be)
{
	const struct cluster_state *state = planner->state;
	struct recovery_server *row;

	if (state->claims_known && (!must_be || state->set.claim_templates.count > 0))
		return add_leftover_claims(planner, must_be);
	row = recovery_add(planner, ROLE_RETURNS, "a server that was scaled away");
	row->why = xstrdup(state->claims_known ? "cannot tell where its data is"
	                                       : "cannot tell whether it has a claim: claims cannot be listed");
	row->peer = row->voter = true;
	return 1;
}

/* The servers that may have the nameless peers. */
struct open_places {
	size_t returning; /* may have one, and may return */
	size_t all;       /* may have had one */
};

/* Any server that may return may have any of these peers. */
static struct open_places open_places(struct recovery_planner *planner, bool *is_predecessor_known)
{
	struct recovery *recovery = planner->recovery;
	struct open_places places = { 0 };

	for (size_t i = 0; i < recovery->count; i++) {
		struct recovery_server *row = &recovery->servers[i];
		bool open = is_open(row);

		if (open && row->role != ROLE_GONE) {
			row->peer = row->voter = true;
			places.returning++;
		}
		places.all +=
		    open || (row->server && row->role == ROLE_EMPTY && !row->peer && !is_predecessor_known[i]);
	}
	return places;
}

/*
 * More peers than servers that may have had them: some were scaled away. If a server or a claim may still have one of
 * the peers, it is not known which peers are gone.
 */
static void place_nameless(struct recovery_planner *planner, const struct peer *const *peers, size_t count,
                           bool *is_predecessor_known)
{
	struct open_places places = open_places(planner, is_predecessor_known);
	size_t leftovers = add_leftovers(planner, count > places.all);

	if (places.returning + leftovers > 0)
		return;
	for (size_t i = 0; i < count; i++)
		add_gone(planner, peers[i], NULL, "no server of this StatefulSet has its data");
}

/* ------------------------------------------------------------------------------------------------ all */

/* Gossip knows the node's name. If another server runs under that name now, this peer was its predecessor. */
static void place_named(struct recovery_planner *planner, const struct peer *peer, const char *node,
                        const struct member *member, bool *is_predecessor_known)
{
	struct recovery_server *row = row_of_node(planner, node);
	const char *why;

	if (row && is_open(row)) {
		take_peer(row, peer);
	} else if (row) {
		is_predecessor_known[row - planner->recovery->servers] = true;
		why = row->role == ROLE_EMPTY ? "its data is gone: a server without data has replaced it"
		                              : "another server has replaced it";
		add_gone(planner, peer, node, why);
	} else {
		add_placeless(planner, peer, node, member);
	}
}

void recovery_match_peers(struct recovery_planner *planner)
{
	const struct agent_view *view = planner->peers;
	size_t places = planner->recovery->count, count = 0;
	const struct peer **nameless;
	bool *is_predecessor_known;

	if (!view)
		return;
	nameless = xcalloc(view->peer_count + 1, sizeof(*nameless));
	is_predecessor_known = xcalloc(places + view->peer_count + 1, sizeof(bool));
	for (size_t i = 0; i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];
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
	free(is_predecessor_known);
	free(nameless);
}
