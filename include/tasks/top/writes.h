/*
 * tasks/top/writes.h - determines which clients are writing, from what the agents report during a sample. This module
 * sends no requests.
 *
 * Consul does not record who sent a Raft entry. Therefore, the total comes from the Raft index, and the kinds of writes
 * come from a server's metrics. The keys and senders come from the agents' debug logs, which have a line for each HTTP
 * request. All names are untrusted text.
 */
#ifndef TASKS_TOP_WRITES_H
#define TASKS_TOP_WRITES_H

#include <cjson/cJSON.h>

#include "consul/model/gaps.h"
#include "tasks/top/prefixes.h"
#include "tasks/top/reads.h"
#include "util/str.h"

/* Consul aggregates its metrics over intervals of this length, and reports the most recent complete interval. */
#define WRITES_METRICS_INTERVAL_S 10

/*
 * This struct holds the results of a sample. Initialize it to zero. In the tallies, both `count` and `bytes` hold the
 * number of writes.
 */
struct writes {
	int64_t sample_ms;     /* how long the logs were read */
	bool has_total;
	double entries_per_s;  /* new Raft log entries */
	struct tally kinds;    /* writes by kind, during the last metrics interval */
	uint64_t key_requests; /* requests that wrote or deleted a key */
	struct strv keys;      /* the keys of those requests, or of the first ones if there are very many */
	uint64_t transactions; /* requests to /v1/txn, whose keys are not logged */
	struct tally checks;   /* by "NODE/CHECK": how often an agent wrote the check to the catalog */
	struct strv modified_checks; /* checks that changed in the catalog during the sample, other than those in `checks` */
	/*
	 * Checks whose output changed on the agent during the sample, but was not written to the catalog yet. An agent
	 * delays the write if only the output has changed.
	 */
	struct strv changing_checks;
	bool has_more_checks; /* a list of checks reached its size limit, so entries were dropped */
	struct sender_list senders;
	struct reads reads; /* the reads in the same logs */
};

/* Counts one line of /v1/agent/monitor?logjson=true. Ignores lines that report neither a write nor a read. */
void writes_take_log_line(struct writes *writes, struct sampled_agent agent, const char *line, size_t length);

/* Counts the writes by kind in a response from /v1/agent/metrics. */
void writes_take_metrics(struct writes *writes, const cJSON *metrics);

/* Compares two responses from /v1/agent/checks, and adds each check whose output changed to changing_checks. */
void writes_take_agent_checks(struct writes *writes, struct sampled_agent agent, const cJSON *before, const cJSON *after);

/* Adds a check from /v1/health/state/any to modified_checks if it was written after the Raft index `start_index`. */
void writes_take_catalog_check(struct writes *writes, const cJSON *check, uint64_t start_index);

/*
 * Sorts the tallies and the senders by descending number of writes, and sorts the lists of keys and checks by name. A
 * check that appears in several lists is kept only in the first, in this order: checks, modified_checks,
 * changing_checks. Call this function once, after all data has been added.
 */
void writes_rank(struct writes *writes);

/* Adds a gap for each list that reached its size limit. */
void writes_add_gaps(const struct writes *writes, struct gaps *gaps);

/* Summarizes the written keys that start with prefix, as prefix_tree_rows does. Call this after writes_rank. */
void writes_prefix_rows(const struct writes *writes, const char *prefix, size_t wanted, struct prefix_rows *ret_rows);

/* Converts a number of requests during the sample to a rate. */
double writes_per_second(const struct writes *writes, uint64_t count);

/*
 * Returns whether the Raft log grows faster than in an idle cluster, and the known senders account for less than half
 * of the new entries.
 */
bool writes_are_mostly_untraced(const struct writes *writes);

void writes_release(struct writes *writes);

#endif
