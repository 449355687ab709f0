/* See year_backups.h: keys, backups, and the steps of a restore. */
#include "year_backups.h"

#include "view.h"
#include "year_access.h"

enum { FILE_BYTES = 5000 };

#define chance(backups_, permille_) random_chance(&(backups_)->random, permille_)

struct year_backups *year_backups_new(uint64_t seed, bool has_schedule)
{
	struct year_backups *backups = xcalloc(1, sizeof(*backups));

	backups->random.state = seed ^ 0xbac0bac0;
	backups->schedule.exists = has_schedule && chance(backups, 850);
	backups->keys[FOREIGN_WRITE] = random_int(&backups->random, 1, 300);
	return backups;
}

void year_backups_free(struct year_backups *backups)
{
	ARRAY_FOR_EACH (file, backups->files, backups->file_count) {
		free(file->name);
		strv_release(&file->servers);
	}
	free(backups->schedule.file);
	free(backups);
}

/* ------------------------------------------------------------------------------------------------- keys */

static bool can_write(const struct year *year)
{
	return year->backups->write_count < FOREIGN_WRITE && raft_leader(year->model) >= 0;
}

void backups_write_keys(struct year *year, int keys)
{
	struct year_backups *backups = year->backups;

	if (!can_write(year))
		return;
	backups->keys[backups->write_count] = keys;
	trace(year->model, "data: write %d creates %d keys", backups->write_count, keys);
	backups->written_at[backups->write_count] = year->model->acknowledged.last;
	backups->writes |= (uint64_t)1 << backups->write_count++;
}

void backups_write(struct year *year)
{
	struct year_backups *backups = year->backups;

	if (can_write(year))
		backups_write_keys(year, random_int(&backups->random, 1, chance(backups, 500) ? 5 : 100));
}

void backups_delete_keys(struct year *year)
{
	year->backups->writes &= random_next(&year->backups->random);
	trace(year->model, "data: a user deletes keys, and leaves %#llx", (unsigned long long)year->backups->writes);
}

static uint64_t count_keys(const struct year_backups *backups, uint64_t writes)
{
	uint64_t keys = 0;

	for (int i = 0; i < WRITES_MAX; i++)
		keys += (writes >> i & 1) * (uint64_t)backups->keys[i];
	return keys;
}

/* ------------------------------------------------------------------------------------------------ files */

static struct backup_file *take_snapshot(struct year *year, uint64_t writes)
{
	struct year_backups *backups = year->backups;
	const struct model *model = year->model;
	const int64_t previous_at = backups->file_count > 0 ? backups->files[backups->file_count - 1].info.saved_at : 0;
	struct backup_file *file = &backups->files[backups->file_count++];

	if (backups->file_count == FILES_MAX)
		abort();
	file->writes = writes;
	file->info = (struct snapshot_info){ .index = model->acknowledged.last,
		                             .term = model->committed_term,
		                             .saved_at = view_wall_s(model->now),
		                             .counted = true,
		                             .counts = { [SNAPSHOT_KEYS] = count_keys(backups, writes) } };
	if (file->info.saved_at <= previous_at)
		file->info.saved_at = previous_at + 1;
	return file;
}

/* As in the jobs, a snapshot inherits the ID of a cluster with which it shares a server. */
static void name_backup(struct year_backups *backups, struct backup_file *file)
{
	const int64_t numbers[] = { (int64_t)file->info.counts[SNAPSHOT_KEYS], 0, 0, (int64_t)file->info.index };
	_cleanup_free_ char *name =
	    stored_copy_name("consul", NULL, file->info.saved_at, numbers, &file->servers, NULL, -1);

	file->name = xasprintf("%.*s.snap", (int)(strlen(name) - strlen(".undo.snap")), name);
	memcpy(file->cluster_id, file->servers.items[0], STORED_ID_LENGTH);
	for (const struct backup_file *earlier = backups->files; earlier < file; earlier++)
		if (stored_shares_server(&earlier->servers, &file->servers))
			memcpy(file->cluster_id, earlier->cluster_id, STORED_ID_LENGTH);
}

void backups_save(struct year *year, bool is_foreign)
{
	struct year_backups *backups = year->backups;
	const struct raft_config *config = &year->model->committed;
	struct backup_file *file = take_snapshot(year, is_foreign ? (uint64_t)1 << FOREIGN_WRITE : backups->writes);

	if (is_foreign)
		strv_add(&file->servers, "ffffff");
	for (int i = 0; !is_foreign && i < config->count && i < 3; i++)
		strv_take(&file->servers, view_id_text(config->peers[i].id));
	name_backup(backups, file);
	trace(year->model, "data: %s has the writes %#llx", file->name, (unsigned long long)file->writes);
	if (is_foreign || !backups->schedule.exists)
		return;
	backups->schedule.saved_at = view_wall_s(year->model->now);
	replace_string(&backups->schedule.file, xasprintf("%d %s", FILE_BYTES, file->name));
}

const struct backup_file *backups_choose(struct year *year)
{
	struct year_backups *backups = year->backups;
	const struct backup_file *chosen = NULL;
	int count = 0;

	ARRAY_FOR_EACH (file, backups->files, backups->file_count)
		if (!file->is_copy && !(file->writes >> FOREIGN_WRITE) && random_int(&backups->random, 0, count++) == 0)
			chosen = file;
	return chosen;
}

static struct backup_file *find_file(struct year_backups *backups, const char *name)
{
	ARRAY_FOR_EACH (file, backups->files, backups->file_count)
		if (!file->is_removed && str_equal(file->name, name))
			return file;
	return NULL;
}

static void list_files(const struct year_backups *backups, struct places *places)
{
	static struct consul_cluster cluster;
	_cleanup_buf_ struct buf listing = BUF_TEXT;

	ARRAY_FOR_EACH (file, backups->files, backups->file_count)
		if (file->name && !file->is_removed)
			buf_addf(&listing, "%d %s %s\n", FILE_BYTES, file->name, file->cluster_id);
	places->cluster = &cluster;
	stored_list_release(&places->list);
	stored_list_add(&places->list, buf_text(&listing), false);
}

void backups_load(struct year *year, const struct backup_file *file)
{
	const int leader = raft_leader(year->model);
	struct raft_log *log = &year->model->servers[leader].claim.data.log;

	trace(year->model, "data: Consul loads %s", file->name);
	if (log->last < file->info.index)
		log->last = file->info.index;
	raft_append(year->model, leader);
	year->backups->writes = file->writes;
	if (year->model->lacks_probe_token && year_present_values(year).of[FIELD_ACLS] == YEAR_ACLS_DENY)
		deploy_set_tokens(&year->deploy, true);
}

/* ---------------------------------------------------------------------------------------------- restore */

/* One run of `snapshot restore`. */
struct restore_run {
	struct year *year;
	const struct cluster_state *state;
	struct places places;
	struct restore_target target;
	struct restore_request request;
	struct restore_plan plan;
	struct promises promises;
	const struct backup_file *copy;
	uint64_t recoverable;
};

static void make_plan(struct restore_run *run, const struct backup_file *file)
{
	static const struct acl_set none;

	run->request.snapshot = &file->info;
	run->target.acls = (struct acl_facts){ .snapshot = &file->info, .saved = &none, .current = &none };
	run->request.stored_name = file->name;
	run->plan = restore_plan(run->state, &run->target, &run->request);
	promises_release(&run->promises);
	restore_plan_promises(&run->plan, run->state, &run->target, &run->promises);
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

	backups->source = find_file(backups, choice.item->name);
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
	backups->source = find_file(backups, choose_candidate(backups, &choice)->name);
	return !backups->is_hectic || chance(backups, 700);
}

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
	struct backup_file *copy = take_snapshot(run->year, backups->writes);

	copy->is_copy = true;
	copy->info.changes = count_keys(backups, writes_after(backups, undo_unchanged_index(run->state)));
	copy->name = undo_copy_name(&run->places, &(struct undo_request){ .state = run->state }, &copy->info);
	trace(run->year->model, "data: %s has the writes %#llx", copy->name, (unsigned long long)copy->writes);
	run->copy = copy;
	run->year->story->totals->undo_copies++;
	list_files(backups, &run->places);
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
		struct backup_file *old = find_file(backups, *name);

		trace(run->year->model, "data: %s is removed", old->name);
		run->recoverable &= ~restore_rules_removal(&run->promises, old);
		old->is_removed = true;
	}
	list_files(backups, &run->places);
	record_surplus(run);
}

static bool is_killed(struct restore_run *run, const char *when)
{
	if (!chance(run->year->backups, run->year->backups->kill_permille))
		return false;
	trace(run->year->model, "data: the restore is killed %s", when);
	run->year->story->totals->killed++;
	return true;
}

/* Returns false if the run was killed. */
static bool replace_data(struct restore_run *run, struct journal_run *entry)
{
	struct year *year = run->year;
	struct year_backups *backups = year->backups;

	make_plan(run, backups->source);
	/* The user follows the refusal, which offers --snapshot FILE. */
	if (run->plan.undo == UNDO_IMPOSSIBLE) {
		run->request.undo.file = "before.snap";
		make_plan(run, backups->source);
	}
	if (run->plan.undo == UNDO_FILE)
		backups->saved_by_user |= backups->writes;
	if (run->plan.undo == UNDO_STORAGE && backups->schedule.exists)
		save_copy(run);
	if (is_killed(run, "before its journal entry"))
		return false;
	restore_plan_record(&run->plan, run->state, &run->request, run->copy ? run->copy->name : NULL, NULL,
	                    &entry->restore);
	sim_journal_write_run(&year->journal, entry);
	if (run->copy)
		record_surplus(run);
	backups->writes_before = backups->writes;
	if (is_killed(run, "before the upload"))
		return false;
	backups_load(year, backups->source);
	year->story->totals->restores++;
	if (is_killed(run, "after the upload"))
		return false;
	if (run->copy)
		prune(run);
	year_access_restore(year->access);
	entry->restore.is_finished = true;
	sim_journal_write_run(&year->journal, entry);
	if (backups->schedule.exists)
		restore_rules_undo(year, find_file(backups, entry->restore.copy));
	return true;
}

bool backups_restore(struct year *year, struct cluster_state *state)
{
	static int runs;
	struct year_backups *backups = year->backups;
	struct restore_run run = { .year = year, .state = state, .recoverable = restore_rules_recoverable(backups) };
	_cleanup_(journal_run_release) struct journal_run entry = { .id = xasprintf("%d", ++runs),
		                                                    .user = xstrdup("user"),
		                                                    .command = xstrdup("snapshot restore") };

	trace(year->model, "GOAL snapshot restore");
	state->schedule.exists = run.target.storage.exists = backups->schedule.exists;
	journal_read_runs(year->journal.lease, &state->runs);
	for (enum snapshot_kind kind = 0; kind < SNAPSHOT_KINDS; kind++)
		run.target.counts.known[kind] = true;
	run.target.counts.counts[SNAPSHOT_KEYS] = count_keys(backups, backups->writes);
	/* The count can time out. */
	backups->is_counted = chance(backups, 970);
	if (!backups->is_counted)
		run.target.counts = (struct live_counts){ 0 };
	list_files(backups, &run.places);
	read_surplus(&run);
	if (!backups->source && !backups->schedule.exists)
		backups->source = backups_choose(year);
	backups->is_unfinished = (backups->source || select_source(&run)) && !replace_data(&run, &entry);
	restore_rules_end(year, run.recoverable);
	stored_list_release(&run.places.list);
	undo_storage_release(&run.target.storage);
	promises_release(&run.promises);
	if (backups->is_unfinished)
		return false;
	backups->source = NULL;
	return true;
}
