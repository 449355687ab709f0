/* Implements `kubectl consul client list`, which shows the clients that the plugin has set up. */
#include "tasks/clients/list_json.h"
#include "run.h"
#include "util/clock.h"
#include "util/format.h"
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

enum { PERMISSIONS_WIDTH_MIN = 16, ONE_LINE_MAX = 400, SERVICES_SHOWN_MAX = 5 };

/* Adds the cells before the permissions. Only the row for requests without a token has no kind. */
static void add_leading_cells(struct table *table, const cJSON *item, int64_t now_s)
{
	const int64_t created_at = json_time_at(item, "created"), expires_at = json_time_at(item, "expires");
	_cleanup_free_ char *age = clock_format_age(now_s - created_at), *left = clock_format_age(expires_at - now_s);
	_cleanup_strv_ struct strv accessors = STRV_INIT;
	_cleanup_free_ char *ids = NULL;

	JSON_FOR_EACH (accessor, json_get(item, "accessors"))
		strv_add(&accessors, accessor->valuestring);
	ids = strv_join(&accessors, ",", ",");
	table_add(table, json_string_or(item, "kind", "anonymous"));
	table_add(table, json_string_at(item, "name"));
	table_add(table, json_string_at(item, "namespace"));
	table_add(table, created_at ? age : "-");
	if (str_equal(json_string_at(item, "status"), "expired"))
		table_add(table, "expired");
	else if (expires_at)
		table_add(table, left);
	else
		table_add(table, json_get(item, "permissions") ? "never" : "-");
	table_add(table, json_string_at(item, "secretName"));
	table_add(table, ids);
}

/* Returns the status and the permissions as a new string, separated by "; ". */
static char *permissions_text(const cJSON *item)
{
	const char *status = json_string_at(item, "status"), *permissions = json_string_at(item, "permissions");
	const int token_count = cJSON_GetArraySize(json_get(item, "accessors"));
	_cleanup_strv_ struct strv phrases = STRV_INIT;

	if (!str_equal(status, "ok"))
		strv_addf(&phrases, "(%s)", status);
	if (token_count > 1)
		strv_addf(&phrases, "(%d tokens)", token_count);
	if (permissions)
		strv_add(&phrases, permissions);
	return strv_join(&phrases, "; ", "; ");
}

/* Unless width is 0, each permission starts a row and is wrapped, because truncation would hide access. */
static void add_client(struct table *table, const cJSON *item, int64_t now_s, size_t width)
{
	_cleanup_free_ char *text = permissions_text(item);
	_cleanup_buf_ struct buf lines = BUF_TEXT;
	const char *rest, *end;

	/* The table truncates a cell that is much longer. */
	if (width == 0 && strlen(text) > ONE_LINE_MAX)
		width = ONE_LINE_MAX;
	add_leading_cells(table, item, now_s);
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

/* The table is never cut. If the names leave too little room, the terminal wraps the rows. */
static void render_clients(const struct client_run *run, const cJSON *json, size_t width, struct buf *out)
{
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));
	struct term endless = run->context->output_term;

	endless.width = 0;
	table_set_wide(table, run->options->detail == CMD_WIDE);
	JSON_FOR_EACH (item, json_get(json, "items"))
		add_client(table, item, run->session.state.taken_at, width);
	add_client(table, json_get(json, "anonymous"), run->session.state.taken_at, width);
	table_render(table, &endless, true, out);
}

static void print_clients(const struct client_run *run, const cJSON *json)
{
	const size_t screen = run->options->detail == CMD_WIDE ? 0 : run->context->output_term.width;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	render_clients(run, json, 0, &out);
	if (screen > 0) {
		/* The header line shows how much room the other columns need. */
		const size_t used = strcspn(buf_text(&out), "\n") - strlen(columns[ARRAY_SIZE(columns) - 1].title);
		const size_t left = screen > used + PERMISSIONS_WIDTH_MIN ? screen - used : PERMISSIONS_WIDTH_MIN;

		buf_clear(&out);
		render_clients(run, json, left < ONE_LINE_MAX ? left : ONE_LINE_MAX, &out);
	}
	fputs(buf_text(&out), run->context->output);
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
		_cleanup_free_ char *age = clock_format_age(run->session.state.taken_at - created_at);
		_cleanup_free_ char *left = clock_format_age(expires_at - run->session.state.taken_at);

		table_add(table, json_string_at(token, "accessor"));
		table_add(table, created_at ? age : "-");
		table_add(table, expires_at ? left : "never");
		table_add(table, json_string_at(token, "permissions"));
		table_add(table, json_string_at(token, "description"));
	}
	table_render(table, &run->context->output_term, true, &out);
	fputs(buf_text(&out), run->context->output);
}

static void add_services(struct table *table, const cJSON *names)
{
	_cleanup_strv_ struct strv list = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	JSON_FOR_EACH (name, names)
		strv_add(&list, name->valuestring);
	text = list_first(&list, SERVICES_SHOWN_MAX, ",", ",");
	table_add(table, names ? text : "<unknown>");
}

static void print_peers(const struct client_run *run, const cJSON *peers)
{
	static const struct table_column peer_columns[] = {
		{ .title = "PEER" },     { .title = "DATACENTER" }, { .title = "STATE" },
		{ .title = "IMPORTED" }, { .title = "EXPORTED" },   { .title = "ADDRESS", .wide_only = true },
	};
	_cleanup_table_ struct table *table = table_new(peer_columns, ARRAY_SIZE(peer_columns));
	_cleanup_buf_ struct buf out = BUF_TEXT;

	table_set_wide(table, run->options->detail == CMD_WIDE);
	JSON_FOR_EACH (peer, peers) {
		const char *state = json_string_at(peer, "state");

		table_add(table, json_string_at(peer, "name"));
		table_add(table, json_string_at(peer, "datacenter"));
		table_add(table,
		          json_get(peer, "imported") && !json_bool_at(peer, "connected", false) ? "silent" : state);
		add_services(table, json_get(peer, "imported"));
		add_services(table, json_get(peer, "exported"));
		table_add(table, json_string_at(peer, "address"));
	}
	table_render(table, &run->context->output_term, true, &out);
	fprintf(run->context->output, "\n%s", buf_text(&out));
}

static void print_table(const struct client_run *run, const struct client_list *list, const cJSON *json)
{
	const struct cmd_context *context = run->context;
	const bool is_wide = run->options->detail == CMD_WIDE;

	print_clients(run, json);
	if (list->count == 0 && !json_get(json, "peers"))
		cmd_print(context, "Found no client that the plugin has set up.");
	if (run->session.secret.has_token)
		cmd_print(context, "Tokens that others created: %d (%zu from logins)",
		          (int)json_int_at(json, "otherTokens", 0), list->login_tokens);
	if (is_wide && json_first(json_get(json, "others")))
		print_others(run, json_get(json, "others"));
	if (json_get(json, "peers"))
		print_peers(run, json_get(json, "peers"));
	fflush(context->output);
	if (run->session.self && (!run->session.self->acls_enabled || run->session.self->acls_allow == 1))
		client_tell_rights(&run->session, "Each client has only the listed permissions.");
	ARRAY_FOR_EACH (note, list->notes.items, list->notes.count)
		cmd_notify(context, "Not checked: %s", *note);
}

static int run_list(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	_cleanup_(client_release) struct client_run run = { .context = context, .session.may_lack_servers = true };
	_cleanup_(client_list_release) struct client_list list = { .client = &run.session.secret };
	_cleanup_json_ cJSON *json = NULL;

	(void)ret_exit_code;
	if (client_open(&run, err) < 0 || client_list_read(&list, true, err) < 0 ||
	    client_list_describe(&list, &json, err) < 0)
		return -1;
	if (list.count == 0 && err_move(err, &run.session.no_servers) < 0)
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
