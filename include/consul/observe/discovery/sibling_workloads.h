/*
 * consul/observe/discovery/sibling_workloads.h - finds other workloads in the namespace that run servers of the same
 * Consul cluster. Pure.
 *
 * A cluster that spans several zones often has one StatefulSet for each zone. Its servers then list members and peers
 * that are not among the pods of the selected StatefulSet. observe.c looks for the other workloads only in that case.
 */
#ifndef CONSUL_OBSERVE_DISCOVERY_SIBLING_WORKLOADS_H
#define CONSUL_OBSERVE_DISCOVERY_SIBLING_WORKLOADS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "util/err.h"

/* Returns true if a server lists another server that is not in the state, or if no server responded. */
bool siblings_may_exist(const struct cluster_state *state);

/*
 * Adds the StatefulSets in sets (a StatefulSetList) that belong to the same Consul cluster to state->others, which must
 * be empty. The caller adds their servers.
 *
 * A StatefulSet belongs to the cluster if a member list contains one of its servers, matched by name or by the address
 * of its pod in pods (a PodList). It also belongs to the cluster if it runs servers and uses the same headless Service,
 * through which servers find each other.
 */
int siblings_find(const cJSON *sets, const cJSON *pods, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Adds the Deployments and DaemonSets whose pods are live servers of the cluster to state->others. These workloads are
 * known only from their pods, so their replicas field is set to the number of pods.
 */
int siblings_find_by_pods(const cJSON *pods, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Removes the StatefulSets that turn out to be a different Consul cluster, together with their servers. Call it after
 * those servers have been queried.
 */
void siblings_drop_strangers(struct cluster_state *state);

#endif
