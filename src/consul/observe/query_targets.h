/*
 * query_targets.h - which servers of a state can be asked (consul/agent/query.h), and with which token.
 */
#ifndef CONSUL_OBSERVE_QUERY_TARGETS_H
#define CONSUL_OBSERVE_QUERY_TARGETS_H

#include "consul/agent/query.h"
#include "consul/model/cluster_state.h"

/*
 * The servers from index first on that can be asked; the views of the others get the reason. The array is the caller's; it
 * borrows from the state.
 */
struct query_target *targets_of(struct cluster_state *state, size_t first, size_t *ret_count)
	__attribute__((warn_unused_result));

/* Asks them. Fails only when interrupted. */
int targets_ask(struct kube_client *client, struct cluster_state *state, size_t first, const struct access *access,
		int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Reads the token of the cluster (access_find_token), and records the result in the state. access NULL: none. */
int targets_find_token(struct kube_client *client, struct cluster_state *state, struct access *access, int64_t deadline_ms,
		       struct err *err) __attribute__((warn_unused_result));

#endif
