/*
 * tasks/recover/raft_copy.h - saves one server's raft directory and node-id file as a local tar archive. The archive
 * is either complete or not created.
 *
 * This module is meant for a cluster without a quorum, whose servers constantly hold elections. A server cannot be
 * paused, because Consul is PID 1 and ignores a SIGSTOP from inside its container. tar therefore runs through exec
 * while the server is running. Each vote modifies a few pages of Raft's BoltDB file. To make the archive consistent,
 * these pages are read before the copy starts, and replace the pages that tar has read
 * (src/tasks/recover/boltdb_meta.h). If the Raft log itself changed during the copy, the copy starts again. The server
 * is not modified. The data is streamed, and never held in memory as a whole. The image must contain sh, tar, dd and
 * od.
 *
 * RBAC: get (and create) on pods/exec.
 */
#ifndef TASKS_RECOVER_RAFT_COPY_H
#define TASKS_RECOVER_RAFT_COPY_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* Describes what to copy. All pointers are borrowed. */
struct raft_copy {
	const struct server *server;
	const char *data_dir;
	const char *directory;
	/* Called after each chunk. May be NULL. */
	void (*on_bytes)(void *context, uint64_t total);
	/*
	 * This optional function is called after the copy. It must fail if the index or term of the last Raft entry has
	 * changed since before the copy. Comparing BoltDB's root page is not enough: BoltDB reuses pages, so the root
	 * page can look unchanged after two writes to the log. Raft's index and term never repeat.
	 */
	int (*check_log)(void *context, struct err *err);
	void *context;
	int64_t idle_ms; /* Each chunk extends the deadline to now + idle_ms. 0 keeps the deadline fixed. */
};

/*
 * Saves raft and node-id from the server's data_dir as DIRECTORY/POD.tar. The file must not exist yet. It gets mode
 * 0600, because it contains all secrets of the cluster. Creates the directory with mode 0700 if needed, but its parent
 * must exist. The caller frees *ret_path, and *ret_bytes is the file's size. Blocks until the deadline at the latest.
 * No file is left behind after a failure:
 * - ERR_CONFIG: the file cannot be written, or already exists.
 * - ERR_FAILED: tar is missing or failed.
 * - ERR_NOT_FOUND: the pod does not exist, or its container is not running.
 * - ERR_CONFLICT: the Raft log kept changing.
 */
int raft_copy_save(struct kube_client *client, const struct raft_copy *what, int64_t deadline_ms, char **ret_path,
                   uint64_t *ret_bytes, struct err *err)
    __attribute__((warn_unused_result));

#endif
