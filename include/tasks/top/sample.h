/*
 * tasks/top/sample.h - watches the servers and the client agents for a few seconds, and fills a struct writes.
 *
 * All requests go through tunnels, and none of them reads keys. The agents' configured log level does not change.
 *
 * Required RBAC permissions: those in kube/stream/tunnel.h. Optional: list on pods in all namespaces. Required ACL
 * permissions: read on agents, nodes and services.
 */
#ifndef TASKS_TOP_SAMPLE_H
#define TASKS_TOP_SAMPLE_H

#include "consul/observe/cluster.h"
#include "tasks/top/writes.h"

struct sample_request {
	const struct server *server; /* the server to ask for the Raft index, metrics and catalog checks */
	int64_t duration_ms;
	bool lists_checks; /* whether to list all checks in the catalog, which is safe only if there are few */
};

/*
 * Samples the writes into *ret_writes. `state` must include the inventory. Blocks for request->duration_ms and a few
 * round trips, and fails only when interrupted. Adds a gap for each part that could not be read.
 */
int sample_writes(struct consul_cluster *cluster, struct cluster_state *state, const struct sample_request *request,
		  struct writes *ret_writes, struct gaps *gaps, struct err *err) __attribute__((warn_unused_result));

#endif
