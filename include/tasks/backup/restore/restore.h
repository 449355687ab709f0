/*
 * tasks/backup/restore/restore.h - replaces all data of a cluster with the data in a snapshot, like `consul snapshot
 * restore`.
 *
 * The file is streamed through a tunnel to the leader, using PUT /v1/snapshot. Consul verifies the archive, and
 * replicates it to all servers. The Raft peers, the gossip key and the certificates are not changed.
 *
 * This requires the RBAC permissions listed in consul/agent/http.h, and an ACL management token.
 */
#ifndef TASKS_BACKUP_RESTORE_RESTORE_H
#define TASKS_BACKUP_RESTORE_RESTORE_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "tasks/backup/snapshot/save.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/*
 * Sends `size` bytes of the regular file `fd`, which must be a complete snapshot (see tasks/backup/snapshot/save.h).
 * Blocks until Consul has restored it, or until deadline_ms. Each chunk that is sent extends the deadline to idle_ms in
 * the future.
 *
 * Fails with ERR_FORBIDDEN without a management token. After a failure, *ret_in_doubt is true if Consul may have
 * replaced the data, or may still do so.
 */
int restore_send(struct kube_client *client, const struct server *leader, const struct access *access, int fd,
                 uint64_t size, int64_t deadline_ms, int64_t idle_ms, bool *ret_in_doubt, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Creates the tokens in the Secrets of `deploy` that Consul does not know, as acl_restore (consul/security/acl.h) does.
 * Waits for a leader until deadline_ms.
 */
int restore_repair_acls(struct kube_client *client, const struct cluster_state *state, struct access *access,
			const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- pure */

/*
 * Returns a warning if the snapshot comes from a cluster with ACLs and this server allows access without a token.
 * Otherwise returns NULL.
 */
const char *restore_open_warning(const struct snapshot_info *info, const struct self *server);

#endif
