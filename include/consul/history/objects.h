/* consul/history/objects.h - extracts clues and changes from the cluster's state and from Kubernetes objects. Pure. */
#ifndef CONSUL_HISTORY_OBJECTS_H
#define CONSUL_HISTORY_OBJECTS_H

#include "consul/history/history.h"
#include "consul/model/cluster_state.h"

/*
 * Adds the current leader, a loss of data, the members that are down or cut off, and the pods' last starts and exits.
 * Call it after reading the logs, because it replaces the servers' node names in their clues with the names of their pods.
 */
void history_read_state(struct history *history, const struct cluster_state *state);

/* Each of these functions reads one object. Read the pods' events first, because they tell which nodes matter. */
typedef void history_reader(struct history *history, const struct cluster_state *state, const cJSON *object);
history_reader history_read_pod_event, history_read_node_event, history_read_node;
history_reader history_read_revision, history_read_release, history_read_lease, history_read_access;

#endif
