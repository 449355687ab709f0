/* Whether a plan may be carried out. */
#include <inttypes.h>

#include "cmd/screen/deploy.h"
#include "consul/plan/applications.h"
#include "consul/plan/start_guard.h"
#include "consul/run/ops_kube.h"
#include "consul/preflight/preflight.h"
#include "consul/startcheck/startcheck.h"
#include "run.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

/* How many problems a preflight must find to be printed. */
enum { ONE = 1, MORE_THAN_ONE = 2 };

void deploy_warn(struct deploy_run *run, struct strv *lines)
{
	for (size_t i = 0; i < lines->count; i++)
		if (deploy_is_news(run, lines->items[i]))
			cmd_notify(run->context, "Warning: %s", lines->items[i]);
	strv_release(lines);
}

int deploy_warn_applications(struct deploy_run *run, struct cluster_state *state, const struct goal *goal,
                             struct err *err)
{
	_cleanup_strv_ struct strv notes = STRV_INIT;
	struct cluster_ops ops;

	ops_kube(run->cluster, &ops);
	if (ops.read_registrations(ops.context, goal, state, err) < 0)
		return -1;
	applications_goal_notes(state, goal, &notes);
	deploy_warn(run, &notes);
	return 0;
}

/* Follows the plan as far as it goes. Other refusals than rule 8 may pass, and are left to the run. */
static int check_goal(struct deploy_run *run, struct cluster_state *state, const struct goal *goal, struct err *err)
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
	if (plan->awaits_issuer)
		strv_addf(&objects, "secret/%s", plan->tls_secret);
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

/* The objects of the servers, then those of the schedule. A new array, whose items are borrowed. */
static struct apply_object *all_objects(const struct deploy_plan *plan)
{
	struct apply_object *all = xcalloc(plan->objects.count + plan->schedule.count + 1, sizeof(*all)), *next = all;

	ARRAY_FOR_EACH (object, plan->objects.items, plan->objects.count)
		*next++ = *object;
	ARRAY_FOR_EACH (object, plan->schedule.items, plan->schedule.count)
		*next++ = *object;
	return all;
}

static void print_warnings(struct deploy_run *run, const struct preflight *found)
{
	ARRAY_FOR_EACH (check, found->items, found->count)
		if (check->is_warning && deploy_is_news(run, check->text))
			cmd_notify(run->context, "Warning: %s; %s", check->text, check->hint);
}

/* Prints the problems if there are at least at_least: ERR_REFUSED. With --preflight prints the result of all checks. */
static int run_preflight(struct deploy_run *run, const struct deploy_plan *plan, bool restarts, size_t at_least,
                         struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct deploy_options *options = run->options;
	bool all = options->mode == DEPLOY_PREFLIGHT;
	_cleanup_free_ char *way = upgrade_way(&run->upgrade);
	_cleanup_free_ char *next =
	    run->upgrade.refusal ? deploy_next_versions(cluster_target(run->cluster), options, &run->upgrade) : NULL;
	_cleanup_(preflight_release) struct preflight found = PREFLIGHT_INIT;
	_cleanup_free_ struct apply_object *objects = all_objects(plan);
	struct preflight_request request = {
		.namespace_name = run->cluster->namespace_name,
		.name = plan->sets.count > 0 ? plan->sets.items[0] : run->cluster->name,
		.objects = &(struct apply_list){ objects, plan->objects.count + plan->schedule.count },
		.removed = &plan->removed,
		.is_repeated = options->files.count == 0,
		.ends_schedule = options->schedule.remove && (plan->blind || plan->had_schedule),
		.acls = plan->acls,
		.exists = plan->exists,
		.restarts = restarts,
		.blind = plan->blind,
		.scales = plan->exists && deploy_scales(run, plan),
		.needs_ready_issuer = all && plan->awaits_issuer,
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
		if (problems >= at_least)
			status = err_set(err, ERR_REFUSED, "%zu problem%s found; nothing was changed", problems,
			                 PLURAL(problems));
	}
	if (!all)
		print_warnings(run, &found);
	if (!has_plan)
		start_blockers_unchecked(&found.start, NULL, &run->unchecked);
	if (status < 0 || !has_plan || run->upgrade.refusal)
		return status;
	return deploy_check_start(run, plan, restarts, err);
}

int deploy_print_all_problems(struct deploy_run *run, struct err *failure, struct err *err)
{
	const struct deploy_options *options = run->options;
	_cleanup_(deploy_plan_release) struct deploy_plan plan = DEPLOY_PLAN_INIT;
	_cleanup_err_ struct err problems = ERR_INIT;
	size_t at_least = failure->kind == ERR_FORBIDDEN ? ONE : MORE_THAN_ONE;
	bool may_be_more =
	    failure->kind == ERR_FORBIDDEN || failure->kind == ERR_NOT_FOUND || failure->kind == ERR_REFUSED;

	if (may_be_more && run->cluster->client && !options->is_diff && options->files.count == 0 &&
	    !options->rollback && !options->skip_preflight &&
	    deploy_plan_as_new(run->cluster->client, &run->request, deploy_deadline_ms(run), &plan, &problems) == 0 &&
	    deploy_plan_schedule_objects(run, &plan, &problems) == 0 &&
	    run_preflight(run, &plan, false, at_least, &problems) < 0 && problems.kind == ERR_REFUSED &&
	    failure->kind != ERR_REFUSED) {
		err_release(failure);
		err_move(failure, &problems);
	}
	return err_move(err, failure);
}

int deploy_check_round(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	/* A refused image alone has its own, shorter message. */
	size_t at_least = run->upgrade.refusal && run->options->mode != DEPLOY_PREFLIGHT ? MORE_THAN_ONE : ONE;

	if (deploy_validate(run, &round->plan, false, err) < 0 ||
	    (!run->options->skip_preflight && run_preflight(run, &round->plan, round->restarts, at_least, err) < 0) ||
	    deploy_refuse_image(run, err) < 0)
		return -1;
	return deploy_validate(run, &round->plan, true, err);
}

int deploy_check_size(const struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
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
	err_set_cause(err, ERR_CAUSE_OPTION, "replicas");
	return err_hint(err, "to do it anyway%s: %s", plan->exists ? "" : ", deploy without --replicas, then", command);
}

int deploy_check_wait(const struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_options *options = run->options;
	const struct deploy_plan *plan = &round->plan;
	const char *what = NULL;

	if (options->wait)
		return 0;
	if (round->restarts)
		what = "servers are replaced one at a time";
	else if (plan->former.summary && plan->unfinished && !plan->former.adopts)
		what = "the servers first start as they were, and are changed after that";
	else if (plan->exists && deploy_scales(run, plan))
		what = "an existing cluster is scaled one server at a time";
	else if (plan->sets_up_acls &&
	         ((!plan->exists && !plan->former.adopts) || plan->new_secrets || options->reset_acls))
		what = "ACLs are set up when there is a leader";
	else if (plan->renewal.added.count > 0 && !plan->renewal.is_due && !plan->former.adopts)
		what = "the certificate gets its names when the servers run";
	else if (options->schedule.request.is_of_file)
		what = "the schedule for snapshots is set up when there is a leader";
	else if (!volumes_plan_is_empty(&round->volumes.plan))
		what = "the volumes change in several steps";
	if (!what)
		return 0;
	err_set(err, ERR_REFUSED, "--wait=false cannot be used: %s", what);
	return err_hint(err, "omit --wait=false");
}
