/* Sending a plan's objects, and waiting for their effect. */

#include "cmd/deploy/wait.h"
#include "consul/deploy/record_configmap.h"
#include "consul/manifest/merge.h"
#include "consul/model/labels.h"
#include "kube/objects/delete.h"
#include "run.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

/* Waiting, when --timeout does not say. */
#define WAIT_TIMEOUT_MS ((int64_t)300 * 1000)

/* Reading or trying all objects; and more for each object of the user's files. */
#define STEP_MS   ((int64_t)60 * 1000)
#define OBJECT_MS ((int64_t)250)

int64_t deploy_step_ms(const struct deploy_run *run)
{
	return global_timeout_ms(run->context->global, STEP_MS + OBJECT_MS * (int64_t)run->inputs.objects.count);
}

int64_t deploy_deadline_ms(const struct deploy_run *run)
{
	return clock_monotonic_ms() + deploy_step_ms(run);
}

struct apply_options deploy_apply_options(const struct deploy_run *run, const struct deploy_plan *plan,
                                          enum apply_mode mode)
{
	return (struct apply_options){
		.mode = mode,
		/* --rollback restores the template, whatever was changed since. */
		.force_conflicts = run->options->force_conflicts || run->options->rollback || plan->takes_over,
		.deadline_ms = deploy_deadline_ms(run),
	};
}

/* What a terminal shows as a number only. Programs get a line for each object. */
struct folded {
	size_t created;
	size_t unchanged;
};

static void print_change(const struct deploy_run *run, const struct apply_object *object, struct folded *folded)
{
	static const char *const words[] = {
		[CMD_DRY_RUN_NONE] = "", [CMD_DRY_RUN_CLIENT] = " (dry run)", [CMD_DRY_RUN_SERVER] = " (server dry run)"
	};
	const struct cmd_context *context = run->context;
	enum cmd_dry_run dry_run = run->options->dry_run;
	_cleanup_free_ char *shown = str_visible(object->resource, 0);

	if (run->applied && object->change == APPLY_UNCHANGED)
		return;
	if (context->output_term.is_tty && dry_run == CMD_DRY_RUN_NONE && object->change != APPLY_CONFIGURED)
		++*(object->change == APPLY_CREATED ? &folded->created : &folded->unchanged);
	else
		fprintf(context->output, "%s %s%s\n", shown, apply_change_name(object->change), words[dry_run]);
}

static void print_folded(const struct deploy_run *run, const struct folded *folded)
{
	FILE *output = run->context->output;

	if (folded->created > 0)
		fprintf(output, "%zu object%s created\n", folded->created, PLURAL(folded->created));
	if (folded->unchanged > 0)
		fprintf(output, "%zu object%s unchanged\n", folded->unchanged, PLURAL(folded->unchanged));
	fflush(output);
}

static int check_locks(const struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	for (size_t i = 0; i < plan->sets.count; i++)
		if (cluster_check_lease(deploy_cluster(run, plan->sets.items[i]), err) < 0)
			return -1;
	return 0;
}

int deploy_record(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	for (size_t i = 0; i < plan->sets.count; i++) {
		_cleanup_err_ struct err failure = ERR_INIT;

		if (record_save(run->cluster->client, run->cluster->namespace_name, plan->sets.items[i],
		                deploy_deadline_ms(run), &failure) == 0)
			continue;
		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		if (deploy_is_news(run, "record"))
			cmd_notify(run->context,
			           "Warning: this change is not remembered if statefulset.apps/%s is deleted: %s",
			           plan->sets.items[i], failure.message);
	}
	return 0;
}

/* Without the API server, apply_send only sees what is added or changed. */
static bool loses_fields(const struct apply_object *object)
{
	_cleanup_json_ cJSON *result = NULL;

	if (!object->live || object->create_only || object->is_part)
		return false;
	result = merge_predict(object->json, object->live);
	return !cJSON_Compare(result, object->live, true);
}

/*
 * With enableCertificateOwnerRef, cert-manager makes the Certificate the owner of its Secret. The Secret must stay,
 * because the servers use it until they are replaced, and a rollback needs it.
 */
static int delete_object(const struct deploy_run *run, const struct apply_object *object, struct err *err)
{
	const char *uid = json_string_at(object->live, "metadata.uid");
	bool deleted;

	if (str_equal(json_string_at(object->json, "kind"), "Certificate"))
		return kube_delete_alone(run->cluster->client, object->path, uid, deploy_deadline_ms(run), err);
	return kube_delete_as_seen(run->cluster->client, object->path, uid, NULL, deploy_deadline_ms(run), &deleted,
	                           err);
}

/* Before the apply: only the stored values tell the next run that these objects exist. */
static int delete_removed(const struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	const bool is_real = run->options->dry_run == CMD_DRY_RUN_NONE;

	ARRAY_FOR_EACH (object, plan->removed.items, plan->removed.count) {
		if (!manifest_is_ours(object->live))
			continue;
		if (is_real && (check_locks(run, plan, err) < 0 || delete_object(run, object, err) < 0))
			return err_wrap(err, "cannot delete %s", object->resource);
		if (run->options->mode != DEPLOY_PRINT)
			fprintf(run->context->output, "%s deleted%s\n", object->resource, is_real ? "" : " (dry run)");
	}
	apply_list_release(&plan->removed);
	return 0;
}

int deploy_apply(struct deploy_run *run, struct deploy_plan *plan, bool quiet, struct err *err)
{
	static const enum apply_mode modes[] = { [CMD_DRY_RUN_NONE] = APPLY_FOR_REAL,
		                                 [CMD_DRY_RUN_CLIENT] = APPLY_ON_CLIENT,
		                                 [CMD_DRY_RUN_SERVER] = APPLY_ON_SERVER };
	enum cmd_dry_run dry_run = run->options->dry_run;
	struct apply_options options = deploy_apply_options(run, plan, modes[dry_run]);
	struct folded folded = { 0 };
	int status = 0;

	if (dry_run == CMD_DRY_RUN_NONE)
		status = apply_try_new(run->cluster->client, &plan->objects, options.deadline_ms, err);
	if (status == 0)
		status = delete_removed(run, plan, err);
	for (size_t i = 0; i < plan->objects.count && status == 0; i++) {
		struct apply_object *object = &plan->objects.items[i];

		if (run->cluster->idle_ms > 0)
			options.deadline_ms = clock_later(options.deadline_ms, STEP_MS);
		status = check_locks(run, plan, err);
		if (status == 0)
			status = apply_send(run->cluster->client, object, &options, err);
		if (status == 0 && dry_run == CMD_DRY_RUN_CLIENT && loses_fields(object))
			object->change = APPLY_CONFIGURED;
		if (status == 0 && !quiet)
			print_change(run, object, &folded);
	}
	print_folded(run, &folded);
	if (status < 0 || dry_run != CMD_DRY_RUN_NONE)
		return status;
	run->applied = true;
	deploy_remember_set(run, plan);
	return deploy_record(run, plan, err);
}

int deploy_renew_license(struct deploy_run *run, struct err *err)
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

int deploy_wait_for_plan(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct deploy_plan *plan = &round->plan;
	int64_t deadline_ms = clock_monotonic_ms() + global_timeout_ms(context->global, WAIT_TIMEOUT_MS);

	for (size_t i = 0; i < plan->sets.count; i++) {
		struct deploy_wait_options options = {
			.deadline_ms = deadline_ms,
			.acls = plan->sets_up_acls,
			.reset_acls = run->options->reset_acls,
			.exists = plan->exists,
			.omitted = deploy_access_finding(run, plan),
		};
		int exit_code = 0;

		if (deploy_wait(context, deploy_cluster(run, plan->sets.items[i]), &options, &exit_code, err) < 0)
			return -1;
		if (round->exit_code == 0 || exit_code == CMD_EXIT_CRITICAL)
			round->exit_code = exit_code;
	}
	return 0;
}
