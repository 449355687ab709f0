/* consul/health/clients_summary.h - summarizes the rest of the installation in one line. Pure. */
#ifndef CONSUL_HEALTH_CLIENTS_SUMMARY_H
#define CONSUL_HEALTH_CLIENTS_SUMMARY_H

#include "consul/model/cluster_state.h"

struct component_count {
	size_t workloads;
	int64_t desired, ready; /* pods */
};

/* Counts no mesh pods unless all of them were listed. */
struct component_count clients_count(const struct inventory *inventory, enum component component);

/*
 * Returns a line such as "agents 0/3 ready · injector 1/1" as a new string, or NULL if the installation has only servers.
 * members is the view whose member list counts, and may be NULL.
 */
char *clients_summary(const struct inventory *inventory, const struct agent_view *members)
	__attribute__((warn_unused_result));

#endif
