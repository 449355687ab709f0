/*
 * consul/backup/temporary_pod.h - manages a pod that exists only while one command runs, and calls the snapshot scripts
 * in it.
 *
 * An exec connection stays open while the pod is needed. If the plugin is killed, that connection closes, so the pod
 * exits, and Kubernetes deletes the pod together with its Job. If the user is not allowed to create Jobs, a plain pod
 * is created. That pod exits in the same way, but remains listed, without any data.
 *
 * The required RBAC permissions are pods/exec, and either create and delete on jobs (batch) with list on pods, or
 * create, get and delete on pods.
 */
#ifndef CONSUL_BACKUP_TEMPORARY_POD_H
#define CONSUL_BACKUP_TEMPORARY_POD_H

#include "consul/agent/pod_command.h"
#include "consul/manifest/snapshot_pod.h"
#include "consul/observe/cluster.h"
#include "kube/stream/exec.h"

/*
 * Describes a temporary pod. Zero-initialize the struct, and set `cluster` and `deadline_ms`. The struct must not be
 * moved in memory.
 */
struct temporary_pod {
	struct consul_cluster *cluster;
	int64_t deadline_ms;  /* The deadline for all operations on the pod. */
	struct server server; /* The pod and its container. The agent is the temporary Consul server. */
	char *path;           /* The API path of the Job or the pod, or NULL if there is none. */
	bool is_job;
	struct kube_exec hold;
};

/*
 * Creates the pod from a snapshot job's pod template. Blocks until the pod is running, or until it is clear that the
 * pod cannot start. Fails with ERR_FORBIDDEN if RBAC or admission control rejects the pod.
 */
int temporary_pod_open(struct temporary_pod *pod, const cJSON *template, enum snapshot_pod_use use, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns a command that calls one of the shell functions in the pod. Which functions exist depends on the `use` that
 * the pod was opened with. `argument` may be NULL.
 */
struct pod_command temporary_pod_command(const struct temporary_pod *pod, const char *function, const char *argument);

/*
 * Runs a line of shell code, which may call those shell functions and must not contain untrusted input. On success,
 * *ret_output is a new string with the standard output. On failure, err contains the script's error message.
 */
int temporary_pod_run(const struct temporary_pod *pod, const char *line, char **ret_output, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns the reason why the pod's container terminated, such as "OOMKilled", or NULL if it is still running or the
 * reason is unknown. The caller frees the result. The function also closes the connection that keeps the pod running.
 */
char *temporary_pod_end(struct temporary_pod *pod) __attribute__((warn_unused_result));

/* Deletes the pod, even after Ctrl-C. The struct can then be opened again. */
void temporary_pod_close(struct temporary_pod *pod);

#define _cleanup_temporary_pod_ _cleanup_(temporary_pod_close)

#endif
