/*
 * consul/observe/inventory/owner_state.h - reads what the servers' owner has done and left undone: the revisions of its
 * Helm release, the producers of missing objects, and whether the ACLs have been bootstrapped. Changes nothing.
 *
 * RBAC: list and get on secrets, and list on jobs, events and the operators' custom resources. What is denied remains
 * unknown. The functions that block fail only when interrupted.
 */
#ifndef CONSUL_OBSERVE_OWNER_STATE_H
#define CONSUL_OBSERVE_OWNER_STATE_H

#include "consul/model/access.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/* Requests the metadata of the release's revisions, if the servers have a release. */
void owner_state_request_revisions(struct store *store, const struct cluster_state *state);

/* Stores the responses in state->release, after those requests have ended. */
void owner_state_take_revisions(struct store *store, struct cluster_state *state);

/* Reads the newest revision's content and state->producers in one round trip. */
int owner_state_read(struct store *store, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/* Asks one server, without a token of the user, and sets state->token.has_others. */
int owner_state_read_bootstrap(struct kube_client *client, const struct access *access, struct cluster_state *state,
			       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
