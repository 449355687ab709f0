/*
 * consul/health/evidence/log_quotes.h - combines the lines that have the same pattern in the logs of several agents,
 * and identifies the clients that caused them. This module sends no requests.
 */
#ifndef CONSUL_HEALTH_LOG_QUOTES_H
#define CONSUL_HEALTH_LOG_QUOTES_H

#include "consul/health/diagnosis.h"

/* The lines of one log that have a quote's pattern. Both members are borrowed from the state. */
struct log_source {
	const struct recent_log *log;
	const struct log_group *group;
};

struct log_quote {
	const struct log_group *latest; /* The group with the most recent line. It is borrowed from the state. */
	struct strv pods;               /* The pods whose logs have lines with this pattern. */
	struct strv senders;            /* The client addresses in the recent lines. */
	struct log_source *sources;
	size_t source_count;
	int64_t count;
	/*
	 * When the lines appeared in any of the logs. Lines up to log_context.settled_at are ignored, because errors
	 * are expected while servers stop or start.
	 */
	struct log_times settled;
	/*
	 * Whether the lines keep appearing in at least one log. For lines about failed requests, it is enough that they
	 * keep appearing in all logs taken together, because a Service distributes the requests among several agents.
	 */
	bool goes_on;
	size_t finding_id;        /* The ID of the finding that quotes the lines, or 0. */
};

struct log_quotes {
	struct log_quote *items; /* Sorted with faults first, and recognized faults before unrecognized ones. */
	size_t count;
};

/*
 * log_quotes_add adds the recent lines of one pod's log. log_quotes_add_servers adds the recent lines of all servers'
 * logs.
 */
void log_quotes_add(struct log_quotes *quotes, const struct diagnosis *diagnosis, const char *pod,
		    const struct recent_log *log);
void log_quotes_add_servers(struct log_quotes *quotes, const struct diagnosis *diagnosis);
void log_quotes_release(struct log_quotes *quotes);

/* Returns the part of quote->settled that is about one sender. */
struct log_times log_quote_times_of(const struct log_quote *quote, const char *address);

/*
 * Returns whether the finding already has an earlier quote that ends with the same text. This happens because each
 * layer of Consul logs an error again, with its own prefix.
 */
bool log_quotes_repeat(const struct log_quotes *quotes, const struct log_quote *quote, const struct finding *finding);

/*
 * Assigns the quote to the finding, and adds it as evidence unless the finding already has the maximum number of
 * quotes.
 */
void finding_add_quote(struct finding *finding, const struct diagnosis *diagnosis, struct log_quote *quote);
size_t finding_count_quotes(const struct finding *finding);

/* Adds a quote from a container's log as evidence. quote->words must not be NULL. */
void finding_add_container_quote(struct finding *finding, const struct container_quote *quote);

/*
 * Returns the names of the workloads that had these addresses at the given time, for example "deployment/shop and
 * 192.0.2.1". An address whose workload is unknown is printed as it is. Also records the addresses in the finding, so
 * that a command can search for their pods. The caller frees the string.
 */
char *finding_name_senders(struct finding *finding, const struct diagnosis *diagnosis, const struct strv *addresses,
			   int64_t at) __attribute__((warn_unused_result));

/* Adds the result of finding_name_senders as evidence, unless addresses is empty. */
void finding_add_senders(struct finding *finding, const struct diagnosis *diagnosis, const struct strv *addresses, int64_t at);

#endif
