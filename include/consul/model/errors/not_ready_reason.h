/*
 * consul/model/errors/not_ready_reason.h - why one server does not work yet, in one line for people: from its pod and container,
 * from raft, and from Kubernetes' events.
 */
#ifndef CONSUL_MODEL_NOT_READY_REASON_H
#define CONSUL_MODEL_NOT_READY_REASON_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

/* What a container's waiting reason means. Source: kubelet, pkg/kubelet/images/types.go and kuberuntime_container.go. */
enum not_ready_kind {
	NOT_READY_STARTING, /* ContainerCreating, PodInitializing, or no reason */
	NOT_READY_PULL,     /* the node cannot pull the image, and tries again */
	NOT_READY_IMAGE,    /* the image cannot be used: its name is invalid, or the node must have it and does not */
	NOT_READY_CONFIG,   /* the container cannot be created with its configuration */
	NOT_READY_RUN,      /* the container was created, and does not start: the next try may succeed */
	NOT_READY_CRASHED,  /* CrashLoopBackOff */
	NOT_READY_OTHER,
};

/* reason may be NULL. */
enum not_ready_kind not_ready_kind_of(const char *reason);

/* The part of a long message of Kubernetes that has the cause: its end. Borrowed. */
const char *not_ready_cause(const char *message);

struct not_ready {
	char *reason;        /* one line, escaped: "cannot pull image: …", "starting", "joined, not a voter yet". Owned */
	bool broken;         /* it needs a repair: an image that cannot be pulled, a crash loop, … */
	bool needs_events; /* Kubernetes' events may say more: not_ready_add_event */
};

#define NOT_READY_INIT { 0 }

/* peer and voter: whether the server is in the peer set that counts, and votes there. Always gives a reason. */
void not_ready_explain(const struct server *server, bool peer, bool voter, struct not_ready *ret_not_ready);

/* Adds what a list of events says of the server, if needs_events: "…: FailedCreate: …". NULL events add nothing. */
void not_ready_add_event(const cJSON *events, const struct cluster_state *state, const struct server *server,
			 struct not_ready *not_ready);

void not_ready_release(struct not_ready *not_ready);

#endif
