/*
 * consul/model/log_groups.h - the warnings and errors of a log, grouped by their pattern. Pure.
 *
 * A line need not be known to count: consul/model/log_patterns.h only adds what it means. Logs are as Kubernetes gives them
 * with timestamps=true, in Consul's text or JSON format.
 */
#ifndef CONSUL_MODEL_LOG_GROUPS_H
#define CONSUL_MODEL_LOG_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/diagnostics.h"
#include "util/str.h"

/* A copy of the log in which each warning or error is one line: Consul writes lists of errors on several. */
char *log_unfold(const char *text) __attribute__((warn_unused_result));

/* What a warning or error says, without its time and level; NULL for other lines. line has no timestamp of Kubernetes. */
char *log_line_words(const char *line) __attribute__((warn_unused_result));

/* The words with "#" for numbers, addresses and ids. Lines with the same pattern say the same. */
char *log_words_pattern(const char *words) __attribute__((warn_unused_result));

/* Whether the words have this name or address as a whole. NULL: no. */
bool log_words_name(const char *words, const char *name);

/*
 * Fills a recent_log of zeros. Servers that stop and start cause errors in the others' logs, until settled_at. agents: the
 * addresses of the cluster's agents; what another address causes is no trouble of the server. NULL: all are agents.
 */
void recent_log_read(const char *text, int64_t settled_at, const struct strv *agents, struct recent_log *ret_log);

/* The server has logged it again and again since the servers have settled, and the next line is not overdue. */
bool log_group_goes_on(const struct log_group *group, int64_t now_s);

/* Less: it is recent enough to be quoted for a fault that is known from elsewhere. */
bool log_group_is_recent(const struct log_group *group, int64_t now_s);

#endif
