/*
 * consul/discovery/all_namespaces.h - finds the Consul clusters of all namespaces that the user may read.
 *
 * Lists StatefulSets, Deployments and DaemonSets of the whole Kubernetes cluster; without that right, those of each namespace.
 * What runs servers is found by the pod templates and labels (consul/discovery/statefulset.h): no pods are read.
 *
 * RBAC: list on statefulsets in all namespaces; or list on namespaces, and list on statefulsets in some.
 */
#ifndef CONSUL_DISCOVERY_ALL_NAMESPACES_H
#define CONSUL_DISCOVERY_ALL_NAMESPACES_H

#include <stdint.h>

#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* As many of both: the cluster's workload, by namespace and name. */
struct found_clusters {
	struct strv namespaces;
	struct strv names;
	struct strv unread; /* namespaces that the user may not read */
};

#define FOUND_CLUSTERS_INIT { 0 }
void found_clusters_release(struct found_clusters *clusters);

/* ERR_FORBIDDEN names the right that is missing. Blocks until deadline_ms at most. */
int discover_all(struct kube_client *client, int64_t deadline_ms, struct found_clusters *ret_clusters, struct err *err)
	__attribute__((warn_unused_result));

#endif
