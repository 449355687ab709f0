#include "consul/model/logs/container_log.h"

#include "consul/model/logs/log_lines.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/redact.h"
#include "util/str.h"

/*
 * An error that is more than this many lines from the end of the log is ignored, because the program evidently
 * continued after it.
 */
#define ERROR_LINES_BACK ((size_t)40)
#define NO_LINE          SIZE_MAX
#define NEAR_END_S       ((int64_t)30)

/* The entry point of the official image also starts its lines with "==> ", so that mark alone proves nothing. */
static const char *const consul_marks[] = { "==> Starting Consul", "] agent",       "]  agent",
	                                    "\"@level\"",          "Usage: consul", "goroutine ",
	                                    "flag provided",       "for flag -",    NULL };

/* These levels rank how clearly a line reports an error. */
enum clarity { NO_ERROR, MAY_BE_ERROR, IS_ERROR, HAS_ERROR_LEVEL };

/*
 * Returns true if the line starts with one of the levels and a date in klog format, such as "E1228 ". Kubernetes
 * components use that format.
 */
static bool has_klog_level(const char *line, const char *levels)
{
	return *line && strchr(levels, *line) && strspn(line + 1, "0123456789") == 4;
}

static enum clarity clarity_of(const char *line)
{
	static const char *const harmless[] = { "[INFO]",      "[DEBUG]",        "[TRACE]",         "level=info",
		                                "level=debug", "level\":\"info", "level\":\"debug", NULL };
	static const char *const levels[] = { "[ERR",        "[FATAL]",     "error: ",         "fatal: ",
		                              "level=error", "level=fatal", "level\":\"error", "level\":\"fatal",
		                              NULL };
	static const char *const clear[] = { "error",          "fatal",     "exception", "failed",
		                             "failure",        "cannot ",   "can't ",    "could not",
		                             "couldn't",       "unable to", "denied",    "refused",
		                             "not permitted",  "no such ",  "not found", "timed out",
		                             "read-only file", NULL };
	static const char *const likely[] = { "unknown ",    "invalid",     "illegal",     "unexpected",
		                              "unsupported", "not defined", "forbidden",   "unauthorized",
		                              "missing",     "bad ",        "expired",     "x509: ",
		                              "must ",       "required",    "unreachable", "no route",
		                              "no space",    NULL };

	if (str_has_any_nocase(line, harmless) || strstr(line, "INFO ") || has_klog_level(line, "I"))
		return NO_ERROR;
	if (str_has_any_nocase(line, levels) || strstr(line, "ERROR") || strstr(line, "FATAL") ||
	    has_klog_level(line, "EF"))
		return HAS_ERROR_LEVEL;
	if (str_has_any_nocase(line, clear))
		return IS_ERROR;
	return str_has_any_nocase(line, likely) ? MAY_BE_ERROR : NO_ERROR;
}

bool container_line_is_error(const char *line)
{
	return clarity_of(line) >= IS_ERROR;
}

/* Returns true for the first line of a Go crash, which is followed by stack traces and registers. */
static bool begins_crash(const char *line)
{
	return str_starts_with(line, "panic: ") || str_starts_with(line, "fatal error: ") ||
	       (str_starts_with(line, "SIG") && line[strspn(line, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")] == ':');
}

/* Returns true for a line of a Java, Node.js or Python stack trace. */
static bool is_stack_frame(const char *line)
{
	const char *words = line + strspn(line, " \t");

	return words > line && (str_starts_with(words, "at ") || str_starts_with(words, "File \""));
}

/*
 * Adds the informative lines of text to lines, and stops at a crash or a stop signal. Shell trace lines, which start
 * with "+ ", are dropped because they may contain passwords. Failed requests, which include the plugin's own lookups,
 * are dropped because they do not stop Consul.
 */
static void split(const char *text, int64_t since, struct strv *lines)
{
	bool is_usage = false;

	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text), *message = log_line_message(line);
		struct log_entry entry;

		if (log_entry_parse(line, &entry) && entry.at_ms > 0 && entry.at_ms / 1000 < since &&
		    !log_pattern_find(LOG_ROLE_STOP_SIGNAL, message)) {
			strv_release(lines);
			continue;
		}
		is_usage |= str_starts_with(line, "Usage");
		if (!line[strspn(line, " \t\r")] || is_stack_frame(line) || line[0] == '+' ||
		    (is_usage && strspn(line, " \t") > 0) || log_pattern_find(LOG_ROLE_REQUEST, message))
			continue;
		if (str_starts_with(line, "goroutine "))
			return;
		strv_add(lines, line);
		if (begins_crash(line) || log_pattern_find(LOG_ROLE_STOP_SIGNAL, message))
			return;
	}
}

/* Consul prints a rejected setting after "==> " and exits. Such a line need not contain any word for an error. */
static bool is_rejection(const char *line)
{
	return str_starts_with(line, "==> ") &&
	       !str_has_any_nocase(line, WORDS("start", "running", "Log data", "> Using", "> Saved", "<=="));
}

static size_t find_error(const struct strv *lines)
{
	enum clarity best = MAY_BE_ERROR;
	size_t found = NO_LINE;

	for (size_t i = lines->count > ERROR_LINES_BACK ? lines->count - ERROR_LINES_BACK : 0; i < lines->count; i++) {
		const enum clarity clarity = clarity_of(lines->items[i]);

		if (clarity < best)
			continue;
		best = clarity;
		found = i;
	}
	return found;
}

static char *quote_lines(const struct strv *lines, size_t first, size_t last)
{
	_cleanup_free_ char *words = strv_join(&(struct strv){ lines->items + first, last - first + 1 }, " / ", " / ");

	return redact_quote(words);
}

void container_quote_read(const char *text, struct container_quote *quote)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	size_t last, before, error;
	_cleanup_free_ char *message = NULL;
	bool caught;

	split(text, quote->ended_at - NEAR_END_S, &lines);
	/* If the log no longer exists, the kubelet returns an error message as the log text, with status 200. */
	if (lines.count == 0 || str_starts_with(lines.items[0], "unable to retrieve container logs"))
		return;
	quote->has_consul = str_has_any(text, consul_marks);
	last = lines.count - 1;
	before = last > 0 ? last - 1 : 0;
	error = find_error(&lines);
	if (error == NO_LINE && is_rejection(lines.items[last]))
		error = last;
	message = log_line_message(lines.items[last]);
	caught = log_pattern_find(LOG_ROLE_STOP_SIGNAL, message);
	quote->states_error = !caught && (error != NO_LINE || begins_crash(lines.items[last]));
	if (caught)
		quote->words = redact_quote(message);
	else if (begins_crash(lines.items[last]))
		quote->words =
		    quote_lines(&lines, str_starts_with(lines.items[before], "runtime") ? before : last, last);
	else if (error != NO_LINE)
		quote->words =
		    quote_lines(&lines, error, error + (error < last && str_ends_with(lines.items[error], ":")));
	else
		quote->words = quote_lines(&lines, before, last);
}

void container_quote_release(struct container_quote *quote)
{
	free(quote->container);
	free(quote->words);
	free(quote->origin);
	free(quote->origin_object);
	*quote = (struct container_quote){ 0 };
}
