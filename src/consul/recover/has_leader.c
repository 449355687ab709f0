/* There is a leader: what an interrupted recovery has left to do. */
#include "consul/health/diagnosis.h"
#include "consul/run/progress.h"
#include "planner.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

/* A server that is the leader, or that has heard one a moment ago. */
static const struct server *find_led(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct self *self = &state->servers[i].view.self;

		if (!recovery_is_running(&state->servers[i]))
			continue;
		if (state->servers[i].view.status.leader_address)
			return &state->servers[i];
		if (self->role == RAFT_LEADER || (self->leader_address && self->last_contact_ms >= 0 &&
		                                  self->last_contact_ms <= LAST_CONTACT_MAX_MS))
			return &state->servers[i];
	}
	return NULL;
}

/* When a server with a waiting file restarts, it forgets all peers that are not in the file. */
static bool has_waiting_peers(const struct recovery_planner *planner)
{
	bool waiting = false;

	for (size_t i = 0; i < planner->state->server_count; i++)
		waiting |= planner->dirs[i].known && planner->dirs[i].peers_waiting;
	return waiting;
}

/*
 * The peers of a peers.json are in no log entry: a server that has missed only them does not get them from the leader.
 * The log of such a server must be a part of the leader's, since peers.json commits all of it.
 */
static bool differs(const struct recovery_planner *planner, const struct server *leader, const struct server *server)
{
	const struct agent_view *view = &server->view;
	const struct data_dir *dir = &planner->dirs[server - planner->state->servers];

	return leader && leader->view.self_known && dir->known && dir->writable && leader->view.peers_known &&
	       server != leader && recovery_is_running(server) && view->self_known && view->peers_known &&
	       view->self.last_log_term == leader->view.self.last_log_term &&
	       recovery_peer(&leader->view, recovery_id(planner, server)) &&
	       !(recovery_has_ids(view, &leader->view) && recovery_has_ids(&leader->view, view));
}

/* New string; NULL: no server. */
static char *names_that_differ(const struct recovery_planner *planner, const struct server *leader)
{
	const struct cluster_state *state = planner->state;
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < state->server_count; i++)
		if (differs(planner, leader, &state->servers[i]))
			strv_add(&names, state->servers[i].name);
	return names.count > 0 ? list_names(&names) : NULL;
}

/* The other servers are a quorum while those that differ restart. */
static bool stands_without(const struct recovery_planner *planner, const struct server *leader)
{
	const struct cluster_state *state = planner->state;
	const struct agent_view *view = &leader->view;
	size_t voters = 0, stay = 0;

	for (size_t i = 0; i < view->peer_count; i++)
		voters += view->peers[i].voter;
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];
		const struct peer *peer = recovery_peer(view, recovery_id(planner, server));

		stay += peer && peer->voter && recovery_is_running(server) && server->view.self_known &&
		        !differs(planner, leader, server);
	}
	return stay >= voters / 2 + 1;
}

static char *peers_of(const struct agent_view *view)
{
	cJSON *peers = cJSON_CreateArray();

	for (size_t i = 0; i < view->peer_count; i++)
		cJSON_AddItemToArray(
		    peers, recovery_peer_json(view->peers[i].id, view->peers[i].address, view->peers[i].voter));
	return json_text_take(peers);
}

/* The leader's data is the best. */
static void judge_servers(struct recovery_planner *planner, const struct server *leader)
{
	recovery_choose_best(planner);
	if (leader && leader->view.peers_known) {
		planner->best = leader;
		planner->peers = &leader->view;
	}
	recovery_classify_servers(planner);
	recovery_finish_rows(planner);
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
	/* The leader may be about to send them. */
	recovery->is_transient = true;
	recovery->peers_json = peers_of(&leader->view);
	strv_addf(&recovery->notes, "%s did not get the raft peers of the leader %s", differing, leader->name);
	if (!stands_without(planner, leader))
		strv_addf(&recovery->notes, "while %s restarts, there is no leader for some seconds", differing);
}

/* New string; NULL: no server. */
static char *names_that_are_broken(const struct recovery_planner *planner)
{
	const struct cluster_state *state = planner->state;
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < state->server_count; i++)
		if (recovery_is_broken(planner, &state->servers[i]))
			strv_add(&names, state->servers[i].name);
	return names.count > 0 ? list_names(&names) : NULL;
}

/* The cluster works without these servers. The user has to repair them. */
static void refuse_for_broken(struct recovery_planner *planner, const struct assessment *assessment, const char *broken)
{
	_cleanup_free_ char *watch = printed_command(cluster_state_target(planner->state), "health --watch");

	if (assessment->quorum.live_voters >= assessment->quorum.quorum)
		planner->led_voters = assessment->quorum.live_voters;
	judge_servers(planner, assessment->leader);
	planner->recovery->hint = xasprintf("repair %s with the commands above; follow it with: %s", broken, watch);
	recovery_refuse(planner, false, ERR_REFUSED,
	                "the cluster has a leader, %s, and needs no recovery: only %s cannot use its data",
	                assessment->leader_name, broken);
}

/* The leader steps down within seconds then, and only after that the cluster can be recovered. */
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
		recovery->hint = xasprintf("--force restarts %s: there is no leader for some seconds", differing);
		recovery_refuse(planner, true, ERR_REFUSED,
		                "%s did not get the raft peers of the leader %s and must restart with them, but then "
		                "there is no quorum for a moment",
		                differing, assessment->leader_name);
		recovery->forceable = true;
	} else if (differing || has_waiting_peers(planner)) {
		tidy(planner, assessment->leader, differing);
	} else if (broken) {
		refuse_for_broken(planner, assessment, broken);
	} else {
		recovery_hint_led(planner, assessment->quorum.live_voters);
		recovery_refuse(planner, has_lost_quorum(&assessment->quorum), ERR_REFUSED,
		                "the cluster has a leader, %s: there is nothing to recover", assessment->leader_name);
	}
}

bool recovery_ends_with_leader(struct recovery_planner *planner, bool force)
{
	const struct recovery *recovery = planner->recovery;
	const struct server *led = find_led(planner->state);
	struct assessment assessment = ASSESSMENT_INIT;

	assess(planner->state, &assessment);
	if (assessment.leader_name)
		end_led(planner, &assessment, force);
	else if (led && led->view.self.role == RAFT_LEADER)
		recovery_refuse(planner, true, ERR_REFUSED, "%s is the leader, but not all servers follow it",
		                led->name);
	else if (led)
		recovery_refuse(planner, true, ERR_REFUSED, "%s still hears a leader: %s", led->name,
		                led->view.self_known ? led->view.self.leader_address : led->view.status.leader_address);
	assessment_release(&assessment);
	return recovery->kind == RECOVERY_TIDY || recovery->text;
}
