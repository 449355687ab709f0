/*
 * consul/model/logs/log_patterns.h - the one table of Consul's log lines and their causes. Pure.
 *
 * Errors are quoted whether the table has them or not (consul/model/logs/log_groups.h). It adds causes and cures, says which
 * lines are harmless, and why a server does not start (consul/observe/data_dir.h).
 */
#ifndef CONSUL_MODEL_LOG_PATTERNS_H
#define CONSUL_MODEL_LOG_PATTERNS_H

#include <stdbool.h>

#include "consul/model/logs/log_groups.h"
#include "consul/model/logs/startup_error.h"

/* The path of the logins with which the plugin tests an auth method. They always fail, and their log lines are ignored. */
#define LOG_TEST_LOGIN_PATH "/v1/acl/login?kubectl-consul-test"

/* A line that shows why clients lack a credential. */
enum log_credential_fault {
	LOG_FAULT_NONE,
	LOG_FAULT_OWN_TOKEN,    /* Consul does not know the token of the agent that logs the line */
	LOG_FAULT_REVIEWER,     /* Kubernetes rejects the JWT of an auth method */
	LOG_FAULT_TRUST_DOMAIN, /* an agent requests mesh certificates for a former trust domain */
};

struct log_pattern {
	const char *words[2];             /* a line must have both */
	enum startup_error startup_error; /* if Consul does not start */
	enum log_error_kind log_error;    /* if it runs */
	enum log_meaning meaning;
	bool may_be_of_stranger;          /* it means LOG_OF_CLIENT if it names a sender that is no agent */
	bool is_of_any_agent;             /* the cause also holds in the log of a client agent */
	const char *cause;                /* of the error; NULL: the line says all that is known */
	enum log_credential_fault credential_fault;
	bool is_guess;                    /* the line does not prove that cause */
	const char *cure;                 /* the command of this program that cures it, if deploy made the cluster */
};

/* The first sign that the line has; NULL: none. */
const struct log_pattern *log_pattern_of(const char *line);

/* Returns whether the line shows that the servers issue no tokens or certificates, regardless of the sender. */
bool log_pattern_stops_clients(const struct log_pattern *sign);

/* If the line tells of a success: words of the earlier errors that it ends, followed by NULL. Else NULL. */
const char *const *log_pattern_ended_by(const char *line);

#endif
