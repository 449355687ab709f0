/*
 * consul/discovery/sibling_workloads.h - finds other workloads of the namespace with servers of the same cluster. Pure.
 *
 * A cluster in several zones often has one StatefulSet for each. Then its servers name servers that are not among the
 * StatefulSet's pods. Only in that case does observe.c look for the others.
 */
#ifndef CONSUL_DISCOVERY_SIBLING_WORKLOADS_H
#define CONSUL_DISCOVERY_SIBLING_WORKLOADS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "util/err.h"

/* A server names another one that is not in the state, or no server answered. */
bool siblings_may_exist(const struct cluster_state *state);

/*
 * Adds the StatefulSets of sets (a StatefulSetList) that belong to the same cluster to state->others, which is empty. They do
 * if a server's member list has one of their servers, by name or by the address of its pod (pods: a PodList), or if they run
 * servers with the same headless Service, by which servers find each other. The caller adds their servers.
 */
int siblings_find(const cJSON *sets, const cJSON *pods, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Adds other workloads whose pods are live servers of the cluster: Deployments and DaemonSets. They are known only from their
 * pods; replicas is the number of these pods.
 */
int siblings_find_by_pods(const cJSON *pods, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/* After their servers were asked: removes StatefulSets that are another cluster, and their servers. */
void siblings_drop_strangers(struct cluster_state *state);

#endif
