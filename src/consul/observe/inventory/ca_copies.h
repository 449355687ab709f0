/*
 * ca_copies.h - reads the Secrets and ConfigMaps that hold the clients' CAs and certificates, and stores the results in
 * inventory.ca. An object that cannot be read is recorded as a gap (something not checked) in the inventory.
 *
 * Optional RBAC: get on these Secrets and ConfigMaps.
 */
#ifndef CONSUL_OBSERVE_CA_COPIES_H
#define CONSUL_OBSERVE_CA_COPIES_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/*
 * Requests the Secrets and ConfigMaps that the agents and controllers in `pods` use. `pods` is the pod list of the
 * servers' namespace. The requests run in parallel with the queries to the servers, so they add no round trip. Never
 * blocks.
 */
void ca_copies_request(struct store *store, const struct cluster_state *state, const cJSON *pods);

/*
 * Stores the results in the inventory. Call this after the requests have ended and the workloads are known.
 */
void ca_copies_take(const struct store *store, struct cluster_state *state);

/*
 * Reads the CA copies that ca_copies_request did not request. Call this after inventory_read_holders. Blocks, and fails
 * only when it is interrupted.
 */
int ca_copies_read(struct store *store, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

#endif
