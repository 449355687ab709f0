/*
 * consul/observe/inventory/client_access.h - checks whether the servers can serve clients, and fills
 * state->diagnostics.clients.
 *
 * Optional RBAC: list on services. The DNS query needs the permissions listed in kube/stream/tunnel.h.
 */
#ifndef CONSUL_OBSERVE_CLIENT_ACCESS_H
#define CONSUL_OBSERVE_CLIENT_ACCESS_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/*
 * Records the Services that select the servers, and those that seem intended for the servers but select no pod.
 * `services` and `pods` list the namespace's Services and pods, and `labels` holds the labels of the servers' pod
 * template.
 *
 * `pods` is NULL if not all pods are known. In that case, a Service that selects no server is ignored, because it may
 * belong to another application. Sends no requests.
 */
void client_access_take_services(const cJSON *services, const cJSON *pods, const cJSON *labels,
				 struct cluster_state *state);

/* Queries the leader's DNS interface for the service "consul", which always exists. Fails only when interrupted. */
int client_access_ask_dns(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Queries the leader for the services that have a critical check and no healthy instance. Fails only when interrupted.
 */
int client_access_ask_checks(struct kube_client *client, const struct access *access, struct cluster_state *state,
			     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
