/* This file implements the modes that show the stages without running them: `diff`, --dry-run and --preflight. */
#include "access.h"
#include "apply.h"
#include "certificate.h"
#include "check.h"
#include "clients.h"
#include "cmd/screen/deploy.h"
#include "tasks/deploy/want/open_access.h"
#include "diff.h"
#include "modes.h"
#include "observe.h"
#include "rollback.h"
#include "rollout.h"
#include "upgrade.h"
#include "validate.h"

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
static bool add_stages(const struct deploy_run *run, const struct deploy_round *round, bool differs, struct buf *out)
{
	const struct deploy_plan *plan = &round->plan;
	const struct deploy_stage *objects = deploy_find_stage(plan, STAGE_OBJECTS);
	bool restarts = false;

	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		restarts |= stage->restarts.count > 0;
	if (plan->differs)
		stages_screen(plan, &run->context->output_term, out);
	else if (!differs)
		buf_adds(out, "no object would change\n");
	if (!plan->differs && objects->writes.count > 0)
		buf_addf(out, "deploy would only update %s, which stores a backup copy of the StatefulSet\n",
		         objects->writes.items[0]);
	if (!plan->differs &&
	    deploy_makes_access_choice(&run->request, &round->observed.existing, round->wanted.settings.acls))
		buf_adds(out, "deploy would record that you have chosen to allow requests without a token\n");
	if (restarts || round->observed.existing.state != DEPLOY_LIVE)
		return restarts;
	restarts = is_updating(round->observed.existing.set);
	buf_adds(out, restarts ? "Kubernetes is still rolling out an earlier change to the servers\n"
	                       : "no server is restarted\n");
	return restarts;
}

/* Fails if deploy would refuse the request itself. A refusal because of the servers' current health is a warning. */
static int check_difference(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;

	if (deploy_validate_stages(run, round, false, err) < 0)
		return -1;
	if (plan->upgrade.refusal || plan->obstacle == OBSTACLE_REQUEST || plan->refused == STAGE_VOLUMES)
		return deploy_refuse(plan, err);
	if (err_is_set(&plan->refusal))
		cmd_notify(run->context, "Warning: deploy would refuse this: %s", plan->refusal.message);
	return 0;
}

static int show_difference(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_wanted *wanted = &round->wanted;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	const struct term *term = &run->context->output_term;
	bool differs = wanted->changes.count > 0 || round->plan.differs || wanted->access.lines.count > 0;

	deploy_print_warnings(run, round);
	if (check_difference(run, round, err) < 0)
		return -1;
	deploy_print_upgrade_path(run, &round->plan.upgrade);
	complete_set(round);
	if (deploy_add_differences(run, &wanted->objects, &wanted->objects.applied, &out, &differs, err) < 0 ||
	    deploy_add_differences(run, &wanted->objects, &wanted->schedule, &out, &differs, err) < 0)
		return -1;
	if (deploy_add_differences(run, &wanted->objects, &wanted->access.agents, &out, &differs, err) < 0)
		return -1;
	list_screen("In short:", &wanted->changes, term, &out);
	list_screen(DEPLOY_ACCESS_TITLE, &wanted->access.lines, term, &out);
	differs |= add_stages(run, round, differs, &out);
	list_screen("The values file omits these keys, so the cluster keeps their current values:", &wanted->unsaid,
	            term, &out);
	list_screen("Deploy keeps these current settings, although they differ from the values file or the defaults:",
	            &wanted->kept, term, &out);
	risks_screen(&round->plan, term, &out);
	deploy_print_differences(run, &out, differs,
	                         volumes_plan_is_empty(&round->observed.volumes)
	                             ? ""
	                             : ", whether new volumes can be created, and whether the PVCs can be expanded "
	                               "(PVCs that cannot be expanded are replaced)");
	if (err_move(err, &wanted->access.unread) < 0 && !differs)
		return err_wrap(err, "cannot compare the access of the declared clients");
	if (err_is_set(err))
		cmd_notify(run->context, "Warning: the access of the declared clients was not compared: %s",
		           err->message);
	err_release(err);
	return 0;
}

/* ----------------------------------------------------------------------------------------------- --dry-run */

static int show_dry_run(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_plan *plan = &round->plan;
	struct deploy_wanted *wanted = &round->wanted;
	const struct goal scale = { .kind = GOAL_SCALE, .replicas = wanted->definition.replicas };
	_cleanup_buf_ struct buf out = BUF_TEXT;

	deploy_print_upgrade_path(run, &plan->upgrade);
	if (run->request.rollback)
		list_screen("In short:", &wanted->changes, &run->context->output_term, &out);
	if (plan->differs && round->observed.existing.set)
		stages_screen(plan, &run->context->output_term, &out);
	list_screen(DEPLOY_ACCESS_TITLE, &wanted->access.lines, &run->context->output_term, &out);
	fputs(buf_text(&out), run->context->output);
	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		strv_add_all(&run->written, &stage->writes);
	/* Any other schedule was tested when it was planned, and must not make the dry run fail. */
	if (wanted->schedule_action == SCHEDULE_OF_FILE)
		apply_list_move(&wanted->objects.applied, &wanted->schedule);
	if (deploy_renew_certificate(run, round, err) < 0 || deploy_apply(run, &wanted->objects, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, wanted->schedule.items, wanted->schedule.count)
		deploy_print_predicted(run, object);
	deploy_warn(run, &run->unchecked);
	if (wanted->settings.acls == MANIFEST_ACLS_ALLOW)
		deploy_warn_access(run, MANIFEST_ACLS_ALLOW);
	/*
	 * The steps of a rollout or of scaling are computed from the servers' current state. They can therefore be
	 * shown only if no earlier stage changes the servers.
	 */
	if (round->observed.existing.state != DEPLOY_LIVE || deploy_find_stage(plan, STAGE_VOLUMES) ||
	    !deploy_find_stage(plan, STAGE_OBJECTS)->is_final)
		return 0;
	if (deploy_find_stage(plan, STAGE_OBJECTS)->replaces_pods &&
	    deploy_pursue(run, &(struct goal){ .kind = GOAL_ROLLOUT }, err) < 0)
		return -1;
	return deploy_find_stage(plan, STAGE_SCALE) ? deploy_pursue(run, &scale, err) : 0;
}

static int show(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_ops ops = deploy_reading_ops(run);
	const enum deploy_mode mode = run->options->mode;
	_cleanup_buf_ struct buf risks = BUF_TEXT;

	if (deploy_prepare(&ops, &run->request, &run->history, mode != DEPLOY_DIFF, round, err) < 0)
		return -1;
	deploy_print_undone(run, round);
	if (mode == DEPLOY_DIFF)
		return show_difference(run, round, err);
	if (deploy_review(run, round, err) < 0 || deploy_refuse(&round->plan, err) < 0)
		return -1;
	if (mode == DEPLOY_PREFLIGHT)
		deploy_print_no_problem(run);
	else if (show_dry_run(run, round, err) < 0)
		return -1;
	risks_screen(&round->plan, &run->context->output_term, &risks);
	fputs(buf_text(&risks), run->context->output);
	return 0;
}

int deploy_show_stages(struct deploy_run *run, struct err *err)
{
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };

	return show(run, &round, err) < 0 ? deploy_explain_failure(run, &round, err) : 0;
}
