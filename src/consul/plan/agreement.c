/*
 * This file checks whether the servers agree on the leader and the Raft peers, and whether another change is in
 * progress.
 */
#include <inttypes.h>

#include "consul/health/evidence/acl_denial.h"
#include "consul/health/conditions.h"
#include "consul/model/access.h"
#include "consul/model/labels.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/node_addresses.h"
#include "consul/model/parse.h"
#include "consul/model/errors/permission_error.h"
#include "consul/plan/planner.h"
#include "util/format.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------- agreement */

static const struct peer *peer_at(const struct agent_view *view, const char *address)
{
	for (size_t i = 0; i < view->peer_count; i++)
		if (str_equal(view->peers[i].address, address))
			return &view->peers[i];
	return NULL;
}

/* Returns true if the peer has a real ID. With Raft protocol 2, the address is used as the ID. */
static bool has_id(const struct peer *peer)
{
	return !str_is_empty(peer->id) && !str_equal(peer->id, peer->address);
}

/*
 * Returns true if both views have the same peers with the same voter status. IDs are also compared, because a server
 * that lost its data can have its old address but a new ID.
 */
static bool same_peers(const struct agent_view *a, const struct agent_view *b)
{
	if (a->peers == b->peers)
		return true;
	if (a->peer_count != b->peer_count)
		return false;
	ARRAY_FOR_EACH (peer, a->peers, a->peer_count) {
		const struct peer *other = peer_at(b, peer->address);

		if (!other || other->voter != peer->voter ||
		    (has_id(other) && has_id(peer) && !str_equal_nocase(other->id, peer->id)))
			return false;
	}
	return true;
}

/*
 * Returns a live voter whose list of peers differs from the leader's list, or NULL. Servers that are still joining are
 * handled elsewhere.
 */
static const struct server_info *find_dissenter(const struct planner *planner)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		/* Such a server may never agree, and plan_check_foreign_data allows only its removal. */
		if (lineage_is_foreign(planner->state, info->server))
			continue;
		if (info->live && info->peer && info->peer->voter && view->peers_known &&
		    !same_peers(view, &diagnosis->peers_of->view))
			return info;
	}
	return NULL;
}

/*
 * Refuses to continue because the server has bootstrapped a separate cluster, or was part of another cluster. Its data
 * does not belong to this cluster.
 */
static bool refuse_stranger(struct planner *planner, const struct server_info *stranger)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;
	const struct kube_statefulset *set = &planner->state->set;
	int64_t below = stranger->server->ordinal - set->ordinal_start;

	plan_refuse(planner, RULE_AGREEMENT, false, stranger,
	            "%s belongs to another cluster: it has no Raft peer in common with %s", stranger->server->name,
	            diagnosis->peers_of->name);
	if (stranger->server->ordinal >= 0 && below == set->replicas - 1)
		plan_hint(
		    planner,
		    "if you do not need its data, run this command and then delete its PVC: kubectl scale statefulset "
		    "%s {namespace} --replicas=%" PRId64,
		    diagnosis->set_word, below);
	else
		plan_hint_health(planner, "find out why");
	return true;
}

/*
 * This struct describes the running servers that did not respond: their number, the first error, and whether the
 * failure might be temporary.
 */
struct silence {
	int64_t count;
	const struct err *err;
	bool is_transient;
};

/*
 * Returns true if the error might be temporary. A permission error is permanent, except for an unknown ACL token: a
 * server that has just started does not know any tokens until it has a leader.
 */
static bool may_pass(const struct err *err)
{
	return !err || err->kind != ERR_FORBIDDEN ||
	       (permission_error_is_acl(err) && access_is_unknown_token(err->message));
}

static struct silence find_silence(const struct planner *planner)
{
	struct silence silence = { 0 };

	FOR_EACH_SERVER (info, &planner->diagnosis) {
		const struct err *err = agent_view_first_err(&info->server->view);

		if (info->answered || !info->running)
			continue;
		silence.count++;
		if (!silence.err)
			silence.err = err;
		silence.is_transient |= may_pass(err);
	}
	/* If all servers have responded, some of their responses may still be errors. */
	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (!silence.err && info->running)
			silence.err = agent_view_first_err(&info->server->view);
	silence.is_transient |= silence.count == 0;
	return silence;
}

static bool refuse_silence(struct planner *planner, const struct silence *silence, const char *what)
{
	_cleanup_free_ char *why =
	    silence->err && silence->err->message ? permission_error_message(silence->err) : NULL;

	plan_refuse(planner, RULE_UNKNOWN, silence->is_transient, NULL, "%s%s%s", what, why ? ": " : "",
	            why ? why : "");
	return plan_hint_health(planner, "the servers must respond first");
}

/* Refuses to continue because fewer voters than the quorum are known to be alive. */
static bool refuse_lost_quorum(struct planner *planner)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;
	const struct quorum *quorum = &planner->assessment.quorum;
	struct silence silence = find_silence(planner);
	_cleanup_free_ char *text =
	    xasprintf("%" PRId64 " of %" PRId64 " voters %s known to be alive, but the quorum is %" PRId64,
	              quorum->live_voters, quorum->voters, quorum->live_voters == 1 ? "is" : "are", quorum->quorum);
	int64_t others = 0;

	for (size_t i = 0; i < diagnosis->peers_of->view.peer_count; i++)
		others += diagnosis->peers_of->view.peers[i].voter && !diagnosis->peer_taken[i];
	if (others > 0)
		replace_string(&text,
		               xasprintf("%s; %" PRId64 " voter%s no matching pod in %s and count%s as dead", text,
		                         others, others == 1 ? " has" : "s have",
		                         planner->state->other_count > 0 ? "these StatefulSets" : "this StatefulSet",
		                         others == 1 ? "s" : ""));
	if (silence.count > 0) {
		replace_string(&text, xasprintf("%s; %" PRId64 " running server%s did not respond", text, silence.count,
		                                PLURAL(silence.count)));
		return refuse_silence(planner, &silence, text);
	}
	plan_refuse(planner, RULE_QUORUM, true, NULL, "%s", text);
	return plan_hint_health(planner, "a quorum of the voters must be alive first");
}

/*
 * Returns true if no follower has heard from the leader recently. Followers keep reporting a dead leader until their
 * election timers expire, whereas a live leader contacts them several times per second.
 */
static bool has_leader_gone_silent(const struct diagnosis *diagnosis)
{
	enum { SILENT_MS = 1000 };
	bool is_missed = false;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		if (!view->self_known || !view->self.leader_address)
			continue;
		if (view->self.role == RAFT_LEADER || view->self.last_contact_ms < SILENT_MS)
			return false;
		is_missed = true;
	}
	return is_missed;
}

static bool has_no_leader(struct planner *planner)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;
	const struct quorum *quorum = &planner->assessment.quorum;
	const struct server_info *stranger = diagnosis_find_stranger(diagnosis);

	if (stranger)
		return refuse_stranger(planner, stranger);
	if (quorum->known && quorum->live_voters < quorum->quorum)
		return refuse_lost_quorum(planner);
	if (!diagnosis->leaders_disagree && diagnosis->leader_address && !has_leader_gone_silent(diagnosis))
		return false;
	plan_refuse(planner, RULE_AGREEMENT, true, NULL,
	            diagnosis->leaders_disagree ? "the servers report different leaders"
	                                        : "there is no leader that all servers agree on");
	return plan_hint_health(planner, "the servers must agree on a leader first");
}

/*
 * Refuses to continue if no server reported its state, and ACLs denied at least one of the requests. The refusal is
 * temporary in two cases. If Consul does not know the token, the servers might still learn it from the leader. If the
 * plugin found the token in a Secret, deploy might still be setting that token up. In all other cases, the token is
 * missing or lacks permissions, and the refusal is permanent.
 */
static bool lacks_token(struct planner *planner)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;
	_cleanup_free_ char *cause = NULL;
	bool is_refused = false;

	FOR_EACH_SERVER (info, diagnosis) {
		if (info->server->view.self_known)
			return false;
		is_refused |= permission_error_is_acl(&info->server->view.self_err);
	}
	if (!is_refused)
		return false;
	cause = acl_denial_cause(diagnosis);
	plan_refuse(planner, RULE_NONE,
	            planner->state->token.source == TOKEN_FOUND || acl_denial_is_unknown_token(diagnosis), NULL,
	            "cannot read the state of the servers because of Consul's ACLs: %s", cause);
	return plan_hint(planner, "details: kubectl consul health {set}");
}

static bool knows_too_little(struct planner *planner)
{
	struct silence silence = find_silence(planner);

	if (lacks_token(planner))
		return true;
	if (planner->diagnosis.answered == 0)
		return refuse_silence(planner, &silence, "no server responds");
	if (has_no_leader(planner))
		return true;
	if (!planner->assessment.quorum.known)
		return refuse_silence(planner, &silence, "no server reports the list of voters");
	return !planner->diagnosis.members_of && refuse_silence(planner, &silence, "no server reports the member list");
}

bool plan_check_agreement(struct planner *planner)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;
	const struct server_info *dissenter;

	if (planner->state->set.replicas == 0 && planner->state->server_count == 0) {
		plan_refuse(planner, RULE_AGREEMENT, false, NULL,
		            "the StatefulSet is scaled to 0: no server is running");
		return plan_hint(planner,
		                 "start all servers again: kubectl scale statefulset %s {namespace} --replicas=N, with "
		                 "the previous number of replicas as N",
		                 diagnosis->set_word);
	}
	if (knows_too_little(planner))
		return true;
	dissenter = find_dissenter(planner);
	if (!dissenter)
		return false;
	plan_refuse(planner, RULE_AGREEMENT, true, dissenter, "%s and %s do not have the same Raft peers",
	            dissenter->server->name, diagnosis->peers_of->name);
	return plan_hint_health(planner, "the servers must first agree on the list of Raft peers");
}

/* ------------------------------------------------------------------------------ changes in progress */

/* Returns true if Kubernetes has not yet observed the latest change to one of the cluster's StatefulSets. */
static bool is_change_pending(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->other_count; i++)
		if (state->others[i].observed_generation < state->others[i].generation)
			return true;
	return state->set.observed_generation < state->set.generation;
}

/*
 * Plans a wait and returns true if Kubernetes has not yet observed the latest change to a StatefulSet. If a new server
 * has no pod, the wait reports that server's status instead of a generic message. Kubernetes might be unable to create
 * the pod, for example because of a quota or an admission controller.
 */
static bool has_not_begun(struct planner *planner)
{
	if (!is_change_pending(planner->state))
		return false;
	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (info->wanted && !info->server->has_pod && !(info->peer && info->peer->voter))
			return plan_wait_for(planner, info);
	return plan_wait(planner, NULL, "waiting for Kubernetes to notice the last change");
}

/* With the OrderedReady policy, Kubernetes stops a pod only when all pods with lower ordinals are ready. */
static bool wait_to_be_stopped(struct planner *planner, const struct server_info *info)
{
	FOR_EACH_SERVER (below, &planner->diagnosis)
		if (below->server->other == info->server->other && below->wanted && !below->server->pod.ready &&
		    !str_equal(cluster_state_set_of(planner->state, info->server)->pod_management, "Parallel"))
			return plan_wait(planner, below,
			                 "%s: Kubernetes will stop this pod only after %s is ready "
			                 "(podManagementPolicy: OrderedReady)",
			                 info->server->name, below->server->name);
	return plan_wait(planner, info, "%s: waiting for Kubernetes to stop it", info->server->name);
}

/*
 * Returns true if an outdated pod blocks a scale-down during a rollout. With the OrderedReady policy, Kubernetes stops
 * no pod while a pod with a lower ordinal is not ready. If that lower pod has an old template and is not a live voter,
 * it might never become ready, so the plan replaces it first.
 */
static bool is_held_up_by_old(const struct planner *planner)
{
	if (planner->goal->kind != GOAL_ROLLOUT || str_equal(planner->state->set.pod_management, "Parallel"))
		return false;
	FOR_EACH_SERVER (below, &planner->diagnosis) {
		const bool is_live_voter = below->live && below->peer && below->peer->voter;

		if (!below->wanted || below->server->other)
			continue;
		if (below->server->pod.ready || is_live_voter)
			continue;
		if (goal_replaces(planner->goal, planner->state, below->server))
			return true;
	}
	return false;
}

bool plan_check_in_progress(struct planner *planner)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;

	FOR_EACH_SERVER (info, diagnosis)
		if (!info->wanted && info->server->pod.deleting && plan_saves_quorum(planner, info))
			return true;
	FOR_EACH_SERVER (info, diagnosis) {
		if (info->wanted || !info->server->has_pod)
			continue;
		if (info->server->pod.deleting)
			return plan_wait_for(planner, info);
		if (!is_held_up_by_old(planner))
			return wait_to_be_stopped(planner, info);
	}
	return has_not_begun(planner);
}

/* ----------------------------------------------------------------------------------------- servers */

/*
 * Refuses to continue after an interrupted deploy, because the pods that deploy has not replaced yet would restart with
 * a different template.
 */
static bool refuse_unfinished(struct planner *planner, const struct server_info *info)
{
	plan_refuse(planner, RULE_ONE_CHANGE, false, info, "a deploy was interrupted: it has not replaced %s yet",
	            info->server->name);
	return plan_hint(planner, "finish the deploy first: kubectl consul deploy {set}");
}

/*
 * Refuses to continue while pods with an old template remain to be replaced, because only one change may run at a time.
 */
static bool is_rolling(struct planner *planner)
{
	FOR_EACH_SERVER (info, &planner->diagnosis) {
		const struct kube_statefulset *set = cluster_state_set_of(planner->state, info->server);
		_cleanup_free_ char *set_word = NULL;

		if (planner->goal->kind == GOAL_ROLLOUT && !info->server->other)
			continue;
		if (info->wanted && cluster_state_has_old_pod(planner->state, info->server) &&
		    str_equal(set->update_strategy, "OnDelete") && str_equal(set->managed_by, MANIFEST_MANAGED_BY))
			return refuse_unfinished(planner, info);
		if (!info->wanted || !info->server->has_pod || kube_statefulset_is_newest(set, &info->server->pod))
			continue;
		plan_refuse(planner, RULE_ONE_CHANGE, false, info,
		            "a rolling update is in progress: Kubernetes has not replaced %s yet", info->server->name);
		set_word = shell_quote(set->name);
		return plan_hint(planner, "wait for it to finish: kubectl rollout status statefulset/%s {namespace}",
		                 set_word);
	}
	return false;
}

/* Refuses to continue because a voter is dead. Another failure could then cause a loss of quorum. */
static bool refuse_dead(struct planner *planner, const struct server_info *info)
{
	_cleanup_(not_ready_release) struct not_ready not_ready = NOT_READY_INIT;
	const struct err *err = agent_view_first_err(&info->server->view);

	if (info->running && !info->answered) {
		plan_refuse(planner, RULE_UNKNOWN, true, info, "%s is a voter but does not respond%s%s",
		            info->server->name, err ? ": " : "", err ? err->message : "");
	} else if (info->running && !info->server->pod.deleting) {
		plan_refuse(planner, RULE_QUORUM, true, info, "%s is a voter but has no contact with a leader",
		            info->server->name);
	} else {
		not_ready_explain(info->server, true, true, &not_ready);
		plan_refuse(planner, RULE_QUORUM, true, info, "%s is a voter but is not alive: %s", info->server->name,
		            not_ready.reason);
	}
	return plan_hint_health(planner, "all remaining servers must be healthy first");
}

/* Refuses to continue if the server responded to only some of the queries. */
static bool is_half_known(struct planner *planner, const struct server_info *info)
{
	const struct agent_view *view = &info->server->view;
	const struct err *err = agent_view_first_err(view);

	if (view->members_known && view->peers_known && view->self_known)
		return false;
	plan_refuse(planner, RULE_UNKNOWN, true, info, "%s responds to only some queries%s%s", info->server->name,
	            err ? ": " : "", err ? err->message : "");
	return true;
}

/*
 * Returns true if Raft still lists the server under an old address, that is, not under the address that the server
 * itself advertises. This happens after the server's pod is recreated. The server already receives messages from the
 * leader, but the leader will soon remove the peer and add it again as a non-voter.
 *
 * Returns false for the leader if there are fewer than three peers, or if the leader is the only voter. In these cases,
 * Consul does not correct the leader's address.
 */
static bool has_former_address(const struct planner *planner, const struct server_info *info)
{
	const struct member *own = agent_view_member_by_name(&info->server->view, info->member->name);

	if (!info->peer)
		return false;
	if (info->server == planner->assessment.leader &&
	    (planner->diagnosis.peers_of->view.peer_count < 3 || planner->assessment.quorum.voters < 2))
		return false;
	return !own || !parse_address_is(info->peer->address, own->address) ||
	       !parse_address_is(info->peer->address, info->member->address);
}

/*
 * Returns a live server that still lists the member as failed, or NULL. The leader may notice that a member is back
 * before the other servers do.
 */
static const struct server *find_doubter(const struct planner *planner, const struct member *member)
{
	FOR_EACH_SERVER (info, &planner->diagnosis) {
		const struct member *seen;

		if (!info->wanted || !info->live || !info->server->view.members_known)
			continue;
		seen = agent_view_member_by_name(&info->server->view, member->name);
		if (seen && seen->status == MEMBER_FAILED)
			return info->server;
	}
	return NULL;
}

static bool refuse_not_storing(struct planner *planner, const struct server_info *info)
{
	plan_refuse(planner, RULE_STORES, true, info, "%s is a voter but %s", info->server->name,
	            condition_is_sealed(planner->state, info->server)
	                ? "cannot store any data until it restarts"
	                : "is missing committed entries, and no growth of its Raft log was observed during the check");
	return plan_hint_health(planner, "all remaining servers must first be able to store new Raft entries");
}

/* Refuses instead of waiting for a server that cannot become ready until an unfinished change is complete. */
static bool cannot_become_ready(struct planner *planner, const struct server_info *info)
{
	const struct unfinished_change *change =
	    unfinished_obstacle(&planner->state->unfinished, &(struct change_request){ .kind = REQUESTED_SERVERS });
	_cleanup_free_ char *description = NULL, *arguments = NULL;

	if (!change)
		return false;
	description = unfinished_describe(change);
	arguments = unfinished_resume_arguments(change);
	plan_refuse(planner, RULE_ONE_CHANGE, true, info, "%s is not ready: %s", info->server->name, description);
	return plan_hint(planner, "finish that change first: kubectl consul %s {set}", arguments);
}

/*
 * Checks a live voter, or a server that is intentionally a non-voter. Returns true, and records a wait or a refusal,
 * unless all servers see that server as stable.
 */
static bool is_unstable(struct planner *planner, const struct server_info *info)
{
	const char *role = info->reserve ? info->reserve : "a Raft voter";
	const struct server_status *status = &planner->assessment.servers[info - planner->diagnosis.infos];
	const char *name = info->server->name;
	const struct server *doubter;
	const struct member *own;

	if (!info->member || info->member->status != MEMBER_ALIVE)
		return plan_wait(planner, info, "%s is %s, but gossip reports it as %s", name, role,
		                 member_status_name(status->member));
	/* A server that is leaving knows its status before the other servers do. */
	own = agent_view_member_by_name(&info->server->view, info->member->name);
	if (own && own->status != MEMBER_ALIVE)
		return plan_wait(planner, info, "%s is %s, but reports its own gossip status as %s", name, role,
		                 member_status_name(own->status));
	doubter = find_doubter(planner, info->member);
	if (doubter)
		return plan_wait(planner, info, "%s: %s, but %s sees it as failed", name, role, doubter->name);
	if (has_former_address(planner, info))
		return plan_wait(planner, info, "%s: Raft still has its previous address, %s", name,
		                 info->peer->address);
	if (!info->server->view.self.leader_address)
		return plan_wait(planner, info, "%s is %s, but reports that there is no leader", name, role);
	/* A server that is far behind might be loading a snapshot, so wait for it. */
	if (status->lag_known && status->lag > LAG_MAX_ENTRIES && !condition_is_sealed(planner->state, info->server))
		return plan_wait(planner, info, "%s: %s, %" PRIu64 " log entries behind", name, role, status->lag);
	if (!info->reserve && condition_stores_nothing(planner->state, info->server))
		return refuse_not_storing(planner, info);
	/*
	 * A server at its connection limit also rejects the readiness probe. Do not wait for such a server, because
	 * only a restart with a higher limit fixes this.
	 */
	if (!info->server->pod.ready && !info->server->view.at_connection_limit)
		return cannot_become_ready(planner, info) || plan_wait_for(planner, info);
	return false;
}

/*
 * If another server lists this server as "left", plans a new join, so that all servers see it as alive. Returns true if
 * it planned the join or a wait.
 */
static bool joins_again(struct planner *planner, const struct server_info *info)
{
	const struct server *believer = server_seen_left_by(&planner->diagnosis, info);
	const struct server *to = planner->assessment.leader;
	struct step *step;

	if (to == info->server)
		to = believer;
	if (!believer || planner->goal->cannot_join || !to || !to->pod.ip)
		return false;
	if (!server_has_settled(&planner->diagnosis, info))
		return plan_wait(planner, info, "%s: %s lists it as left", info->server->name, believer->name);
	step = plan_step(planner, STEP_JOIN, info->server->name,
	                 "rejoin %s to the cluster: %s lists it with the status \"left\"", info->server->name,
	                 believer->name);
	step->through = xstrdup(info->server->name);
	step->object = node_addresses_join_server(info->server, to);
	return true;
}

bool plan_is_server_unsettled(struct planner *planner, const struct server_info *info)
{
	bool voter = info->peer && info->peer->voter;

	if (voter && (!info->live || info->server->pod.deleting))
		return refuse_dead(planner, info);
	if (joins_again(planner, info))
		return true;
	if (!voter && info->answered && info->live && is_half_known(planner, info))
		return true;
	if (!voter && !(info->reserve && info->live))
		return plan_wait_for(planner, info);
	return is_half_known(planner, info) || is_unstable(planner, info);
}

/*
 * Returns true if scaling down will remove this server too, and the server has no vote to contribute. Servers that were
 * added together can fail together, and waiting for one of them would block the way back.
 */
static bool is_surplus(const struct planner *planner, const struct server_info *info)
{
	const struct cluster_state *state = planner->state;
	const struct server *server = info->server;

	if (planner->goal->kind != GOAL_SCALE || !str_equal(state->set.pod_management, "Parallel"))
		return false;
	if (server->other || server->ordinal < 0 || server->pod.deleting)
		return false;
	if (cluster_state_would_want(state, server->ordinal, planner->goal->replicas))
		return false;
	return !info->running || !info->peer || !info->peer->voter;
}

static bool must_be_settled(const struct planner *planner, const struct server_info *info,
                            const struct server_info *except)
{
	return info != except && info->wanted && !is_surplus(planner, info);
}

bool plan_is_unsettled(struct planner *planner, const struct server_info *except)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;

	FOR_EACH_SERVER (info, diagnosis)
		if (must_be_settled(planner, info, except) && info->peer && info->peer->voter &&
		    plan_is_server_unsettled(planner, info))
			return true;
	FOR_EACH_SERVER (info, diagnosis)
		if (must_be_settled(planner, info, except) && plan_is_server_unsettled(planner, info))
			return true;
	return is_rolling(planner);
}
