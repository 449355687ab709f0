/*
 * consul/observe/pv_node.h - finds the node of a server's volume, if the pod cannot be scheduled.
 *
 * RBAC: get on persistentvolumes, list on nodes. Without them the claim has only the node for which Kubernetes created the
 * volume, and the state of that node is not known.
 */
#ifndef CONSUL_OBSERVE_PV_NODE_H
#define CONSUL_OBSERVE_PV_NODE_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/* The label selector of a PersistentVolume's nodes. New string; NULL: any node, or the volume has a more complex rule. */
char *pv_node_selector(const cJSON *volume);

/* Fills node and node_state of the claims of all such pods. Blocks for two round trips for each. Fails only when interrupted. */
int pv_node_find(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
