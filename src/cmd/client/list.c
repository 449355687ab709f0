/* Implements `kubectl consul client list`, which shows the clients that the plugin has set up. */
#include "run.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/table.h"

static const struct option list_option_table[] = {
	CMD_OPTION_WIDE_OR_JSON(
	    struct client_options, detail,
	    "Output format. One of: (json, wide). Both add the Secret's name, the accessor IDs, and "
	    "the tokens that others created."),
	{ 0 },
};

static const struct table_column columns[] = {
	{ .title = "KIND" },
	{ .title = "NAME" },
	{ .title = "NAMESPACE" },
	{ .title = "AGE" },
	{ .title = "EXPIRES" },
	{ .title = "SECRET", .wide_only = true },
	{ .title = "ACCESSOR", .wide_only = true },
	{ .title = "PERMISSIONS" },
};

/* Unless width is 0, each permission starts a row and is wrapped, because truncation would hide access. */
static void add_client(struct table *table, const cJSON *item, int64_t now_s, size_t width)
{
	const int64_t created_at = json_time_at(item, "created"), expires_at = json_time_at(item, "expires");
	const char *status = json_string_at(item, "status"), *permissions = json_string_at(item, "permissions");
	_cleanup_free_ char *age = clock_format_age(now_s - created_at), *left = clock_format_age(expires_at - now_s);
	_cleanup_strv_ struct strv accessors = STRV_INIT, phrases = STRV_INIT;
	_cleanup_free_ char *ids = NULL, *text = NULL;
	_cleanup_buf_ struct buf lines = BUF_TEXT;
	const char *rest, *end;

	JSON_FOR_EACH (accessor, json_get(item, "accessors"))
		strv_add(&accessors, accessor->valuestring);
	if (!str_equal(status, "ok"))
		strv_addf(&phrases, "(%s)", status);
	if (accessors.count > 1)
		strv_addf(&phrases, "(%zu tokens)", accessors.count);
	if (permissions)
		strv_add(&phrases, permissions);
	ids = strv_join(&accessors, ",", ",");
	text = strv_join(&phrases, "; ", "; ");
	table_add(table, json_string_at(item, "kind"));
	table_add(table, json_string_at(item, "name"));
	table_add(table, json_string_at(item, "namespace"));
	table_add(table, created_at ? age : "-");
	if (str_equal(status, "expired"))
		table_add(table, "expired");
	else
		table_add(table, expires_at ? left : permissions ? "never" : "-");
	table_add(table, json_string_at(item, "secretName"));
	table_add(table, ids);
	for (rest = text; width > 0 && (end = strstr(rest, "; ")); rest = end + strlen("; ")) {
		_cleanup_free_ char *phrase = xstrndup(rest, (size_t)(end - rest));

		term_add_filled(&lines, phrase, width, "  ");
		buf_adds(&lines, "\n");
	}
	term_add_filled(&lines, rest, width, "  ");
	for (rest = buf_text(&lines); (end = strchr(rest, '\n')); rest = end + 1) {
		table_addf(table, "%.*s", (int)(end - rest), rest);
		for (size_t i = 1; i < ARRAY_SIZE(columns); i++)
			table_add(table, " ");
	}
	table_add(table, *rest ? rest : "-");
}

static void print_others(const struct client_run *run, const cJSON *others)
{
	static const struct table_column other_columns[] = {
		{ .title = "ACCESSOR" },    { .title = "AGE" },         { .title = "EXPIRES" },
		{ .title = "PERMISSIONS" }, { .title = "DESCRIPTION" },
	};
	_cleanup_table_ struct table *table = table_new(other_columns, ARRAY_SIZE(other_columns));
	_cleanup_buf_ struct buf out = BUF_TEXT;

	table_set_wide(table, true);
	JSON_FOR_EACH (token, others) {
		const int64_t created_at = json_time_at(token, "created"), expires_at = json_time_at(token, "expires");
		_cleanup_free_ char *age = clock_format_age(run->state.taken_at - created_at);
		_cleanup_free_ char *left = clock_format_age(expires_at - run->state.taken_at);

		table_add(table, json_string_at(token, "accessor"));
		table_add(table, created_at ? age : "-");
		table_add(table, expires_at ? left : "never");
		table_add(table, json_string_at(token, "permissions"));
		table_add(table, json_string_at(token, "description"));
	}
	table_render(table, &run->context->output_term, true, &out);
	fputs(buf_text(&out), run->context->output);
}

static void print_table(const struct client_run *run, const struct client_list *list, const cJSON *json)
{
	const struct cmd_context *context = run->context;
	const bool is_wide = run->options->detail == CMD_WIDE;
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));
	_cleanup_buf_ struct buf out = BUF_TEXT;

	table_set_wide(table, is_wide);
	JSON_FOR_EACH (item, json_get(json, "items"))
		add_client(table, item, run->state.taken_at, is_wide ? 0 : context->output_term.width / 3);
	table_render(table, &context->output_term, true, &out);
	fputs(list->count > 0 ? buf_text(&out) : "Found no client that the plugin has set up.\n", context->output);
	if (run->secret.has_token)
		cmd_print(context, "Tokens that others created: %d (%zu from logins)",
		          (int)json_int_at(json, "otherTokens", 0), list->login_tokens);
	if (is_wide && json_first(json_get(json, "others")))
		print_others(run, json_get(json, "others"));
	fflush(context->output);
	if (run->self && (!run->self->acls_enabled || run->self->acls_allow == 1))
		client_tell_rights(run, "Each client has only the listed permissions.");
	ARRAY_FOR_EACH (note, list->notes.items, list->notes.count)
		cmd_notify(context, "Not checked: %s", *note);
}

static int run_list(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	_cleanup_(client_release) struct client_run run = { .context = context, .may_lack_servers = true };
	_cleanup_(client_list_release) struct client_list list = { .client = &run.secret };
	_cleanup_json_ cJSON *json = NULL;

	(void)ret_exit_code;
	if (client_open(&run, err) < 0 || client_list_read(&list, true, err) < 0 ||
	    client_list_describe(&list, &json, err) < 0)
		return -1;
	if (list.count == 0 && err_move(err, &run.no_servers) < 0)
		return -1;
	if (run.options->detail == CMD_JSON)
		cmd_print_json(context, TAKE(json));
	else
		print_table(&run, &list, json);
	return 0;
}

const struct command cmd_client_list = {
	.name = "client list",
	.summary = "List the clients and their permissions",
	.also = "acl acls tokens",
	.options = list_option_table,
	.options_size = sizeof(struct client_options),
	.run = run_list,
};
