#include "cmd/screen/history.h"

#include <inttypes.h>

#include "consul/model/redact.h"
#include "util/clock.h"
#include "util/format.h"

#define LABEL_WIDTH ((size_t)10)

enum { SCREEN_LINES = 23, RELATED_SHOWN = 4, REPETITIONS_MIN = 3, ROWS_MIN = 3 };

/* A row is one incident, or several repetitions of it. */
struct row {
	const struct incident *first, *last, *longest;
	size_t times;
	bool is_hidden;
};

struct screen {
	const struct history *history;
	const struct term *term;
	size_t width;
	bool is_wide;
	struct buf *out;
	struct row *rows;
	size_t row_count;
};

/* Adds a line whose text is wrapped beside its label. The label can be empty. */
__attribute__((format(printf, 4, 5))) static void add_line(const struct screen *screen, const char *label,
                                                           enum term_style style, const char *format, ...)
{
	const size_t column = *label ? LABEL_WIDTH : 0;
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);
	_cleanup_buf_ struct buf wrapped = BUF_TEXT;

	replace_string(&text, term_text(screen->term, text));
	term_add_filled(&wrapped, text, screen->width - column, "");
	for (const char *rest = buf_text(&wrapped); *rest; label = "") {
		_cleanup_free_ char *line = str_next_line(&rest);

		buf_addf(screen->out, "%-*s", (int)column, label);
		term_add_styled(screen->out, screen->term, style, line);
		buf_addc(screen->out, '\n');
	}
}

/* Returns the time of day, with the date if it differs from the date of `reference`. */
static char *time_text(int64_t at, int64_t reference)
{
	_cleanup_free_ char *date = clock_format_local(at / 1000, CLOCK_DATE);
	_cleanup_free_ char *known_date = clock_format_local(reference / 1000, CLOCK_DATE);
	_cleanup_free_ char *time = clock_format_local(at / 1000, CLOCK_TIME);

	return str_equal(date, known_date) ? TAKE(time) : xasprintf("%s %s", date, time);
}

static char *spans_text(const struct screen *screen, const struct spans *spans, size_t shown)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;

	for (size_t i = 0; i < spans->count && i < shown; i++) {
		_cleanup_free_ char *from = time_text(spans->items[i].from, screen->history->to);
		_cleanup_free_ char *to = time_text(spans->items[i].to, spans->items[i].from);

		strv_take(&parts, str_ends_with(from, to) ? TAKE(from) : xasprintf("%s to %s", from, to));
	}
	if (spans->count > shown)
		strv_addf(&parts, "%zu more", spans->count - shown);
	return strv_join(&parts, ", ", " and ");
}

/* -------------------------------------------------------------------------------------------- summary */

static void add_headline(const struct screen *screen, const struct spans *unknown)
{
	const struct history *history = screen->history;
	_cleanup_free_ char *period = clock_format_age((history->to - history->from + 999) / 1000);
	_cleanup_free_ char *gaps = clock_format_age((spans_length(unknown) + 999) / 1000), *outage = NULL;
	_cleanup_buf_ struct buf line = BUF_TEXT;
	int64_t shortest_ms = 0, longest_ms = 0;
	const char *loss = NULL;
	size_t count = 0;

	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count) {
		const int64_t limit_ms = incident_longest_ms(incident);

		count += incident_counts(incident);
		if (incident->kind == INCIDENT_DATA_LOST)
			loss = "Data was lost";
		else if (incident->kind == INCIDENT_DATA_MAYBE_LOST && !loss)
			loss = "Data may have been lost";
		if (incident_class(incident) != CLASS_LEADER || !incident_counts(incident))
			continue;
		shortest_ms += incident->to - incident->from;
		longest_ms = longest_ms < 0 || limit_ms < 0 ? -1 : longest_ms + limit_ms;
	}
	outage = duration_range_text(shortest_ms, longest_ms);
	ARRAY_FOR_EACH (caveat, history->caveats.items, history->caveats.count)
		add_line(screen, "warning", TERM_YELLOW, "%s", *caveat);
	if (loss)
		buf_addf(&line, "%s · ", loss);
	if (count > 0)
		buf_addf(&line, "%zu incident%s in %s", count, PLURAL(count), period);
	else if (history->caveats.count > 0)
		buf_addf(&line, "Incomplete result for %s", period);
	else
		buf_addf(&line, "No incidents %sin %s", unknown->count > 0 ? "found " : "", period);
	if (shortest_ms >= SECONDS(1))
		buf_addf(&line, " · no leader for %s", outage);
	if (unknown->count > 0)
		buf_addf(&line, " · %s unknown", gaps);
	add_line(screen, "", TERM_BOLD, "%s", buf_text(&line));
}

/* Applications can fail for much longer than the cluster has no leader. */
static void add_impact(const struct screen *screen)
{
	const struct incidents *list = &screen->history->incidents;
	_cleanup_(spans_release) struct spans failing = { 0 };
	_cleanup_free_ char *length = NULL;
	bool is_partial = false;

	ARRAY_FOR_EACH (incident, list->items, list->count) {
		is_partial |= incident_is_partial_outage(incident);
		if (incident->kind == INCIDENT_NO_LEADER || incident_is_partial_outage(incident))
			spans_add(&failing, incident->from, incident->to);
	}
	length = duration_range_text(spans_length(&failing), -1);
	if (is_partial)
		add_line(screen, "", TERM_BOLD, "Some or all requests could fail for %s", length);
}

static void add_sources(const struct screen *screen)
{
	const struct history *history = screen->history;

	for (size_t i = 0; screen->is_wide && i < history->witness_count; i++) {
		const struct witness *witness = history->witnesses[i];
		_cleanup_free_ char *covered = spans_text(screen, &witness->covered, 10);

		add_line(screen, "source", TERM_PLAIN, "the log of %s covers %s", witness->name,
		         *covered ? covered : "no period");
	}
	ARRAY_FOR_EACH (source, history->sources, history->source_count) {
		_cleanup_free_ char *oldest = time_text(source->from, history->to);
		const bool has_expired = str_equal(source->name, "events") &&
		                         history->to - history->from > MINUTES(60) &&
		                         (source->from == 0 || source->from > history->from);

		if (screen->is_wide || has_expired)
			add_line(screen, "source", TERM_PLAIN, "%s: %s%s%s", source->name,
			         source->from != 0 ? "since " : "none", source->from != 0 ? oldest : "",
			         has_expired ? " (Kubernetes usually keeps them for an hour)" : "");
	}
	if (!history->is_live || screen->is_wide)
		add_line(screen, "source", TERM_PLAIN, "%" PRId64 " line%s read, %" PRId64 " not understood",
		         history->lines, PLURAL(history->lines), history->lines_not_understood);
}

static void add_limits(const struct screen *screen, const struct spans *unknown)
{
	_cleanup_free_ char *gaps = spans_text(screen, unknown, screen->is_wide ? 100 : 2);
	const size_t length = screen->out->len;
	size_t hidden = 0;

	buf_addc(screen->out, '\n');
	ARRAY_FOR_EACH (row, screen->rows, screen->row_count)
		hidden += row->is_hidden ? row->times : 0;
	if (hidden > 0)
		add_line(screen, "omitted", TERM_PLAIN, "%zu more entr%s; use -o wide", hidden,
		         hidden == 1 ? "y" : "ies");
	if (unknown->count > 0)
		add_line(screen, "unknown", TERM_PLAIN, "%s", gaps);
	add_sources(screen);
	ARRAY_FOR_EACH (note, screen->history->notes.items, screen->history->notes.count)
		add_line(screen, "note", TERM_PLAIN, "%s", *note);
	if (screen->out->len == length + 1)
		buf_truncate(screen->out, length);
}

/* ------------------------------------------------------------------------------------------ incidents */

/* A long command is cut, so that a run takes one line. `column` is where the text starts. */
static char *text_of(const struct screen *screen, const struct incident *incident, size_t times, size_t column)
{
	_cleanup_free_ char *text = incident_text(incident, times);
	struct buf cut = BUF_TEXT;

	if (screen->is_wide || incident->kind != INCIDENT_RUN || incident->is_ongoing)
		return TAKE(text);
	term_add_cut(&cut, screen->term, text, screen->width - column);
	return buf_detach(&cut);
}

static void add_quotes(const struct screen *screen, const struct incident *incident)
{
	for (size_t i = 0; screen->is_wide && i < incident->quote_count; i++) {
		const struct quote *quote = &incident->quotes[i];
		_cleanup_free_ char *time = time_text(quote->at, incident->from), *text = redact_quote(quote->text);

		add_line(screen, "    seen", TERM_DIM, "%s %s: %s", time, quote->source, text);
	}
}

static void add_related(const struct screen *screen, const struct incident *incident)
{
	for (size_t i = 0; i < incident->related_count && (screen->is_wide || i < RELATED_SHOWN); i++) {
		const struct incident *other = incident->related[i];
		_cleanup_free_ char *time = time_text(other->from, incident->from),
		                    *text = text_of(screen, other, 1, 2 * LABEL_WIDTH);
		_cleanup_free_ char *label = xasprintf("%8s", incident_relation(incident, other));
		const bool is_last_shown =
		    !screen->is_wide && i + 1 == RELATED_SHOWN && incident->related_count > RELATED_SHOWN;

		if (is_last_shown)
			replace_string(&text,
			               xasprintf("%s (and %zu more)", text, incident->related_count - RELATED_SHOWN));
		add_line(screen, label, TERM_PLAIN, "%s %s", time, text);
		add_quotes(screen, other);
	}
}

/* Returns how important it is to show the incident. */
static int rank_of(const struct incident *incident)
{
	if (incident->kind == INCIDENT_NO_LEADER || incident->kind == INCIDENT_RESTORE || incident->is_ongoing ||
	    incident_is_loss(incident))
		return 3;
	if (!incident_counts(incident))
		return 0;
	return incident->agent_count == 1 && !incident->detail ? 1 : 2;
}

static void add_row(const struct screen *screen, const struct row *row)
{
	static const enum term_style styles[] = { TERM_PLAIN, TERM_YELLOW, TERM_YELLOW, TERM_RED };
	const struct incident *incident = row->longest;
	_cleanup_free_ char *time = time_text(row->first->from, row->first->from);
	_cleanup_free_ char *last = time_text(row->last->from, row->first->from);
	_cleanup_free_ char *text = text_of(screen, incident, row->times, LABEL_WIDTH);

	add_line(screen, time, styles[rank_of(incident)], "%s%s%s", text, row->times > 1 ? "; last at " : "",
	         row->times > 1 ? last : "");
	add_quotes(screen, incident);
	if (screen->is_wide || incident_class(incident) != CLASS_CHANGE)
		add_related(screen, incident);
}

static void add_rows(const struct screen *screen)
{
	_cleanup_free_ char *day = NULL;

	ARRAY_FOR_EACH (row, screen->rows, screen->row_count) {
		_cleanup_free_ char *date = clock_format_local(row->first->from / 1000, CLOCK_DATE);
		_cleanup_free_ char *zone = clock_format_local(row->first->from / 1000, CLOCK_ZONE);

		if (row->is_hidden)
			continue;
		if (!day)
			buf_addc(screen->out, '\n');
		if (!str_equal(date, day))
			add_line(screen, "", TERM_BOLD, "%s %s", date, zone);
		replace_string(&day, TAKE(date));
		add_row(screen, row);
	}
}

/* --------------------------------------------------------------------------------------------- layout */

static bool has_row(const struct screen *screen, const struct incident *incident)
{
	return !incident->is_cited ||
	       (screen->is_wide && incident_class(incident) == CLASS_CHANGE && incident->related_count > 0);
}

/* Two periods without a leader are alike only if the same kind of event preceded them. */
static bool repeats(const struct incident *a, const struct incident *b)
{
	if (a->kind != b->kind || a->is_ongoing || b->is_ongoing || b->is_cited || incident_class(b) == CLASS_CHANGE ||
	    (a->related_count > 0) != (b->related_count > 0))
		return false;
	if (a->kind == INCIDENT_POD_FAULT || (a->related_count > 0 && a->related[0]->kind != b->related[0]->kind))
		return false;
	if (incident_class(a) == CLASS_LEADER || (a->kind == INCIDENT_STOPPED && a->is_of_agents && b->is_of_agents))
		return true;
	return a->subjects.count == b->subjects.count && a->subjects.count > 0 && a->agent_count == b->agent_count &&
	       str_equal(a->subjects.items[0], b->subjects.items[0]) &&
	       str_equal(a->subjects.items[a->subjects.count - 1], b->subjects.items[b->subjects.count - 1]);
}

static void place(struct screen *screen, const struct incident *incident)
{
	const struct incidents *list = &screen->history->incidents;
	size_t times = 0;

	ARRAY_FOR_EACH (other, list->items, list->count)
		times += !screen->is_wide && repeats(incident, other);
	ARRAY_FOR_EACH (row, screen->rows, screen->row_count)
		if (times >= REPETITIONS_MIN && repeats(row->first, incident)) {
			row->times++;
			row->last = incident;
			if (incident->to - incident->from > row->longest->to - row->longest->from)
				row->longest = incident;
			return;
		}
	*ARRAY_PUSH(screen->rows, screen->row_count) = (struct row){ incident, incident, incident, 1, false };
}

/* Hides the oldest of the least important rows, if more than `kept` are shown. A period without a leader always stays.
 */
static bool hide_row(struct screen *screen, size_t kept)
{
	struct row *least = NULL;
	size_t shown = 0;

	ARRAY_FOR_EACH (row, screen->rows, screen->row_count) {
		shown += !row->is_hidden;
		if (!row->is_hidden && (!least || rank_of(row->first) < rank_of(least->first)))
			least = row;
	}
	if (!least || shown <= kept || rank_of(least->first) == 3)
		return false;
	least->is_hidden = true;
	return true;
}

static size_t count_lines(const char *text)
{
	size_t count = 0;

	for (; *text; text++)
		count += *text == '\n';
	return count;
}

void history_screen(const struct history *history, const struct term *term, bool is_wide, struct buf *out)
{
	struct screen screen = { .history = history, .term = term, .is_wide = is_wide, .out = out };
	_cleanup_(spans_release) struct spans unknown = history_unknown(history);
	const size_t lines = term->rows > SCREEN_LINES ? term->rows - 1 : SCREEN_LINES;
	size_t length;

	screen.width = term->width > 3 * LABEL_WIDTH ? term->width : TERM_PROSE_WIDTH;
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		if (has_row(&screen, incident))
			place(&screen, incident);
	add_headline(&screen, &unknown);
	add_impact(&screen);
	history_picture(history, term, out);
	length = out->len;
	while (!is_wide && hide_row(&screen, lines))
		continue;
	do {
		buf_truncate(out, length);
		add_rows(&screen);
		add_limits(&screen, &unknown);
	} while (!is_wide && count_lines(buf_text(out)) > lines && hide_row(&screen, ROWS_MIN));
	free(screen.rows);
}
