/*
 * consul/observe/client_pods.h - fills diagnostics.client_pods.
 *
 * RBAC, optional: list on pods and get on pods/log, in all namespaces.
 */
#ifndef CONSUL_OBSERVE_CLIENT_PODS_H
#define CONSUL_OBSERVE_CLIENT_PODS_H

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/*
 * Adds some client agents from the list of the servers' namespace: those that are not ready or no alive members, and a sample
 * of the others. May be called again when the members are known. Pure.
 */
void client_pods_choose_agents(const cJSON *pods, bool is_deep, struct cluster_state *state);

/* Adds the pods with the first of these addresses, and their agents' logs. Blocks; fails only when interrupted. */
int client_pods_search(struct kube_client *client, const struct strv *addresses, struct cluster_state *state,
		       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
