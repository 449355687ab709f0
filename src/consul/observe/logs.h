/*
 * logs.h - the recent logs of servers and client agents. The requests run beside the questions to the servers, and so
 * cost no round trip.
 *
 * RBAC, optional: get on pods/log.
 */
#ifndef CONSUL_OBSERVE_LOGS_H
#define CONSUL_OBSERVE_LOGS_H

#include "consul/model/cluster_state.h"
#include "kube/rest/batch.h"

/*
 * Requests the logs that the batch does not have yet, and gives up those of silent servers: their node may be lost, and
 * the log with it. Never blocks.
 */
void recent_logs_request(struct kube_batch *batch, const struct cluster_state *state);

/* After the batch has ended: fills the servers' diagnostics.log. pods: the list of the namespace. */
void recent_logs_take(const struct kube_batch *batch, const cJSON *pods, struct cluster_state *state);

/* The same for the pods in inventory.inspected whose logs were not read yet. */
void client_logs_request(struct kube_batch *batch, const struct cluster_state *state);
void client_logs_take(const struct kube_batch *batch, struct cluster_state *state);

#endif
