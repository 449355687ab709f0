/*
 * consul/observe/diagnostics/pv_node.h - finds the node of a server's volume if the server's pod cannot be scheduled.
 *
 * RBAC: get on persistentvolumes, list on nodes. Without these permissions, the PVC shows only the node for which
 * Kubernetes created the volume, and the state of that node is unknown.
 */
#ifndef CONSUL_OBSERVE_PV_NODE_H
#define CONSUL_OBSERVE_PV_NODE_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/*
 * Returns the label selector for the nodes that can use a PersistentVolume. Returns NULL if any node can use the
 * volume, or if its node affinity is too complex for a selector. The caller frees the string.
 */
char *pv_node_selector(const cJSON *volume);

/*
 * Fills node and node_state for the PVCs of all server pods that cannot be scheduled. Blocks for two round trips per
 * PVC. Fails only when interrupted.
 */
int pv_node_find(struct store *store, struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

#endif
