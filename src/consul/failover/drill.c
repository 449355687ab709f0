/* See include/consul/failover/drill.h: which server may be crashed, and what a snapshot shows after it. The loop is in
 * drill_run.c. */
#include "consul/failover/drill.h"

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
	free(drill->victim_uid);
	for (size_t i = 0; i < DRILL_MARKS; i++)
		free(drill->marks[i].who);
	*drill = (struct drill)DRILL_INIT;
}

/* ---------------------------------------------------------------------------------- as all servers see it */

/* The address that the server advertises, which may differ from that of its pod. */
static const char *address_of(const struct server_status *status)
{
	const struct view *view = &status->server->view;
	const char *name = view->self.name ? view->self.name : status->member_entry ? status->member_entry->name : NULL;
	const struct member *own = name ? view_member_by_name(view, name) : NULL;

	return own ? own->address : status->server->pod.ip;
}

static bool is_alive_for_all(const struct snapshot *snapshot, const struct server_status *status)
{
	const char *address = address_of(status);

	for (size_t i = 0; address && i < snapshot->server_count; i++) {
		const struct view *view = &snapshot->servers[i].view;
		const struct member *member = view_member_by_address(view, address);

		if (!view->members_known || !member || !member->is_server || member->status != MEMBER_ALIVE)
			return false;
	}
	return address != NULL;
}

static bool is_voter_for_all(const struct snapshot *snapshot, const struct server_status *status)
{
	const char *address = address_of(status);

	for (size_t i = 0; address && i < snapshot->server_count; i++) {
		const struct view *view = &snapshot->servers[i].view;
		const struct peer *peer = view_peer_by_ip(view, address);

		if (!view->peers_known || !peer || !peer->voter)
			return false;
	}
	return address != NULL;
}

/* -------------------------------------------------------------------------------------- which server may be crashed */

static bool refuse_victim(struct planning *planning, const char *pod)
{
	const struct assessment *assessment = &planning->assessment;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	FOR_EACH_PLACE (place, &planning->diagnosis)
		strv_add(&names, place->server->name);
	list = list_names(&names);
	if (pod)
		plan_refuse(planning, RULE_NONE, false, NULL, "no server is named %s", pod);
	else
		plan_refuse(planning, RULE_NONE, false, NULL, "the leader, %s, is not a pod of this StatefulSet",
		            assessment->leader_name ? assessment->leader_name : "?");
	planning->plan->hint = xasprintf("choose one with --pod: %s", list);
	return true;
}

/* Rule 1: the others must be a quorum. */
static bool refuse_loss(struct planning *planning, const struct place *victim)
{
	const struct quorum *quorum = &planning->assessment.quorum;
	const struct server *leader = planning->assessment.leader;
	bool voter = victim->peer && victim->peer->voter && victim->live, leads;
	struct quorum after = *quorum;

	plan_arithmetic(&after, 0, voter ? -1 : 0);
	if (after.live_voters >= after.quorum)
		return false;
	leads = leader && leader == victim->server;
	if (quorum->voters == 1)
		plan_refuse(planning, RULE_QUORUM, false, victim, "%s is the only voter", victim->server->name);
	else
		plan_refuse(planning, RULE_QUORUM, quorum->live_voters < quorum->voters, victim,
		            "%s is %s, and its crash would leave %" PRId64 " of %" PRId64
		            " voters, fewer than the quorum of %" PRId64,
		            victim->server->name, leads ? "the leader" : "a voter", after.live_voters, after.voters,
		            after.quorum);
	if (quorum->live_voters < quorum->voters)
		plan_hint_health(planning, "all servers must be healthy first");
	else
		plan_hint(planning,
		          "a cluster needs 3 or more servers to tolerate a failure: kubectl consul scale %d {set}",
		          quorum->voters < 3 ? 3 : 5);
	return true;
}

/* Rule 7. */
static bool refuse_to_erase(struct planning *planning, const struct place *victim)
{
	_cleanup_err_ struct err err = ERR_INIT;

	if (data_guard_crash(planning->snapshot, victim->server, &err) == 0)
		return false;
	plan_refuse(planning, RULE_DATA, false, victim, "%s", err.message);
	planning->plan->hint = TAKE(err.hint);
	return true;
}

/* A server that others do not list as alive: its return would not show. */
static bool refuse_disagreement(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis) {
		const struct server_status *status = &planning->assessment.servers[place - diagnosis->places];

		if (is_alive_for_all(planning->snapshot, status))
			continue;
		plan_refuse(planning, RULE_AGREEMENT, true, place, "not all servers list %s as alive",
		            place->server->name);
		plan_hint_health(planning, "the servers must agree first");
		return true;
	}
	return false;
}

static bool forbids(struct planning *planning, const char *pod, const char **ret_pod)
{
	const struct server *leader;
	const struct place *victim;

	if (plan_distrusts(planning))
		return true;
	leader = planning->assessment.leader;
	victim = plan_place(&planning->diagnosis, pod ? pod : leader ? leader->name : NULL);
	if (!victim)
		return refuse_victim(planning, pod);
	if (refuse_to_erase(planning, victim) || refuse_loss(planning, victim) || plan_is_moving(planning) ||
	    plan_cannot_spare(planning, victim) || plan_is_unsettled(planning, NULL) || refuse_disagreement(planning))
		return true;
	*ret_pod = victim->server->name;
	return false;
}

/* The plan would wait for another change: that is no time for a crash. */
static void refuse_to_wait(struct planning *planning)
{
	planning->plan->kind = PLAN_REFUSE;
	planning->plan->rule = RULE_ONE_CHANGE;
	planning->plan->may_pass = true;
	plan_hint_health(planning, "all servers must be healthy first");
}

void drill_check(const struct snapshot *snapshot, const char *pod, const char **ret_pod, struct plan *ret_plan)
{
	/* With this goal no server gets an order, and stopping pods are waited for. */
	static const struct goal goal = { .kind = GOAL_REAP, .cannot_join = true };
	struct planning planning = { .snapshot = snapshot, .goal = &goal, .plan = ret_plan };

	*ret_pod = NULL;
	*ret_plan = (struct plan)PLAN_INIT;
	diagnosis_begin(&planning.diagnosis, snapshot, &planning.assessment);
	if (!forbids(&planning, pod, ret_pod))
		ret_plan->kind = PLAN_DONE;
	else if (ret_plan->kind == PLAN_WAIT)
		refuse_to_wait(&planning);
	assert(ret_plan->kind == PLAN_DONE || ret_plan->kind == PLAN_REFUSE);
	diagnosis_release(&planning.diagnosis);
	assessment_release(&planning.assessment);
}

void drill_begin(const struct snapshot *snapshot, const char *pod, struct drill *ret_drill)
{
	const struct server *victim = snapshot_server_by_name(snapshot, pod);
	struct assessment assessment = ASSESSMENT_INIT;

	assert(victim);
	assess(snapshot, &assessment);
	*ret_drill = (struct drill){
		.victim = xstrdup(pod),
		.victim_uid = xstrdup_null(victim->pod.uid),
		.led = victim == assessment.leader,
		.restarts = victim->container ? victim->container->restarts : 0,
		.before = assessment.verdict,
	};
	for (size_t i = 0; i < snapshot->server_count; i++)
		if (snapshot->servers[i].view.self.term > ret_drill->term)
			ret_drill->term = snapshot->servers[i].view.self.term;
	for (size_t i = 0; i < DRILL_MARKS; i++)
		ret_drill->marks[i].expected = ret_drill->led || (i != DRILL_LEADER_LOST && i != DRILL_NEW_LEADER);
	assessment_release(&assessment);
}

/* --------------------------------------------------------------------------------------- what a snapshot shows */

/* What one snapshot shows, whether it was seen before or not. */
struct sight {
	struct drill *drill;
	const struct snapshot *snapshot;
	const struct server *victim; /* NULL: there is no such server any more */
	const struct server_status *status;
	struct assessment assessment;
	bool shows[DRILL_MARKS];
	bool unseen[DRILL_MARKS]; /* it must have happened before this snapshot */
};

static bool has_happened(const struct sight *sight, enum drill_mark_kind kind)
{
	return sight->drill->marks[kind].happened || sight->shows[kind];
}

/* Kubernetes reports another container than before the crash, or another pod. */
static bool is_another(const struct sight *sight)
{
	const struct server *victim = sight->victim;
	const struct drill *drill = sight->drill;

	if (!victim || !victim->has_pod)
		return false;
	if (!str_equal(victim->pod.uid, drill->victim_uid))
		return true;
	return victim->container && victim->container->restarts > drill->restarts;
}

static bool is_running(const struct server *server)
{
	return server && server->has_pod &&
	       (server->container ? server->container->running : str_equal(server->pod.phase, "Running"));
}

/* The server itself shows it earlier than Kubernetes. */
static void see_victim(struct sight *sight)
{
	bool stopped = !is_running(sight->victim), another = is_another(sight);
	bool silent = !sight->victim || !view_answered(&sight->victim->view);
	bool down = stopped || (silent && !sight->drill->in_doubt);

	sight->shows[DRILL_DOWN] = down || another;
	sight->unseen[DRILL_DOWN] = !down;
	sight->shows[DRILL_RESTARTED] =
	    another ? is_running(sight->victim) : sight->drill->marks[DRILL_DOWN].happened && !down;
}

/*
 * The new leader must be there: right after the end of a leader the others still follow its old address. One that is no
 * pod of this cluster cannot be asked, but must be a member.
 */
static bool leads_now(const struct sight *sight)
{
	const struct assessment *assessment = &sight->assessment;
	const struct server *leader = assessment->leader;

	if (!assessment->leader_name)
		return false;
	if (!leader)
		return !snapshot_set_of_name(sight->snapshot, assessment->leader_name) && assessment->members_of &&
		       view_member_by_name(&assessment->members_of->view, assessment->leader_name);
	return !leader->view.self_known || leader->view.self.role == RAFT_LEADER;
}

/*
 * A server that follows a leader in the term from before the crash follows the old leader. As long as one of the others
 * does not answer, they have not all found the new one.
 */
static void see_leader(struct sight *sight)
{
	const struct snapshot *snapshot = sight->snapshot;
	const char *named = NULL;
	bool lost = true, agree = true;
	size_t told = 0;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct self *self = &snapshot->servers[i].view.self;
		bool follows = self->leader_address && self->term > sight->drill->term;

		if (&snapshot->servers[i] == sight->victim)
			continue;
		told += snapshot->servers[i].view.self_known;
		lost &= !self->leader_address || follows;
		agree &= follows && (!named || str_equal(named, self->leader_address));
		named = self->leader_address;
	}
	sight->shows[DRILL_NEW_LEADER] = told > 0 && agree && leads_now(sight);
	sight->shows[DRILL_LEADER_LOST] = told > 0 && lost;
	sight->unseen[DRILL_LEADER_LOST] = sight->shows[DRILL_NEW_LEADER];
}

static bool all_answer(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		if (!view_answered(&snapshot->servers[i].view))
			return false;
	return true;
}

static bool keeps_up(const struct server_status *status)
{
	return status->server->view.self.leader_address && status->lag_known && status->lag <= LAG_MAX_ENTRIES;
}

static void see_return(struct sight *sight)
{
	const struct drill *drill = sight->drill;
	const struct assessment *assessment = &sight->assessment;
	bool led_by_another = !drill->led || has_happened(sight, DRILL_NEW_LEADER);

	sight->shows[DRILL_ALIVE] = has_happened(sight, DRILL_RESTARTED) && all_answer(sight->snapshot) &&
	                            is_alive_for_all(sight->snapshot, sight->status);
	sight->shows[DRILL_VOTER] = sight->shows[DRILL_ALIVE] && led_by_another && assessment->leader_name &&
	                            is_voter_for_all(sight->snapshot, sight->status) && keeps_up(sight->status);
	sight->shows[DRILL_VERDICT] = sight->shows[DRILL_VOTER] && assessment->verdict <= drill->before &&
	                              sight->victim->pod.ready && (is_another(sight) || !sight->victim->container);
}

static const char *who_is(const struct sight *sight, enum drill_mark_kind kind)
{
	if (kind == DRILL_NEW_LEADER)
		return sight->assessment.leader_name;
	return kind == DRILL_VERDICT ? verdict_name(sight->assessment.verdict) : NULL;
}

unsigned drill_take(struct drill *drill, const struct snapshot *snapshot, int64_t since_ms)
{
	struct sight sight = { .drill = drill, .snapshot = snapshot, .assessment = ASSESSMENT_INIT };
	bool was_in_doubt = drill->in_doubt;
	unsigned marks = 0;

	assess(snapshot, &sight.assessment);
	sight.victim = snapshot_server_by_name(snapshot, drill->victim);
	if (sight.victim)
		sight.status = &sight.assessment.servers[sight.victim - snapshot->servers];
	see_victim(&sight);
	see_leader(&sight);
	if (sight.victim)
		see_return(&sight);
	drill->in_doubt &= !sight.shows[DRILL_DOWN];
	for (size_t i = 0; i < DRILL_MARKS; i++) {
		struct drill_mark *mark = &drill->marks[i];

		if (!mark->expected || mark->happened || !sight.shows[i] || drill->in_doubt)
			continue;
		*mark = (struct drill_mark){
			.expected = true, .happened = true, .unseen = sight.unseen[i] || was_in_doubt, .at_ms = since_ms
		};
		mark->who = xstrdup_null(who_is(&sight, (enum drill_mark_kind)i));
		marks |= 1U << i;
	}
	drill->observations++;
	if (since_ms - drill->since_ms > drill->longest_interval_ms)
		drill->longest_interval_ms = since_ms - drill->since_ms;
	drill->since_ms = since_ms;
	assessment_release(&sight.assessment);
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
	const char *victim = drill->victim, *unseen = mark->unseen ? " (at the latest)" : "";

	switch (kind) {
	case DRILL_DOWN:
		return xasprintf("%s is down%s", victim, unseen);
	case DRILL_LEADER_LOST:
		return xasprintf("no server follows %s any more%s", victim, unseen);
	case DRILL_NEW_LEADER:
		return mark->who ? xasprintf("%s is the new leader", mark->who) : xstrdup("there is a new leader");
	case DRILL_RESTARTED:
		return xasprintf("%s is running again", victim);
	case DRILL_ALIVE:
		return xasprintf("all servers see %s as alive", victim);
	case DRILL_VOTER:
		return xasprintf("all servers have %s as a voter", victim);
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
