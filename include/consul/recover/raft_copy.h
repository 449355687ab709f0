/*
 * consul/recover/raft_copy.h - saves a copy of one server's raft directory (and node-id) as a local tar archive, complete or
 * not at all.
 *
 * For a cluster without a quorum. Its servers vote all the time, and cannot be paused: Consul is PID 1, which ignores
 * SIGSTOP from within its container. So tar runs by exec beside the server, and the pages that votes write are replaced by
 * those of one moment before (src/consul/recover/boltdb_meta.h). If the log itself has changed meanwhile, the copy begins
 * again. The server is not touched. Streamed, never held in memory. Needs sh, tar, dd and od in the image.
 *
 * RBAC: get (and create) on pods/exec.
 */
#ifndef CONSUL_RAFT_COPY_H
#define CONSUL_RAFT_COPY_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* Borrowed. */
struct raft_copy {
	const struct server *server;
	const char *data_dir;
	const char *directory;
	void (*on_bytes)(void *context, uint64_t total); /* after each piece; may be NULL */
	/*
	 * After the copy: fails unless raft's last entry is still that from before it. BoltDB uses pages again, so two
	 * writes to the log can end in a head that seems unchanged; raft's index and term never return. May be NULL.
	 */
	int (*check_log)(void *context, struct err *err);
	void *context;
	int64_t idle_ms; /* each piece moves the deadline that far ahead; 0: nothing does */
};

/*
 * Saves raft and node-id from server's data_dir as DIRECTORY/POD.tar, with mode 0600, since it contains all secrets of the
 * cluster. The file must not exist yet. Creates the directory, with mode 0700, if needed; its parent must exist. *ret_path
 * is a new string, *ret_bytes the size. Blocks until the deadline at most; after a failure nothing is left. ERR_CONFIG: the
 * file cannot be written, or exists. ERR_FAILED: tar is missing or failed. ERR_NOT_FOUND: there is no such pod, or its
 * container does not run. ERR_CONFLICT: the log kept changing.
 */
int raft_copy_save(struct kube_client *client, const struct raft_copy *what, int64_t deadline_ms, char **ret_path,
                   uint64_t *ret_bytes, struct err *err)
    __attribute__((warn_unused_result));

#endif
