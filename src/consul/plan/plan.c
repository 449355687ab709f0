/* See include/consul/plan/plan.h: the order of the checks, and what all of them need. */
#include "consul/plan/plan.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>

#include "consul/model/data_volume.h"
#include "consul/observe/not_ready_reason.h"
#include "consul/plan/data_guard.h"
#include "consul/plan/planner.h"
#include "consul/plan/start_guard.h"
#include "util/clock.h"
#include "util/mem.h"

/* Each step brings the goal nearer; a plan without an end is a programming mistake. */
#define STEPS_MAX 100000
/* Pods and claims are listed at different moments: a younger pod may have a claim that the list lacks. */
#define CLAIM_SHOWS_S 20

/* ------------------------------------------------------------------------------------------ names */

const char *rule_name(enum rule rule)
{
	static const char *const names[] = {
		[RULE_NONE] = "none",
		[RULE_QUORUM] = "every step must leave a quorum",
		[RULE_ONE_CHANGE] = "one change at a time",
		[RULE_COULD_RETURN] = "a server that could return is never removed",
		[RULE_AGREEMENT] = "no change without a leader that all servers agree on",
		[RULE_UNKNOWN] = "a server that does not answer counts as dead",
		[RULE_SIZE] = "an odd number of servers, 3 or more",
		[RULE_OLD_DATA] = "no server starts with data that is too old",
		[RULE_DATA] = "the last copy of the data is never erased",
		[RULE_COMES_BACK] = "no server is stopped or added that cannot start",
		[RULE_WRITES] = "no server stops while writes do not commit",
		[RULE_CONNECTS] = "no server stops that could not connect again",
		[RULE_ONE_CLUSTER] = "a joining server never starts a separate cluster",
	};

	return names[rule];
}

void plan_release(struct plan *plan)
{
	step_release(&plan->step);
	free(plan->subject);
	free(plan->text);
	free(plan->hint);
	*plan = (struct plan)PLAN_INIT;
}

int plan_refusal(const struct plan *plan, struct err *err)
{
	if (plan->rule == RULE_NONE)
		err_set(err, ERR_REFUSED, "%s", plan->text);
	else
		err_set(err, ERR_REFUSED, "%s (rule: %s)", plan->text, rule_name(plan->rule));
	if (plan->hint)
		err_hint(err, "%s", plan->hint);
	return err_label(err, "refused");
}

/* --------------------------------------------------------------------------------------- deciding */

static __attribute__((format(printf, 4, 0))) void set_text(struct planning *planning, enum plan_kind kind,
                                                           const struct place *place, const char *format,
                                                           va_list arguments)
{
	struct plan *plan = planning->plan;

	plan->kind = kind;
	plan->text = xvasprintf(format, arguments);
	plan->subject = place ? xstrdup(place->server->name) : NULL;
}

bool plan_wait(struct planning *planning, const struct place *place, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	set_text(planning, PLAN_WAIT, place, format, arguments);
	va_end(arguments);
	return true;
}

bool plan_refuse(struct planning *planning, enum rule rule, bool may_pass, const struct place *place,
                 const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	set_text(planning, PLAN_REFUSE, place, format, arguments);
	va_end(arguments);
	planning->plan->rule = rule;
	planning->plan->may_pass = may_pass;
	return true;
}

bool plan_wait_for(struct planning *planning, const struct place *place)
{
	const struct place *before =
	    place->wanted && !place->server->has_pod ? place_waits_for(&planning->diagnosis, place) : NULL;
	struct waiting waiting = WAITING_INIT;

	if (before)
		return plan_wait(planning, place, "%s: Kubernetes will create its pod when %s is ready (OrderedReady)",
		                 place->server->name, before->server->name);
	waiting_explain(place->server, place->peer != NULL, place->peer && place->peer->voter, &waiting);
	if (waiting.broken && place->wanted) {
		plan_refuse(planning, RULE_ONE_CHANGE, true, place, "%s is not healthy: %s", place->server->name,
		            waiting.reason);
		plan_hint_health(planning, "all servers must be healthy before the next one joins or leaves");
	} else {
		plan_wait(planning, place, "%s: %s", place->server->name, waiting.reason);
	}
	planning->plan->look_at_events = waiting.look_at_events || place->server->pod.deleting;
	planning->plan->broken = waiting.broken;
	waiting_release(&waiting);
	return true;
}

void plan_hint(struct planning *planning, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	replace_string(&planning->plan->hint, where_vtext(snapshot_where(planning->snapshot), format, arguments));
	va_end(arguments);
}

void plan_hint_health(struct planning *planning, const char *what)
{
	plan_hint(planning, "%s; details: kubectl consul health {set}", what);
}

/* Before Kubernetes 1.27 a pod that was created while its old claim still existed never gets a new one. */
static bool has_old_volume(const struct goal *goal, const struct snapshot *snapshot, const struct server *server)
{
	const struct kube_claim *claim = data_home_claim(snapshot, server);

	if (!server->has_pod || server->other)
		return false;
	if (claim)
		return claim->uid && strv_contains(goal->old_claims, claim->uid);
	return snapshot->claims_known && data_home_of(snapshot, server).claim && !server->pod.node &&
	       snapshot->taken_at - server->pod.created_at > CLAIM_SHOWS_S;
}

bool goal_replaces(const struct goal *goal, const struct snapshot *snapshot, const struct server *server)
{
	bool is_old =
	    snapshot_has_old_pod(snapshot, server) && (goal->held_revision || !snapshot_is_held(snapshot, server));

	if (goal->old_claims)
		return has_old_volume(goal, snapshot, server);
	/* Otherwise Kubernetes and this run would each stop a server. */
	if (!goal->created_before || snapshot_is_rolling(snapshot))
		return is_old;
	if (goal->servers && !strv_contains(goal->servers, server->name))
		return false;
	return is_old || (server->has_pod && !server->other && server->pod.created_at < goal->created_before);
}

struct step *plan_step(struct planning *planning, enum step_kind kind, const char *subject, const char *format, ...)
{
	struct step *step = &planning->plan->step;
	va_list arguments;

	planning->plan->kind = PLAN_STEP;
	*step = (struct step){ .kind = kind, .subject = xstrdup_null(subject) };
	step->before = step->after = planning->assessment.quorum;
	va_start(arguments, format);
	step->text = xvasprintf(format, arguments);
	va_end(arguments);
	return step;
}

void plan_arithmetic(struct quorum *quorum, int64_t voters, int64_t live_voters)
{
	quorum->voters += voters;
	quorum->live_voters += live_voters;
	quorum->quorum = quorum->voters / 2 + 1;
	quorum->tolerance = quorum->live_voters > quorum->quorum ? quorum->live_voters - quorum->quorum : 0;
}

/* ------------------------------------------------------------------------------------------ facts */

const struct place *plan_place(const struct diagnosis *diagnosis, const char *name)
{
	FOR_EACH_PLACE (place, diagnosis)
		if (str_equal(place->server->name, name))
			return place;
	return NULL;
}

const char *plan_through(const struct planning *planning, const struct place *except)
{
	const struct diagnosis *diagnosis = &planning->diagnosis;

	FOR_EACH_PLACE (place, diagnosis)
		if (place != except && place->live && place->server == planning->assessment.leader)
			return place->server->name;
	FOR_EACH_PLACE (place, diagnosis)
		if (place != except && place->live && place->peer && place->peer->voter)
			return place->server->name;
	return NULL;
}

const struct kube_claim *plan_claim(const struct snapshot *snapshot, int64_t ordinal, size_t index)
{
	for (size_t i = 0; i < snapshot->claim_count; i++)
		if (snapshot_claim_ordinal(snapshot, snapshot->claims[i].name) == ordinal && index-- == 0)
			return &snapshot->claims[i];
	return NULL;
}

char *plan_claim_age(const struct snapshot *snapshot, const struct kube_claim *claim)
{
	if (claim->created_at <= 0)
		return xstrdup("?");
	return clock_format_age(snapshot->taken_at - claim->created_at);
}

/* --------------------------------------------------------------------------------------- the plan */

/* The size of the cluster counts: the servers of all its StatefulSets. */
static bool is_wrong_size(struct planning *planning)
{
	const struct goal *goal = planning->goal;
	int64_t size = snapshot_size_with(planning->snapshot, goal->replicas), others = size - goal->replicas;

	if (goal->replicas == planning->snapshot->set.replicas || goal->force || (size >= 3 && size % 2 == 1))
		return false;
	if (size < 3)
		plan_refuse(planning, RULE_SIZE, false, NULL,
		            "a cluster of %" PRId64 " server%s stops when one server fails", size,
		            size == 1 ? "" : "s");
	else
		plan_refuse(planning, RULE_SIZE, false, NULL,
		            "%" PRId64 " servers tolerate no more failures than %" PRId64, size, size - 1);
	if (others > 0)
		planning->plan->hint = xasprintf("the other StatefulSets have %" PRId64
		                                 " of these servers: choose %s number here, or add --force",
		                                 others, others % 2 == 0 ? "an odd" : "an even");
	else
		planning->plan->hint = xasprintf("choose %s, or add --force", size < 3 ? "3" : "an odd number");
	return true;
}

/* The step costs no voter, or restarts the only server, which cannot be avoided. */
static bool costs_nothing(const struct step *step)
{
	return step->kind == STEP_RESTART &&
	       (step->before.voters <= 1 ||
	        (step->after.voters == step->before.voters && step->after.live_voters == step->before.live_voters));
}

/* Rule 1 for every step: also where dead voters are not part of this StatefulSet. */
static void check_arithmetic(struct planning *planning)
{
	struct plan *plan = planning->plan;
	struct step step = plan->step;

	if (plan->kind != PLAN_STEP || costs_nothing(&step) ||
	    (step.after.live_voters >= step.after.quorum && step.after.live_voters <= step.after.voters))
		return;
	plan->step = (struct step)STEP_INIT;
	plan_refuse(planning, RULE_QUORUM, true, NULL,
	            "this step would leave %" PRId64 " of %" PRId64 " voters alive, fewer than the quorum of %" PRId64
	            ": %s",
	            step.after.live_voters, step.after.voters, step.after.quorum, step.text);
	plan_hint_health(planning, "dead voters must be removed first");
	step_release(&step);
}

/* Rules 9 and 10 for every step that leads to the stop or the start of a server. */
static void check_symptoms(struct planning *planning)
{
	struct plan *plan = planning->plan;
	struct step step = plan->step;
	bool stops = step.kind == STEP_RESTART || step.kind == STEP_LEAVE || step.kind == STEP_TRANSFER_LEADER ||
	             (step.kind == STEP_DELETE_CLAIM && planning->goal->old_claims) ||
	             (step.kind == STEP_REPLICAS && step.number < planning->snapshot->set.replicas);
	const struct place *victim = stops ? plan_place(&planning->diagnosis, step.subject) : NULL;

	if (plan->kind != PLAN_STEP || (stops ? !victim : step.kind != STEP_REPLICAS) ||
	    !plan_cannot_spare(planning, victim))
		return;
	plan->step = (struct step)STEP_INIT;
	step_release(&step);
}

typedef int step_guard(const struct snapshot *snapshot, const struct goal *goal, const struct step *step,
                       struct err *err);

/* Rules 7 and 8 for every step. */
static void check_guard(struct planning *planning, step_guard *guard, enum rule rule)
{
	_cleanup_err_ struct err err = ERR_INIT;
	struct plan *plan = planning->plan;
	struct step step = plan->step;

	if (plan->kind != PLAN_STEP || guard(planning->snapshot, planning->goal, &step, &err) == 0)
		return;
	plan->step = (struct step)STEP_INIT;
	plan_refuse(planning, rule, err.kind == ERR_UNAVAILABLE, NULL, "%s", err.message);
	plan->hint = TAKE(err.hint);
	step_release(&step);
}

/*
 * Reap removes dead servers while other pods are still stopping, since these may be stuck with their node: it waits for
 * them at the end. Scale waits until nothing else changes.
 */
static bool decides(struct planning *planning)
{
	const struct goal *goal = planning->goal;

	if (goal->kind == GOAL_REAP)
		return plan_distrusts(planning) || plan_cleans(planning) ||
		       (!(goal->servers && goal->servers->count > 0) && plan_is_moving(planning));
	if (goal->kind == GOAL_ROLLOUT)
		return goal->old_claims ? plan_replaces_volumes(planning) : plan_rolls(planning);
	return is_wrong_size(planning) || plan_distrusts(planning) || plan_is_moving(planning) ||
	       plan_cleans(planning) || plan_scales(planning);
}

void plan_next(const struct snapshot *snapshot, const struct goal *goal, struct plan *ret_plan)
{
	struct planning planning = { .snapshot = snapshot, .goal = goal, .plan = ret_plan };

	*ret_plan = (struct plan)PLAN_INIT;
	diagnosis_begin(&planning.diagnosis, snapshot, &planning.assessment);
	if (!decides(&planning))
		ret_plan->kind = PLAN_DONE;
	check_arithmetic(&planning);
	check_guard(&planning, data_guard_step, RULE_DATA);
	check_guard(&planning, comeback_guard_step, RULE_COMES_BACK);
	check_symptoms(&planning);
	diagnosis_release(&planning.diagnosis);
	assessment_release(&planning.assessment);
}

void plan_forward(struct snapshot *snapshot, const struct goal *goal, struct steps *ret_steps, struct plan *ret_last)
{
	_cleanup_strv_ struct strv gone = STRV_INIT;
	_cleanup_free_ char *awaited = NULL;
	struct goal learning = *goal;

	learning.gone = &gone;
	for (;;) {
		plan_next(snapshot, &learning, ret_last);
		if (ret_last->kind == PLAN_WAIT && ret_steps->count == 0 && !ret_steps->waits_for) {
			ret_steps->waits_for = TAKE(ret_last->text);
			awaited = TAKE(ret_last->subject);
			plan_release(ret_last);
			plan_predict_settled(snapshot);
			continue;
		}
		/* How the awaited server comes back is a guess, and no reason to refuse: the run will see it. */
		if (ret_last->kind == PLAN_REFUSE && ret_last->may_pass && !ret_last->broken && ret_steps->count == 0 &&
		    awaited && str_equal(awaited, ret_last->subject)) {
			plan_release(ret_last);
			*ret_last = (struct plan)PLAN_INIT;
			ret_last->kind = PLAN_WAIT;
			ret_last->text = TAKE(ret_steps->waits_for);
			ret_last->subject = TAKE(awaited);
		}
		if (ret_last->kind != PLAN_STEP || ret_steps->count == STEPS_MAX)
			return;
		if (ret_last->step.node)
			strv_add(&gone, ret_last->step.node);
		plan_predict(snapshot, &ret_last->step);
		ret_steps->items = xreallocarray(ret_steps->items, ret_steps->count + 1, sizeof(*ret_steps->items));
		ret_steps->items[ret_steps->count++] = ret_last->step;
		ret_last->step = (struct step)STEP_INIT;
		plan_release(ret_last);
	}
}
