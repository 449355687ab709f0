/*
 * tasks/top/sender_list.h - counts requests by sender, in bounded memory. This module sends no requests. All names are
 * untrusted text.
 */
#ifndef TASKS_TOP_SENDER_LIST_H
#define TASKS_TOP_SENDER_LIST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SENDERS_MAX = 2000 };

/* This struct identifies the agent that a log line or a list of checks came from. */
struct sampled_agent {
	const char *name;
	bool is_server;
};

/* This struct describes one source of requests, as one agent saw it. */
struct sender {
	char *address;  /* the sender's IP address; NULL if the sender is the agent, syncing its own services and checks */
	char *agent;    /* the Consul node name of the server or client agent that received the requests */
	bool is_direct; /* whether `agent` is a server rather than a client agent */
	char *workload; /* "deployment/shop" or "pod/shop"; NULL if the address is not known to belong to one pod */
	char *namespace_name; /* the workload's namespace */
	char *endpoint; /* "/v1/catalog/service"; NULL for writes */
	char *subject;  /* what was read there, such as "/web", or the common start of several subjects and "*" */
	uint64_t requests;
	size_t merged; /* how many other senders of the same workload are included in `requests` */
};

/* Initialize this struct to zero. */
struct sender_list {
	struct sender *items;
	size_t count;
	bool has_more; /* the list is full, so senders were dropped */
};

/* Counts one request, and copies the strings. `endpoint` and `subject` are NULL for a write. */
void sender_list_count(struct sender_list *list, struct sampled_agent agent, const char *address, const char *endpoint,
		       const char *subject);

/* Combines the senders that have the same workload and endpoint, and sorts the list by descending requests. */
void sender_list_rank(struct sender_list *list);

void sender_list_release(struct sender_list *list);

#endif
