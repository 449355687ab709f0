/*
 * consul/model/log_patterns.h - the one table of Consul's log lines and their causes. Pure.
 *
 * `health` counts the errors of running servers, `logs --errors` names their causes, and `health` and `recover` learn from
 * it why a server does not start (consul/observe/data_dir.h).
 */
#ifndef CONSUL_MODEL_LOG_PATTERNS_H
#define CONSUL_MODEL_LOG_PATTERNS_H

#include <stdint.h>

#include "consul/model/diagnostics.h"
#include "consul/model/startup_error.h"

struct log_pattern {
	const char *words[2];             /* a line must have both */
	enum startup_error startup_error; /* if Consul does not start */
	enum log_error_kind log_error;    /* if it runs */
	const char *cause;                /* of the error */
};

/* The first sign that the line has; NULL: none. */
const struct log_pattern *log_pattern_of(const char *line);

/*
 * Counts the errors in text, a log with Kubernetes' timestamps. Elections, gossip and TLS count only after settled_at:
 * servers that stop and start cause such lines.
 */
void log_patterns_count(const char *text, int64_t settled_at, struct recent_log *ret_log);

#endif
