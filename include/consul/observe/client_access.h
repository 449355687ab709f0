/*
 * consul/observe/client_access.h - whether clients are served: fills diagnostics.clients of the state.
 *
 * RBAC, optional: list on services; as kube/stream/tunnel.h for DNS.
 */
#ifndef CONSUL_OBSERVE_CLIENT_ACCESS_H
#define CONSUL_OBSERVE_CLIENT_ACCESS_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/*
 * Of the namespace's lists of Services and pods, and the labels of the pod template. pods NULL: not all are known, so a
 * Service that selects no server may be another program's. Pure.
 */
void client_access_take_services(const cJSON *services, const cJSON *pods, const cJSON *labels,
				 struct cluster_state *state);

/* Asks the leader's DNS for the service "consul", which always exists. Fails only when interrupted. */
int client_access_ask_dns(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Asks the leader which services with a critical check have no healthy instance. The same. */
int client_access_ask_checks(struct kube_client *client, const struct access *access, struct cluster_state *state,
			     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
