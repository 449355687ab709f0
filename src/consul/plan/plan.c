/* This file defines the order of the planner's checks, and the helper functions that all checks use. */
#include "consul/plan/plan.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/health/conditions.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/plan/data_guard.h"
#include "consul/plan/planner.h"
#include "consul/plan/start_guard.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

/* Each step gets closer to the goal, so a plan can reach this limit only because of a bug. */
#define STEPS_MAX 100000
/* Pods and PVCs are listed at different times, so the PVC of a pod younger than this might be missing from the list. */
#define CLAIM_SHOWS_S 20

/* ------------------------------------------------------------------------------------------ names */

const char *rule_name(enum rule rule)
{
	static const char *const names[] = {
		[RULE_NONE] = "none",
		[RULE_QUORUM] = "every step must preserve the quorum",
		[RULE_ONE_CHANGE] = "one change at a time",
		[RULE_COULD_RETURN] = "a server that could rejoin the cluster is never removed",
		[RULE_AGREEMENT] = "changes require a leader that all servers agree on",
		[RULE_UNKNOWN] = "a server that does not respond is treated as dead",
		[RULE_SIZE] = "an odd number of servers, 3 or more",
		[RULE_OLD_DATA] = "no server starts with data that is too old",
		[RULE_DATA] = "the last copy of the data is never erased",
		[RULE_COMES_BACK] = "no server is stopped or added if its new pod cannot start",
		[RULE_WRITES] = "no server is stopped while writes cannot be committed",
		[RULE_CONNECTS] = "no server is stopped if it would be unable to reconnect to the other servers",
		[RULE_STORES] = "a voter counts toward the quorum only while it stores the leader's log entries",
		[RULE_IN_USE] = "a PVC that another pod uses is not deleted",
		[RULE_FOREIGN_DATA] = "no server runs with the data of another cluster",
		[RULE_DAMAGE] = "a server with damaged data is never restarted or made the leader",
		[RULE_ONE_CLUSTER] = "a joining server never starts a separate cluster",
		[RULE_UNREAD] = "what could not be read is never treated as absent",
	};

	return names[rule];
}

void decision_release(struct decision *decision)
{
	step_release(&decision->step);
	free(decision->subject);
	free(decision->text);
	free(decision->hint);
	*decision = (struct decision)DECISION_INIT;
}

int decision_refusal(const struct decision *decision, struct err *err)
{
	if (decision->rule == RULE_NONE)
		err_set(err, ERR_REFUSED, "%s", decision->text);
	else
		err_set(err, ERR_REFUSED, "%s (rule: %s)", decision->text, rule_name(decision->rule));
	if (decision->hint)
		err_hint(err, "%s", decision->hint);
	return err_label(err, "refused");
}

/* --------------------------------------------------------------------------------------- deciding */

/* This function takes ownership of text. */
static void set_text(struct planner *planner, enum decision_kind kind, const struct server_info *info, char *text)
{
	struct decision *decision = planner->decision;

	decision->kind = kind;
	decision->text = text;
	decision->subject = info ? xstrdup(info->server->name) : NULL;
}

bool plan_wait(struct planner *planner, const struct server_info *info, const char *format, ...)
{
	set_text(planner, DECISION_WAIT, info, FORMAT_ARGUMENTS(format));
	return true;
}

bool plan_refuse(struct planner *planner, enum rule rule, bool is_transient, const struct server_info *info,
                 const char *format, ...)
{
	set_text(planner, DECISION_REFUSE, info, FORMAT_ARGUMENTS(format));
	planner->decision->rule = rule;
	planner->decision->is_transient = is_transient;
	return true;
}

/*
 * Returns true if the server's next progress will show in its pod. That is not the case for a server that runs and is
 * not a Raft peer yet, because it may need a step to join. A stopping server that does not leave by itself can also
 * need a step (plan_saves_quorum).
 */
static bool shows_in_pod(const struct planner *planner, const struct server_info *info)
{
	if (!info->running)
		return true;
	if (info->server->pod.deleting)
		return plan_judge_stop(planner, info).leaves_cleanly;
	return info->peer && !info->server->pod.ready;
}

bool plan_wait_for(struct planner *planner, const struct server_info *info)
{
	const struct server_info *before =
	    info->wanted && !info->server->has_pod ? server_waits_for(&planner->diagnosis, info) : NULL;
	_cleanup_(not_ready_release) struct not_ready not_ready = NOT_READY_INIT;

	if (before)
		return plan_wait(planner, info, "%s: Kubernetes will create its pod when %s is ready (OrderedReady)",
		                 info->server->name, before->server->name);
	not_ready_explain(info->server, info->peer != NULL, info->peer && info->peer->voter, &not_ready);
	if (not_ready.broken && info->wanted) {
		plan_refuse(planner, RULE_ONE_CHANGE, true, info, "%s is not healthy: %s", info->server->name,
		            not_ready.reason);
		plan_hint_health(planner, "all servers must be healthy before the next one joins or leaves");
	} else {
		plan_wait(planner, info, "%s: %s", info->server->name, not_ready.reason);
	}
	planner->decision->awaits_pod = shows_in_pod(planner, info);
	planner->decision->needs_events = not_ready.needs_events || info->server->pod.deleting;
	planner->decision->broken = not_ready.broken;
	return true;
}

bool plan_hint(struct planner *planner, const char *format, ...)
{
	replace_string(&planner->decision->hint, PRINTED_ARGUMENTS(cluster_state_target(planner->state), format));
	return true;
}

bool plan_hint_health(struct planner *planner, const char *what)
{
	planner->decision->precondition = what;
	return plan_hint(planner, "%s; details: kubectl consul health {set}", what);
}

/*
 * Returns true if the server's PVC is one of goal->old_claims. Also returns true for an unscheduled pod whose PVC is
 * still missing after CLAIM_SHOWS_S seconds: before Kubernetes 1.27, a pod that was created while its old PVC still
 * existed never gets a new PVC.
 */
static bool has_old_volume(const struct goal *goal, const struct cluster_state *state, const struct server *server)
{
	const struct kube_claim *claim = data_volume_claim(state, server);

	if (!server->has_pod || server->other)
		return false;
	if (claim)
		return claim->uid && strv_contains(goal->old_claims, claim->uid);
	return state->claims_known && data_volume_of(state, server).claim && !server->pod.node &&
	       state->taken_at - server->pod.created_at > CLAIM_SHOWS_S;
}

bool goal_replaces(const struct goal *goal, const struct cluster_state *state, const struct server *server)
{
	bool is_old =
	    cluster_state_has_old_pod(state, server) && (goal->held_revision || !cluster_state_is_held(state, server));

	if (goal->old_claims)
		return has_old_volume(goal, state, server);
	if (goal->sealed_only)
		return condition_is_sealed(state, server);
	/*
	 * During a Kubernetes rolling update, select only outdated pods. If an up-to-date pod were also selected,
	 * Kubernetes and the plugin would each stop a server at the same time.
	 */
	if (!goal->created_before || cluster_state_is_rolling(state))
		return is_old;
	if (goal->servers && !strv_contains(goal->servers, server->name))
		return false;
	return is_old || (server->has_pod && !server->other && server->pod.created_at < goal->created_before);
}

struct step *plan_step(struct planner *planner, enum step_kind kind, const char *subject, const char *format, ...)
{
	struct step *step = &planner->decision->step;

	planner->decision->kind = DECISION_STEP;
	*step = (struct step){ .kind = kind, .subject = xstrdup_null(subject) };
	step->before = step->after = planner->assessment.quorum;
	step->text = FORMAT_ARGUMENTS(format);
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

const struct server_info *plan_server(const struct diagnosis *diagnosis, const char *name)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (str_equal(info->server->name, name))
			return info;
	return NULL;
}

const char *plan_through(const struct planner *planner)
{
	const struct diagnosis *diagnosis = &planner->diagnosis;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->live && info->server == planner->assessment.leader)
			return info->server->name;
	FOR_EACH_SERVER (info, diagnosis)
		if (info->live && info->peer && info->peer->voter)
			return info->server->name;
	return NULL;
}

const struct kube_claim *plan_claim(const struct cluster_state *state, int64_t ordinal, size_t index)
{
	for (size_t i = 0; i < state->claim_count; i++)
		if (cluster_state_claim_ordinal(state, state->claims[i].name) == ordinal && index-- == 0)
			return &state->claims[i];
	return NULL;
}

char *plan_claim_age(const struct cluster_state *state, const struct kube_claim *claim)
{
	if (claim->created_at <= 0)
		return xstrdup("?");
	return clock_format_age(state->taken_at - claim->created_at);
}

/* --------------------------------------------------------------------------------------- the plan */

/* Refuses an even size or a size below 3. The size includes the servers of all of the cluster's StatefulSets. */
static bool is_wrong_size(struct planner *planner)
{
	const struct goal *goal = planner->goal;
	int64_t size = cluster_state_size_with(planner->state, goal->replicas), others = size - goal->replicas;

	if (goal->replicas == planner->state->set.replicas || goal->force || (size >= 3 && size % 2 == 1))
		return false;
	if (size < 3)
		plan_refuse(planner, RULE_SIZE, false, NULL,
		            "a cluster of %" PRId64 " server%s stops working when one server fails", size,
		            PLURAL(size));
	else
		plan_refuse(planner, RULE_SIZE, false, NULL,
		            "%" PRId64 " servers tolerate the same number of failures as %" PRId64 " servers", size,
		            size - 1);
	if (others > 0)
		planner->decision->hint =
		    xasprintf("this total includes the servers of the cluster's other StatefulSets (%" PRId64
		              "): choose %s number of servers for this StatefulSet, or add --force",
		              others, others % 2 == 0 ? "an odd" : "an even");
	else
		planner->decision->hint = xasprintf("choose %s, or add --force", size < 3 ? "3" : "an odd number");
	return true;
}

/*
 * Returns true if the step is a restart that needs no quorum check. Either the restart removes no live voter, or it
 * restarts the only server, so that an outage is unavoidable.
 */
static bool costs_nothing(const struct step *step)
{
	return step->kind == STEP_RESTART &&
	       (step->before.voters <= 1 ||
	        (step->after.voters == step->before.voters && step->after.live_voters == step->before.live_voters));
}

/*
 * Refuses a step that would leave fewer live voters than the quorum (rule 1). Dead voters outside this StatefulSet also
 * count as voters. These steps are exempt: the restart of the only voter, a restart that changes neither the number of
 * voters nor the number of live voters, and a step with needs_no_quorum or has_no_vote.
 */
static void check_arithmetic(struct planner *planner)
{
	struct decision *decision = planner->decision;
	struct step step = decision->step;

	if (decision->kind != DECISION_STEP)
		return;
	if (costs_nothing(&step) || step.needs_no_quorum || step.has_no_vote)
		return;
	if (step.after.live_voters >= step.after.quorum && step.after.live_voters <= step.after.voters)
		return;
	plan_refuse(planner, RULE_QUORUM, true, NULL,
	            "this step would leave %" PRId64 " of %" PRId64 " voters alive, fewer than the quorum of %" PRId64
	            ": %s",
	            step.after.live_voters, step.after.voters, step.after.quorum, step.text);
	plan_hint_health(planner, "dead voters must be removed first");
	step_release(&decision->step);
}

/*
 * Checks safety rules 9 and 10 (consul/plan/plan.h) if the planned step leads to stopping or starting a server. The
 * cluster must be committing writes, and a starting server must be able to connect to the other servers. Otherwise, the
 * step is replaced with a refusal.
 */
static void check_symptoms(struct planner *planner)
{
	struct decision *decision = planner->decision;
	struct step step = decision->step;
	bool stops = step_stops_server(planner->state, planner->goal, &step);
	const struct server_info *target = stops ? plan_server(&planner->diagnosis, step.subject) : NULL;
	const bool adds = !stops && step.kind == STEP_REPLICAS;

	if (decision->kind != DECISION_STEP)
		return;
	if (!target && !adds)
		return;
	if (step.needs_no_quorum || step.has_no_vote)
		return;
	if (plan_check_writes(planner, target))
		step_release(&decision->step);
}

/* Replaces a step that stops or adds a server with a refusal or a leadership transfer, if rule 14 requires that. */
static void check_damage(struct planner *planner)
{
	struct decision planned = *planner->decision;
	const struct server_info *target = NULL;

	if (planned.kind != DECISION_STEP)
		return;
	if (step_stops_server(planner->state, planner->goal, &planned.step))
		target = plan_server(&planner->diagnosis, planned.step.subject);
	if (!target && planned.step.kind != STEP_REPLICAS)
		return;
	*planner->decision = (struct decision)DECISION_INIT;
	if (plan_check_damage(planner, target))
		decision_release(&planned);
	else
		*planner->decision = planned;
}

typedef int step_guard(const struct cluster_state *state, const struct goal *goal, const struct step *step,
                       struct err *err);

/*
 * Replaces the planned step with a refusal if the guard rejects the step. The guards check that no data is lost and
 * that new pods can start (safety rules 7 and 8 in consul/plan/plan.h).
 */
static void check_guard(struct planner *planner, step_guard *guard, enum rule rule)
{
	_cleanup_err_ struct err err = ERR_INIT;
	struct decision *decision = planner->decision;

	if (decision->kind != DECISION_STEP || guard(planner->state, planner->goal, &decision->step, &err) == 0)
		return;
	step_release(&decision->step);
	plan_refuse(planner, rule, err.kind == ERR_UNAVAILABLE, NULL, "%s", err.message);
	decision->hint = TAKE(err.hint);
}

/* Returns whether a server may have foreign data, which only the missing list of PVCs would show. */
static bool may_hide_foreign_data(const struct cluster_state *state)
{
	const struct lineage *lineage = &state->lineage;
	const bool is_outdated =
	    lineage->at > 0 && lineage->at < state->taken_at && cluster_state_claimed_leader(state);

	return err_is_transient(gaps_error(&state->gaps, GAP_KEY_CLAIMS)) &&
	       (is_outdated || lineage_has_suspects(lineage));
}

bool plan_check_foreign_data(struct planner *planner)
{
	const struct cluster_state *state = planner->state;
	const struct goal *goal = planner->goal;
	const struct server_info *foreign = NULL;
	bool replaces_own = false;

	if (may_hide_foreign_data(state))
		return plan_lacks_claims(planner);
	FOR_EACH_SERVER (info, &planner->diagnosis) {
		const struct server *server = info->server;
		const bool may_be_live = server->container && server->container->running && !server->pod.deleting;

		if (!lineage_is_foreign(state, server))
			replaces_own |= goal->old_claims && may_be_live && goal_replaces(goal, state, server);
		else if (info->wanted && (goal->kind != GOAL_SCALE || server->other ||
		                          cluster_state_would_want(state, server->ordinal, goal->replicas)))
			foreign = info;
	}
	/* plan_check_agreement refuses a server that follows another leader. */
	if (!foreign || (goal->old_claims && !replaces_own) || diagnosis_is_stranger(&planner->diagnosis, foreign))
		return false;
	plan_refuse(planner, RULE_FOREIGN_DATA, false, foreign, "%s uses the data of a lost or separate cluster",
	            foreign->server->name);
	return plan_hint_health(planner, "replace or remove that server first");
}

/*
 * Runs the planning functions for the goal, and returns true as soon as one of them has made a decision. The order
 * depends on the goal. `reap` removes dead servers without first waiting for terminating pods, because those pods might
 * be stuck on a failed node. It waits for them at the end, unless the user named the servers to remove. `scale` first
 * waits until no other change is in progress.
 */
static bool decides(struct planner *planner)
{
	const struct goal *goal = planner->goal;

	if (goal->kind == GOAL_REAP) {
		const bool names_servers = goal->servers && goal->servers->count > 0;

		if (plan_check_agreement(planner) || plan_reap(planner))
			return true;
		return !names_servers && plan_check_in_progress(planner);
	}
	if (goal->kind == GOAL_UNBLOCK)
		return plan_unblock(planner);
	if (plan_check_foreign_data(planner) || plan_registers_again(planner))
		return true;
	if (goal->kind == GOAL_ROLLOUT)
		return goal->old_claims ? plan_replaces_volumes(planner) : plan_rollout(planner);
	return is_wrong_size(planner) || plan_check_agreement(planner) || plan_check_in_progress(planner) ||
	       plan_reap(planner) || plan_scale(planner);
}

void plan_next(const struct cluster_state *state, const struct goal *goal, struct decision *ret_decision)
{
	struct planner planner = { .state = state, .goal = goal, .decision = ret_decision };

	*ret_decision = (struct decision)DECISION_INIT;
	diagnosis_begin(&planner.diagnosis, state, &planner.assessment);
	if (!decides(&planner))
		ret_decision->kind = DECISION_DONE;
	check_arithmetic(&planner);
	check_guard(&planner, data_guard_step, RULE_DATA);
	check_guard(&planner, start_guard_guard_step, RULE_COMES_BACK);
	check_symptoms(&planner);
	check_damage(&planner);
	diagnosis_release(&planner.diagnosis);
	assessment_release(&planner.assessment);
}

void plan_forward(struct cluster_state *state, const struct goal *goal, struct steps *ret_steps,
                  struct decision *ret_last)
{
	_cleanup_strv_ struct strv gone = STRV_INIT;
	_cleanup_free_ char *awaited = NULL;
	struct goal learning = *goal;
	bool has_cured = false;

	learning.gone = &gone;
	for (;;) {
		plan_next(state, &learning, ret_last);
		if (ret_last->kind == DECISION_WAIT && ret_steps->count == 0 && !ret_steps->waits_for) {
			ret_steps->waits_for = TAKE(ret_last->text);
			awaited = TAKE(ret_last->subject);
			decision_release(ret_last);
			plan_predict_settled(state);
			continue;
		}
		/*
		 * If the plan began by waiting for a server, planning continued with a predicted state of that server.
		 * A temporary refusal because of the same server is then based only on that prediction, so report the
		 * original wait instead. The server's actual state is observed when the plan is executed.
		 */
		if (ret_last->kind == DECISION_REFUSE && ret_last->is_transient && !ret_last->broken &&
		    ret_steps->count == 0 && awaited && str_equal(awaited, ret_last->subject)) {
			decision_release(ret_last);
			ret_last->kind = DECISION_WAIT;
			ret_last->text = TAKE(ret_steps->waits_for);
			ret_last->subject = TAKE(awaited);
		}
		/*
		 * has_cured is true if an earlier step restarts a server that cannot store data. The plan cannot
		 * predict when writes will be committed again after that restart. A temporary refusal that follows the
		 * restart is therefore reported as a wait.
		 */
		if (ret_last->kind == DECISION_REFUSE && ret_last->is_transient && has_cured)
			ret_last->kind = DECISION_WAIT;
		if (ret_last->kind != DECISION_STEP || ret_steps->count == STEPS_MAX)
			return;
		has_cured |= ret_last->step.needs_no_quorum;
		if (ret_last->step.node)
			strv_add(&gone, ret_last->step.node);
		plan_predict(state, &ret_last->step);
		*ARRAY_PUSH(ret_steps->items, ret_steps->count) = ret_last->step;
		ret_last->step = (struct step)STEP_INIT;
		decision_release(ret_last);
	}
}
