/*
 * consul/model/logs/log_patterns.h - the single table of known Consul log lines and their causes. Pure.
 *
 * Errors are quoted whether or not they are in the table (consul/model/logs/log_groups.h). The table adds causes and
 * fixes, identifies harmless lines, and explains why a server does not start (consul/observe/data_dir.h).
 */
#ifndef CONSUL_MODEL_LOG_PATTERNS_H
#define CONSUL_MODEL_LOG_PATTERNS_H

#include <stdbool.h>

#include "consul/model/logs/log_groups.h"
#include "consul/model/logs/startup_error.h"

/*
 * The plugin tests an auth method by sending logins to this path. These logins always fail, so their log lines are
 * ignored.
 */
#define LOG_TEST_LOGIN_PATH "/v1/acl/login?kubectl-consul-test"

/* These are the reasons, visible in a log, why clients cannot get a token or a certificate. */
enum log_credential_fault {
	LOG_FAULT_NONE,
	LOG_FAULT_OWN_TOKEN,    /* Consul does not recognize the token of the agent that logs the line. */
	LOG_FAULT_REVIEWER,     /* Kubernetes rejects the JWT that an auth method uses to verify logins */
	LOG_FAULT_TRUST_DOMAIN, /* an agent requests mesh certificates for a former trust domain */
};

struct log_pattern {
	const char *words[2];             /* A line matches if it contains both strings. */
	enum startup_error startup_error; /* The error that the line indicates if Consul fails to start. */
	enum log_error_kind log_error;    /* The meaning if Consul is running. */
	enum log_meaning meaning;
	/* The line counts as LOG_OF_CLIENT if its source address is not an agent's. */
	bool may_be_of_stranger;
	bool is_of_any_agent;             /* The cause is valid for client agents as well as for servers. */
	const char *cause;                /* The cause of the error, or NULL if the line itself is all that is known. */
	enum log_credential_fault credential_fault;
	bool is_guess;                    /* The line suggests the cause but does not prove it. */
	const char *cure;                 /* The plugin command that fixes the error if deploy created the cluster. */
};

/* Returns the first pattern that the line matches, or NULL. */
const struct log_pattern *log_pattern_of(const char *line);

/*
 * Returns whether the pattern means that the servers cannot issue tokens or certificates, regardless of which client
 * sent the request.
 */
bool log_pattern_stops_clients(const struct log_pattern *sign);

/*
 * If the line reports a success, returns a NULL-terminated list of strings. An earlier error that contains one of these
 * strings is resolved by that success. Returns NULL for any other line.
 */
const char *const *log_pattern_ended_by(const char *line);

#endif
