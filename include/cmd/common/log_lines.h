/*
 * cmd/common/log_lines.h - the logs of several servers as one, by time. Pure.
 *
 * Each line of a log as Kubernetes gives it (timestamps=true) begins with its time, RFC 3339 with up to nine digits of a
 * second's fraction.
 */
#ifndef CMD_COMMON_LOG_LINES_H
#define CMD_COMMON_LOG_LINES_H

#include <stddef.h>
#include <stdint.h>

struct log_line {
	int64_t second;     /* since 1970 */
	int32_t nanosecond;
	size_t server;      /* whose it is: an index of the caller's */
	char *text;         /* without the time; fit to be shown */
};

struct log_lines {
	struct log_line *items;
	size_t count;
};

#define LOG_LINES_INIT { 0 }

/*
 * Adds the lines of text, one server's log, that are later than after (NULL: all of them). Lines without a
 * time are left out.
 */
void log_lines_add(struct log_lines *lines, const char *text, size_t server, const struct log_line *after);

/* By time; lines of the same time stay in the order in which they were added. */
void log_lines_sort(struct log_lines *lines);

/* A copy, owned by the caller. */
struct log_line log_line_copy(const struct log_line *line);

void log_lines_release(struct log_lines *lines);

#endif
