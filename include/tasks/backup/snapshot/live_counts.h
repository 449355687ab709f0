/*
 * tasks/backup/snapshot/live_counts.h - counts the data in a running cluster, using the lengths of the lists in
 * Consul's API. Key values are not read.
 *
 * All lists are requested in parallel through one tunnel, and are counted as they arrive. This requires the RBAC
 * permissions listed in kube/stream/tunnel.h.
 */
#ifndef TASKS_BACKUP_SNAPSHOT_LIVE_COUNTS_H
#define TASKS_BACKUP_SNAPSHOT_LIVE_COUNTS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/journal/stored.h"
#include "tasks/backup/snapshot/save.h"

struct live_counts {
	bool known[SNAPSHOT_KINDS]; /* False if Consul's API cannot list this kind, or did not respond in time. */
	uint64_t counts[SNAPSHOT_KINDS];
};

/*
 * Counts the data, and blocks for ten seconds at most. Fails if no tunnel to the server can be opened, and fails with
 * ERR_FORBIDDEN if the token cannot read the ACLs, because a restore needs both. Sets *ret_token_unknown if Consul does
 * not recognize the token.
 */
int live_counts_read(struct kube_client *client, const struct server *server, const struct access *access,
		     int64_t deadline_ms, struct live_counts *ret_counts, bool *ret_token_unknown, struct err *err)
	__attribute__((warn_unused_result));

/* These functions convert the counts, and send no requests. The result of the second one has only `numbers`. */
struct live_counts live_counts_of_snapshot(const struct snapshot_info *snapshot);
struct stored_snapshot live_counts_as_stored(const struct live_counts *counts, int64_t index);

#endif
