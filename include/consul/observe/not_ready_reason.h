/*
 * consul/observe/not_ready_reason.h - why one server does not work yet, in one line for people: from its pod and container, from raft,
 * and from Kubernetes' events.
 */
#ifndef CONSUL_OBSERVE_NOT_READY_REASON_H
#define CONSUL_OBSERVE_NOT_READY_REASON_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* What a container's waiting reason means. Source: kubelet, pkg/kubelet/images/types.go and kuberuntime_container.go. */
enum waiting_kind {
	WAITING_STARTING, /* ContainerCreating, PodInitializing, or no reason */
	WAITING_PULL,     /* the node cannot pull the image, and tries again */
	WAITING_IMAGE,    /* the image cannot be used: its name is invalid, or the node must have it and does not */
	WAITING_CONFIG,   /* the container cannot be created with its configuration */
	WAITING_RUN,      /* the container was created, and does not start: the next try may succeed */
	WAITING_CRASHED,  /* CrashLoopBackOff */
	WAITING_OTHER,
};

/* reason may be NULL. */
enum waiting_kind waiting_kind_of(const char *reason);

/* The part of a long message of Kubernetes that has the cause: its end. Borrowed. */
const char *waiting_cause(const char *message);

struct waiting {
	char *reason;        /* one line, escaped: "cannot pull image: …", "starting", "joined, not a voter yet". Owned */
	bool broken;         /* it needs a repair: an image that cannot be pulled, a crash loop, … */
	bool look_at_events; /* Kubernetes' events may say more: waiting_explain_by_events */
};

#define WAITING_INIT { 0 }

/* peer and voter: whether the server is in the peer set that counts, and votes there. Always gives a reason. Pure. */
void waiting_explain(const struct server *server, bool peer, bool voter, struct waiting *ret_waiting);

/*
 * Adds what the events say, if waiting->look_at_events: "…: FailedCreate: …". Adds nothing if they cannot be read; fails only
 * when interrupted. RBAC: list on events.
 */
int waiting_explain_by_events(struct kube_client *client, const struct snapshot *snapshot, const struct server *server,
                              int64_t deadline_ms, struct waiting *waiting, struct err *err)
	__attribute__((warn_unused_result));

/*
 * The same in two parts, to read the events of several servers with one request: the warnings of the namespace (NULL if they
 * cannot be read; owned by the caller), and what they say of one server, which is pure. NULL events add nothing.
 */
int waiting_read_events(struct kube_client *client, const struct snapshot *snapshot, int64_t deadline_ms,
                        cJSON **ret_events, struct err *err) __attribute__((warn_unused_result));
void waiting_add_event(const cJSON *events, const struct snapshot *snapshot, const struct server *server,
                       struct waiting *waiting);

void waiting_release(struct waiting *waiting);

#endif
