/*
 * consul/model/logs/app_log.h - finds the errors about Consul in an application's log, and the application's failed
 * requests in the logs of agents, and determines whether those errors have ended. Pure.
 */
#ifndef CONSUL_MODEL_LOGS_APP_LOG_H
#define CONSUL_MODEL_LOGS_APP_LOG_H

#include "consul/model/logs/log_groups.h"
#include "consul/model/redact.h"
#include "util/fact.h"

/* The kind tells which part of the application's path to Consul an error is about. */
enum app_line_kind {
	APP_LINE_PLAIN,
	APP_LINE_SUCCESS, /* A request to Consul has succeeded. */
	APP_LINE_ERROR,   /* An error of none of the following kinds. */
	APP_LINE_SERVER,
	APP_LINE_ADDRESS,
	APP_LINE_TIMEOUT,
	APP_LINE_TLS,
	APP_LINE_TOKEN,
	APP_LINE_REGISTRATION,
	APP_LINE_LOOKUP,
	APP_LINE_MISSING,   /* A key or another object does not exist. Consul does not log that as an error. */
	APP_LINE_LOCK_LOST, /* This event is only quoted, because it is not a lasting fault. */
};

struct app_line {
	enum app_line_kind kind;
	int64_t at;
	char *words;  /* Safe to print. NULL if the line is not about Consul. */
	char *logger; /* The container of the application, or the pod of the agent. */
	bool is_of_agent, is_proof;
	bool is_vague; /* A working application can log such an error too. */
	bool is_of_consul; /* The line has Consul's address or wording, and not just its name. */
	/* These parts of "AccessorID 'ACCESSOR' lacks permission 'RESOURCE:ACCESS' on "SEGMENT"" may be NULL. */
	char *accessor, *resource, *access, *segment;
};

/* The errors of one container that name neither Consul nor another host, such as "curl: not found". */
struct app_other_errors {
	struct log_times times;
	char *words, *logger; /* The last line, safe to print, and its container. */
	bool is_known;        /* That line has a wording that many programs use, such as "Permission denied". */
};

struct app_log {
	struct app_line *lines; /* Oldest first. */
	size_t count;
	struct app_other_errors others;
	int64_t read_from; /* All logs were read from this time on. 0 if that is unknown. */
};

struct app_log_source {
	const char *logger;
	const char *sender;   /* For the log of an agent, the application's IP address. Otherwise NULL. */
	const char *accessor; /* If not NULL, lines are selected by this token instead, which other pods may share. */
	const char *host;     /* The host in the application's Consul address, or NULL. */
	int64_t port, grpc_port;
	const char *own_address;
	const struct strv *addresses; /* The IP addresses that lead to Consul, or NULL. */
	bool is_watched;      /* The lines are about requests that failed while the plugin was watching. */
	bool is_proof;        /* The lines prove a current fault, and not just a single failure among successes. */
	bool has_nameservers; /* The pod's resolver could be Consul, so all failed lookups are relevant. */
};

/* Adds the lines of a log that was read with timestamps. */
void app_log_add(struct app_log *log, const struct app_log_source *source, struct redactor *redactor, const char *text);
void app_log_release(struct app_log *log);

struct app_error {
	const struct app_line *line; /* The newest line of the kind, or NULL. */
	struct fact is_current;      /* Yes if the error keeps recurring, and no if the log shows that it has ended. */
	struct log_times streak;     /* The lines since the last long pause. */
	bool is_last_word;           /* The application has logged only errors since. */
	bool has_gone_on;            /* Any line follows the first such error, however soon. */
	bool was_retried;
	bool is_recurring; /* Such errors keep appearing, whatever the application logs in between. */
	bool is_confirmed; /* An agent has logged such an error too. */
	bool is_overdue; /* The error has not recurred for much longer than its earlier pauses. */
};

struct app_error app_log_error(const struct app_log *log, enum app_line_kind kind, int64_t now_s);

/* Returns the other errors if they have repeated and have not stopped, and otherwise NULL. */
const struct app_other_errors *app_log_other_errors(const struct app_log *log, int64_t now_s);

/* Returns the pause between the last two events in the application's own log, or 0. */
int64_t app_log_last_pause(const struct app_log *log);

/* Returns whether a line of an agent reports a failed request. The read of a missing object is no failure. */
bool app_log_is_failed_request(const char *text);

/* Returns whether a request to a sidecar agent may come from a readiness probe, or from the plugin itself. */
bool app_log_is_probe(const char *url);

/* Returns whether the text has the word "consul", also in a name such as consulHost, but not as part of "consultant". */
bool text_mentions_consul(const char *text);

/* Returns yes for an address or the wording of Consul, and unknown for a line that only has the word "consul". */
struct fact app_line_is_about_consul(const struct app_log_source *source, const char *text);

/* Returns whether the line has the address of something other than Consul. */
bool app_line_names_other_host(const struct app_log_source *source, const char *text);

#endif
