/*
 * consul/observe/injector.h - reads whether new pods of the servers depend on HashiCorp's connect injector
 * (consul/model/owners/injector.h).
 *
 * Only for servers of deploy that have the service mesh and lack the label app=consul. RBAC: list on
 * mutatingwebhookconfigurations, and get on the namespace.
 */
#ifndef CONSUL_OBSERVE_INJECTOR_H
#define CONSUL_OBSERVE_INJECTOR_H

#include "consul/model/cluster_state.h"
#include "kube/rest/batch.h"

/* Adds the requests to batch, unless it has them. set is the servers' StatefulSet. */
void injector_request(struct kube_batch *batch, const struct cluster_state *state, const cJSON *set);

/* Fills state->diagnostics.injector from the answers. */
void injector_take(const struct kube_batch *batch, struct cluster_state *state, const cJSON *set);

#endif
