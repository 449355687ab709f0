/*
 * consul/model/start_blocker.h - the problems that would prevent a server from restarting, or a new server from
 * starting. Plain data.
 *
 * consul/plan/start/judge.h finds these blockers. The planner refuses to stop or add a server whose pod would not
 * start (safety rule 8), and `health` reports the missing objects.
 */
#ifndef CONSUL_MODEL_START_BLOCKER_H
#define CONSUL_MODEL_START_BLOCKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/gaps.h"
#include "util/str.h"

struct kube_need;
struct kube_statefulset;

/* The kind says what cannot start. */
enum start_blocker_kind {
	BLOCKER_CONTAINER,  /* No container can start, not even in an existing pod. */
	BLOCKER_POD,        /* No new pod can start. */
	BLOCKER_SERVER,     /* The next pod of one particular server cannot start. */
	BLOCKER_GROWTH,     /* There is capacity for only a limited number of servers. */
	BLOCKER_EMPTY,      /* A server that starts without data cannot join. */
	BLOCKER_VOLUME,     /* A server whose PVC is deleted would not get a suitable new volume. */
	BLOCKER_NETWORK,    /* NetworkPolicies deny the connections of a starting server. */
};

/* The cause says why. */
enum start_blocker_cause {
	BLOCKED_BY_MISSING_OBJECT,
	BLOCKED_BY_MISSING_KEY,
	BLOCKED_BY_TLS,
	BLOCKED_BY_GOSSIP_KEY,
	BLOCKED_BY_ADMISSION,        /* Pod Security, a LimitRange, a policy or a webhook has rejected the test pod. */
	BLOCKED_BY_MISSING_ACCOUNT,  /* The test pod was rejected, because its ServiceAccount does not exist. */
	BLOCKED_BY_SECURITY_LEVEL,   /* The namespace's Pod Security label forbids host ports. */
	BLOCKED_BY_QUOTA,
	BLOCKED_BY_OWN_NODE,         /* A server can neither stay on its node nor move to another node. */
	BLOCKED_BY_NO_NODE,
	BLOCKED_BY_TOO_FEW_NODES,
	BLOCKED_BY_POLICY,           /* A NetworkPolicy. */
	BLOCKED_BY_MISSING_CLASS,
	BLOCKED_BY_SEVERAL_DEFAULTS, /* Kubernetes before 1.26 uses none of several default StorageClasses. */
	BLOCKED_BY_TOO_FEW_VOLUMES,
	BLOCKED_BY_SMALLER_VOLUME,
	BLOCKED_BY_PERMISSION,       /* The user may not delete the pod whose PVC is replaced. */
};

/* This struct describes one problem that prevents a start. It owns its strings. */
struct start_blocker {
	enum start_blocker_kind kind;
	enum start_blocker_cause cause;
	char *server;      /* For BLOCKER_SERVER, the server's pod. */
	int64_t room;      /* For BLOCKER_GROWTH, the highest number of replicas that fits. */
	char *object;      /* The missing object, such as "secret/consul-gossip", or NULL for other blockers. */
	bool is_of_volume; /* For BLOCKER_SERVER: another node could run the server if it had a new volume. */
	/*
	 * The blocker may be temporary or harmless, so it does not justify refusing a change. For example, an
	 * autoscaler may add a node, or the NetworkPolicies may not be enforced.
	 */
	bool is_transient;
	char *text;        /* "secret/consul-gossip does not exist" */
	char *hint;        /* How to fix the problem. */
};

/*
 * This is the result of a start check. It lists the blockers and the checks that could not be made, and the user sees
 * both.
 */
struct start_blockers {
	struct start_blocker *items;
	size_t count;
	struct gaps gaps;        /* The requests that were denied or have failed. */
	bool is_key_unchecked;   /* The gossip key in the Secret could not be compared with the keys in use. */
};

/*
 * Adds a blocker with the formatted text and returns it, so that the caller can set the other fields. The pointer is
 * valid until the next blocker is added.
 */
struct start_blocker *start_blockers_add(struct start_blockers *blockers, enum start_blocker_kind kind,
					 enum start_blocker_cause cause, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

/* Adds the blocker for an object that a pod refers to, and that does not exist. */
void start_blockers_add_missing(struct start_blockers *blockers, const struct kube_need *need);

/*
 * Returns whether `deploy` can recreate the missing object. Secrets are excluded, because `deploy` cannot know their
 * previous contents.
 */
bool start_blocker_is_fixed_by_deploy(const struct start_blocker *blocker, const struct kube_statefulset *set);

/*
 * Adds lines that tell the user which checks could not be made. `more` is the result of another check of the same pods,
 * or NULL.
 */
void start_blockers_unchecked(const struct start_blockers *blockers, const struct start_blockers *more, struct strv *lines);

void start_blockers_release(struct start_blockers *blockers);

#endif
