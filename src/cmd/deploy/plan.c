/* The plan of one round: all that the diff, the dry runs, the question and the change itself rest on. */
#include "run.h"
#include "util/mem.h"

static void copy_objects(const struct apply_list *from, struct apply_list *to)
{
	for (size_t i = 0; i < from->count; i++)
		apply_list_add(to, cJSON_Duplicate(from->items[i].json, true))->source = xstrdup(from->items[i].source);
}

static int make_plan(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	const struct deploy_options *options = run->options;
	struct kube_client *client = run->cluster->client;
	const char *namespace_name = run->cluster->namespace_name;
	int64_t deadline_ms = deploy_deadline_ms(run);

	if (options->files.count > 0) {
		copy_objects(&run->inputs.objects, &plan->objects);
		if (deploy_plan_files(client, namespace_name, deadline_ms, plan, err) < 0)
			return -1;
		if (!options->force_conflicts && options->mode != DEPLOY_PRINT)
			deploy_keep_replaced_values(plan);
		return 0;
	}
	if (deploy_check(&run->request, err) < 0)
		return -1;
	if (options->rollback)
		return deploy_plan_rollback(client, &run->request, deadline_ms, plan, err);
	if (client && deploy_plan(client, &run->request, deadline_ms, plan, err) == 0)
		return 0;
	/* An API server that does not answer may have a cluster, whose keys these objects would replace. */
	if (client && deploy_prints_on_client(options) && err->kind == ERR_UNREACHABLE)
		return err_add_hint(err, "to print the objects of a new cluster", "add --kubeconfig /dev/null");
	if (client && !(deploy_prints_on_client(options) && err->kind == ERR_NOT_FOUND &&
	                str_starts_with(err->message, "namespaces ")))
		return -1;
	err_release(err);
	if (options->secrets != DEPLOY_SECRETS_NONE)
		cmd_notify(run->context, "Warning: there is no %s, so these are the objects of a new cluster",
		           client ? "such namespace" : "kubeconfig");
	return deploy_plan_as_new(client, &run->request, deadline_ms, plan, err);
}

static void notify_former(const struct deploy_run *run, const struct deploy_plan *plan)
{
	cmd_notify(run->context, "Cluster \"%s\" has left its %s. It keeps its settings: %s.", run->request.name,
	           plan->former.adopts ? "pods" : "data", plan->former.summary);
	if (plan->unfinished && deploy_only_shows(run->options))
		cmd_notify(
		    run->context,
		    "Warning: this shows only the first step, which creates statefulset.apps/%s again; changes of the "
		    "servers follow after it",
		    run->request.name);
}

/*
 * The plan after an adoption is the first with the user's options. A change of volumes adopts pods, too. The plan after
 * the wait for an issuer is the first that knows the certificate.
 */
static void warn(struct deploy_run *run, const struct deploy_plan *plan)
{
	const char *stage = "warnings";

	if (plan->former.adopts)
		stage = "adoption";
	else if (plan->awaits_issuer)
		stage = "issuer";
	if (strv_contains(&run->said, "warnings") || !deploy_is_news(run, stage))
		return;
	if (plan->former.summary && deploy_is_news(run, "former"))
		notify_former(run, plan);
	for (size_t i = 0; i < plan->warnings.count; i++)
		if (deploy_is_news(run, plan->warnings.items[i]))
			cmd_notify(run->context, "Warning: %s", plan->warnings.items[i]);
}

static void print_losses(struct deploy_run *run, const struct deploy_plan *plan)
{
	bool is_news = false;

	for (size_t i = 0; i < plan->losses.count; i++)
		is_news |= deploy_is_news(run, plan->losses.items[i]);
	if (is_news)
		cmd_notify(run->context, "This deploy removes or overwrites what users or other tools have set:");
	for (size_t i = 0; is_news && i < plan->losses.count; i++)
		cmd_notify(run->context, "  %s", plan->losses.items[i]);
}

/* The API server tests the changes of all objects before the first one is applied, unless nothing may be sent. */
static int try_plan(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_options *options = run->options;
	struct deploy_plan *plan = &round->plan;

	if (options->files.count > 0 || options->mode == DEPLOY_PRINT)
		return 0;
	for (size_t i = 0; plan->exists && options->dry_run != CMD_DRY_RUN_CLIENT && i < plan->objects.count; i++) {
		struct apply_object *object = &plan->objects.items[i];

		if (object->live && !object->create_only && deploy_test_object(run, plan, object, err) < 0)
			return -1;
	}
	round->restarts = deploy_would_restart(plan);
	return 0;
}

int deploy_plan_round(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_plan *plan = &round->plan;
	struct err failure = ERR_INIT;

	if (make_plan(run, plan, &failure) < 0)
		return deploy_print_all_problems(run, &failure, err);
	if (run->options->is_upgrade && !plan->exists)
		return err_set(err, ERR_NOT_FOUND, "statefulset.apps/%s was deleted during this run",
		               run->request.name);
	if (deploy_judge_image(run, plan, err) < 0 || deploy_begin_acls(run, plan, err) < 0)
		return -1;
	warn(run, plan);
	if (try_plan(run, round, &failure) < 0 || deploy_plan_schedule(run, plan, &failure) < 0)
		return failure.kind == ERR_FORBIDDEN ? deploy_print_all_problems(run, &failure, err)
		                                     : err_move(err, &failure);
	print_losses(run, plan);
	return deploy_plan_volumes(run, plan, &round->volumes, err);
}
