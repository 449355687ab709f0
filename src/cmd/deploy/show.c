/* Runs that only show their plan: -o, the diff, --preflight and --dry-run. */
#include "kube/objects/sync_marks.h"
#include "run.h"
#include "util/mem.h"

#define NO_PROBLEM "no problems found, and nothing was changed; to deploy, omit --preflight"

static void warn_of_render(const struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct cmd_context *context = run->context;

	if (run->options->files.count > 0)
		return;
	if (run->options->secrets == DEPLOY_SECRETS_NONE) {
		if (!run->options->image)
			cmd_notify(
			    context,
			    "Warning: no image is given, so another version of this plugin may print another one");
		return;
	}
	if (plan->new_secrets)
		cmd_notify(context, "Warning: the output contains new keys: keep it secret");
	if (plan->sets_up_acls && !plan->exists)
		cmd_notify(context, "Warning: after you apply these objects, run deploy again: it sets up the ACLs");
	cmd_notify(context, "Warning: %s. For GitOps, use --secrets=none: kubectl consul explain gitops",
	           plan->new_secrets ? "each render has other keys, so a second sync would replace them"
	                             : "existing Secrets are left out, so a sync that prunes may delete them");
}

static void print_objects(const struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct cmd_context *context = run->context;
	bool json = run->options->output == DEPLOY_OUTPUT_JSON;
	_cleanup_secret_ char *text = NULL;

	if (run->options->output == DEPLOY_OUTPUT_NAME) {
		for (size_t i = 0; i < plan->objects.count; i++)
			fprintf(context->output, "%s\n", plan->objects.items[i].resource);
		return;
	}
	for (size_t i = 0; i < plan->objects.count && run->options->files.count == 0; i++)
		sync_marks_disable_substitution(plan->objects.items[i].json);
	text = json ? deploy_plan_json(plan) : deploy_plan_yaml(plan);
	warn_of_render(run, plan);
	fputs(text, context->output);
}

static void print_no_problem(const struct deploy_run *run)
{
	const struct cmd_context *context = run->context;
	_cleanup_buf_ struct buf line = BUF_TEXT;

	term_add_wrapped(&line, NO_PROBLEM, term_prose_width(&context->output_term), "");
	fprintf(context->output, "\n%s\n", buf_text(&line));
}

/* `diff` refuses what the run would, as far as that needs no permission to write. --diff only says so. */
static int show_difference(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	const bool is_verb = run->options->is_diff;
	bool differs = false;

	if (is_verb && (deploy_validate(run, plan, false, err) < 0 || deploy_refuse_image(run, err) < 0 ||
	                (plan->exists && deploy_check_start(run, plan, round->restarts, err) < 0)))
		return -1;
	if (deploy_check_size(run, plan, err) < 0 && is_verb)
		return -1;
	if (err_is_set(err))
		cmd_notify(run->context, "Warning: deploy would refuse this: %s", err->message);
	err_release(err);
	deploy_print_upgrade_path(run);
	if (deploy_show_difference(run, round, &differs, err) < 0)
		return -1;
	round->exit_code = is_verb && differs ? CMD_EXIT_DIFFERS : CMD_EXIT_FINE;
	return 0;
}

static int show_dry_run(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct goal rollout = { .kind = GOAL_ROLLOUT };

	deploy_print_upgrade_path(run);
	if (deploy_renew_certificate(run, &round->plan, err) < 0 || deploy_apply(run, &round->plan, false, err) < 0)
		return -1;
	deploy_warn(run, &run->unchecked);
	if (round->restarts && deploy_change(run, &rollout, "deploy", err) < 0)
		return -1;
	return deploy_scale(run, &round->plan, err);
}

int deploy_show_round(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_options *options = run->options;

	if (options->mode == DEPLOY_DIFF)
		return show_difference(run, round, err);
	if (options->mode == DEPLOY_PRINT) {
		if (options->dry_run == CMD_DRY_RUN_SERVER && deploy_apply(run, &round->plan, true, err) < 0)
			return -1;
		if (options->secrets == DEPLOY_SECRETS_NONE)
			deploy_keep_part(&round->plan, DEPLOY_SECRETS_NONE);
		print_objects(run, &round->plan);
		return 0;
	}
	if (deploy_check_round(run, round, err) < 0)
		return -1;
	if (options->mode != DEPLOY_PREFLIGHT)
		return show_dry_run(run, round, err);
	print_no_problem(run);
	return 0;
}
