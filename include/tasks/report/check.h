/* tasks/report/check.h - runs one check of `health` on one cluster. */
#ifndef TASKS_REPORT_CHECK_H
#define TASKS_REPORT_CHECK_H

#include "consul/health/assess.h"
#include "consul/observe/cluster.h"

struct health_depth {
	bool is_deep;
	bool compares_settings; /* Also compare the gossip key and the settings that apply only once. */
	/* The check runs every second, so it omits those comparisons and starts no processes in the containers. */
	bool is_repeated;
};

/*
 * Observes the cluster within timeout_ms, assesses it, and collects evidence for a problem (tasks/report/examine.h).
 * Blocks until the cluster's deadline at the latest. The caller releases both results even after a failure.
 */
int health_check(struct consul_cluster *cluster, struct health_depth depth, int64_t timeout_ms,
		 struct cluster_state *ret_state, struct assessment *ret_assessment, struct err *err)
	__attribute__((warn_unused_result));

/* Returns whether the pods of all client agents and controllers are ready. The verdict ignores starting pods. Pure. */
bool health_clients_are_ready(const struct inventory *inventory);

#endif
