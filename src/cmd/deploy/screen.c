/*
 * This file runs the stages of a deploy on Kubernetes. It implements the operations in struct deploy_ops
 * (tasks/deploy/execute.h) that observe.c and rollout.c do not implement.
 */
#include "access.h"
#include "apply.h"
#include "certificate.h"
#include "check.h"
#include "clients.h"
#include "cmd/common/ca_notes.h"
#include "cmd/common/confirm.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "cmd/common/resume.h"
#include "cmd/screen/deploy.h"
#include "consul/definition/claim_retention.h"
#include "consul/run/agents_rejoin.h"
#include "consul/run/state_annotations.h"
#include "consul/run/volume_expansion.h"
#include "consul/security/acl.h"
#include "kube/objects/delete.h"
#include "kube/rest/resource.h"
#include "util/json.h"
#include "gossip_key.h"
#include "modes.h"
#include "new_ca.h"
#include "observe.h"
#include "rollback.h"
#include "rollout.h"
#include "schedule_stage.h"
#include "servers.h"
#include "upgrade.h"
#include "tasks/backup/schedule/status.h"

/* -------------------------------------------------------------------------------------- before the first write */

static int review(void *context, struct deploy_round *round, struct err *err)
{
	deploy_print_undone(context, round);
	return deploy_review(context, round, err);
}

/* Returns the number of stages that are shown to the user, counting from the stage `first` to the end of the plan. */
static size_t count_shown(const struct deploy_plan *plan, const struct deploy_stage *first)
{
	size_t count = 0;

	for (const struct deploy_stage *stage = first; stage < plan->stages + plan->count; stage++)
		count += !stage->is_routine;
	return count;
}

/*
 * Returns whether the list of stages must be printed. A plan with a single rollout or scaling stage normally needs no
 * list, because that stage prints its own steps. The list is still printed if the stage requires confirmation or
 * affects applications.
 */
static bool needs_list(const struct deploy_run *run, const struct deploy_round *round)
{
	const struct deploy_plan *plan = &round->plan;
	bool has_losses = plan->risks.count > 0;

	if (promises_count_risks(&plan->promises) > 0)
		return plan->differs && round->observed.existing.set;
	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		has_losses |= stage->losses.count + stage->notes.count > 0;
	return round->observed.existing.set && run->stage_count == 0 && !deploy_has_changed(&run->history) &&
	       (count_shown(plan, plan->stages) > 1 || has_losses || (run->request.rollback && plan->differs));
}

/* The user has not specified the values of a rollback, so the run shows them. */
static void print_rollback(const struct deploy_run *run, const struct deploy_round *round)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	list_screen("In short:", &round->wanted.changes, &run->context->messages_term, &out);
	fputs(buf_text(&out), run->context->messages);
}

static void print_new_warnings(struct deploy_run *run, const struct deploy_round *round)
{
	if (round->wanted.keeps_pause)
		deploy_warn(run, &round->wanted.warnings);
	deploy_warn(run, &round->plan.warnings);
	deploy_print_losses(run, &round->wanted.losses);
}

static void show_plan(void *context, const struct deploy_round *round)
{
	struct deploy_run *run = context;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	print_new_warnings(run, round);
	if (run->request.rollback && !deploy_has_changed(&run->history))
		print_rollback(run, round);
	if (needs_list(run, round)) {
		stages_screen(&round->plan, &run->context->messages_term, &out);
		risks_screen(&round->plan, &run->context->messages_term, &out);
		fputs(buf_text(&out), run->context->messages);
		run->stage_count = count_shown(&round->plan, round->plan.stages);
	}
	if (round->observed.existing.set)
		deploy_print_access(run, &round->wanted.access.lines);
	connect_print_warnings(run->context, run->context->connection);
}

/*
 * Takes the Lease if the cluster exists or is being recreated. While the StatefulSet does not exist, the Lease is
 * optional, so that a user can recreate a cluster without permission to use Leases.
 */
static int lock(void *context, const struct deploy_existing *existing, bool *ret_has_locked, struct err *err)
{
	struct deploy_run *run = context;
	const bool is_live = existing->state == DEPLOY_LIVE;

	*ret_has_locked = existing->set && !run->cluster->lease && (is_live || !run->has_tried_lock);
	run->has_tried_lock = true;
	if (!existing->set)
		connect_open_journal(run->context, run->cluster);
	return *ret_has_locked ? deploy_lock(run, run->cluster, !is_live, err) : 0;
}

static void unlock(void *context)
{
	struct deploy_run *run = context;

	run->has_tried_lock = false;
	cluster_unlock(run->cluster);
}

/* ------------------------------------------------------------------------------------------------- the stages */

/* Prints the steps of run->client_steps as messages, below the heading. Prints nothing if there are no steps. */
static void print_client_steps(const struct deploy_run *run, const char *heading)
{
	const struct cmd_context context = cmd_divert_output(run->context, true);

	fflush(run->context->output);
	ca_notes_print(&context, heading, &run->client_steps);
}

static void announce(void *context, const struct deploy_round *round, const struct deploy_stage *stage)
{
	struct deploy_run *run = context;
	const struct deploy_plan *plan = &round->plan;
	const size_t left = count_shown(plan, stage);
	_cleanup_free_ char *title = str_visible(stage->title, 0);

	print_new_warnings(run, round);
	ARRAY_FOR_EACH (any, plan->stages, plan->count)
		strv_add_except(&run->written, &any->writes, &run->written);
	run->replaces_pods = stage->replaces_pods;
	run->is_staged |= !stage->is_final && deploy_has_changed(&run->history);
	fflush(run->context->output);
	if (!stage->is_routine && run->stage_count > 1 && left <= run->stage_count)
		cmd_notify(run->context, "Stage %zu of %zu: %s", run->stage_count - left + 1, run->stage_count, title);
	if (plan->knows_clients) {
		strv_release(&run->client_steps);
		strv_add_all(&run->client_steps, &plan->client_steps);
	}
	if (stage->cuts_off_clients)
		print_client_steps(run, "Warning: this stage cuts off clients. To update them:");
	run->sets_last_image = false;
	if (stage->kind != STAGE_OBJECTS)
		return;
	deploy_print_upgrade_path(run, &plan->upgrade);
	run->sets_last_image = !run->options->via_versions || plan->upgrade.images.count <= 1;
}

static void notify(void *context, const char *line)
{
	const struct deploy_run *run = context;

	cmd_notify(run->context, "%s", line);
}

static int record(void *context, bool is_required, struct err *err)
{
	struct deploy_run *run = context;

	if (deploy_record(run, is_required, err) < 0)
		return -1;
	deploy_warn(run, &run->unchecked);
	return 0;
}

static int mark_pause(void *context, const char *value, struct err *err)
{
	const struct deploy_run *run = context;
	_cleanup_free_ char *path =
	    kube_object_path(KUBE_STATEFULSETS, run->cluster->namespace_name, run->cluster->name);

	if (cluster_check_lease(run->cluster, err) < 0)
		return -1;
	return state_annotation_set(run->cluster->client, path, MANIFEST_ANNOTATION_PAUSED, value,
	                            deploy_deadline_ms(run), err);
}

static int wait_for_servers(void *context, const struct deploy_round *round, const struct deploy_stage *stage,
                            struct err *err)
{
	struct deploy_run *run = context;
	const struct deploy_wait_options options = deploy_wait_options_for(round, stage->step.acls);
	struct progress progress;

	if (!stage->is_final)
		return deploy_await_servers(run, options, true, err);
	cluster_unlock(run->cluster);
	if (deploy_await_servers(run, options, false, err) < 0 || deploy_check_not_reverted(run, NULL, err) < 0)
		return -1;
	progress = plain_progress(run->context, run->cluster);
	return agents_rejoin(run->cluster, true, &progress, err);
}

static int expand(const struct deploy_run *run, const struct deploy_observed *observed, struct err *err)
{
	for (size_t i = 0; i < observed->volumes.expanded.count; i++) {
		const char *claim = observed->volumes.expanded.items[i];
		bool can;

		if (cluster_check_lease(run->cluster, err) < 0 ||
		    volumes_expand(run->cluster, claim, observed->volume.size, false, &can, err) < 0)
			return -1;
		fprintf(run->context->output, "persistentvolumeclaim/%s configured\n", claim);
	}
	return 0;
}

static int delete_set(struct deploy_run *run, const struct deploy_existing *existing, struct err *err)
{
	const struct apply_object *set = apply_list_find(&existing->objects, "StatefulSet", NULL);
	const int64_t deadline_ms = cmd_deadline_ms(run->context, DEPLOY_ROLL_TIMEOUT_MS);
	const struct progress progress = plain_progress(run->context, run->cluster);

	if (claim_retention_is_at_risk(existing->set) &&
	    claim_retention_retain(&progress, run->cluster, existing->set, deadline_ms, err) < 0)
		return -1;
	if (cluster_check_lease(run->cluster, err) < 0)
		return -1;
	if (kube_delete_alone(run->cluster->client, set->path, json_string_at(existing->set, "metadata.uid"),
	                      deadline_ms, err) < 0)
		return err_wrap(err, "cannot delete %s to change its PVC template", set->resource);
	cJSON_Delete(TAKE(run->sent_set));
	fprintf(run->context->output, "%s deleted, without its pods\n", set->resource);
	fflush(run->context->output);
	return 0;
}

static int add_token_file(const struct deploy_run *run, struct err *err)
{
	if (cluster_check_lease(run->cluster, err) < 0)
		return -1;
	return acl_add_agent_file(run->cluster->client, run->request.namespace_name, run->request.name,
	                          deploy_deadline_ms(run), err);
}

static int perform(void *context, struct deploy_round *round, const struct deploy_stage *stage, struct err *err)
{
	struct deploy_run *run = context;

	switch (stage->kind) {
	case STAGE_ISSUER:
		return deploy_await_issuer(run, round, err);
	case STAGE_SNAPSHOT:
		return deploy_save_snapshot(run, run->request.name, &round->plan.undo, &round->observed.storage, err);
	case STAGE_EXPAND:
		return expand(run, &round->observed, err);
	case STAGE_DELETE_SET:
		return delete_set(run, &round->observed.existing, err);
	case STAGE_CERTIFICATE:
		return deploy_renew_certificate(run, round, err);
	case STAGE_TOKEN_FILE:
		return add_token_file(run, err);
	case STAGE_MISSING_TOKENS:
		return deploy_create_missing_tokens(run, err);
	case STAGE_TOKENS:
		return deploy_create_tokens(run, err);
	case STAGE_GOSSIP_KEY:
		return deploy_replace_gossip_key(run, err);
	case STAGE_SCHEDULE:
		return deploy_apply_schedule(run, round, err);
	case STAGE_RENEWAL:
		return deploy_finish_certificates(run, round, err);
	case STAGE_ACCESS:
		return deploy_apply_access(run, round, err);
	case STAGE_RECREATE:
	case STAGE_VOLUMES:
	case STAGE_OBJECTS:
	case STAGE_SCALE:
	case STAGE_WAIT:
		break;
	}
	return 0;
}

/* ---------------------------------------------------------------------------------------------------- the run */

static void advise_agents(const struct deploy_run *run, const struct deploy_changeover *changeover)
{
	_cleanup_free_ char *command = printed_text(cluster_target(run->cluster),
	                                            "kubectl consul client agent {set} | kubectl apply -f - {context}");

	if (!changeover->agents_must_follow)
		return;
	cmd_notify(
	    run->context,
	    "Warning: the client agents still use their previous addresses or ports. To update and restart them:");
	cmd_notify(run->context, "  %s", command);
	if (json_get(changeover->ports_after, "open"))
		cmd_notify(run->context, "Then run deploy again to close the previous ports in the NetworkPolicies.");
}

/* Prints why the run has stopped before the round's first stage, and how to continue. */
static void print_pause(const struct deploy_run *run, const struct deploy_round *round)
{
	const struct deploy_stage *stage = &round->plan.stages[0];
	_cleanup_free_ char *words = deploy_resume_arguments(run, "pause");
	_cleanup_free_ char *command = printed_command(cluster_target(run->cluster), words);

	cmd_print(run->context, "paused: clients %s be cut off by the next stage, \"%s\"",
	          stage->cuts_off_clients ? "would" : "may", stage->title);
	ca_notes_print(run->context, "to update the clients, follow these steps in order:", &round->plan.client_steps);
	cmd_print(run->context,
	          "%supdate any clients that the plugin cannot find or read; for their settings, see: kubectl consul "
	          "explain security",
	          round->plan.client_steps.count > 0 ? "also " : "");
	cmd_print(run->context, "when the clients are updated, continue; this command checks them again:");
	cmd_print(run->context, "  %s", command);
}

static void warn_if_schedule_is_off(const struct deploy_run *run)
{
	const struct progress progress = plain_progress(run->context, run->cluster);

	schedule_warn_if_off(run->cluster, &progress);
}

static void print_result(struct deploy_run *run, const struct deploy_round *round)
{
	if (round->plan.stages[0].pauses) {
		run->cluster->journal.is_paused = true;
		print_new_warnings(run, round);
		print_pause(run, round);
		return;
	}
	if (run->options->wait) {
		deploy_print_addresses(run, round);
	} else {
		if (round->wanted.renewal.agents_are_old)
			cmd_notify(run->context, "Warning: with --wait=false the agents' certificate is not renewed");
		deploy_print_wait_commands(run);
	}
	deploy_print_access_steps(run);
	if (!declaration_find(&run->clients, DECLARED_AGENTS_KEY))
		advise_agents(run, &round->wanted.changeover);
	deploy_warn_access(run, round->wanted.settings.acls);
	if (run->options->wait && round->observed.existing.set)
		warn_if_schedule_is_off(run);
	if (strv_contains(&run->said, "owner"))
		owner_warn(run->context, &run->owner);
	print_client_steps(run, "Warning: unless you have updated the clients, follow these steps now:");
}

int deploy_run_stages(struct deploy_run *run, struct err *err)
{
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };
	_cleanup_free_ char *again = NULL;
	struct deploy_ops ops = deploy_reading_ops(run);

	ops.stage_timeout_ms = global_timeout_ms(run->context->global, DEPLOY_ROLL_TIMEOUT_MS);
	ops.review = review;
	ops.user = confirm_user(run->context, run->options->yes);
	ops.show = show_plan;
	ops.lock = lock;
	ops.unlock = unlock;
	ops.announce = announce;
	ops.notify = notify;
	ops.apply = deploy_apply_stage;
	ops.apply_set = deploy_apply_set;
	ops.record = record;
	ops.mark_pause = mark_pause;
	ops.replace_pods = deploy_replace_pods;
	ops.pursue = deploy_pursue;
	ops.wait = wait_for_servers;
	ops.perform = perform;
	if (deploy_execute(&ops, &run->request, &run->history, &round, err) == 0) {
		/* A pause can last for days, and the jobs already need a token if ACLs were enabled before it. */
		if (round.plan.stages[0].pauses && deploy_adapt_schedule(run, &round, err) < 0)
			return -1;
		print_result(run, &round);
		return deploy_print_ca_steps(run, err);
	}
	deploy_explain_failure(run, &round, err);
	if (err->kind == ERR_REFUSED)
		deploy_withdraw_certificate(run);
	again = deploy_resume_arguments(run, NULL);
	if (!run->is_staged && (run->saved_sets.count == 0 || deploy_has_changed(&run->history)))
		return -1;
	return printed_hint_command(err, cluster_target(run->cluster), "to resume", again);
}
