#include "consul/model/logs/log_origin.h"

#include <ctype.h>
#include <fnmatch.h>

#include "util/clock.h"
#include "util/str.h"

#define NAME_BYTES_MAX 253

static size_t name_length(const char *text)
{
	const unsigned char *at = (const unsigned char *)text;
	size_t length = 0;

	while (length < NAME_BYTES_MAX && (isalpha(*at) || isdigit(*at) || *at == '-' || *at == '.' || *at == '_'))
		at++, length++;
	return length;
}

/* Returns the value of a label or field, as in the records of Loki, Fluent Bit, OpenTelemetry and journald. */
static const char *origin_in_record(const char *line)
{
	static const char *const keys[] = {
		"pod",       "pod_name", "k8s.pod.name",  "kubernetes.pod_name", "kubernetes.pod.name",
		"PodName",   "podName",  "logStreamName", "@logStream",          "_pod_name_",
		"_HOSTNAME", "hostname", "host"
	};

	ARRAY_FOR_EACH (key, keys, ARRAY_SIZE(keys)) {
		const char *value = log_find_value(line, *key);

		if (*value == '{')
			value = log_find_value(value, "name");
		value += strspn(value, "[\"");
		if (name_length(value) > 0)
			return value;
	}
	return "";
}

/* Returns the start of the next cell, or NULL. */
static const char *next_cell(const char *at, char delimiter)
{
	for (bool is_quoted = false; *at && (is_quoted || *at != delimiter); at++)
		is_quoted ^= *at == '"';
	return *at ? at + 1 : NULL;
}

bool log_read_header(const char *line, struct log_column *ret)
{
	static const char *const names[] = { "pod",         "*[._]pod",    "*podname", "*pod?name",
		                             "*pod?name.*", "*logstream*", "host",     "*hostname",
		                             "host.name",   "computer",    "server",   "labels" };
	const char delimiter = line[strcspn(line, ",;\t|")];

	ARRAY_FOR_EACH (wanted, names, delimiter ? ARRAY_SIZE(names) : 0) {
		size_t index = 0;

		for (const char *at = line; at; at = next_cell(at, delimiter), index++) {
			const char *start = at + strspn(at, "\xef\xbb\xbf\xfe\xff\" ");
			_cleanup_free_ char *name = str_trim(start, strcspn(start, "\",;\t|"));

			if (fnmatch(*wanted, name, FNM_CASEFOLD) == 0) {
				*ret = (struct log_column){ delimiter, index };
				return true;
			}
		}
	}
	return false;
}

/* Returns HOST in syslog's "HOST consul[PID]: ", or the word that most resembles "consul-0", for stern and CSV. */
static const char *origin_in_columns(const char *at, const char *end)
{
	const char *found = "", *previous = NULL;

	for (int best = 0; at < end; at++) {
		const size_t length = name_length(at);
		const bool is_word = isalpha((unsigned char)*at);
		int rank = is_word ? (isdigit((unsigned char)at[length - 1]) ? 4 : 0) + !!memchr(at, '-', length) : 0;

		if (is_word && previous && (at[length] == '[' || str_starts_with(at + length, ": ")))
			return previous;
		rank += rank > 0 && memmem(at, length, "consul", strlen("consul")) ? 2 : 0;
		rank += rank > 4 && at[length - 2] == '-' ? 3 : 0; /* An ordinal, unlike in "consul-dc1". */
		found = rank > best ? at : found;
		best = rank > best ? rank : best;
		previous = at[length] == ' ' ? at : previous;
		at += length;
	}
	return found;
}

/* Searches the columns of a CSV row that follow the quoted entry. */
static const char *origin_after_entry(const char *at)
{
	while ((at = strchr(at, '"')) && at[1] == '"')
		at += 2;
	return at && (at[1] == ',' || at[1] == ';') ? origin_in_columns(at, at + strlen(at)) : "";
}

const char *log_origin(const char *line, const struct log_entry *entry, struct log_column column, size_t *ret_length)
{
	const size_t prefix = (size_t)(entry->start - line), own = entry->is_json ? strlen("{\"") : 0;
	const char *origin = prefix > 5 && memcmp(line, "[pod/", 5) == 0 ? line + 5 : "";
	const char *cell = column.delimiter ? line : NULL;
	const bool is_record = !*origin && (*line == '{' || memchr(line, '=', prefix));

	for (size_t i = 0; cell && i < column.index; i++)
		cell = next_cell(cell, column.delimiter);
	if (cell)
		origin = str_starts_with(cell, "\"{") ? origin_in_record(cell) : cell + strspn(cell, "\" ");
	else if (is_record || (!*origin && prefix > own && memchr(line, '{', prefix - own)))
		origin = origin_in_record(line);
	if (!*origin && !is_record)
		origin = origin_in_columns(line, entry->start);
	if (!*origin && !is_record && (cell = strstr(entry->message, ",\"{"))) /* A later column has the labels. */
		origin = origin_in_record(cell);
	if (!*origin && !is_record && memchr(line, '"', prefix))
		origin = origin_after_entry(entry->start);
	*ret_length = name_length(origin);
	return origin;
}

bool log_is_continuation(const char *line)
{
	const char *rest = str_starts_with(line, "[pod/") ? strstr(line, "] ") : strstr(line, "]: ");
	int64_t at_ms;

	if (rest)
		line = rest + strcspn(rest, " ") + 1;
	rest = clock_scan_ms(line, &at_ms);
	if (rest)
		line = rest + (*rest == ' ');
	/* An indented line with a level is an entry in another format. */
	if (str_has_any(line, WORDS("[INFO]", "[WARN]", "[ERR", "[DEBUG]", "@level")))
		return false;
	/* These are the end of a CSV cell that contains a newline, and the lines of a stack trace. */
	if ((*line == '"' && strchr(",;", line[1])) || line[strcspn(line, " \"(")] == '(' ||
	    str_has_any(line, WORDS("goroutine ", "created by ")))
		return true;
	return (strchr(" \t\r", *line) && !str_starts_with(line, " agent")) || str_starts_with(line, "==> ");
}
