/* See year.h: the commands that do not apply objects. */
#include "view.h"
#include "year.h"
#include "year_access.h"
#include "year_backups.h"

static enum year_outcome pursue(struct year *year, const struct year_request *request, const struct goal *goal)
{
	_cleanup_err_ struct err err = ERR_INIT;

	year_begin_run(year, request);
	return year_end_run(year, story_run_act(year->story, goal, sim_tell, &year->story->sim, &err), false, &err);
}

static enum year_outcome run_command(struct year *year, enum year_command command, const struct pursuit *pursuit)
{
	const struct year_request request = year_request(command);
	_cleanup_err_ struct err err = ERR_INIT;

	year_begin_run(year, &request);
	return year_end_run(year, pursuit->run(year->story, NULL, &err), false, &err);
}

/* ------------------------------------------------------------------------------------------------- servers */

enum year_outcome year_scale_to(struct year *year, const struct goal *goal)
{
	const int replicas = (int)goal->replicas;
	struct year_request request = year_request(YEAR_SCALE);

	trace(year->model, "GOAL scale %d -> %d%s%s", year->model->set.replicas, replicas,
	      goal->force ? " --force" : "", goal->delete_claims ? " --delete-claims" : "");
	request.values.of[FIELD_REPLICAS] = replicas;
	for (int i = 0; i < ORDINALS; i++)
		request.deletes[i] = goal->delete_claims && (i >= replicas || !wanted(year->model, i));
	year->story->rules.wish = (struct wish){
		.scale = true, .replicas = replicas, .force = goal->force, .delete_claims = goal->delete_claims
	};
	return pursue(year, &request, goal);
}

/* An interrupted `rotate gossip-key` or `replace` must be finished first. */
static bool names_unfinished_change(const struct year *year)
{
	_cleanup_free_ char *command = year_hinted_command(year);

	if (command && str_starts_with(command, "rotate gossip-key"))
		return year->keys.marks->child || year->keys.has_lost_record;
	if (command && str_starts_with(command, "deploy") && year->model->set.on_delete)
		return true;
	return year->model->servers[0].claim.deleting;
}

void year_scale(struct year *year)
{
	const struct model *model = year->model;
	struct goal goal = { .kind = GOAL_SCALE, .replicas = model->set.replicas == 3 ? 5 : 3 };
	enum year_outcome outcome;

	if (year_chance(year, 80))
		goal.replicas = year_int(year, 1, 5);
	goal.force = year_chance(year, 500);
	goal.delete_claims = year_chance(year, 150);
	outcome = year_scale_to(year, &goal);
	if (outcome == YEAR_INTERRUPTED && year_chance(year, 600))
		outcome = year_scale_to(year, &goal);
	if (outcome != YEAR_REFUSED || !year_is_settled(year) || year_chance(year, 500))
		return;
	/* Until the loss is resolved, the leftover PVCs may have the last copy of the data. */
	if (year->is_lost)
		year_restore_fully(year);
	goal.force = goal.delete_claims = true;
	if (year_scale_to(year, &goal) == YEAR_REFUSED && model->traits.disturbance == 0 &&
	    !is_foreign(model, model->set.replicas - 1) && !names_unfinished_change(year))
		rules_violation(model->rules, "9 liveness", "--force and --delete-claims do not resolve a refusal");
}

enum year_outcome year_restart_server(struct year *year, int ordinal)
{
	struct model *model = year->model;
	struct wish *wish = &year->story->rules.wish;
	const struct year_request request = year_request(YEAR_RESTART);
	_cleanup_strv_ struct strv names = STRV_INIT;
	struct goal goal = { .kind = GOAL_ROLLOUT, .created_before = view_wall_s(model->now) };

	*wish = (struct wish){ .rollout = true, .replicas = model->set.replicas, .created_before = model->now };
	if (ordinal != EVERY_SERVER) {
		wish->named[ordinal] = wish->any_named = true;
		strv_take(&names, view_pod_name(ordinal));
		goal.servers = &names;
	}
	trace(model, "GOAL restart %s", names.count > 0 ? names.items[0] : "all servers");
	return pursue(year, &request, &goal);
}

void year_restart(struct year *year)
{
	year_restart_server(year,
	                    year_chance(year, 750) ? year_int(year, 0, year->model->set.replicas - 1) : EVERY_SERVER);
}

enum year_outcome year_replace_server(struct year *year, int ordinal)
{
	struct model *model = year->model;
	struct wish *wish = &year->story->rules.wish;
	struct year_request request = year_request(YEAR_REPLACE);
	_cleanup_strv_ struct strv uids = STRV_INIT;

	*wish = (struct wish){ .rollout = true, .replace = true, .replicas = model->set.replicas };
	for (int i = 0; i < model->set.replicas; i++) {
		if (i != ordinal && ordinal != EVERY_SERVER)
			continue;
		trace(model, "GOAL replace the PVC of server %d", i);
		request.deletes[i] = true;
		wish->old_claims[i] = model->servers[i].claim.uid;
		wish->old_ids[i] = model->servers[i].claim.data.id;
		strv_addf(&uids, "uid-%d", wish->old_claims[i]);
	}
	return pursue(year, &request, &(struct goal){ .kind = GOAL_ROLLOUT, .old_claims = &uids });
}

void year_replace(struct year *year)
{
	const int chosen = year_int(year, 0, year->model->set.replicas - 1);

	year_replace_server(year, year_chance(year, 300) ? EVERY_SERVER : chosen);
}

void year_reap(struct year *year)
{
	const struct year_request request = year_request(YEAR_REAP);
	const struct goal goal = { .kind = GOAL_REAP, .prune = year_chance(year, 400) };

	trace(year->model, "GOAL reap%s", goal.prune ? " --prune" : "");
	year->story->rules.wish = (struct wish){ .replicas = year->model->set.replicas, .prune = goal.prune };
	pursue(year, &request, &goal);
}

void year_recover(struct year *year)
{
	struct wish wish = { .scale = true, .replicas = year->model->set.replicas, .force = true, .recover = true };

	for (int tries = 0; tries < 8; tries++) {
		enum year_outcome outcome;

		trace(year->model, "GOAL recover%s", wish.forced ? " --force" : "");
		year->story->rules.wish = wish;
		outcome = run_command(year, YEAR_RECOVER, &story_recovering);
		if (outcome == YEAR_DONE || (outcome == YEAR_REFUSED && wish.forced))
			return;
		wish.forced |= outcome == YEAR_REFUSED;
	}
}

void year_failover(struct year *year)
{
	trace(year->model, "GOAL failover");
	year->story->victim = -1;
	year->story->rules.wish = (struct wish){ .scale = true, .replicas = year->model->set.replicas, .drill = true };
	run_command(year, YEAR_FAILOVER, &story_drilling);
}

/* ---------------------------------------------------------------------------------------------------- data */

/* Runs a command that observes the cluster once, and then acts. */
static void observe_and(struct year *year, enum year_command command,
                        int (*act)(struct year *, struct cluster_state *, struct err *))
{
	const struct year_request request = year_request(command);
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	int status;

	year_begin_run(year, &request);
	status = year->story->world.observe(&year->story->sim, &state, &err);
	if (status == 0 && command != YEAR_HEALTH && raft_leader(year->model) < 0)
		status = err_set(&err, ERR_REFUSED, "there is no leader");
	if (status == 0 && year->journal.is_locked && !year->journal.entry_of_run.exists)
		status = err_set(&err, ERR_UNAVAILABLE, "the leader's state is unknown");
	if (status == 0)
		status = act(year, &state, &err);
	year_end_run(year, status, false, &err);
}

static int check_health(struct year *year, struct cluster_state *state, struct err *err)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	(void)err;
	sim_journal_read_runs(&year->journal, state);
	assess(state, &assessment);
	trace(year->model, "GOAL health: %s", verdict_name(assessment.verdict));
	year_rules_health(year, state, &assessment);
	restore_rules_reported(year, &assessment);
	year->advises_restore = state->lineage.loss.evidence;
	return 0;
}

void year_health(struct year *year)
{
	observe_and(year, YEAR_HEALTH, check_health);
}

static int do_nothing(struct year *year, struct cluster_state *state, struct err *err)
{
	(void)state;
	(void)err;
	trace(year->model, "GOAL a command that changes nothing");
	return 0;
}

void year_observe_with_lease(struct year *year)
{
	observe_and(year, YEAR_REAP, do_nothing);
}

/* This stands in for `snapshot save`, and for a backup job. */
static int save(struct year *year, struct cluster_state *state, struct err *err)
{
	(void)state;
	(void)err;
	trace(year->model, "GOAL snapshot save");
	year_access_set_up(year->access);
	backups_save(year, false);
	return 0;
}

void year_save(struct year *year)
{
	observe_and(year, YEAR_SAVE, save);
}

static int accept_data(struct year *year, struct cluster_state *state, struct err *err)
{
	(void)state;
	(void)err;
	trace(year->model, "GOAL accept the present data");
	sim_journal_accept(&year->journal);
	restore_rules_forget(year->backups, true);
	year->is_lost = year->is_loss_recorded = false;
	year->access->lost_life = 0;
	return 0;
}

static int restore(struct year *year, struct cluster_state *state, struct err *err)
{
	return backups_restore(year, state, err) < 0 ? -1 : accept_data(year, state, err);
}

void year_restore(struct year *year)
{
	if (year->backups->source && year->backups->source->is_removed)
		backups_request(year->backups, NULL, TRISTATE_UNSET);
	if (year->backups->source || backups_choose(year))
		observe_and(year, YEAR_RESTORE, restore);
	else if (year->is_lost)
		observe_and(year, YEAR_RECOVER, accept_data);
}
