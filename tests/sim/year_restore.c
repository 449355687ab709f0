/* See year_backups.h: one run of `snapshot restore`, in the order of tasks/backup/restore/run.h. */
#include "year_access_restore.h"
#include "year_backups.h"

/* As in tasks/backup/restore/upload.c. */
enum { COPIES_MAX = 3 };

#define chance(backups_, permille_) random_chance(&(backups_)->random, permille_)

struct restore_run {
	struct year *year;
	const struct cluster_state *state;
	struct places places;
	struct restore_target target;
	struct restore_request request;
	struct restore_plan plan;
	struct promises promises;
	struct access_restore acls;
	struct journal_run entry;
	const struct backup_file *copy;
	uint64_t recoverable;
	struct pending_restore earlier; /* When the run began. */
};

static void restore_run_release(struct restore_run *run)
{
	stored_list_release(&run->places.list);
	undo_storage_release(&run->target.storage);
	promises_release(&run->promises);
	access_restore_release(&run->acls);
	journal_run_release(&run->entry);
}

/* ---------------------------------------------------------------------------------------------- planning */

static void make_plan(struct restore_run *run, const struct backup_file *file)
{
	const struct year_backups *backups = run->year->backups;

	run->request.snapshot = &file->info;
	run->request.operand = run->request.stored_name = file->name;
	run->acls.snapshot = &file->acls;
	run->acls.request = backups->acl_option;
	access_restore_read(&run->acls, &run->target);
	run->target.acls.snapshot = &file->info;
	run->target.acls.is_own_backup = backups->schedule.exists;
	run->plan = restore_plan(run->state, &run->target, &run->request);
}

/* Returns one of the snapshots for which the refusal prints a command. */
static const struct stored_snapshot *choose_candidate(struct year_backups *backups, const struct choice *choice)
{
	const struct stored_snapshot *candidates[] = { choice->own, choice->larger, choice->earlier };

	ARRAY_FOR_EACH (candidate, candidates, ARRAY_SIZE(candidates))
		if (*candidate && chance(backups, 600))
			return *candidate;
	return choice->item;
}

/* Sets backups->source. Returns false if `latest` has refused, and the user keeps the cluster's data instead. */
static bool select_source(struct restore_run *run)
{
	struct year_backups *backups = run->year->backups;
	const struct choice choice = choice_latest(&run->places, &run->state->lineage, &run->state->runs);

	backups->source = backups_find(backups, choice.item->name);
	run->request.is_latest = true;
	make_plan(run, backups->source);
	run->request.is_latest = false;
	if (!choice.doubt && !run->plan.refusal) {
		restore_rules_latest(run->year, run->state, backups->source);
		return true;
	}
	trace(run->year->model, "data: latest refuses %s, because it %s", choice.item->name,
	      choice.doubt ? choice.doubt : run->plan.refusal);
	run->year->story->totals->refused_restores++;
	backups->source = backups_find(backups, choose_candidate(backups, &choice)->name);
	return !backups->is_hectic || chance(backups, 700);
}

/* The user follows the refusals, which offer both values of --restore-acls, and --snapshot FILE. */
static void approve(struct restore_run *run)
{
	struct year_backups *backups = run->year->backups;

	make_plan(run, backups->source);
	restore_rules_choice(run->year, &run->plan);
	if (run->plan.acls.way == ACLS_UNDECIDED) {
		backups->acl_option = tristate_of(chance(backups, 500));
		trace(run->year->model, "data: the snapshot %s, and the user passes --restore-acls=%d",
		      run->plan.acls.reason, backups->acl_option == TRISTATE_YES);
		run->year->story->totals->acl_refusals++;
		make_plan(run, backups->source);
	}
	if (run->plan.undo == UNDO_IMPOSSIBLE) {
		run->request.undo.file = "before.snap";
		make_plan(run, backups->source);
	}
	restore_plan_promises(&run->plan, run->state, &run->target, &run->promises);
	if (run->plan.acls.way == ACLS_RESTORED && !run->plan.only_finishes)
		access_restore_approve(&run->acls);
}

/* ------------------------------------------------------------------------------------------- undo copies */

static uint64_t writes_after(const struct year_backups *backups, uint64_t index)
{
	uint64_t writes = 0;

	for (int i = 0; i < WRITES_MAX; i++)
		writes |= (uint64_t)(index == 0 || backups->written_at[i] > index) << i;
	return writes & backups->writes;
}

static void save_copy(struct restore_run *run)
{
	struct year_backups *backups = run->year->backups;
	struct backup_file *copy = backups_take_snapshot(run->year, backups->writes);

	copy->is_copy = true;
	copy->info.changes = backups_count_keys(backups, writes_after(backups, undo_unchanged_index(run->state)));
	copy->name = undo_copy_name(&run->places, &(struct undo_request){ .state = run->state }, &copy->info);
	trace(run->year->model, "data: %s has the writes %#llx", copy->name, (unsigned long long)copy->writes);
	run->copy = copy;
	run->year->story->totals->undo_copies++;
	backups_list(backups, &run->places);
}

static void read_surplus(struct restore_run *run)
{
	_cleanup_free_ char *listing = journal_read_surplus(run->year->journal.lease);

	stored_list_add(&run->target.storage.surplus, listing, false);
}

static void record_surplus(const struct restore_run *run)
{
	_cleanup_free_ char *listing = undo_select_surplus(&(struct undo_location){ .list = &run->places.list });

	journal_write_surplus(run->year->journal.lease, listing);
}

static void prune(struct restore_run *run)
{
	struct year_backups *backups = run->year->backups;
	_cleanup_strv_ struct strv names = STRV_INIT;

	undo_list_removals(&(struct undo_location){ .list = &run->places.list }, &run->promises, &names);
	ARRAY_FOR_EACH (name, names.items, names.count) {
		struct backup_file *old = backups_find(backups, *name);

		trace(run->year->model, "data: %s is removed", old->name);
		run->recoverable &= ~restore_rules_removal(&run->promises, old);
		old->is_removed = true;
	}
	backups_list(backups, &run->places);
	record_surplus(run);
}

/* ---------------------------------------------------------------------------------------------- changing */

/* Ends a step that has changed something. The run may be killed at this point. */
static int end_step(struct restore_run *run, const char *step, struct err *err)
{
	struct year *year = run->year;
	struct sim_world *sim = &year->story->sim;

	sim->killed = ++sim->writes == year->kill_after;
	if (!sim->killed && !chance(year->backups, year->backups->kill_permille))
		return 0;
	year->story->totals->killed_restores++;
	return err_set(err, ERR_INTERRUPTED, "the restore is killed after %s", step);
}

static int revive_token(struct restore_run *run, struct err *err)
{
	const struct restore_plan approved = run->plan;

	if (!run->target.lacks_token)
		return 0;
	year_access_set_up(run->year->access);
	if (end_step(run, "recreating the token", err) < 0)
		return -1;
	if (run->year->backups->is_counted)
		run->target.counts = backups_count(run->year);
	make_plan(run, run->year->backups->source);
	if (run->plan.undo == UNDO_IMPOSSIBLE) {
		run->request.undo.file = "before.snap";
		make_plan(run, run->year->backups->source);
	}
	if (run->plan.acls.way != approved.acls.way || run->plan.only_finishes != approved.only_finishes)
		return err_set(err, ERR_CONFLICT, "the cluster's ACLs differ from what the plan assumed");
	return 0;
}

static void take_copy(struct restore_run *run)
{
	struct year_backups *backups = run->year->backups;

	if (run->plan.undo == UNDO_FILE)
		backups->saved_by_user |= backups->writes;
	if (run->plan.undo == UNDO_STORAGE && backups->schedule.exists)
		save_copy(run);
	access_restore_take_copy(&run->acls);
}

static void record_beginning(struct restore_run *run)
{
	const char *copy = run->copy ? run->copy->name : NULL;

	restore_plan_record(&run->plan, run->state, &run->request, copy, copy, &run->entry.restore);
	run->entry.restore.has_acl_option = run->acls.request != TRISTATE_UNSET;
	sim_journal_write_run(&run->year->journal, &run->entry);
	if (run->copy)
		record_surplus(run);
	restore_rules_begun(run->year, &run->earlier);
}

static int get_ready(struct restore_run *run, struct err *err)
{
	struct year_backups *backups = run->year->backups;
	const enum acl_way way = run->plan.acls.way;
	const int busy_permille = backups->is_busy ? 800 : 0;
	bool is_current = false;

	if (access_restore_prepare(&run->acls, &run->plan.acls, err) < 0)
		return -1;
	for (int copies = 1; !is_current; copies++) {
		take_copy(run);
		if (end_step(run, "the copy", err) < 0)
			return -1;
		if (chance(backups, busy_permille))
			year_access_disturb(run->year->access);
		if (access_restore_build(&run->acls, way, err) < 0)
			return -1;
		record_beginning(run);
		if (end_step(run, "its journal entry", err) < 0)
			return -1;
		if (access_restore_check(&run->acls, way, copies == COPIES_MAX, &is_current, err) < 0)
			return -1;
	}
	return 0;
}

/* A run that fails before the upload takes its restore out of the journal. A killed run cannot do that. */
static void withdraw(struct restore_run *run)
{
	replace_string(&run->entry.restore.snapshot, NULL);
	sim_journal_write_run(&run->year->journal, &run->entry);
	run->year->backups->pending = run->earlier;
	if (run->copy)
		prune(run);
}

static int upload(struct restore_run *run, struct err *err)
{
	struct year *year = run->year;

	run->earlier = year->backups->pending;
	if (get_ready(run, err) < 0) {
		if (err->kind != ERR_INTERRUPTED)
			withdraw(run);
		return -1;
	}
	restore_rules_upload(year, access_rules_may_widen(&run->acls), run->plan.acls.way);
	access_restore_upload(&run->acls, run->plan.acls.way);
	backups_load(year, year->backups->source);
	year->story->totals->restores++;
	year->story->totals->acl_restores += run->plan.acls.way == ACLS_RESTORED;
	if (end_step(run, "the upload", err) < 0)
		return -1;
	run->entry.restore.is_uploaded = year->backups->pending.is_confirmed = true;
	sim_journal_write_run(&year->journal, &run->entry);
	if (end_step(run, "the confirmation", err) < 0)
		return -1;
	if (run->copy)
		prune(run);
	return 0;
}

static int finish(struct restore_run *run, struct err *err)
{
	struct year *year = run->year;

	restore_rules_finishing(year);
	if (access_restore_repair(&run->acls, run->plan.acls.way, year->backups->uploaded.may_widen, err) < 0)
		return -1;
	if (end_step(run, "the repair of the tokens", err) < 0)
		return -1;
	run->entry.restore.is_finished = true;
	sim_journal_write_run(&year->journal, &run->entry);
	if (year->backups->schedule.exists)
		restore_rules_undo(year, &run->entry.restore);
	return 0;
}

static int replace_data(struct restore_run *run, struct err *err)
{
	approve(run);
	if (revive_token(run, err) < 0)
		return -1;
	if (run->plan.only_finishes) {
		trace(run->year->model, "data: the run only finishes the restore");
		run->year->story->totals->finished_restores++;
		journal_restore_copy(&run->entry.restore, run->plan.unfinished);
	} else if (upload(run, err) < 0) {
		return -1;
	}
	return finish(run, err);
}

static void read_present(struct restore_run *run, struct cluster_state *state)
{
	struct year_backups *backups = run->year->backups;

	state->schedule.exists = run->target.storage.exists = backups->schedule.exists;
	sim_journal_read_runs(&run->year->journal, state);
	/* The count can time out. */
	backups->is_counted = chance(backups, 970);
	if (backups->is_counted)
		run->target.counts = backups_count(run->year);
	backups_list(backups, &run->places);
	read_surplus(run);
}

int backups_restore(struct year *year, struct cluster_state *state, struct err *err)
{
	struct year_backups *backups = year->backups;
	_cleanup_(restore_run_release) struct restore_run run = {
		.year = year,
		.state = state,
		.acls = { .access = year->access, .kill_permille = backups->kill_permille },
		.entry = sim_journal_begin_run(&year->journal, "snapshot restore"),
		.recoverable = restore_rules_recoverable(backups),
	};
	int status = 0;

	trace(year->model, "GOAL snapshot restore %s%s", backups->source ? backups->source->name : "latest",
	      backups->acl_option == TRISTATE_UNSET ? ""
	      : backups->acl_option == TRISTATE_YES ? " --restore-acls"
	                                            : " --restore-acls=false");
	read_present(&run, state);
	if (!backups->source && !backups->schedule.exists)
		backups->source = backups_choose(year);
	if (backups->source || select_source(&run))
		status = replace_data(&run, err);
	restore_rules_end(year, run.recoverable);
	backups->is_unfinished = status < 0;
	if (status == 0)
		backups_request(backups, NULL, TRISTATE_UNSET);
	return status;
}
