/* Formats the tables of `top` that show who is writing and who is reading. */
#include "screen.h"

static char *rate_text(double rate)
{
	return xasprintf("%.*f/s", rate < 9.95, rate);
}

/* Adds a row to the table of writes, and takes ownership of `name`. A negative `rate` is shown as unknown. */
static void add_write_row(const struct top_screen *screen, struct table *table, double rate, const char *what,
                          char *name)
{
	top_add_cell(table, TERM_PLAIN, rate < 0 ? xstrdup("?") : rate_text(rate));
	table_add(table, what);
	top_add_cell(table, TERM_PLAIN, top_fit_name(screen, name, sizeof("1000/s   sender   ") - 1));
	free(name);
}

static void add_written_keys(const struct top_screen *screen, struct table *table)
{
	const struct writes *writes = &screen->report->writes;
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };

	writes_prefix_rows(writes, screen->report->prefix, screen->detail_rows, &rows);
	for (size_t i = 0; i < rows.count && i < screen->detail_rows; i++)
		add_write_row(screen, table, writes_per_second(writes, rows.items[i].measure.now.count),
		              rows.items[i].is_key ? "key" : "keys", top_prefix_label(&rows.items[i]));
	if (writes->transactions > 0)
		add_write_row(screen, table, writes_per_second(writes, writes->transactions), "txn",
		              xstrdup("(Consul does not log the keys of transactions)"));
}

static void add_written_checks(const struct top_screen *screen, struct table *table)
{
	const struct writes *writes = &screen->report->writes;
	const size_t last_row = table_row_count(table) + screen->detail_rows;

	for (size_t i = 0; i < writes->checks.count && table_row_count(table) < last_row; i++)
		add_write_row(screen, table, writes_per_second(writes, writes->checks.entries[i].measure.now.count),
		              "check", xstrdup(writes->checks.entries[i].name));
	for (size_t i = 0; i < writes->modified_checks.count && table_row_count(table) < last_row; i++)
		add_write_row(screen, table, -1, "check",
		              xasprintf("%s (written at least once)", writes->modified_checks.items[i]));
	/* If only the output changes, the agent delays the write by about check_update_interval (default: 5m). */
	for (size_t i = 0; i < writes->changing_checks.count && table_row_count(table) < last_row; i++)
		add_write_row(screen, table, 0, "check",
		              xasprintf("%s (output changed, write delayed)", writes->changing_checks.items[i]));
}

static char *sender_label(const struct sender *sender, const char *home, bool with_agent)
{
	struct buf label = BUF_TEXT;

	if (!sender->address)
		return xasprintf("agent %s (its own services and checks)", sender->agent);
	buf_adds(&label, sender->workload ? sender->workload : sender->address);
	if (sender->namespace_name && !str_equal(sender->namespace_name, home))
		buf_addf(&label, " -n %s", sender->namespace_name);
	if (sender->merged > 0)
		buf_addf(&label, " (%zu senders)", sender->merged + 1);
	else if (with_agent)
		buf_addf(&label, " via %s %s", sender->is_direct ? "server" : "agent", sender->agent);
	return buf_detach(&label);
}

static void add_writes_heading(const struct top_screen *screen)
{
	const struct writes *writes = &screen->report->writes;
	_cleanup_free_ char *total = writes->has_total ? rate_text(writes->entries_per_s) : xstrdup("?");
	_cleanup_buf_ struct buf line = BUF_TEXT;

	buf_addf(&line, "Writes: %s over %.0fs", total, (double)writes->sample_ms / 1000);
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

void top_add_writes(const struct top_screen *screen)
{
	static const struct table_column columns[] = {
		{ .title = "RATE" },
		{ .title = "TYPE" },
		{ .title = "NAME", .shortest = TOP_NAME_WIDTH_MIN },
	};
	const struct writes *writes = &screen->report->writes;
	_cleanup_table_ struct table *table = top_new_table(screen, columns, ARRAY_SIZE(columns));

	add_written_keys(screen, table);
	add_written_checks(screen, table);
	for (size_t i = 0; i < writes->senders.count && i < screen->detail_rows; i++)
		add_write_row(screen, table, writes_per_second(writes, writes->senders.items[i].requests), "sender",
		              sender_label(&writes->senders.items[i], screen->report->state.namespace_name, true));
	buf_addc(screen->out, '\n');
	add_writes_heading(screen);
	if (table_row_count(table) > 0)
		table_render(table, screen->term, screen->wide, screen->out);
	if (writes_are_mostly_untraced(writes))
		cmd_add_line(screen->out, screen->term,
		             "The source of most writes is unknown. The plugin can trace only HTTP requests that are "
		             "sent to the agents that it samples.",
		             "");
}

/* Without -o wide, this hides readiness probes and idle blocking queries. */
static bool is_busy(const struct top_screen *screen, uint64_t requests)
{
	return screen->wide || writes_per_second(&screen->report->writes, requests) > 1;
}

static void add_reads_heading(const struct top_screen *screen)
{
	const struct writes *sample = &screen->report->writes;
	const struct tally *receivers = &sample->reads.receivers;
	_cleanup_free_ char *total = rate_text(writes_per_second(sample, sample->reads.total));
	_cleanup_buf_ struct buf line = BUF_TEXT;

	buf_addf(&line, "Reads: %s", total);
	for (size_t i = 0; i < receivers->count && i < screen->detail_rows; i++) {
		const uint64_t requests = receivers->entries[i].measure.now.count;
		_cleanup_free_ char *rate = rate_text(writes_per_second(sample, requests));
		_cleanup_free_ char *name = term_visible(screen->term, receivers->entries[i].name);

		if (is_busy(screen, requests))
			buf_addf(&line, "%s %s %s", i > 0 ? "," : "; received by", name, rate);
	}
	cmd_add_line(screen->out, screen->term, buf_text(&line), "  ");
}

void top_add_reads(const struct top_screen *screen)
{
	static const struct table_column columns[] = {
		{ .title = "RATE" },
		{ .title = "ENDPOINT", .shortest = 30 },
		{ .title = "SENDER", .shortest = 36 },
	};
	const struct writes *sample = &screen->report->writes;
	_cleanup_table_ struct table *table = top_new_table(screen, columns, ARRAY_SIZE(columns));

	if (!sample->reads.is_known)
		return;
	ARRAY_FOR_EACH (sender, sample->reads.senders.items, sample->reads.senders.count) {
		if (table_row_count(table) == screen->detail_rows || !is_busy(screen, sender->requests))
			break;
		top_add_cell(table, TERM_PLAIN, rate_text(writes_per_second(sample, sender->requests)));
		table_addf(table, "%s%s", sender->endpoint, sender->subject);
		top_add_cell(
		    table, TERM_PLAIN,
		    sender_label(sender, screen->report->state.namespace_name, screen->wide || !sender->workload));
	}
	add_reads_heading(screen);
	if (table_row_count(table) > 0)
		table_render(table, screen->term, screen->wide, screen->out);
}
