/* Sending a plan's objects: see run.h. */
#include <stdlib.h>

#include "consul/deploy/record_configmap.h"
#include "run.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/* Reading or trying all objects; and more for each object of the user's files. */
#define STEP_MS   ((int64_t)60 * 1000)
#define OBJECT_MS ((int64_t)250)

static const char *dry_run_words(enum cmd_dry_run dry_run)
{
	switch (dry_run) {
	case CMD_DRY_RUN_CLIENT:
		return " (dry run)";
	case CMD_DRY_RUN_SERVER:
		return " (server dry run)";
	case CMD_DRY_RUN_NONE:
		break;
	}
	return "";
}

int64_t deploy_step_ms(const struct deploying *deploying)
{
	return global_timeout_ms(deploying->context->global,
	                         STEP_MS + OBJECT_MS * (int64_t)deploying->inputs.objects.count);
}

int64_t deploy_deadline_ms(const struct deploying *deploying)
{
	return clock_monotonic_ms() + deploy_step_ms(deploying);
}

struct apply_options deploy_apply_options(const struct deploying *deploying, const struct deploy_plan *plan,
                                          enum apply_mode mode)
{
	return (struct apply_options){
		.mode = mode,
		.force_conflicts = deploy_forces(deploying, plan),
		.deadline_ms = deploy_deadline_ms(deploying),
	};
}

/* What a terminal shows as a number only. Programs get a line for each object. */
struct folded {
	size_t created;
	size_t unchanged;
};

static void print_change(const struct deploying *deploying, const struct apply_object *object, struct folded *folded)
{
	const struct cmd_context *context = deploying->context;
	enum cmd_dry_run dry_run = deploying->options->dry_run;
	_cleanup_free_ char *shown = str_visible(object->resource, 0);

	if (deploying->applied && object->change == APPLY_UNCHANGED)
		return;
	if (context->output_term.is_tty && dry_run == CMD_DRY_RUN_NONE && object->change != APPLY_CONFIGURED)
		++*(object->change == APPLY_CREATED ? &folded->created : &folded->unchanged);
	else
		fprintf(context->output, "%s %s%s\n", shown, apply_change_name(object->change), dry_run_words(dry_run));
}

static void print_folded(const struct deploying *deploying, const struct folded *folded)
{
	FILE *output = deploying->context->output;

	if (folded->created > 0)
		fprintf(output, "%zu object%s created\n", folded->created, folded->created == 1 ? "" : "s");
	if (folded->unchanged > 0)
		fprintf(output, "%zu object%s unchanged\n", folded->unchanged, folded->unchanged == 1 ? "" : "s");
	fflush(output);
}

static int check_locks(const struct deploying *deploying, const struct deploy_plan *plan, struct err *err)
{
	for (size_t i = 0; i < plan->sets.count; i++)
		if (handle_check_lock(deploy_handle(deploying, plan->sets.items[i]), err) < 0)
			return -1;
	return 0;
}

int deploy_record(struct deploying *deploying, const struct deploy_plan *plan, struct err *err)
{
	for (size_t i = 0; i < plan->sets.count; i++) {
		_cleanup_err_ struct err failure = ERR_INIT;

		if (record_save(deploying->handle->client, deploying->handle->namespace_name, plan->sets.items[i],
		                deploy_deadline_ms(deploying), &failure) == 0)
			continue;
		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		if (!deploying->told_record)
			cmd_tell(deploying->context,
			         "Warning: this change is not remembered if statefulset.apps/%s is deleted: %s",
			         plan->sets.items[i], failure.message);
		deploying->told_record = true;
	}
	return 0;
}

int deploy_apply(struct deploying *deploying, struct deploy_plan *plan, bool quiet, struct err *err)
{
	static const enum apply_mode modes[] = { [CMD_DRY_RUN_NONE] = APPLY_FOR_REAL,
		                                 [CMD_DRY_RUN_CLIENT] = APPLY_ON_CLIENT,
		                                 [CMD_DRY_RUN_SERVER] = APPLY_ON_SERVER };
	enum cmd_dry_run dry_run = deploying->options->dry_run;
	struct apply_options options = deploy_apply_options(deploying, plan, modes[dry_run]);
	struct folded folded = { 0 };
	int status = 0;

	if (dry_run == CMD_DRY_RUN_NONE)
		status = apply_try_new(deploying->handle->client, &plan->objects, options.deadline_ms, err);
	for (size_t i = 0; i < plan->objects.count && status == 0; i++) {
		struct apply_object *object = &plan->objects.items[i];

		if (deploying->handle->idle_ms > 0)
			options.deadline_ms = clock_later(options.deadline_ms, STEP_MS);
		status = check_locks(deploying, plan, err);
		if (status == 0)
			status = apply_send(deploying->handle->client, object, &options, err);
		if (status == 0 && !quiet)
			print_change(deploying, object, &folded);
	}
	print_folded(deploying, &folded);
	if (status < 0 || dry_run != CMD_DRY_RUN_NONE)
		return status;
	deploying->applied = true;
	return deploy_record(deploying, plan, err);
}
