/* `kubectl consul snapshot list`: the snapshots in the claim and the remote of a schedule. */
#include "places.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/table.h"

enum list_output { LIST_TABLE, LIST_WIDE, LIST_JSON };

struct list_options {
	struct snapshot_remote from;
	enum list_output output;
};

static const char *const output_choices[] = { "", "wide", "json", NULL };

static const struct option list_option_table[] = {
	PLACES_OPTIONS(struct list_options),
	OPTION(struct list_options, output, OPTION_CHOICE, "output", .letter = 'o', .choices = output_choices,
	       .default_text = "", .value_name = "wide|json", .wrong_choice = CMD_WRONG_OUTPUT("json,wide"),
	       .help = "Output format. One of: (wide, json). wide also shows the names of the files."),
	{ 0 },
};

static void print_json(const struct cmd_context *context, const struct places *places)
{
	cJSON *items = cJSON_CreateArray();
	_cleanup_json_ cJSON *json =
	    json_object("apiVersion", json_string("kubectl-consul/v1"), "kind", json_string("SnapshotList"), "complete",
	                json_bool(!places->is_partial), "items", items, NULL);
	_cleanup_free_ char *text = NULL;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		_cleanup_free_ char *time = clock_format_rfc3339(item->saved_at);

		/* clang-format off */
		cJSON_AddItemToArray(items, json_object("name", json_string(item->name),
							"cluster", json_string(item->cluster),
							"series", *item->series ? json_string(item->series) : NULL,
							"savedAt", json_string(time),
							"bytes", json_int((int64_t)item->bytes),
							"place", json_string(item->is_remote ? "remote" : "claim"),
							"verified", json_bool(item->is_verified),
							NULL));
		/* clang-format on */
	}
	text = json_text_pretty(json);
	fputs(text, context->output);
}

/* A snapshot that is in both places has one row. */
static void print_table(const struct cmd_context *context, const struct stored_list *list, bool is_wide)
{
	static const struct table_column columns[] = {
		{ .title = "SAVED" },    { .title = "AGE", .priority = 1 },
		{ .title = "SIZE" },     { .title = "PLACE" },
		{ .title = "VERIFIED" }, { .title = "CLUSTER", .priority = 2 },
		{ .title = "SERIES" },   { .title = "NAME", .wide_only = true },
	};
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));
	_cleanup_buf_ struct buf out = BUF_TEXT;

	table_set_wide(table, is_wide);
	for (size_t i = 0; i < list->count; i++) {
		const struct stored_snapshot *item = &list->items[i];
		bool in_both =
		    i + 1 < list->count && str_equal(item[1].name, item->name) && item[1].bytes == item->bytes;
		_cleanup_free_ char *time = clock_format_rfc3339(item->saved_at), *size = size_text(item->bytes);
		_cleanup_free_ char *age = clock_format_age(clock_wall_s() - item->saved_at);
		const char *place = in_both ? "both" : item->is_remote ? "remote" : "claim";
		const char *cells[] = { time,          age,          size,      place, item->is_verified ? "yes" : "no",
			                item->cluster, item->series, item->name };

		for (size_t cell = 0; cell < ARRAY_SIZE(cells); cell++)
			table_add(table, cells[cell]);
		i += in_both;
	}
	table_render(table, &context->output_term, true, &out);
	fputs(buf_text(&out), context->output);
}

static int run_list(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct list_options *options = context->options;
	_cleanup_(places_release) struct places places = { 0 };

	if (places_read(context, &options->from, &places, err) < 0)
		return -1;
	if (options->output == LIST_JSON)
		print_json(context, &places);
	else if (places.list.count > 0)
		print_table(context, &places.list, options->output == LIST_WIDE);
	else
		cmd_notify(context, "No snapshots found%s.", places.is_partial ? " in the other place" : "");
	*ret_exit_code = places.is_partial;
	return 0;
}

const struct command cmd_snapshot_list = {
	.name = "snapshot list",
	.summary = "List the scheduled snapshots, in the claim and the remote",
	.options = list_option_table,
	.options_size = sizeof(struct list_options),
	.run = run_list,
};
