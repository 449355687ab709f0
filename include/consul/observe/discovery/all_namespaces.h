/*
 * consul/observe/discovery/all_namespaces.h - finds the Consul clusters in all namespaces that the user may read.
 *
 * The search lists the StatefulSets, Deployments and DaemonSets of the whole Kubernetes cluster. If the user lacks that
 * permission, it lists the StatefulSets of each namespace instead. Workloads that run servers are recognized by their
 * pod templates and labels (consul/observe/discovery/statefulset.h), so no pods are read.
 *
 * RBAC: the user needs "list" on statefulsets in all namespaces, or "list" on namespaces and on the statefulsets of
 * some namespaces.
 */
#ifndef CONSUL_OBSERVE_DISCOVERY_ALL_NAMESPACES_H
#define CONSUL_OBSERVE_DISCOVERY_ALL_NAMESPACES_H

#include <stdint.h>

#include "consul/model/gaps.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* The arrays namespaces and names have the same length. Each index identifies the workload of one Consul cluster. */
struct found_clusters {
	struct strv namespaces;
	struct strv names;
	struct gaps gaps; /* The subjects are the namespaces that the user may not read. */
};

#define FOUND_CLUSTERS_INIT { 0 }
void found_clusters_release(struct found_clusters *clusters);

/*
 * Finds the clusters in all namespaces. Blocks until deadline_ms at the latest. The user needs permission to list
 * either the StatefulSets of all namespaces, or the namespaces themselves. Without either permission, the function
 * fails with ERR_FORBIDDEN and a hint that describes the permissions.
 */
int discover_all(struct kube_client *client, int64_t deadline_ms, struct found_clusters *ret_clusters, struct err *err)
	__attribute__((warn_unused_result));

#endif
