/*
 * consul/model/logs/merged_log.h - merges the logs of several servers in chronological order. Pure.
 *
 * With timestamps=true, Kubernetes starts each log line with an RFC 3339 timestamp that has up to nine fractional
 * digits.
 */
#ifndef CONSUL_MODEL_LOGS_MERGED_LOG_H
#define CONSUL_MODEL_LOGS_MERGED_LOG_H

#include <stddef.h>
#include <stdint.h>

struct merged_line {
	int64_t second;     /* Unix time. */
	int32_t nanosecond;
	size_t server;      /* The caller's index for the server that logged the line. */
	size_t position;    /* Private to merged_log_sort. */
	char *text;         /* The line without its timestamp, with control characters replaced. */
};

struct merged_log {
	struct merged_line *items;
	size_t count;
};

#define MERGED_LOG_INIT { 0 }

/*
 * Adds the lines in `text`, which is one server's log, that are later than `after`. If `after` is NULL, adds all lines.
 * Lines without a timestamp are skipped.
 */
void merged_log_add(struct merged_log *lines, const char *text, size_t server, const struct merged_line *after);

/* Sorts the lines by time. Lines with equal times keep the order in which they were added. */
void merged_log_sort(struct merged_log *lines);

/* Returns a copy of the line. The caller frees the copy's text. */
struct merged_line merged_line_copy(const struct merged_line *line);

void merged_log_release(struct merged_log *lines);

#endif
