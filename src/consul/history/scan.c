#include "consul/history/scan.h"

#include "consul/model/logs/log_origin.h"
#include "util/clock.h"

#define LINE_BYTES_MAX   ((size_t)16 * 1024) /* The rest of a longer line is ignored. */
#define USUAL_LINE_BYTES 1024                /* A longer line is searched for further entries. */
#define QUOTE_BYTES_MAX  200
#define RUNS_MAX         4096
#define NAMES_MAX        512 /* The limit for the agents in one log, and for the servers that they name. */
/* After this many lines that only repeat an error, further repetitions extend an earlier clue. */
#define REPEATS_KEPT 32
/* If this many different messages are among the longest lines, a pager or a terminal has cut the lines to its width. */
#define CUT_MESSAGES        3
#define MESSAGE_START_BYTES 16

/* A stream is the part of the log that one agent wrote. */
struct stream {
	char *origin; /* The pod or host in the lines' prefix, or "". */
	struct witness *witness;
	struct span seen;   /* The first and last time since the agent's latest start. */
	int64_t paused_at;  /* The last line before the latest pause. */
	int64_t last_at;    /* The time of the line that was read last. */
	int64_t started_at; /* A start whose preceding pause has not been read yet, or 0. */
	size_t repeats;
	bool has_information; /* The log has other lines than warnings and errors. */
	bool is_newest_first;
	bool has_ended; /* Another log without prefixes has followed in the same file. */
};

struct log_scan {
	struct history *history;
	char *name;
	struct stream *streams, *current;
	size_t stream_count;
	struct log_column column;
	int64_t lines_before, not_understood_before; /* The history's counts before this log. */
	size_t widest;                               /* The length of the longest line. */
	struct strv widest_messages;                 /* How the messages in the lines of that length start. */
	size_t length;
	char line[LINE_BYTES_MAX + 1];
};

static struct stream *add_stream(struct log_scan *scan, const char *origin, size_t length)
{
	struct stream *stream = ARRAY_PUSH(scan->streams, scan->stream_count);
	_cleanup_free_ char *part =
	    scan->stream_count > 1 ? xasprintf("%s#%zu", scan->name, scan->stream_count) : xstrdup(scan->name);

	stream->origin = xstrndup(origin, length);
	stream->witness = history_add_witness(scan->history, length > 0 ? stream->origin : part);
	return stream;
}

struct log_scan *log_scan_new(struct history *history, const char *name)
{
	struct log_scan *scan = xcalloc(1, sizeof(*scan));

	scan->history = history;
	scan->name = xstrdup(name);
	scan->lines_before = history->lines;
	scan->not_understood_before = history->lines_not_understood;
	if (history->is_live)
		scan->current = add_stream(scan, "", 0);
	return scan;
}

/* Returns NULL if the log has too many agents. */
static struct stream *stream_of(struct log_scan *scan, const struct log_entry *entry)
{
	struct stream *current = scan->current;
	size_t length = 0;
	const char *origin;

	/* If lines that name no agent jump back in time, the logs of several agents were concatenated. */
	if (!scan->history->is_live && current && !*current->origin &&
	    current->last_at > current->seen.from + SECONDS(5) && entry->at_ms < current->last_at - SECONDS(30)) {
		current->has_ended = true;
		scan->current = NULL;
	}
	/* The search is slow, so it is skipped while the lines have no prefix and name no agent. */
	if (scan->current && !*scan->current->origin && !scan->column.delimiter &&
	    (scan->history->is_live || entry->start <= scan->line + 2))
		return scan->current;
	origin = log_origin(scan->line, entry, scan->column, &length);
	ARRAY_FOR_EACH (stream, scan->streams, scan->stream_count)
		if (strncmp(stream->origin, origin, length) == 0 && !stream->origin[length] && !stream->has_ended)
			return stream;
	if (scan->stream_count < (str_starts_with(entry->module, "agent.server") ? 2 * NAMES_MAX : NAMES_MAX))
		return add_stream(scan, origin, length);
	strv_add_once(&scan->history->caveats, "the log has too many agents to read them all; export only the servers");
	return NULL;
}

/* ---------------------------------------------------------------------------------------------- clues */

static char *printable(char *text)
{
	_cleanup_free_ char *raw = text, *shown = raw ? str_visible(raw, 0) : NULL;

	return xstrdup_null(shown); /* The copy has no spare capacity. */
}

/*
 * Ends a string of JSON or CSV at its closing quotation mark or its newline, and unescapes its quotation marks. An
 * export can escape them twice or not at all, so a field's value ends with the same characters that have opened it.
 */
static void unquote(char *start)
{
	char *out = start;
	size_t opening = 0; /* The number of characters that have opened the current value, or 0 outside a value. */

	for (const char *at = start; *at; *out++ = *at++) {
		const size_t marks = strspn(at, "\\\"");
		const bool follows_key = out > start && out[-1] == '=';

		if (opening > 0 && marks >= opening && at[opening - 1] == '"') {
			at += opening - 1;
			opening = 0;
		} else if (follows_key && marks > 0 && at[marks - 1] == '"' && !strchr(",;}] \t", at[marks])) {
			at += marks - 1;
			opening = marks;
		} else if (marks > 1 && at[1] == '"') {
			at++;
		} else if (*at == '"' || (*at == '\\' && strchr("nr", at[1]))) {
			break;
		}
	}
	*out = '\0';
}

/* Ends an unquoted cell of a table. A comma within a sentence is followed by a space. */
static void end_cell(char *text, char delimiter)
{
	for (char *at = text; (at = strchr(at, delimiter)); at++)
		if (at[1] != ' ') {
			*at = '\0';
			return;
		}
}

static int64_t number_of(enum log_event event, const struct log_entry *entry)
{
	static const char *const keys[LOG_EVENTS] = {
		[LOG_EVENT_CAMPAIGNS] = "term", [LOG_EVENT_WON] = "term",          [LOG_EVENT_STARTED] = "index",
		[LOG_EVENT_EXITED] = "code",    [LOG_EVENT_LOST_CONTACT] = "time",
	};
	char *unit;
	double number = strtod(keys[event] ? log_find_value(entry->message, keys[event]) : "", &unit);

	/* A duration is "2.5s" or "500ms" in text, and is in nanoseconds in JSON. */
	if (event == LOG_EVENT_LOST_CONTACT && !str_starts_with(unit, "ms"))
		number *= *unit == 's' ? 1e3 : 1e-6;
	return number > 0 && number < 1e15 ? (int64_t)number : 0;
}

/* Returns the message and its fields. It ends at a whole word, because a part of a secret could not be redacted. */
static char *quote_of(const struct log_entry *entry, const char *subject)
{
	size_t length = strnlen(entry->message, QUOTE_BYTES_MAX);

	if (entry->is_json) {
		const size_t end = strcspn(entry->message, "\"\\");
		_cleanup_free_ char *message = xstrndup(entry->message, end < length ? end : length);

		return subject && !strstr(message, subject) ? xasprintf("%s: %s", message, subject) : TAKE(message);
	}
	while (length > 0 && entry->message[length] && entry->message[length] != ' ')
		length--;
	return xstrndup(entry->message, length);
}

static bool repeats(enum log_event event)
{
	return event == LOG_EVENT_CAMPAIGNS || event == LOG_EVENT_NO_LEADER || event == LOG_EVENT_LEADS ||
	       event == LOG_EVENT_SILENT || event == LOG_EVENT_NO_ROUTE || event == LOG_EVENT_SERVES ||
	       event == LOG_EVENT_CANNOT_STORE;
}

static bool extend_earlier_clue(struct history *history, const struct clue *clue)
{
	for (size_t back = 1; back <= history->clue_count && back <= (size_t)8 * REPEATS_KEPT; back++) {
		struct clue *known = &history->clues[history->clue_count - back];

		if (known->witness != clue->witness)
			continue;
		if (!repeats(known->event))
			return false;
		if (known->event != clue->event || !str_equal(known->subject, clue->subject))
			continue;
		if (clue->at > known->last_at + SECONDS(30) || clue->at < known->at - SECONDS(30))
			return false;
		known->at = earlier(known->at, clue->at);
		known->last_at = later(known->last_at, clue->at);
		return true;
	}
	return false;
}

/* A killed agent logs nothing, so the pause before a start is not covered. */
static void cover(struct stream *stream, int64_t at, bool is_start)
{
	struct span *seen = &stream->seen;

	if (at != stream->last_at)
		stream->is_newest_first = at < stream->last_at;
	if (at > seen->to + SECONDS(1))
		stream->paused_at = seen->to;
	if (stream->started_at != 0 && at < seen->from - SECONDS(1)) {
		spans_add(&stream->witness->covered, stream->started_at, seen->to);
		seen->to = at;
		stream->started_at = stream->paused_at = 0;
	}
	seen->from = stream->witness->lines++ == 0 ? at : earlier(seen->from, at);
	seen->to = later(seen->to, at);
	stream->last_at = at;
	is_start &= stream->witness->covered.count < RUNS_MAX;
	if (is_start && stream->is_newest_first) {
		stream->started_at = at;
	} else if (is_start && at == seen->to && stream->paused_at >= seen->from) {
		spans_add(&stream->witness->covered, seen->from, stream->paused_at);
		seen->from = at;
	}
}

static void read_event(struct log_scan *scan, const struct log_pattern *sign, const struct log_entry *entry)
{
	struct history *history = scan->history;
	struct stream *stream = scan->current;
	struct clue clue = { .event = sign->event, .witness = stream->witness, .at = entry->at_ms };
	const char *quote = str_last(scan->line, (size_t)(entry->start - scan->line), '"');
	char *message = scan->line + (entry->message - scan->line);
	const bool names_server = clue.event == LOG_EVENT_IS_SERVER || clue.event == LOG_EVENT_ANNOUNCED;

	if (!entry->is_json && quote && quote + 1 + strspn(quote + 1, " ") == entry->start)
		unquote(message);
	else if (!entry->is_json && entry->start > scan->line && strchr(",;\t", entry->start[-1]))
		end_cell(message + strlen(sign->words[0]), entry->start[-1]);
	clue.subject = printable(log_event_subject(sign, entry));
	if (names_server && clue.subject && history->servers.count < NAMES_MAX)
		strv_add_once(&history->servers, clue.subject);
	stream->repeats = repeats(clue.event) ? stream->repeats + 1 : 0;
	if (clue.event == LOG_EVENT_IS_SERVER ||
	    (stream->repeats > REPEATS_KEPT && extend_earlier_clue(history, &clue))) {
		free(clue.subject);
		return;
	}
	if (clue.event == LOG_EVENT_JOINED || clue.event == LOG_EVENT_LEFT || clue.event == LOG_EVENT_FAILED) {
		const char *space = strchr(entry->message + strlen(sign->words[0]), ' ');

		clue.place = space ? printable(log_copy_word(space + 1)) : NULL;
	}
	clue.number = number_of(clue.event, entry);
	clue.text = quote_of(entry, clue.subject);
	clue.order = stream->is_newest_first ? SIZE_MAX - (size_t)history->lines : (size_t)history->lines;
	/* In an unsorted log, only the events show the order within a millisecond. */
	if (clue.event == LOG_EVENT_TIMED_OUT || clue.event == LOG_EVENT_LOST_CONTACT ||
	    clue.event == LOG_EVENT_LOST_QUORUM || clue.event == LOG_EVENT_STARTED)
		clue.order = clue.event == LOG_EVENT_LOST_QUORUM ? 1 : 0;
	history_add_clue(history, clue);
}

/* ---------------------------------------------------------------------------------------------- lines */

static void note_width(struct log_scan *scan, size_t width, const struct log_entry *entry)
{
	_cleanup_free_ char *start = NULL;

	if (width > scan->widest) {
		scan->widest = width;
		strv_release(&scan->widest_messages);
	}
	if (width < scan->widest || width == LINE_BYTES_MAX || scan->widest_messages.count == CUT_MESSAGES)
		return;
	if (strstr(entry->message, "    ")) /* A table pads its rows to one width. */
		return;
	start = xstrndup(entry->message, strnlen(entry->message, MESSAGE_START_BYTES));
	strv_add_once(&scan->widest_messages, start);
}

static void read_line(struct log_scan *scan)
{
	const size_t width = scan->length;
	struct history *history = scan->history;
	const struct log_pattern *sign;
	struct log_entry entry;
	struct stream *stream;

	scan->line[scan->length] = '\0';
	if (scan->length > USUAL_LINE_BYTES && !history->is_live && log_has_several_entries(scan->line))
		strv_add_once(&history->caveats, "some entries were not read; export each entry on its own line");
	scan->length = 0;
	history->lines++;
	if (!log_entry_parse(scan->line, &entry) || (entry.at_ms == 0 && !clock_scan_ms(scan->line, &entry.at_ms))) {
		if (scan->stream_count > 0 || !log_read_header(scan->line, &scan->column))
			history->lines_not_understood += !log_is_continuation(scan->line);
		return;
	}
	stream = scan->current = entry.at_ms > 0 ? stream_of(scan, &entry) : NULL;
	if (!stream) {
		history->lines_not_understood++;
		return;
	}
	note_width(scan, width, &entry);
	stream->has_information |= !entry.is_problem;
	stream->witness->is_server = stream->witness->is_server || str_starts_with(entry.module, "agent.server");
	sign = log_event_of(&entry);
	cover(stream, entry.at_ms, sign && sign->event == LOG_EVENT_STARTED && !history->is_live);
	if (!history->is_live) {
		history->from = history->from != 0 ? earlier(history->from, entry.at_ms) : entry.at_ms;
		history->to = later(history->to, entry.at_ms);
	}
	if (sign)
		read_event(scan, sign, &entry);
}

int log_scan_feed(void *context, const void *data, size_t length, struct err *err)
{
	struct log_scan *scan = context;

	(void)err;
	for (const char *at = data; length > 0;) {
		const char *newline = memchr(at, '\n', length);
		const size_t part = newline ? (size_t)(newline - at) : length, room = LINE_BYTES_MAX - scan->length;
		const size_t kept = part < room ? part : room;

		memcpy(scan->line + scan->length, at, kept);
		scan->length += kept;
		if (!newline)
			break;
		read_line(scan);
		at = newline + 1;
		length -= part + 1;
	}
	return 0;
}

void log_scan_finish(struct log_scan *scan, struct span complete)
{
	struct history *history = scan->history;

	if (scan->length > 0)
		read_line(scan);
	ARRAY_FOR_EACH (stream, scan->streams, scan->stream_count) {
		const int64_t from = complete.from != 0 ? complete.from : stream->seen.from;

		if (!history->is_live && !stream->has_information)
			strv_addf(&history->notes, "%s has only warnings and errors, which do not show every election",
			          stream->witness->name);
		else if (from != 0)
			spans_add(&stream->witness->covered, from, complete.to != 0 ? complete.to : stream->seen.to);
		free(stream->origin);
	}
	strv_release(&scan->widest_messages);
	free(scan->streams);
	free(scan->name);
	free(scan);
}

/* The unnamed lines would count as the log of a further agent. */
static bool is_partly_named(const struct log_scan *scan)
{
	size_t named = 0;

	ARRAY_FOR_EACH (stream, scan->streams, scan->stream_count)
		named += *stream->origin != '\0';
	return named > 0 && named < scan->stream_count;
}

bool log_scan_finish_file(struct log_scan *scan, bool is_cut_off, bool is_optional)
{
	bool has_entry;

	if (scan->length > 0 && !is_cut_off)
		read_line(scan);
	scan->length = 0;
	has_entry = scan->stream_count > 0;
	if (scan->widest_messages.count == CUT_MESSAGES)
		strv_add_once(&scan->history->caveats,
		              "the lines seem to be cut off or wrapped at a fixed width, so names and events may be "
		              "wrong; redirect the log to a file instead of copying it from a pager or a terminal");
	if (is_partly_named(scan))
		strv_add_once(&scan->history->caveats,
		              "only some lines name their pod, so one agent may appear as two; export only the "
		              "messages, with one file for each pod");
	if (!has_entry && is_optional) {
		scan->history->lines = scan->lines_before;
		scan->history->lines_not_understood = scan->not_understood_before;
	}
	log_scan_finish(scan, (struct span){ 0 });
	return has_entry;
}
