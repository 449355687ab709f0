/* Servers that run are replaced, or get more or fewer. */
#include <inttypes.h>

#include "cmd/common/change.h"
#include "consul/health/assess.h"
#include "consul/manifest/diff.h"
#include "consul/plan/data_guard.h"
#include "consul/run/poller.h"
#include "run.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* How long to wait for a leader. */
#define LEADER_GRACE_MS    ((int64_t)10 * 1000)
#define LEADER_INTERVAL_MS ((int64_t)1000)
/* The controller takes up a change within a moment. */
#define OBSERVED_TIMEOUT_MS  ((int64_t)10 * 1000)
#define OBSERVED_INTERVAL_MS ((int64_t)200)

/* Whether the engine can replace these servers one by one. */
enum servers_status {
	SERVERS_LED,       /* they have a leader, or had one: their logs are not empty */
	SERVERS_NEVER_RAN, /* no server runs, or the servers have no data yet */
	SERVERS_SILENT,    /* servers run, but do not answer */
};

static enum servers_status judge_servers(const struct cluster_state *state, struct err *reason)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	bool silent = false, committed = false;

	assess(state, &assessment);
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		/* After a restart, nothing is committed before there is a leader: check the log. */
		committed |= server->view.self_known &&
		             (server->view.self.commit_index > 0 || server->view.self.last_log_index > 0);
		if (!server->container || !server->container->running || server->view.self_known)
			continue;
		if (!silent)
			err_copy(reason, &server->view.self_err);
		silent = true;
	}
	if (assessment.leader_name || committed)
		return SERVERS_LED;
	return silent ? SERVERS_SILENT : SERVERS_NEVER_RAN;
}

static int refuse_silence(const struct deploy_run *run, const char *set_name, const struct err *reason, struct err *err)
{
	_cleanup_free_ char *health = printed_command(cluster_target(deploy_cluster(run, set_name)), "health");

	err_set(
	    err, ERR_REFUSED,
	    "the servers of statefulset.apps/%s run but do not answer, so they cannot be replaced one at a time: %s",
	    set_name, reason->message ? reason->message : "no answer");
	return err_hint(err, "%s%sto see more: %s", reason->hint ? reason->hint : "", reason->hint ? "\n" : "", health);
}

/* Neither Kubernetes nor the engine may delete the last copy of the data. */
static int check_data(struct cluster_state *state, bool rolls, struct err *err)
{
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;

	for (size_t i = 0; !rolls && i < state->server_count; i++)
		if (data_guard_pod(state, &state->servers[i], err) < 0)
			return -1;
	if (!rolls)
		return 0;
	plan_predict_template(state);
	plan_next(state, &(struct goal){ .kind = GOAL_ROLLOUT }, &decision);
	return decision.kind == DECISION_REFUSE && decision.rule == RULE_DATA ? decision_refusal(&decision, err) : 0;
}

int deploy_can_roll(struct deploy_run *run, const char *set_name, bool *ret_can, struct err *err)
{
	struct poller poller = poller_on(run->cluster, LEADER_INTERVAL_MS, clock_monotonic_ms() + LEADER_GRACE_MS);

	*ret_can = false;
	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_err_ struct err reason = ERR_INIT;
		enum servers_status outcome;

		if (deploy_observe(run, set_name, &state, err) < 0)
			return -1;
		outcome = judge_servers(&state, &reason);
		*ret_can = outcome == SERVERS_LED;
		/* One bad moment must not leave running servers to Kubernetes. */
		if (*ret_can || poller_is_late(&poller))
			return outcome == SERVERS_SILENT ? refuse_silence(run, set_name, &reason, err)
			                                 : check_data(&state, *ret_can, err);
	}
	return -1;
}

int deploy_check_first_step(struct deploy_run *run, const struct deploy_round *round, bool rolls, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	const struct apply_object *set = deploy_plan_set(plan);
	const struct goal goal = { .kind = rolls ? GOAL_ROLLOUT : GOAL_SCALE, .replicas = run->options->replicas };
	struct poller poller = poller_on(run->cluster, LEADER_INTERVAL_MS, clock_monotonic_ms() + RECONCILE_GRACE_MS);

	if (!plan->exists || run->applied || run->options->skip_preflight || run->options->files.count > 0)
		return 0;
	/* The prediction takes all pods for old ones: that is wrong in a rollout that goes on, or back. */
	if (rolls && (plan->going_back_to || !set->result || !difference_restarts(set->live, set->result)))
		return 0;
	if (!rolls && (round->restarts || !deploy_scales(run, plan) || !deploy_changes_objects(plan)))
		return 0;
	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_(decision_release) struct decision decision = DECISION_INIT;

		if (deploy_observe(run, plan->sets.items[0], &state, err) < 0)
			return -1;
		if (rolls)
			plan_predict_template(&state);
		plan_next(&state, &goal, &decision);
		if (decision.kind != DECISION_REFUSE)
			return 0;
		if (decision.is_transient && !poller_is_late(&poller))
			continue;
		decision_refusal(&decision, err);
		return err_add_hint(err, "no object was changed; to apply them all the same", "add --skip-preflight");
	}
	return -1;
}

/* ---------------------------------------------------------------------------------------- the engine */

int deploy_change(struct deploy_run *run, const struct goal *goal, const char *again, struct err *err)
{
	bool dry_run = run->options->dry_run != CMD_DRY_RUN_NONE;
	struct change change = {
		.goal = *goal,
		.label = run->context->command->name,
		.again = again,
		.yes = true,
		.continues = true,
		.brief = true,
		.dry_run = dry_run,
		.timeout_ms = global_timeout_ms(run->context->global, DEPLOY_ROLL_TIMEOUT_MS),
		.cluster = run->cluster,
	};

	/* A dry run has not applied the new template: deploy_check_round has checked that. */
	change.goal.unchecked = dry_run || run->options->skip_preflight;
	return change_run(run->context, &change, err);
}

static int hint_to_go_back(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	if (err->cause == ERR_CAUSE_REVERTED)
		return printed_hint_command(err, cluster_target(run->cluster),
		                            "Kubernetes may now replace servers; to wait for them", "health --wait");
	/* Ctrl-C and a lost connection are not the fault of the new template. */
	if (err->kind == ERR_INTERRUPTED || err->kind == ERR_UNREACHABLE || run->options->rollback ||
	    !deploy_can_go_back(run, plan))
		return -1;
	return printed_hint_command(err, cluster_target(run->cluster), "to go back", "upgrade --rollback");
}

/*
 * Waits until the controller has seen the template: only then the status shows which pods are old. Sets *ret_revision
 * to the template's revision as a new string, unless the controller is late.
 */
static int wait_until_observed(struct deploy_run *run, char **ret_revision, struct err *err)
{
	struct poller poller =
	    poller_on(run->cluster, OBSERVED_INTERVAL_MS, clock_monotonic_ms() + OBSERVED_TIMEOUT_MS);

	while (poller_next(&poller, err)) {
		_cleanup_json_ cJSON *live = NULL;

		if (deploy_check_not_reverted(run, &live, err) < 0)
			return -1;
		if (json_int_at(live, "status.observedGeneration", 0) >= json_int_at(live, "metadata.generation", 0)) {
			*ret_revision = xstrdup_null(json_string_at(live, "status.updateRevision"));
			return 0;
		}
		/* After that time the engine waits for it. */
		if (poller_is_last(&poller))
			return 0;
	}
	return -1;
}

/* Lets Kubernetes replace pods by itself again. */
static int give_back(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	struct apply_object *set = deploy_plan_set(plan);
	struct apply_options options = deploy_apply_options(run, plan, APPLY_FOR_REAL);

	manifest_set_rolling(set->json, true);
	if (cluster_check_lease(run->cluster, err) < 0)
		return -1;
	if (apply_send(run->cluster->client, set, &options, err) < 0)
		return -1;
	deploy_remember_set(run, plan);
	return deploy_record(run, plan, err);
}

/* Only the options that are needed: the cluster has the others. A file goes with all options that overrule it. */
char *deploy_resume_arguments(const struct deploy_run *run)
{
	const struct deploy_options *options = run->options;
	const struct strv *typed = &run->context->words->typed;
	_cleanup_free_ char *file = options->values_path ? shell_quote(options->values_path) : NULL;
	const bool names_image = !file && (options->is_upgrade || options->rollback || options->via_versions);
	_cleanup_free_ char *verb = names_image ? deploy_image_arguments(options, options->image) : xstrdup("deploy");
	struct buf words = BUF_TEXT;

	buf_addf(&words, "%s%s", verb, options->via_versions ? " --via-versions" : "");
	if (file)
		buf_addf(&words, " --values %s%s", file, options->no_tls ? " --no-tls" : "");
	else if (options->replicas)
		buf_addf(&words, " --replicas %" PRId64, options->replicas);
	for (size_t i = 0; i < typed->count; i++)
		if (file || (!run->volumes_done && str_starts_with(typed->items[i], "--storage-")))
			buf_addf(&words, " %s", typed->items[i]);
	return buf_detach(&words);
}

int deploy_hint_to_go_on(const struct deploy_run *run, struct err *err)
{
	_cleanup_free_ char *words = deploy_resume_arguments(run);

	return printed_hint_command(err, cluster_target(run->cluster), "to go on from here", words);
}

/* The StatefulSet is applied last: let the API server test it before the first object. */
static int check_set(struct deploy_run *run, const struct deploy_plan *plan, struct apply_object *set,
                     int64_t deadline_ms, struct err *err)
{
	struct apply_options options = deploy_apply_options(run, plan, APPLY_ON_SERVER);
	struct kube_client *client = run->cluster->client;

	if (cluster_check_lease(run->cluster, err) < 0 || apply_take_strategy(client, set, deadline_ms, err) < 0)
		return -1;
	return apply_send(client, set, &options, err);
}

int deploy_roll(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	struct goal goal = { .kind = GOAL_ROLLOUT };
	struct apply_object *set = deploy_plan_set(plan);
	_cleanup_free_ char *again = deploy_resume_arguments(run), *revision = NULL;
	int64_t deadline_ms = deploy_deadline_ms(run);

	manifest_set_rolling(set->json, false);
	if (deploy_mark_migration(run, set, err) < 0 || check_set(run, plan, set, deadline_ms, err) < 0 ||
	    deploy_apply(run, plan, false, err) < 0)
		return -1;
	if (plan->going_back_to && (deploy_restore_template(run->cluster->client, set, deadline_ms, err) < 0 ||
	                            deploy_record(run, plan, err) < 0))
		return -1;
	deploy_remember_set(run, plan);
	if (wait_until_observed(run, &revision, err) < 0 || deploy_switch_migration(run, set, false, err) < 0)
		return -1;
	goal.applied_revision = revision;
	if (deploy_change(run, &goal, again, err) < 0)
		return hint_to_go_back(run, plan, err);
	if (deploy_switch_migration(run, set, true, err) < 0 || deploy_check_not_reverted(run, NULL, err) < 0)
		return -1;
	if (give_back(run, plan, err) < 0)
		return err->hint
		           ? -1
		           : err_hint(err,
		                      "all servers are replaced; run deploy again to let Kubernetes update pods again");
	return 0;
}

int deploy_scale(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	int64_t wanted = run->options->replicas;
	struct goal goal = { .kind = GOAL_SCALE, .replicas = wanted };
	_cleanup_free_ char *again = xasprintf("scale %" PRId64, wanted);

	if (!plan->exists || !deploy_scales(run, plan))
		return 0;
	run->sent.replicas = wanted;
	return deploy_change(run, &goal, again, err);
}
