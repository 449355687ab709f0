/* This file decodes the CLI output that exec returns: tables and `consul info`. */
#include "decode.h"

#include <string.h>

#include "consul/model/parse.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* ------------------------------------------------------------------------------------- tables
 * Consul prints them with ryanuber/columnize: two or more spaces between columns, single spaces within cells. The
 * columns depend on the version, so cells are found by the name of their header. Text before the header is skipped
 * (warnings of the image's entrypoint), and so are empty lines; lines end with "\n" or "\r\n".
 */
#define COLUMNS_MAX ((size_t)32)
#define SHOWN_BYTES 60 /* The maximum length of a line quoted in an error. */

struct columns {
	const char *rest; /* The unread text (borrowed). */
	size_t length;
	struct strv headers;
	size_t starts[COLUMNS_MAX]; /* The byte offset of each header in the header line. */
	struct strv cells;          /* The cells of the current row, one for each header. */
};

/*
 * Returns a copy of the next line, without its line ending and with tabs replaced by spaces. Returns NULL at the end of
 * the text.
 */
static char *take_line(struct columns *columns)
{
	const char *end;
	size_t length;
	char *line;

	if (columns->length == 0)
		return NULL;
	end = memchr(columns->rest, '\n', columns->length);
	length = end ? (size_t)(end - columns->rest) : columns->length;
	line = xmalloc(length + 1);
	for (size_t i = 0; i < length; i++)
		line[i] = columns->rest[i] == '\t' || columns->rest[i] == '\0' ? ' ' : columns->rest[i];
	line[length] = '\0';
	columns->rest += length + (end ? 1 : 0);
	columns->length -= length + (end ? 1 : 0);
	while (length > 0 && (line[length - 1] == '\r' || line[length - 1] == ' '))
		line[--length] = '\0';
	return line;
}

/*
 * Splits line into cells at every run of two or more spaces. If starts is not NULL, it receives the offsets of the
 * first COLUMNS_MAX cells.
 */
static void split_cells(const char *line, struct strv *cells, size_t *starts)
{
	const char *at = line + strspn(line, " ");

	while (*at) {
		const char *end = strstr(at, "  ");
		size_t length = end ? (size_t)(end - at) : strlen(at);

		if (starts && cells->count < COLUMNS_MAX)
			starts[cells->count] = (size_t)(at - line);
		strv_take(cells, xstrndup(at, length));
		at += length;
		at += strspn(at, " ");
	}
}

static bool has_all(const struct strv *cells, const char *const *names)
{
	for (; *names; names++)
		if (!strv_contains(cells, *names))
			return false;
	return true;
}

/*
 * Finds the header, which is the first line that contains all names as cells. `what` is the table's name in error
 * messages ("members").
 */
static int columns_begin(struct columns *columns, const char *text, size_t length, const char *const *names,
                         const char *what, struct err *err)
{
	_cleanup_free_ char *shown = NULL;
	char *line;

	columns->rest = text;
	columns->length = length;
	while ((line = take_line(columns))) {
		split_cells(line, &columns->headers, columns->starts);
		if (!shown && *line)
			shown = str_visible(line, SHOWN_BYTES);
		free(line);
		if (columns->headers.count <= COLUMNS_MAX && has_all(&columns->headers, names))
			return 0;
		strv_release(&columns->headers);
	}
	if (!shown)
		return err_set(err, ERR_INVALID, "expected a table of %s, but the output is empty", what);
	return err_set(err, ERR_INVALID, "no table of %s in the output, which begins with \"%s\"", what, shown);
}

/*
 * Splits line at the column offsets of the header, which is needed for rows with empty cells. Returns false if a cell's
 * text crosses a column boundary.
 */
static bool cut_cells(struct columns *columns, const char *line)
{
	size_t length = strlen(line), count = columns->headers.count;

	for (size_t i = 0; i < count; i++) {
		size_t start = columns->starts[i];

		if (start > 0 && start < length && line[start - 1] != ' ')
			return false;
		if (start < length)
			strv_take(&columns->cells,
			          str_trim(line + start, (i + 1 < count ? columns->starts[i + 1] : length) - start));
		else
			strv_add(&columns->cells, "");
	}
	return true;
}

/* Reads the next row. Returns 1 if there was a row, or 0 at the end of the table. */
static int columns_next(struct columns *columns, struct err *err)
{
	char *line;

	strv_release(&columns->cells);
	while ((line = take_line(columns))) {
		_cleanup_free_ char *row = line;

		if (!*row)
			continue;
		split_cells(row, &columns->cells, NULL);
		if (columns->cells.count == columns->headers.count)
			return 1;
		strv_release(&columns->cells);
		if (!cut_cells(columns, row)) {
			strv_release(&columns->cells);
			return err_set(err, ERR_INVALID, "cannot parse a row of the table: \"%s\"", row);
		}
		return 1;
	}
	return 0;
}

/* Returns the current row's cell in the column with this header, or NULL if there is no such column. */
static const char *columns_cell(const struct columns *columns, const char *header)
{
	for (size_t i = 0; i < columns->cells.count && i < columns->headers.count; i++)
		if (str_equal(columns->headers.items[i], header))
			return columns->cells.items[i];
	return NULL;
}

static void columns_release(struct columns *columns)
{
	strv_release(&columns->headers);
	strv_release(&columns->cells);
}

/* ------------------------------------------------------------------------------------ members */

static bool is_blank(const char *text, size_t length)
{
	while (length > 0 && text[length - 1] && strchr(" \t\r\n", text[length - 1]))
		length--;
	return length == 0;
}

/* Applies one "key=value" tag from the output of `consul members -detailed`. */
static void apply_tag(struct member *member, const char *tag)
{
	const char *equals = strchr(tag, '=');
	_cleanup_free_ char *key = NULL;

	if (!equals)
		return;
	key = xstrndup(tag, (size_t)(equals - tag));
	if (str_equal(key, "role"))
		member->is_server = str_equal(equals + 1, "consul");
	else if (str_equal(key, "id"))
		replace_string(&member->id, parse_text_or_null(equals + 1));
	else if (str_equal(key, "build"))
		replace_string(&member->version, parse_version(equals + 1));
	else if (str_equal(key, "dc"))
		replace_string(&member->datacenter, parse_text_or_null(equals + 1));
	else if (str_equal(key, "vsn"))
		member->protocol = decode_number(equals + 1);
	else if (str_equal(key, "expect"))
		member->expect = decode_number(equals + 1);
	else if (str_equal(key, "read_replica") || str_equal(key, "nonvoter"))
		member->read_replica = true;
	else if (str_equal(key, "bootstrap") && str_equal(equals + 1, "1"))
		member->expect = 1; /* A server with bootstrap_expect 1 has the tag `bootstrap` instead of `expect`. */
}

static int read_member(const struct columns *table, struct member *ret, struct err *err)
{
	const char *name = columns_cell(table, "Node"), *address = columns_cell(table, "Address");
	const char *tags = columns_cell(table, "Tags");

	if (str_is_empty(name) || str_is_empty(address))
		return err_set(err, ERR_INVALID, "a member without %s", str_is_empty(name) ? "a name" : "an address");
	ret->name = parse_text(name);
	ret->address = parse_split_address(address, &ret->port);
	ret->status = parse_member_status(columns_cell(table, "Status"));
	ret->is_server = str_equal(columns_cell(table, "Type"), "server");
	ret->version = parse_version(columns_cell(table, "Build"));
	ret->datacenter = parse_text_or_null(columns_cell(table, "DC"));
	ret->protocol = decode_number(columns_cell(table, "Protocol"));
	if (tags) {
		_cleanup_strv_ struct strv list = STRV_INIT;

		strv_split(&list, tags, ',');
		for (size_t i = 0; i < list.count; i++)
			apply_tag(ret, list.items[i]);
	}
	return 0;
}

/* Returns the array with space for one more element. The capacity doubles when the array is full. */
static void *grow(void *array, size_t count, size_t size)
{
	if (count & (count - 1))
		return array; /* The array is full only when count is a power of two. */
	return xreallocarray(array, count ? count * 2 : 1, size);
}

static int read_members(struct columns *table, struct agent_view *view, struct err *err)
{
	int more;

	while ((more = columns_next(table, err)) > 0) {
		struct member member = { 0 };

		if (view->member_count == DECODE_MEMBERS_MAX)
			return err_set(err, ERR_TOO_LARGE, "more than %zu members", DECODE_MEMBERS_MAX);
		if (read_member(table, &member, err) < 0)
			return -1;
		view->members = grow(view->members, view->member_count, sizeof(*view->members));
		view->members[view->member_count++] = member;
	}
	return more;
}

int decode_members_text(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	static const char *const names[] = { "Node", "Address", "Status", NULL };
	_cleanup_(columns_release) struct columns table = { 0 };

	agent_view_clear_members(view);
	if (is_blank(text, length))
		return decode_fail_no_members(err);
	if (columns_begin(&table, text, length, names, "members", err) < 0)
		return -1;
	if (read_members(&table, view, err) < 0) {
		agent_view_clear_members(view);
		return -1;
	}
	if (view->member_count == 0)
		return decode_fail_no_members(err);
	view->members_known = true;
	return 0;
}

/* --------------------------------------------------------------------------------- raft peers */

static int read_peer(const struct columns *table, struct peer *ret, struct err *err)
{
	const char *address = columns_cell(table, "Address"), *voter = columns_cell(table, "Voter");

	if (str_is_empty(address))
		return err_set(err, ERR_INVALID, "a raft peer has no address");
	if (!str_equal(voter, "true") && !str_equal(voter, "false"))
		return err_set(err, ERR_INVALID, "a raft peer has the invalid Voter value \"%s\"", voter);
	ret->name = parse_text_or_null(columns_cell(table, "Node"));
	ret->id = parse_text_or_null(columns_cell(table, "ID"));
	ret->address = parse_text(address);
	ret->leader = str_equal(columns_cell(table, "State"), "leader");
	ret->voter = str_equal(voter, "true");
	ret->protocol = decode_number(columns_cell(table, "RaftProtocol"));
	return 0;
}

static int add_peer(struct agent_view *view, struct peer *peer, struct err *err)
{
	if (view->peer_count == DECODE_PEERS_MAX) {
		peer_release(peer);
		return err_set(err, ERR_TOO_LARGE, "more than %zu raft peers", DECODE_PEERS_MAX);
	}
	view->peers = grow(view->peers, view->peer_count, sizeof(*view->peers));
	view->peers[view->peer_count++] = *peer;
	return 0;
}

static int read_peers(struct columns *table, struct agent_view *view, struct err *err)
{
	int more;

	while ((more = columns_next(table, err)) > 0) {
		struct peer peer = { 0 };

		if (read_peer(table, &peer, err) < 0 || add_peer(view, &peer, err) < 0)
			return -1;
	}
	return more;
}

int decode_raft_text(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	static const char *const names[] = { "Address", "State", "Voter", NULL };
	_cleanup_(columns_release) struct columns table = { 0 };
	_cleanup_(agent_view_release) struct agent_view read = AGENT_VIEW_INIT;

	if (view->peers_source != PEERS_SELF)
		agent_view_clear_peers(view);
	if (columns_begin(&table, text, length, names, "raft peers", err) < 0 || read_peers(&table, &read, err) < 0)
		return -1;
	if (read.peer_count == 0)
		return err_set(err, ERR_INVALID, "the table of raft peers is empty");
	agent_view_move_peers(view, &read, PEERS_RAFT);
	return 0;
}

/* ----------------------------------------------------------------------- latest_configuration */

/*
 * Returns a copy of the text between label and until, and advances *at past until. Returns NULL if *at does not start
 * with label, or if until is missing.
 */
static char *take_between(const char **at, const char *label, const char *until)
{
	const char *start, *end;

	if (!str_starts_with(*at, label))
		return NULL;
	start = *at + strlen(label);
	end = strstr(start, until);
	if (!end)
		return NULL;
	*at = end + strlen(until);
	return xstrndup(start, (size_t)(end - start));
}

/* "{Suffrage:Voter ID:… Address:10.0.0.1:8300}" */
static int read_configured_peer(const char **at, const struct self *self, struct peer *ret)
{
	_cleanup_free_ char *suffrage = take_between(at, "{Suffrage:", " ");
	_cleanup_free_ char *id = suffrage ? take_between(at, "ID:", " ") : NULL;
	_cleanup_free_ char *address = id ? take_between(at, "Address:", "}") : NULL;

	if (str_is_empty(address))
		return -1;
	ret->id = parse_text_or_null(id);
	ret->voter = str_equal(suffrage, "Voter");
	ret->leader = str_equal(address, self->leader_address);
	ret->address = TAKE(address);
	return 0;
}

static int read_configuration(const char *at, struct agent_view *view, struct err *err)
{
	if (*at++ != '[')
		return err_set(err, ERR_INVALID, "latest_configuration does not begin with [");
	while (*at && *at != ']') {
		struct peer peer = { 0 };

		if (read_configured_peer(&at, &view->self, &peer) < 0)
			return err_set(err, ERR_INVALID, "latest_configuration: cannot parse server %zu",
			               view->peer_count + 1);
		if (add_peer(view, &peer, err) < 0)
			return -1;
		at += strspn(at, " ");
	}
	if (*at != ']')
		return err_set(err, ERR_INVALID, "latest_configuration does not end with ]");
	return 0;
}

int decode_latest_configuration(const char *text, struct agent_view *view, struct err *err)
{
	if (view->peers_known)
		return 0;
	agent_view_clear_peers(view);
	if (read_configuration(text, view, err) < 0) {
		agent_view_clear_peers(view);
		return -1;
	}
	view->peers_known = true;
	view->peers_source = PEERS_SELF;
	return 0;
}

/* ---------------------------------------------------------------------------------------- info */

/* This limits the memory for unexpected output. A section of `consul info` has about 20 values. */
enum { SECTION_VALUES_MAX = 100 };

/*
 * A line such as "raft:" starts a section. A line such as "\tterm = 2" sets a value in that section, and the value may
 * be empty. Other lines are skipped, and so are the sections that `stats` does not have.
 */
static void apply_line(cJSON *stats, cJSON **section, char *line)
{
	size_t length = strlen(line);
	char *equals = strstr(line, " =");

	if (length > 1 && line[length - 1] == ':' && *line != '\t' && *line != ' ') {
		line[length - 1] = '\0';
		*section = json_member(stats, line);
		return;
	}
	if ((*line != '\t' && *line != ' ') || !equals || !*section ||
	    cJSON_GetArraySize(*section) == SECTION_VALUES_MAX)
		return;
	*equals = '\0';
	equals += 2;
	json_set(*section, line + strspn(line, " \t"), json_string(equals + strspn(equals, " ")));
}

/* Converts the output of `consul info` to a new object in the format of "Stats" in /v1/agent/self. */
static cJSON *read_stats(const char *text, size_t length)
{
	cJSON *stats =
	    json_object("build", cJSON_CreateObject(), "consul", cJSON_CreateObject(), "raft", cJSON_CreateObject(),
	                "serf_lan", cJSON_CreateObject(), "serf_wan", cJSON_CreateObject(), NULL);
	cJSON *section = NULL;

	while (length > 0) {
		const char *end = memchr(text, '\n', length);
		size_t line_length = end ? (size_t)(end - text) : length;
		_cleanup_free_ char *line = xstrndup(text, line_length);
		size_t kept = strlen(line);

		while (kept > 0 && (line[kept - 1] == '\r' || line[kept - 1] == ' '))
			line[--kept] = '\0';
		apply_line(stats, &section, line);
		text += line_length + (end ? 1 : 0);
		length -= line_length + (end ? 1 : 0);
	}
	return stats;
}

int decode_info_text(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	_cleanup_json_ cJSON *stats = read_stats(text, length);
	const char *configuration = json_string_at(stats, "raft.latest_configuration");
	_cleanup_err_ struct err unreadable = ERR_INIT;

	self_release(&view->self);
	view->self_known = false;
	if (is_blank(text, length))
		return err_set(err, ERR_INVALID, "`consul info` printed nothing");
	if (!json_at(stats, "consul.server"))
		return err_set(err, ERR_INVALID,
		               "unexpected output from `consul info`: the section \"consul\" has no \"server\" field");
	decode_stats(stats, &view->self);
	view->self.is_server = str_equal(json_string_at(stats, "consul.server"), "true");
	view->self.version = parse_version(json_string_at(stats, "build.version"));
	view->self_known = true;
	if (configuration && decode_latest_configuration(configuration, view, &unreadable) < 0)
		return 0; /* This is not an error: self was decoded, and only the peers remain unknown. */
	return 0;
}

int decode_fail_no_members(struct err *err)
{
	err_set(err, ERR_FORBIDDEN, "the member list is empty: the ACL token does not have node:read");
	return err_set_cause(err, ERR_CAUSE_ACL, NULL);
}
