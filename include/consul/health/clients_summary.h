/*
 * consul/health/clients_summary.h - summarizes the client workloads and machines of the installation in one line. This
 * module sends no requests.
 */
#ifndef CONSUL_HEALTH_CLIENTS_SUMMARY_H
#define CONSUL_HEALTH_CLIENTS_SUMMARY_H

#include "consul/model/cluster_state.h"

struct component_count {
	size_t workloads;
	int64_t desired, ready; /* The numbers of pods. */
};

/*
 * Counts the workloads and pods of one component. Mesh pods are counted only if the inventory was read with
 * OBSERVE_HOLDERS.
 */
struct component_count clients_count(const struct inventory *inventory, enum component component);

/*
 * Returns a line such as "agents 0/3 ready, injector 1/1" as a new string, with a middle dot in place of the comma.
 * Returns NULL if the installation has only servers. `members` is the view of the server whose member list the
 * assessment uses (members_of in assess.h). It can be NULL.
 */
char *clients_summary(const struct inventory *inventory, const struct agent_view *members)
	__attribute__((warn_unused_result));

#endif
