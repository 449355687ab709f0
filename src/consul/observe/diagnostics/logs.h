/*
 * logs.h - reads the recent logs of servers and client agents. The requests run in parallel with the queries to the
 * servers, so they add no round trip.
 *
 * Optional RBAC: get on pods/log.
 */
#ifndef CONSUL_OBSERVE_LOGS_H
#define CONSUL_OBSERVE_LOGS_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/*
 * Requests each server's recent log. If the query to a server's agent timed out, the request for its log is canceled.
 * The server's node may be unreachable, and the log would then be unavailable too. Never blocks.
 */
void recent_logs_request(struct store *store, const struct cluster_state *state);

/*
 * Fills diagnostics.log for each server. Call this after the requests have ended. pods is the namespace's pod list.
 */
void recent_logs_take(const struct store *store, const cJSON *pods, struct cluster_state *state);

/* These functions request (store_optional) and take the logs in inventory.inspected that have not been read yet. */
void client_logs_request(struct store *store, const struct cluster_state *state);
void client_logs_take(const struct store *store, struct cluster_state *state);

#endif
