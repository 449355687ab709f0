/*
 * logs.h - reads the recent logs of servers and client agents. The requests run in parallel with the queries to the
 * servers, so they add no round trip.
 *
 * Optional RBAC: get on pods/log.
 */
#ifndef CONSUL_OBSERVE_LOGS_H
#define CONSUL_OBSERVE_LOGS_H

#include "consul/model/cluster_state.h"
#include "kube/rest/batch.h"

/*
 * Requests the logs that are not yet in the batch. Cancels the requests for servers that timed out, because their node
 * may be unreachable, which also makes the log unavailable. Never blocks.
 */
void recent_logs_request(struct kube_batch *batch, const struct cluster_state *state);

/*
 * Fills diagnostics.log for each server. Call this after the batch has finished. pods is the pod list of the namespace.
 */
void recent_logs_take(const struct kube_batch *batch, const cJSON *pods, struct cluster_state *state);

/* These functions request and store the logs of the pods in inventory.inspected that have not been read yet. */
void client_logs_request(struct kube_batch *batch, const struct cluster_state *state);
void client_logs_take(const struct kube_batch *batch, struct cluster_state *state);

#endif
