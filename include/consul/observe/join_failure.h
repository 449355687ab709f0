/*
 * consul/observe/join_failure.h - finds out why running servers do not find each other. Asks only if they do not.
 *
 * The Service that gives names to the StatefulSet's pods: without publishNotReadyAddresses, pods that are not ready have no
 * name. Often servers are ready only when there is a leader, and for that they have to find each other.
 *
 * The gossip keys: a server that starts without data uses the key in its configuration. If the other servers have another key
 * now, it cannot join.
 *
 * RBAC: get on services; get (and create) on pods/portforward. ACL: keyring:read. Without them the result has less.
 */
#ifndef CONSUL_OBSERVE_JOIN_FAILURE_H
#define CONSUL_OBSERVE_JOIN_FAILURE_H

#include "consul/agent/access.h"
#include "consul/agent/gossip_keys.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Fills hides_unready and other_key of the state. Blocks, at the latest until deadline_ms; fails only when interrupted.
 */
int join_failure_find(struct kube_client *client, const struct access *access, struct cluster_state *state,
		      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* The gossip keys of the agents that this server reaches. The ring has no entries if it cannot be read. */
int join_failure_read_ring(struct kube_client *client, const struct access *access, const struct server *server,
			   int64_t deadline_ms, struct keyring *ret_ring, struct err *err) __attribute__((warn_unused_result));

#endif
