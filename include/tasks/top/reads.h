/*
 * tasks/top/reads.h - counts the HTTP reads in the agents' debug logs. This module sends no requests.
 * Query strings and the IDs of tokens, sessions and prepared queries are discarded, because they can grant access.
 */
#ifndef TASKS_TOP_READS_H
#define TASKS_TOP_READS_H

#include "tasks/top/sender_list.h"
#include "tasks/top/tally.h"

/* Initialize this struct to zero. */
struct reads {
	bool is_known; /* at least one agent's log was read */
	uint64_t total;
	struct tally receivers; /* by the node name of the server or client agent */
	struct sender_list senders;
};

void reads_take_http(struct reads *reads, struct sampled_agent agent, const char *address, const char *url);
void reads_release(struct reads *reads);

#endif
