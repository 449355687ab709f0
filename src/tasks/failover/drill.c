/*
 * This file decides which server may be crashed, and detects the events of a drill in an observed state. The loops are
 * in drill_run.c.
 */
#include "tasks/failover/drill.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "consul/health/diagnosis.h"
#include "consul/plan/data_guard.h"
#include "consul/plan/planner.h"
#include "util/format.h"
#include "util/mem.h"

static const char *const mark_names[DRILL_MARKS] = {
	[DRILL_DOWN] = "down",
	[DRILL_LEADER_LOST] = "leader-lost",
	[DRILL_NEW_LEADER] = "new-leader",
	[DRILL_RESTARTED] = "restarted",
	[DRILL_ALIVE] = "alive",
	[DRILL_VOTER] = "voter",
	[DRILL_VERDICT] = "verdict",
};

const char *drill_mark_name(enum drill_mark_kind kind)
{
	return mark_names[kind];
}

void drill_release(struct drill *drill)
{
	free(drill->victim);
	free(drill->pod_uid);
	for (size_t i = 0; i < DRILL_MARKS; i++)
		free(drill->marks[i].who);
	*drill = (struct drill)DRILL_INIT;
}

/* ------------------------------------------------------------- whether all servers agree on a server's status */

/* Returns the address that the server advertises, which may differ from the address of its pod. */
static const char *address_of(const struct server_status *status)
{
	const struct agent_view *view = &status->server->view;
	const char *name = view->self.name ? view->self.name : status->member_entry ? status->member_entry->name : NULL;
	const struct member *own = name ? agent_view_member_by_name(view, name) : NULL;

	return own ? own->address : server_address(status->server);
}

static bool is_alive_for_all(const struct cluster_state *state, const struct server_status *status)
{
	const char *address = address_of(status);

	for (size_t i = 0; address && i < state->server_count; i++) {
		const struct agent_view *view = &state->servers[i].view;
		const struct member *member = agent_view_server_by_address(view, address);

		if (!view->members_known || !member || member->status != MEMBER_ALIVE)
			return false;
	}
	return address != NULL;
}

static bool is_voter_for_all(const struct cluster_state *state, const struct server_status *status)
{
	const char *address = address_of(status);

	for (size_t i = 0; address && i < state->server_count; i++) {
		const struct agent_view *view = &state->servers[i].view;
		const struct peer *peer = agent_view_peer_by_ip(view, address);

		if (!view->peers_known || !peer || !peer->voter)
			return false;
	}
	return address != NULL;
}

/* ------------------------------------------------------------------------------- choosing the server to crash */

static bool refuse_target(struct planner *planner, const char *pod)
{
	const struct assessment *assessment = &planner->assessment;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	FOR_EACH_SERVER (info, &planner->diagnosis)
		strv_add(&names, info->server->name);
	list = list_names(&names);
	if (pod)
		plan_refuse(planner, RULE_NONE, false, NULL, "no server is named %s", pod);
	else
		plan_refuse(planner, RULE_NONE, false, NULL, "the leader, %s, is not a pod of this StatefulSet",
		            assessment->leader_name ? assessment->leader_name : "?");
	planner->decision->hint = xasprintf("choose one with --pod: %s", list);
	return true;
}

/* Refuses the crash if the remaining servers would not form a quorum (safety rule 1 in consul/plan/plan.h). */
static bool refuse_loss(struct planner *planner, const struct server_info *target)
{
	const struct quorum *quorum = &planner->assessment.quorum;
	const struct server *leader = planner->assessment.leader;
	bool voter = target->peer && target->peer->voter && target->live, leads;
	struct quorum after = *quorum;

	plan_arithmetic(&after, 0, voter ? -1 : 0);
	if (after.live_voters >= after.quorum)
		return false;
	leads = leader && leader == target->server;
	if (quorum->voters == 1)
		plan_refuse(planner, RULE_QUORUM, false, target, "%s is the only voter", target->server->name);
	else
		plan_refuse(planner, RULE_QUORUM, quorum->live_voters < quorum->voters, target,
		            "%s is %s, and its crash would leave %" PRId64 " of %" PRId64
		            " voters, fewer than the quorum of %" PRId64,
		            target->server->name, leads ? "the leader" : "a voter", after.live_voters, after.voters,
		            after.quorum);
	if (quorum->live_voters < quorum->voters)
		plan_hint_health(planner, "all servers must be healthy first");
	else
		plan_hint(planner,
		          "a cluster needs 3 or more servers to tolerate a failure: kubectl consul scale %d {set}",
		          quorum->voters < 3 ? 3 : 5);
	return true;
}

/* Refuses the crash if it could erase the last copy of the data (safety rule 7 in consul/plan/plan.h). */
static bool refuse_to_erase(struct planner *planner, const struct server_info *target)
{
	_cleanup_err_ struct err err = ERR_INIT;

	if (data_guard_crash(planner->state, target->server, &err) == 0)
		return false;
	plan_refuse(planner, RULE_DATA, false, target, "%s", err.message);
	planner->decision->hint = TAKE(err.hint);
	return true;
}

/*
 * Refuses the crash unless every server is alive in every member list. Otherwise the drill could not detect the return
 * of the crashed server.
 */
static bool refuse_disagreement(struct planner *planner)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct server_status *status = &planner->assessment.servers[info - diagnosis->infos];

		if (is_alive_for_all(planner->state, status))
			continue;
		plan_refuse(planner, RULE_AGREEMENT, true, info, "not all servers list %s as alive",
		            info->server->name);
		return plan_hint_health(planner, "all servers must list each other as alive first");
	}
	return false;
}

static bool forbids(struct planner *planner, const char *pod, const char **ret_pod)
{
	const struct server *leader;
	const struct server_info *target;

	if (plan_check_foreign_data(planner) || plan_check_agreement(planner))
		return true;
	leader = planner->assessment.leader;
	target = plan_server(&planner->diagnosis, pod ? pod : leader ? leader->name : NULL);
	if (!target)
		return refuse_target(planner, pod);
	if (refuse_to_erase(planner, target) || refuse_loss(planner, target) || plan_check_in_progress(planner) ||
	    plan_check_writes(planner, target) || plan_is_unsettled(planner, NULL) || refuse_disagreement(planner))
		return true;
	if (plan_refuses_damage(planner))
		return true;
	*ret_pod = target->server->name;
	return false;
}

/*
 * Turns the planner's decision to wait into a temporary refusal. The drill must not crash a server while another change
 * is in progress.
 */
static void refuse_to_wait(struct planner *planner)
{
	planner->decision->kind = DECISION_REFUSE;
	planner->decision->rule = RULE_ONE_CHANGE;
	planner->decision->is_transient = true;
	plan_hint_health(planner, "all servers must be healthy first");
}

void drill_check(const struct cluster_state *state, const char *pod, const char **ret_pod,
                 struct decision *ret_decision)
{
	/*
	 * The drill uses the planner only for its safety checks, but the planner requires a goal. This goal makes it
	 * wait for terminating pods without selecting any server for an action.
	 */
	static const struct goal goal = { .kind = GOAL_REAP, .cannot_join = true };
	struct planner planner = { .state = state, .goal = &goal, .decision = ret_decision };

	*ret_pod = NULL;
	*ret_decision = (struct decision)DECISION_INIT;
	diagnosis_begin(&planner.diagnosis, state, &planner.assessment);
	if (!forbids(&planner, pod, ret_pod))
		ret_decision->kind = DECISION_DONE;
	else if (ret_decision->kind == DECISION_WAIT)
		refuse_to_wait(&planner);
	assert(ret_decision->kind == DECISION_DONE || ret_decision->kind == DECISION_REFUSE);
	diagnosis_release(&planner.diagnosis);
	assessment_release(&planner.assessment);
}

void drill_begin(const struct cluster_state *state, const char *pod, struct drill *ret_drill)
{
	const struct server *target = cluster_state_server_by_name(state, pod);
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	assert(target);
	assess(state, &assessment);
	*ret_drill = (struct drill){
		.victim = xstrdup(pod),
		.pod_uid = xstrdup_null(target->pod.uid),
		.led = target == assessment.leader,
		.restarts = target->container ? target->container->restarts : 0,
		.before = assessment.verdict,
	};
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self.term > ret_drill->term)
			ret_drill->term = state->servers[i].view.self.term;
	for (size_t i = 0; i < DRILL_MARKS; i++)
		ret_drill->marks[i].expected = ret_drill->led || (i != DRILL_LEADER_LOST && i != DRILL_NEW_LEADER);
}

/* --------------------------------------------------------------------------------------- what a state shows */

/* This struct holds the events that one observation shows, including events that were already recorded. */
struct drill_facts {
	struct drill *drill;
	const struct cluster_state *state;
	const struct server *target; /* The crashed server, or NULL if it no longer exists. */
	const struct server_status *status;
	struct assessment assessment;
	bool shows[DRILL_MARKS];
	bool unseen[DRILL_MARKS]; /* The event is inferred from its effects, so it might have happened earlier. */
};

static bool has_happened(const struct drill_facts *facts, enum drill_mark_kind kind)
{
	return facts->drill->marks[kind].happened || facts->shows[kind];
}

/* Returns true if Kubernetes reports that the container has restarted or the pod was replaced since the crash. */
static bool is_another(const struct drill_facts *facts)
{
	const struct server *target = facts->target;
	const struct drill *drill = facts->drill;

	if (!target || !target->has_pod)
		return false;
	if (!str_equal(target->pod.uid, drill->pod_uid))
		return true;
	return target->container && target->container->restarts > drill->restarts;
}

static bool is_running(const struct server *server)
{
	return server && server->has_pod &&
	       (server->container ? server->container->running : str_equal(server->pod.phase, "Running"));
}

/*
 * Detects that the crashed server is down or has restarted. The server's own responses show these events earlier than
 * the pod status does.
 */
static void see_target(struct drill_facts *facts)
{
	bool stopped = !is_running(facts->target), another = is_another(facts);
	bool silent = !facts->target || !agent_view_answered(&facts->target->view);
	bool down = stopped || (silent && !facts->drill->in_doubt);

	facts->shows[DRILL_DOWN] = down || another;
	facts->unseen[DRILL_DOWN] = !down;
	facts->shows[DRILL_RESTARTED] =
	    another ? is_running(facts->target) : facts->drill->marks[DRILL_DOWN].happened && !down;
}

/*
 * Returns true if the reported leader really is the leader now. This check is needed because the other servers still
 * report the old leader's address just after it has crashed. A leader that is not a pod of this cluster cannot be
 * queried, so it only has to be in the member list.
 */
static bool leads_now(const struct drill_facts *facts)
{
	const struct assessment *assessment = &facts->assessment;
	const struct server *leader = assessment->leader;

	if (!assessment->leader_name)
		return false;
	if (!leader)
		return !cluster_state_set_of_name(facts->state, assessment->leader_name) && assessment->members_of &&
		       agent_view_member_by_name(&assessment->members_of->view, assessment->leader_name);
	return !leader->view.self_known || leader->view.self.role == RAFT_LEADER;
}

/*
 * Detects the loss of the old leader and the election of a new leader. If a server reports a leader but its Raft term
 * has not increased since the crash, it is still following the old leader. The new leader is recorded only when all
 * servers except the crashed one respond and report the same leader.
 */
static void see_leader(struct drill_facts *facts)
{
	const struct cluster_state *state = facts->state;
	const char *named = NULL;
	bool lost = true, agree = true;
	size_t told = 0;

	for (size_t i = 0; i < state->server_count; i++) {
		const struct self *self = &state->servers[i].view.self;
		bool follows = self->leader_address && self->term > facts->drill->term;

		if (&state->servers[i] == facts->target)
			continue;
		told += state->servers[i].view.self_known;
		lost &= !self->leader_address || follows;
		agree &= follows && (!named || str_equal(named, self->leader_address));
		named = self->leader_address;
	}
	facts->shows[DRILL_NEW_LEADER] = told > 0 && agree && leads_now(facts);
	facts->shows[DRILL_LEADER_LOST] = told > 0 && lost;
	facts->unseen[DRILL_LEADER_LOST] = facts->shows[DRILL_NEW_LEADER];
}

static bool all_answer(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (!agent_view_answered(&state->servers[i].view))
			return false;
	return true;
}

static bool keeps_up(const struct server_status *status)
{
	return status->server->view.self.leader_address && status->lag_known && status->lag <= LAG_MAX_ENTRIES;
}

static void see_return(struct drill_facts *facts)
{
	const struct drill *drill = facts->drill;
	const struct assessment *assessment = &facts->assessment;
	bool led_by_another = !drill->led || has_happened(facts, DRILL_NEW_LEADER);

	facts->shows[DRILL_ALIVE] = has_happened(facts, DRILL_RESTARTED) && all_answer(facts->state) &&
	                            is_alive_for_all(facts->state, facts->status);
	facts->shows[DRILL_VOTER] = facts->shows[DRILL_ALIVE] && led_by_another && assessment->leader_name &&
	                            is_voter_for_all(facts->state, facts->status) && keeps_up(facts->status);
	facts->shows[DRILL_VERDICT] = facts->shows[DRILL_VOTER] && assessment->verdict <= drill->before &&
	                              facts->target->pod.ready && (is_another(facts) || !facts->target->container);
}

static const char *who_is(const struct drill_facts *facts, enum drill_mark_kind kind)
{
	if (kind == DRILL_NEW_LEADER)
		return facts->assessment.leader_name;
	return kind == DRILL_VERDICT ? verdict_name(facts->assessment.verdict) : NULL;
}

unsigned drill_take(struct drill *drill, const struct cluster_state *state, int64_t since_ms)
{
	struct drill_facts facts = { .drill = drill, .state = state, .assessment = ASSESSMENT_INIT };
	bool was_in_doubt = drill->in_doubt;
	unsigned marks = 0;

	assess(state, &facts.assessment);
	facts.target = cluster_state_server_by_name(state, drill->victim);
	if (facts.target)
		facts.status = &facts.assessment.servers[facts.target - state->servers];
	see_target(&facts);
	see_leader(&facts);
	if (facts.target)
		see_return(&facts);
	drill->in_doubt &= !facts.shows[DRILL_DOWN];
	for (size_t i = 0; i < DRILL_MARKS; i++) {
		struct drill_mark *mark = &drill->marks[i];

		if (!mark->expected || mark->happened || !facts.shows[i] || drill->in_doubt)
			continue;
		*mark = (struct drill_mark){
			.expected = true, .happened = true, .unseen = facts.unseen[i] || was_in_doubt, .at_ms = since_ms
		};
		mark->who = xstrdup_null(who_is(&facts, (enum drill_mark_kind)i));
		marks |= 1U << i;
	}
	drill->observations++;
	if (since_ms - drill->since_ms > drill->longest_interval_ms)
		drill->longest_interval_ms = since_ms - drill->since_ms;
	drill->since_ms = since_ms;
	assessment_release(&facts.assessment);
	return marks;
}

bool drill_is_over(const struct drill *drill)
{
	for (size_t i = 0; i < DRILL_MARKS; i++)
		if (drill->marks[i].expected && !drill->marks[i].happened)
			return false;
	return true;
}

/* ------------------------------------------------------------------------------------------------- words */

char *drill_mark_text(const struct drill *drill, enum drill_mark_kind kind)
{
	const struct drill_mark *mark = &drill->marks[kind];
	const char *victim = drill->victim, *unseen = mark->unseen ? " (possibly earlier)" : "";

	switch (kind) {
	case DRILL_DOWN:
		return xasprintf("%s is down%s", victim, unseen);
	case DRILL_LEADER_LOST:
		return xasprintf("no server follows %s anymore%s", victim, unseen);
	case DRILL_NEW_LEADER:
		return mark->who ? xasprintf("%s is the new leader", mark->who) : xstrdup("there is a new leader");
	case DRILL_RESTARTED:
		return xasprintf("%s is running again", victim);
	case DRILL_ALIVE:
		return xasprintf("all servers see %s as alive", victim);
	case DRILL_VOTER:
		return xasprintf("all servers list %s as a voter", victim);
	case DRILL_VERDICT:
		break;
	}
	return xasprintf("%s is ready, verdict %s", victim, mark->who ? mark->who : verdict_name(drill->before));
}

void drill_list_missing(const struct drill *drill, struct strv *list)
{
	for (size_t i = 0; i < DRILL_MARKS; i++)
		if (drill->marks[i].expected && !drill->marks[i].happened)
			strv_take(list, drill_mark_text(drill, (enum drill_mark_kind)i));
}
