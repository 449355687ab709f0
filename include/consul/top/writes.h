/*
 * consul/top/writes.h - works out who is writing, from what the agents report during a sample. Pure.
 *
 * Consul does not record who sent a Raft entry. So the total comes from the Raft index, the kinds from a server's metrics, and
 * the keys and senders from the agents' debug logs, which have a line for each HTTP request. All names are untrusted text.
 */
#ifndef CONSUL_TOP_WRITES_H
#define CONSUL_TOP_WRITES_H

#include <cjson/cJSON.h>

#include "consul/top/prefixes.h"
#include "util/str.h"

/* Consul's metrics cover intervals of this length, and it reports the last interval that has ended. */
#define WRITES_METRICS_INTERVAL_S 10

/* One source of write requests, as one agent saw it. */
struct write_sender {
	char *address;  /* the IP address; NULL if the agent itself wrote its services and checks to the catalog */
	char *agent;    /* the Consul node name of the server or client agent that received the requests */
	bool is_direct; /* that agent is a server */
	char *workload; /* "deployment/shop" or "pod/shop"; NULL if the address is not known to belong to one pod */
	char *namespace_name; /* of the workload */
	uint64_t requests;
};

/* Starts as zeros. In the tallies, count and bytes are both the number of writes. */
struct writes {
	int64_t sample_ms;     /* how long the logs were read */
	bool has_total;
	double entries_per_s;  /* new Raft log entries */
	struct tally kinds;    /* during the last interval of the metrics */
	struct strv keys;      /* one item for each request that wrote or deleted a key */
	uint64_t transactions; /* requests to /v1/txn, whose keys are not logged */
	struct tally checks;   /* by "NODE/CHECK": how often an agent wrote the check to the catalog */
	struct strv modified_checks; /* other checks that were written at least once */
	struct strv changing_checks; /* other checks whose output changed on their agent, which delays such writes */
	struct write_sender *senders;
	size_t sender_count;
};

/* Identifies the agent that a log line or a list of checks came from. */
struct writes_agent {
	const char *name;
	bool is_server;
};

/* Counts one line of /v1/agent/monitor?logjson=true. Ignores lines that do not report a write. */
void writes_take_log_line(struct writes *writes, struct writes_agent agent, const char *line, size_t length);

/* Counts the kinds in the response of /v1/agent/metrics. */
void writes_take_metrics(struct writes *writes, const cJSON *metrics);

/* Compares two responses of /v1/agent/checks. */
void writes_take_agent_checks(struct writes *writes, struct writes_agent agent, const cJSON *before, const cJSON *after);

/* Notes an item of /v1/health/state/any if it was written after that Raft index. */
void writes_take_catalog_check(struct writes *writes, const cJSON *check, uint64_t start_index);

/* Sorts everything by descending number of writes, and leaves each check in only one list. Call this once, at the end. */
void writes_rank(struct writes *writes);

/* Summarizes the written keys that start with prefix, as prefix_tree_rows does. Call this after writes_rank. */
void writes_prefix_rows(const struct writes *writes, const char *prefix, size_t wanted, struct prefix_rows *ret_rows);

/* Converts a number of requests during the sample to a rate. */
double writes_per_second(const struct writes *writes, uint64_t count);

/* Returns whether the senders account for less than half of a noticeable number of Raft entries. */
bool writes_are_mostly_untraced(const struct writes *writes);

void writes_release(struct writes *writes);

#endif
