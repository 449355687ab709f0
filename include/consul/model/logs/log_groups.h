/*
 * consul/model/logs/log_groups.h - the warnings and errors of a log, grouped by their pattern. Pure.
 *
 * A line need not be known to count: consul/model/logs/log_patterns.h only adds what it means. Logs are as Kubernetes gives them
 * with timestamps=true, in Consul's text or JSON format.
 */
#ifndef CONSUL_MODEL_LOG_GROUPS_H
#define CONSUL_MODEL_LOG_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/logs/failed_request.h"
#include "consul/model/logs/machine_log.h"
#include "util/err.h"
#include "util/str.h"

/* What a running server says in its log: see consul/model/logs/log_patterns.h. */
enum log_error_kind {
	LOG_ERROR_NONE,
	LOG_ERROR_FULL,     /* no room on the data volume */
	LOG_ERROR_STORAGE,  /* another failure of raft's store */
	LOG_ERROR_SEALED,   /* after a failure the write-ahead log stores nothing until Consul restarts */
	LOG_ERROR_CHECKSUM, /* the log verifier has found damage */
	LOG_ERROR_FILES,    /* no file descriptors */
	LOG_ERROR_TLS,      /* on port 8300 */
	LOG_ERROR_GOSSIP,
	LOG_ERROR_ELECTION, /* there is a new leader */
	LOG_ERROR_KINDS,
};

/* The lines of one kind of error. */
struct log_error_count {
	int64_t count;
	int64_t first_at;
	int64_t last_at;
	char *words;       /* of the last one, fit to be shown */
	const struct log_pattern *sign; /* of that line */
};

enum log_meaning {
	LOG_FAULT,       /* also every line that is not known */
	LOG_CONSEQUENCE, /* of a missing leader or server, which has its own cause */
	LOG_OF_CLIENT,   /* a request, a health check or a stranger's connection fails */
	LOG_ROUTINE,
};

struct log_times {
	int64_t count;
	int64_t first_at;
	int64_t last_at;
	int64_t bursts;   /* lines within two seconds count as one */
	int64_t burst_at; /* when the last one began */
	int64_t longest_gap_s, second_gap_s, last_gap_s; /* between bursts */
};

struct log_sender {
	char *address;
	int64_t last_at;
};

/* The warnings or errors with one pattern; or the requests to one endpoint that fail with one error. */
struct log_group {
	char *pattern;
	char *words; /* of the last one, fit to be shown */
	enum log_meaning meaning;
	const struct log_pattern *sign; /* of a fault; NULL: it is not known */
	struct log_times all;
	struct log_times settled; /* those after the last start of a server */
	struct failed_request request; /* the last one; its endpoint is fit to be shown */
	struct log_sender *senders;    /* the latest ones */
	size_t sender_count;
	bool has_ended;    /* a later line says that what failed has succeeded */
	bool has_returned; /* it was logged again after such a line, which then proves no cure */
};

/* The last time that a member has joined gossip, after the servers had settled. */
struct member_stay {
	char *name;
	int64_t joined_at;
	int64_t failed_at; /* 0: not since */
};

/* The lines that report one symptom of one machine. They belong to no group. */
struct machine_lines {
	char *name;
	enum machine_symptom symptom;
	char *words; /* of the last line; safe to print */
	struct log_times times;
};

struct recent_log {
	struct log_error_count of[LOG_ERROR_KINDS];
	struct log_group *groups;
	size_t group_count;
	struct member_stay *stays;
	size_t stay_count;
	struct machine_lines *machines;
	size_t machine_count;
	bool known;
	struct err err;
};

/* What the meaning of a line depends on. */
struct log_context {
	int64_t settled_at;             /* until then, servers that stop and start cause errors in the others' logs */
	const struct strv *agents;      /* their addresses: what another one causes is no fault of the agent. NULL: all are */
	const char *primary_datacenter; /* NULL: not known */
	const struct strv *machines;    /* the names of the recorded machines; may be NULL */
};

/* Fills a recent_log of zeros. */
void recent_log_read(const char *text, const struct log_context *context, struct recent_log *ret_log);
void recent_log_release(struct recent_log *log);

/* There are several lines, not in one burst, and the next one is not overdue. */
bool log_times_go_on(const struct log_times *times, int64_t now_s);

/* Returns whether the next line is overdue. */
bool log_times_are_over(const struct log_times *times, int64_t now_s);

/* Adds the addresses in its recent lines, each once. */
void log_group_add_senders(const struct log_group *group, int64_t now_s, struct strv *addresses);

/* Its lines since the servers have settled go on, and no later line tells of a cure. */
bool log_group_goes_on(const struct log_group *group, int64_t now_s);

/* Less: it is recent enough to be quoted for a fault that is known from elsewhere. */
bool log_group_is_recent(const struct log_group *group, int64_t now_s);

/* A later line tells of a cure, or its next line is overdue. */
bool log_group_is_over(const struct log_group *group, int64_t now_s);

#endif
