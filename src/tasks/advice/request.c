/* This file asks the planner of each recommended command whether it accepts the observed state. */
#include "tasks/advice/advice.h"

#include "consul/plan/upgrade.h"
#include "consul/model/damage.h"
#include "consul/plan/data_guard.h"
#include "consul/plan/plan.h"
#include "consul/plan/request.h"
#include "tasks/rotate/plan.h"
#include "tasks/rotate/token_plan.h"

/* The remaining checks of a rotation need the Secrets, which `health` does not read. */
static int check_rotation(const struct cluster_state *state, enum requested_change kind, struct err *err)
{
	const struct change_request change = { .kind = kind, .is_on_chart = state->owner.is_chart };
	const struct rotation_request request = { .certificates = kind == REQUESTED_CERTIFICATE,
		                                  .authority = kind == REQUESTED_CA,
		                                  .gossip_key = kind == REQUESTED_GOSSIP_KEY };
	/* The state is a shallow copy, and must not be released. */
	const struct rotation_observed observed = { .state = *state, .is_chart = state->owner.is_chart };

	if (unfinished_check(&state->unfinished, &change, "start a rotation", cluster_state_target(state), err) < 0)
		return -1;
	if (rotation_check_servers(&request, &observed, err) == 0)
		return 0;
	free(TAKE(err->hint)); /* The hint only refers to `health`. */
	return -1;
}

static int check_token_rotation(const struct cluster_state *state, struct err *err)
{
	_cleanup_(token_rotation_plan_release) struct token_rotation_plan plan = { 0 };
	const struct token_rotation_request request = { .only = &(struct strv)STRV_INIT };

	return token_rotation_begin(&request, state, "", &plan, err);
}

/* New settings need a rollout. Whether larger volumes need one depends on the StorageClass, which is not in the state.
 */
static int check_deploy(const struct cluster_state *state, const struct advice *advice, struct err *err)
{
	const char *action = advice->change.changes_volumes ? "change the volumes" : "change other settings";

	if (unfinished_check(&state->unfinished, &advice->change, action, cluster_state_target(state), err) < 0)
		return -1;
	if (advice->change.changes_volumes || !data_guard_has_had_leader(state))
		return 0;
	return request_check_goal(state, advice, err);
}

/*
 * Asks for the next step that replaces an outdated pod. A wait or a temporary refusal does not count, because the
 * deploy may still be running. The objects that new pods need are not checked, because the deploy applies them first.
 */
static int check_resumed_deploy(const struct cluster_state *state, struct err *err)
{
	const struct goal goal = { .kind = GOAL_ROLLOUT, .unchecked = true };
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;

	plan_next(state, &goal, &decision);
	if (decision.kind != DECISION_REFUSE || decision.is_transient)
		return 0;
	/* A deploy renews expired certificates before it restarts a server. */
	if (decision.rule == RULE_CONNECTS)
		return 0;
	return err_set(err, ERR_REFUSED, "%s", decision.text);
}

static int check_rollback(const struct cluster_state *state, struct err *err)
{
	const char *image = state->diagnostics.investigation.template_change.from_image;
	const struct server *damaged = damage_find(state);
	_cleanup_(upgrade_release) struct upgrade upgrade = UPGRADE_INIT;

	if (damaged && !cluster_state_has_old_pod(state, damaged))
		return err_set(err, ERR_REFUSED, "it would restart %s, whose Raft log is damaged", damaged->name);
	if (!image)
		return 0;
	upgrade_judge(state, image, &upgrade);
	return upgrade.refusal ? err_set(err, ERR_REFUSED, "%s", upgrade.refusal) : 0;
}

int request_check(const struct cluster_state *state, const struct advice *advice, struct err *err)
{
	if (advice->kind == ADVICE_ROLLBACK)
		return check_rollback(state, err);
	if (state->set.workload != KUBE_STATEFULSET)
		return err_set(err, ERR_REFUSED, "the servers run in a %s", kube_workload_kind(state->set.workload));
	if (advice->kind == ADVICE_ROTATE_CERTS)
		return check_rotation(state, REQUESTED_CERTIFICATE, err);
	if (advice->kind == ADVICE_ROTATE_CA)
		return check_rotation(state, REQUESTED_CA, err);
	if (advice->kind == ADVICE_ROTATE_GOSSIP_KEY)
		return check_rotation(state, REQUESTED_GOSSIP_KEY, err);
	if (advice->kind == ADVICE_ROTATE_TOKENS)
		return check_token_rotation(state, err);
	if (advice->kind == ADVICE_DEPLOY)
		return check_deploy(state, advice, err);
	if (advice->kind == ADVICE_RESUME)
		return check_resumed_deploy(state, err);
	return request_check_goal(state, advice, err);
}
