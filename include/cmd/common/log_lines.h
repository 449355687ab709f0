/*
 * cmd/common/log_lines.h - merges the logs of several servers in chronological order. This module sends no requests.
 *
 * With timestamps=true, Kubernetes starts each log line with an RFC 3339 timestamp that has up to nine fractional
 * digits.
 */
#ifndef CMD_COMMON_LOG_LINES_H
#define CMD_COMMON_LOG_LINES_H

#include <stddef.h>
#include <stdint.h>

struct log_line {
	int64_t second;     /* Unix time. */
	int32_t nanosecond;
	size_t server;      /* The caller's index for the server that logged the line. */
	char *text;         /* The line without its timestamp, with control characters replaced. */
};

struct log_lines {
	struct log_line *items;
	size_t count;
};

#define LOG_LINES_INIT { 0 }

/*
 * Adds the lines in `text`, which is one server's log, that are later than `after`. If `after` is NULL, adds all lines.
 * Lines without a timestamp are skipped.
 */
void log_lines_add(struct log_lines *lines, const char *text, size_t server, const struct log_line *after);

/* Sorts the lines by time. Lines with equal times keep the order in which they were added. */
void log_lines_sort(struct log_lines *lines);

/* Returns a copy of the line. The caller frees the copy's text. */
struct log_line log_line_copy(const struct log_line *line);

void log_lines_release(struct log_lines *lines);

#endif
