/*
 * This file infers the quorum when some servers could not be queried. It uses what the other servers report about them.
 * The result is good enough for the verdict of `health`. The planner, which decides on changes to the cluster, must not
 * rely on it, and treats a server that does not respond as dead.
 */
#include "consul/health/diagnosis.h"

#include "consul/health/evidence/acl_denial.h"
#include "consul/health/remedies/remedy.h"
#include "util/mem.h"

/*
 * Contact with the leader within this time counts as fresh. A follower hears from a live leader several times per
 * second.
 */
#define FRESH_CONTACT_MS ((int64_t)1000)

static void set_live_voters(struct quorum *quorum, int64_t live_voters)
{
	int64_t above = live_voters - (quorum->live_voters > quorum->quorum ? quorum->live_voters : quorum->quorum);

	quorum->tolerance += above > 0 ? above : 0;
	quorum->live_voters = live_voters;
}

/* ------------------------------------------------------------------------------------- by the leader */

/*
 * Returns whether the leader is working right now. This implies a quorum, because a leader without a quorum steps down
 * within a second or two.
 */
static bool leads_now(const struct diagnosis *diagnosis)
{
	if (!diagnosis->leader_address || diagnosis_is_stalled(diagnosis))
		return false;
	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		if (view->self_known && view->self.leader_address && view->self.last_contact_ms >= 0 &&
		    view->self.last_contact_ms <= FRESH_CONTACT_MS)
			return true;
	}
	return false;
}

/*
 * Returns whether autopilot reports the peer as healthy. If autopilot has no entry for the peer, returns whether gossip
 * reports it as alive. member may be NULL.
 */
static bool is_vouched_for(const struct diagnosis *diagnosis, const struct peer *peer, const struct member *member)
{
	const struct server *leader = diagnosis->assessment->leader;
	const struct autopilot_view *autopilot = leader ? &leader->view.autopilot : NULL;

	for (size_t i = 0; autopilot && i < autopilot->server_count; i++)
		if (str_equal(autopilot->servers[i].id, peer->id))
			return autopilot->servers[i].healthy;
	return member && member->status == MEMBER_ALIVE;
}

void diagnosis_infer_from_leader(struct diagnosis *diagnosis)
{
	struct quorum *quorum = &diagnosis->assessment->quorum;
	int64_t elsewhere = 0, denied = 0, doubtful = 0;

	if (!quorum->known || !leads_now(diagnosis))
		return;
	for (size_t i = 0; i < diagnosis->peers_of->view.peer_count; i++) {
		const struct peer *peer = &diagnosis->peers_of->view.peers[i];
		const struct member *member =
		    peer->voter && !diagnosis->peer_taken[i] ? diagnosis_member_of_peer(diagnosis, peer) : NULL;

		if (!member || !is_vouched_for(diagnosis, peer, member))
			continue;
		/*
		 * This member matches no observed server. If it is named like a pod of the cluster's workloads, a
		 * scale-down may have removed it. Gossip and autopilot are slow to notice a removal, so their report
		 * that the member is healthy is not reliable.
		 */
		if (cluster_state_set_of_name(diagnosis->state, member->name))
			doubtful++;
		else
			elsewhere++;
	}
	FOR_EACH_SERVER (info, diagnosis) {
		if (!info->running || info->answered || !info->peer || !info->peer->voter ||
		    !is_vouched_for(diagnosis, info->peer, info->member))
			continue;
		if (acl_denial_explains_silence(diagnosis, info))
			denied++;
		else
			doubtful++;
	}
	set_live_voters(quorum, quorum->live_voters + elsewhere + denied);
	if (quorum->live_voters < quorum->quorum && quorum->live_voters + doubtful >= quorum->quorum)
		set_live_voters(quorum, quorum->quorum);
}

/* ----------------------------------------------------------------------------------- without a token */

bool diagnosis_has_only_status(const struct diagnosis *diagnosis)
{
	bool has_status = false;

	FOR_EACH_SERVER (info, diagnosis) {
		if (info->server->view.self_known || info->server->view.peers_known)
			return false;
		has_status |= info->server->view.status.known;
	}
	return has_status;
}

/*
 * Returns the status of a server that reports a leader, or NULL if no server does. Sets leaders_disagree if the servers
 * report different leaders.
 */
static const struct status_view *find_led(struct diagnosis *diagnosis)
{
	const struct status_view *led = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct status_view *status = &info->server->view.status;

		if (!status->leader_address)
			continue;
		diagnosis->leaders_disagree |= led && !str_equal(led->leader_address, status->leader_address);
		led = status;
	}
	return led;
}

static bool has_peer(const struct status_view *status, const struct server *server)
{
	for (size_t i = 0; i < status->peers.count; i++)
		if (server_has_address(server, status->peers.items[i]))
			return true;
	return false;
}

static void take_led(struct diagnosis *diagnosis, const struct status_view *led)
{
	struct assessment *assessment = diagnosis->assessment;
	struct quorum quorum = { .known = true, .voters = (int64_t)led->peers.count };
	int64_t live_voters = 0;

	ARRAY_FOR_EACH (status, assessment->servers, assessment->server_count) {
		const struct server *server = status->server;

		status->peer = status->voter = has_peer(led, server);
		status->leader = server_has_address(server, led->leader_address);
		live_voters += status->voter && server->view.status.leader_address;
		if (status->leader)
			assessment->leader = server;
	}
	replace_string(&assessment->leader_name,
	               xstrdup(assessment->leader ? assessment->leader->name : led->leader_address));
	quorum.quorum = quorum.voters / 2 + 1;
	set_live_voters(&quorum, live_voters);
	/*
	 * A leader exists, so a quorum of voters must be alive. If fewer live voters were counted, some voters must run
	 * outside the observed pods. The count is then incomplete, so assessment->quorum is left unknown.
	 */
	if (live_voters >= quorum.quorum)
		assessment->quorum = quorum;
}

/*
 * Adds the finding quorum-lost and returns true if some servers have no data, and the remaining servers are too few for
 * a quorum. The quorum is a majority of the largest peer set that a server reports. Returns false if the loss of the
 * quorum cannot be established.
 */
static bool add_quorum_lost(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group empty = GROUP_INIT;
	size_t peers = 0, others = 0;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis) {
		if (server_is_empty(info))
			group_add(&empty, info);
		else
			others++;
		if (info->server->view.status.peers.count > peers)
			peers = info->server->view.status.peers.count;
	}
	if (empty.count == 0 || peers == 0 || others > peers / 2)
		return false;
	finding = diagnosis_add(diagnosis, FINDING_QUORUM_LOST, NULL,
	                        "no leader, and at most %zu of %zu Raft peers are running with data", others, peers);
	finding_set_cause(finding, "%s run%s without Raft data and cannot replace the lost voters", group_names(&empty),
	                  empty.count == 1 ? "s" : "");
	remedy_request(diagnosis, ADVICE_RECOVER, finding);
	return true;
}

void diagnosis_infer_from_status(struct diagnosis *diagnosis)
{
	const struct status_view *led;
	struct finding *finding;

	if (!diagnosis_has_only_status(diagnosis))
		return;
	led = find_led(diagnosis);
	if (led && !diagnosis->leaders_disagree) {
		take_led(diagnosis, led);
		return;
	}
	if (!led && add_quorum_lost(diagnosis))
		return;
	finding = led ? diagnosis_add(diagnosis, FINDING_LEADERS_DISAGREE, NULL, "the servers report different leaders")
	              : diagnosis_add(diagnosis, FINDING_NO_LEADER, NULL, "no server knows of a leader");
	finding_guess(
	    finding,
	    "an election is in progress, or voters are lost; Consul reports no further details without a token");
	remedy_request(diagnosis, ADVICE_RECOVER, finding);
}
