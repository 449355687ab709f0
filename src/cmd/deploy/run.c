/* The order of a run: plan, check, ask, lock, plan again, apply, wait; in as many rounds as it takes.
 */
#include <inttypes.h>

#include "cmd/common/owner_notes.h"
#include "cmd/deploy.h"
#include "cmd/deploy/wait.h"
#include "consul/security/acl.h"
#include "kube/config/config.h"
#include "run.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* Waiting, when --timeout does not say. */
#define WAIT_TIMEOUT_MS ((int64_t)300 * 1000)

/* How many problems a preflight must find to be printed. */
enum { ONE = 1, MORE_THAN_ONE = 2 };

static void copy_objects(const struct apply_list *from, struct apply_list *to)
{
	for (size_t i = 0; i < from->count; i++)
		apply_list_add(to, cJSON_Duplicate(from->items[i].json, true))->source = xstrdup(from->items[i].source);
}

/* Only then a cluster is not needed. */
static bool prints_on_client(const struct deploy_options *options)
{
	return options->mode == DEPLOY_PRINT && options->dry_run == CMD_DRY_RUN_CLIENT && options->files.count == 0 &&
	       !options->rollback;
}

static int make_plan(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	const struct deploy_options *options = run->options;
	struct kube_client *client = run->cluster->client;
	const char *namespace_name = run->cluster->namespace_name;
	int64_t deadline_ms = deploy_deadline_ms(run);

	if (options->files.count > 0) {
		copy_objects(&run->inputs.objects, &plan->objects);
		return deploy_plan_files(client, namespace_name, deadline_ms, plan, err);
	}
	if (deploy_check(&run->request, err) < 0)
		return -1;
	if (options->rollback)
		return deploy_plan_rollback(client, &run->request, deadline_ms, plan, err);
	if (client && deploy_plan(client, &run->request, deadline_ms, plan, err) == 0)
		return 0;
	/* An API server that does not answer may have a cluster, whose keys these objects would replace. */
	if (client && prints_on_client(options) && err->kind == ERR_UNREACHABLE)
		return err_add_hint(err, "to print the objects of a new cluster", "add --kubeconfig /dev/null");
	if (client &&
	    !(prints_on_client(options) && err->kind == ERR_NOT_FOUND && str_starts_with(err->message, "namespaces ")))
		return -1;
	err_release(err);
	cmd_notify(run->context, "Warning: there is no %s, so these are the objects of a new cluster",
	           client ? "such namespace" : "kubeconfig");
	return deploy_plan_as_new(client, &run->request, deadline_ms, plan, err);
}

static void notify_former(const struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct deploy_options *options = run->options;

	cmd_notify(run->context, "Cluster \"%s\" has left its %s. It keeps its settings: %s.", run->request.name,
	           plan->former.adopts ? "pods" : "data", plan->former.summary);
	if (plan->unfinished && (options->mode != DEPLOY_APPLY || options->dry_run != CMD_DRY_RUN_NONE))
		cmd_notify(
		    run->context,
		    "Warning: this shows only the first step, which creates statefulset.apps/%s again; changes of the "
		    "servers follow after it",
		    run->request.name);
}

static void warn(struct deploy_run *run, const struct deploy_plan *plan)
{
	if (!run->warned && plan->former.summary)
		notify_former(run, plan);
	for (size_t i = 0; !run->warned && i < plan->warnings.count; i++)
		cmd_notify(run->context, "Warning: %s", plan->warnings.items[i]);
	if (!run->warned)
		deploy_print_losses(run, plan);
	run->told_losses = !run->warned;
	run->warned = true;
}

static int wait_for_plan(struct deploy_run *run, const struct deploy_plan *plan, int *ret_exit_code, struct err *err)
{
	const struct cmd_context *context = run->context;
	int64_t deadline_ms = clock_monotonic_ms() + global_timeout_ms(context->global, WAIT_TIMEOUT_MS);

	for (size_t i = 0; i < plan->sets.count; i++) {
		struct deploy_wait_options options = {
			.deadline_ms = deadline_ms,
			.acls = plan->sets_up_acls,
			.reset_acls = run->options->reset_acls,
			.exists = plan->exists,
		};
		int exit_code = 0;

		if (deploy_wait(context, deploy_cluster(run, plan->sets.items[i]), &options, &exit_code, err) < 0)
			return -1;
		if (*ret_exit_code == 0 || exit_code == CMD_EXIT_CRITICAL)
			*ret_exit_code = exit_code;
	}
	return 0;
}

static void notify_next(const struct deploy_run *run, const struct deploy_plan *plan)
{
	for (size_t i = 0; i < plan->sets.count; i++) {
		_cleanup_free_ char *command =
		    printed_command(cluster_target(deploy_cluster(run, plan->sets.items[i])), "health --wait");

		cmd_notify(run->context, "To wait for the servers: %s", command);
	}
}

/* The same rule as for scale, before the first change. */
static int check_size(const struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	int64_t wanted = run->options->replicas;
	_cleanup_free_ char *words = NULL, *command = NULL;

	if (!deploy_scales(run, plan) || (wanted >= 3 && wanted % 2 == 1))
		return 0;
	words = xasprintf("scale %" PRId64 " --force", wanted);
	command = printed_command(cluster_target(deploy_cluster(run, plan->sets.items[0])), words);
	err_set(err, ERR_REFUSED,
	        "statefulset.apps/%s cannot be scaled to %" PRId64 ": use an odd number of servers, 3 or more",
	        plan->sets.items[0], wanted);
	return err_hint(err, "to do it anyway%s: %s", plan->exists ? "" : ", deploy without --replicas, then", command);
}

/* `diff` refuses what the run would, as far as that needs no permission to write. --diff only says so. */
static int show_difference(struct deploy_run *run, struct deploy_plan *plan, bool restarts, int *ret_exit_code,
                           struct err *err)
{
	const bool is_verb = run->options->is_diff;
	bool differs = false;

	if (is_verb && (deploy_validate(run, plan, false, err) < 0 || deploy_refuse_image(run, err) < 0 ||
	                (plan->exists && deploy_check_start(run, plan, restarts, err) < 0)))
		return -1;
	if (check_size(run, plan, err) < 0 && is_verb)
		return -1;
	if (err_is_set(err))
		cmd_notify(run->context, "Warning: deploy would refuse this: %s", err->message);
	err_release(err);
	deploy_print_upgrade_path(run);
	if (deploy_show_difference(run, plan, &differs, err) < 0)
		return -1;
	*ret_exit_code = is_verb && differs ? CMD_EXIT_DIFFERS : CMD_EXIT_FINE;
	return 0;
}

/* Options that only show something. *ret_over: there is nothing else to do. */
static int show(struct deploy_run *run, struct deploy_plan *plan, bool restarts, bool *ret_over, struct err *err)
{
	const struct deploy_options *options = run->options;
	size_t at_least;

	*ret_over = true;
	if (options->mode == DEPLOY_PRINT) {
		if (options->dry_run == CMD_DRY_RUN_SERVER && deploy_apply(run, plan, true, err) < 0)
			return -1;
		deploy_print(run, plan);
		return 0;
	}
	/* A refused image alone has its own, shorter message. */
	at_least = run->upgrade.refusal && options->mode != DEPLOY_PREFLIGHT ? MORE_THAN_ONE : ONE;
	if (deploy_validate(run, plan, false, err) < 0)
		return -1;
	if (!options->skip_preflight && deploy_preflight(run, plan, restarts, at_least, err) < 0)
		return -1;
	if (deploy_refuse_image(run, err) < 0)
		return -1;
	*ret_over = options->mode == DEPLOY_PREFLIGHT || options->dry_run != CMD_DRY_RUN_NONE;
	if (deploy_validate(run, plan, true, err) < 0)
		return -1;
	if (options->mode == DEPLOY_PREFLIGHT)
		deploy_print_no_problem(run);
	if (options->mode == DEPLOY_PREFLIGHT || options->dry_run == CMD_DRY_RUN_NONE)
		return 0;
	deploy_print_upgrade_path(run);
	if (deploy_apply(run, plan, false, err) < 0)
		return -1;
	deploy_warn(run, &run->unchecked);
	if (restarts && deploy_show_steps(run, err) < 0)
		return -1;
	return deploy_scale(run, plan, err);
}

/* Updates the license in the Secret. */
static int renew_license(struct deploy_run *run, struct err *err)
{
	bool changed = false;

	if (!run->request.license)
		return 0;
	if (deploy_update_license(run->cluster->client, &run->request, false, deploy_deadline_ms(run), &changed, err) <
	    0)
		return -1;
	if (changed)
		cmd_notify(
		    run->context,
		    "secret/%s-license has the new license; servers read it at their next start, or a few minutes "
		    "from now with `consul reload`",
		    run->request.name);
	return 0;
}

/* Applies the plan; the engine replaces running servers, if it can. */
static int carry_out(struct deploy_run *run, struct deploy_plan *plan, bool restarts, bool *ret_rolled, struct err *err)
{
	*ret_rolled = false;
	if (renew_license(run, err) < 0)
		return -1;
	if (restarts && deploy_can_roll(run, plan->sets.items[0], ret_rolled, err) < 0)
		return -1;
	if (deploy_set_up_acls(run, plan, err) < 0)
		return -1;
	return *ret_rolled ? deploy_roll(run, plan, err) : deploy_apply(run, plan, false, err);
}

/* Refuses --wait=false where deploy must wait. */
static int check_wait(const struct deploy_run *run, const struct deploy_plan *plan, bool restarts, struct err *err)
{
	const struct deploy_options *options = run->options;
	const char *what = NULL;

	if (options->wait)
		return 0;
	if (restarts)
		what = "servers are replaced one at a time";
	else if (plan->former.summary && plan->unfinished && !plan->former.adopts)
		what = "the servers first start as they were, and are changed after that";
	else if (plan->exists && deploy_scales(run, plan))
		what = "an existing cluster is scaled one server at a time";
	else if (plan->sets_up_acls &&
	         ((!plan->exists && !plan->former.adopts) || plan->new_secrets || options->reset_acls))
		what = "ACLs are set up when there is a leader";
	else if (options->schedule.is_of_file)
		what = "the schedule for snapshots is set up when there is a leader";
	if (!what)
		return 0;
	err_set(err, ERR_REFUSED, "--wait=false cannot be used: %s", what);
	return err_hint(err, "omit --wait=false");
}

/* As `scale` does, before the first change. */
static int confirm_removal(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	const struct cmd_context *context = run->context;
	int64_t wanted = run->options->replicas;
	int64_t live = deploy_present_size(plan);

	if (!wanted || wanted >= live || run->options->yes || live == run->agreed_size)
		return 0;
	cmd_notify(context,
	           "%" PRId64 " of the %" PRId64 " servers of statefulset.apps/%s will be removed. Their data is kept.",
	           live - wanted, live, plan->sets.items[0]);
	if (deploy_confirm(run, err) < 0)
		return -1;
	run->agreed_size = live;
	return 0;
}

/*
 * There is no plan, because an object may not be read or belongs to another tool: reports all other problems as well.
 * Always -1.
 */
static int print_all_problems(struct deploy_run *run, struct err *failure, struct err *err)
{
	const struct deploy_options *options = run->options;
	struct deploy_plan plan = DEPLOY_PLAN_INIT;
	struct err problems = ERR_INIT;
	size_t at_least = failure->kind == ERR_FORBIDDEN ? ONE : MORE_THAN_ONE;
	bool may_be_more =
	    failure->kind == ERR_FORBIDDEN || failure->kind == ERR_NOT_FOUND || failure->kind == ERR_REFUSED;

	if (may_be_more && run->cluster->client && !options->is_diff && options->files.count == 0 &&
	    !options->rollback && !options->skip_preflight &&
	    deploy_plan_as_new(run->cluster->client, &run->request, deploy_deadline_ms(run), &plan, &problems) == 0 &&
	    deploy_preflight(run, &plan, false, at_least, &problems) < 0 && problems.kind == ERR_REFUSED &&
	    failure->kind != ERR_REFUSED) {
		err_release(failure);
		err_move(failure, &problems);
	}
	err_release(&problems);
	deploy_plan_release(&plan);
	return err_move(err, failure);
}

static int refuse_next_round(struct err *err)
{
	return err_set(err, ERR_REFUSED, "the cluster has no quorum: the next step does not start");
}

/* After the objects are applied and the servers replaced. */
static int finish(struct deploy_run *run, struct deploy_plan *plan, bool rolled, bool *ret_again, int *ret_exit_code,
                  struct err *err)
{
	deploy_warn(run, &run->unchecked);
	if (plan->former.adopts) {
		run->warned = false; /* the next plan is the first with the user's options */
		*ret_again = true;
		return 0;
	}
	if (!run->options->wait) {
		notify_next(run, plan);
		deploy_warn_access(run, plan);
		return 0;
	}
	/* The next round starts when all servers have finished this one, and only with a quorum. */
	if (plan->unfinished) {
		if (!rolled && wait_for_plan(run, plan, ret_exit_code, err) < 0)
			return -1;
		*ret_again = *ret_exit_code != CMD_EXIT_CRITICAL;
		return *ret_again ? 0 : refuse_next_round(err);
	}
	if (deploy_scale(run, plan, err) < 0)
		return -1;
	/* With files the change goes on: Kubernetes replaces the servers. */
	if (run->options->files.count == 0)
		cluster_unlock(run->cluster);
	if (wait_for_plan(run, plan, ret_exit_code, err) < 0)
		return -1;
	if (run->options->schedule.is_of_file && schedule_run(run->context, &run->options->schedule, err) < 0)
		return err_wrap(err, "the servers are deployed, but not the schedule for snapshots");
	deploy_print_addresses(run, plan);
	deploy_warn_access(run, plan);
	return 0;
}

/* Whether servers would be replaced. The API server tests the objects, unless nothing may be sent. */
static int try_plan(struct deploy_run *run, struct deploy_plan *plan, bool *ret_restarts, struct err *err)
{
	const struct deploy_options *options = run->options;

	if (options->files.count > 0 || options->mode == DEPLOY_PRINT)
		return 0;
	if (options->dry_run == CMD_DRY_RUN_CLIENT) {
		*ret_restarts = deploy_would_restart(plan);
		return 0;
	}
	if (deploy_try(run->cluster->client, plan, deploy_forces(run, plan), deploy_deadline_ms(run), ret_restarts,
	               err) == 0)
		return 0;
	*ret_restarts = deploy_would_restart(plan);
	return deploy_may_only_read(run, err) ? deploy_test_object(run, plan, deploy_plan_set(plan), err) : -1;
}

/* Servers that will be replaced then find their tokens under the names of their version. */
static int name_recovery(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	if (cluster_check_lease(run->cluster, err) < 0)
		return -1;
	return acl_add_agent_file(run->cluster->client, run->cluster->namespace_name, plan->sets.items[0],
	                          deploy_deadline_ms(run), err);
}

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

/* Takes the Lease of each cluster that exists. *ret_again: the plan may be out of date now. */
static int lock(struct deploy_run *run, const struct deploy_plan *plan, bool *ret_again, struct err *err)
{
	const struct cmd_context *context = run->context;

	if (run->options->files.count == 0) {
		/* A cluster that comes back is locked once more when it exists: then the Lease is no longer optional.
		 */
		if (!plan->exists) {
			*ret_again = plan->former.summary && !run->has_locked_former;
			run->has_locked_former |= *ret_again;
			return *ret_again ? lock_if_allowed(run, run->cluster, context->command->name, err) : 0;
		}
		*ret_again = run->has_locked = true;
		return connect_lock(context, run->cluster, context->command->name, NULL,
		                    cluster_deadline(run->cluster, deploy_step_ms(run)), err);
	}
	run->has_locked = true;
	for (size_t i = 0; i < plan->objects.count; i++) {
		const struct apply_object *object = &plan->objects.items[i];

		if (!deploy_is_cluster(plan, object))
			continue;
		if (lock_if_allowed(run, deploy_cluster(run, json_string_at(object->json, "metadata.name")),
		                    "deploy -f", err) < 0)
			return -1;
		*ret_again = true;
	}
	return 0;
}

/* One plan; *ret_again: the same request has to be planned once more. */
static int deploy_once(struct deploy_run *run, struct deploy_plan *plan, bool *ret_again, int *ret_exit_code,
                       struct err *err)
{
	bool restarts = false, over = false, rolled = false;
	_cleanup_(deploy_volumes_release) struct deploy_volumes volumes = DEPLOY_VOLUMES_INIT;
	struct err failure = ERR_INIT;

	if (make_plan(run, plan, &failure) < 0)
		return print_all_problems(run, &failure, err);
	if (run->options->is_upgrade && !plan->exists)
		return err_set(err, ERR_NOT_FOUND, "statefulset.apps/%s was deleted during this run",
		               run->request.name);
	if (deploy_judge_image(run, plan, err) < 0 || deploy_begin_acls(run, plan, err) < 0)
		return -1;
	warn(run, plan);
	if (try_plan(run, plan, &restarts, err) < 0 || deploy_plan_schedule(run, plan, err) < 0 ||
	    deploy_plan_volumes(run, plan, &volumes, err) < 0)
		return -1;
	if (run->options->mode == DEPLOY_DIFF)
		return show_difference(run, plan, restarts, ret_exit_code, err);
	if (show(run, plan, restarts, &over, err) < 0)
		return -1;
	if (over)
		return 0;
	if (check_wait(run, plan, restarts, err) < 0 || check_size(run, plan, err) < 0 ||
	    deploy_agree(run, plan, err) < 0 || confirm_removal(run, plan, err) < 0 ||
	    deploy_agree_volumes(run, &volumes, err) < 0)
		return -1;
	/*
	 * Plan again with the Lease held: the run that held it may have changed the cluster. Also if no server
	 * restarts: an old plan would undo an upgrade, or the bootstrap_expect of a scale.
	 */
	if (!run->has_locked && lock(run, plan, ret_again, err) < 0)
		return -1;
	if (*ret_again)
		return restarts && plan->acls ? name_recovery(run, plan, err) : 0;
	/* And after each question: the user may have taken minutes. */
	*ret_again = run->has_asked;
	if (*ret_again)
		return 0;
	if (deploy_begin_version(run, plan, restarts, err) < 0)
		return -1;
	*ret_again = !volumes_plan_is_empty(&volumes.plan);
	if (*ret_again)
		return deploy_change_volumes(run, &volumes, err);
	run->has_begun |= plan->unfinished;
	if (carry_out(run, plan, restarts, &rolled, err) < 0)
		return -1;
	return finish(run, plan, rolled, ret_again, ret_exit_code, err);
}

static int deploy(struct deploy_run *run, int *ret_exit_code, struct err *err)
{
	const struct deploy_options *options = run->options;
	bool again;

	if (options->mode == DEPLOY_SHOW_VALUES)
		return deploy_show_values(run, err);
	if (options->mode == DEPLOY_PRINT_CLIENT)
		return deploy_print_client(run, err);
	do {
		struct deploy_plan plan = DEPLOY_PLAN_INIT;
		int status;

		again = run->has_asked = false;
		*ret_exit_code = CMD_EXIT_FINE; /* the last round counts */
		status = deploy_once(run, &plan, &again, ret_exit_code, err);
		deploy_plan_release(&plan);
		if (status < 0)
			return run->has_begun ? deploy_hint_to_go_on(run, err) : -1;
	} while (again);
	return 0;
}

/* With -f the preflight names the owner of each object; `upgrade` has named it already. */
static int deploy_with_owner_warning(struct deploy_run *run, int *ret_exit_code, struct err *err)
{
	const struct deploy_options *options = run->options;
	_cleanup_(owner_release) struct owner owner = { 0 };
	bool changes = options->mode == DEPLOY_APPLY && options->dry_run == CMD_DRY_RUN_NONE;
	bool plans = options->mode == DEPLOY_APPLY || options->mode == DEPLOY_PREFLIGHT || options->mode == DEPLOY_DIFF;

	if (plans && !options->is_upgrade && options->files.count == 0 &&
	    owner_before_deploy(run->context, changes && !options->yes, &owner, err) < 0)
		return -1;
	owner_warn(run->context, &owner);
	if (deploy(run, ret_exit_code, err) < 0)
		return -1;
	if (changes)
		owner_warn(run->context, &owner);
	return 0;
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

	if (status == 0)
		status = connect_open(context, &run.cluster, err);
	if (status < 0 && prints_on_client(options) && str_equal(err->message, KUBE_CONFIG_NONE)) {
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
	upgrade_release(&run.upgrade);
	strv_release(&run.steps);
	strv_release(&run.agreed);
	strv_release(&run.agreed_claims);
	strv_release(&run.validated);
	strv_release(&run.unchecked);
	deploy_inputs_release(&run.inputs);
	return status;
}
