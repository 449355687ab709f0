#include "list_key.h"

#include "tasks/backup/storage/choice.h"
#include "listing.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/table.h"

static void add_row(struct table *table, const struct key_version *version)
{
	const struct stored_snapshot *item = version->item;
	_cleanup_free_ char *time = clock_format_rfc3339(item->saved_at);
	_cleanup_free_ char *age = clock_format_age(clock_wall_s() - item->saved_at);

	table_add(table, time);
	table_add(table, age);
	table_add(table, item->is_copy ? "undo" : "backup");
	table_add(table, listing_place(item, version->second));
	table_add(table, item->cluster);
	table_add(table, item->series);
	table_add(table, item->cluster_id ? item->cluster_id : "?");
	table_add(table, key_change_name(version->change));
	table_add(table, item->name);
}

void list_key_print(const struct cmd_context *context, const struct key_history *history, bool is_wide)
{
	enum { CLUSTER = 4, SERIES };
	struct table_column columns[] = {
		{ .title = "SAVED" },
		{ .title = "AGE", .priority = 3 },
		{ .title = "TYPE", .priority = 1 },
		{ .title = "PLACE", .priority = 4 },
		[CLUSTER] = { .title = "CLUSTER", .wide_only = true },
		[SERIES] = { .title = "SERIES", .wide_only = true },
		{ .title = "ID", .priority = 2 },
		{ .title = "KEY" },
		{ .title = "NAME", .wide_only = true },
	};
	_cleanup_table_ struct table *table = NULL;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	ARRAY_FOR_EACH (version, history->versions, history->count) {
		if (!str_equal(version->item->cluster, history->versions[0].item->cluster))
			columns[CLUSTER].wide_only = false;
		if (!str_equal(version->item->series, history->versions[0].item->series))
			columns[SERIES].wide_only = false;
	}
	table = table_new(columns, ARRAY_SIZE(columns));
	table_set_wide(table, is_wide);
	ARRAY_FOR_EACH (version, history->versions, history->count)
		add_row(table, version);
	table_render(table, &context->output_term, true, &out);
	fputs(buf_text(&out), context->output);
	fflush(context->output);
}

void list_key_notify_unread(const struct cmd_context *context, const struct places *places,
                            const struct key_history *history)
{
	size_t others = 0;

	ARRAY_FOR_EACH (version, history->versions, history->count)
		if (version->error)
			cmd_notify(context, "Warning: %s", version->error);
	ARRAY_FOR_EACH (item, places->list.items, places->list.count)
		others += !key_history_find(history, item);
	if (others > 0)
		cmd_notify(context, "Skipped %zu snapshot%s of other schedules. To read the whole remote, use --from.",
		           others, PLURAL(others));
}

static void notify_command(const struct cmd_context *context, const struct places *places, const char *key,
                           const struct key_version *version)
{
	_cleanup_free_ char *label = choice_label(places, version->item);
	/* A name that starts with a slash needs the additional slash that the option ignores. */
	_cleanup_free_ char *argument = xasprintf("%s%s", *key == '/' ? "/" : "", key), *quoted = shell_quote(argument);
	_cleanup_free_ char *command = printed_text(cluster_target(places->cluster),
	                                            "kubectl consul snapshot restore %s --key %s {set}", label, quoted);

	cmd_notify(context, "  %s", command);
}

/* The cluster's current value is not read, so the user must decide whether the newest snapshot has the right value. */
void list_key_notify_restore(const struct cmd_context *context, const struct places *places,
                             const struct key_history *history)
{
	const struct key_version *newest = key_history_newest(history), *change = key_history_last_change(history);

	if (!newest)
		return;
	if (newest->has_key) {
		cmd_notify(context, "To undo a change that is newer than these snapshots:");
		notify_command(context, places, history->key, newest);
	}
	if (change) {
		cmd_notify(context,
		           "To restore the value from before the key was last %s:", key_change_name(change->change));
		notify_command(context, places, history->key, change->previous);
	}
	if (!newest->has_key && !change)
		cmd_notify(context, "The key is in none of the snapshots that were read. Check its full name.");
}
