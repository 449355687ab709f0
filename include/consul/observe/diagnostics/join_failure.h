/*
 * consul/observe/diagnostics/join_failure.h - finds out why running servers fail to find each other. Requests are sent
 * only in that case. The module checks for two causes.
 *
 * The first cause is the Service that provides DNS names for the StatefulSet's pods. Without publishNotReadyAddresses,
 * pods that are not ready have no DNS name. Servers often become ready only when there is a leader, but they must find
 * each other to elect one.
 *
 * The second cause is the gossip key. A server that starts without data uses the key in its configuration. If the other
 * servers now use a different key, the server cannot join.
 *
 * RBAC: get on services; get (and create) on pods/portforward. ACL: keyring:read. Without these permissions, the
 * corresponding checks are skipped.
 */
#ifndef CONSUL_OBSERVE_JOIN_FAILURE_H
#define CONSUL_OBSERVE_JOIN_FAILURE_H

#include "consul/agent/access.h"
#include "consul/agent/gossip_keys.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Checks for both causes. Sets state->hides_unready if the Service has no DNS names for unready pods. Sets other_key
 * for each server that lacks the cluster's primary gossip key, or whose own primary key the cluster lacks. Blocks until
 * deadline_ms at the latest, and fails only when interrupted.
 */
int join_failure_find(struct kube_client *client, const struct access *access, struct cluster_state *state,
		      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads the gossip keys of the agents that this server can reach. ret_ring has no entries if the keys cannot be read.
 */
int join_failure_read_ring(struct kube_client *client, const struct access *access, const struct server *server,
			   int64_t deadline_ms, struct keyring *ret_ring, struct err *err) __attribute__((warn_unused_result));

#endif
