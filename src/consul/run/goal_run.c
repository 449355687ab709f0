#include "consul/run/goal_run.h"

#include "consul/history/collect.h"
#include "consul/observe/catalog/applications.h"
#include "consul/plan/applications.h"
#include "consul/plan/promotion.h"
#include "consul/run/agents_rejoin.h"
#include "consul/run/ops_kube.h"
#include "consul/run/owned_servers.h"
#include "consul/run/partition_override.h"
#include "consul/run/server_choice.h"
#include "consul/run/stabilization.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

static void show(const struct goal_run *run, struct goal_event event)
{
	run->user.show(run->user.context, run, &event);
}

static void show_step(void *run, const struct reconcile_event *step)
{
	show(run, (struct goal_event){ .kind = GOAL_RUN_PROCEEDS, .step = step });
}

static bool has_given_timeout(const struct goal_run *run)
{
	return kube_client_timeout_ms(run->cluster->client) > 0;
}

static void start_clock(struct goal_run *run)
{
	run->started_ms = clock_monotonic_ms();
	run->deadline_ms = run->cluster->deadline_ms = run->started_ms + run->timeout_ms;
}

static void renew_clock(struct goal_run *run)
{
	if (!has_given_timeout(run))
		run->deadline_ms = run->cluster->deadline_ms = clock_monotonic_ms() + run->timeout_ms;
}

static struct reconcile_options options_of(struct goal_run *run)
{
	return (struct reconcile_options){
		.goal = run->goal,
		.deadline_ms = run->deadline_ms,
		.follows_step = run->follows_step,
		.copied = &run->copied,
		.notify = show_step,
		.notify_context = run,
	};
}

/* ------------------------------------------------------------------------------------------------------ the plan */

int goal_hint_health(const struct consul_cluster *cluster, struct err *err)
{
	if (err->kind != ERR_TIMEOUT)
		return -1;
	return printed_hint(err, cluster_target(cluster), "to see what is wrong: kubectl consul health {set}");
}

/*
 * Checks that the servers specified for a rollout belong to this StatefulSet. Other goals are not checked, because
 * `reap` also accepts names that exist only in Consul.
 */
static int check_names(const struct goal *goal, const struct cluster_state *state, struct err *err)
{
	for (size_t i = 0; goal->kind == GOAL_ROLLOUT && goal->servers && i < goal->servers->count; i++) {
		const struct server *server = cluster_state_server_by_name(state, goal->servers->items[i]);

		if (!server)
			return server_fail_unknown(state, goal->servers->items[i], err);
		if (goal->old_claims && !server->other && !cluster_state_wants_ordinal(state, server->ordinal))
			return err_set(err, ERR_USAGE,
			               "%s is outside the StatefulSet's desired replicas, so it cannot be replaced",
			               server->name);
		if (server->other)
			return err_set(err, ERR_USAGE,
			               "%s belongs to StatefulSet %s; select that StatefulSet with --name",
			               server->name, server->other->name);
	}
	return 0;
}

/*
 * Reads the service registrations. Records which servers' registrations can be copied, and which services must be
 * registered again after the change, so that the run can verify both later.
 */
static int read_registrations(struct goal_run *run, struct cluster_state *state, struct err *err)
{
	if (run->ops.read_registrations(run->ops.context, run->goal, state, err) < 0)
		return -1;
	strv_release(&run->copied);
	strv_release(&run->services);
	applications_list(state, run->goal, &run->services);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->registrations.can_copy)
			strv_add(&run->copied, server->name);
	return 0;
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct goal_run *run = context;
	const struct reconcile_options options = options_of(run);
	struct preview *preview = &run->preview;
	const bool is_first = !preview->state.set.name;

	preview_release(preview);
	*preview = (struct preview)PREVIEW_INIT;
	show(run, (struct goal_event){ .kind = GOAL_RUN_OBSERVES });
	if (reconcile_preview(&run->ops, &options, &preview->state, err) < 0)
		return is_first ? goal_hint_health(run->cluster, err) : -1;
	run->replicas = preview->state.set.replicas;
	assess(&preview->state, &preview->assessment);
	show(run, (struct goal_event){ .kind = GOAL_RUN_OBSERVED });
	if (check_names(run->goal, &preview->state, err) < 0)
		return -1;
	if (owner_notes(run->cluster, &preview->state, run->goal, &preview->owner_notes, err) < 0)
		return -1;
	preview_assume_changes(preview, run->goal, run->is_dry_run);
	if (read_registrations(run, &preview->state, err) < 0)
		return -1;
	preview_plan(preview, run->goal, ret);
	run->planned_steps = preview->last.kind == DECISION_DONE ? (int64_t)preview->steps.count : 0;
	if (preview->last.kind != DECISION_REFUSE)
		return 0;
	if (preview->steps.count > 0)
		show(run, (struct goal_event){ .kind = GOAL_RUN_PLANNED });
	return decision_refusal(&preview->last, err);
}

/* -------------------------------------------------------------------------------------------------- the approval */

/* Before a prompt and in a dry run, a note identifies another run that is changing the cluster. */
static int show_plan(void *context, bool asks, struct err *err)
{
	struct goal_run *run = context;
	const bool names_holder = (asks || run->is_dry_run) && preview_has_work(&run->preview);
	_cleanup_free_ char *holder = NULL;

	if (names_holder && cluster_lease_holder(run->cluster, &holder, err) < 0)
		return -1;
	if (holder)
		strv_addf(&run->preview.notes, "this cluster is currently being changed by %s", holder);
	show(run, (struct goal_event){ .kind = GOAL_RUN_PLANNED, .asks = asks });
	return 0;
}

static int lock(void *context, bool *ret_is_new, struct err *err)
{
	struct goal_run *run = context;

	*ret_is_new = !run->cluster->lease;
	if (!run->is_confirmed)
		start_clock(run);
	run->is_confirmed = true;
	run->has_locked |= *ret_is_new;
	if (run->user.lock(run->user.context, run->cluster, run->label, run->deadline_ms, err) == 0)
		return 0;
	run->is_lease_refused = true;
	return -1;
}

static void release_lease(struct goal_run *run)
{
	if (run->has_locked)
		cluster_unlock(run->cluster);
	run->has_locked = false;
}

static void unlock(void *context)
{
	struct goal_run *run = context;

	run->is_confirmed = false;
	release_lease(run);
}

/* ----------------------------------------------------------------------------------------------------- the steps */

int goal_save_history(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	_cleanup_err_ struct err unsaved = ERR_INIT;

	if (history_save(cluster, &unsaved, err) < 0)
		return -1;
	if (err_is_set(&unsaved))
		progress_notify(
		    progress,
		    "Warning: could not save the history, so incidents in the servers' current logs can be lost: %s",
		    unsaved.message);
	return 0;
}

static int prepare(struct goal_run *run, struct err *err)
{
	const char *revision = run->goal->held_revision;

	if (run->goal->kind == GOAL_ROLLOUT && goal_save_history(run->cluster, &run->user.progress, err) < 0)
		return -1;
	if (run->prepare && run->prepare(run, err) < 0)
		return -1;
	renew_clock(run);
	return revision ? partition_override(run->cluster, revision, err) : 0;
}

/*
 * If scaling up failed after a server was added, adds a hint with the command that restores the original number of
 * servers.
 */
static void hint_to_scale_back(const struct goal_run *run, const struct reconcile_result *result, struct err *err)
{
	int64_t size = cluster_state_size_with(&result->last, run->replicas);
	_cleanup_free_ char *words = NULL;

	if (run->replicas == 0 || !result->seen || result->last.set.replicas <= run->replicas ||
	    run->goal->kind != GOAL_SCALE || err->kind == ERR_CONFLICT)
		return;
	words = xasprintf("scale %lld%s", (long long)run->replicas, size < 3 || size % 2 == 0 ? " --force" : "");
	printed_hint_command(err, cluster_target(run->cluster), "to go back", words);
}

/* A missing permission is not a failure, because the plan has reported it. */
static bool lacks_minimum(const struct goal_run *run, const struct cluster_state *state)
{
	const struct goal *goal = run->goal;
	const struct autopilot_state *autopilot = &state->autopilot;

	if (goal->kind != GOAL_SCALE || !kube_client_lasting_failure(run->cluster->client))
		return false;
	if (!autopilot->known)
		return autopilot->err.kind != ERR_FORBIDDEN;
	return autopilot->has_min_quorum &&
	       autopilot->min_quorum != cluster_state_size_with(state, goal->replicas) / 2 + 1;
}

int goal_run_reconcile(struct goal_run *run, struct err *err)
{
	_cleanup_(reconcile_result_release) struct reconcile_result result = RECONCILE_RESULT_INIT;
	struct reconcile_options options;
	int status;

	renew_clock(run);
	options = options_of(run);
	options.watches = true;
	if (has_given_timeout(run)) {
		options.step_ms = run->timeout_ms;
	} else {
		options.idle_ms = run->timeout_ms;
		run->cluster->deadline_ms = 0; /* reconcile enforces the timeout, and restarts it on progress. */
	}
	status = reconcile(&run->ops, &options, &result, err);
	renew_clock(run);
	if (status < 0) {
		show(run, (struct goal_event){ .kind = GOAL_RUN_STOPPED, .result = &result, .err = err });
		hint_to_scale_back(run, &result, err);
		return -1;
	}
	show(run, (struct goal_event){ .kind = GOAL_RUN_EXECUTED });
	run->lacks_minimum = lacks_minimum(run, &result.last);
	return 0;
}

/* ------------------------------------------------------------------------------------------------------- the end */

/*
 * Restores the update strategy that the run overrode, and makes the tool that manages the StatefulSet (such as Helm)
 * the field manager of `replicas` again; see owner_finish. This happens even after the timeout has expired. `status` is
 * the result of the run so far. If `status` is a failure, this function also returns a failure.
 */
static int finish(struct goal_run *run, int status, struct strv *notes, struct err *err)
{
	const struct preview *agreed = &run->preview;
	const struct owner *owner = &agreed->state.owner;
	const struct goal *goal = run->goal;
	_cleanup_err_ struct err second = ERR_INIT;

	if (goal->kind == GOAL_REAP || goal->old_claims ||
	    (owner->kind == OWNER_NONE && !unfinished_has(&agreed->state.unfinished, UNFINISHED_RESTART) &&
	     !goal->held_revision))
		return status;
	if (status < 0 && (goal->kind == GOAL_SCALE || err->kind == ERR_INTERRUPTED)) {
		if (goal->kind == GOAL_SCALE)
			strv_add_all(notes, &agreed->owner_notes);
		return status;
	}
	run->cluster->deadline_ms = 0;
	return owner_finish(run->cluster, goal, notes, status < 0 ? &second : err) < 0 ? -1 : status;
}

/*
 * Warns about expected services that are missing from the catalog after the change. This is not an error, because an
 * application may have deregistered its own service.
 */
static int check_services(const struct goal_run *run, struct cluster_state *state, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_strv_ struct strv present = STRV_INIT, missing = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (run->services.count == 0)
		return 0;
	if (applications_read(cluster->client, &cluster->access, true, state,
	                      cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	applications_list(state, NULL, &present);
	strv_add_except(&missing, &run->services, &present);
	list = list_names(&missing);
	if (missing.count > 0)
		progress_notify(
		    &run->user.progress,
		    "Warning: %s currently missing from the catalog: %s. The agent keeps trying to register "
		    "each missing service, but needs the ACL token that originally registered it.",
		    missing.count == 1 ? "this service is" : "these services are", list);
	return 0;
}

static int verify(struct goal_run *run, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const bool awaits_agents = run->goal->kind == GOAL_ROLLOUT && !run->is_stage;
	struct progress progress = run->user.progress;

	/* Clear the deadline, so that the result is reported even after the timeout has expired. */
	run->cluster->deadline_ms = 0;
	if (run->ops.observe(run->ops.context, &state, err) < 0 || check_services(run, &state, err) < 0)
		return err_wrap(err, "%s finished, but the final check failed", run->label);
	progress.lease = lease_check_of(run->cluster);
	if (cluster_state_size(&state) == 1 && agents_rejoin(run->cluster, awaits_agents, &progress, err) < 0)
		return -1;
	show(run, (struct goal_event){ .kind = GOAL_RUN_VERIFIED, .state = &state });
	return 0;
}

/* Executes the plan and reports the result. `status` is the result of the approval. */
static int carry_out(struct goal_run *run, int status, struct err *err)
{
	_cleanup_strv_ struct strv notes = STRV_INIT;

	if (status == 0)
		status = prepare(run, err);
	if (status < 0)
		show(run, (struct goal_event){ .kind = GOAL_RUN_STOPPED, .err = err });
	else
		status = goal_run_reconcile(run, err);
	status = finish(run, status, &notes, err);
	release_lease(run);
	run->can_resume = status < 0;
	if (status == 0)
		status = verify(run, err);
	show(run, (struct goal_event){ .kind = GOAL_RUN_HAS_NOTES, .notes = &notes, .err = status < 0 ? err : NULL });
	return status;
}

/*
 * Finishes a run in which the servers need no change. An earlier run may have overridden the StatefulSet's update
 * strategy, become the field manager of `replicas`, or shortened autopilot's stabilization time, and that must still
 * be undone.
 */
static int finish_only(struct goal_run *run, struct err *err)
{
	const struct preview *preview = &run->preview;
	_cleanup_strv_ struct strv notes = STRV_INIT;
	_cleanup_err_ struct err unrestored = ERR_INIT;
	struct stabilization stabilization = { .ops = &run->ops,
		                               .may_be_short = promotion_is_shortened(&preview->state) };
	int status = finish(run, 0, &notes, err);

	show(run, (struct goal_event){ .kind = GOAL_RUN_HAS_NOTES, .notes = &notes });
	if (stabilization_restore(&stabilization, &preview->state, &unrestored) < 0)
		progress_notify(&run->user.progress, "Warning: %s", unrestored.message);
	return status;
}

/* ------------------------------------------------------------------------------------------------------- the run */

static int approve_and_run(struct goal_run *run, struct err *err)
{
	_cleanup_(approval_release) struct approval approval = {
		.user = run->user.approval,
		.context = run,
		.plan = make_plan,
		.show = show_plan,
		.lock = lock,
		.unlock = unlock,
		.is_dry_run = run->is_dry_run,
		.has_changed = run->continues,
	};
	int status = approval_obtain(&approval, err);
	const bool is_plan_refused = err->kind == ERR_REFUSED && !run->is_lease_refused;

	if (approval.may_run || (status < 0 && run->is_confirmed && !is_plan_refused))
		return carry_out(run, status, err);
	if (status == 0 && run->is_dry_run)
		progress_print(&run->user.progress, "dry run: nothing was changed");
	else if (status == 0)
		status = finish_only(run, err);
	release_lease(run);
	return status;
}

int goal_run(struct goal_run *run, struct err *err)
{
	int status;

	ops_kube(run->cluster, &run->ops);
	run->preview = (struct preview)PREVIEW_INIT;
	run->cluster->records_damage = !run->is_dry_run;
	run->cluster->adds_servers = run->goal->kind == GOAL_SCALE;
	start_clock(run);
	show(run, (struct goal_event){ .kind = GOAL_RUN_BEGINS });
	status = approve_and_run(run, err);
	show(run, (struct goal_event){ .kind = GOAL_RUN_ENDS });
	run->cluster->deadline_ms = 0;
	preview_release(&run->preview);
	strv_release(&run->copied);
	strv_release(&run->services);
	run->has_scaled = status == 0 && run->goal->kind == GOAL_SCALE && !run->is_dry_run;
	if (status < 0 || !run->lacks_minimum)
		return status;
	err_set(err, ERR_FAILED, "the servers were scaled, but autopilot's min_quorum was not updated");
	return err_hint(err, "run this command again");
}
