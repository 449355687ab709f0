/* See year.h: what happens to the cluster without the plugin. */
#include "year.h"
#include "year_access.h"
#include "year_backups.h"

/* An interrupted `replace` can leave a PVC that is deleted together with its pod. */
static bool survives_rolling_update(const struct model *model)
{
	return model->set.replicas >= 3 || (model->set.replicas == 1 && !model->servers[0].claim.deleting);
}

void year_edit_template(struct year *year)
{
	_cleanup_json_ cJSON *set = cJSON_Duplicate(api_get(&year->deploy.api, API_SET_PATH), true);
	cJSON *spec = json_member(json_member(json_member(set, "spec"), "template"), "spec");
	const enum year_field field = year_chance(year, 600) ? FIELD_PRIORITY : FIELD_HOSTNAME;

	if (!year_is_settled(year) || !survives_rolling_update(year->model))
		return;
	trace(year->model, "EVENT a user edits %s",
	      field == FIELD_PRIORITY ? "priorityClassName" : "setHostnameAsFQDN");
	year->changes[field].earlier |= (uint64_t)1 << year_present_values(year).of[field];
	if (field == FIELD_PRIORITY)
		cJSON_ReplaceItemInObject(spec, "priorityClassName", json_stringf("class-%d", PRIORITY_MANUAL));
	else
		json_set(spec, "setHostnameAsFQDN", json_bool(true));
	api_apply(&year->deploy.api, API_SET_PATH, set);
	year->story->totals->edits++;
	year_settle(year);
}

void year_lose_journal(struct year *year)
{
	trace(year->model, "EVENT the journal is deleted");
	sim_journal_delete(&year->journal);
	restore_rules_forget(year->backups, true);
	year->is_loss_recorded = false;
}

/* ------------------------------------------------------------------------------------------------- volumes */

void year_lose_volume(struct model *model, int ordinal)
{
	trace(model, "EVENT server %d loses its volume", ordinal);
	model->servers[ordinal].hurt = true;
	model->struck_at = model->shaken_at = model->now;
	kubernetes_lose_disk(model, ordinal);
}

static bool tolerates_a_loss(const struct year *year)
{
	const struct model *model = year->model;

	return year_is_settled(year) && model->set.replicas >= 3 && model->committed.count == model->set.replicas;
}

void year_lose_one(struct year *year)
{
	if (!tolerates_a_loss(year))
		return;
	year_lose_volume(year->model, year_int(year, 0, year->model->set.replicas - 1));
	year_settle(year);
	if (year_chance(year, 700))
		year_reap(year);
}

static void replace_volume(struct year *year, int ordinal)
{
	struct model *model = year->model;
	const int former_id = model->servers[ordinal].claim.data.id;

	year_lose_volume(model, ordinal);
	if (year_settle(year) && raft_can_change(model, raft_leader(model)))
		raft_remove(model, raft_leader(model), former_id);
	year_settle(year);
}

void year_replace_by_hand(struct year *year)
{
	struct model *model = year->model;

	year->story->totals->edits += tolerates_a_loss(year);
	for (int i = 0; i < model->set.replicas && tolerates_a_loss(year); i++)
		replace_volume(year, i);
}

/* A user adds a server with kubectl, and notices only after the next command that the server has the lost data. */
static void add_foreign_server(struct year *year)
{
	static void (*const commands[])(struct year *) = { year_scale, year_restart, year_replace, year_failover,
		                                           year_deploy_change };
	struct model *model = year->model;
	const int ordinal = model->set.replicas;

	trace(model, "EVENT a user adds server %d, which has foreign data", ordinal);
	year->story->totals->edits++;
	kubernetes_set_replicas(model, ordinal + 1);
	if (year_settle(year) && raft_leader(model) != ordinal)
		commands[year_int(year, 0, (int)ARRAY_SIZE(commands) - 1)](year);
	if (wanted(model, ordinal) && is_foreign(model, ordinal))
		replace_volume(year, ordinal);
}

/* The PVCs that a scale-down has left remain, and hold foreign data from now on. */
void year_lose_data(struct year *year)
{
	struct model *model = year->model;

	for (int i = 0; i < model->set.replicas; i++)
		year_lose_volume(model, i);
	trace(model, "EVENT all data is lost");
	raft_start_over(model);
	year_access_lose_data(year->access);
	restore_rules_forget(year->backups, false);
	year->backups->writes = 0;
	year->is_lost = true;
	year->is_loss_recorded = year->journal.entry.exists;
	year->lost_at = model->now;
	year->story->totals->total_losses++;
	if (model->traits.needs_tokens && year_present_values(year).of[FIELD_ACLS] == YEAR_ACLS_DENY)
		deploy_set_tokens(&year->deploy, false);
	year_settle(year);
}

static void start_over(struct year *year)
{
	year_lose_data(year);
	if (year_chance(year, 500))
		year_health(year);
	if (year_chance(year, 500))
		year_restore_once(year);
}

void year_lose_all(struct year *year)
{
	const struct model *model = year->model;
	const struct sim_entry *entry = &year->journal.entry;
	const int next = model->set.replicas;
	/* Unless the journal shows that this server was removed, it looks like the survivor of a recovery. */
	const bool is_recorded = entry->exists && entry->at > model->servers[next].claim.used_at;

	if (!year_is_settled(year) || model->set.replicas < model->set.expect)
		return;
	start_over(year);
	if (is_recorded && is_foreign(model, next) && tolerates_a_loss(year) && year_chance(year, 300))
		add_foreign_server(year);
}

void year_lose_majority(struct year *year)
{
	struct model *model = year->model;
	const int replicas = model->set.replicas, first = year_int(year, 0, replicas - 1);

	if (!tolerates_a_loss(year))
		return;
	for (int i = 0; i <= replicas / 2; i++)
		year_lose_volume(model, (first + i) % replicas);
	model_advance(model, SECONDS(year_int(year, 20, 120)));
	year_recover(year);
	if (raft_leader(model) >= 0)
		return;
	year->story->totals->lost++;
	start_over(year);
}
