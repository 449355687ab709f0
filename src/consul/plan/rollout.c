/* Replaces the pods of older revisions, or on old volumes, one after the other: see include/consul/plan/planner.h. */
#include <inttypes.h>

#include "consul/model/data_volume.h"
#include "consul/observe/not_ready_reason.h"
#include "consul/plan/planner.h"
#include "util/format.h"
#include "util/mem.h"

/* A container that is not ready and has ended so often, the last time so recently, will hardly become ready. */
#define CRASHES_MIN   2
#define CRASHED_AGO_S ((int64_t)5 * 60)

/* ------------------------------------------------------------------------------------------ facts */

/* This run deletes the pods, not Kubernetes. */
static bool is_ours_to_roll(const struct planning *planning)
{
	const struct snapshot *snapshot = planning->snapshot;

	return str_equal(snapshot->set.update_strategy, "OnDelete") ||
	       (planning->goal->created_before && !snapshot_is_rolling(snapshot));
}

static bool is_old(const struct planning *planning, const struct place *place)
{
	return place->wanted && place->server->ordinal >= 0 &&
	       goal_replaces(planning->goal, planning->snapshot, place->server);
}

static bool is_live_voter(const struct place *place)
{
	return place->live && place->peer && place->peer->voter;
}

static bool crashes(const struct planning *planning, const struct place *place)
{
	const struct kube_container *container = place->server->container;

	return container && container->restarts >= CRASHES_MIN && !place->server->pod.ready &&
	       planning->snapshot->taken_at - container->last_finished_at < CRASHED_AGO_S;
}

/* Nothing runs in its pod. A container that has ended only once does not count: Kubernetes restarts it. */
static bool stays_down(const struct place *place)
{
	const struct kube_container *container = place->server->container;

	return !place->running && !(str_equal(place->server->pod.phase, "Running") && container &&
	                            !container->waiting_reason && container->restarts < CRASHES_MIN);
}

/* Nothing runs in its pod, and Kubernetes cannot start it. */
static bool is_hopeless(const struct place *place)
{
	struct waiting waiting = WAITING_INIT;
	bool broken;

	waiting_explain(place->server, false, false, &waiting);
	broken = waiting.broken || place->server->pod.unscheduled_message;
	waiting_release(&waiting);
	return broken && stays_down(place) && !place->server->pod.deleting;
}

/* With OrderedReady Kubernetes creates no pod while a lower one is down, and that one waits to be replaced. */
static bool is_held_up(const struct planning *planning, const struct place *place)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	if (place->server->has_pod || str_equal(planning->snapshot->set.pod_management, "Parallel"))
		return false;
	FOR_EACH_PLACE (below, diagnosis)
		if (below->server->ordinal < place->server->ordinal && is_old(planning, below) && stays_down(below))
			return true;
	return false;
}

/* ----------------------------------------------------------------------------------------- replacing */

static bool restart(struct planning *planning, const struct victim *victim, const char *how, bool with_its_vote)
{
	const char *name = victim->place->server->name;
	const struct kube_claim *claim =
	    planning->goal->old_claims ? data_home_claim(planning->snapshot, victim->place->server) : NULL;
	bool counts = victim->voter && victim->place->live;
	struct step *step;

	/* Kubernetes keeps the claim until the pod is gone. */
	if (claim && !claim->deleting)
		return plan_deletes_claim(planning, claim, name);
	step = plan_step(planning, STEP_RESTART, name, "replace %s: it %s", name, how);
	step->object = xstrdup(name);
	step->uid = xstrdup_null(victim->place->server->pod.uid);
	plan_arithmetic(&step->after, with_its_vote && victim->voter ? -1 : 0, counts ? -1 : 0);
	return true;
}

/* No other server can take over from the only one. */
static bool is_alone(const struct planning *planning)
{
	return planning->assessment.quorum.voters <= 1 && snapshot_size(planning->snapshot) == 1;
}

static bool restart_dead(struct planning *planning, const struct place *place)
{
	struct victim victim = plan_judge_victim(planning, place);

	return restart(planning, &victim, "does not run", false);
}

/* All servers that have been replaced must be healthy; dead servers with old pods are replaced next. */
static bool are_new_ones_unsettled(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->wanted && !is_old(planning, place) && !is_held_up(planning, place) &&
		    plan_is_server_unsettled(planning, place))
			return true;
	return false;
}

static bool replaces(struct planning *planning, const struct place *place)
{
	struct victim victim;

	if (!place->running)
		return are_new_ones_unsettled(planning) || restart_dead(planning, place);
	if (plan_is_unsettled(planning, place) || plan_has_dead_stranger(planning))
		return true;
	victim = plan_judge_victim(planning, place);
	if (is_alone(planning))
		return restart(planning, &victim, "restarts, and writes stop meanwhile", false);
	return plan_takes_away(planning, &victim, restart);
}

/*
 * First a server that is no live voter: that costs nothing, and is how a bad template is rolled back. The lowest
 * ordinal first, since with OrderedReady Kubernetes creates no pod while a lower one is not ready. Then the followers
 * from the highest ordinal, and the leader last: so leadership moves only once.
 */
static const struct place *find_next(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	const struct place *leader = NULL, *follower = NULL, *idle = NULL;

	FOR_EACH_PLACE (place, diagnosis) {
		if (!is_old(planning, place))
			continue;
		if (stays_down(place))
			return place;
		if (!idle && !is_live_voter(place))
			idle = place;
		if (place->server == planning->assessment.leader)
			leader = place;
		else
			follower = place;
	}
	return idle ? idle : follower ? follower : leader;
}

/* --------------------------------------------------------------------------------------- in between */

static bool refuse_crashing(struct planning *planning, const struct place *place)
{
	const struct kube_container *container = place->server->container;
	const char *said = place->server->last_words, *why = said ? said : container->last_reason;
	const char *separator = said ? ": " : ", ";

	plan_refuse(planning, RULE_ONE_CHANGE, true, place,
	            "%s is not healthy: its container has ended %" PRId64
	            " times, the last time with exit code %" PRId64 "%s%s",
	            place->server->name, container->restarts, container->last_exit_code, why ? separator : "",
	            why ? why : "");
	plan_hint_health(planning, "all servers must be healthy before the next one is replaced");
	planning->plan->broken = true;
	return true;
}

/* A pod that stops, starts, or cannot start. The plan replaces old pods instead of waiting for them. */
static bool waits_for_pod(struct planning *planning, const struct place *place)
{
	if (is_held_up(planning, place))
		return false;
	if (!place->server->has_pod || place->server->pod.deleting)
		return plan_wait_for(planning, place);
	if (is_old(planning, place))
		return false;
	if (crashes(planning, place))
		return refuse_crashing(planning, place);
	return !place->running && plan_wait_for(planning, place);
}

static bool waits_for_pods(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->wanted && waits_for_pod(planning, place))
			return true;
	return false;
}

/* A server votes again although its pod is being deleted, and the quorum needs its vote. */
static bool saves_quorum(struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place->wanted && place->server->pod.deleting && !is_alone(planning) &&
		    plan_saves_quorum(planning, place))
			return true;
	return false;
}

static const struct place *find_hopeless(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	const struct kube_statefulset *set = &planning->snapshot->set;

	if (!is_ours_to_roll(planning) || set->observed_generation < set->generation || set->claim_templates.count == 0)
		return NULL;
	FOR_EACH_PLACE (place, diagnosis) {
		/* Kubernetes creates it when the pods below it are ready: they come first. */
		if (place->wanted && !place->server->has_pod)
			return NULL;
		if (is_old(planning, place) && is_hopeless(place))
			return place;
	}
	return NULL;
}

/*
 * A lost answer, an election, or a peer change that has not reached all servers passes. A bad template does not. As
 * long as one server names a leader, or a quorum is alive, the rollout waits: the server that was replaced last may be
 * healthy, and the next one must not be restarted before that is known.
 */
static bool may_be_passing(const struct planning *planning)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;
	const struct quorum *quorum = &planning->assessment.quorum;

	FOR_EACH_PLACE (place, diagnosis) {
		const struct view *view = &place->server->view;

		if (place->running && (!view->self_known || view->self.leader_address))
			return true;
	}
	return quorum->known && quorum->live_voters >= quorum->quorum;
}

/*
 * There is no leader, or no server answers: perhaps because of the template. Pods that are starting are waited for, as
 * always. A pod in which nothing can run is replaced if its data is on a claim. This is the one exception to rule 5:
 * without it there would be no way back from a template with which no server starts.
 */
static void revive(struct planning *planning)
{
	struct plan distrust = *planning->plan;
	const struct place *hopeless;
	bool decided;

	if (!distrust.may_pass || may_be_passing(planning))
		return;
	*planning->plan = (struct plan)PLAN_INIT;
	decided = waits_for_pods(planning);
	hopeless = decided ? NULL : find_hopeless(planning);
	if (hopeless)
		decided = restart_dead(planning, hopeless);
	if (decided)
		plan_release(&distrust);
	else
		*planning->plan = distrust;
}

/*
 * With OrderedReady Kubernetes replaces no pod while another one is not ready, not even that one after the template was
 * repaired: the user has to delete it.
 */
static bool wait_for_update(struct planning *planning, const struct place *next)
{
	const char *name = next->server->name;

	if (str_equal(planning->snapshot->set.pod_management, "Parallel") || !is_hopeless(next))
		return plan_wait(planning, next, "a rolling update is in progress: Kubernetes has not replaced %s yet",
		                 name);
	plan_refuse(planning, RULE_ONE_CHANGE, true, next,
	            "a rolling update is stuck: Kubernetes waits until %s is ready (OrderedReady), but it does not run",
	            name);
	plan_hint(planning, "recreate the pod with the new template: kubectl delete pod %s {namespace}", name);
	planning->plan->broken = true;
	return true;
}

bool plan_rolls(struct planning *planning)
{
	const struct place *next;

	if (plan_distrusts(planning)) {
		revive(planning);
		return true;
	}
	if (plan_is_moving(planning) || saves_quorum(planning) || waits_for_pods(planning))
		return true;
	next = find_next(planning);
	if (!next)
		return plan_is_unsettled(planning, NULL);
	if (!is_ours_to_roll(planning))
		return wait_for_update(planning, next);
	return replaces(planning, next);
}

/* ------------------------------------------------------------------------------------------- volumes */

static bool are_too_few(struct planning *planning)
{
	const struct snapshot *snapshot = planning->snapshot;
	int64_t size = snapshot_size(snapshot);

	if (size >= 3)
		return false;
	plan_refuse(planning, RULE_DATA, false, NULL,
	            "a server gets a new volume only while two others have the data, and %s",
	            size == 2 ? "there are only 2 servers" : "there is only one server");
	plan_hint(planning, "add servers first, and remove them afterwards: kubectl consul scale %" PRId64 " {set}",
	          snapshot->set.replicas + 3 - size);
	return true;
}

/* Rule 3: Kubernetes ends a pod only through its node. */
static bool is_out_of_reach(struct planning *planning, const struct place *place)
{
	_cleanup_free_ char *node = NULL;

	if (!place->server->pod.node_lost || place->answered || !place->server->pod.node)
		return false;
	node = shell_word(place->server->pod.node);
	plan_refuse(planning, RULE_COULD_RETURN, false, place, "%s may still run: its node %s is NotReady",
	            place->server->name, place->server->pod.node);
	plan_hint(
	    planning,
	    "if the node will never return, make sure that it is off, and delete it first: kubectl delete node %s "
	    "{context}\nKubernetes then takes about a minute to remove the pod",
	    node);
	return true;
}

bool plan_replaces_volumes(struct planning *planning)
{
	const struct place *next;

	if (plan_lacks_claims(planning) || plan_distrusts(planning))
		return true;
	next = find_next(planning);
	if (next && (are_too_few(planning) || is_out_of_reach(planning, next)))
		return true;
	if (plan_is_moving(planning) || saves_quorum(planning) || waits_for_pods(planning) ||
	    plan_cleans_peers(planning))
		return true;
	if (!next)
		return plan_is_unsettled(planning, NULL);
	/* A server that does not start holds the update up. */
	if (snapshot_is_rolling(planning->snapshot) && !stays_down(next))
		return plan_wait(planning, NULL, "the end of a rolling update");
	return replaces(planning, next);
}
