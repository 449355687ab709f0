#include "tasks/rotate/run.h"

#include "consul/model/owners/rotation_steps.h"
#include "consul/run/owned_servers.h"

static const struct rotation_request gossip_request = { .gossip_key = true };

void rotation_run_release(struct rotation_run *run)
{
	rotation_round_release(&run->certificates);
	rotation_round_release(&run->gossip_key);
	token_round_release(&run->tokens);
	token_rotation_kube_release(&run->token_kube);
	strv_release(&run->warnings);
}

static int refuse_owned(const struct rotation_run *run, const struct cluster_state *state, struct err *err)
{
	const struct rotation_request *request = &run->request;
	const struct chart_secrets none = { 0 };
	_cleanup_strv_ struct strv way = STRV_INIT;

	if (request->authority)
		strv_add(&way, ROTATION_CA_ADVICE);
	else if (request->certificates)
		rotation_steps_certificate(state, &none, &way);
	if (request->gossip_key)
		rotation_steps_gossip_key(state, &none, &way);
	return owner_refuse(state, "a rotation", &way, err);
}

int rotation_run_find_servers(struct rotation_run *run, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (cluster_observe(run->kube.cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	progress_found(run->messages, &state);
	run->is_chart = chart_runs_servers(&state);
	if (run->is_chart || !owner_is_other(&state))
		return 0;
	/* The clients' tokens do not belong to the servers' owner. */
	if (!rotation_changes_tls(&run->request) && !run->request.gossip_key)
		return 0;
	cluster_state_release(&state);
	if (cluster_observe(run->kube.cluster, OBSERVE_RELEASE, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	return refuse_owned(run, &state, err);
}

static void notify_new_warnings(struct rotation_run *run, const struct strv *warnings)
{
	ARRAY_FOR_EACH (warning, warnings->items, warnings->count)
		if (!strv_contains(&run->warnings, *warning))
			progress_notify(run->messages, "Warning: %s", *warning);
	strv_add_all(&run->warnings, warnings);
}

/* Plans one rotation, and reports its warnings. */
static int prepare(struct rotation_run *run, const struct rotation_request *request, struct rotation_round *round,
                   struct err *err)
{
	const struct rotation_ops ops = rotation_ops_kube(&run->kube);

	if (rotation_prepare(&ops, request, round, err) < 0)
		return -1;
	notify_new_warnings(run, &round->plan.warnings);
	return 0;
}

static struct token_rotation_ops token_ops_of(struct rotation_run *run)
{
	run->token_kube.cluster = run->kube.cluster;
	run->token_kube.progress = run->kube.progress;
	run->token_kube.deadline_ms = run->kube.deadline_ms;
	return token_rotation_ops_kube(&run->token_kube);
}

static int prepare_tokens(struct rotation_run *run, struct err *err)
{
	const struct token_rotation_ops ops = token_ops_of(run);
	_cleanup_secret_ char *caller = xstrdup_null(access_token(&run->kube.cluster->access));
	const struct token_rotation_request request = { run->only, run->request.pause, caller,
		                                        run->request.gossip_key };

	if (token_round_prepare(&ops, &request, &run->tokens, err) < 0)
		return -1;
	notify_new_warnings(run, &run->tokens.plan.warnings);
	return 0;
}

static int plan_parts(struct rotation_run *run, struct err *err)
{
	if (run->rotates_tokens && prepare_tokens(run, err) < 0)
		return -1;
	if (rotation_changes_tls(&run->request) && prepare(run, &run->request, &run->certificates, err) < 0)
		return -1;
	return run->request.gossip_key ? prepare(run, &gossip_request, &run->gossip_key, err) : 0;
}

void rotation_run_promises(const struct rotation_run *run, struct promises *ret)
{
	promises_add_all(ret, &run->tokens.plan.promises);
	promises_add_all(ret, &run->certificates.plan.promises);
}

int rotation_run_plan(struct rotation_run *run, struct promises *ret, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *holder = NULL;

	if (plan_parts(run, &failure) == 0) {
		rotation_run_promises(run, ret);
		return 0;
	}
	if (failure.kind != ERR_REFUSED || run->is_dry_run || run->kube.cluster->lease)
		return err_move(err, &failure);
	/* The servers may appear unhealthy because another run is changing them. */
	if (cluster_lease_holder(run->kube.cluster, &holder, err) < 0)
		return -1;
	ret->is_postponed = holder != NULL;
	return holder ? 0 : err_move(err, &failure);
}

/* Each rotation outdates the observation from which the next one starts. A plan that has become worse stops the run. */
static int renew(struct rotation_run *run, struct err *err)
{
	const struct rotation_ops ops = rotation_ops_kube(&run->kube);
	_cleanup_promises_ struct promises agreed = { 0 };
	_cleanup_strv_ struct strv worse = STRV_INIT;

	promises_add_all(&agreed, &run->certificates.plan.promises);
	if (run->has_new_tokens && prepare(run, &run->request, &run->certificates, err) < 0)
		return -1;
	promises_list_worse(&agreed, &run->certificates.plan.promises, &worse);
	if (worse.count > 0)
		return err_set(err, ERR_REFUSED, "the cluster has changed since the plan was made: %s", worse.items[0]);
	if (rotation_execute(&ops, &run->certificates, err) < 0)
		return -1;
	run->has_renewed = true;
	return 0;
}

static int replace_gossip_key(struct rotation_run *run, struct err *err)
{
	const struct rotation_ops ops = rotation_ops_kube(&run->kube);

	if ((run->has_renewed || run->has_new_tokens) && prepare(run, &gossip_request, &run->gossip_key, err) < 0)
		return -1;
	return rotation_execute(&ops, &run->gossip_key, err);
}

/* The tokens come first, because the old management token could read the new gossip key. */
int rotation_run_execute(struct rotation_run *run, struct err *err)
{
	const struct token_rotation_ops ops = token_ops_of(run);

	if (run->rotates_tokens && token_round_execute(&ops, &run->tokens, err) < 0)
		return -1;
	run->has_new_tokens = run->rotates_tokens;
	if (rotation_changes_tls(&run->request) && renew(run, err) < 0)
		return -1;
	if (run->request.gossip_key && replace_gossip_key(run, err) < 0)
		return -1;
	return 0;
}
