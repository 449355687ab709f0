/*
 * ca_copies.h - reads the Secrets and ConfigMaps from which clients get their CA and their certificates into inventory.ca.
 * What cannot be read becomes a gap of the inventory.
 *
 * RBAC, optional: get on these Secrets and ConfigMaps.
 */
#ifndef CONSUL_OBSERVE_CA_COPIES_H
#define CONSUL_OBSERVE_CA_COPIES_H

#include "consul/model/cluster_state.h"
#include "kube/rest/batch.h"

/*
 * Requests the objects of the agents and controllers in a list of the pods of the servers' namespace. The requests run beside
 * the questions to the servers, and so cost no round trip. Never blocks.
 */
void ca_copies_request(struct kube_batch *batch, const struct cluster_state *state, const cJSON *pods);

/* Takes the results, after the batch has ended and the inventory has its workloads. */
void ca_copies_take(const struct kube_batch *batch, struct cluster_state *state);

/* Reads the remaining objects, after inventory_read_holders. Blocks, and fails only when it is interrupted. */
int ca_copies_read(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
