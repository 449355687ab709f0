/*
 * kube/objects/webhook.h - admission webhooks: which pods a webhook gets, and which webhook rejected a request. Pure.
 *
 * Source: Kubernetes' documentation, "Dynamic Admission Control"; the messages are those of its API server.
 */
#ifndef KUBE_OBJECTS_WEBHOOK_H
#define KUBE_OBJECTS_WEBHOOK_H

#include <stdbool.h>

#include <cjson/cJSON.h>

struct kube_webhook_rejection {
	char *name;          /* of the webhook, without control characters; NULL: no webhook rejected the request */
	bool is_unreachable; /* the call failed; otherwise the webhook denied the request */
	const char *words;   /* the part of the message from the webhook's name on; borrowed */
};

/* Reads an error of the API server, or an event that quotes one. message may be NULL. The caller releases the result. */
struct kube_webhook_rejection kube_webhook_rejection_of(const char *message) __attribute__((warn_unused_result));

void kube_webhook_rejection_release(struct kube_webhook_rejection *rejection);

#define _cleanup_rejection_ _cleanup_(kube_webhook_rejection_release)

/*
 * Whether a pod with these labels cannot be created while the webhook is unreachable. webhook is an item of "webhooks"
 * in a configuration. Its rules and matchConditions are not evaluated.
 */
bool kube_webhook_is_required(const cJSON *webhook, const cJSON *namespace_labels, const cJSON *pod_labels);

#endif
