/*
 * consul/backup/temporary_pod.h - a pod that exists only for one run, in which the scripts for snapshots are called.
 *
 * An exec stays open for as long as the pod is needed. If this program is killed, that connection ends, so the pod ends, and
 * Kubernetes deletes it with its Job. A user who may not create Jobs gets a plain pod: it ends in the same way, and stays
 * listed, without data.
 *
 * RBAC: create and delete on jobs (batch), and list on pods; or create, get and delete on pods. And pods/exec.
 */
#ifndef CONSUL_BACKUP_TEMPORARY_POD_H
#define CONSUL_BACKUP_TEMPORARY_POD_H

#include "consul/agent/pod_command.h"
#include "consul/manifest/snapshot_pod.h"
#include "consul/observe/cluster.h"
#include "kube/stream/exec.h"

/* Starts as zeros with a cluster, and must not move. */
struct temporary_pod {
	struct consul_cluster *cluster;
	int64_t deadline_ms;  /* of all that follows */
	struct server server; /* the pod and its container; its agent is the throwaway server */
	char *path;           /* of the Job or the pod; NULL: there is none */
	bool is_job;
	struct kube_exec hold;
};

/* template: that of a job. Blocks until the pod runs, or is seen to be unable to. ERR_FORBIDDEN: RBAC or admission. */
int temporary_pod_open(struct temporary_pod *pod, const cJSON *template, enum snapshot_pod_use use, struct err *err)
	__attribute__((warn_unused_result));

/* Calls a shell function of that use. argument may be NULL. */
struct pod_command temporary_pod_command(const struct temporary_pod *pod, const char *function, const char *argument);

/* Runs a constant line of shell that may call them. If it fails, err has its words. *ret_output, a new string, is what it has printed. */
int temporary_pod_run(const struct temporary_pod *pod, const char *line, char **ret_output, struct err *err)
	__attribute__((warn_unused_result));

/* Why the pod's container has ended, "OOMKilled"; NULL: it runs, or that is not known. New string. */
char *temporary_pod_end(struct temporary_pod *pod) __attribute__((warn_unused_result));

/* Deletes it, also after Ctrl-C. It may be opened again. */
void temporary_pod_close(struct temporary_pod *pod);

#define _cleanup_temporary_pod_ _cleanup_(temporary_pod_close)

#endif
