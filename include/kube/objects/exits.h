/*
 * kube/objects/exits.h - tells how the containers of a pod have ended, and which of them keep crashing. Pure.
 *
 * Kubernetes keeps at most two exits of a container: its current state if it is terminated, and its previous run.
 */
#ifndef KUBE_EXITS_H
#define KUBE_EXITS_H

#include "kube/objects/objects.h"

enum kube_exit_kind {
	KUBE_EXIT_NONE,
	KUBE_EXIT_NORMAL,
	KUBE_EXIT_UNNOTICED, /* The container ended at some time before `at`, as in a reboot. */
	KUBE_EXIT_FAILED,
	KUBE_EXIT_OUT_OF_MEMORY,
};

/* The strings are borrowed from the container, may be NULL, and are not safe to print. */
struct kube_exit {
	enum kube_exit_kind kind;
	int64_t code;
	int64_t at; /* 0 if it is unknown. */
	const char *reason, *message;
	const char *memory_limit;
};

/* These functions return how the previous run exited, and how a currently terminated container exited. */
struct kube_exit kube_exit_previous(const struct kube_container *container);
struct kube_exit kube_exit_current(const struct kube_container *container);

/* Returns the newer of those two exits. An init container that has completed is judged by its previous run. */
struct kube_exit kube_exit_last(const struct kube_container *container);

/* Returns a new string such as "exit code 1" or "exit code 137, OOMKilled, memory limit 100Mi". */
char *kube_exit_text(struct kube_exit exit) __attribute__((warn_unused_result));

/* Returns whether the container was OOMKilled in either of its known exits. */
bool kube_container_ran_out_of_memory(const struct kube_container *container);

/* Returns the restarts of all containers, including init containers. */
int64_t kube_pod_restarts(const struct kube_pod *pod);

/*
 * Returns a container or native sidecar, other than `except`, that is down after an exit. Otherwise returns one that
 * keeps restarting, or NULL.
 */
const struct kube_container *kube_pod_crashing(const struct kube_pod *pod, const struct kube_container *except,
					       int64_t now_s);

/* Describes a container's restarts and its last exit in a sentence. The caller frees the string. */
char *kube_container_restarts_text(const struct kube_container *container) __attribute__((warn_unused_result));

#endif
