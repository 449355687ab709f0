#include "kube/objects/webhook.h"

#include <stdlib.h>
#include <string.h>

#include "kube/objects/selector.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define UNREACHABLE "failed calling webhook \""
#define DENIED      "admission webhook \""

/* A webhook's name is a DNS name, which limits its length. */
enum { NAME_MAX_BYTES = 253 };

struct kube_webhook_rejection kube_webhook_rejection_of(const char *message)
{
	const char *unreachable = message ? strstr(message, UNREACHABLE) : NULL;
	const char *denied = message ? strstr(message, DENIED) : NULL;
	/* Use the phrase that appears first, because the webhook's own reason may quote the other phrase. */
	const bool is_unreachable = unreachable && (!denied || unreachable < denied);
	const char *words = is_unreachable ? unreachable : denied, *begin, *end;
	_cleanup_free_ char *name = NULL;

	if (!words)
		return (struct kube_webhook_rejection){ 0 };
	begin = words + strlen(is_unreachable ? UNREACHABLE : DENIED);
	end = strchr(begin, '"');
	if (!end || end == begin || (!is_unreachable && !str_starts_with(end, "\" denied the request")))
		return (struct kube_webhook_rejection){ 0 };
	name = xstrndup(begin, (size_t)(end - begin));
	return (struct kube_webhook_rejection){ str_visible(name, NAME_MAX_BYTES), is_unreachable, words };
}

void kube_webhook_rejection_release(struct kube_webhook_rejection *rejection)
{
	free(rejection->name);
	*rejection = (struct kube_webhook_rejection){ 0 };
}

/* For a webhook, a missing selector matches everything. */
static bool selects(const cJSON *selector, const cJSON *labels)
{
	return !cJSON_IsObject(selector) || kube_selector_matches(selector, labels);
}

bool kube_webhook_is_required(const cJSON *webhook, const cJSON *namespace_labels, const cJSON *pod_labels)
{
	return !str_equal(json_string_at(webhook, "failurePolicy"), "Ignore") &&
	       selects(json_get(webhook, "namespaceSelector"), namespace_labels) &&
	       selects(json_get(webhook, "objectSelector"), pod_labels);
}
