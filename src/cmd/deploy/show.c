/* What a run would do: -o, --diff and the preflight. */

#include "cmd/screen/deploy.h"
#include "consul/manifest/diff.h"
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

/* ------------------------------------------------------------------------------------------- --diff */

/*
 * The pods that do not have the current template, or (changes) the future one. next: its revision; NULL: a new one.
 */
static int list_old(struct deploy_run *run, const char *set_name, bool changes, const char *next, struct strv *names,
                    struct err *err)
{
	struct cluster_state state = CLUSTER_STATE_INIT;
	int status = deploy_observe(run, set_name, &state, err);

	for (size_t i = 0; status == 0 && i < state.server_count; i++) {
		const struct server *server = &state.servers[i];
		const char *newest = changes ? next : state.set.update_revision;

		if (server->has_pod && (!newest || !str_equal(server->pod.revision, newest)))
			strv_take(names, str_visible(server->name, 0));
	}
	cluster_state_release(&state);
	return status;
}

static const char *apart_from(const struct deploy_run *run)
{
	return run->told_volumes ? "apart from the volumes, " : "";
}

static int notify_restarts(struct deploy_run *run, const struct deploy_plan *plan, const struct apply_object *set,
                           struct err *err)
{
	const char *name = json_string_at(set->json, "metadata.name");
	FILE *output = run->context->output;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (!set->live || !strv_contains(&plan->sets, name))
		return 0;
	if (list_old(run, name, difference_restarts(set->live, set->result), plan->going_back_to, &names, err) < 0)
		return -1;
	list = strv_join(&names, ", ", " and ");
	if (names.count == 0)
		fprintf(output, "%sno server is restarted\n", apart_from(run));
	else
		fprintf(output, "to be replaced, one at a time, the leader last: %s\n", list);
	if (plan->unfinished)
		fputs("the servers are replaced again after that, until TLS and the version are as requested\n",
		      output);
	return 0;
}

static int notify_all_restarts(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	for (size_t i = 0; i < plan->objects.count; i++) {
		const struct apply_object *object = &plan->objects.items[i];

		if (str_equal(json_string_at(object->json, "kind"), "StatefulSet") &&
		    notify_restarts(run, plan, object, err) < 0)
			return -1;
	}
	return 0;
}

int deploy_show_difference(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	const struct cmd_context *context = run->context;
	struct apply_options options = deploy_apply_options(run, plan, APPLY_ON_SERVER);
	_cleanup_buf_ struct buf text = { .max = BUF_TEXT_MAX };
	_cleanup_buf_ struct buf screen = { .max = BUF_TEXT_MAX };
	bool differs = false;

	for (size_t i = 0; i < plan->objects.count; i++) {
		struct apply_object *object = &plan->objects.items[i];

		if (object->create_only && object->live)
			continue;
		if (apply_send(run->cluster->client, object, &options, err) < 0)
			return -1;
		if (object->create_only && !object->result) {
			cmd_notify(context, "%s exists and cannot be read: it is not changed", object->resource);
			continue;
		}
		differs |= difference_add(object->resource, object->live, object->result, &text);
	}
	difference_screen_add(buf_text(&text), &context->output_term, &screen);
	fputs(buf_text(&screen), context->output);
	if (!differs)
		fprintf(context->output, "%sno object would change\n", apart_from(run));
	return notify_all_restarts(run, plan, err);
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

/* Rule 8 for the template that is about to be applied. */
static int check_start(struct deploy_run *run, const struct deploy_plan *plan, bool restarts, struct err *err)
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
		.scales = plan->exists && options->replicas > 0,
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
	return check_start(run, plan, restarts, err);
}
