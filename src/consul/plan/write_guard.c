/*
 * This file checks two conditions before a server is stopped in a cluster with a leader: the other servers can still
 * commit writes, and the stopped server will be able to reconnect.
 */
#include "consul/health/conditions.h"
#include "consul/plan/planner.h"
#include "util/mem.h"

/* Returns the number of live voters, other than target, that have free space for writes. */
static int64_t count_writers(const struct planner *planner, const struct server_info *target)
{
	int64_t count = 0;

	FOR_EACH_SERVER (info, &planner->diagnosis)
		count += info != target && info->live && info->peer && info->peer->voter &&
		         !condition_is_full(planner->state, info->server);
	return count;
}

static bool refuses_writes(struct planner *planner, const struct server_info *target)
{
	_cleanup_group_ struct group full = GROUP_INIT;

	condition_group(&planner->diagnosis, condition_is_full, &full);
	if (diagnosis_is_stalled(&planner->diagnosis))
		plan_refuse(planner, RULE_WRITES, true, NULL, "writes are not being committed%s%s",
		            full.count > 0 ? ": there is no free space on the data volume of " : "",
		            group_names(&full));
	else if (planner->state->diagnostics.stall.is_undecided)
		plan_refuse(planner, RULE_WRITES, true, NULL,
		            "cannot determine whether writes are being committed: the leader did not respond to a "
		            "second query");
	else if (target && full.count > condition_is_full(planner->state, target->server) &&
	         count_writers(planner, target) < planner->assessment.quorum.quorum)
		plan_refuse(
		    planner, RULE_WRITES, true, NULL,
		    "if %s stops, too few voters can commit writes: there is no free space on the data volume of %s",
		    target->server->name, group_names(&full));
	else
		return false;
	return plan_hint_health(planner, "a quorum of the voters must first be able to commit writes");
}

static bool refuses_certificates(struct planner *planner)
{
	_cleanup_free_ char *expired = condition_expired(planner->state);
	_cleanup_group_ struct group untrusted = GROUP_INIT;

	condition_group(&planner->diagnosis, condition_cert_untrusted, &untrusted);
	if (expired)
		plan_refuse(planner, RULE_CONNECTS, false, NULL,
		            "%s has expired: a starting server would be unable to connect to the other servers",
		            expired);
	else if (untrusted.count > 0)
		plan_refuse(planner, RULE_CONNECTS, false, NULL,
		            "a starting server would load a new CA, which did not sign the certificate of %s",
		            group_names(&untrusted));
	else
		return false;
	return plan_hint_health(planner, "all servers must load valid certificates first");
}

bool plan_check_writes(struct planner *planner, const struct server_info *target)
{
	/*
	 * Skip the checks if the target is already down, because stopping it does no harm. Also skip them in a cluster
	 * with only one server, because that server does not need to connect to other servers, and a restart might fix
	 * its problem.
	 */
	if (target && (!target->live || cluster_state_size(planner->state) == 1))
		return false;
	return refuses_writes(planner, target) || refuses_certificates(planner);
}
