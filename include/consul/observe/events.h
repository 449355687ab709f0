/* consul/observe/events.h - requests Kubernetes events. Readers that use the same filter share one request. */
#ifndef CONSUL_OBSERVE_EVENTS_H
#define CONSUL_OBSERVE_EVENTS_H

#include "consul/observe/store.h"

enum event_filter {
	EVENTS_WARNINGS,     /* The first page of the warnings. */
	EVENTS_ALL_WARNINGS, /* For the namespace of an application, which may have many other workloads. */
	EVENTS_FAILED_CREATES,
	EVENTS_WAITING_CLAIMS, /* A PVC reports with a Normal event that it waits for a volume or a provisioner. */
	EVENTS_POD_HISTORY,    /* Without the routine events, which are most of the events in a busy namespace. */
	EVENTS_NODE_HISTORY,   /* Kubernetes records these events in the namespace "default". */
};

/* If namespace_name is NULL, the request covers all namespaces. */
struct store_entry *events_request(struct store *store, const char *namespace_name, enum event_filter filter);

/* Requests the warnings about the objects with this name. */
struct store_entry *events_request_about(struct store *store, const char *namespace_name, const char *name);

#endif
