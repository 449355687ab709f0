/* The order of a run: plan, check, confirm, lock, apply; in as many rounds as it takes. */
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "consul/security/acl.h"
#include "consul/security/client_agents.h"
#include "kube/config/config.h"
#include "run.h"
#include "util/clock.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------------------- lock */

/* Users who may apply files, or create a cluster, need not have the right to use Leases. */
static int lock_if_allowed(const struct deploy_run *run, struct consul_cluster *cluster, const char *label,
                           struct err *err)
{
	if (connect_lock(run->context, cluster, label, NULL, cluster_deadline(cluster, deploy_step_ms(run)), err) == 0)
		return 0;
	if (err->kind != ERR_FORBIDDEN)
		return -1;
	cmd_notify(run->context, "Warning: other runs may change statefulset.apps/%s at the same time: %s",
	           cluster->name, err->message);
	err_release(err);
	cluster_unlock(cluster);
	return 0;
}

/* Takes the Lease of each cluster that exists. The run that held it may have changed the cluster. */
static int lock_round(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	const char *label = run->context->command->name;

	if (run->lock == DEPLOY_LOCKED)
		return 0;
	if (run->options->files.count > 0) {
		run->lock = DEPLOY_LOCKED;
		for (size_t i = 0; i < plan->objects.count; i++) {
			const struct apply_object *object = &plan->objects.items[i];

			if (!deploy_is_cluster(plan, object))
				continue;
			if (lock_if_allowed(run, deploy_cluster(run, json_string_at(object->json, "metadata.name")),
			                    "deploy -f", err) < 0)
				return -1;
			round->is_stale = true;
		}
		return 0;
	}
	/* A cluster that comes back is locked once more when it exists: then the Lease is no longer optional. */
	if (!plan->exists) {
		if (!plan->former.summary || run->lock == DEPLOY_LOCKED_FORMER)
			return 0;
		run->lock = DEPLOY_LOCKED_FORMER;
		round->is_stale = true;
		return lock_if_allowed(run, run->cluster, label, err);
	}
	run->lock = DEPLOY_LOCKED;
	round->is_stale = true;
	if (connect_lock(run->context, run->cluster, label, NULL, cluster_deadline(run->cluster, deploy_step_ms(run)),
	                 err) < 0)
		return -1;
	/* Servers that will be replaced then find their tokens under the names of their version. */
	if (!round->restarts || !plan->acls)
		return 0;
	return acl_add_agent_file(run->cluster->client, run->cluster->namespace_name, plan->sets.items[0],
	                          deploy_deadline_ms(run), err);
}

/* ------------------------------------------------------------------------------------------------ apply */

static void notify_next(const struct deploy_run *run, const struct deploy_plan *plan)
{
	for (size_t i = 0; i < plan->sets.count; i++) {
		_cleanup_free_ char *command =
		    printed_command(cluster_target(deploy_cluster(run, plan->sets.items[i])), "health --wait");

		cmd_notify(run->context, "To wait for the servers: %s", command);
	}
}

/* After the last round has applied its objects and replaced the servers. */
static int finish(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct progress progress = plain_progress(run->context, run->cluster);
	struct schedule_options schedule = run->options->schedule;

	if (deploy_scale(run, &round->plan, err) < 0)
		return -1;
	/* With files the change goes on: Kubernetes replaces the servers. */
	if (run->options->files.count == 0)
		cluster_unlock(run->cluster);
	if (deploy_wait_for_plan(run, round, err) < 0 || deploy_check_not_reverted(run, NULL, err) < 0 ||
	    (run->options->files.count == 0 && client_agents_join(run->cluster, &progress, err) < 0))
		return -1;
	schedule.overwrites = run->overwrites_schedule;
	schedule.skips_try = run->options->skip_preflight;
	if (schedule.request.is_of_file && schedule_run(run->context, &schedule, err) < 0)
		return err_wrap(err, "the servers are deployed, but not the schedule for snapshots");
	if (deploy_finish_certificates(run, &round->plan, err) < 0)
		return -1;
	deploy_print_addresses(run, &round->plan);
	deploy_warn_access(run, &round->plan);
	if (round->plan.exists || round->plan.former.summary)
		schedule_warn_if_off(run->context, run->cluster);
	return 0;
}

static int apply_round(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_plan *plan = &round->plan;
	bool rolls = false;

	round->is_stale = plan->awaits_issuer;
	if (round->is_stale)
		return deploy_await_issuer(run, plan, err);
	if (deploy_begin_version(run, plan, round->restarts, err) < 0)
		return -1;
	round->is_stale = !volumes_plan_is_empty(&round->volumes.plan);
	if (round->is_stale)
		return deploy_change_volumes(run, &round->volumes, err);
	if ((round->restarts && deploy_can_roll(run, plan->sets.items[0], &rolls, err) < 0) ||
	    deploy_check_first_step(run, round, rolls, err) < 0)
		return -1;
	run->has_begun |= plan->unfinished;
	if (deploy_renew_certificate(run, plan, err) < 0 || deploy_renew_license(run, err) < 0 ||
	    deploy_set_up_acls(run, plan, err) < 0 ||
	    (rolls ? deploy_roll(run, plan, err) : deploy_apply(run, plan, false, err)) < 0)
		return -1;
	deploy_warn(run, &run->unchecked);
	round->is_stale = plan->former.adopts || (plan->unfinished && run->options->wait);
	if (plan->former.adopts)
		return 0;
	if (!run->options->wait) {
		if (plan->renewal.agents_are_old)
			cmd_notify(run->context, "Warning: with --wait=false the agents' certificate is not renewed");
		notify_next(run, plan);
		deploy_warn_access(run, plan);
		return 0;
	}
	if (!plan->unfinished)
		return finish(run, round, err);
	/* The next round starts when all servers have finished this one, and only with a quorum. */
	if (!rolls && deploy_wait_for_plan(run, round, err) < 0)
		return -1;
	if (round->exit_code == CMD_EXIT_CRITICAL)
		return err_set(err, ERR_REFUSED, "the cluster has no quorum: the next step does not start");
	return 0;
}

/* ------------------------------------------------------------------------------------------------ rounds */

/* Whether the schedule's objects would change is known only after they have been shown. */
static int show_round(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	if (deploy_show_round(run, round, err) < 0)
		return -1;
	deploy_warn_of_owner(run, round);
	return 0;
}

/* Only a plan that was made with the Lease held, and after the last question, is applied. */
static int run_round(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	if (run->options->secrets == DEPLOY_SECRETS_ONLY)
		return deploy_secrets_only(run, round, err);
	if (deploy_check_not_reverted(run, NULL, err) < 0 || deploy_plan_round(run, round, err) < 0)
		return -1;
	if (deploy_only_shows(run->options))
		return show_round(run, round, err);
	deploy_warn_of_owner(run, round);
	if (deploy_check_round(run, round, err) < 0 || deploy_check_wait(run, round, err) < 0 ||
	    deploy_check_size(run, &round->plan, err) < 0 || deploy_confirm_round(run, round, err) < 0 ||
	    lock_round(run, round, err) < 0)
		return -1;
	return round->is_stale ? 0 : apply_round(run, round, err);
}

static int deploy(struct deploy_run *run, int *ret_exit_code, struct err *err)
{
	if (run->options->mode == DEPLOY_SHOW_VALUES)
		return deploy_show_values(run, err);
	if (run->options->mode == DEPLOY_PRINT_CLIENT)
		return deploy_print_client(run, err);
	for (;;) {
		struct deploy_round round = DEPLOY_ROUND_INIT;
		int status = run_round(run, &round, err);

		deploy_plan_release(&round.plan);
		deploy_volumes_release(&round.volumes);
		*ret_exit_code = round.exit_code;
		if (status < 0)
			return run->has_begun ? deploy_hint_to_go_on(run, err) : -1;
		if (!round.is_stale)
			return 0;
	}
}

/* With -f the preflight names the owner of each object; `upgrade` has named it already. */
static int deploy_with_owner_warning(struct deploy_run *run, int *ret_exit_code, struct err *err)
{
	const struct deploy_options *options = run->options;
	bool changes = !deploy_only_shows(options);
	bool plans = options->mode == DEPLOY_APPLY || options->mode == DEPLOY_PREFLIGHT || options->mode == DEPLOY_DIFF;

	if (plans && !options->is_upgrade && options->secrets == DEPLOY_SECRETS_ALL && options->files.count == 0 &&
	    owner_before_deploy(run->context, changes && !options->yes, &run->owner, err) < 0)
		return -1;
	if (deploy(run, ret_exit_code, err) < 0)
		return -1;
	if (changes && run->warned_of_owner)
		owner_warn(run->context, &run->owner);
	return 0;
}

/* An error names the option. If the option's value came from the values file, this adds the key in that file. */
static void hint_key(const struct deploy_options *options, struct err *err)
{
	const struct option *option =
	    err->cause == ERR_CAUSE_OPTION ? option_find(deploy_option_table, err->detail, 0) : NULL;
	_cleanup_free_ char *text = NULL;

	if (!option || !option->key || !json_get(options->file.keys, option->key))
		return;
	text = xasprintf("--%s is \"%s\"", option->name, option->key);
	err_add_hint(err, "in the values file", text);
}

int deploy_run(const struct cmd_context *context, const struct deploy_options *options, const char *set_name,
               int *ret_exit_code, struct err *err)
{
	struct deploy_run run = { .context = context, .options = options, .inputs = DEPLOY_INPUTS_INIT };
	const char *namespace_name = context->global->namespace_name;
	_cleanup_(cluster_release) struct consul_cluster nowhere =
	    cluster_make(NULL, namespace_name ? namespace_name : "default", set_name, NULL);
	int64_t now_s = clock_wall_s();
	int status = deploy_inputs_read(options, now_s, &run.inputs, err);

	if (options->secrets == DEPLOY_SECRETS_NONE)
		run.cluster = &nowhere;
	else if (status == 0)
		status = connect_open(context, &run.cluster, err);
	if (status < 0 && deploy_prints_on_client(options) && err->cause == ERR_CAUSE_NO_KUBECONFIG) {
		err_release(err);
		run.cluster = &nowhere;
		status = 0;
	}
	if (status == 0 && options->files.count > 0)
		status = deploy_files_read(&options->files, options->recursive, run.cluster->namespace_name,
		                           &run.inputs.objects, err);
	if (status == 0) {
		if (run.cluster != &nowhere)
			run.cluster = connect_set(context, set_name);
		deploy_options_request(&run, now_s);
		status = deploy_with_owner_warning(&run, ret_exit_code, err);
	}
	if (status < 0 && err->kind == ERR_REFUSED)
		deploy_withdraw_certificate(&run);
	if (status < 0)
		hint_key(options, err);
	free(run.asked_secret);
	owner_release(&run.owner);
	deploy_forget_set(&run);
	upgrade_release(&run.upgrade);
	strv_release(&run.steps);
	strv_release(&run.agreed);
	strv_release(&run.said);
	strv_release(&run.validated);
	strv_release(&run.unchecked);
	deploy_inputs_release(&run.inputs);
	return status;
}
