/* This file plans adding servers or removing one, and the handling of those servers' PVCs. */
#include <inttypes.h>

#include "consul/model/labels.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/settings/rejoin_age.h"
#include "consul/plan/planner.h"
#include "util/format.h"
#include "util/mem.h"

#define RESTORE_AGE "restore the limit on a server's downtime (" REJOIN_AGE_SETTING ")"

/*
 * Before servers are added, a bootstrap_expect of 1 is raised to this value, so that a new server does not start a
 * separate cluster. Any value above 1 would work.
 */
#define EXPECT_OF_JOINING 3

/* ------------------------------------------------------------------------------------------- PVCs */

bool plan_lacks_claims(struct planner *planner)
{
	const struct cluster_state *state = planner->state;

	return !state->claims_known && plan_refuse(planner, RULE_UNREAD, true, NULL, "cannot list PVCs: %s",
	                                           cluster_state_why_no_claims(state));
}

/*
 * Refuses if the PVC might hold the data of a Raft voter that has no pod, for example just after scaling down. The
 * check is needed only if Consul's node names differ from the pod names, because such a voter then cannot be matched to
 * a PVC.
 */
static bool may_be_of_a_voter(struct planner *planner, const struct kube_claim *claim)
{
	const struct agent_view *view = &planner->diagnosis.peers_of->view;

	for (size_t i = 0; i < view->peer_count && !plan_nodes_are_pods(planner); i++)
		if (view->peers[i].voter && !planner->diagnosis.peer_taken[i])
			return plan_refuse(planner, RULE_COULD_RETURN, true, NULL,
			                   "PVC %s may hold the data of Raft voter %s (%s), which has no pod",
			                   claim->name, view->peers[i].name ? view->peers[i].name : "(unknown)",
			                   view->peers[i].address);
	return false;
}

bool plan_deletes_claim(struct planner *planner, const struct kube_claim *claim, const char *server)
{
	_cleanup_free_ char *age = plan_claim_age(planner->state, claim);
	struct step *step;

	if (claim->mounted_by) {
		plan_refuse(planner, RULE_IN_USE, false, NULL, "pod %s still mounts PVC %s", claim->mounted_by,
		            claim->name);
		return plan_hint(planner,
		                 "even a completed pod blocks the deletion of a PVC; if that pod is no longer needed: "
		                 "kubectl delete pod %s {namespace}",
		                 claim->mounted_by);
	}
	step = plan_step(planner, STEP_DELETE_CLAIM, server, "delete PVC %s (%s old)", claim->name, age);
	step->object = xstrdup(claim->name);
	step->uid = xstrdup_null(claim->uid);
	return true;
}

/* Plans the deletion of the PVC of a server that has no pod, or refuses if the PVC might still be needed. */
static bool delete_claim(struct planner *planner, const struct kube_claim *claim, const char *server)
{
	if (claim->mounted_by)
		return plan_deletes_claim(planner, claim, server);
	if (planner->state->lineage.loss.is_proven && leftover_judge(planner->state, claim, LEFTOVER_OF_OWN_DATA)) {
		plan_refuse(planner, RULE_DATA, false, NULL,
		            "PVC %s may have the last copy of the data that the servers have lost", claim->name);
		return plan_hint_health(planner, "restore a snapshot, or accept the loss first");
	}
	if (gaps_have(&planner->state->gaps, GAP_KEY_ALL_PODS)) {
		plan_refuse(
		    planner, RULE_COULD_RETURN, false, NULL,
		    "cannot determine whether a pod mounts PVC %s: the namespace has too many pods to list at once",
		    claim->name);
		return plan_hint(planner,
		                 "if no pod mounts the PVC, delete it with kubectl; to see which pods mount it: "
		                 "kubectl describe persistentvolumeclaim %s {namespace}",
		                 claim->name);
	}
	return may_be_of_a_voter(planner, claim) || plan_deletes_claim(planner, claim, server);
}

/* With --delete-claims, plans the deletion of the PVCs of servers that were removed by scaling down. */
static bool deletes_claims(struct planner *planner)
{
	const struct cluster_state *state = planner->state;

	if (!planner->goal->delete_claims)
		return false;
	if (plan_lacks_claims(planner))
		return true;
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count) {
		int64_t ordinal = cluster_state_claim_ordinal(state, claim->name);
		_cleanup_free_ char *server = NULL;

		/*
		 * The PVCs beyond the desired replicas are no longer used by server pods, because
		 * plan_check_in_progress has waited for those pods to be removed.
		 */
		if (ordinal < 0 || cluster_state_wants_ordinal(state, ordinal))
			continue;
		if (claim->deleting)
			return plan_wait(planner, NULL, "PVC %s: being deleted", claim->name);
		server = xasprintf("%s-%" PRId64, state->set.name, ordinal);
		return delete_claim(planner, claim, server);
	}
	return false;
}

static bool hint_origin(struct planner *planner, enum leftover_fault fault)
{
	if (planner->state->lineage.loss.evidence)
		return plan_hint_health(planner,
		                        "the PVC may have the last copy of lost data, so resolve the loss first");
	return plan_hint(
	    planner,
	    "to delete the old PVCs and add the servers: kubectl consul scale %" PRId64 " --delete-claims%s {set}%s",
	    planner->goal->replicas, planner->goal->force ? " --force" : "",
	    fault != LEFTOVER_UNKNOWN_ORIGIN
	        ? ""
	        : "\nif you are sure that the cluster has never lost its data, add --skip-preflight instead");
}

/* Refuses if one of the joining servers would start with a PVC that it must not use. */
static bool refuses_leftover(struct planner *planner)
{
	const struct goal *goal = planner->goal;
	const unsigned waived =
	    (goal->force ? LEFTOVER_TOO_OLD : 0u) | (goal->unchecked ? LEFTOVER_OLD_KEY | LEFTOVER_UNKNOWN_ORIGIN : 0u);
	const struct leftover leftover = leftover_find(planner->state, goal->replicas, waived);
	_cleanup_free_ char *text = NULL;

	if (goal->delete_claims || !leftover.fault)
		return false;
	text = leftover_describe(planner->state, leftover);
	if (leftover.fault == LEFTOVER_TOO_OLD) {
		plan_refuse(planner, RULE_OLD_DATA, false, NULL, "%s", text);
		return plan_hint(planner, "add --delete-claims to delete the old data before the server starts, or "
		                          "--force to start the server with the old data");
	}
	if (leftover.fault == LEFTOVER_OLD_KEY) {
		plan_refuse(planner, RULE_COMES_BACK, false, NULL, "%s", text);
		return plan_hint(
		    planner,
		    "--delete-claims starts the server without the old data\n"
		    "if you have repaired its keyring: kubectl annotate pvc %s " MANIFEST_ANNOTATION_OLD_KEY
		    "- {namespace}",
		    leftover.claim->name);
	}
	plan_refuse(planner, leftover.fault == LEFTOVER_DAMAGED ? RULE_DAMAGE : RULE_FOREIGN_DATA, false, NULL, "%s",
	            text);
	return hint_origin(planner, leftover.fault);
}

/*
 * Handles the PVCs left by an earlier server with this ordinal. Deletes them, or waits for their deletion.
 */
static bool prepares_claims(struct planner *planner, int64_t ordinal, const char *server)
{
	const struct kube_claim *claim;
	bool must_know = planner->goal->delete_claims ||
	                 gaps_error(&planner->state->gaps, GAP_KEY_CLAIMS)->kind != ERR_FORBIDDEN ||
	                 lineage_has_suspects(&planner->state->lineage);

	/*
	 * If the user has no permission to list PVCs, continue without the list, because plan_notes has already warned
	 * the user. The list is required with --delete-claims, and if the journal knows of an unusable PVC.
	 */
	if (must_know && plan_lacks_claims(planner))
		return true;
	for (size_t i = 0; (claim = plan_claim(planner->state, ordinal, i)); i++) {
		if (claim->deleting)
			return plan_wait(planner, NULL, "PVC %s: being deleted", claim->name);
		if (planner->goal->delete_claims)
			return delete_claim(planner, claim, server);
	}
	return false;
}

/* --------------------------------------------------------------------------------------------- up */

char *plan_expect_hint(const struct cluster_state *state, int64_t replicas, bool adds)
{
	_cleanup_free_ char *rest = xasprintf("set it to 3%s; servers that already have data ignore bootstrap_expect",
	                                      adds ? ", and add servers first" : "");
	const char *place = state->expect.place;
	const struct leftover leftover = leftover_find(state, replicas, 0);

	if (leftover.fault) {
		_cleanup_free_ char *text = leftover_describe(state, leftover);

		return xasprintf("%s\nif you do not need that PVC, delete it, and run this command again", text);
	}
	if (state->owner.kind != OWNER_NONE) {
		_cleanup_free_ char *values = owner_advice_size_values(&state->owner, replicas, state->set.replicas);
		_cleanup_free_ char *way = owner_advice(state, values, "bootstrap_expect to 3");
		_cleanup_free_ char *agents = owner_agents_warning(state);

		if (adds)
			return xasprintf("first add servers through %s: %s%s%s", state->owner.title, way,
			                 agents ? "\n" : "", agents ? agents : "");
		return xasprintf("%s manages that setting: %s%s%s", state->owner.title, way, agents ? "\n" : "",
		                 agents ? agents : "");
	}
	if (!place)
		return xasprintf("bootstrap_expect is set in the servers' configuration or command-line arguments: %s",
		                 rest);
	return xasprintf("bootstrap_expect is in %s: %s", place, rest);
}

/*
 * Plans a step that raises bootstrap_expect if it is 1, or refuses if the setting cannot be changed. With the value 1,
 * the new server would bootstrap a separate cluster before it could join the existing one.
 */
static bool settles_expect(struct planner *planner, const char *server)
{
	const struct expect_state *expect = &planner->state->expect;
	struct step *step;

	/*
	 * If bootstrap_expect could not be read, refuse for now, because the error might be temporary. A missing
	 * permission does not cause a refusal, and plan_notes has already reported it.
	 */
	if (!expect->known && err_is_set(&expect->err) && expect->err.kind != ERR_FORBIDDEN)
		return plan_refuse(planner, RULE_UNREAD, true, NULL,
		                   "cannot determine whether %s would start a separate cluster: %s", server,
		                   expect->err.message);
	if (!expect->known || expect->expect != 1)
		return false;
	if (!expect->can_change) {
		plan_refuse(planner, RULE_ONE_CLUSTER, false, NULL, "%s would start with bootstrap_expect 1", server);
		planner->decision->hint = plan_expect_hint(planner->state, planner->goal->replicas, false);
		return true;
	}
	step = plan_step(planner, STEP_EXPECT, NULL,
	                 "change bootstrap_expect from 1 to %d, so that no joining server starts a separate cluster%s",
	                 EXPECT_OF_JOINING, expect->waives_age ? ", and " RESTORE_AGE : "");
	step->number = EXPECT_OF_JOINING;
	return true;
}

/* Plans a step that waives the limit on a server's downtime for a single server, or restores it for several. */
static bool settles_rejoin_age(struct planner *planner)
{
	const struct expect_state *expect = &planner->state->expect;
	const bool is_single = planner->state->set.replicas == 1 && planner->goal->replicas == 1;
	const bool waives = is_single && expect->can_waive_age;
	struct step *step;

	if (!expect->can_change || expect->waives_age == waives)
		return false;
	step = plan_step(planner, STEP_EXPECT, NULL, "%s",
	                 waives ? "raise " REJOIN_AGE_SETTING ", so that the only server starts after any pause"
	                        : RESTORE_AGE);
	step->number = expect->expect;
	step->waives_age = waives;
	return true;
}

/* Returns how many servers may get a vote and then fail, without a loss of quorum. */
static int64_t quorum_allows(const struct quorum *quorum)
{
	return 2 * quorum->live_voters - 1 - quorum->voters;
}

/*
 * Returns how many servers may start together without being able to form a separate cluster. A server without data
 * bootstraps with the first bootstrap_expect servers that it finds, even with those whose Raft port it cannot reach.
 * The new servers must therefore be no majority of that number.
 */
static int64_t expect_allows(const struct expect_state *expect)
{
	return expect->known ? expect->expect / 2 : 0;
}

/* Returns how many servers should start together if bootstrap_expect allows it. The result is at least 1. */
static int64_t count_wanted_together(const struct planner *planner)
{
	const struct kube_statefulset *set = &planner->state->set;
	const int64_t missing = planner->goal->replicas - set->replicas;
	const int64_t allowed = quorum_allows(&planner->assessment.quorum);

	if (allowed < 2 || !str_equal(set->pod_management, "Parallel"))
		return 1;
	return missing < allowed ? missing : allowed;
}

static int64_t count_joining(const struct planner *planner)
{
	const int64_t wanted = count_wanted_together(planner), allowed = expect_allows(&planner->state->expect);

	if (allowed < 2)
		return 1;
	return wanted < allowed ? wanted : allowed;
}

/* A GitOps tool could revert the value while new servers start. matches_render sets it when they have joined. */
static bool may_adapt_expect(const struct planner *planner)
{
	const struct cluster_state *state = planner->state;

	return state->expect.can_change && !planner->goal->cannot_set_expect && !owner_syncs_render(&state->owner);
}

/* Plans a step that raises bootstrap_expect to the desired size, if more servers can then start together. */
static bool makes_room_in_expect(struct planner *planner)
{
	const struct expect_state *expect = &planner->state->expect;
	const int64_t size = planner->goal->replicas;
	struct step *step;

	if (!may_adapt_expect(planner))
		return false;
	if (count_joining(planner) == count_wanted_together(planner) || size / 2 <= expect_allows(expect))
		return false;
	step = plan_step(planner, STEP_EXPECT, NULL,
	                 "change bootstrap_expect from %" PRId64 " to %" PRId64
	                 ", so that the new servers cannot start a separate cluster",
	                 expect->expect, size);
	step->number = size;
	step->is_optional = true;
	return true;
}

static bool adds_servers(struct planner *planner, const char *first_server)
{
	const struct kube_statefulset *set = &planner->state->set;
	const int64_t count = count_joining(planner), first = set->ordinal_start + set->replicas;
	_cleanup_strv_ struct strv servers = STRV_INIT;
	_cleanup_free_ char *names = NULL;
	struct step *step;

	for (int64_t i = 0; i < count; i++) {
		strv_addf(&servers, "%s-%" PRId64, set->name, first + i);
		if (prepares_claims(planner, first + i, servers.items[i]))
			return true;
	}
	names = list_names(&servers);
	step = plan_step(planner, STEP_REPLICAS, first_server, "replicas %" PRId64 " -> %" PRId64 ": %s %s",
	                 set->replicas, set->replicas + count, names,
	                 count == 1 ? "joins" : "start together, and get their votes one by one");
	step->number = set->replicas + count;
	plan_arithmetic(&step->after, count, count);
	return true;
}

static bool scales_up(struct planner *planner)
{
	const struct kube_statefulset *set = &planner->state->set;
	_cleanup_free_ char *server = xasprintf("%s-%" PRId64, set->name, set->ordinal_start + set->replicas);
	struct quorum after = planner->assessment.quorum;

	/*
	 * The cluster must keep its quorum even if the new voter fails immediately. The check is skipped when scaling
	 * up from a single server, because a cluster with two voters cannot survive any failure.
	 */
	plan_arithmetic(&after, 1, 0);
	if (after.live_voters < after.quorum && after.voters > 2) {
		plan_refuse(planner, RULE_QUORUM, true, NULL,
		            "adding %s would make %" PRId64 " voters, but only %" PRId64
		            " are known to be alive, which is fewer than the new quorum of %" PRId64,
		            server, after.voters, after.live_voters, after.quorum);
		return plan_hint_health(planner, "dead voters must be removed first");
	}
	return refuses_leftover(planner) || settles_expect(planner, server) || settles_rejoin_age(planner) ||
	       makes_room_in_expect(planner) || adds_servers(planner, server);
}

/* ------------------------------------------------------------------------------------------- down */

static const struct server_info *find_target(const struct planner *planner)
{
	const struct kube_statefulset *set = &planner->state->set;

	FOR_EACH_SERVER (info, &planner->diagnosis)
		if (info->server->ordinal == set->ordinal_start + set->replicas - 1)
			return info;
	return NULL;
}

static bool scale_away(struct planner *planner, const struct stop_target *target, const char *how, bool with_its_vote)
{
	const struct server_info *info = target->info;
	const int64_t replicas = planner->state->set.replicas;
	const char *name = info->server->name;
	struct step *step = plan_step(planner, STEP_REPLICAS, name, "replicas %" PRId64 " -> %" PRId64 ": %s %s",
	                              replicas, replicas - 1, name, how);

	step->number = replicas - 1;
	if (info->member && !str_equal(info->member->name, name))
		step->node = xstrdup(info->member->name);
	if (target->voter)
		plan_arithmetic(&step->after, with_its_vote ? -1 : 0, info->live ? -1 : 0);
	return true;
}

/* Plans a step that lowers bootstrap_expect, so that the remaining servers can start again after losing all data. */
static bool lowers_expect(struct planner *planner)
{
	const struct expect_state *expect = &planner->state->expect;
	const int64_t size = cluster_state_size_with(planner->state, planner->goal->replicas);
	const int64_t wanted = size > EXPECT_OF_JOINING ? size : EXPECT_OF_JOINING;
	struct step *step;

	if (!may_adapt_expect(planner) || expect->expect <= wanted)
		return false;
	step = plan_step(planner, STEP_EXPECT, NULL, "change bootstrap_expect from %" PRId64 " to %" PRId64,
	                 expect->expect, wanted);
	step->number = wanted;
	step->waives_age = expect->waives_age;
	step->is_optional = true;
	return true;
}

static bool scales_down(struct planner *planner)
{
	const struct server_info *info = find_target(planner);
	struct stop_target target;

	if (!info)
		return plan_wait(planner, NULL, "the server with the highest ordinal is not in the list of pods");
	if (plan_is_unsettled(planner, info) || plan_check_orphan_voter(planner))
		return true;
	/* Another tool may have added servers to a single one. */
	if (settles_rejoin_age(planner) || lowers_expect(planner))
		return true;
	target = plan_judge_stop(planner, info);
	return plan_stop_server(planner, &target, scale_away);
}

/* -------------------------------------------------------------------------------------- at the end */

static bool sets_min_quorum(struct planner *planner)
{
	const struct autopilot_state *autopilot = &planner->state->autopilot;
	int64_t wanted = cluster_state_size_with(planner->state, planner->goal->replicas) / 2 + 1;
	struct step *step;

	if (!autopilot->known || !autopilot->has_min_quorum || autopilot->min_quorum == wanted ||
	    planner->goal->cannot_set_minimum)
		return false;
	step = plan_step(planner, STEP_MIN_QUORUM, NULL, "autopilot's min_quorum %" PRId64 " -> %" PRId64,
	                 autopilot->min_quorum, wanted);
	step->number = wanted;
	step->through = xstrdup_null(plan_through(planner));
	return true;
}

/*
 * Plans a step that sets bootstrap_expect to the desired number of servers, if a GitOps tool syncs the cluster from
 * manifests that `deploy` renders. Manifests rendered for the new size contain the same value, so the next sync has
 * nothing to change.
 */
static bool matches_render(struct planner *planner)
{
	const struct expect_state *expect = &planner->state->expect;
	const int64_t wanted = planner->goal->replicas;
	struct step *step;

	if (!owner_syncs_render(&planner->state->owner) || !expect->can_change || expect->expect == wanted ||
	    wanted == 1)
		return false;
	step = plan_step(planner, STEP_EXPECT, NULL,
	                 "change bootstrap_expect from %" PRId64 " to %" PRId64
	                 ", to match the manifests once you render them for the new number of servers",
	                 expect->expect, wanted);
	step->number = wanted;
	return true;
}

bool plan_scale(struct planner *planner)
{
	int64_t replicas = planner->state->set.replicas, wanted = planner->goal->replicas;

	if (replicas > wanted)
		return scales_down(planner);
	if (plan_is_unsettled(planner, NULL) || plan_check_orphan_voter(planner))
		return true;
	if (replicas < wanted)
		return scales_up(planner);
	return sets_min_quorum(planner) || matches_render(planner) || settles_rejoin_age(planner) ||
	       deletes_claims(planner);
}
