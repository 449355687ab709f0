/* Whether a cluster that has a leader can spare a server, and take it back: see include/consul/plan/planner.h. */
#include "consul/health/symptoms.h"
#include "consul/plan/planner.h"
#include "util/mem.h"

/* The live voters besides victim that have room for writes. */
static int64_t count_writers(const struct planning *planning, const struct place *victim)
{
	int64_t count = 0;

	FOR_EACH_PLACE (place, &planning->diagnosis)
		count += place != victim && place->live && place->peer && place->peer->voter &&
		         !symptom_is_full(planning->snapshot, place->server);
	return count;
}

static bool refuses_writes(struct planning *planning, const struct place *victim)
{
	_cleanup_group_ struct group full = GROUP_INIT;

	symptom_group(&planning->diagnosis, symptom_is_full, &full);
	if (diagnosis_is_stalled(&planning->diagnosis))
		plan_refuse(planning, RULE_WRITES, true, NULL, "writes do not commit%s%s",
		            full.count > 0 ? ": there is no room on the data volume of " : "", group_names(&full));
	else if (planning->snapshot->signals.stall.is_undecided)
		plan_refuse(planning, RULE_WRITES, true, NULL,
		            "it is not known whether writes commit: the leader did not answer again");
	else if (victim && full.count > symptom_is_full(planning->snapshot, victim->server) &&
	         count_writers(planning, victim) < planning->assessment.quorum.quorum)
		plan_refuse(planning, RULE_WRITES, true, NULL,
		            "without %s writes would not commit: there is no room on the data volume of %s",
		            victim->server->name, group_names(&full));
	else
		return false;
	plan_hint_health(planning, "a quorum of the voters must be able to write first");
	return true;
}

static bool refuses_certificates(struct planning *planning)
{
	_cleanup_free_ char *expired = symptom_expired(planning->snapshot);
	_cleanup_group_ struct group disowned = GROUP_INIT;

	symptom_group(&planning->diagnosis, symptom_is_disowned, &disowned);
	if (expired)
		plan_refuse(planning, RULE_CONNECTS, false, NULL,
		            "%s has expired: a server that starts cannot connect to the others", expired);
	else if (disowned.count > 0)
		plan_refuse(planning, RULE_CONNECTS, false, NULL,
		            "a server that starts reads a new authority, which has not signed the certificate of %s",
		            group_names(&disowned));
	else
		return false;
	plan_hint_health(planning, "all servers must load valid certificates first");
	return true;
}

bool plan_cannot_spare(struct planning *planning, const struct place *victim)
{
	/* A server that is down costs nothing, and the only one has no others to connect to: its restart may be the
	 * cure. */
	if (victim && (!victim->live || snapshot_size(planning->snapshot) == 1))
		return false;
	return refuses_writes(planning, victim) || refuses_certificates(planning);
}
