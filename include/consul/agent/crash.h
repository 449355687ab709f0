/*
 * consul/agent/crash.h - kills a server's process, as a crash does: it does not leave the cluster. By exec; needs a
 * shell.
 *
 * The process that runs `consul agent` in the container gets SIGQUIT if it is PID 1 (the kernel ignores SIGKILL for PID
 * 1 from inside; Go exits with status 2 on SIGQUIT), else SIGKILL (below dumb-init or tini, or with a shared process
 * namespace, where the cgroup identifies the container). The kubelet restarts the container with the same address. The
 * exec may end with its container: that is no failure once the script has announced the signal.
 *
 * The same exec can write a raft/peers.json first, so that no file stays behind if this program is killed. The file is
 * removed again if the process still runs after 5 s. It is readable for all users, since exec may run as another user
 * than Consul; Consul deletes it by its right on the directory.
 *
 * The container's termination message says that it was ended on purpose: `health` then does not look for a cause.
 *
 * Without a peers.json to write, a server that already has one is not killed: it would read the file when it restarts.
 *
 * Tried in Kubernetes with Consul 1.8.7: as PID 1, below `sh -c 'consul agent … & wait'`, and with
 * shareProcessNamespace beside another agent. The process ended after 40 to 170 ms.
 *
 * RBAC: get (and create) on pods/exec.
 */
#ifndef CONSUL_CRASH_H
#define CONSUL_CRASH_H

#include <stddef.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* Kubernetes shows it in the pod's status, as the message of the container that ended. */
#define CRASH_MESSAGE "ended by kubectl consul"

/* One server. Borrowed, except err. */
struct crash_order {
	const char *pod;
	const char *data_dir;   /* of the server, for raft/peers.json; NULL: do not look for that file */
	const char *peers_json; /* one line, written before the signal; NULL: none */
	struct err err;         /* out: why this server was not killed; empty: it was, or its connection ended */
};

/*
 * Kills all of them at the same time; blocks until all are done, until deadline_ms at most. Fails when interrupted, or
 * if a server was not killed (with the first such err; each order has its own). ERR_NOT_FOUND: no such pod, its
 * container does not run, or it has no Consul process. ERR_FORBIDDEN: RBAC, or the process belongs to another user.
 * ERR_FAILED: no shell, the file cannot be written or exists already, or the process still runs: the server was not
 * changed, and no file is left. After ERR_TIMEOUT, ERR_UNREACHABLE and ERR_PROTOCOL the outcome is unknown: check the
 * cluster.
 */
int crash(struct kube_client *client, const struct cluster_state *seen, struct crash_order *orders, size_t count,
	  int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Deletes raft/peers.json from the server's data directory, if there is one, while the server runs. Blocks; errors as
 * crash.
 */
int crash_remove_peers(struct kube_client *client, const struct cluster_state *seen, const struct crash_order *order,
		       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
