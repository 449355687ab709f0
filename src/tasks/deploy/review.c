#include "tasks/deploy/review.h"

#include "consul/manifest/ui_service.h"
#include "consul/manifest/user_config.h"
#include "consul/model/settings/rejoin_age.h"
#include "tasks/deploy/image_check.h"
#include "tasks/deploy/prepare.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/run/upgrade_hints.h"
#include "tasks/deploy/stages/certificate.h"
#include "util/format.h"

/* Runs the preflight checks, and fails with ERR_REFUSED if the number of problems is `at_least` or more. */
static int run_checks(struct deploy_run *run, const struct preflight_request *request, size_t at_least, struct err *err)
{
	const bool all = run->mode == DEPLOY_PREFLIGHT;
	_cleanup_(preflight_release) struct preflight found = PREFLIGHT_INIT;
	size_t problems;

	if (run->effects->preflight(run, request, &found, err) < 0)
		return -1;
	problems = preflight_problems(&found);
	deploy_show(run, (struct deploy_event){
	                     .kind = DEPLOY_EVENT_CHECKS, .checks = &found, .refuses = problems >= at_least });
	ARRAY_FOR_EACH (check, found.items, found.count)
		if (!all && check->is_warning && deploy_is_news(run, check->text))
			progress_notify(&run->user.progress, "Warning: %s; %s", check->text, check->hint);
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
	_cleanup_free_ char *next = upgrade->refusal ? deploy_next_versions(run, upgrade) : NULL;
	/*
	 * The checks fail if they find at_least problems. If a refused upgrade is the only problem, the caller reports
	 * it with a shorter message, so the checks must fail only if there is a second problem. The exception is
	 * --preflight, which always reports the refusal as a failed check.
	 */
	const size_t at_least = upgrade->refusal && run->mode != DEPLOY_PREFLIGHT ? 2 : 1;

	request.namespace_name = run->cluster->namespace_name;
	request.name = run->sets.count > 0 ? run->sets.items[0] : run->cluster->name;
	request.refusal = upgrade->refusal;
	request.refusal_paste = next;
	request.way = way;
	return run->request.unchecked ? 0 : run_checks(run, &request, at_least, err);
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
	unsigned needs = existing->is_blind && run->removes_schedule ? NEED_UNSCHEDULE : 0u;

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
		.needs_ready_issuer = run->mode == DEPLOY_PREFLIGHT && wanted->awaits_issuer,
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

	if (round->plan.stages[0].is_final || run->apply_mode != APPLY_FOR_REAL)
		return 0;
	if (certificate && certificate != round->plan.stages && round->wanted.renewal.is_due &&
	    deploy_change_names(run, &round->wanted, true, err) < 0)
		return -1;
	return run->effects->try_new(run, &round->wanted.objects.applied, err);
}

/*
 * Tests the changes to the Service and the Ingress NAME-ui with a server-side dry run. Fails if the API server rejects
 * a change, for example because another Service uses the node port. Missing permissions are ignored, because the
 * preflight checks report them.
 */
static int test_exposure(const struct deploy_run *run, const struct deploy_objects *objects, struct err *err)
{
	const struct apply_options options = deploy_apply_options(run, objects, APPLY_ON_SERVER);
	_cleanup_free_ char *name = xasprintf("%s" UI_SUFFIX, run->request.name);
	_cleanup_(apply_list_release) struct apply_list copies = APPLY_LIST_INIT;

	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count) {
		_cleanup_err_ struct err refusal = ERR_INIT;
		struct apply_object *copy;

		if (!str_equal(json_string_at(object->json, "metadata.name"), name) || !deploy_object_changes(object))
			continue;
		copy = apply_list_add_like(&copies, cJSON_Duplicate(object->json, true), object);
		if (run->effects->apply(run, copy, &options, &refusal) == 0 || refusal.kind == ERR_FORBIDDEN)
			continue;
		err_move(err, &refusal);
		if (err->kind == ERR_INVALID)
			err_hint(err, "correct \"" VALUES_UI "\" in the values file; nothing was changed");
		return -1;
	}
	return 0;
}

int deploy_review(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	_cleanup_(apply_list_release) struct apply_list objects = APPLY_LIST_INIT;

	deploy_show(run, (struct deploy_event){ .kind = DEPLOY_EVENT_REVIEW, .round = round });
	if (deploy_validate_stages(run, round, false, err) < 0 ||
	    deploy_preflight(run, request_for(run, round, &objects), &plan->upgrade, err) < 0)
		return -1;
	/*
	 * plan->doubts holds warnings about pods that might not start. When the plan is executed, each rollout prints
	 * such warnings itself. They are therefore printed here only if the plan is not executed, or if it replaces
	 * volumes.
	 */
	if (deploy_only_shows(run) || plan->old_claims.count > 0)
		deploy_warn(run, &plan->doubts);
	if (plan->upgrade.refusal || err_is_set(&plan->refusal))
		return 0;
	if (test_exposure(run, &round->wanted.objects, err) < 0)
		return -1;
	return test_later_stages(run, round, err) < 0 ? -1 : deploy_validate_stages(run, round, true, err);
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
	const bool may_be_more = err->kind == ERR_FORBIDDEN || err->kind == ERR_NOT_FOUND || err->kind == ERR_REFUSED;

	if (round->plan.upgrade.refusal && err->cause == ERR_CAUSE_OPTION && !err->hint)
		return deploy_hint_versions(run, &round->plan.upgrade, err);
	if (round->plan.count == 0 && may_be_more && !deploy_has_changed(&run->history) && run->mode != DEPLOY_DIFF &&
	    !run->request.rollback && !run->request.unchecked)
		print_all_problems(run, err);
	return -1;
}
