/*
 * tasks/backup/storage/temporary_pod.h - manages a pod that exists only while one plugin command runs, and calls the
 * snapshot scripts in that pod.
 *
 * The plugin keeps an exec connection open for as long as it needs the pod. If the plugin is killed, the connection
 * closes and the pod exits. The pod normally belongs to a Job, and Kubernetes then deletes both. If the user is not
 * allowed to create Jobs, the plugin creates a plain pod instead. That pod exits in the same way. Kubernetes does not
 * delete it, but it holds no data.
 *
 * The user needs RBAC permission for pods/exec. To use a Job, the user also needs create and delete on jobs (batch),
 * and list on pods. To use a plain pod, the user needs create, get and delete on pods.
 */
#ifndef TASKS_BACKUP_STORAGE_TEMPORARY_POD_H
#define TASKS_BACKUP_STORAGE_TEMPORARY_POD_H

#include "consul/agent/pod_command.h"
#include "consul/manifest/snapshot_pod.h"
#include "consul/run/progress.h"
#include "kube/stream/exec.h"

/*
 * Describes a temporary pod. Zero-initialize the struct, and set `cluster` and `deadline_ms`. The struct must not be
 * moved in memory.
 */
struct temporary_pod {
	struct consul_cluster *cluster;
	int64_t deadline_ms;  /* The deadline for all operations on the pod. */
	struct server server; /* The pod and its container. `agent` refers to the server of a test restore. */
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
 * Runs a line of shell code in the pod. The line can call the pod's shell functions (see temporary_pod_command), and
 * must not contain untrusted input. On success, *ret_output is a new string with the standard output. On failure, err
 * contains the script's error message.
 */
int temporary_pod_run(const struct temporary_pod *pod, const char *line, char **ret_output, struct err *err)
	__attribute__((warn_unused_result));

/* Works like temporary_pod_run, and streams `size` bytes of the regular file `fd` to the line's standard input. */
int temporary_pod_send(const struct temporary_pod *pod, const char *line, int fd, uint64_t size, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Closes the exec connection that keeps the pod running, and reads the pod's status. Returns the reason why the
 * container terminated, such as "OOMKilled". Returns NULL if the container is still running or the reason is unknown.
 * The caller frees the result.
 */
char *temporary_pod_end(struct temporary_pod *pod) __attribute__((warn_unused_result));

/* Deletes the pod, even after Ctrl-C. The struct can then be opened again. */
void temporary_pod_close(struct temporary_pod *pod);

#define _cleanup_temporary_pod_ _cleanup_(temporary_pod_close)

/* Reports those lines of a snapshot script's output that start with "warning: ". */
void temporary_pod_notify_warnings(const struct progress *progress, const char *output);

/* Sets *ret_words to a copy of the last warning event's message for the Job or pod with this name, if there is one. */
int backup_job_read_warning(const struct consul_cluster *cluster, const char *name, int64_t deadline_ms, char **ret_words,
			    struct err *err) __attribute__((warn_unused_result));

#endif
