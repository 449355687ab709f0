/*
 * consul/agent/crash.h - kills a server's process to simulate a crash, so the server does not leave the cluster. This
 * uses exec and requires a shell in the image.
 *
 * If the `consul agent` process is PID 1 in the container, it receives SIGQUIT, on which Go exits with status 2.
 * SIGKILL cannot be used, because the kernel ignores a SIGKILL sent to PID 1 from inside the container. If the process
 * is not PID 1, it receives SIGKILL. This is the case under dumb-init or tini, and with a shared process namespace. In
 * a shared namespace, the script finds the container's own process by its cgroup.
 *
 * The kubelet restarts the container with the same address. The exec session might be cut off when the container stops.
 * This is not a failure if the script has already reported that it is sending the signal.
 *
 * The script can write a raft/peers.json before it sends the signal. Both happen in one exec session, so that an
 * interruption of the plugin cannot leave the file behind on a running server. The file is removed again if the process
 * is still running after 5 s. The file is readable by all users, because exec might run as a different user than
 * Consul. Consul can delete the file because it has write permission on the directory.
 *
 * The container's termination message states that the container was stopped on purpose, so `health` does not look for a
 * cause.
 *
 * If there is no peers.json to write, a server that already has such a file is not killed, because the server would
 * read the file when it restarts.
 *
 * This was tested in Kubernetes with Consul 1.8.7: as PID 1, under `sh -c 'consul agent ... & wait'`, and with
 * shareProcessNamespace next to another agent. The process exited after 40 to 170 ms.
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

/* Kubernetes shows this text in the pod's status, as the termination message of the container. */
#define CRASH_MESSAGE "ended by kubectl consul"

/* Describes one server to kill. All fields except err are borrowed. */
struct crash_order {
	const char *pod;
	const char *data_dir;   /* The server's data directory, or NULL to skip the check for raft/peers.json. */
	const char *peers_json; /* One line to write to peers.json before the signal, or NULL. */
	const char *node_id;    /* An ID to write to the node-id file together with peers_json, or NULL. */
	struct err err;         /* Output: why the server was not killed. Empty on success. */
};

/*
 * Kills the servers of all orders in parallel. Blocks until all have finished, or until deadline_ms. Fails when
 * interrupted, or if a server was not killed. Each order has its own err, and the function returns the first of these
 * errors:
 * - ERR_NOT_FOUND: the pod does not exist, or its container is not running or has no Consul process.
 * - ERR_FORBIDDEN: RBAC denies exec, or the process belongs to another user.
 * - ERR_FAILED: there is no shell, the file cannot be written or already exists, or the process is still
 *   running. The server was not changed, and no file is left behind.
 * - ERR_TIMEOUT, ERR_UNREACHABLE, ERR_PROTOCOL: the outcome is unknown, so check the cluster.
 */
int crash(struct kube_client *client, const struct cluster_state *seen, struct crash_order *orders, size_t count,
	  int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Deletes raft/peers.json, if it exists, from the data directory of a running server. Blocks, and fails with the same
 * errors as crash().
 */
int crash_remove_peers(struct kube_client *client, const struct cluster_state *seen, const struct crash_order *order,
		       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
