/* Formats the table of `top` that shows which data takes the space. */
#include "screen.h"

#include <math.h>
#include <string.h>

#include "util/clock.h"
#include "util/format.h"

enum {
	BAR_WIDTH = 8,
	COLUMN_GAP = 3,
	PREFIX_ROWS = 6, /* the preferred number of rows for key prefixes; -o wide has no limit */
};

struct data_table {
	const struct top_screen *screen;
	struct table *table;
	int64_t whole; /* the growth, in bytes, for which a bar is drawn at full length */
};

/* Returns the difference with its sign as a new string. */
static char *change_text(uint64_t now, uint64_t before, char *(*text_of)(uint64_t))
{
	_cleanup_free_ char *text = text_of(now > before ? now - before : before - now);

	return now == before ? xstrdup("0") : xasprintf("%c%s", now > before ? '+' : '-', text);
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
	    top_count_text(total->now.count > total->before.count ? total->now.count : total->before.count);
	const size_t count_width = strlen(count) > strlen("COUNT") ? strlen(count) : strlen("COUNT");
	const size_t signs = report->old_name ? 2 : 0;

	return count_width + signs + strlen("999Mi") + strlen("100% ") + (size_t)3 * COLUMN_GAP + BAR_WIDTH;
}

static void add_data_row(const struct data_table *data, const char *indent, const char *name,
                         const struct measure *measure)
{
	_cleanup_free_ char *fit =
	    top_fit_name(data->screen, name, numbers_width(data->screen->report) + strlen(indent));
	const struct amount *now = &measure->now, *before = &measure->before;

	table_addf(data->table, "%s%s", indent, fit);
	if (data->screen->report->old_name) {
		top_add_cell(data->table, TERM_PLAIN, change_text(now->count, before->count, top_count_text));
		top_add_cell(data->table, TERM_PLAIN, change_text(now->bytes, before->bytes, top_quantity_text));
	} else {
		top_add_cell(data->table, TERM_PLAIN, top_count_text(now->count));
		top_add_cell(data->table, TERM_PLAIN, top_quantity_text(now->bytes));
	}
	if (now->count == 0 && before->count > 0)
		table_add_styled(data->table, TERM_RED, "gone");
	else
		top_add_cell(data->table, TERM_CYAN, bar_text(data, measure_growth(measure)));
}

static bool has_changed(const struct measure *measure)
{
	return measure->now.count != measure->before.count || measure->now.bytes != measure->before.bytes;
}

/*
 * Returns whether `measure` gets a separate row. With -o wide, any change is enough. Otherwise, the size must have
 * changed by at least 1% of data->whole, which is the growth that a full-length bar represents.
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
		_cleanup_free_ char *label = top_prefix_label(row);
		const bool is_shown = measure_growth(&row->measure) < 0 || is_noticeable(&inside, &row->measure);

		if (is_shown && (row->is_rest || !str_equal(row->path, report->prefix)))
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

/*
 * Returns whether the first entry of a tally sorted by tally_rank has a name, and is the only entry with the highest
 * growth (measure_growth).
 */
static bool has_clear_winner(const struct tally *tally)
{
	const struct tally_entry *entries = tally->entries;

	return *entries[0].name &&
	       (tally->count == 1 || measure_growth(&entries[0].measure) > measure_growth(&entries[1].measure));
}

/*
 * Adds the row for a kind of data, such as services, followed by rows for its largest items. A kind that is too small
 * for details (see is_noticeable) gets only one row. If one of its items is larger than all others, the label names
 * that item: "KIND (top: NAME)". The row for the keys is always followed by rows for the key prefixes.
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

		if (i == 0 || is_noticeable(data, &details->entries[i].measure))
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

	if (is_noticeable(data, &space->kinds[kind]))
		return true;
	return kind == SNAPSHOT_KEYS || kind == SNAPSHOT_SESSIONS || kind == SPACE_UNKNOWN || details_of(space, kind);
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
		/*
		 * If there are any KV keys, they are shown even if their total size is unchanged, because one prefix
		 * may have grown while another has shrunk.
		 */
		if (has_changed(measure) || (*kind == SNAPSHOT_KEYS && measure->now.count > 0))
			add_kind(data, *kind);
	}
	if (is_noticeable(data, &others))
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

static void add_data_heading(const struct top_screen *screen)
{
	const struct top_report *report = screen->report;
	const struct measure *total = &report->space.total;
	const int64_t since_s = report->old_name ? report->old_info.saved_at : report->info.saved_at;
	const int64_t until_s = report->old_name ? report->info.saved_at : report->now_s;
	_cleanup_free_ char *age = clock_format_age(until_s > since_s ? until_s - since_s : 0);
	_cleanup_free_ char *size = top_quantity_text(total->now.bytes),
	                    *old_size = top_quantity_text(total->before.bytes);
	_cleanup_free_ char *behind = top_count_text(top_entries_behind(report));
	_cleanup_buf_ struct buf line = BUF_TEXT;

	if (report->old_name)
		buf_addf(&line, "Data: %s in %s, compared with %s in %s", old_size, report->old_name, size,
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

/*
 * Adds a note for the case that the --prefix table has only one row, the total. Either no key has the prefix, or
 * nothing under the prefix is large enough for a separate row.
 */
static void explain_single_row(const struct top_screen *screen)
{
	const struct top_report *report = screen->report;
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	const char *text = "No key or longer prefix is large enough to be listed separately.";

	prefix_tree_rows(report->space.keys, SIZE_MAX, &rows);
	if (rows.count == 0 && report->prefix[0] == '/')
		text = "No key starts with this prefix. Keys usually do not start with a slash.";
	else if (rows.count == 0)
		text = "No key starts with this prefix.";
	cmd_add_line(screen->out, screen->term, text, "");
}

void top_add_data(const struct top_screen *screen)
{
	const bool compares = screen->report->old_name;
	const struct table_column columns[] = {
		{ .title = *screen->report->prefix ? "PREFIX" : "KIND", .shortest = TOP_NAME_WIDTH_MIN },
		{ .title = "COUNT" },
		{ .title = compares ? "GROWTH" : "SIZE" },
		{ .title = "SHARE", .priority = 1 },
	};
	_cleanup_table_ struct table *table = top_new_table(screen, columns, ARRAY_SIZE(columns));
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
