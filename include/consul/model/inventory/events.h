/*
 * consul/model/inventory/events.h - finds the Kubernetes events that explain a fault of a client workload. Performs no
 * I/O.
 */
#ifndef CONSUL_MODEL_INVENTORY_EVENTS_H
#define CONSUL_MODEL_INVENTORY_EVENTS_H

#include "consul/model/inventory/inventory.h"

/*
 * Events older than this are ignored. A controller retries at least every 17 minutes, so a problem that still exists
 * would have a newer event.
 */
#define EVENT_AGE_MAX_S ((int64_t)20 * 60)

/*
 * Returns an event's message as a new string that is safe to print. If the message is shortened, the name of a
 * rejecting webhook is kept.
 */
char *event_quote(const char *message) __attribute__((warn_unused_result));

/* Sets workload->event and the pods' warnings from a list of the namespace's warning events. list may be NULL. */
void workload_take_event(struct inventory_workload *workload, const cJSON *list, int64_t now_s);

/* This struct describes a workload whose pod was rejected because a webhook was unreachable. */
struct rejection {
	enum kube_workload kind;
	char *namespace_name;
	char *name;
	struct inventory_event event;
};

struct rejections {
	struct rejection *items; /* One item for each workload, newest first. */
	size_t count;
};

/*
 * Finds the workloads that the webhook rejected in a list of FailedCreate events. ret_rejections must be zeroed. list
 * may be NULL.
 */
void rejections_find(const cJSON *list, const struct inventory_webhook *webhook, int64_t now_s,
		     struct rejections *ret_rejections);
void rejections_release(struct rejections *rejections);

/*
 * Returns whether a Deployment, StatefulSet or DaemonSet has fewer pods than desired, or has the condition
 * ReplicaFailure.
 */
bool workload_misses_pods(const cJSON *controller);

/*
 * Records that the webhook rejected a pod, by adding the name of the pod's workload to webhook->rejected. The name
 * includes the namespace if that differs from `home`. The first call also moves the Kubernetes event from `rejection`
 * to `webhook`.
 */
void webhook_add_rejection(struct inventory_webhook *webhook, struct rejection *rejection, const char *home);

#endif
