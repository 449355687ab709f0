/*
 * consul/model/logs/log_patterns.h - the single table of known Consul log lines and their causes. Pure.
 *
 * Errors are quoted whether or not they are in the table (consul/model/logs/log_groups.h). The table adds causes and
 * fixes, identifies harmless lines, and explains why a server does not start (consul/observe/diagnostics/data_dir.h).
 */
#ifndef CONSUL_MODEL_LOG_PATTERNS_H
#define CONSUL_MODEL_LOG_PATTERNS_H

#include <stdbool.h>

#include "consul/model/logs/log_entry.h"
#include "consul/model/logs/log_groups.h"
#include "consul/model/logs/startup_error.h"
#include "cure_ids.h"

/*
 * The plugin tests an auth method by sending logins to this path. These logins always fail, so their log lines are
 * ignored.
 */
#define LOG_TEST_LOGIN_PATH "/v1/acl/login?kubectl-consul-test"

/* Gossip can take this long to accept a server that has returned at a new address. */
#define LOG_RETURN_S ((int64_t)120)

/* These are the words with which Consul's log verifier reports damage. */
#define LOG_CHECKSUM_FAILED "verification checksum FAILED"

/* These are the reasons, visible in a log, why clients cannot get a token or a certificate. */
enum log_credential_fault {
	LOG_FAULT_NONE,
	LOG_FAULT_OWN_TOKEN,    /* Consul does not recognize the token of the agent that logs the line. */
	LOG_FAULT_REVIEWER,     /* Kubernetes rejects the JWT that an auth method uses to verify logins */
	LOG_FAULT_TRUST_DOMAIN, /* an agent requests mesh certificates for a former trust domain */
};

/* An event is what a line proves about the agent that logs it, or about the line's subject. */
enum log_event {
	LOG_EVENT_NONE,
	LOG_EVENT_TIMED_OUT,    /* The follower no longer hears from the leader, whose address is the subject. */
	LOG_EVENT_CAMPAIGNS,    /* The server has become a candidate. */
	LOG_EVENT_NO_LEADER,    /* The agent still has no leader. */
	LOG_EVENT_FOLLOWS,      /* The subject is the leader's address, if the follower knows it. */
	LOG_EVENT_WON,
	LOG_EVENT_SERVES,       /* The new leader has applied its log. */
	LOG_EVENT_ANNOUNCED,    /* The subject was elected. Gossip can deliver this message late. */
	LOG_EVENT_LEADS,        /* Only the leader logs this line. */
	LOG_EVENT_LOST_CONTACT, /* The leader has not reached a follower for the time in the field "time". */
	LOG_EVENT_LOST_QUORUM,
	LOG_EVENT_DEPOSED,      /* The leader has met a server with a newer term, and must step down. */
	LOG_EVENT_STEPPED_DOWN,
	LOG_EVENT_NO_ROUTE,     /* The follower cannot forward a request, because gossip does not list the leader. */
	LOG_EVENT_SILENT,       /* The subject has not responded to one request. */
	LOG_EVENT_IS_SERVER,    /* The subject is a server. */
	LOG_EVENT_JOINED,       /* This and the next two events are gossip's view of the subject. */
	LOG_EVENT_LEFT,
	LOG_EVENT_FAILED,
	LOG_EVENT_STARTED,      /* The field "index" is 0 if the server has no data. */
	LOG_EVENT_START_FAILED,
	LOG_EVENT_STOPPING,
	LOG_EVENT_EXITED,
	LOG_EVENT_RESTORED,
	LOG_EVENT_RECOVERED,
	LOG_EVENT_CANNOT_STORE,
	LOG_EVENTS,
};

/* The role is the question that a row answers. A line can match one row of each role. */
enum log_role {
	LOG_ROLE_ERROR,         /* What does the warning or error mean? */
	LOG_ROLE_SUCCESS,       /* Which earlier errors has the line resolved? */
	LOG_ROLE_MEMBER,        /* How does gossip fail with the member whose name follows words[0]? */
	LOG_ROLE_REQUEST,       /* Is the line about a failed HTTP request? */
	LOG_ROLE_REQUEST_ERROR, /* Why has that request failed? */
	LOG_ROLE_RUNNING,
	LOG_ROLE_STOP_SIGNAL,
	LOG_ROLE_JOIN_RETRY,
	LOG_ROLE_DEPOSED_BY_NONVOTER,
};

struct log_pattern {
	enum log_role role;
	enum log_event event;             /* If this is set, words[0] is the start of the message. */
	const char *subject;              /* The key of the event's subject, "" if it follows words[0], or NULL. */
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
	bool follows_return;              /* The line is normal for LOG_RETURN_S after a server has started. */
	enum cure_id cure;                /* What to do about the cause. See consul/health/cure.h. */
	const char *command;              /* The plugin command that fixes the error if deploy created the cluster. */
	const char *const *resolves;      /* An earlier error that contains one of these strings has ended. */
	enum machine_symptom symptom;
	enum request_failure failure;
	const char *setting;              /* The agent's setting that rejects the request, or NULL. */
};

/* Returns the first pattern of the role that the text matches, or NULL. The text may be NULL. */
const struct log_pattern *log_pattern_find(enum log_role role, const char *text);
#define log_pattern_of(line) log_pattern_find(LOG_ROLE_ERROR, line)

/* Returns the pattern of the event that the entry reports, or NULL. Is fast enough to call for every line of a log. */
const struct log_pattern *log_event_of(const struct log_entry *entry);

/* Returns the name or address that the event is about as a new string, or NULL. It is not safe to print. */
char *log_event_subject(const struct log_pattern *sign, const struct log_entry *entry) __attribute__((warn_unused_result));

/*
 * Returns whether the pattern means that the servers cannot issue tokens or certificates, regardless of which client
 * sent the request.
 */
bool log_pattern_stops_clients(const struct log_pattern *sign);

#endif
