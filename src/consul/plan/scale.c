/* One server more or less, and its claims: see include/consul/plan/planner.h. */
#include <inttypes.h>

#include "consul/model/owner_advice.h"
#include "consul/observe/observe.h"
#include "consul/plan/planner.h"
#include "util/mem.h"

/* bootstrap_expect of joining servers: any number above 1. */
#define EXPECT_OF_JOINING 3

/* ----------------------------------------------------------------------------------------- claims */

bool plan_lacks_claims(struct planning *planning)
{
	const struct snapshot *snapshot = planning->snapshot;

	return !snapshot->claims_known &&
	       plan_refuse(planning, RULE_UNKNOWN, true, NULL, "claims cannot be listed: %s",
	                   snapshot->claims_err.message ? snapshot->claims_err.message : "unknown reason");
}

/* The claim may have the data of a voter that was scaled away a moment ago. */
static bool may_be_of_a_voter(struct planning *planning, const struct kube_claim *claim)
{
	const struct view *view = &planning->diagnosis.peers_of->view;

	for (size_t i = 0; i < view->peer_count && !plan_nodes_are_pods(planning); i++)
		if (view->peers[i].voter && !planning->diagnosis.peer_taken[i])
			return plan_refuse(planning, RULE_COULD_RETURN, true, NULL,
			                   "claim %s may have the data of raft voter %s (%s), which has no pod",
			                   claim->name, view->peers[i].name ? view->peers[i].name : "(unknown)",
			                   view->peers[i].address);
	return false;
}

bool plan_deletes_claim(struct planning *planning, const struct kube_claim *claim, const char *server)
{
	_cleanup_free_ char *age = plan_claim_age(planning->snapshot, claim);
	struct step *step;

	if (claim->mounted_by)
		return plan_refuse(planning, RULE_COULD_RETURN, false, NULL, "pod %s still mounts claim %s",
		                   claim->mounted_by, claim->name);
	step = plan_step(planning, STEP_DELETE_CLAIM, server, "delete claim %s (%s old)", claim->name, age);
	step->object = xstrdup(claim->name);
	step->uid = xstrdup_null(claim->uid);
	return true;
}

/* The claim of a server that has no pod. */
static bool delete_claim(struct planning *planning, const struct kube_claim *claim, const char *server)
{
	if (claim->mounted_by)
		return plan_deletes_claim(planning, claim, server);
	if (planning->snapshot->mounts_unknown) {
		plan_refuse(
		    planning, RULE_COULD_RETURN, false, NULL,
		    "cannot tell whether a pod mounts claim %s: the namespace has too many pods to list at once",
		    claim->name);
		plan_hint(planning,
		          "kubectl describe persistentvolumeclaim %s {namespace} shows which pods mount it; if none "
		          "does, delete it with kubectl",
		          claim->name);
		return true;
	}
	return may_be_of_a_voter(planning, claim) || plan_deletes_claim(planning, claim, server);
}

/* Of servers that were scaled away, if the user wants it. */
static bool deletes_claims(struct planning *planning)
{
	const struct snapshot *snapshot = planning->snapshot;

	if (!planning->goal->delete_claims)
		return false;
	if (plan_lacks_claims(planning))
		return true;
	for (size_t i = 0; i < snapshot->claim_count; i++) {
		const struct kube_claim *claim = &snapshot->claims[i];
		int64_t ordinal = snapshot_claim_ordinal(snapshot, claim->name);
		_cleanup_free_ char *server = NULL;

		/* No pod uses it: plan_is_moving waits for pods that the StatefulSet does not want. */
		if (ordinal < 0 || snapshot_wants_ordinal(snapshot, ordinal))
			continue;
		if (claim->deleting)
			return plan_wait(planning, NULL, "claim %s: being deleted", claim->name);
		server = xasprintf("%s-%" PRId64, snapshot->set.name, ordinal);
		return delete_claim(planning, claim, server);
	}
	return false;
}

/*
 * Kubernetes does not record when a claim was used last. But Consul forgets a server that has left or failed after 72
 * hours (reconnect_timeout): one that it remembers has not been away for longer.
 */
static bool may_be_too_old(const struct planning *planning, const struct kube_claim *claim, const char *server)
{
	return claim->created_at > 0 && planning->snapshot->taken_at - claim->created_at > REJOIN_AGE_MAX_S &&
	       !view_member_by_name(&planning->diagnosis.members_of->view, server);
}

/* A claim that a joining server would mount has data that is too old. */
static bool refuses_old_data(struct planning *planning)
{
	const struct kube_statefulset *set = &planning->snapshot->set;
	const struct goal *goal = planning->goal;

	if (goal->force || goal->delete_claims)
		return false;
	for (int64_t i = set->replicas; i < goal->replicas; i++) {
		_cleanup_free_ char *server = xasprintf("%s-%" PRId64, set->name, set->ordinal_start + i), *age = NULL;
		const struct kube_claim *claim;

		for (size_t k = 0; (claim = plan_claim(planning->snapshot, set->ordinal_start + i, k)); k++) {
			if (claim->deleting || !may_be_too_old(planning, claim, server))
				continue;
			age = plan_claim_age(planning->snapshot, claim);
			plan_refuse(planning, RULE_OLD_DATA, false, NULL,
			            "claim %s is %s old and Consul does not know %s any more: a server that was away "
			            "for more than 168 hours may not start with its old data",
			            claim->name, age, server);
			planning->plan->hint =
			    xstrdup("--delete-claims starts the server without the old data; --force uses the data");
			return true;
		}
	}
	return false;
}

/* Deletes what an earlier server of this ordinal has left, waits for its end, or refuses data that is too old. */
static bool prepares_claims(struct planning *planning, int64_t ordinal, const char *server)
{
	const struct kube_claim *claim;
	bool must_know = planning->goal->delete_claims ||
	                 (!planning->goal->force && planning->snapshot->claims_err.kind != ERR_FORBIDDEN);

	/* Without the permission to list claims plan_notes has told the user. */
	if ((must_know && plan_lacks_claims(planning)) || refuses_old_data(planning))
		return true;
	for (size_t i = 0; (claim = plan_claim(planning->snapshot, ordinal, i)); i++) {
		if (claim->deleting)
			return plan_wait(planning, NULL, "claim %s: being deleted", claim->name);
		if (planning->goal->delete_claims)
			return delete_claim(planning, claim, server);
	}
	return false;
}

/* --------------------------------------------------------------------------------------------- up */

static bool set_replicas(struct planning *planning, int64_t replicas, const char *server, const char *what,
                         int64_t voters, int64_t live_voters)
{
	const struct place *place = plan_place(&planning->diagnosis, server);
	struct step *step = plan_step(planning, STEP_REPLICAS, server, "replicas %" PRId64 " -> %" PRId64 ": %s %s",
	                              planning->snapshot->set.replicas, replicas, server, what);

	step->number = replicas;
	if (place && place->member && !str_equal(place->member->name, server))
		step->node = xstrdup(place->member->name);
	plan_arithmetic(&step->after, voters, live_voters);
	return true;
}

static char *expect_hint(const struct snapshot *snapshot, int64_t replicas)
{
	static const char rest[] = "set it to 3; servers that have data ignore it";
	const char *place = snapshot->expect.place;

	if (snapshot->owner.kind != OWNER_NONE) {
		_cleanup_free_ char *values = owner_way_size_values(replicas, snapshot->set.replicas);
		_cleanup_free_ char *way = owner_way(snapshot, values, "bootstrap_expect to 3");

		return xasprintf("%s owns that setting: %s", snapshot->owner.title, way);
	}
	if (!place)
		return xasprintf("bootstrap_expect is in the configuration or the arguments of the servers: %s", rest);
	return xasprintf("bootstrap_expect is in %s: %s", place, rest);
}

/* With bootstrap_expect 1 the server would lead a separate cluster before it joins this one. */
static bool settles_expect(struct planning *planning, const char *server)
{
	const struct expect_state *expect = &planning->snapshot->expect;
	struct step *step;

	/* Without the permission to read it plan_notes has told the user; other errors may pass. */
	if (!expect->known && err_is_set(&expect->err) && expect->err.kind != ERR_FORBIDDEN)
		return plan_refuse(planning, RULE_UNKNOWN, true, NULL,
		                   "cannot tell whether %s would bootstrap alone: %s", server, expect->err.message);
	if (!expect->known || expect->expect != 1)
		return false;
	if (!expect->can_change) {
		plan_refuse(planning, RULE_ONE_CLUSTER, false, NULL, "%s would start with bootstrap_expect 1", server);
		planning->plan->hint = expect_hint(planning->snapshot, planning->goal->replicas);
		return true;
	}
	step = plan_step(planning, STEP_EXPECT, NULL, "bootstrap_expect 1 -> %d, so that no server bootstraps alone",
	                 EXPECT_OF_JOINING);
	step->number = EXPECT_OF_JOINING;
	return true;
}

static bool scales_up(struct planning *planning)
{
	const struct kube_statefulset *set = &planning->snapshot->set;
	int64_t ordinal = set->ordinal_start + set->replicas;
	_cleanup_free_ char *server = xasprintf("%s-%" PRId64, set->name, ordinal);
	struct quorum after = planning->assessment.quorum;

	/* The quorum must survive even if the new voter fails at once. A single server cannot have that. */
	plan_arithmetic(&after, 1, 0);
	if (after.live_voters < after.quorum && after.voters > 2) {
		plan_refuse(planning, RULE_QUORUM, true, NULL,
		            "with %s there would be %" PRId64 " voters: only %" PRId64
		            " are known to be alive, fewer than the quorum of %" PRId64 "",
		            server, after.voters, after.live_voters, after.quorum);
		plan_hint_health(planning, "dead voters must be removed first");
		return true;
	}
	return settles_expect(planning, server) || prepares_claims(planning, ordinal, server) ||
	       set_replicas(planning, set->replicas + 1, server, "joins", 1, 1);
}

/* ------------------------------------------------------------------------------------------- down */

static const struct place *find_victim(const struct planning *planning)
{
	const struct kube_statefulset *set = &planning->snapshot->set;
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->server->ordinal == set->ordinal_start + set->replicas - 1)
			return place;
	return NULL;
}

static bool scale_away(struct planning *planning, const struct victim *victim, const char *how, bool with_its_vote)
{
	bool counts = victim->voter && victim->place->live;

	return set_replicas(planning, planning->snapshot->set.replicas - 1, victim->place->server->name, how,
	                    with_its_vote && victim->voter ? -1 : 0, counts ? -1 : 0);
}

static bool scales_down(struct planning *planning)
{
	const struct place *place = find_victim(planning);
	struct victim victim;

	if (!place)
		return plan_wait(planning, NULL, "the server with the highest ordinal is not in the list of pods");
	if (plan_is_unsettled(planning, place) || plan_has_dead_stranger(planning))
		return true;
	victim = plan_judge_victim(planning, place);
	return plan_takes_away(planning, &victim, scale_away);
}

/* -------------------------------------------------------------------------------------- at the end */

static bool sets_min_quorum(struct planning *planning)
{
	const struct autopilot_state *autopilot = &planning->snapshot->autopilot;
	int64_t wanted = snapshot_size_with(planning->snapshot, planning->goal->replicas) / 2 + 1;
	struct step *step;

	if (!autopilot->known || !autopilot->has_min_quorum || autopilot->min_quorum == wanted ||
	    planning->goal->cannot_set_minimum)
		return false;
	step = plan_step(planning, STEP_MIN_QUORUM, NULL, "autopilot's min_quorum %" PRId64 " -> %" PRId64,
	                 autopilot->min_quorum, wanted);
	step->number = wanted;
	step->through = xstrdup_null(plan_through(planning, NULL));
	return true;
}

bool plan_scales(struct planning *planning)
{
	int64_t replicas = planning->snapshot->set.replicas, wanted = planning->goal->replicas;

	if (replicas > wanted)
		return scales_down(planning);
	if (plan_is_unsettled(planning, NULL) || plan_has_dead_stranger(planning))
		return true;
	if (replicas < wanted)
		return scales_up(planning);
	return sets_min_quorum(planning) || deletes_claims(planning);
}
