/* Whether the servers agree, and whether another change is in progress: see include/consul/plan/planner.h. */
#include <inttypes.h>

#include "consul/agent/permission_error.h"
#include "consul/health/acl_denial.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "consul/observe/not_ready_reason.h"
#include "consul/plan/planner.h"
#include "util/format.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------- agreement */

static const struct peer *peer_at(const struct view *view, const char *address)
{
	for (size_t i = 0; i < view->peer_count; i++)
		if (str_equal(view->peers[i].address, address))
			return &view->peers[i];
	return NULL;
}

/* With raft protocol 2 the address stands for it. */
static bool has_id(const struct peer *peer)
{
	return !str_is_empty(peer->id) && !str_equal(peer->id, peer->address);
}

/* The same peers with the same votes. A server that lost its data may have its old address, and a new id. */
static bool same_peers(const struct view *a, const struct view *b)
{
	if (a->peers == b->peers)
		return true;
	if (a->peer_count != b->peer_count)
		return false;
	for (size_t i = 0; i < a->peer_count; i++) {
		const struct peer *other = peer_at(b, a->peers[i].address);

		if (!other || other->voter != a->peers[i].voter ||
		    (has_id(other) && has_id(&a->peers[i]) && !str_equal_nocase(other->id, a->peers[i].id)))
			return false;
	}
	return true;
}

/* A voter with another peer set than the leader's. The plan waits for joining servers elsewhere. */
static const struct place *find_dissenter(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis) {
		const struct view *view = &place->server->view;

		if (place->live && place->peer && place->peer->voter && view->peers_known &&
		    !same_peers(view, &diagnosis->peers_of->view))
			return place;
	}
	return NULL;
}

/* The server started a separate cluster, or was part of another one: its data is not this cluster's. */
static bool refuse_stranger(struct planning *planning, const struct place *stranger)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	const struct kube_statefulset *set = &planning->snapshot->set;
	int64_t below = stranger->server->ordinal - set->ordinal_start;

	plan_refuse(planning, RULE_AGREEMENT, false, stranger,
	            "%s belongs to another cluster: it has no raft peer in common with %s", stranger->server->name,
	            diagnosis->peers_of->name);
	if (stranger->server->ordinal >= 0 && below == set->replicas - 1)
		plan_hint(planning,
		          "if you do not need its data, delete its claim after this command: kubectl scale statefulset "
		          "%s {namespace} --replicas=%" PRId64,
		          diagnosis->set_word, below);
	else
		plan_hint_health(planning, "find out why");
	return true;
}

/* Running servers that did not answer: how many, why the first did not, and whether that may pass. */
struct silence {
	int64_t count;
	const struct err *err;
	bool may_pass;
};

static struct silence find_silence(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	struct silence silence = { 0 };

	FOR_EACH_PLACE (place, diagnosis) {
		const struct err *err = view_first_err(&place->server->view);

		if (place->answered || !place->running)
			continue;
		silence.count++;
		if (!silence.err)
			silence.err = err;
		silence.may_pass |= !err || err->kind != ERR_FORBIDDEN;
	}
	silence.may_pass |= silence.count == 0;
	return silence;
}

static bool refuse_silence(struct planning *planning, const struct silence *silence, const char *what)
{
	_cleanup_free_ char *why = silence->err && silence->err->message ? refusal_words(silence->err) : NULL;

	plan_refuse(planning, RULE_UNKNOWN, silence->may_pass, NULL, "%s%s%s", what, why ? ": " : "", why ? why : "");
	plan_hint_health(planning, "the servers must answer first");
	return true;
}

/* Fewer voters than the quorum are known to be alive. */
static bool refuse_lost_quorum(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	const struct quorum *quorum = &planning->assessment.quorum;
	struct silence silence = find_silence(planning);
	_cleanup_free_ char *text =
	    xasprintf("%" PRId64 " of %" PRId64 " voters are known to be alive, quorum %" PRId64, quorum->live_voters,
	              quorum->voters, quorum->quorum);
	int64_t others = 0;

	for (size_t i = 0; i < diagnosis->peers_of->view.peer_count; i++)
		others += diagnosis->peers_of->view.peers[i].voter && !diagnosis->peer_taken[i];
	if (others > 0)
		replace_string(
		    &text, xasprintf("%s; %" PRId64 " voter%s no pod of %s and count%s as dead", text, others,
		                     others == 1 ? " has" : "s have",
		                     planning->snapshot->other_count > 0 ? "these StatefulSets" : "this StatefulSet",
		                     others == 1 ? "s" : ""));
	if (silence.count > 0) {
		replace_string(&text, xasprintf("%s; %" PRId64 " running server%s did not answer", text, silence.count,
		                                silence.count == 1 ? "" : "s"));
		return refuse_silence(planning, &silence, text);
	}
	plan_refuse(planning, RULE_QUORUM, true, NULL, "%s", text);
	plan_hint_health(planning, "a quorum of the voters must be alive first");
	return true;
}

/* Followers name a dead leader until their timers end. A live one reaches them several times a second. */
static bool has_leader_gone_silent(const struct diagnosis *diagnosis)
{
	enum { SILENT_MS = 1000 };
	bool is_missed = false;

	FOR_EACH_PLACE (place, diagnosis) {
		const struct view *view = &place->server->view;

		if (!view->self_known || !view->self.leader_address)
			continue;
		if (view->self.role == RAFT_LEADER || view->self.last_contact_ms < SILENT_MS)
			return false;
		is_missed = true;
	}
	return is_missed;
}

static bool has_no_leader(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	const struct quorum *quorum = &planning->assessment.quorum;
	const struct place *stranger = diagnosis_find_stranger(diagnosis);

	if (stranger)
		return refuse_stranger(planning, stranger);
	if (quorum->known && quorum->live_voters < quorum->quorum)
		return refuse_lost_quorum(planning);
	if (!diagnosis->leaders_disagree && diagnosis->leader_address && !has_leader_gone_silent(diagnosis))
		return false;
	plan_refuse(planning, RULE_AGREEMENT, true, NULL,
	            diagnosis->leaders_disagree ? "the servers do not name the same leader"
	                                        : "there is no leader that all servers agree on");
	plan_hint_health(planning, "the servers must agree first");
	return true;
}

/* Servers learn tokens from a leader, and deploy sets up that of its Secret: only a missing or weak token stays. */
static bool lacks_token(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	_cleanup_free_ char *cause = NULL;
	bool is_refused = false;

	FOR_EACH_PLACE (place, diagnosis) {
		if (place->server->view.self_known)
			return false;
		is_refused |= refusal_is_acl(&place->server->view.self_err);
	}
	if (!is_refused)
		return false;
	cause = refusal_cause(diagnosis);
	plan_refuse(planning, RULE_NONE,
	            planning->snapshot->token.source == TOKEN_FOUND || refusal_is_unknown_token(diagnosis), NULL,
	            "Consul's ACLs hide the state of the servers: %s", cause);
	plan_hint(planning, "details: kubectl consul health {set}");
	return true;
}

static bool knows_too_little(struct planning *planning)
{
	struct silence silence = find_silence(planning);

	if (lacks_token(planning))
		return true;
	if (planning->diagnosis.answered == 0)
		return refuse_silence(planning, &silence, "no server answers");
	if (has_no_leader(planning))
		return true;
	if (!planning->assessment.quorum.known)
		return refuse_silence(planning, &silence, "no server reports the voters");
	return !planning->diagnosis.members_of && refuse_silence(planning, &silence, "no server reports its members");
}

bool plan_distrusts(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	const struct place *dissenter;

	if (planning->snapshot->set.replicas == 0 && planning->snapshot->server_count == 0) {
		plan_refuse(planning, RULE_AGREEMENT, false, NULL, "the StatefulSet is scaled to 0: no server runs");
		plan_hint(planning,
		          "start all servers again: kubectl scale statefulset %s {namespace} --replicas=N, with the N "
		          "it had before",
		          diagnosis->set_word);
		return true;
	}
	if (knows_too_little(planning))
		return true;
	dissenter = find_dissenter(planning);
	if (!dissenter)
		return false;
	plan_refuse(planning, RULE_AGREEMENT, true, dissenter, "%s and %s do not have the same raft peers",
	            dissenter->server->name, diagnosis->peers_of->name);
	plan_hint_health(planning, "the servers must agree first");
	return true;
}

/* -------------------------------------------------------------------------------------- movement */

/* Kubernetes has not noticed the last change of one of the cluster's StatefulSets yet. */
static bool is_change_pending(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->other_count; i++)
		if (snapshot->others[i].observed_generation < snapshot->others[i].generation)
			return true;
	return snapshot->set.observed_generation < snapshot->set.generation;
}

/* Kubernetes may be unable to make the change (a quota, an admission controller): the missing pod tells why. */
static bool has_not_begun(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	if (!is_change_pending(planning->snapshot))
		return false;
	FOR_EACH_PLACE (place, diagnosis)
		if (place->wanted && !place->server->has_pod && !(place->peer && place->peer->voter))
			return plan_wait_for(planning, place);
	return plan_wait(planning, NULL, "waiting for Kubernetes to notice the last change");
}

/* With OrderedReady Kubernetes stops a pod only while all below it are ready. */
static bool wait_to_be_stopped(struct planning *planning, const struct place *place)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (below, diagnosis)
		if (below->server->other == place->server->other && below->wanted && !below->server->pod.ready &&
		    !str_equal(snapshot_set_of(planning->snapshot, place->server)->pod_management, "Parallel"))
			return plan_wait(planning, below, "%s: Kubernetes will stop it when %s is ready (OrderedReady)",
			                 place->server->name, below->server->name);
	return plan_wait(planning, place, "%s: waiting for Kubernetes to stop it", place->server->name);
}

/*
 * Rollout: with OrderedReady Kubernetes stops no pod while a lower one is not ready. One of these has an old template
 * and is no live voter: it may never become ready, so the plan replaces it first.
 */
static bool is_held_up_by_old(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	if (planning->goal->kind != GOAL_ROLLOUT || str_equal(planning->snapshot->set.pod_management, "Parallel"))
		return false;
	FOR_EACH_PLACE (below, diagnosis)
		if (below->wanted && !below->server->other && !below->server->pod.ready &&
		    goal_replaces(planning->goal, planning->snapshot, below->server) &&
		    !(below->live && below->peer && below->peer->voter))
			return true;
	return false;
}

bool plan_is_moving(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (!place->wanted && place->server->pod.deleting && plan_saves_quorum(planning, place))
			return true;
	FOR_EACH_PLACE (place, diagnosis) {
		if (place->wanted || !place->server->has_pod)
			continue;
		if (place->server->pod.deleting)
			return plan_wait_for(planning, place);
		if (!is_held_up_by_old(planning))
			return wait_to_be_stopped(planning, place);
	}
	return has_not_begun(planning);
}

/* ----------------------------------------------------------------------------------------- servers */

/* An interrupted deploy: the pods that it has not replaced yet would come back with another template. */
static bool refuse_unfinished(struct planning *planning, const struct place *place)
{
	plan_refuse(planning, RULE_ONE_CHANGE, false, place, "a deploy was interrupted: it has not replaced %s yet",
	            place->server->name);
	plan_hint(planning, "continue it first: kubectl consul deploy {set}");
	return true;
}

/* Kubernetes replaces the pods with an old template: that is another change. */
static bool is_rolling(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis) {
		const struct kube_statefulset *set = snapshot_set_of(planning->snapshot, place->server);
		_cleanup_free_ char *set_word = NULL;

		if (planning->goal->kind == GOAL_ROLLOUT && !place->server->other)
			continue;
		if (place->wanted && snapshot_has_old_pod(planning->snapshot, place->server) &&
		    str_equal(set->update_strategy, "OnDelete") && str_equal(set->managed_by, MANIFEST_MANAGED_BY))
			return refuse_unfinished(planning, place);
		if (!place->wanted || !place->server->has_pod || kube_statefulset_is_newest(set, &place->server->pod))
			continue;
		plan_refuse(planning, RULE_ONE_CHANGE, false, place,
		            "a rolling update is in progress: Kubernetes has not replaced %s yet", place->server->name);
		set_word = shell_word(set->name);
		plan_hint(planning, "wait for its end: kubectl rollout status statefulset/%s {namespace}", set_word);
		return true;
	}
	return false;
}

/* A voter is dead: the next failure could cost the quorum. */
static bool refuse_dead(struct planning *planning, const struct place *place)
{
	struct waiting waiting = WAITING_INIT;
	const struct err *err = view_first_err(&place->server->view);

	if (place->running && !place->answered) {
		plan_refuse(planning, RULE_UNKNOWN, true, place, "%s is a voter but does not answer%s%s",
		            place->server->name, err ? ": " : "", err ? err->message : "");
	} else if (place->running && !place->server->pod.deleting) {
		plan_refuse(planning, RULE_QUORUM, true, place, "%s is a voter but hears no leader",
		            place->server->name);
	} else {
		waiting_explain(place->server, true, true, &waiting);
		plan_refuse(planning, RULE_QUORUM, true, place, "%s is a voter but is not alive: %s",
		            place->server->name, waiting.reason);
		waiting_release(&waiting);
	}
	plan_hint_health(planning, "all remaining servers must be healthy first");
	return true;
}

/* The server answers, but not all questions. */
static bool is_half_known(struct planning *planning, const struct place *place)
{
	const struct view *view = &place->server->view;
	const struct err *err = view_first_err(view);

	if (view->members_known && view->peers_known && view->self_known)
		return false;
	plan_refuse(planning, RULE_UNKNOWN, true, place, "%s answers only in part%s%s", place->server->name,
	            err ? ": " : "", err ? err->message : "");
	return true;
}

/*
 * After its pod was recreated, a server hears the leader under its new address while raft still has the old one: the
 * leader is about to remove the peer and to add it again without a vote. (A leader does not correct its own address
 * while there are fewer than three peers, and cannot while it is the only voter.) The address that counts is the one
 * that the server itself advertises.
 */
static bool has_former_address(const struct planning *planning, const struct place *place)
{
	const struct member *own = view_member_by_name(&place->server->view, place->member->name);

	if (!place->peer)
		return false;
	if (place->server == planning->assessment.leader &&
	    (planning->diagnosis.peers_of->view.peer_count < 3 || planning->assessment.quorum.voters < 2))
		return false;
	return !own || !value_address_is(place->peer->address, own->address) ||
	       !value_address_is(place->peer->address, place->member->address);
}

/* A live server that still lists the member as failed: the leader may have noticed earlier that it is back. */
static const struct server *find_doubter(const struct planning *planning, const struct member *member)
{
	FOR_EACH_PLACE (place, &planning->diagnosis) {
		const struct member *seen = place->wanted && place->live && place->server->view.members_known
		                                ? view_member_by_name(&place->server->view, member->name)
		                                : NULL;

		if (seen && seen->status == MEMBER_FAILED)
			return place->server;
	}
	return NULL;
}

/* A live voter, or a server that has no vote on purpose: whether all servers see it as stable. */
static bool is_unstable(struct planning *planning, const struct place *place)
{
	const char *role = place->reserve ? place->reserve : "a raft voter";
	const struct server_status *status = &planning->assessment.servers[place - planning->diagnosis.places];
	const char *name = place->server->name;
	const struct server *doubter;
	const struct member *own;

	if (!place->member || place->member->status != MEMBER_ALIVE)
		return plan_wait(planning, place, "%s: %s, but gossip reports it as %s", name, role,
		                 member_status_name(status->member));
	/* A server that leaves knows it first. */
	own = view_member_by_name(&place->server->view, place->member->name);
	if (own && own->status != MEMBER_ALIVE)
		return plan_wait(planning, place, "%s: %s, but it reports itself as %s", name, role,
		                 member_status_name(own->status));
	doubter = find_doubter(planning, place->member);
	if (doubter)
		return plan_wait(planning, place, "%s: %s, but %s sees it as failed", name, role, doubter->name);
	if (has_former_address(planning, place))
		return plan_wait(planning, place, "%s: raft still has its former address, %s", name,
		                 place->peer->address);
	if (!place->server->view.self.leader_address)
		return plan_wait(planning, place, "%s: %s, but it knows no leader", name, role);
	if (status->lag_known && status->lag > LAG_MAX_ENTRIES)
		return plan_wait(planning, place, "%s: %s, %" PRIu64 " log entries behind", name, role, status->lag);
	/* The probe is refused as well, and only a restart with a higher limit ends that. */
	if (!place->server->pod.ready && !place->server->view.is_crowded)
		return plan_wait_for(planning, place);
	return false;
}

/* A server believes that this one has left: it joins again, so that all servers know that it is there. */
static bool joins_again(struct planning *planning, const struct place *place)
{
	const struct server *believer = place_goodbye_at(&planning->diagnosis, place);
	const struct server *to = planning->assessment.leader;
	struct step *step;

	if (to == place->server)
		to = believer;
	if (!believer || planning->goal->cannot_join || !to || !to->pod.ip)
		return false;
	if (!place_has_settled(&planning->diagnosis, place))
		return plan_wait(planning, place, "%s: %s lists it as left", place->server->name, believer->name);
	step = plan_step(planning, STEP_JOIN, place->server->name, "%s joins again: %s lists it as left",
	                 place->server->name, believer->name);
	step->through = xstrdup(place->server->name);
	step->object = xstrdup(to->pod.ip);
	return true;
}

bool plan_is_server_unsettled(struct planning *planning, const struct place *place)
{
	bool voter = place->peer && place->peer->voter;

	if (voter && (!place->live || place->server->pod.deleting))
		return refuse_dead(planning, place);
	if (joins_again(planning, place))
		return true;
	if (!voter && place->answered && place->live && is_half_known(planning, place))
		return true;
	if (!voter && !(place->reserve && place->live))
		return plan_wait_for(planning, place);
	return is_half_known(planning, place) || is_unstable(planning, place);
}

bool plan_is_unsettled(struct planning *planning, const struct place *except)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place != except && place->wanted && place->peer && place->peer->voter &&
		    plan_is_server_unsettled(planning, place))
			return true;
	FOR_EACH_PLACE (place, diagnosis)
		if (place != except && place->wanted && plan_is_server_unsettled(planning, place))
			return true;
	return is_rolling(planning);
}
