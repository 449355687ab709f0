/* Implements `kubectl consul snapshot list`, which lists the snapshots in the PVC and the remote of a schedule. */
#include <inttypes.h>

#include "tasks/backup/storage/choice.h"
#include "tasks/backup/snapshot/key_lookup.h"
#include "list_key.h"
#include "listing.h"
#include "cmd/common/live_progress.h"
#include "tasks/backup/schedule/status.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/table.h"

/* The list does not need the servers, so they get only this long to respond. */
#define LOSS_MS ((int64_t)5000)

enum list_output { LIST_TABLE, LIST_WIDE, LIST_JSON };

struct list_options {
	struct snapshot_remote from;
	const char *key;
	enum list_output output;
};

static const char *const output_choices[] = { "", "wide", "json", NULL };

static const struct option list_option_table[] = {
	OPTION(struct list_options, key, OPTION_STRING, "key", .value_name = "KEY",
	       .help = "Read each snapshot, and show whether this KV key changed in it. Values are not printed."),
	LISTING_OPTIONS(struct list_options),
	OPTION(struct list_options, output, OPTION_CHOICE, "output", .letter = 'o', .choices = output_choices,
	       .default_text = "", .value_name = "wide|json", .wrong_choice = CMD_WRONG_OUTPUT("json,wide"),
	       .help = "Output format. One of: (wide, json). wide shows all columns, including the file names."),
	{ 0 },
};

static cJSON *number_json(const struct stored_snapshot *item, enum stored_number which)
{
	return item->numbers[which] < 0 ? NULL : json_int(item->numbers[which]);
}

static cJSON *items_json(const struct stored_snapshot *items, size_t count, const struct key_history *history)
{
	cJSON *list = cJSON_CreateArray();

	ARRAY_FOR_EACH (item, items, count) {
		_cleanup_free_ char *time = clock_format_rfc3339(item->saved_at);
		const struct key_version *version = key_history_find(history, item);

		/* clang-format off */
		cJSON_AddItemToArray(list, json_object("name", json_string(item->name),
						       "cluster", json_string(item->cluster),
						       "series", *item->series ? json_string(item->series) : NULL,
						       "savedAt", json_string(time),
						       "bytes", json_int((int64_t)item->bytes),
						       "place", json_string(listing_place(item, false)),
						       "verified", json_bool(item->is_verified),
						       "keys", number_json(item, STORED_KEYS),
						       "services", number_json(item, STORED_SERVICES),
						       "aclTokens", number_json(item, STORED_TOKENS),
						       "index", number_json(item, STORED_INDEX),
						       "clusterId", json_string(item->cluster_id),
						       "held", json_bool(item->held_because),
						       "heldBecause", json_string(item->held_because),
						       "keyChange", version ? json_string(key_change_name(version->change)) : NULL,
						       "keyError", version ? json_string(version->error) : NULL,
						       NULL));
		/* clang-format on */
	}
	return list;
}

static bool is_complete(const struct places *places, const struct key_history *history)
{
	return !places->is_partial && key_history_count_unread(history) == 0;
}

/* Without --key, the history is empty. */
static cJSON *places_json(const struct places *places, const struct key_history *history)
{
	const struct stored_list *list = &places->list;

	/* clang-format off */
	return json_object("apiVersion", json_string("kubectl-consul/v1"),
			   "kind", json_string("SnapshotList"),
			   "key", json_string(history->key),
			   "complete", json_bool(is_complete(places, history)),
			   "items", items_json(list->items, list->count, history),
			   "undoCopies", items_json(list->copies, list->copy_count, history),
			   NULL);
	/* clang-format on */
}

static void add_row(struct table *table, const struct stored_snapshot *item, bool in_both)
{
	_cleanup_free_ char *time = clock_format_rfc3339(item->saved_at), *size = size_text(item->bytes);
	_cleanup_free_ char *age = clock_format_age(clock_wall_s() - item->saved_at);
	const char *cells[] = { time,
		                age,
		                size,
		                listing_place(item, in_both),
		                item->is_verified ? "yes" : "no",
		                item->cluster,
		                item->series,
		                item->cluster_id ? item->cluster_id : "?" };

	for (size_t cell = 0; cell < ARRAY_SIZE(cells); cell++)
		table_add(table, cells[cell]);
	for (enum stored_number which = 0; which < STORED_NUMBERS; which++) {
		if (item->numbers[which] < 0)
			table_add(table, "?");
		else
			table_addf(table, "%" PRId64, item->numbers[which]);
	}
	table_add(table, item->held_because || (in_both && item[1].held_because) ? "yes" : "no");
	table_add(table, item->name);
}

/*
 * A snapshot that is in both the PVC and the remote gets a single row. On a narrow terminal, some columns are omitted,
 * but not the columns that are needed to tell the rows apart.
 */
void listing_print(const struct cmd_context *context, const struct stored_list *list, bool is_wide)
{
	enum { CLUSTER = 5, SERIES };
	struct table_column columns[] = {
		{ .title = "SAVED" },
		{ .title = "AGE", .priority = 6 },
		{ .title = "SIZE", .priority = 4 },
		{ .title = "PLACE", .priority = 3 },
		{ .title = "VERIFIED", .priority = 1 },
		[CLUSTER] = { .title = "CLUSTER", .priority = 7 },
		[SERIES] = { .title = "SERIES", .priority = 7 },
		{ .title = "ID" },
		{ .title = "KEYS" },
		{ .title = "SERVICES", .priority = 2 },
		{ .title = "TOKENS", .priority = 2 },
		{ .title = "INDEX", .priority = 5 },
		{ .title = "HELD" },
		{ .title = "NAME", .wide_only = true },
	};
	_cleanup_table_ struct table *table = NULL;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	ARRAY_FOR_EACH (item, list->items, list->count) {
		if (!str_equal(item->cluster, list->items[0].cluster))
			columns[CLUSTER].priority = 0;
		if (!str_equal(item->series, list->items[0].series))
			columns[SERIES].priority = 0;
	}
	table = table_new(columns, ARRAY_SIZE(columns));
	table_set_wide(table, is_wide);
	for (size_t i = 0; i < list->count; i++) {
		const struct stored_snapshot *item = &list->items[i];
		bool in_both = i + 1 < list->count && stored_is_same_file(item, item + 1);

		add_row(table, item, in_both);
		i += in_both;
	}
	table_render(table, &context->output_term, true, &out);
	fputs(buf_text(&out), context->output);
}

/* The copies are not rows of the table, because scripts take its last row for the newest backup. */
static void notify_copies(const struct cmd_context *context, const struct places *places)
{
	fflush(context->output);
	ARRAY_FOR_EACH (copy, places->list.copies, places->list.copy_count) {
		_cleanup_free_ char *label = choice_label(places, copy), *contents = stored_describe(copy);

		if (places_is_own(places, copy))
			cmd_notify(context, "Undo copy %s: %s.", label, contents);
	}
}

static void notify_release(const struct cmd_context *context, const struct consul_cluster *cluster)
{
	_cleanup_free_ char *command = printed_command(cluster_target(cluster), "snapshot schedule --release");

	cmd_notify(context, "After you have restored the data, or if the change was intended, release them:");
	cmd_notify(context, "  %s", command);
}

static void notify_held(const struct cmd_context *context, const struct places *places)
{
	const struct list_options *options = context->options;
	_cleanup_strv_ struct strv reasons = STRV_INIT, unheld = STRV_INIT;

	fflush(context->output);
	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		if (item->held_because)
			strv_add_once(&reasons, item->held_because);
		if (item->unheld_loss)
			strv_add_once(&unheld, item->unheld_loss);
	}
	for (size_t i = 0; i < reasons.count; i++)
		cmd_notify(context, "Snapshots are held because %s.", reasons.items[i]);
	if (reasons.count > 0 && places->has_cron_job && !options->from.path)
		notify_release(context, places->cluster);
	for (size_t i = 0; i < unheld.count; i++)
		cmd_notify(context,
		           "Warning: the snapshots from before a data loss are not protected from deletion, because "
		           "the limit --max-holds %" PRId64 " has been reached. The data loss was detected because %s.",
		           places->settings.max_holds, unheld.items[i]);
	if (places->settings.max_holds == 0)
		cmd_notify(
		    context,
		    "This schedule does not protect older snapshots from deletion after a data loss (--max-holds 0).");
}

/* After a loss of data, prints how to restore it, because the newest snapshot may be of the empty cluster. */
static void notify_loss(const struct cmd_context *context, const struct places *places)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_free_ char *text = NULL, *restore = NULL;
	const struct data_loss *loss = &state.lineage.loss;
	struct choice choice;

	if (cluster_observe(places->cluster, OBSERVE_FOR_LOSS, LOSS_MS, &state, &unread) < 0 || !loss->evidence)
		return;
	text = data_loss_describe(loss);
	cmd_notify(context, "Warning: %s.", text);
	choice = choice_latest(places, &state.lineage, &state.runs);
	if (!choice.item || (choice.doubt && !choice.earlier && !choice.larger))
		return;
	restore = printed_text(cluster_target(places->cluster), "kubectl consul snapshot restore latest {set}");
	cmd_notify(context, "To restore the newest snapshot from before the loss:");
	cmd_notify(context, "  %s", restore);
}

static void notify_none(const struct cmd_context *context, const struct places *places)
{
	cmd_notify(context, "No snapshots found%s.",
	           places->is_partial ? " in the readable location; the other location could not be read" : "");
}

static void notify_reading(const struct cmd_context *context, const struct key_history *history)
{
	_cleanup_free_ char *size = NULL;
	uint64_t bytes = 0;

	ARRAY_FOR_EACH (version, history->versions, history->count)
		bytes += version->item->bytes;
	size = size_text(bytes);
	if (history->count > 0)
		cmd_notify(context, "Reading %zu snapshot%s (%s).", history->count, PLURAL(history->count), size);
}

static void print_history(const struct cmd_context *context, const struct places *places,
                          const struct key_history *history)
{
	const struct list_options *options = context->options;

	if (options->output == LIST_JSON)
		cmd_print_json(context, places_json(places, history));
	else if (history->count > 0)
		list_key_print(context, history, options->output == LIST_WIDE);
	else
		notify_none(context, places);
	list_key_notify_unread(context, places, history);
}

/* After Ctrl-C or a timeout, the snapshots that were read until then are still shown. */
static int list_key(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct list_options *options = context->options;
	_cleanup_(places_release) struct places places = { .shares_pod = true };
	_cleanup_(key_history_release) struct key_history history = { 0 };
	int status;

	if (key_name_check(options->key, "--key", err) < 0)
		return -1;
	if (listing_read(context, &options->from, &places, err) < 0)
		return -1;
	key_history_init(&history, &places, key_name_of(options->key));
	notify_reading(context, &history);
	status = key_history_read(&history, &places, err);
	if (status < 0)
		cmd_end_line(context, err);
	key_history_compare(&history, &places);
	print_history(context, &places, &history);
	if (status < 0)
		return -1;
	if (options->output != LIST_JSON && !options->from.path)
		list_key_notify_restore(context, &places, &history);
	*ret_exit_code = !is_complete(&places, &history);
	return 0;
}

static int run_list(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct list_options *options = context->options;
	_cleanup_(places_release) struct places places = { 0 };

	if (options->key)
		return list_key(context, ret_exit_code, err);
	if (listing_read(context, &options->from, &places, err) < 0)
		return -1;
	if (options->output == LIST_JSON)
		cmd_print_json(context, places_json(&places, &(struct key_history){ 0 }));
	else if (places.list.count > 0)
		listing_print(context, &places.list, options->output == LIST_WIDE);
	else
		notify_none(context, &places);
	if (options->output != LIST_JSON) {
		notify_copies(context, &places);
		notify_held(context, &places);
	}
	if (options->output != LIST_JSON && !options->from.path) {
		const struct progress progress = plain_progress(context, places.cluster);

		schedule_warn_if_off(places.cluster, &progress);
		notify_loss(context, &places);
	}
	*ret_exit_code = places.is_partial;
	return 0;
}

const struct command cmd_snapshot_list = {
	.name = "snapshot list",
	.summary = "List the scheduled snapshots in the PVC and in remote storage",
	.options = list_option_table,
	.options_size = sizeof(struct list_options),
	.run = run_list,
};
