/*
 * consul/model/logs/log_groups.h - groups the warnings and errors of a log by their pattern. Pure.
 *
 * Unrecognized lines are counted too. consul/model/logs/log_patterns.h only adds the meaning of the lines that it
 * recognizes. The input is a log in Consul's text or JSON format, as Kubernetes returns it with timestamps=true.
 */
#ifndef CONSUL_MODEL_LOG_GROUPS_H
#define CONSUL_MODEL_LOG_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/logs/failed_request.h"
#include "util/err.h"
#include "util/str.h"

/*
 * These are the kinds of errors and events that are recognized in the log of a running server
 * (consul/model/logs/log_patterns.h).
 */
enum log_error_kind {
	LOG_ERROR_NONE,
	LOG_ERROR_FULL,     /* The data volume is full. */
	LOG_ERROR_STORAGE,  /* Any other failure of the Raft log store. */
	LOG_ERROR_SEALED,   /* After a failure, the write-ahead log rejects all writes until Consul restarts. */
	LOG_ERROR_CHECKSUM, /* The Raft log verifier has found corruption. */
	LOG_ERROR_FILES,    /* The server has run out of file descriptors. */
	LOG_ERROR_TLS,      /* A TLS error on the RPC port, 8300. */
	LOG_ERROR_GOSSIP,
	LOG_ERROR_ELECTION, /* A new leader was elected. */
	LOG_ERROR_KINDS,
};

/* This struct summarizes the log lines of one kind of error. */
struct log_error_count {
	int64_t count;
	int64_t first_at;
	int64_t last_at;
	char *words;       /* The text of the last line, safe to print. */
	const struct log_pattern *sign; /* The pattern that the last line matched. */
};

enum log_meaning {
	LOG_FAULT,       /* A fault of the agent. This is also the default for unrecognized lines. */
	LOG_CONSEQUENCE, /* An effect of a missing leader or server. The real fault is elsewhere. */
	LOG_OF_CLIENT,   /* A failed client request, a failed health check, or a failed connection from a non-agent. */
	LOG_ROUTINE,
};

struct log_times {
	int64_t count;
	int64_t first_at;
	int64_t last_at;
	int64_t bursts;   /* Lines within two seconds are counted as one burst. */
	int64_t burst_at; /* When the last burst began. */
	int64_t longest_gap_s, second_gap_s, last_gap_s; /* The longest, second-longest and last pause between bursts. */
};

struct log_sender {
	char *address;
	int64_t last_at;
	struct log_times all, settled; /* The lines about this address, as in struct log_group. */
};

/*
 * A group contains the warnings or errors that have the same pattern, or the requests to one endpoint that fail with
 * the same error.
 */
struct log_group {
	char *pattern;
	char *words; /* The text of the last line, safe to print. */
	enum log_meaning meaning;
	const struct log_pattern *sign; /* The matching pattern for a recognized fault, or NULL. */
	struct log_times all;
	struct log_times settled; /* Only the lines after log_context.settled_at. */
	struct failed_request request; /* The last failed request. Its endpoint is safe to print. */
	struct log_sender *senders;    /* The most recent source addresses. */
	size_t sender_count;
	bool has_ended;    /* A later line reports that the failed operation has succeeded. */
	bool has_returned; /* The error recurred after a line reported success, so further success lines are ignored. */
};

/* This struct records when a member last joined the LAN gossip pool, and its failures, after log_context.settled_at. */
struct member_stay {
	char *name;
	int64_t joined_at;
	int64_t failed_at; /* 0 if the member has not failed since it joined. */
	int64_t failures;
};

enum machine_symptom {
	MACHINE_UDP_FAILS, /* a probe succeeded only over TCP */
	MACHINE_TCP_FAILS, /* the periodic exchange of the member list over TCP failed */
	MACHINE_IS_SILENT, /* a probe failed over both protocols */
	MACHINE_ACCUSES,   /* The machine reported the logging agent as failed, so it is up and can send packets. */
};

/*
 * This struct summarizes the log lines that report one symptom of one machine outside Kubernetes. These lines are not
 * counted in any struct log_group.
 */
struct machine_lines {
	char *name;
	enum machine_symptom symptom;
	char *words; /* The text of the last line, safe to print. */
	struct log_times times;
};

/* This struct summarizes the errors of one peering. These lines are not counted in any struct log_group. */
struct peering_lines {
	char *id;
	char *error; /* The error in the last line, safe to print. */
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
	struct peering_lines *peerings;
	size_t peering_count;
	int64_t begins_at; /* The time from which the log was read, or 0 if that is unknown. */
	bool known;
	struct err err;
};

/* This struct holds the facts about the cluster that affect the meaning of a log line. */
struct log_context {
	int64_t settled_at;             /* Until this time, errors are expected because servers were stopping or starting. */
	/*
	 * The addresses of all agents. An error about a connection from any other address, such as a metrics scraper,
	 * is attributed to that client and not to Consul. If this list is NULL, every address is assumed to belong to
	 * an agent.
	 */
	const struct strv *agents;
	const char *primary_datacenter; /* NULL if unknown. */
	const struct strv *machines;    /* the names of the known machines outside Kubernetes, or NULL */
	const struct strv *peerings;    /* The IDs of the known peerings, or NULL. */
};

/* Parses the log text into ret_log, which must be zeroed. */
void recent_log_read(const char *text, const struct log_context *context, struct recent_log *ret_log);
void recent_log_release(struct recent_log *log);

/* Returns when the log text last reports the restore of a snapshot, or 0. Only the leader logs that event. */
int64_t log_restored_at(const char *text);

/* Returns the joins and failures of a member, or NULL if the log shows none. */
struct member_stay *recent_log_stay(const struct recent_log *log, const char *name);

/* Returns the errors of the peering with this ID, or NULL if the log shows none. */
struct peering_lines *recent_log_peering(const struct recent_log *log, const char *id);

/* Counts one line. The lines must be added in the order of their times. */
void log_times_add(struct log_times *times, int64_t at);

/* Adds the lines of another log. The pauses between the lines of different logs are unknown, so their mean is used. */
void log_times_merge(struct log_times *sum, const struct log_times *times);

/*
 * Returns true if the log lines are still recurring. This is the case if they came in several bursts or in very large
 * numbers, and have not stopped since (see log_times_are_over).
 */
bool log_times_go_on(const struct log_times *times, int64_t now_s);

/*
 * Returns whether the lines have stopped. That is the case if the time since the last line is much longer than the
 * earlier pauses between the lines.
 */
bool log_times_are_over(const struct log_times *times, int64_t now_s);

/* Adds the source addresses in the group's recent lines to `addresses`, without duplicates. */
void log_group_add_senders(const struct log_group *group, int64_t now_s, struct strv *addresses);

/*
 * Returns true if the group's lines are still recurring, and no later line reports a recovery. Lines up to
 * log_context.settled_at are ignored, because errors are expected while servers stop or start.
 */
bool log_group_goes_on(const struct log_group *group, int64_t now_s);

/*
 * Returns true if the group is recent enough to be quoted as evidence for a fault that was detected in another way.
 * This is a weaker test than log_group_goes_on.
 */
bool log_group_is_recent(const struct log_group *group, int64_t now_s);

/* Returns true if a later line reports a recovery, or if the group's lines have stopped (log_times_are_over). */
bool log_group_is_over(const struct log_group *group, int64_t now_s);

#endif
