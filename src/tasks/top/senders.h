/* senders.h - finds the workloads that send the most requests, by looking up the senders' IP addresses. */
#ifndef CONSUL_TOP_SENDERS_H
#define CONSUL_TOP_SENDERS_H

#include "consul/observe/cluster.h"
#include "tasks/top/writes.h"

/*
 * Sets the workload of each of the busiest senders, and ranks them again. Call writes_rank first. If pods cannot be
 * listed in all namespaces, searches only the servers' namespace, and reports that in `gaps`.
 * Fails only when interrupted.
 */
int senders_identify(const struct consul_cluster *cluster, struct writes *writes, struct gaps *gaps, struct err *err)
	__attribute__((warn_unused_result));

#endif
