/* See year_backups.h: how users restore, and the disasters and rescues at the end of a year. */
#include "year_backups.h"

enum { ROUNDS = 2, ROLLBACKS = 2, EVENTS_PER_ROUND = 5, ATTEMPTS_MAX = 8, RETRIES_MAX = 20 };

#define chance(year_, permille_) random_chance(&(year_)->backups->random, permille_)

static bool works(const struct year *year)
{
	return year->story->rules.violations == 0 && raft_leader(year->model) >= 0;
}

/* ---------------------------------------------------------------------------------------------- volumes */

static void keep_volumes(struct year *year)
{
	const struct model *model = year->model;
	struct kept_volumes *kept = &year->backups->kept;

	trace(model, "EVENT the volumes are retained or copied");
	*kept = (struct kept_volumes){ .exists = true,
		                       .writes = year->backups->writes,
		                       .acls = year->access->consul,
		                       .life = year->access->life,
		                       .committed = model->committed,
		                       .committed_term = model->committed_term,
		                       .acknowledged = model->acknowledged };
	for (int i = 0; i < model->set.replicas; i++)
		kept->claims[i] = model->servers[i].claim;
}

/* Older volumes of the same life lose only a part of the data. Any other volumes lose all of it. */
static void attach_tokens(struct year_access *access, const struct kept_volumes *kept)
{
	if (kept->ends_loss && kept->life == access->lost_life)
		access->lost_life = 0;
	else if (kept->life != access->life && access->lost_life == 0)
		access->lost_life = access->life;
	access->life = kept->life;
	year_access_load(access, &kept->acls);
}

/* Each volume gets a new PVC. Leftover PVCs no longer match the data. */
static void attach_volumes(struct year *year)
{
	struct model *model = year->model;
	struct kept_volumes *kept = &year->backups->kept;

	if (!kept->exists)
		return;
	trace(model, "EVENT a user attaches the kept volumes");
	model->origin++;
	for (int i = 0; i < model->set.replicas; i++) {
		struct claim *claim = &model->servers[i].claim;

		year_lose_volume(model, i);
		kubernetes_create_claim(model, i);
		claim->data = kept->claims[i].data;
		claim->data.origin = model->origin;
	}
	model->committed = kept->committed;
	model->committed_term = kept->committed_term;
	model->acknowledged = kept->acknowledged;
	year->backups->writes = kept->writes;
	attach_tokens(year->access, kept);
	restore_rules_forget(year->backups, false);
	year->is_lost = !kept->ends_loss;
	year->is_loss_recorded = false;
	year->story->totals->attached_volumes++;
	*kept = (struct kept_volumes){ 0 };
	if (model->lacks_probe_token && year_present_values(year).of[FIELD_ACLS] == YEAR_ACLS_DENY)
		deploy_set_tokens(&year->deploy, true);
	year_settle(year);
}

static void lose_volumes(struct year *year)
{
	struct kept_volumes *kept = &year->backups->kept;

	kept->ends_loss = false;
	if (chance(year, 500)) {
		/* A run lets the journal know the servers. */
		year_observe_with_lease(year);
		keep_volumes(year);
		kept->ends_loss = !year->is_lost;
	}
	year_lose_data(year);
}

/* ----------------------------------------------------------------------------------------------- rescues */

static void restore_without_plugin(struct year *year)
{
	const struct backup_file *file = backups_choose(year);

	if (!file)
		return;
	trace(year->model, "EVENT a user restores without the plugin");
	backups_load(year, file);
	year_access_load(year->access, &file->acls);
	/* The index no longer shows the loss. */
	year->is_loss_recorded = false;
	year->story->totals->manual_restores++;
	year_settle(year);
}

static void delete_lease(struct year *year)
{
	year->backups->kept.ends_loss = false;
	year_lose_journal(year);
}

/* Returns the option of a user who has not seen a refusal. */
static enum tristate choose_option(struct year *year)
{
	return chance(year, 650) ? TRISTATE_UNSET : tristate_of(chance(year, 800));
}

static void run_restore(struct year *year, int kill_permille, bool is_busy)
{
	struct year_backups *backups = year->backups;

	backups->kill_permille = kill_permille;
	backups->is_busy = is_busy;
	year_restore(year);
	backups->kill_permille = 0;
	backups->is_busy = false;
}

void year_restore_once(struct year *year)
{
	/* Only the years with a schedule check the rule "resume" at their end. */
	run_restore(year, year->backups->schedule.exists ? 60 : 0, year->backups->schedule.exists && chance(year, 200));
}

void year_restore_fully(struct year *year)
{
	run_restore(year, 0, false);
}

static void restore(struct year *year)
{
	struct year_backups *backups = year->backups;
	const int kill_permille = chance(year, 100) ? 400 : 60;

	backups->kept.ends_loss = false;
	run_restore(year, kill_permille, chance(year, 300));
	for (int attempts = 1; backups->is_unfinished && works(year); attempts++) {
		const bool is_last = attempts >= ATTEMPTS_MAX;

		if (chance(year, 600))
			backups_write(year);
		if (chance(year, 300))
			year_access_disturb(year->access);
		if (chance(year, 300))
			year_health(year);
		if (chance(year, 100))
			return;
		run_restore(year, is_last ? 0 : kill_permille, !is_last && chance(year, 300));
	}
}

static void restore_named(struct year *year, const struct backup_file *file)
{
	if (!file)
		return;
	backups_request(year->backups, file, choose_option(year));
	restore(year);
}

static void go_back(struct year *year)
{
	restore_named(year, backups_choose(year));
}

static void change_access(struct year *year)
{
	year_access_pass_time(year->access);
}

/* Without the record, only their accessor IDs show that the restored tokens are of another installation. */
static void copy_to_staging(struct year *year, const struct backup_file *file)
{
	restore_named(year, file);
	if (chance(year, 500))
		year_access_lose_record(year->access);
}

static void save_foreign_backup(struct year *year)
{
	struct year_backups *backups = year->backups;

	if (!backups->schedule.exists)
		return;
	backups_save(year, true);
	if (chance(year, 400))
		copy_to_staging(year, &backups->files[backups->file_count - 1]);
	else if (chance(year, 500))
		restore(year);
}

static void undo(struct year *year)
{
	const struct year_backups *backups = year->backups;
	const struct backup_file *chosen = NULL;

	ARRAY_FOR_EACH (file, backups->files, backups->file_count)
		if (file->is_copy && !file->is_removed && (!chosen || chance(year, 700)))
			chosen = file;
	restore_named(year, chosen);
}

/* An application may write between the runs, but less than the user has written before them. */
static void retry_in_script(struct year *year)
{
	struct year_backups *backups = year->backups;
	const struct backup_file *source = backups_choose(year);
	const int runs = random_int(&backups->random, UNDO_COPIES_MAX + 1, RETRIES_MAX);
	const bool has_writer = chance(year, 500);
	const int newest = backups->write_count;
	const int64_t earlier_copies = year->story->totals->undo_copies;

	if (!source || !backups->schedule.exists || newest + runs >= FOREIGN_WRITE)
		return;
	trace(year->model, "EVENT a script restores %d times", runs);
	backups_write_keys(year, has_writer ? 100000 : 1);
	for (int run = 0; run < runs && works(year); run++) {
		backups_request(backups, source, TRISTATE_UNSET);
		year_restore(year);
		year_settle(year);
		if (has_writer)
			backups_write_keys(year, 1);
	}
	if (works(year))
		restore_rules_retries(year, (uint64_t)1 << newest, year->story->totals->undo_copies - earlier_copies);
}

static void follow_health(struct year *year)
{
	year_health(year);
	if (year->advises_restore && works(year))
		restore(year);
}

static void happen(struct year *year)
{
	static const struct {
		void (*happen)(struct year *year);
		int weight;
	} events[] = {
		{ backups_write, 5 },
		{ year_save, 5 },
		{ year_observe_with_lease, 4 },
		{ attach_volumes, 4 },
		{ keep_volumes, 1 },
		{ restore_without_plugin, 3 },
		{ backups_delete_keys, 1 },
		{ delete_lease, 1 },
		{ save_foreign_backup, 1 },
		{ follow_health, 2 },
		{ restore, 1 },
		{ undo, 2 },
		{ go_back, 2 },
		{ change_access, 8 },
	};
	size_t chosen = 0;
	int sum = 0;

	for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
		sum += events[i].weight;
		if (random_int(&year->backups->random, 1, sum) <= events[i].weight)
			chosen = i;
	}
	events[chosen].happen(year);
}

/* The tokens change between a backup and a restore, and no data is lost. */
static void roll_back_data(struct year *year)
{
	change_access(year);
	year_save(year);
	change_access(year);
	change_access(year);
	if (!works(year))
		return;
	if (chance(year, 150))
		save_foreign_backup(year);
	else if (chance(year, 250))
		restore_without_plugin(year);
	else
		go_back(year);
	change_access(year);
}

void year_disasters(struct year *year)
{
	const struct model *model = year->model;

	if (!year_is_settled(year) || model->set.replicas < model->set.expect)
		return;
	year->backups->is_hectic = true;
	for (int i = 0; i < ROLLBACKS && works(year); i++)
		roll_back_data(year);
	for (int round = 0; round < ROUNDS && works(year); round++) {
		backups_write(year);
		if (chance(year, 700))
			year_save(year);
		if (chance(year, 100))
			save_foreign_backup(year);
		if (chance(year, 200))
			keep_volumes(year);
		if (chance(year, 700))
			backups_write(year);
		if (chance(year, 850))
			lose_volumes(year);
		for (int i = 0; i < EVENTS_PER_ROUND && works(year); i++)
			happen(year);
		if (works(year) && (round == ROUNDS - 1 || chance(year, 500)))
			follow_health(year);
	}
	if (works(year) && year->backups->pending.file)
		year_finish_changes(year);
	if (works(year) && chance(year, 200))
		retry_in_script(year);
}
