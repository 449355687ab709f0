/*
 * consul/snapshot/restore.h - replaces all data of a cluster by that of a snapshot (`consul snapshot restore`).
 *
 * PUT /v1/snapshot in a tunnel, to the leader, streamed from a file. Consul checks the archive, and gives it to all servers.
 * What is not in raft stays as it is: raft's own peers, the gossip key, certificates.
 *
 * Two things of the data may be wrong for the servers that run now:
 *   - ACLs: tokens in Kubernetes' Secrets may be unknown to the restored data. acl_setup (consul/security/acl.h) with reset
 *     creates them again; all tokens and policies of the snapshot stay.
 *   - The catalog: a server that was deployed again has another node id. Consul refuses to register it while the catalog has
 *     a healthy node of the same name ("Node name consul-0 is reserved by node …", seen on 1.14.11).
 *
 * RBAC: as consul/agent/http.h. ACLs: a management token.
 */
#ifndef CONSUL_SNAPSHOT_RESTORE_H
#define CONSUL_SNAPSHOT_RESTORE_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/*
 * Sends size bytes of the regular file fd, which must be a whole snapshot (consul/snapshot/save.h). Blocks until Consul has
 * restored it, until deadline_ms at most, which each piece that is sent moves idle_ms ahead. ERR_FORBIDDEN: no management
 * token. *ret_in_doubt: it failed, but Consul may have replaced the data, or may still do so.
 */
int restore_send(struct kube_client *client, const struct server *leader, const struct access *access, int fd,
                 uint64_t size, int64_t deadline_ms, int64_t idle_ms, bool *ret_in_doubt, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Both repairs, after restore_send. state was observed before it; leader is in it. Waits for the leader, until deadline_ms at
 * most. access has a token that the restored data knows then; the user's own is dropped if it is unknown. For ACLs that
 * deploy did not set up, consul/security/owner_acls.h comes first. progress gets a line for each change, and its Lease is checked
 * before each.
 */
int restore_repair(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
		   struct access *access, const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* The repair of the ACLs alone, for a cluster that an interrupted restore has left without our tokens. */
int restore_repair_acls(struct kube_client *client, const struct cluster_state *state, struct access *access,
			const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- pure */

/* Adds the nodes in the answer to /v1/catalog/nodes whose names now belong to other live members of gossip. */
int restore_find_taken(const char *nodes, size_t length, const struct agent_view *view, struct strv *ret_names,
		       struct err *err) __attribute__((warn_unused_result));

#endif
