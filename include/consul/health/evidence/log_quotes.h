/* consul/health/evidence/log_quotes.h - the lines with one pattern in the logs of several agents, and who has caused them. Pure. */
#ifndef CONSUL_HEALTH_LOG_QUOTES_H
#define CONSUL_HEALTH_LOG_QUOTES_H

#include "consul/health/diagnosis.h"

struct log_quote {
	const struct log_group *latest; /* borrowed from the state */
	struct strv pods;               /* that log it */
	struct strv senders;            /* the addresses in its recent lines */
	int64_t count;
	struct log_times settled; /* of all these logs together */
	bool goes_on;             /* in one of them; a request that fails: or in all together, as a Service spreads requests */
	size_t finding_id;        /* of the finding that has it; 0: none */
};

struct log_quotes {
	struct log_quote *items; /* faults first, and of those the known ones */
	size_t count;
};

/* Add the recent lines: of one pod's log, of all servers' logs. */
void log_quotes_add(struct log_quotes *quotes, const struct diagnosis *diagnosis, const char *pod,
		    const struct recent_log *log);
void log_quotes_add_servers(struct log_quotes *quotes, const struct diagnosis *diagnosis);
void log_quotes_release(struct log_quotes *quotes);

/* Whether the finding has an earlier quote with the same end: each layer of Consul logs an error again, after its own words. */
bool log_quotes_repeat(const struct log_quotes *quotes, const struct log_quote *quote, const struct finding *finding);

/* Makes it evidence of the finding, unless that has many quotes already. */
void finding_add_quote(struct finding *finding, const struct diagnosis *diagnosis, struct log_quote *quote);
size_t finding_count_quotes(const struct finding *finding);

/* The quote must have words. */
void finding_add_container_quote(struct finding *finding, const struct container_quote *quote);

/*
 * "deployment/shop and 192.0.2.1": the workloads that had these addresses at that time, as far as they are known. Notes the
 * addresses in the finding, so that a command can search for their pods. New string.
 */
char *finding_name_senders(struct finding *finding, const struct diagnosis *diagnosis, const struct strv *addresses,
			   int64_t at) __attribute__((warn_unused_result));

/* The same as evidence, if there are any. */
void finding_add_senders(struct finding *finding, const struct diagnosis *diagnosis, const struct strv *addresses, int64_t at);

/* "deployment/shop", with " in namespace web" unless that is the servers'. New string. */
char *client_workload_text(const struct diagnosis *diagnosis, const struct client_pod *pod) __attribute__((warn_unused_result));

#endif
