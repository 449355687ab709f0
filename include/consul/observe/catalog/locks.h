/*
 * consul/observe/catalog/locks.h - finds the keys that sessions have locked.
 *
 * Consul has no index from a session to its keys, and a recursive listing of a large KV store can exhaust a server's
 * memory. The search therefore lists one folder at a time, prefers small folders, and stops at fixed limits.
 *
 * RBAC: see consul/agent/http.h. ACLs: read on all keys.
 */
#ifndef CONSUL_OBSERVE_LOCKS_H
#define CONSUL_OBSERVE_LOCKS_H

#include "consul/agent/http.h"

/*
 * Finds the keys that the sessions of several agents have locked. Each item of `owners` holds one agent's
 * registrations, and gets locked_keys filled in if it has session_ids. If keys were skipped or could not be read, the
 * item's locks_gap says why. Sends no request if there are no sessions. Blocks, and fails only when interrupted.
 */
int locks_read(struct kube_client *client, const struct access *access, const struct server *source,
	       struct registrations *const *owners, size_t count, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
