/* What a run would do: -o and the preflight. */

#include "cmd/screen/deploy.h"
#include "consul/plan/start_guard.h"
#include "consul/preflight/preflight.h"
#include "consul/startcheck/startcheck.h"
#include "run.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

void deploy_print(const struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct cmd_context *context = run->context;
	bool json = run->options->output == DEPLOY_OUTPUT_JSON;
	char *text;

	if (run->options->output == DEPLOY_OUTPUT_NAME) {
		for (size_t i = 0; i < plan->objects.count; i++)
			fprintf(context->output, "%s\n", plan->objects.items[i].resource);
		return;
	}
	text = json ? deploy_plan_json(plan) : deploy_plan_yaml(plan);
	if (plan->new_secrets)
		cmd_notify(context, "Warning: the output contains new keys: keep it secret");
	if (plan->sets_up_acls && !plan->exists)
		cmd_notify(context, "Warning: after you apply these objects, run deploy again: it sets up the ACLs");
	fputs(text, context->output);
	free_secret(text);
}

/* -------------------------------------------------------------------------------------- --preflight */

#define NO_PROBLEM "no problems found, and nothing was changed; to deploy, omit --preflight"

void deploy_print_no_problem(const struct deploy_run *run)
{
	const struct cmd_context *context = run->context;
	_cleanup_buf_ struct buf line = BUF_TEXT;

	term_add_wrapped(&line, NO_PROBLEM, term_prose_width(&context->output_term), "");
	fprintf(context->output, "\n%s\n", buf_text(&line));
}

static int refuse(size_t problems, struct err *err)
{
	return err_set(err, ERR_REFUSED, "%zu problem%s found; nothing was changed", problems, PLURAL(problems));
}

void deploy_warn(const struct deploy_run *run, struct strv *lines)
{
	for (size_t i = 0; i < lines->count; i++)
		cmd_notify(run->context, "Warning: %s", lines->items[i]);
	strv_release(lines);
}

/* Follows the plan as far as it goes. Other refusals than rule 8 may pass, and are left to the run. */
static int check_goal(const struct deploy_run *run, struct cluster_state *state, const struct goal *goal,
                      struct err *err)
{
	const struct deploy_options *options = run->options;
	_cleanup_(steps_release) struct steps steps = STEPS_INIT;
	_cleanup_(decision_release) struct decision last = DECISION_INIT;
	_cleanup_strv_ struct strv notes = STRV_INIT;

	/* A real run has them in its plan. */
	if (options->mode == DEPLOY_PREFLIGHT || options->dry_run != CMD_DRY_RUN_NONE)
		start_guard_notes(state, goal, &notes);
	deploy_warn(run, &notes);
	plan_forward(state, goal, &steps, &last);
	return last.kind == DECISION_REFUSE && last.rule == RULE_COMES_BACK ? decision_refusal(&last, err) : 0;
}

/* For the template that is about to be applied. */
int deploy_check_start(struct deploy_run *run, const struct deploy_plan *plan, bool restarts, struct err *err)
{
	const struct goal rollout = { .kind = GOAL_ROLLOUT };
	const struct goal scale = { .kind = GOAL_SCALE, .replicas = run->options->replicas };
	const struct apply_object *set = deploy_plan_set(plan);
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_strv_ struct strv objects = STRV_INIT;
	/* What the server would store also has the fields of other managers. */
	struct startcheck_plan planned = { .template = json_at(set->result ? set->result : set->json, "spec.template"),
		                           .objects = &objects };

	if (!restarts && scale.replicas <= json_int_at(set->live, "spec.replicas", 1))
		return 0;
	for (size_t i = 0; i < plan->objects.count; i++)
		strv_add(&objects, plan->objects.items[i].resource);
	/* Its keys are completed before the servers restart. */
	if (plan->acls)
		strv_addf(&objects, "secret/%s-acl", plan->sets.items[0]);
	if (deploy_observe(run, plan->sets.items[0], &state, err) < 0 ||
	    startcheck(run->cluster->client, &planned, clock_monotonic_ms() + CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	if (restarts) {
		plan_predict_template(&state);
		if (check_goal(run, &state, &rollout, err) < 0)
			return -1;
	}
	return scale.replicas > state.set.replicas ? check_goal(run, &state, &scale, err) : 0;
}

int deploy_preflight(struct deploy_run *run, const struct deploy_plan *plan, bool restarts, size_t at_least,
                     struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct deploy_options *options = run->options;
	bool all = options->mode == DEPLOY_PREFLIGHT;
	_cleanup_free_ char *way = upgrade_way(&run->upgrade);
	_cleanup_free_ char *next =
	    run->upgrade.refusal ? deploy_next_versions(cluster_target(run->cluster), options, &run->upgrade) : NULL;
	struct preflight found = PREFLIGHT_INIT;
	struct preflight_request request = {
		.namespace_name = run->cluster->namespace_name,
		.name = plan->sets.count > 0 ? plan->sets.items[0] : run->cluster->name,
		.objects = &plan->objects,
		.acls = plan->acls,
		.exists = plan->exists,
		.restarts = restarts,
		.blind = plan->blind,
		.scales = plan->exists && deploy_scales(run, plan),
		.refusal = run->upgrade.refusal,
		.refusal_paste = next,
		.way = way,
		.stopped_s = plan->stopped_s,
		.rejoin_age_max_s = plan->rejoin_age_max_s,
	};
	_cleanup_buf_ struct buf screen = BUF_TEXT;
	bool has_plan = plan->exists && !plan->blind && options->files.count == 0;
	size_t problems;
	int status = preflight(run->cluster->client, &request, deploy_deadline_ms(run), &found, err);

	if (status == 0) {
		problems = preflight_problems(&found);
		preflight_screen(&found, !all, all ? &context->output_term : &context->messages_term, &screen);
		if (all || problems >= at_least)
			fputs(buf_text(&screen), all ? context->output : context->messages);
		fflush(context->output);
		status = problems >= at_least ? refuse(problems, err) : 0;
	}
	if (!has_plan)
		start_blockers_unchecked(&found.start, NULL, &run->unchecked);
	preflight_release(&found);
	if (status < 0 || !has_plan || run->upgrade.refusal)
		return status;
	return deploy_check_start(run, plan, restarts, err);
}
