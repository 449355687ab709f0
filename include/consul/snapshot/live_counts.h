/*
 * consul/snapshot/live_counts.h - counts what a running cluster has, without reading its data: the lengths of Consul's lists.
 *
 * All lists are asked for at once through one tunnel, and counted as they arrive. RBAC: as kube/stream/tunnel.h.
 */
#ifndef CONSUL_SNAPSHOT_LIVE_COUNTS_H
#define CONSUL_SNAPSHOT_LIVE_COUNTS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/snapshot/save.h"

struct live_counts {
	bool known[SNAPSHOT_KINDS]; /* false: Consul has no such list, or did not send it in time */
	uint64_t counts[SNAPSHOT_KINDS];
};

/*
 * Blocks for a few seconds at most. Fails if there is no tunnel to the server, and with ERR_FORBIDDEN if Consul does not
 * let the token read its ACLs: a restore needs both. *ret_token_unknown: Consul does not know the token at all.
 */
int live_counts_read(struct kube_client *client, const struct server *server, const struct access *access,
		     int64_t deadline_ms, struct live_counts *ret_counts, bool *ret_token_unknown, struct err *err)
	__attribute__((warn_unused_result));

#endif
