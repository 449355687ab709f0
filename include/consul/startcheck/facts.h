/*
 * consul/startcheck/facts.h - the lists from which it is judged whether a pod can start, read in one batch.
 *
 * A list may be unread or cut, so it is only given out together with that: the preflight words it for each of its checks,
 * and for a plan it becomes a part of the result (consul/model/start_blocker.h).
 */
#ifndef CONSUL_STARTCHECK_FACTS_H
#define CONSUL_STARTCHECK_FACTS_H

#include "consul/model/start_blocker.h"
#include "kube/rest/batch.h"

/* Nodes are large objects. With more of them, one will hardly be missing. */
#define START_NODES_MAX 500

enum start_fact { START_PODS, START_CLAIMS, START_QUOTAS, START_NODES, START_CLASSES, START_VOLUMES, START_FACTS };

/* The caller sets the first two members, and zeros; it waits for the batch, and releases it. */
struct start_facts {
	struct kube_batch *batch;
	const char *namespace_name;
	const struct kube_call *calls[START_FACTS];
};

/* Starts the request. limit: the most items; 0: all. */
void start_facts_request(struct start_facts *facts, enum start_fact fact, int limit);

/* Borrowed from the batch. */
struct start_list {
	const cJSON *items;    /* NULL: not read */
	const struct err *err; /* why not */
	bool is_cut;           /* there are more items */
};

/* Of a list that was requested. */
struct start_list start_facts_list(const struct start_facts *facts, enum start_fact fact);

/* All items of the list; else NULL, and blockers gets the reason as something that was not checked. */
const cJSON *start_facts_require(const struct start_facts *facts, enum start_fact fact, struct start_blockers *blockers);

#endif
