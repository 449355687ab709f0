/* The volumes of a cluster that exists get another size or class. */
#include <string.h>

#include "cmd/common/confirm.h"
#include "consul/deploy/record_configmap.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/plan/start_guard.h"
#include "consul/run/ops_kube.h"
#include "consul/run/poller.h"
#include "consul/run/reconcile.h"
#include "consul/run/registration_files.h"
#include "kube/objects/delete.h"
#include "kube/rest/resource.h"
#include "run.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define OBSERVE_INTERVAL_MS ((int64_t)2000)

void deploy_volumes_release(struct deploy_volumes *volumes)
{
	volumes_plan_release(&volumes->plan);
	cluster_state_release(&volumes->state);
}

/* The goal borrows uids. */
static struct goal goal_of(const struct deploy_volumes *volumes, struct strv *uids)
{
	for (size_t i = 0; i < volumes->plan.replaced.count; i++) {
		const char *uid = cluster_state_claim_by_name(&volumes->state, volumes->plan.replaced.items[i])->uid;

		strv_add(uids, uid ? uid : "");
	}
	return (struct goal){ .kind = GOAL_ROLLOUT, .old_claims = uids };
}

/* ------------------------------------------------------------------------------------------ planning */

static int find_expandable(struct deploy_run *run, struct deploy_volumes *volumes, struct err *err)
{
	const struct strv *claims = &volumes->plan.expanded;

	for (size_t i = 0; i < claims->count;) {
		bool can;

		if (volumes_expand(run->cluster, claims->items[i], volumes->wanted.size, true, &can, err) < 0)
			return deploy_may_only_read(run, err) ? 0 : -1;
		if (can)
			i++;
		else
			volumes_plan_replace(&volumes->plan, i);
	}
	return 0;
}

static void notify_plan(const struct deploy_run *run, const struct deploy_volumes *volumes)
{
	const struct cmd_context *context = run->context;
	bool is_result = deploy_only_shows(run->options);
	const struct term *term = is_result ? &context->output_term : &context->messages_term;
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	volumes_plan_lines(&volumes->plan, volumes->state.set.name, &volumes->wanted, &lines);
	buf_adds(&out, "The volumes change first:\n");
	for (size_t i = 0; i < lines.count; i++)
		cmd_add_linef(&out, term, "     ", "  %zu. %s", i + 1, lines.items[i]);
	fputs(buf_text(&out), is_result ? context->output : context->messages);
}

static bool may_ask_servers(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.self_err.kind == ERR_FORBIDDEN)
			return false;
	return true;
}

/* The engine's refusal, and what could not be checked, before the template has changed. */
static int check_replacing(struct deploy_run *run, const struct deploy_volumes *volumes, struct err *err)
{
	_cleanup_strv_ struct strv uids = STRV_INIT, notes = STRV_INIT;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(steps_release) struct steps steps = STEPS_INIT;
	_cleanup_(decision_release) struct decision last = DECISION_INIT;
	struct goal goal = goal_of(volumes, &uids);
	struct reconcile_options options = { .goal = &goal, .deadline_ms = deploy_deadline_ms(run) };
	struct cluster_ops ops;

	if (run->is_predicted && !may_ask_servers(&volumes->state)) {
		cmd_notify(run->context, "Warning: you may not ask the servers. Not checked: whether replacing "
		                         "their volumes is safe for the quorum and the data.");
		return 0;
	}
	goal.unchecked = run->options->skip_preflight || run->is_predicted;
	goal.new_volumes = &volumes->state.blockers;
	ops_kube(run->cluster, &ops);
	if (reconcile_preview(&ops, &options, &state, err) < 0)
		return -1;
	start_guard_notes(&state, &goal, &notes);
	deploy_warn(run, &notes);
	if ((!run->options->yes || deploy_only_shows(run->options)) &&
	    deploy_warn_applications(run, &state, &goal, err) < 0)
		return -1;
	plan_forward(&state, &goal, &steps, &last);
	return last.kind == DECISION_REFUSE ? decision_refusal(&last, err) : 0;
}

/* Later plans have less to do. But none may erase a claim that the user was not told of. */
void deploy_volume_points(const struct deploy_volumes *volumes, struct strv *points)
{
	if (volumes_plan_is_empty(&volumes->plan))
		return;
	strv_add(points, "volumes");
	(void)goal_of(volumes, points);
}

static int refuse_to_print(const struct deploy_run *run, struct err *err)
{
	err_set(err, ERR_REFUSED, "statefulset.apps/%s has other volumes, and no apply can change its claim template",
	        run->request.name);
	return err_hint(err, "omit -o, and deploy changes the volumes in several steps; --dry-run shows them");
}

/* The claims of a StatefulSet that does not exist yet, as an observation would have them. */
static int read_former_claims(const struct deploy_run *run, const cJSON *set, struct cluster_state *state,
                              struct err *err)
{
	_cleanup_free_ char *path = kube_list_path(KUBE_CLAIMS, run->cluster->namespace_name, NULL);
	_cleanup_json_ cJSON *claims = NULL;

	state->namespace_name = xstrdup(run->cluster->namespace_name);
	state->connection = run->request.connection;
	state->set.name = xstrdup(run->request.name);
	state->set.replicas = json_int_at(set, "spec.replicas", 1);
	state->set.ordinal_start = json_int_at(set, "spec.ordinals.start", 0);
	strv_add(&state->set.claim_templates, "data");
	state->claims_known =
	    kube_client_get(run->cluster->client, path, deploy_deadline_ms(run), &claims, &state->claims_err) == 0;
	JSON_FOR_EACH (item, json_get(claims, "items")) {
		struct kube_claim *claim = ARRAY_PUSH(state->claims, state->claim_count);

		*claim = (struct kube_claim)KUBE_CLAIM_INIT;
		if (kube_claim_decode(item, claim, err) < 0)
			return -1;
	}
	return 0;
}

/* A cluster comes back with the new claim template. So what a later round would refuse is refused before that. */
static int check_former(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	const cJSON *set = deploy_plan_set(plan)->json;
	const struct volume_spec template = volume_spec_of(plan->former.claim);
	const struct volume_spec next = volume_spec_of(json_first(json_at(set, "spec.volumeClaimTemplates")));
	_cleanup_(deploy_volumes_release) struct deploy_volumes volumes = {
		.state = CLUSTER_STATE_INIT, .wanted = { next.size, run->options->storage_class }
	};

	if (!template.size || !volumes_differ(&template, &volumes.wanted))
		return 0;
	if (read_former_claims(run, set, &volumes.state, err) < 0 ||
	    volumes_plan(&volumes.state, &template, &volumes.wanted, &volumes.plan, err) < 0 ||
	    find_expandable(run, &volumes, err) < 0)
		return -1;
	if (!run->options->skip_preflight && !run->is_predicted &&
	    startcheck_new_volumes(run->cluster, &volumes.state, &volumes.plan.replaced, &next, err) < 0)
		return -1;
	if (volumes.plan.replaced.count > 0 && volumes.state.set.replicas < 3) {
		err_set(err, ERR_REFUSED, "claim %s would have to be replaced, and that needs 3 or more servers",
		        volumes.plan.replaced.items[0]);
		return err_hint(
		    err,
		    "bring the cluster back with the volumes that it had; then see: kubectl consul explain volumes");
	}
	/* The later round asks. */
	if (volumes_plan_claim(&volumes.plan) && !deploy_only_shows(run->options) && !run->options->yes &&
	    !confirm_is_possible(run->context))
		return confirm(run->context, 0, err) < 0 ? err_wrap(err, "the volumes would change") : 0;
	return 0;
}

int deploy_plan_volumes(struct deploy_run *run, const struct deploy_plan *plan, struct deploy_volumes *ret,
                        struct err *err)
{
	const struct deploy_options *options = run->options;
	_cleanup_strv_ struct strv points = STRV_INIT;
	struct volume_spec template, next;

	if (plan->former.summary && !run->has_begun && options->mode != DEPLOY_PRINT)
		return check_former(run, plan, err);
	if (!plan->exists || run->volumes_done || (!options->storage_size && !options->storage_class))
		return 0;
	template =
	    volume_spec_of(cJSON_GetArrayItem(json_at(deploy_plan_set(plan)->live, "spec.volumeClaimTemplates"), 0));
	if (!template.size)
		return err_set(err, ERR_REFUSED, "statefulset.apps/%s has no claim template", run->request.name);
	ret->wanted = (struct volume_spec){ options->storage_size ? options->storage_size : template.size,
		                            options->storage_class };
	next =
	    (struct volume_spec){ ret->wanted.size, options->storage_class ? options->storage_class : template.class };
	if (options->mode == DEPLOY_PRINT)
		return volumes_differ(&template, &ret->wanted) ? refuse_to_print(run, err) : 0;
	if (cluster_observe(run->cluster, OBSERVE_DIAGNOSTICS, CLUSTER_OBSERVE_MS, &ret->state, err) < 0 ||
	    registration_files_find(run->cluster, &ret->state, err) < 0 ||
	    volumes_plan(&ret->state, &template, &ret->wanted, &ret->plan, err) < 0 ||
	    find_expandable(run, ret, err) < 0)
		return -1;
	/* A script that repeats its deploy is not stopped by a question for that: health names the peer. */
	ret->plan.has_former_id &= options->yes || confirm_is_possible(run->context);
	ret->plan.has_registrations &= options->yes || confirm_is_possible(run->context);
	if (volumes_plan_is_empty(&ret->plan))
		return 0;
	if (!options->skip_preflight && !run->is_predicted &&
	    startcheck_new_volumes(run->cluster, &ret->state, &ret->plan.replaced, &next, err) < 0)
		return -1;
	deploy_volume_points(ret, &points);
	if (deploy_is_agreed(run, &points))
		return 0;
	notify_plan(run, ret);
	return ret->plan.replaced.count > 0 ? check_replacing(run, ret, err) : 0;
}

/* ------------------------------------------------------------------------------------------ changing */

static int expand(struct deploy_run *run, struct deploy_volumes *volumes, struct err *err)
{
	for (size_t i = 0; i < volumes->plan.expanded.count; i++) {
		const char *claim = volumes->plan.expanded.items[i];
		bool can;

		if (cluster_check_lease(run->cluster, err) < 0 ||
		    volumes_expand(run->cluster, claim, volumes->wanted.size, false, &can, err) < 0)
			return -1;
		fprintf(run->context->output, "persistentvolumeclaim/%s configured\n", claim);
		strv_add(&volumes->plan.growing, claim);
	}
	fflush(run->context->output);
	return 0;
}

/* Without its record the next round would not know what the StatefulSet was. */
static int delete_set(struct deploy_run *run, const struct kube_statefulset *set, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, set->name);
	int64_t deadline_ms = clock_monotonic_ms() + global_timeout_ms(run->context->global, DEPLOY_ROLL_TIMEOUT_MS);

	if (record_save(cluster->client, cluster->namespace_name, set->name, deadline_ms, err) < 0 ||
	    cluster_check_lease(cluster, err) < 0)
		return -1;
	if (kube_delete_alone(cluster->client, path, set->uid, deadline_ms, err) < 0)
		return err_wrap(err, "cannot delete statefulset.apps/%s to change its claim template", set->name);
	run->deleted_set = true;
	deploy_forget_set(run);
	fprintf(run->context->output, "statefulset.apps/%s deleted, without its pods\n", set->name);
	fflush(run->context->output);
	return 0;
}

/* The first of the claims whose volume is still too small; NULL: there is none. */
static const struct kube_claim *find_growing(const struct cluster_state *state, const struct strv *claims)
{
	for (size_t i = 0; i < claims->count; i++) {
		const struct kube_claim *claim = cluster_state_claim_by_name(state, claims->items[i]);

		if (claim && volumes_is_growing(claim))
			return claim;
	}
	return NULL;
}

static int give_up(const struct cluster_state *state, const struct kube_claim *claim, enum err_kind kind,
                   struct err *err)
{
	err_set(err, kind, "the volume of claim %s still has %s, not %s%s%s", claim->name, claim->capacity,
	        claim->requested, claim->growth ? ": " : "", claim->growth ? claim->growth : "");
	return printed_hint(err, cluster_state_target(state),
	                    "details: kubectl describe persistentvolumeclaim %s {namespace}\n"
	                    "if it waits for a new pod: kubectl consul restart {set}",
	                    claim->name);
}

static int wait_for_growth(struct deploy_run *run, const struct strv *claims, struct err *err)
{
	int64_t deadline_ms = clock_monotonic_ms() + global_timeout_ms(run->context->global, DEPLOY_ROLL_TIMEOUT_MS);
	_cleanup_(poller_release) struct poller poller = poller_on(run->cluster, OBSERVE_INTERVAL_MS, deadline_ms);

	if (claims->count == 0)
		return 0;
	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		const struct kube_claim *claim;

		if (deploy_observe(run, run->request.name, &state, err) < 0)
			return -1;
		claim = find_growing(&state, claims);
		if (!claim && state.claims_known)
			return 0;
		if (claim && claim->growth && strstr(claim->growth, "Infeasible"))
			return give_up(&state, claim, ERR_FAILED, err);
		if (poller_is_late(&poller))
			return claim ? give_up(&state, claim, ERR_TIMEOUT, err) : err_move(err, &state.claims_err);
		if (claim && poller_wait(&poller, claim->name))
			cmd_notify(run->context,
			           "waiting: the volume of %s has %s of %s; some drivers need a new pod to expand it",
			           claim->name, claim->capacity, claim->requested);
	}
	return -1;
}

/* No further round: if a webhook changes each new claim, it would replace the volumes for ever. */
static int check_claims(struct deploy_run *run, const struct volume_spec *wanted, struct err *err)
{
	_cleanup_(deploy_volumes_release) struct deploy_volumes after = { .state = CLUSTER_STATE_INIT };
	const char *claim;

	if (deploy_observe(run, run->request.name, &after.state, err) < 0 ||
	    volumes_plan(&after.state, wanted, wanted, &after.plan, err) < 0)
		return -1;
	claim = volumes_plan_claim(&after.plan);
	if (!claim)
		return 0;
	err_set(err, ERR_FAILED, "claim %s still has another size or class", claim);
	return printed_hint(err, cluster_state_target(&after.state),
	                    "details: kubectl describe persistentvolumeclaim %s {namespace}", claim);
}

/* By what their logs say now: a server may have run out of room since the plan was made. */
static int restart_sealed(struct deploy_run *run, const char *again, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct goal goal = { .kind = GOAL_ROLLOUT, .sealed_only = true };

	if (cluster_observe(run->cluster, OBSERVE_DIAGNOSTICS, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	goal.created_before = state.taken_at + 1;
	run->cluster->has_failing_store = true;
	for (size_t i = 0; i < state.server_count; i++)
		if (err_is_set(&state.servers[i].diagnostics.log.err))
			cmd_notify(run->context,
			           "Warning: not checked whether %s must restart after a full volume (CON138): %s",
			           state.servers[i].name, state.servers[i].diagnostics.log.err.message);
	for (size_t i = 0; i < state.server_count; i++)
		if (goal_replaces(&goal, &state, &state.servers[i]))
			return deploy_change(run, &goal, again, err);
	return 0;
}

int deploy_change_volumes(struct deploy_run *run, struct deploy_volumes *volumes, struct err *err)
{
	_cleanup_strv_ struct strv uids = STRV_INIT;
	_cleanup_free_ char *again = deploy_resume_arguments(run);
	struct goal goal = goal_of(volumes, &uids);

	if (volumes->plan.template_changes && run->deleted_set)
		return owner_fail_reverted(&volumes->state.owner, volumes->state.set.name, "claim template", err);
	run->has_begun = true;
	if (expand(run, volumes, err) < 0)
		return -1;
	if (volumes->plan.template_changes)
		return delete_set(run, &volumes->state.set, err);
	if (wait_for_growth(run, &volumes->plan.growing, err) < 0 ||
	    ((uids.count > 0 || volumes->plan.has_former_id || volumes->plan.has_registrations) &&
	     deploy_change(run, &goal, again, err) < 0) ||
	    restart_sealed(run, again, err) < 0 || check_claims(run, &volumes->wanted, err) < 0)
		return -1;
	run->volumes_done = true;
	return 0;
}
