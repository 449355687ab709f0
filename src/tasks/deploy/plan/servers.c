/*
 * This file checks the stages against the observed state of the servers. It checks the safety rules and the Consul
 * versions, and predicts the order of restarts.
 */
#include "consul/health/assess.h"
#include "consul/model/damage.h"
#include "consul/plan/applications.h"
#include "consul/plan/data_guard.h"
#include "consul/plan/start_guard.h"
#include "planner.h"

bool stage_may_query(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.self_err.kind != ERR_FORBIDDEN || server->view.status.known)
			return true;
	return state->server_count == 0;
}

static void add_losses(struct stage_planner *planner, struct deploy_stage *stage, const struct goal *goal)
{
	const struct cluster_state *state = &planner->observed->servers;

	applications_goal_notes(state, goal, &stage->losses, &stage->notes);
	start_guard_notes(state, goal, &planner->plan->doubts);
}

static bool refuses_in_advance(const struct stage_planner *planner, const struct goal *goal,
                               const struct decision *last, bool is_lenient)
{
	if (last->rule == RULE_DATA || last->rule == RULE_COMES_BACK)
		return true;
	if (last->rule == RULE_DAMAGE && !planner->request->unchecked)
		return true;
	/*
	 * With --skip-preflight, the objects are applied even if the servers cannot be restarted yet. The option does
	 * not override a refusal in a stage that replaces PVCs.
	 */
	if (is_lenient || (planner->request->unchecked && !goal->old_claims))
		return false;
	return !last->is_transient || !planner->has_restarted;
}

void stage_predict(struct stage_planner *planner, struct deploy_stage *stage, const struct goal *goal, bool is_lenient)
{
	_cleanup_(steps_release) struct steps steps = STEPS_INIT;
	_cleanup_(decision_release) struct decision last = DECISION_INIT;
	const struct deploy_stage *objects = deploy_find_stage(planner->plan, STAGE_OBJECTS);
	struct err reason = ERR_INIT;

	if (!planner->can_predict)
		return;
	if (planner->observed->is_inspected)
		add_losses(planner, stage, goal);
	plan_forward(&planner->observed->servers, goal, &steps, &last);
	ARRAY_FOR_EACH (step, steps.items, steps.count) {
		if (step->kind == STEP_RESTART)
			strv_add_once(&stage->restarts, step->object);
		if (step->kind == STEP_EXPECT)
			stage_writes(planner, stage, "configmap", "-server");
		if (step->kind == STEP_REGISTER)
			strv_addf(&stage->writes, "secret/%s-kubectl-consul-registrations", step->object);
	}
	planner->can_predict = last.kind == DECISION_DONE;
	stage->is_order_known = planner->can_predict && !planner->has_restarted;
	if (last.kind != DECISION_REFUSE || !refuses_in_advance(planner, goal, &last, is_lenient))
		return;
	decision_refusal(&last, &reason);
	if (last.rule == RULE_COMES_BACK) {
		stage_refuse(planner, stage, OBSTACLE_REQUEST, &reason);
		return;
	}
	if (last.rule != RULE_DATA && objects && !objects->is_routine)
		err_add_hint(&reason, "no object was changed; to apply the objects anyway", "add --skip-preflight");
	stage_refuse(planner, stage, last.is_transient ? OBSTACLE_TRANSIENT : OBSTACLE_SERVERS, &reason);
}

void stage_restarts_too(struct deploy_stage *stage, const char *server)
{
	stage->is_order_known &= strv_contains(&stage->restarts, server);
	strv_add_once(&stage->restarts, server);
}

static int refuse_silence(const struct cluster_state *state, const struct err *reason, struct err *err)
{
	err_set(err, ERR_REFUSED,
	        "the servers of statefulset.apps/%s are running but do not respond, so they cannot be replaced one at "
	        "a time: %s",
	        state->set.name, reason->message ? reason->message : "no response");
	if (reason->hint)
		err_hint(err, "%s", reason->hint);
	return printed_hint_command(err, cluster_state_target(state), "for details", "health");
}

/*
 * Returns false if the container is not running, or has only just started again after a failed start. Kubernetes
 * reports a container in a crash loop as running for a moment after each start.
 */
static bool may_serve(const struct kube_container *container, int64_t now_s)
{
	enum { BRIEF_S = 10 };
	const bool failed_to_start = container->was_terminated && container->last_exit_code != 0 &&
	                             container->last_finished_at - container->last_started_at <= BRIEF_S;

	return container->running && (container->ready || !failed_to_start || now_s - container->started_at > BRIEF_S);
}

/* Kubernetes would restart the server with its data. */
static int check_undamaged(const struct cluster_state *state, const struct server *server, struct err *err)
{
	const struct err *unread = damage_unread(state, server);

	if (damage_of(state, server)) {
		err_set(err, ERR_REFUSED,
		        "the Raft log of %s is damaged (CON139), and the server would apply the damaged entries at its "
		        "next start",
		        server->name);
		return err_hint(err, "for the steps: kubectl consul explain log-damaged");
	}
	if (unread && err_is_transient(unread))
		return err_set(err, ERR_REFUSED, "cannot determine whether a Raft log is damaged: %s", unread->message);
	return 0;
}

int deploy_can_roll(const struct cluster_state *state, bool *ret_can, struct err *err)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	assess(state, &assessment);
	*ret_can = assessment.leader_name || data_guard_has_had_leader(state);
	if (*ret_can)
		return 0;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->container && may_serve(server->container, state->taken_at) && !server->view.self_known)
			return refuse_silence(state, &server->view.self_err, err);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (data_guard_pod(state, server, err) < 0 || check_undamaged(state, server, err) < 0)
			return -1;
	return 0;
}

/* ------------------------------------------------------------------------------------------------ versions */

static int check_path(const struct upgrade *upgrade, const struct deploy_history *history, struct err *err)
{
	_cleanup_free_ char *reasons = strv_join(&upgrade->before, "; ", "; and ");

	if (upgrade->images.count == 0) {
		err_set(err, ERR_REFUSED, "--via-versions: the upgrade path to \"%s\" is unknown", upgrade->image);
		return err_hint(err, "%s", upgrade->warning ? upgrade->warning : "no server reports its version");
	}
	if (history->has_upgraded && upgrade->before.count > 0)
		return err_set(err, ERR_REFUSED, "stopped at Consul %s: %s", upgrade->from, reasons);
	return 0;
}

/*
 * Adds a warning if the image tags indicate an unsupported upgrade. This is not a refusal, because the servers may
 * never have started with `former_image`, and `image` may be meant to repair them.
 */
static void warn_of_tags(const char *former_image, const char *image, struct strv *warnings)
{
	_cleanup_(upgrade_release) struct upgrade by_tags = UPGRADE_INIT;

	upgrade_judge_data(former_image, image, &by_tags);
	if (by_tags.refusal)
		strv_addf(warnings,
		          "no server reports its Consul version. If the servers have ever run %s, this image change is "
		          "not supported: %s",
		          former_image, by_tags.refusal);
}

int deploy_judge_image(const struct deploy_request *request, const struct cluster_state *state,
                       const char *former_image, const char *image, const struct deploy_history *history,
                       struct upgrade *ret, struct strv *warnings, struct err *err)
{
	if (state)
		upgrade_judge(state, image, ret);
	else
		upgrade_judge_data(former_image, image, ret);
	if (state && !ret->from && !ret->refusal && former_image)
		warn_of_tags(former_image, image, warnings);
	if (request->via_versions && (!ret->refusal || ret->images.count > 1)) {
		replace_string(&ret->refusal, NULL);
		if ((state || ret->from) && check_path(ret, history, err) < 0)
			return -1;
	}
	if (ret->refusal && !state)
		replace_string(&ret->refusal, xasprintf("the data of cluster \"%s\" was written by Consul %s: %s",
		                                        request->name, ret->from, ret->refusal));
	if (ret->refusal && request->forces_image) {
		strv_addf(warnings, "%s (deploying anyway because of --force)", ret->refusal);
		if (ret->risk)
			strv_add(warnings, ret->risk);
		replace_string(&ret->refusal, NULL);
		strv_release(&ret->images);
		strv_release(&ret->versions);
	}
	upgrade_warnings(ret, warnings);
	return 0;
}
