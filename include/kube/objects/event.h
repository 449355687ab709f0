/*
 * kube/objects/event.h - decodes a Kubernetes event. Sends no requests.
 *
 * The kubelet sets the timestamps and the count. Newer components, such as the scheduler, set eventTime and a series
 * instead. Source: Kubernetes API reference, "Event" in core/v1.
 */
#ifndef KUBE_OBJECTS_EVENT_H
#define KUBE_OBJECTS_EVENT_H

#include <stdint.h>

#include <cjson/cJSON.h>

/* The strings are borrowed from the JSON, are not safe to print, and are NULL if missing. An unknown time is 0. */
struct kube_event {
	const char *type; /* "Warning" or "Normal" */
	const char *reason;
	const char *message;
	const char *node; /* The node whose kubelet reported the event. */
	struct {
		const char *kind, *namespace_name, *name, *uid;
		const char *field_path; /* "spec.containers{consul}" */
	} object;
	int64_t count;
	int64_t created_at, first_at, last_at;
};

/* json may be NULL. */
struct kube_event kube_event_of(const cJSON *json);

#endif
