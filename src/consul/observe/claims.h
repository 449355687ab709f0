/* consul/observe/claims.h - the servers' PersistentVolumeClaims, and the other pods that mount them. Pure. */
#ifndef CONSUL_OBSERVE_CLAIMS_H
#define CONSUL_OBSERVE_CLAIMS_H

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/* The limit of the list. With more claims than this, they are not known. */
#define CLAIMS_AT_ONCE "5000"

/*
 * Fills the claims of state, which has its servers, or sets claims_err. call has listed the claims of the namespace, and
 * loses its err; pods is the list of the namespace's pods.
 */
void claims_read(struct kube_call *call, const cJSON *pods, struct cluster_state *state);

#endif
