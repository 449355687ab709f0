/* Formats the report of `top` as three tables: the servers, the data, and the writes. */
#include "report.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "consul/health/conditions.h"
#include "consul/top/source.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/table.h"

enum {
	BAR_WIDTH = 8,
	COLUMN_GAP = 3,
	PREFIX_ROWS = 6, /* the number of key prefixes to aim for without -o wide */
	DETAIL_ROWS = 3, /* the number of names in each list without -o wide */
	WIDE_ROWS = 20,  /* the number of names in each list with -o wide */
	NAME_WIDTH_MIN = 20,
};

#define LOG_NEGLIGIBLE ((uint64_t)1024 * 1024)

struct screen {
	const struct top_report *report;
	const struct term *term;
	bool wide;
	size_t detail_rows;
	struct buf *out;
};

/* --------------------------------------------------------------------------------------------- numbers */

/* Returns a size in the notation of Kubernetes, such as "250Mi" or "1.2Gi", as a new string. */
static char *quantity_text(uint64_t bytes)
{
	static const char *const units[] = { "B", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei" };
	double size = (double)bytes;
	size_t unit = 0;

	for (; size >= 999.5; unit++)
		size /= 1024;
	return xasprintf("%.*f%s", unit > 0 && size < 9.95, size, units[unit]);
}

/* Returns `count` with thousands separators, such as "270,000", as a new string. */
static char *count_text(uint64_t count)
{
	_cleanup_free_ char *thousands = count >= 1000 ? count_text(count / 1000) : NULL;

	return thousands ? xasprintf("%s,%03" PRIu64, thousands, count % 1000) : xasprintf("%" PRIu64, count);
}

/* Returns the difference with its sign as a new string. */
static char *change_text(uint64_t now, uint64_t before, char *(*text_of)(uint64_t))
{
	_cleanup_free_ char *text = text_of(now > before ? now - before : before - now);

	return now == before ? xstrdup("0") : xasprintf("%c%s", now > before ? '+' : '-', text);
}

static char *rate_text(double rate)
{
	return xasprintf("%.*f/s", rate < 9.95, rate);
}

/* Adds a cell, and frees text. */
static void add_taken(struct table *table, enum term_style style, char *text)
{
	table_add_styled(table, style, text);
	free(text);
}

static struct table *new_table(const struct screen *screen, const struct table_column *columns, size_t count)
{
	struct table *table = table_new(columns, count);

	table_set_wide(table, screen->wide);
	return table;
}

/* --------------------------------------------------------------------------------------------- servers */

static enum term_style style_of(const struct usage *usage)
{
	return usage->size > 0 && usage_percent(usage) >= USAGE_WARN_PERCENT ? TERM_RED : TERM_PLAIN;
}

static void add_memory(struct table *table, const struct server *server)
{
	const struct usage *memory = server ? &server->diagnostics.memory : NULL;

	if (!server || !server_is_running(server))
		table_add_styled(table, TERM_RED, "down");
	else if (memory->used == 0)
		table_add(table, "?");
	else if (style_of(memory) == TERM_PLAIN && server_exceeds_memory_request(server))
		add_taken(table, TERM_YELLOW, quantity_text(memory->used));
	else
		add_taken(table, style_of(memory), quantity_text(memory->used));
}

static void add_server(struct table *table, const struct top_report *report, const struct raft_files *files)
{
	const struct server *server = files->server;
	const struct kube_container *container = server ? server->container : report->state.agent.container;
	_cleanup_free_ char *used = quantity_text(files->volume.used), *size = quantity_text(files->volume.size);
	const bool is_read = !err_is_set(&files->err);

	table_add(table, files->name);
	table_add(table, server && server->view.self_known ? raft_role_name(server->view.self.role) : "?");
	add_memory(table, server);
	table_add(table, container ? container->memory_request : "?");
	table_add(table, container ? container->memory_limit : "?");
	add_taken(table, style_of(&files->volume),
	          files->volume.size > 0 ? xasprintf("%s/%s", used, size) : xstrdup("?"));
	add_taken(table, TERM_PLAIN, is_read ? quantity_text(files->log_bytes) : xstrdup("?"));
	add_taken(table, TERM_PLAIN, is_read ? quantity_text(files->snapshot_bytes) : xstrdup("?"));
}

/* Names the server with the highest memory usage, if that usage is a problem. */
static void add_memory_warning(const struct screen *screen)
{
	const struct cluster_state *state = &screen->report->state;
	const struct server *fullest = NULL;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!fullest || server->diagnostics.memory.used > fullest->diagnostics.memory.used)
			fullest = server;
	if (fullest && style_of(&fullest->diagnostics.memory) == TERM_RED)
		cmd_add_linef(screen->out, screen->term, "", "%s uses %" PRId64 "%% of its memory limit.",
		              fullest->name, usage_percent(&fullest->diagnostics.memory));
	else if (fullest && server_exceeds_memory_request(fullest))
		cmd_add_linef(screen->out, screen->term, "", "%s uses %.1f times as much memory as it requests.",
		              fullest->name, server_memory_per_request(fullest));
}

static void add_servers(const struct screen *screen)
{
	static const struct table_column columns[] = {
		{ .title = "SERVER", .shortest = 10 },
		{ .title = "ROLE", .priority = 1 },
		{ .title = "MEMORY" },
		{ .title = "REQUEST" },
		{ .title = "LIMIT" },
		{ .title = "VOLUME" },
		{ .title = "LOG" },
		{ .title = "SNAPSHOTS" },
	};
	_cleanup_table_ struct table *table = new_table(screen, columns, ARRAY_SIZE(columns));

	ARRAY_FOR_EACH (files, screen->report->volumes.items, screen->report->volumes.count)
		add_server(table, screen->report, files);
	table_render(table, screen->term, true, screen->out);
	add_memory_warning(screen);
	buf_addc(screen->out, '\n');
}

/* ------------------------------------------------------------------------------------------------ data */

struct data_table {
	const struct screen *screen;
	struct table *table;
	int64_t whole; /* the growth, in bytes, for which a bar is drawn at full length */
};

/* Returns a printable copy of name. A long name loses its middle, because the end of a prefix is what distinguishes it.
 */
static char *fit_name(const struct screen *screen, const char *name, size_t other_columns)
{
	_cleanup_free_ char *visible = term_visible(screen->term, name);
	const size_t terminal = screen->term->width;
	const size_t width = terminal > other_columns + NAME_WIDTH_MIN ? terminal - other_columns : NAME_WIDTH_MIN;
	const char *tail = visible;
	struct buf fit = BUF_TEXT;

	if (screen->wide || terminal == 0 || term_text_width(visible) <= width)
		return TAKE(visible);
	term_add_cut(&fit, screen->term, visible, width / 3);
	while (term_text_width(tail) > width - width / 3 || (*tail & 0xc0) == 0x80)
		tail++;
	buf_adds(&fit, tail);
	return buf_detach(&fit);
}

static char *bar_text(const struct data_table *data, int64_t growth)
{
	const double share = growth > 0 && data->whole > 0 ? fmin((double)growth / (double)data->whole, 1) : 0;
	const long blocks = lround(share * BAR_WIDTH);
	struct buf bar = BUF_TEXT;

	if (growth <= 0)
		return xstrdup("-");
	if (share < 0.005)
		return xstrdup("<1%");
	buf_addf(&bar, "%.0f%%", 100 * share);
	if (blocks > 0)
		buf_addf(&bar, "%*s", (int)(sizeof("100%") - bar.len), "");
	for (long i = 0; i < blocks; i++)
		buf_adds(&bar, data->screen->term->utf8 ? "█" : "#");
	return buf_detach(&bar);
}

/* Returns the width of the columns after the name, including the gaps before them. */
static size_t numbers_width(const struct top_report *report)
{
	const struct measure *total = &report->space.total;
	_cleanup_free_ char *count =
	    count_text(total->now.count > total->before.count ? total->now.count : total->before.count);
	const size_t count_width = strlen(count) > strlen("COUNT") ? strlen(count) : strlen("COUNT");
	const size_t signs = report->old_name ? 2 : 0;

	return count_width + signs + strlen("999Mi") + strlen("100% ") + (size_t)3 * COLUMN_GAP + BAR_WIDTH;
}

static void add_data_row(const struct data_table *data, const char *indent, const char *name,
                         const struct measure *measure)
{
	_cleanup_free_ char *fit = fit_name(data->screen, name, numbers_width(data->screen->report) + strlen(indent));
	const struct amount *now = &measure->now, *before = &measure->before;

	table_addf(data->table, "%s%s", indent, fit);
	if (data->screen->report->old_name) {
		add_taken(data->table, TERM_PLAIN, change_text(now->count, before->count, count_text));
		add_taken(data->table, TERM_PLAIN, change_text(now->bytes, before->bytes, quantity_text));
	} else {
		add_taken(data->table, TERM_PLAIN, count_text(now->count));
		add_taken(data->table, TERM_PLAIN, quantity_text(now->bytes));
	}
	add_taken(data->table, TERM_CYAN, bar_text(data, measure_growth(measure)));
}

/* Returns the label of a row of keys as a new string. */
static char *prefix_label(const struct prefix_row *row)
{
	if (!*row->path)
		return xstrdup(row->is_rest ? "(other keys)" : "*");
	if (row->is_key)
		return xstrdup(row->path);
	return xasprintf("%s*%s", row->path, row->is_rest ? " (other)" : "");
}

static bool has_changed(const struct measure *measure)
{
	return measure->now.count != measure->before.count || measure->now.bytes != measure->before.bytes;
}

/*
 * Returns whether `measure` gets a separate row. It must have changed and, without -o wide, amount to at least 1% of
 * data->whole.
 */
static bool is_noticeable(const struct data_table *data, const struct measure *measure)
{
	return has_changed(measure) && (data->screen->wide || 100 * llabs(measure_growth(measure)) >= data->whole);
}

static void add_prefixes(const struct data_table *data)
{
	const struct top_report *report = data->screen->report;
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	struct data_table inside = *data;
	struct measure total = { 0 };

	prefix_tree_rows(report->space.keys, data->screen->wide ? SIZE_MAX : PREFIX_ROWS, &rows);
	ARRAY_FOR_EACH (row, rows.items, rows.count)
		measure_add(&total, &row->measure);
	if (*report->prefix) {
		_cleanup_free_ char *label = xasprintf("%s*", report->prefix);

		inside.whole = measure_growth(&total);
		add_data_row(&inside, "", label, &total);
	}
	ARRAY_FOR_EACH (row, rows.items, rows.count) {
		_cleanup_free_ char *label = prefix_label(row);

		if (is_noticeable(&inside, &row->measure) && (row->is_rest || !str_equal(row->path, report->prefix)))
			add_data_row(&inside, "  ", label, &row->measure);
	}
}

/*
 * Returns the breakdown of a kind of data: by service, by check output, or by the tokens' auth method. Returns NULL for
 * other kinds.
 */
static const struct tally *details_of(const struct space *space, int kind)
{
	if (kind == SNAPSHOT_SERVICES)
		return &space->services;
	if (kind == SNAPSHOT_CHECKS)
		return &space->check_outputs;
	return kind == SNAPSHOT_TOKENS ? &space->auth_methods : NULL;
}

static char *detail_label(int kind, const char *name)
{
	if (kind == SNAPSHOT_CHECKS)
		return xasprintf("output of %s", name);
	if (kind == SNAPSHOT_TOKENS)
		return *name ? xasprintf("auth method %s", name) : xstrdup("(no auth method)");
	return xstrdup(name);
}

/* Returns whether the first entry of a ranked tally has a name, and is larger than the second entry. */
static bool has_clear_winner(const struct tally *tally)
{
	const struct tally_entry *entries = tally->entries;

	return *entries[0].name &&
	       (tally->count == 1 || measure_growth(&entries[0].measure) > measure_growth(&entries[1].measure));
}

/*
 * Adds the row for a kind of data, and rows for its largest items. A kind that is too small for such rows names its
 * largest item in its own row instead.
 */
static void add_kind(const struct data_table *data, int kind)
{
	const struct space *space = &data->screen->report->space;
	const struct tally *details = details_of(space, kind);
	size_t count = 0;

	while (details && count < details->count && count < data->screen->detail_rows &&
	       measure_growth(&details->entries[count].measure) > 0)
		count++;
	if (count > 0 && has_clear_winner(details) && !is_noticeable(data, &space->kinds[kind])) {
		_cleanup_free_ char *label = xasprintf("%s (top: %s)", space_kind_name(kind), details->entries[0].name);

		add_data_row(data, "", label, &space->kinds[kind]);
		return;
	}
	add_data_row(data, "", space_kind_name(kind), &space->kinds[kind]);
	if (kind == SNAPSHOT_KEYS)
		add_prefixes(data);
	for (size_t i = 0; i < count && is_noticeable(data, &space->kinds[kind]); i++) {
		_cleanup_free_ char *label = detail_label(kind, details->entries[i].name);

		add_data_row(data, "  ", label, &details->entries[i].measure);
	}
}

/*
 * Returns whether a kind of data gets its own row. By default, the small kinds that users rarely ask about share one
 * row.
 */
static bool has_own_row(const struct data_table *data, int kind)
{
	const struct space *space = &data->screen->report->space;

	if (kind == SNAPSHOT_KEYS || kind == SNAPSHOT_SESSIONS || kind == SPACE_UNKNOWN || details_of(space, kind))
		return true;
	return is_noticeable(data, &space->kinds[kind]);
}

/* Fills order with all kinds, by descending growth. */
static void sort_kinds(const struct space *space, int order[SPACE_KINDS])
{
	for (int kind = 0; kind < SPACE_KINDS; kind++) {
		int at = kind;

		for (; at > 0 && measure_growth(&space->kinds[order[at - 1]]) < measure_growth(&space->kinds[kind]);
		     at--)
			order[at] = order[at - 1];
		order[at] = kind;
	}
}

static void add_kinds(const struct data_table *data)
{
	const struct space *space = &data->screen->report->space;
	struct measure others = { 0 };
	int order[SPACE_KINDS];

	sort_kinds(space, order);
	ARRAY_FOR_EACH (kind, order, SPACE_KINDS) {
		const struct measure *measure = &space->kinds[*kind];

		if (!has_own_row(data, *kind)) {
			measure_add(&others, measure);
			continue;
		}
		/* The total of the keys can be unchanged although one prefix has grown and another has shrunk. */
		if (has_changed(measure) || (*kind == SNAPSHOT_KEYS && measure->now.count > 0))
			add_kind(data, *kind);
	}
	if (has_changed(&others))
		add_data_row(data, "", "other records", &others);
}

/* Returns the sum of all increases. Decreases are ignored, so that they cannot cancel the growth of something else. */
static int64_t total_growth(const struct space *space)
{
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	int64_t of_prefixes = 0, total = 0;

	prefix_tree_rows(space->keys, SIZE_MAX, &rows);
	ARRAY_FOR_EACH (row, rows.items, rows.count)
		of_prefixes += measure_growth(&row->measure) > 0 ? measure_growth(&row->measure) : 0;
	for (int kind = 0; kind < SPACE_KINDS; kind++)
		if (kind != SNAPSHOT_KEYS && measure_growth(&space->kinds[kind]) > 0)
			total += measure_growth(&space->kinds[kind]);
	return total + of_prefixes;
}

static void add_data_heading(const struct screen *screen)
{
	const struct top_report *report = screen->report;
	const struct measure *total = &report->space.total;
	const int64_t since_s = report->old_name ? report->old_info.saved_at : report->info.saved_at;
	const int64_t until_s = report->old_name ? report->info.saved_at : report->now_s;
	_cleanup_free_ char *age = clock_format_age(until_s > since_s ? until_s - since_s : 0);
	_cleanup_free_ char *size = quantity_text(total->now.bytes), *old_size = quantity_text(total->before.bytes);
	_cleanup_free_ char *behind = count_text(top_entries_behind(report));
	_cleanup_buf_ struct buf line = BUF_TEXT;

	if (report->old_name)
		buf_addf(&line, "Data: from %s in %s to %s in %s", old_size, report->old_name, size,
		         report->source_name);
	else if (report->source == TOP_FILE)
		buf_addf(&line, "Data: %s in %s", size, report->source_name);
	else
		buf_addf(&line, "Data: %s in %s snapshot of %s", size,
		         report->source == TOP_VOLUME ? "the last" : "a new", report->source_name);
	if (report->source != TOP_NEW_SNAPSHOT && since_s > 0 && until_s >= since_s)
		buf_addf(&line, ", saved %s %s", age, report->old_name ? "later" : "ago");
	if (report->source == TOP_VOLUME && top_entries_behind(report) > 0)
		buf_addf(&line, " (%s write%s ago)", behind, PLURAL(top_entries_behind(report)));
	cmd_add_line(screen->out, screen->term, buf_text(&line), "  ");
}

/* Explains why --prefix shows nothing below the prefix itself. */
static void explain_single_row(const struct screen *screen)
{
	const struct top_report *report = screen->report;
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	const char *text = "No key or longer prefix stands out.";

	prefix_tree_rows(report->space.keys, SIZE_MAX, &rows);
	if (rows.count == 0 && report->prefix[0] == '/')
		text = "No key starts with this prefix. Keys usually do not start with a slash.";
	else if (rows.count == 0)
		text = "No key starts with this prefix.";
	cmd_add_line(screen->out, screen->term, text, "");
}

static void add_data(const struct screen *screen)
{
	const bool compares = screen->report->old_name;
	const struct table_column columns[] = {
		{ .title = *screen->report->prefix ? "PREFIX" : "KIND", .shortest = NAME_WIDTH_MIN },
		{ .title = "COUNT" },
		{ .title = compares ? "GROWTH" : "SIZE" },
		{ .title = "SHARE", .priority = 1 },
	};
	_cleanup_table_ struct table *table = new_table(screen, columns, ARRAY_SIZE(columns));
	const struct data_table data = { screen, table, total_growth(&screen->report->space) };

	add_data_heading(screen);
	if (*screen->report->prefix)
		add_prefixes(&data);
	else
		add_kinds(&data);
	table_render(table, screen->term, true, screen->out);
	if (*screen->report->prefix && table_row_count(table) == 1)
		explain_single_row(screen);
}

/* ---------------------------------------------------------------------------------------------- writes */

/* Adds a row to the table of writes, and takes ownership of `name`. A negative `rate` is shown as unknown. */
static void add_write_row(const struct screen *screen, struct table *table, double rate, const char *what, char *name)
{
	add_taken(table, TERM_PLAIN, rate < 0 ? xstrdup("?") : rate_text(rate));
	table_add(table, what);
	add_taken(table, TERM_PLAIN, fit_name(screen, name, sizeof("1000/s   sender   ") - 1));
	free(name);
}

static void add_written_keys(const struct screen *screen, struct table *table)
{
	const struct writes *writes = &screen->report->writes;
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };

	writes_prefix_rows(writes, screen->report->prefix, screen->detail_rows, &rows);
	for (size_t i = 0; i < rows.count && i < screen->detail_rows; i++)
		add_write_row(screen, table, writes_per_second(writes, rows.items[i].measure.now.count),
		              rows.items[i].is_key ? "key" : "keys", prefix_label(&rows.items[i]));
	if (writes->transactions > 0)
		add_write_row(screen, table, writes_per_second(writes, writes->transactions), "txn",
		              xstrdup("(Consul does not log the keys of transactions)"));
}

static void add_written_checks(const struct screen *screen, struct table *table)
{
	const struct writes *writes = &screen->report->writes;
	const size_t last_row = table_row_count(table) + screen->detail_rows;

	for (size_t i = 0; i < writes->checks.count && table_row_count(table) < last_row; i++)
		add_write_row(screen, table, writes_per_second(writes, writes->checks.entries[i].measure.now.count),
		              "check", xstrdup(writes->checks.entries[i].name));
	for (size_t i = 0; i < writes->modified_checks.count && table_row_count(table) < last_row; i++)
		add_write_row(screen, table, -1, "check",
		              xasprintf("%s (written at least once)", writes->modified_checks.items[i]));
	for (size_t i = 0; i < writes->changing_checks.count && table_row_count(table) < last_row; i++)
		add_write_row(screen, table, 0, "check",
		              xasprintf("%s (output changed, write delayed)", writes->changing_checks.items[i]));
}

static char *sender_label(const struct write_sender *sender, const char *home)
{
	struct buf label = BUF_TEXT;

	if (!sender->address)
		return xasprintf("agent %s (its own services and checks)", sender->agent);
	buf_adds(&label, sender->workload ? sender->workload : sender->address);
	if (sender->namespace_name && !str_equal(sender->namespace_name, home))
		buf_addf(&label, " -n %s", sender->namespace_name);
	if (sender->merged > 0)
		buf_addf(&label, " (%zu senders)", sender->merged + 1);
	else
		buf_addf(&label, " via %s %s", sender->is_direct ? "server" : "agent", sender->agent);
	return buf_detach(&label);
}

static void add_writes_heading(const struct screen *screen)
{
	const struct writes *writes = &screen->report->writes;
	_cleanup_free_ char *total = writes->has_total ? rate_text(writes->entries_per_s) : xstrdup("?");
	_cleanup_buf_ struct buf line = BUF_TEXT;

	buf_addf(&line, "Writes: %s", total);
	for (size_t i = 0; i < writes->kinds.count && i < screen->detail_rows; i++) {
		const struct tally_entry *kind = &writes->kinds.entries[i];
		_cleanup_free_ char *rate = rate_text((double)kind->measure.now.count / WRITES_METRICS_INTERVAL_S);

		if (!screen->wide && 10 * kind->measure.now.count < writes->kinds.entries[0].measure.now.count)
			break;
		if (i == 0)
			buf_addf(&line, "; by kind, over %ds:", WRITES_METRICS_INTERVAL_S);
		buf_addf(&line, "%s %s %s", i > 0 ? "," : "", kind->name, rate);
	}
	cmd_add_line(screen->out, screen->term, buf_text(&line), "  ");
}

static void add_writes(const struct screen *screen)
{
	static const struct table_column columns[] = {
		{ .title = "RATE" },
		{ .title = "TYPE" },
		{ .title = "NAME", .shortest = NAME_WIDTH_MIN },
	};
	const struct writes *writes = &screen->report->writes;
	_cleanup_table_ struct table *table = new_table(screen, columns, ARRAY_SIZE(columns));

	add_written_keys(screen, table);
	add_written_checks(screen, table);
	for (size_t i = 0; i < writes->sender_count && i < screen->detail_rows; i++)
		add_write_row(screen, table, writes_per_second(writes, writes->senders[i].requests), "sender",
		              sender_label(&writes->senders[i], screen->report->state.namespace_name));
	buf_addc(screen->out, '\n');
	add_writes_heading(screen);
	if (table_row_count(table) > 0)
		table_render(table, screen->term, screen->wide, screen->out);
	if (writes_are_mostly_untraced(writes))
		cmd_add_line(
		    screen->out, screen->term,
		    "Most writes were not traced to a sender: only HTTP requests to the sampled agents are visible.",
		    "");
}

/* ----------------------------------------------------------------------------------------------- notes */

static void add_vault_advice(const struct screen *screen, struct buf *notes)
{
	const struct space *space = &screen->report->space;
	_cleanup_free_ char *leases = count_text(space->vault_leases.now.count);
	_cleanup_free_ char *tokens = count_text(space->vault_tokens.now.count);
	_cleanup_free_ char *command =
	    printed_text(cluster_state_target(&screen->report->state), "kubectl consul explain top");

	cmd_add_linef(notes, screen->term, "",
	              "The key names suggest that Vault stores %s lease%s and %s token%s here. Shorten their TTLs and "
	              "revoke them in Vault, not in Consul. For details, run:",
	              leases, PLURAL(space->vault_leases.now.count), tokens, PLURAL(space->vault_tokens.now.count));
	buf_addf(notes, "  %s\n", command);
}

/* Returns the size of the largest Raft log if it dwarfs the analyzed snapshot, and 0 otherwise. */
static uint64_t unexplained_log_bytes(const struct top_report *report)
{
	uint64_t log_bytes = 0;

	ARRAY_FOR_EACH (files, report->volumes.items, report->volumes.count)
		log_bytes = files->log_bytes > log_bytes ? files->log_bytes : log_bytes;
	return log_bytes > 2 * report->info.data_bytes + LOG_NEGLIGIBLE ? log_bytes : 0;
}

static void add_command(const struct screen *screen, const char *words, struct buf *notes)
{
	_cleanup_free_ char *command = printed_command(cluster_state_target(&screen->report->state), words);

	buf_adds(notes, "  ");
	term_add_command(notes, command, strlen("  "), screen->term->width, "    ");
	buf_addc(notes, '\n');
}

static void add_fresh_advice(const struct screen *screen, struct buf *notes)
{
	const struct top_report *report = screen->report;

	if (!source_least_loaded(&report->volumes))
		return;
	if (report->risk)
		cmd_add_linef(notes, screen->term, "",
		              "No new snapshot was taken, because %s. To take one anyway, run:", report->risk);
	else if (report->source == TOP_VOLUME && top_entries_behind(report) > 0 && unexplained_log_bytes(report) > 0)
		cmd_add_line(
		    notes, screen->term,
		    "The Raft log is much larger than this snapshot, so recent data may be missing. To take a new "
		    "snapshot, run:",
		    "");
	else
		return;
	add_command(screen, "top --fresh", notes);
}

/* While no server works, the data that is only in the Raft log cannot be measured. */
static void add_health_advice(const struct screen *screen, struct buf *notes)
{
	const struct top_report *report = screen->report;
	_cleanup_free_ char *size = quantity_text(unexplained_log_bytes(report)), *names = NULL;
	_cleanup_strv_ struct strv down = STRV_INIT;

	if (!source_least_loaded(&report->volumes) && unexplained_log_bytes(report) > 0)
		cmd_add_linef(notes, screen->term, "",
		              "Much of the data may be only in the Raft log (%s), which can be analyzed only through a "
		              "working server.",
		              size);
	ARRAY_FOR_EACH (files, report->volumes.items, report->volumes.count)
		if (!files->server || !server_is_running(files->server))
			strv_add(&down, files->name);
	if (down.count == 0)
		return;
	names = list_names(&down);
	cmd_add_linef(notes, screen->term, "", "To find out why %s %s down, run:", names,
	              down.count == 1 ? "is" : "are");
	add_command(screen, "health", notes);
}

static void add_notes(const struct screen *screen)
{
	const struct top_report *report = screen->report;
	_cleanup_buf_ struct buf notes = BUF_TEXT;

	if (report->source != TOP_NO_DATA && space_is_filled_by_vault(&report->space))
		add_vault_advice(screen, &notes);
	add_fresh_advice(screen, &notes);
	add_health_advice(screen, &notes);
	for (size_t i = 0; i < report->gaps.count; i++) {
		_cleanup_free_ char *gap = term_visible(screen->term, report->gaps.items[i]);

		cmd_add_linef(&notes, screen->term, "  ", "not checked: %s", gap);
	}
	if (notes.len > 0)
		buf_addf(screen->out, "\n%s", buf_text(&notes));
}

void top_render(const struct top_report *report, const struct term *term, bool wide, struct buf *out)
{
	const struct screen screen = { report, term, wide, wide ? WIDE_ROWS : DETAIL_ROWS, out };

	if (report->source != TOP_FILE)
		add_servers(&screen);
	if (report->source != TOP_NO_DATA)
		add_data(&screen);
	else
		cmd_add_line(out, term, "Data: unknown, because no snapshot could be read from the volumes.", "  ");
	if (report->has_writes)
		add_writes(&screen);
	add_notes(&screen);
}
