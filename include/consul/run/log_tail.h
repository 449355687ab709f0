/* consul/run/log_tail.h - reads and follows the logs of several servers, for `logs`. */
#ifndef CONSUL_RUN_LOG_TAIL_H
#define CONSUL_RUN_LOG_TAIL_H

#include "consul/model/logs/merged_log.h"
#include "consul/run/progress.h"

/* Describes one server whose log is read. */
struct log_source {
	char *pod;
	char *container;
	int64_t started_at;
	struct merged_line last; /* The last line that was read. Its text is NULL if there is none. */
	struct err err;          /* Why the last read of this log has failed. */
};

/* The caller sets the members of the first group, which are borrowed, and initializes the others to zero. */
struct log_tail {
	struct consul_cluster *cluster;
	const struct progress *progress;
	const struct strv *pods; /* An empty list selects all servers. */
	int64_t line_count;      /* These two members limit the first read. 0 means no limit. */
	int64_t since_ms;
	bool skips_past;  /* The first read returns no lines. */
	bool is_previous; /* Read the previous instance of each container. */
	bool unfolds;     /* Apply log_unfold. */
	bool follows;     /* The caller will read again. */

	struct log_source *sources; /* merged_line.server is an index of this array. */
	size_t source_count;
	int64_t reads;
	int64_t begun_s; /* The time of the first read, by the API server's clock. */
};

/*
 * Adds the new lines of all servers to *ret_lines, sorted by time. Blocks. Each call after the first waits for a
 * second, and also finds new servers. An unreadable log only sets the source's `err`, unless no log has ever been
 * readable.
 */
int log_tail_read(struct log_tail *tail, struct merged_log *ret_lines, struct err *err)
	__attribute__((warn_unused_result));
void log_tail_release(struct log_tail *tail);

#endif
