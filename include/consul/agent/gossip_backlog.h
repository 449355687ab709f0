/*
 * consul/agent/gossip_backlog.h - keeps a single server from replaying old keyring changes to an agent that joins it.
 *
 * Serf queues each keyring request until it has been sent to another member. The first agent that joins therefore
 * executes all earlier requests, in any order, and after two rotations it can end up using a removed key. Only a restart
 * empties the queue, but agents ignore a request that is followed by more than 512 others (Serf 0.10, handleQuery and
 * QueryBuffer). This module therefore lists the keys that many times, which needs the ACL permission keyring:read.
 */
#ifndef CONSUL_AGENT_GOSSIP_BACKLOG_H
#define CONSUL_AGENT_GOSSIP_BACKLOG_H

#include "consul/agent/http.h"

enum backlog_occasion { BACKLOG_AFTER_ROTATION, BACKLOG_BEFORE_SERVER, BACKLOG_BEFORE_CLIENT };

/*
 * Expires the queued requests, if `state` shows any that could do harm. After a rotation, pass the state from before
 * it. Fails only when interrupted, because most queues are harmless, and `health` reports a server with a wrong key.
 */
int gossip_backlog_expire(struct kube_client *client, const struct access *access, const struct cluster_state *state,
			  enum backlog_occasion occasion, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
