/*
 * kube/objects/webhook.h - determines which pods an admission webhook applies to, and which webhook rejected a request.
 * Sends no requests.
 *
 * Source: Kubernetes' documentation, "Dynamic Admission Control". The parsed messages come from the API server.
 */
#ifndef KUBE_OBJECTS_WEBHOOK_H
#define KUBE_OBJECTS_WEBHOOK_H

#include <stdbool.h>

#include <cjson/cJSON.h>

struct kube_webhook_rejection {
	char *name;          /* The webhook's name, safe to print. NULL if no webhook rejected the request. */
	bool is_unreachable; /* True if the call to the webhook failed, false if the webhook denied the request. */
	const char *words;   /* The part of the message that is about the webhook (borrowed). */
};

/*
 * Parses an error message from the API server, or an event that quotes such a message. message may be NULL. The caller
 * releases the result.
 */
struct kube_webhook_rejection kube_webhook_rejection_of(const char *message) __attribute__((warn_unused_result));

void kube_webhook_rejection_release(struct kube_webhook_rejection *rejection);

#define _cleanup_rejection_ _cleanup_(kube_webhook_rejection_release)

/*
 * Returns true if a pod with these labels cannot be created while the webhook is unreachable. `webhook` is an item of
 * the "webhooks" list in a webhook configuration. Its rules and matchConditions are not evaluated.
 */
bool kube_webhook_is_required(const cJSON *webhook, const cJSON *namespace_labels, const cJSON *pod_labels);

#endif
