/* See year_backups.h: keys and backups. */
#include "year_backups.h"

#include "view.h"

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

uint64_t backups_count_keys(const struct year_backups *backups, uint64_t writes)
{
	uint64_t keys = 0;

	for (int i = 0; i < WRITES_MAX; i++)
		keys += (writes >> i & 1) * (uint64_t)backups->keys[i];
	return keys;
}

/* ------------------------------------------------------------------------------------------------ files */

static uint64_t count_tokens(const struct acl_data *acls)
{
	uint64_t count = 0;

	ARRAY_FOR_EACH (token, acls->tokens, ACCESS_TOKENS_MAX)
		count += token->exists;
	return count;
}

static void add_peer(struct snapshot_info *info, const char *id)
{
	snprintf(info->peers[info->peer_count++], sizeof(*info->peers), "%.*s", (int)sizeof(*info->peers) - 1, id);
}

struct backup_file *backups_take_snapshot(struct year *year, uint64_t writes)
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
		                             .counts = { [SNAPSHOT_KEYS] = backups_count_keys(backups, writes) } };
	file->acls = year_access_save(year->access);
	file->info.counts[SNAPSHOT_TOKENS] = count_tokens(&file->acls);
	ARRAY_FOR_EACH (peer, model->committed.peers, model->committed.count) {
		_cleanup_free_ char *id = view_id_text(peer->id);

		add_peer(&file->info, id);
	}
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

static void make_foreign(struct year *year, struct backup_file *file)
{
	strv_add(&file->servers, "ffffff");
	file->info.peer_count = 0;
	add_peer(&file->info, "ffffff00");
	file->acls = year_access_of_other_cluster(year->access);
	file->info.counts[SNAPSHOT_TOKENS] = count_tokens(&file->acls);
}

void backups_save(struct year *year, bool is_foreign)
{
	struct year_backups *backups = year->backups;
	const struct raft_config *config = &year->model->committed;
	struct backup_file *file =
	    backups_take_snapshot(year, is_foreign ? (uint64_t)1 << FOREIGN_WRITE : backups->writes);

	if (is_foreign)
		make_foreign(year, file);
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

void backups_request(struct year_backups *backups, const struct backup_file *source, enum tristate acl_option)
{
	backups->source = source;
	backups->acl_option = acl_option;
}

struct backup_file *backups_find(struct year_backups *backups, const char *name)
{
	ARRAY_FOR_EACH (file, backups->files, backups->file_count)
		if (!file->is_removed && str_equal(file->name, name))
			return file;
	return NULL;
}

void backups_list(const struct year_backups *backups, struct places *places)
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

struct live_counts backups_count(const struct year *year)
{
	struct live_counts present = { .counts = {
		                           [SNAPSHOT_KEYS] = backups_count_keys(year->backups, year->backups->writes),
		                           [SNAPSHOT_TOKENS] = count_tokens(&year->access->consul),
		                       } };

	ARRAY_FOR_EACH (known, present.known, SNAPSHOT_KINDS)
		*known = true;
	return present;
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
