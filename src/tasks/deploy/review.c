#include "check.h"

#include "certificate.h"
#include "cmd/common/owner_notes.h"
#include "cmd/screen/deploy.h"
#include "consul/manifest/user_config.h"
#include "consul/model/settings/rejoin_age.h"
#include "exposure.h"
#include "observe.h"
#include "upgrade.h"
#include "util/format.h"
#include "validate.h"

/* ----------------------------------------------------------------------------------------------- warnings */

static void notify_former(const struct deploy_run *run, const struct deploy_existing *existing)
{
	const struct cluster_settings was = deploy_definition(&(struct deploy_request){ 0 }, existing);
	_cleanup_free_ char *image = str_visible(was.image, 0), *datacenter = str_visible(was.datacenter, 0);

	cmd_notify(run->context,
	           "Cluster \"%s\" has no StatefulSet, but still has its %s. It keeps its settings: %lld server%s with "
	           "image %s, datacenter %s, %s, %s%s.",
	           run->request.name, existing->state == DEPLOY_ORPHANED ? "pods" : "data", (long long)was.replicas,
	           PLURAL(was.replicas), image, datacenter, was.tls == TRISTATE_YES ? "TLS" : "no TLS",
	           was.acls == TRISTATE_YES ? "ACLs" : "no ACLs", was.mesh == TRISTATE_YES ? ", service mesh" : "");
}

void deploy_print_losses(struct deploy_run *run, const struct strv *losses)
{
	bool is_news = false;

	for (size_t i = 0; i < losses->count; i++)
		is_news |= deploy_is_news(run, losses->items[i]);
	if (is_news)
		cmd_notify(run->context, "This %s:",
		           run->request.rollback
		               ? "rollback weakens, removes or overwrites settings"
		               : "deploy removes or overwrites settings made by users or other tools");
	for (size_t i = 0; is_news && i < losses->count; i++)
		cmd_notify(run->context, "  %s", losses->items[i]);
}

void deploy_print_warnings(struct deploy_run *run, const struct deploy_round *round)
{
	const struct deploy_existing *existing = &round->observed.existing;

	if (existing->set && existing->state != DEPLOY_LIVE && deploy_is_news(run, "former"))
		notify_former(run, existing);
	deploy_warn(run, &round->wanted.warnings);
	deploy_warn(run, &round->plan.warnings);
	deploy_print_losses(run, &round->wanted.losses);
	if (round->plan.differs && deploy_is_news(run, "owner"))
		owner_warn(run->context, &run->owner);
}

/* ---------------------------------------------------------------------------------------------- preflight */

/* On a terminal, a Role would push the problems off the screen. It is omitted if --preflight can print it instead. */
static void omit_role(const struct deploy_run *run, struct preflight *found)
{
	if (!run->context->messages_term.is_tty || run->options->mode != DEPLOY_APPLY ||
	    run->options->secrets == DEPLOY_SECRETS_ONLY ||
	    !option_find(run->context->command->options, "preflight", 0))
		return;
	ARRAY_FOR_EACH (check, found->items, found->count)
		if (check->outcome == PREFLIGHT_PROBLEM && str_equal(check->name, "permissions")) {
			replace_string(&check->paste, NULL);
			replace_string(&check->hint,
			               xstrdup("to print a Role that an administrator can apply, add --preflight"));
		}
}

/* Runs the preflight checks, and fails with ERR_REFUSED if the number of problems is `at_least` or more. */
static int run_checks(struct deploy_run *run, const struct preflight_request *request, size_t at_least, struct err *err)
{
	const struct cmd_context *context = run->context;
	const bool all = run->options->mode == DEPLOY_PREFLIGHT;
	_cleanup_(preflight_release) struct preflight found = PREFLIGHT_INIT;
	_cleanup_buf_ struct buf screen = BUF_TEXT;
	size_t problems;

	if (preflight(run->cluster->client, request, deploy_deadline_ms(run), &found, err) < 0)
		return -1;
	problems = preflight_problems(&found);
	omit_role(run, &found);
	preflight_screen(&found, !all, all ? &context->output_term : &context->messages_term, &screen);
	if (all || problems >= at_least)
		fputs(buf_text(&screen), all ? context->output : context->messages);
	fflush(context->output);
	ARRAY_FOR_EACH (check, found.items, found.count)
		if (!all && check->is_warning && deploy_is_news(run, check->text))
			cmd_notify(context, "Warning: %s; %s", check->text, check->hint);
	/*
	 * Some checks of whether the pods can start may have been skipped. For a new cluster, record them, so that the
	 * user is warned later. For an existing cluster, the plan already reports them.
	 */
	if (!request->exists)
		start_blockers_unchecked(&found.start, NULL, &run->unchecked);
	if (problems < at_least)
		return 0;
	return err_set(err, ERR_REFUSED, "%zu problem%s found; nothing was changed", problems, PLURAL(problems));
}

int deploy_preflight(struct deploy_run *run, struct preflight_request request, const struct upgrade *upgrade,
                     struct err *err)
{
	_cleanup_free_ char *way = upgrade_way(upgrade);
	_cleanup_free_ char *next =
	    upgrade->refusal ? deploy_next_versions(cluster_target(run->cluster), run->options, upgrade) : NULL;
	/*
	 * The checks fail if they find at_least problems. If a refused upgrade is the only problem, the caller reports
	 * it with a shorter message, so the checks must fail only if there is a second problem. The exception is
	 * --preflight, which always reports the refusal as a failed check.
	 */
	const size_t at_least = upgrade->refusal && run->options->mode != DEPLOY_PREFLIGHT ? 2 : 1;

	request.namespace_name = run->cluster->namespace_name;
	request.name = run->sets.count > 0 ? run->sets.items[0] : run->cluster->name;
	request.refusal = upgrade->refusal;
	request.refusal_paste = next;
	request.way = way;
	return run->options->skip_preflight ? 0 : run_checks(run, &request, at_least, err);
}

/* Returns the servers' server_rejoin_age_max, or 0 if they have Consul's default. */
static int64_t rejoin_age_max_s(const struct manifest_settings *settings)
{
	const int64_t of_user = user_config_rejoin_age_max_s(settings->extra);

	return of_user == 0 && manifest_waives_rejoin_age(settings) ? REJOIN_AGE_WAIVED_S : of_user;
}

/*
 * Returns the preflight request for the round. Fills the list `objects` with the objects for the servers and for the
 * snapshot schedule. The request borrows that list.
 */
static struct preflight_request request_for(const struct deploy_run *run, const struct deploy_round *round,
                                            struct apply_list *objects)
{
	const struct deploy_existing *existing = &round->observed.existing;
	const struct deploy_wanted *wanted = &round->wanted;
	unsigned needs = existing->is_blind && run->options->schedule.remove ? NEED_UNSCHEDULE : 0u;

	ARRAY_FOR_EACH (stage, round->plan.stages, round->plan.count)
		needs |= stage->needs;
	if (declaration_find(&run->clients, DECLARED_AGENTS_KEY))
		needs |= NEED_AGENTS;
	apply_list_copy(objects, &wanted->objects.applied);
	/* A schedule that the user has not requested never causes a refusal. */
	if (wanted->schedule_action == SCHEDULE_OF_FILE)
		apply_list_copy(objects, &wanted->schedule);
	return (struct preflight_request){
		.namespace_name = run->request.namespace_name,
		.name = run->request.name,
		.objects = objects,
		.removed = &wanted->objects.removed,
		.is_repeated = true,
		.needs = needs,
		.acls = wanted->settings.acls != MANIFEST_ACLS_OFF,
		.exists = existing->state == DEPLOY_LIVE,
		.blind = existing->is_blind,
		.needs_ready_issuer = run->options->mode == DEPLOY_PREFLIGHT && wanted->awaits_issuer,
		.stopped_s = existing->stopped_s,
		.rejoin_age_max_s = rejoin_age_max_s(&wanted->settings),
	};
}

/*
 * Tests the certificate renewal and the new objects of later stages in advance. Otherwise, a later stage would find
 * these problems only after earlier stages have changed the cluster.
 */
static int test_later_stages(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_stage *certificate = deploy_find_stage(&round->plan, STAGE_CERTIFICATE);

	if (round->plan.stages[0].is_final || run->options->dry_run != CMD_DRY_RUN_NONE)
		return 0;
	if (certificate && certificate != round->plan.stages && round->wanted.renewal.is_due &&
	    deploy_change_names(run, &round->wanted, true, err) < 0)
		return -1;
	return apply_try_new(run->cluster->client, &round->wanted.objects.applied, deploy_deadline_ms(run), err);
}

int deploy_review(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	_cleanup_(apply_list_release) struct apply_list objects = APPLY_LIST_INIT;

	deploy_print_warnings(run, round);
	if (deploy_validate_stages(run, round, false, err) < 0 ||
	    deploy_preflight(run, request_for(run, round, &objects), &plan->upgrade, err) < 0)
		return -1;
	/*
	 * plan->doubts holds warnings about pods that might not start. When the plan is executed, each rollout prints
	 * such warnings itself. They are therefore printed here only if the plan is not executed, or if it replaces
	 * volumes.
	 */
	if (deploy_only_shows(run->options) || plan->old_claims.count > 0)
		deploy_warn(run, &plan->doubts);
	if (plan->upgrade.refusal || err_is_set(&plan->refusal))
		return 0;
	if (deploy_test_exposure(run, &round->wanted.objects, err) < 0)
		return -1;
	return test_later_stages(run, round, err) < 0 ? -1 : deploy_validate_stages(run, round, true, err);
}

void deploy_print_no_problem(const struct deploy_run *run)
{
	_cleanup_buf_ struct buf line = BUF_TEXT;

	term_add_wrapped(&line, "no problems found, and nothing was changed; to deploy, omit --preflight",
	                 term_prose_width(&run->context->output_term), "");
	fprintf(run->context->output, "\n%s\n", buf_text(&line));
}

/*
 * Runs the preflight checks when no plan could be computed, for example because the user lacks permission to read an
 * object. The checks assume a new cluster.
 */
static void print_all_problems(struct deploy_run *run, struct err *err)
{
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };
	_cleanup_(apply_list_release) struct apply_list objects = APPLY_LIST_INIT;
	_cleanup_err_ struct err problems = ERR_INIT;
	struct preflight_request request;

	if (deploy_read_wanted(run, true, &round, &problems) < 0)
		return;
	request = request_for(run, &round, &objects);
	if (run_checks(run, &request, err->kind == ERR_FORBIDDEN ? 1 : 2, &problems) < 0 &&
	    problems.kind == ERR_REFUSED && err->kind != ERR_REFUSED) {
		err_release(err);
		err_move(err, &problems);
	}
}

int deploy_explain_failure(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_options *options = run->options;
	const bool may_be_more = err->kind == ERR_FORBIDDEN || err->kind == ERR_NOT_FOUND || err->kind == ERR_REFUSED;

	if (round->plan.upgrade.refusal && err->cause == ERR_CAUSE_OPTION && !err->hint)
		return deploy_hint_versions(run, &round->plan.upgrade, err);
	if (round->plan.count == 0 && may_be_more && !deploy_has_changed(&run->history) &&
	    options->mode != DEPLOY_DIFF && !options->rollback && !options->skip_preflight)
		print_all_problems(run, err);
	return -1;
}
