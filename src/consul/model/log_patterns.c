/*
 * startup_log.c tells where the lines of servers that do not start come from.
 * Those of running servers are from hashicorp/raft (raft.go, replication.go), hashicorp/memberlist (state.go, net.go,
 * security.go) and Consul's agent/consul (rpc.go, server_serf.go).
 */
#include "consul/model/log_patterns.h"

#include <string.h>

#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define WORDS_BYTES 200

#define LOGS_ERROR(kind_, first_, second_, cause_)                                                                     \
	{                                                                                                              \
		.words = { first_, second_ }, .log_error = (kind_), .cause = (cause_)                                  \
	}

static const struct log_pattern signs[] = {
	/* Certain signs of why a server does not start. */
	{ .words = { "Unrecognized msg type", "" }, .startup_error = STARTUP_NEWER },
	{ .words = { "is a Consul Enterprise log entry", "" }, .startup_error = STARTUP_ENTERPRISE },
	{ .words = { "failed to restore snapshot", "invalid config entry kind" }, .startup_error = STARTUP_NEWER },
	{ .words = { "panic: failed to decode request", "invalid config entry kind" }, .startup_error = STARTUP_NEWER },
	{ .words = { "refusing to rejoin cluster", "server_rejoin_age_max" }, .startup_error = STARTUP_TOO_OLD },
	{ .words = { "recovery failed to parse peers.json", "" }, .startup_error = STARTUP_BAD_PEERS },
	{ .words = { "recovery failed: refused to recover cluster with no initial state", "" },
	  .startup_error = STARTUP_BAD_PEERS },
	{ .words = { "failed to delete peers.json", "" }, .startup_error = STARTUP_BAD_PEERS },
	{ .words = { "panic: log not found", "" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "WAL is corrupt" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "unsealed segment is not at tail" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "fail to open write-ahead-log", ".wal: no such file or directory" },
	  .startup_error = STARTUP_CORRUPT },
	{ .words = { "fail to open write-ahead-log", "uses an unknown codec" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "invalid database" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "file size too small" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "version mismatch" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "checksum error" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "failed to load any existing snapshots" },
	  .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "failed to restore any of the available snapshots" },
	  .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "failed to load current term" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "failed to find last log" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "failed to get last log at index" }, .startup_error = STARTUP_CORRUPT },
	{ .words = { "Failed to start Raft: ", "failed to get log at index" }, .startup_error = STARTUP_CORRUPT },

	LOGS_ERROR(LOG_ERROR_FULL, "no space left on device", "", "the data volume is full"),
	LOGS_ERROR(LOG_ERROR_FULL, "disk quota exceeded", "", "the data volume has reached its quota"),
	LOGS_ERROR(LOG_ERROR_FILES, "too many open files", "",
	           "the process has no file descriptors left: clients hold too many connections"),
	LOGS_ERROR(LOG_ERROR_STORAGE, "raft", "input/output error",
	           "the disk of the data volume fails, or was detached"),
	LOGS_ERROR(LOG_ERROR_STORAGE, "raft", "read-only file system",
	           "the data volume is mounted read-only, usually after errors of its disk"),
	LOGS_ERROR(LOG_ERROR_STORAGE, "raft", "permission denied", "Consul may not write to its data directory"),
	LOGS_ERROR(LOG_ERROR_STORAGE, "failed to append to logs", "", "raft cannot write to the data volume"),
	LOGS_ERROR(LOG_ERROR_STORAGE, "failed to commit logs", "", "raft cannot write to the data volume"),
	LOGS_ERROR(LOG_ERROR_STORAGE, "raft", "failed to create snapshot", "raft cannot write to the data volume"),
	LOGS_ERROR(LOG_ERROR_TLS, "agent.server", "x509: certificate has expired",
	           "a certificate or its authority has expired, or a clock is wrong"),
	LOGS_ERROR(LOG_ERROR_TLS, "agent.server", "x509: certificate signed by unknown authority",
	           "another agent has a certificate from another authority"),
	LOGS_ERROR(LOG_ERROR_TLS, "agent.server", "x509: ", "this server does not accept another agent's certificate"),
	LOGS_ERROR(LOG_ERROR_TLS, "agent.server",
	           "remote error: tls: ", "another agent does not accept this server's certificate"),
	LOGS_ERROR(LOG_ERROR_TLS, "agent.server", "tls: client didn't provide a certificate",
	           "another agent has no certificate, and verify_incoming is on"),
	LOGS_ERROR(LOG_ERROR_TLS, "Non-TLS connection attempted with VerifyIncoming set", "",
	           "another agent connects without TLS, and verify_incoming is on"),
	LOGS_ERROR(LOG_ERROR_GOSSIP, "memberlist", "probes failed, network may be misconfigured",
	           "the network drops UDP on the gossip port, or an agent lacks CPU and answers too late"),
	LOGS_ERROR(LOG_ERROR_GOSSIP, "memberlist", "Refuting a suspect message",
	           "other agents get no answers from this server in time: it lacks CPU, or the network drops packets"),
	LOGS_ERROR(LOG_ERROR_GOSSIP, "memberlist", "o installed keys could decrypt the message",
	           "an agent with another gossip key sends to this server"),
	LOGS_ERROR(LOG_ERROR_GOSSIP, "memberlist", "remote state is not encrypted",
	           "an agent without a gossip key sends to this server"),
	LOGS_ERROR(LOG_ERROR_ELECTION, "New leader elected", "", NULL),
};

const struct log_pattern *log_pattern_of(const char *line)
{
	for (size_t i = 0; i < ARRAY_SIZE(signs); i++)
		if (strstr(line, signs[i].words[0]) && strstr(line, signs[i].words[1]))
			return &signs[i];
	return NULL;
}

static bool follows_restarts(enum log_error_kind log_error)
{
	return log_error == LOG_ERROR_ELECTION || log_error == LOG_ERROR_GOSSIP || log_error == LOG_ERROR_TLS;
}

/* Without the times and the level: what follows "[ERROR] ". */
static char *words_of(const char *text)
{
	const char *level = text[0] == '{' ? NULL : strstr(text, "] ");

	return str_visible(level ? level + 1 + strspn(level + 1, " ") : text, WORDS_BYTES);
}

/* A key or a URL in a request that fails is not an error of the server, nor is the output of a health check. */
static bool quotes_client(const char *text)
{
	return strstr(text, "agent.http: ") || strstr(text, "\"agent.http\"") || strstr(text, "Check ");
}

static void count_line(char *line, int64_t settled_at, struct recent_log *log)
{
	const struct log_pattern *pattern = log_pattern_of(line);
	char *text = strchr(line, ' ');
	struct log_error_count *log_error;
	int64_t at;

	if (!pattern || pattern->log_error == LOG_ERROR_NONE || !text || quotes_client(text))
		return;
	*text++ = '\0';
	if (clock_parse_rfc3339(line, &at) < 0 || (follows_restarts(pattern->log_error) && at <= settled_at))
		return;
	log_error = &log->of[pattern->log_error];
	if (log_error->count++ == 0)
		log_error->first_at = at;
	log_error->last_at = at;
	log_error->cause = pattern->cause;
	replace_string(&log_error->words, words_of(text));
}

void log_patterns_count(const char *text, int64_t settled_at, struct recent_log *ret_log)
{
	while (*text) {
		size_t length = strcspn(text, "\n");
		_cleanup_free_ char *line = xstrndup(text, length);

		count_line(line, settled_at, ret_log);
		text += length + (text[length] == '\n');
	}
	ret_log->known = true;
}
