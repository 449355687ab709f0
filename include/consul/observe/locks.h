/*
 * consul/observe/locks.h - finds the keys that sessions have locked.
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
 * Fills locked_keys for each owner that has session_ids. If keys were skipped or could not be read, also sets the owner's
 * locks_gap. Sends no request if no owner has a session. Blocks, and fails only when interrupted.
 */
int locks_read(struct kube_client *client, const struct access *access, const struct server *source,
	       struct registrations *const *owners, size_t count, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
