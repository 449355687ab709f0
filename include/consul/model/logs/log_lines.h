/* consul/model/logs/log_lines.h - the parts of a line of Consul's log, in its text or JSON format. Pure. */
#ifndef CONSUL_MODEL_LOG_LINES_H
#define CONSUL_MODEL_LOG_LINES_H

#include <stdbool.h>

/* A copy of the log in which each warning or error is one line: Consul writes lists of errors on several. */
char *log_unfold(const char *text) __attribute__((warn_unused_result));

/* What a warning or error says, without its time and level; NULL for other lines. line has no timestamp of Kubernetes. */
char *log_line_words(const char *line) __attribute__((warn_unused_result));

/* The words with "#" for numbers, addresses and ids. Lines with the same pattern say the same. */
char *log_words_pattern(const char *words) __attribute__((warn_unused_result));

/* Whether the words have this name or address as a whole. NULL: no. */
bool log_words_name(const char *words, const char *name);

/* The value of key=value or key="value" in the words. New string; NULL: they have none. */
char *log_words_field(const char *words, const char *key) __attribute__((warn_unused_result));

/* The IP address from which the request or connection in the words came. New string; NULL: they name none. */
char *log_words_sender(const char *words) __attribute__((warn_unused_result));

/* They say that a health check fails. */
bool log_words_are_of_check(const char *words);

#endif
