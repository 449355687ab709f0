#include "rollout.h"

#include "apply.h"
#include "cmd/common/change.h"
#include "tasks/deploy/read/last_run.h"
#include "tasks/deploy/restore_template.h"
#include "consul/run/poller.h"
#include "migration.h"
#include "new_ca.h"

/* The StatefulSet controller normally observes a change almost immediately. */
#define OBSERVED_TIMEOUT_MS  ((int64_t)10 * 1000)
#define OBSERVED_INTERVAL_MS ((int64_t)200)

int deploy_pursue(void *context, const struct goal *goal, struct err *err)
{
	struct deploy_run *run = context;
	_cleanup_free_ char *again = deploy_resume_arguments(run, NULL);
	struct change change = {
		.goal = *goal,
		.label = run->context->command->name,
		.again = again,
		.yes = true,
		.continues = true,
		.brief = true,
		.dry_run = run->options->dry_run != CMD_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(run->context->global, DEPLOY_ROLL_TIMEOUT_MS),
		.cluster = run->cluster,
	};

	/*
	 * A dry run does not check whether new pods can start, because it has not applied the new pod template. That
	 * template was already checked when the deploy was planned.
	 */
	change.goal.unchecked = change.dry_run || run->options->skip_preflight;
	run->cluster->has_failing_store |= goal->sealed_only;
	if (goal->kind == GOAL_SCALE)
		run->sent_replicas = goal->replicas;
	return change_run(run->context, &change, err);
}

/*
 * Prepares the StatefulSet for a rollout, and tests it with a server-side dry run. The StatefulSet is applied last, so
 * without this test, the API server could reject it after the other objects have already been changed.
 */
static int prepare_rollout(struct deploy_run *run, struct deploy_objects *objects, struct err *err)
{
	struct apply_object *set = apply_list_find(&objects->applied, "StatefulSet", NULL);
	const struct apply_options options = deploy_apply_options(run, objects, APPLY_ON_SERVER);

	if (deploy_mark_migration(run, set, err) < 0 || cluster_check_lease(run->cluster, err) < 0 ||
	    apply_take_strategy(run->cluster->client, set, options.deadline_ms, err) < 0)
		return -1;
	return apply_send(run->cluster->client, set, &options, err);
}

int deploy_apply_stage(void *context, struct deploy_objects *objects, bool begins_rollout, struct err *err)
{
	struct deploy_run *run = context;
	const struct apply_object *set = apply_list_find(&objects->applied, "StatefulSet", NULL);
	const int64_t values = last_run_checksum(set->json);
	const bool changes_values = set->live && values != last_run_checksum(set->live);

	/* Without a rollout of the plugin, Kubernetes replaces the pods as soon as the template is applied. */
	if (run->replaces_pods && !begins_rollout && change_save_history(run->context, run->cluster, err) < 0)
		return -1;
	if ((begins_rollout && prepare_rollout(run, objects, err) < 0) || deploy_renew_license(run, err) < 0 ||
	    deploy_distribute_ca(run, objects, err) < 0 || deploy_apply(run, objects, err) < 0)
		return -1;
	if (run->sets_last_image)
		run->has_irreversible_step = false;
	if (changes_values)
		run->cluster->journal.run.values = values;
	return 0;
}

int deploy_apply_set(void *context, struct deploy_objects *objects, struct err *err)
{
	struct deploy_run *run = context;
	const struct apply_options options = deploy_apply_options(run, objects, APPLY_FOR_REAL);

	if (cluster_check_lease(run->cluster, err) < 0 ||
	    apply_send(run->cluster->client, apply_list_find(&objects->applied, "StatefulSet", NULL), &options, err) <
	        0)
		return -1;
	deploy_remember_set(run, objects);
	return 0;
}

/*
 * Returns whether a rollback of this run would be accepted. Returns false if it would disable ACLs or downgrade a
 * server, or if the cluster cannot be observed.
 */
static bool can_go_back(const struct deploy_run *run)
{
	const struct deploy_source source = deploy_source_kube(run->cluster->client, deploy_deadline_ms(run));
	struct deploy_request request = deploy_without_changes(deploy_target(&run->request));
	_cleanup_(deploy_round_release) struct deploy_round round = { .observed.servers = CLUSTER_STATE_INIT };
	_cleanup_err_ struct err failure = ERR_INIT;

	request.now_s = run->request.now_s;
	request.rollback = true;
	if (deploy_read_cluster(&source, &request, &round.observed.existing, &failure) < 0 ||
	    deploy_want(&request, &round.observed.existing, &round.wanted, &failure) < 0 ||
	    cluster_observe(run->cluster, OBSERVE_FOR_UPGRADE, CLUSTER_OBSERVE_MS, &round.observed.servers, &failure) <
	        0)
		return false;
	upgrade_judge(&round.observed.servers, round.wanted.settings.image, &round.plan.upgrade);
	return !round.plan.upgrade.refusal;
}

static int hint_to_go_back(struct deploy_run *run, struct err *err)
{
	if (err->cause == ERR_CAUSE_REVERTED)
		return printed_hint_command(
		    err, cluster_target(run->cluster),
		    "Kubernetes may now replace server pods; to wait until the cluster is healthy", "health --wait");
	/*
	 * A rollback is not suggested after Ctrl-C or a lost connection, because the new template did not cause these
	 * errors.
	 */
	if (err->kind == ERR_INTERRUPTED || err->kind == ERR_UNREACHABLE || run->options->rollback || !can_go_back(run))
		return -1;
	return printed_hint_command(err, cluster_target(run->cluster), "to roll back", "upgrade --rollback");
}

/*
 * Waits until the StatefulSet controller has observed the new template, because only then does the status show which
 * pods are outdated. Sets *ret_revision to the template's revision, as a new string. If the wait times out, the
 * function succeeds without setting *ret_revision.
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
		/* A timeout is not an error here, because the rollout itself also waits for the controller. */
		if (poller_is_last(&poller))
			return 0;
	}
	return -1;
}

int deploy_replace_pods(void *context, const struct deploy_round *round, struct deploy_stage *stage, struct err *err)
{
	struct deploy_run *run = context;
	struct apply_object *set = apply_list_find(&stage->objects.applied, "StatefulSet", NULL);
	struct goal goal = { .kind = GOAL_ROLLOUT };
	_cleanup_free_ char *revision = NULL;

	if (round->observed.existing.earlier.template &&
	    (deploy_restore_template(run->cluster->client, set, deploy_deadline_ms(run), err) < 0 ||
	     deploy_record(run, false, err) < 0))
		return -1;
	deploy_remember_set(run, &stage->objects);
	if (wait_until_observed(run, &revision, err) < 0 || deploy_switch_migration(run, set, false, err) < 0)
		return -1;
	goal.applied_revision = revision;
	if (deploy_pursue(run, &goal, err) < 0)
		return hint_to_go_back(run, err);
	return deploy_switch_migration(run, set, true, err);
}
