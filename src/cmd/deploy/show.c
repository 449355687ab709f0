#include "show.h"

#include "cmd/screen/deploy.h"
#include "diff.h"
#include "result.h"
#include "rollback.h"
#include "tasks/deploy/dry_run.h"
#include "tasks/deploy/image_check.h"
#include "tasks/deploy/prepare.h"
#include "tasks/deploy/review.h"
#include "tasks/deploy/run/upgrade_hints.h"
#include "tasks/deploy/want/open_access.h"

/* -------------------------------------------------------------------------------------------------- diff */

/*
 * Writes the wanted number of servers and the wanted templates into the StatefulSet that the diff shows. The diff
 * would otherwise miss these changes, because deploy makes them in separate steps, not in the apply.
 */
static void complete_set(struct deploy_round *round)
{
	const struct deploy_observed *observed = &round->observed;
	const struct apply_object *set = apply_list_find(&round->wanted.objects.applied, "StatefulSet", NULL);
	cJSON *spec = json_member(set->result ? set->result : set->json, "spec");
	cJSON *claim = json_member(cJSON_GetArrayItem(json_member(spec, "volumeClaimTemplates"), 0), "spec");

	if (observed->existing.earlier.template)
		json_set(spec, "template", cJSON_Duplicate(observed->existing.earlier.template, true));
	if (deploy_new_size(&round->wanted, &observed->existing))
		json_set(spec, "replicas", json_int(round->wanted.definition.replicas));
	if (!observed->volumes.template_changes)
		return;
	json_set(json_member(json_member(claim, "resources"), "requests"), "storage",
	         json_string(observed->volume.size));
	if (observed->volume.class)
		json_set(claim, "storageClassName", json_string(observed->volume.class));
}

/* Returns whether Kubernetes is replacing servers by itself, for a template that was applied earlier. */
static bool is_updating(const cJSON *set)
{
	return json_int_at(set, "status.replicas", 0) > json_int_at(set, "status.updatedReplicas", 0) &&
	       !str_equal(json_string_at(set, "status.currentRevision"), json_string_at(set, "status.updateRevision"));
}

/*
 * Appends the list of stages to out, or a line that reports that nothing changes. Returns whether any servers are
 * restarted.
 */
static bool add_stages(const struct deploy_screen *screen, const struct deploy_round *round, bool differs,
                       struct buf *out)
{
	const struct deploy_plan *plan = &round->plan;
	const struct deploy_stage *objects = deploy_find_stage(plan, STAGE_OBJECTS);
	bool restarts = false;

	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		restarts |= stage->restarts.count > 0;
	if (plan->differs)
		stages_screen(plan, &screen->context->output_term, out);
	else if (!differs)
		buf_adds(out, "no object would change\n");
	if (!plan->differs && objects->writes.count > 0)
		buf_addf(out, "deploy would only update %s, which stores a backup copy of the StatefulSet\n",
		         objects->writes.items[0]);
	if (!plan->differs &&
	    deploy_makes_access_choice(&screen->run->request, &round->observed.existing, round->wanted.settings.acls))
		buf_adds(out, "deploy would record that you have chosen to allow requests without a token\n");
	if (restarts || round->observed.existing.state != DEPLOY_LIVE)
		return restarts;
	restarts = is_updating(round->observed.existing.set);
	buf_adds(out, restarts ? "Kubernetes is still rolling out an earlier change to the servers\n"
	                       : "no server is restarted\n");
	return restarts;
}

/* Fails if deploy would refuse the request itself. A refusal because of the servers' current health is a warning. */
static int check_difference(struct deploy_screen *screen, const struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;

	if (deploy_validate_stages(screen->run, round, false, err) < 0)
		return -1;
	if (plan->upgrade.refusal || plan->obstacle == OBSTACLE_REQUEST || plan->refused == STAGE_VOLUMES)
		return deploy_refuse(plan, err);
	if (err_is_set(&plan->refusal))
		cmd_notify(screen->context, "Warning: deploy would refuse this: %s", plan->refusal.message);
	return 0;
}

static int show_difference(struct deploy_screen *screen, struct deploy_round *round, struct err *err)
{
	struct deploy_wanted *wanted = &round->wanted;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	const struct term *term = &screen->context->output_term;
	bool differs = wanted->changes.count > 0 || round->plan.differs || wanted->access.lines.count > 0;

	deploy_print_warnings(screen, round);
	if (check_difference(screen, round, err) < 0)
		return -1;
	deploy_print_upgrade_path(screen->run, &round->plan.upgrade);
	complete_set(round);
	if (deploy_add_differences(screen, &wanted->objects, &wanted->objects.applied, &out, &differs, err) < 0 ||
	    deploy_add_differences(screen, &wanted->objects, &wanted->schedule, &out, &differs, err) < 0)
		return -1;
	if (deploy_add_differences(screen, &wanted->objects, &wanted->access.agents, &out, &differs, err) < 0)
		return -1;
	list_screen("In short:", &wanted->changes, term, &out);
	list_screen(DEPLOY_ACCESS_TITLE, &wanted->access.lines, term, &out);
	differs |= add_stages(screen, round, differs, &out);
	list_screen("The values file omits these keys, so the cluster keeps their current values:", &wanted->unsaid,
	            term, &out);
	list_screen("Deploy keeps these current settings, although they differ from the values file or the defaults:",
	            &wanted->kept, term, &out);
	risks_screen(&round->plan, term, &out);
	deploy_print_differences(screen, &out, differs,
	                         volumes_plan_is_empty(&round->observed.volumes)
	                             ? ""
	                             : ", whether new volumes can be created, and whether the PVCs can be expanded "
	                               "(PVCs that cannot be expanded are replaced)");
	if (err_move(err, &wanted->access.unread) < 0 && !differs)
		return err_wrap(err, "cannot compare the access of the declared clients");
	if (err_is_set(err))
		cmd_notify(screen->context, "Warning: the access of the declared clients was not compared: %s",
		           err->message);
	err_release(err);
	return 0;
}

/* ----------------------------------------------------------------------------------------------- --dry-run */

static int show_dry_run(struct deploy_screen *screen, struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	struct deploy_wanted *wanted = &round->wanted;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	deploy_print_upgrade_path(screen->run, &plan->upgrade);
	if (screen->run->request.rollback)
		list_screen("In short:", &wanted->changes, &screen->context->output_term, &out);
	if (plan->differs && round->observed.existing.set)
		stages_screen(plan, &screen->context->output_term, &out);
	list_screen(DEPLOY_ACCESS_TITLE, &wanted->access.lines, &screen->context->output_term, &out);
	fputs(buf_text(&out), screen->context->output);
	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		strv_add_all(&screen->written, &stage->writes);
	if (deploy_try_objects(screen->run, round, err) < 0)
		return -1;
	if (wanted->settings.acls == MANIFEST_ACLS_ALLOW)
		deploy_warn_access(screen, MANIFEST_ACLS_ALLOW);
	return deploy_try_steps(screen->run, round, err);
}

static int show(struct deploy_screen *screen, struct deploy_round *round, struct err *err)
{
	const enum deploy_mode mode = screen->options->mode;
	_cleanup_buf_ struct buf risks = BUF_TEXT;

	if (deploy_prepare(screen->run, mode != DEPLOY_DIFF, round, err) < 0)
		return -1;
	deploy_print_undone(screen, round);
	if (mode == DEPLOY_DIFF)
		return show_difference(screen, round, err);
	if (deploy_review(screen->run, round, err) < 0 || deploy_refuse(&round->plan, err) < 0)
		return -1;
	if (mode == DEPLOY_PREFLIGHT)
		deploy_print_no_problem(screen);
	else if (show_dry_run(screen, round, err) < 0)
		return -1;
	risks_screen(&round->plan, &screen->context->output_term, &risks);
	fputs(buf_text(&risks), screen->context->output);
	return 0;
}

int deploy_show_stages(struct deploy_screen *screen, struct err *err)
{
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };

	return show(screen, &round, err) < 0 ? deploy_explain_failure(screen->run, &round, err) : 0;
}
