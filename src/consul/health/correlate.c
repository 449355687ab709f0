/*
 * This file correlates the data from Kubernetes, gossip and Raft. It chooses the reference member list and peer set,
 * matches each server with its member and peer, and determines the leader and the live servers.
 */
#include "consul/health/diagnosis.h"

#include <stdlib.h>

#include "consul/model/parse.h"
#include "util/format.h"
#include "util/mem.h"

/*
 * A follower that has not heard from the leader for this long has missed several heartbeats. A leader sends one at
 * least every second, even with Consul's default timeouts, which are the longest (raft_multiplier 5).
 */
#define HEARTBEATS_MS ((int64_t)2000)

static bool is_running(const struct server *server)
{
	return server->has_pod && !str_equal(server->pod.phase, "Failed") &&
	       !str_equal(server->pod.phase, "Succeeded") &&
	       (server->container ? server->container->running : str_equal(server->pod.phase, "Running"));
}

static void begin_servers(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;

	diagnosis->infos = xcalloc(state->server_count, sizeof(*diagnosis->infos));
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		diagnosis->infos[i] = (struct server_info){
			.server = server,
			.word = shell_quote(server->name),
			.wanted = cluster_state_wants(state, server),
			.running = is_running(server),
			.answered = agent_view_answered(&server->view),
		};
		diagnosis->answered += diagnosis->infos[i].answered;
	}
}

/* ------------------------------------------------------------------------------------- the leader */

struct opinions {
	const char *address; /* The first leader address that a server reported. */
	/* The time since the most recent contact of any server with the leader, or -1 if unknown. */
	int64_t contact_ms;
	/* True if a leader address came from an agent's own state, and not just from a Raft peer list. */
	bool self_told;
};

/*
 * Sets *ret_address to the leader address that the server reports, or to NULL if the server knows of no leader. Returns
 * false if the view has no information about the leader.
 */
static bool opinion_of(const struct agent_view *view, const char **ret_address)
{
	*ret_address = NULL;
	if (view->self_known && view->self.is_server) {
		*ret_address = view->self.leader_address;
		return true;
	}
	if (!view->peers_known || view->peers_source != PEERS_RAFT)
		return false;
	for (size_t i = 0; i < view->peer_count; i++)
		if (view->peers[i].leader)
			*ret_address = view->peers[i].address;
	return true;
}

static void add_opinion(struct diagnosis *diagnosis, const struct agent_view *view, struct opinions *opinions)
{
	const char *address;

	if (!opinion_of(view, &address) || !address)
		return;
	if (!opinions->address)
		opinions->address = address;
	else if (!str_equal(opinions->address, address))
		diagnosis->leaders_disagree = true;
	opinions->self_told |= view->self_known;
	if (view->self_known && view->self.last_contact_ms >= 0 &&
	    (opinions->contact_ms < 0 || view->self.last_contact_ms < opinions->contact_ms))
		opinions->contact_ms = view->self.last_contact_ms;
}

/*
 * Returns the server that has the leader's address, or NULL if there is none. The pod IPs are compared first. A server
 * can advertise an address other than its pod IP, so the function then looks for a server that reports itself as the
 * leader at `address`, and finally for a server whose Raft peer entry has `address`.
 */
static struct server_info *server_of_leader(const struct diagnosis *diagnosis, const char *address)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (parse_address_is(address, info->server->pod.ip))
			return info;
	FOR_EACH_SERVER (info, diagnosis) {
		const struct self *self = &info->server->view.self;

		if (self->role == RAFT_LEADER && str_equal(self->leader_address, address))
			return info;
	}
	FOR_EACH_SERVER (info, diagnosis)
		if (info->peer && str_equal(info->peer->address, address))
			return info;
	return NULL;
}

/*
 * Returns whether the server that the others report as the leader confirms that role. If that server does not respond,
 * or is not one of the observed pods, it is enough that a follower has heard from it recently. Returns false if the
 * server is known not to be running.
 */
static bool leader_is_confirmed(const struct diagnosis *diagnosis, const struct opinions *opinions)
{
	const struct server_info *info = server_of_leader(diagnosis, opinions->address);

	if (info && info->server->view.self_known)
		return info->server->view.self.role == RAFT_LEADER;
	if (info && !info->running)
		return false;
	return !opinions->self_told || (opinions->contact_ms >= 0 && opinions->contact_ms <= LAST_CONTACT_MAX_MS);
}

/* ---------------------------------------------------------------------------------- whose view counts */

/*
 * Returns whether `a` has a longer Raft log than `b`. The term only breaks ties, because an isolated server raises its
 * term with each failed election.
 */
static bool has_longer_log(const struct agent_view *a, const struct agent_view *b)
{
	if (a->self.last_log_index != b->self.last_log_index)
		return a->self.last_log_index > b->self.last_log_index;
	return a->self.term > b->self.term;
}

static const struct server *choose_view(const struct diagnosis *diagnosis,
                                        bool (*is_fit)(const struct agent_view *view))
{
	const struct cluster_state *state = diagnosis->state;
	const struct server *best = NULL;

	if (diagnosis->leader_address) {
		const struct server_info *leader = server_of_leader(diagnosis, diagnosis->leader_address);

		if (leader && is_fit(&leader->server->view))
			return leader->server;
	}
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (is_fit(&server->view) && (!best || has_longer_log(&server->view, &best->view)))
			best = server;
	return best;
}

static bool has_members(const struct agent_view *view)
{
	return view->members_known && view->member_count > 0;
}

static bool has_peers(const struct agent_view *view)
{
	return view->peers_known && view->peer_count > 0;
}

/* --------------------------------------------------------------------------------------- members and peers of servers
 */

/*
 * Returns whether the member matches the server in the given pass. Pass 0 compares the address, but only for an alive
 * or leaving member. Pass 1 compares the node ID, and pass 2 the name. Pass 3 compares the address for a member in any
 * status, unless the member is named like a pod of the cluster. That pass comes last because another server may have
 * reused the address of a failed or departed member.
 */
static bool member_matches(const struct diagnosis *diagnosis, const struct member *member, const struct server *server,
                           int pass)
{
	bool is_there = member->status == MEMBER_ALIVE || member->status == MEMBER_LEAVING;

	switch (pass) {
	case 0:
		return is_there && server->pod.ip && str_equal(member->address, server->pod.ip);
	case 1:
		return member->id && str_equal(member->id, server->view.self.id);
	case 2:
		return str_equal(member->name, server->view.self.name) || str_equal(member->name, server->name);
	default:
		return server->pod.ip && str_equal(member->address, server->pod.ip) &&
		       !cluster_state_set_of_name(diagnosis->state, member->name);
	}
}

static void join_members(struct diagnosis *diagnosis)
{
	const struct agent_view *view = &diagnosis->members_of->view;

	diagnosis->member_taken = xcalloc(view->member_count, sizeof(bool));
	for (int pass = 0; pass < 4; pass++) {
		FOR_EACH_SERVER (info, diagnosis) {
			for (size_t k = 0; !info->member && k < view->member_count; k++) {
				if (diagnosis->member_taken[k] || !view->members[k].is_server ||
				    !member_matches(diagnosis, &view->members[k], info->server, pass))
					continue;
				info->member = &view->members[k];
				diagnosis->member_taken[k] = true;
			}
		}
	}
}

static bool peer_matches(const struct peer *peer, const struct server_info *info, int pass)
{
	const struct self *self = &info->server->view.self;

	switch (pass) {
	case 0:
		return parse_address_is(peer->address, info->server->pod.ip) &&
		       !peer_has_other_id(peer, server_node_id(info->server));
	case 1:
		return peer->id &&
		       (str_equal(peer->id, self->id) || (info->member && str_equal(peer->id, info->member->id)));
	default:
		return peer->name && (str_equal(peer->name, self->name) || str_equal(peer->name, info->server->name) ||
		                      (info->member && str_equal(peer->name, info->member->name)));
	}
}

static void join_peers(struct diagnosis *diagnosis)
{
	const struct agent_view *view = &diagnosis->peers_of->view;

	diagnosis->peer_taken = xcalloc(view->peer_count, sizeof(bool));
	for (int pass = 0; pass < 3; pass++) {
		FOR_EACH_SERVER (info, diagnosis) {
			for (size_t k = 0; !info->peer && k < view->peer_count; k++) {
				if (diagnosis->peer_taken[k] || !peer_matches(&view->peers[k], info, pass))
					continue;
				info->peer = &view->peers[k];
				diagnosis->peer_taken[k] = true;
			}
		}
	}
}

/* Returns whether the peer has no name, and no member has its address or ID. */
static bool is_anonymous(const struct diagnosis *diagnosis, const struct peer *peer)
{
	const struct agent_view *members = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	if (peer->name)
		return false;
	for (size_t i = 0; members && i < members->member_count; i++)
		if (parse_address_is(peer->address, members->members[i].address) ||
		    (peer->id && str_equal(peer->id, members->members[i].id)))
			return false;
	return true;
}

static size_t count_anonymous_peers(const struct diagnosis *diagnosis)
{
	const struct agent_view *view = &diagnosis->peers_of->view;
	size_t count = 0;

	for (size_t i = 0; i < view->peer_count; i++)
		count += !diagnosis->peer_taken[i] && is_anonymous(diagnosis, &view->peers[i]);
	return count;
}

/*
 * Matches the remaining Raft peers to servers by elimination. Each stopped server that has no member or peer entry is
 * paired with an unmatched peer that has no name. This is needed when only one server is running again after an outage.
 * The other servers are then known only from that server's Raft log, which does not record their names.
 */
static void join_anonymous_peers(struct diagnosis *diagnosis)
{
	const struct agent_view *view = &diagnosis->peers_of->view;
	bool is_guess = count_anonymous_peers(diagnosis) > 1;

	FOR_EACH_SERVER (info, diagnosis) {
		if (!info->wanted || info->answered || info->running || info->member)
			continue;
		for (size_t k = 0; !info->peer && k < view->peer_count; k++) {
			if (diagnosis->peer_taken[k] || !is_anonymous(diagnosis, &view->peers[k]))
				continue;
			info->peer = &view->peers[k];
			info->peer_is_guessed = is_guess;
			diagnosis->peer_taken[k] = true;
		}
	}
}

/*
 * Returns whether the server is alive for the purpose of the quorum. A server whose peer entry has an old address is
 * alive only if it still has contact with the leader.
 */
static bool is_live(const struct server_info *info)
{
	const struct self *self = &info->server->view.self;

	if (!info->running || !info->answered || self->role == RAFT_SHUTDOWN)
		return false;
	if (info->peer && peer_has_other_id(info->peer, server_node_id(info->server)))
		return false;
	if (!info->peer || server_has_address(info->server, info->peer->address))
		return true;
	return self->role == RAFT_LEADER ||
	       (info->server->view.self_known && self->leader_address && self->last_contact_ms >= 0 &&
	        self->last_contact_ms <= LAST_CONTACT_MAX_MS);
}

static void count_quorum(struct diagnosis *diagnosis)
{
	struct quorum *quorum = &diagnosis->assessment->quorum;
	const struct agent_view *view;

	if (!diagnosis->peers_of)
		return;
	view = &diagnosis->peers_of->view;
	*quorum = (struct quorum){ .known = true };
	for (size_t i = 0; i < view->peer_count; i++)
		quorum->voters += view->peers[i].voter;
	FOR_EACH_SERVER (info, diagnosis)
		quorum->live_voters += info->peer && info->peer->voter && info->live;
	quorum->quorum = quorum->voters / 2 + 1;
	if (quorum->live_voters > quorum->quorum)
		quorum->tolerance = quorum->live_voters - quorum->quorum;
}

/* --------------------------------------------------------------------------- autopilot */

static const struct autopilot_server *autopilot_of(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct server *leader = diagnosis->assessment->leader;
	const struct autopilot_view *autopilot = leader ? &leader->view.autopilot : NULL;

	for (size_t i = 0; autopilot && info->peer && i < autopilot->server_count; i++)
		if (autopilot->servers[i].id && str_equal(autopilot->servers[i].id, info->peer->id))
			return &autopilot->servers[i];
	return NULL;
}

/*
 * Marks the servers that are non-voters by design. Gossip shows read replicas, but only autopilot knows the standby
 * servers of redundancy zones.
 */
static void find_reserves(struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis) {
		const struct autopilot_server *judged = autopilot_of(diagnosis, info);

		if (!info->peer || info->peer->voter)
			continue;
		if ((info->member && info->member->read_replica) || (judged && str_equal(judged->type, "read-replica")))
			info->reserve = "a read replica";
		else if (judged && str_equal(judged->type, "zone-standby"))
			info->reserve = "the standby of its redundancy zone";
	}
}

/*
 * Reduces the failure tolerance by one for each live voter that autopilot considers unhealthy. Autopilot can report
 * servers as unhealthy just after an election, so a voter is skipped until its StableSince time is at least UNHEALTHY_S
 * old. Despite its name, StableSince is the time at which the current leader first saw the server, not the time of the
 * last change in health (raft-autopilot 0.1.6, state.go).
 */
static void infer_from_autopilot(struct diagnosis *diagnosis)
{
	struct quorum *quorum = &diagnosis->assessment->quorum;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct autopilot_server *judged = autopilot_of(diagnosis, info);
		int64_t since_s = judged ? diagnosis->state->taken_at - judged->stable_since : 0;

		if (!judged || judged->healthy || judged->stable_since <= 0 || since_s < UNHEALTHY_S || !info->live ||
		    !info->peer->voter)
			continue;
		info->unhealthy = true;
		quorum->tolerance -= quorum->tolerance > 0;
	}
}

/* ------------------------------------------------------------------------------------ the assessment */

/* Returns true if the voters that report no leader are so many that the other voters cannot form a majority. */
static bool is_outvoted(const struct diagnosis *diagnosis)
{
	const struct quorum *quorum = &diagnosis->assessment->quorum;
	int64_t without = 0;

	FOR_EACH_SERVER (info, diagnosis) {
		const char *address;

		if (info->peer && info->peer->voter && opinion_of(&info->server->view, &address) && !address)
			without++;
	}
	return quorum->known && quorum->voters - without < quorum->quorum;
}

/*
 * Returns whether the leader was lost together with its node: it does not respond, gossip reports it as failed, and its
 * followers have missed several heartbeats. The followers keep reporting it as the leader until their election starts.
 */
static bool is_lost(const struct server_info *info, int64_t contact_ms)
{
	return !info->answered && contact_ms > HEARTBEATS_MS && info->member && info->member->status == MEMBER_FAILED;
}

/*
 * Returns whether the followers report a leader that no longer exists. That is the case if the leader's pod was deleted
 * or has stopped, or if the leader removed itself from Raft when it left. contact_ms is the time since the most recent
 * contact of any follower with the leader.
 */
static bool is_gone(const struct diagnosis *diagnosis, int64_t contact_ms)
{
	const struct server *peers_of = diagnosis->peers_of;
	const struct server_info *info;

	if (!diagnosis->leader_address)
		return false;
	info = server_of_leader(diagnosis, diagnosis->leader_address);
	if (info)
		return !info->running || is_lost(info, contact_ms);
	for (size_t i = 0; peers_of && i < peers_of->view.peer_count; i++)
		if (str_equal(peers_of->view.peers[i].address, diagnosis->leader_address))
			return false;
	return peers_of != NULL;
}

/*
 * Marks the servers that know of no leader as not live. The cluster has a leader, but these servers have no contact
 * with it, so they do not contribute to the quorum.
 */
static void discount_lonely(struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis) {
		const char *address;

		if (opinion_of(&info->server->view, &address) && !address)
			info->live = false;
	}
}

static void name_leader(struct diagnosis *diagnosis)
{
	struct assessment *assessment = diagnosis->assessment;
	const struct server_info *info;
	const struct peer *peer = NULL;

	if (!diagnosis->leader_address)
		return;
	info = server_of_leader(diagnosis, diagnosis->leader_address);
	if (info) {
		assessment->leader = info->server;
		assessment->leader_name = xstrdup(info->server->name);
		return;
	}
	for (size_t i = 0; diagnosis->peers_of && i < diagnosis->peers_of->view.peer_count; i++)
		if (str_equal(diagnosis->peers_of->view.peers[i].address, diagnosis->leader_address))
			peer = &diagnosis->peers_of->view.peers[i];
	assessment->leader_name = xstrdup(peer && peer->name ? peer->name : diagnosis->leader_address);
}

static void fill_lag(const struct diagnosis *diagnosis, struct server_status *status)
{
	const struct server *leader = diagnosis->assessment->leader;
	const struct agent_view *view = &status->server->view;

	if (!leader || !leader->view.self_known || !view->self_known)
		return;
	status->lag_known = true;
	if (leader->view.self.last_log_index > view->self.last_log_index)
		status->lag = leader->view.self.last_log_index - view->self.last_log_index;
}

static void fill_statuses(struct diagnosis *diagnosis)
{
	struct assessment *assessment = diagnosis->assessment;
	size_t count = diagnosis->state->server_count;

	assessment->members_of = diagnosis->members_of;
	assessment->peers_of = diagnosis->peers_of;
	assessment->server_count = count;
	assessment->servers = xcalloc(count, sizeof(*assessment->servers));
	for (size_t i = 0; i < count; i++) {
		const struct server_info *info = &diagnosis->infos[i];
		struct server_status *status = &assessment->servers[i];
		const char *version = info->server->view.self.version;

		*status = (struct server_status){
			.server = info->server,
			.member = info->member ? info->member->status : MEMBER_UNKNOWN,
			.peer = info->peer != NULL,
			.voter = info->peer && info->peer->voter,
			.reserve = info->reserve,
			.leader = info->server == assessment->leader,
			.version = version        ? version
			           : info->member ? info->member->version
			                          : NULL,
			.member_entry = info->member,
			.peer_entry = info->peer,
		};
		fill_lag(diagnosis, status);
	}
}

void diagnosis_begin(struct diagnosis *diagnosis, const struct cluster_state *state, struct assessment *assessment)
{
	struct opinions opinions = { .contact_ms = -1 };

	*diagnosis = (struct diagnosis){ .state = state, .assessment = assessment };
	diagnosis->set_word = shell_quote(state->set.name ? state->set.name : PRINTED_DEFAULT_SET);
	begin_servers(diagnosis);
	FOR_EACH_SERVER (info, diagnosis)
		add_opinion(diagnosis, &info->server->view, &opinions);
	if (opinions.address && !diagnosis->leaders_disagree && leader_is_confirmed(diagnosis, &opinions))
		diagnosis->leader_address = opinions.address;
	diagnosis->members_of = choose_view(diagnosis, has_members);
	diagnosis->peers_of = choose_view(diagnosis, has_peers);
	if (diagnosis->members_of)
		join_members(diagnosis);
	if (diagnosis->peers_of) {
		join_peers(diagnosis);
		join_anonymous_peers(diagnosis);
	}
	FOR_EACH_SERVER (info, diagnosis)
		info->live = is_live(info);
	count_quorum(diagnosis);
	if (is_outvoted(diagnosis) || is_gone(diagnosis, opinions.contact_ms))
		diagnosis->leader_address = NULL;
	if (diagnosis->leader_address) {
		discount_lonely(diagnosis);
		count_quorum(diagnosis);
	}
	name_leader(diagnosis);
	find_reserves(diagnosis);
	infer_from_autopilot(diagnosis);
	fill_statuses(diagnosis);
}

void diagnosis_release(struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis)
		free(info->word);
	free(diagnosis->infos);
	free(diagnosis->member_taken);
	free(diagnosis->peer_taken);
	free(diagnosis->set_word);
}
