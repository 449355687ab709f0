/* How a server is stopped, to be removed or to be replaced: see include/consul/plan/planner.h. */
#include <inttypes.h>

#include "consul/agent/operation.h"
#include "consul/model/leave_on_terminate.h"
#include "consul/model/parse.h"
#include "consul/plan/planner.h"
#include "util/mem.h"

/* With a shorter grace period a server is killed before it has left. */
#define LEAVE_GRACE_S 15

struct victim plan_judge_victim(const struct planning *planning, const struct place *place)
{
	const struct quorum *quorum = &planning->assessment.quorum;
	struct victim victim = { .place = place, .voter = place->peer && place->peer->voter };
	int64_t survivors;

	victim.live = place->live && !place->server->pod.deleting;
	victim.is_leader = place->server == planning->assessment.leader;
	survivors = quorum->live_voters - (victim.voter && place->live);
	victim.may_die_now = survivors >= quorum->quorum;
	/* A running peer without a vote may get one at any time. */
	victim.may_die = victim.may_die_now;
	if (!victim.voter && place->peer && place->running)
		victim.may_die = survivors >= (quorum->voters + 1) / 2 + 1;
	victim.leaves_cleanly = stop_is_clean(place->server) && planning->snapshot->set.grace_seconds >= LEAVE_GRACE_S;
	return victim;
}

/* The next leader: the live voter with the lowest ordinal. */
static const char *find_heir(const struct planning *planning, const struct place *except)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place != except && place->live && place->peer && place->peer->voter &&
		    !str_is_empty(place->peer->id) && !str_equal(place->peer->id, place->peer->address))
			return place->peer->id;
	return "";
}

static bool hands_over(struct planning *planning, const struct victim *victim)
{
	const char *name = victim->place->server->name;
	const char *version = victim->place->server->view.self.version;
	int64_t minor = version ? value_version_minor(version) : -1;
	struct step *step;

	if (!victim->is_leader || !victim->live || planning->goal->cannot_transfer || minor < TELL_TRANSFER_MINOR ||
	    planning->assessment.quorum.voters < 2)
		return false;
	step = plan_step(planning, STEP_TRANSFER_LEADER, name, "%s transfers leadership", name);
	step->object = xstrdup(find_heir(planning, victim->place));
	step->through = xstrdup(name);
	return true;
}

static bool leave(struct planning *planning, const struct victim *victim)
{
	const char *name = victim->place->server->name;
	struct step *step;

	if (victim->place->member &&
	    (victim->place->member->status == MEMBER_LEAVING || victim->place->member->status == MEMBER_LEFT))
		return plan_wait(planning, victim->place, "%s: leaving", name);
	step = plan_step(planning, STEP_LEAVE, name, "%s leaves Consul%s", name,
	                 victim->is_leader ? " and gives up leadership" : "");
	step->through = xstrdup(name);
	step->object =
	    xstrdup(str_is_empty(victim->place->peer->id) ? victim->place->peer->address : victim->place->peer->id);
	plan_arithmetic(&step->after, victim->voter ? -1 : 0, victim->voter && victim->place->live ? -1 : 0);
	return true;
}

bool plan_saves_quorum(struct planning *planning, const struct place *place)
{
	struct victim victim = plan_judge_victim(planning, place);

	if (planning->goal->kind == GOAL_REAP || !victim.voter || !place->live || victim.may_die ||
	    victim.leaves_cleanly || str_equal(planning->goal->cannot_leave, place->server->name))
		return false;
	return leave(planning, &victim);
}

static bool refuse_to_kill(struct planning *planning, const struct victim *victim, const char *why, bool may_pass)
{
	const struct quorum *quorum = &planning->assessment.quorum;

	plan_refuse(
	    planning, RULE_QUORUM, may_pass, victim->place,
	    "%s %s, and stopping it would leave %" PRId64 " of %" PRId64 " voters, fewer than the quorum of %" PRId64,
	    victim->place->server->name, why, quorum->live_voters - victim->voter, quorum->voters, quorum->quorum);
	plan_hint_health(planning, "the server must run and be able to leave");
	return true;
}

/* A ready pod is a voter: perhaps in another peer set than that of the servers that answer. */
static bool refuse_unknown(struct planning *planning, const struct place *place)
{
	plan_refuse(planning, RULE_UNKNOWN, true, place,
	            "%s is ready but does not answer, and the other servers do not have it as a raft peer",
	            place->server->name);
	plan_hint_health(planning, "the server must answer first");
	return true;
}

bool plan_takes_away(struct planning *planning, const struct victim *victim, plan_end *end)
{
	const struct place *place = victim->place;
	bool cannot = str_equal(planning->goal->cannot_leave, place->server->name);
	/* A lost answer does not mean that the server is dead: it is told to leave, and is stopped if that fails. */
	bool silent = place->running && !place->answered && !place->server->pod.deleting;

	if (!place->peer && silent && place->server->pod.ready)
		return refuse_unknown(planning, place);
	if (!place->peer)
		return end(planning, victim, "stops", false);
	/* If raft has its former address, only the server's own state tells whether it is alive. */
	if (!place->live && place->running && place->answered && !place->server->view.self_known)
		return plan_wait(planning, place, "%s did not report its own state", place->server->name);
	if (!victim->live && !silent)
		return victim->may_die ? end(planning, victim, "is dead", false)
		                       : refuse_to_kill(planning, victim, "cannot be told to leave", true);
	if (hands_over(planning, victim))
		return true;
	if (victim->leaves_cleanly && victim->may_die)
		return end(planning, victim, "leaves and stops", true);
	if (!victim->voter && victim->may_die)
		return end(planning, victim, "stops (it does not vote)", false);
	if (!cannot)
		return leave(planning, victim);
	return victim->may_die_now ? end(planning, victim, "stops (it cannot leave)", false)
	                           : refuse_to_kill(planning, victim, "cannot leave", false);
}
