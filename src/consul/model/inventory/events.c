#include "consul/model/inventory/events.h"

#include "consul/model/redact.h"
#include "kube/objects/event.h"
#include "kube/objects/webhook.h"
#include "util/json.h"

/*
 * redact_quote shortens a long message by removing its middle, which is where a controller's event names the rejecting
 * webhook. To keep that name, this function quotes only the part of the message that is about the webhook.
 */
char *event_quote(const char *message)
{
	_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(message);

	return redact_quote(rejection.name ? rejection.words : message);
}

static bool is_usable(const struct kube_event *event, int64_t now_s)
{
	return event->reason && event->message && event->object.name && now_s - event->last_at <= EVENT_AGE_MAX_S;
}

/* Converts a Kubernetes event to a struct inventory_event. Takes ownership of object. */
static struct inventory_event event_of(const struct kube_event *event, char *object)
{
	return (struct inventory_event){
		.object = object,
		.reason = redact_quote(event->reason),
		.message = event_quote(event->message),
		.last_at = event->last_at,
	};
}

/*
 * Returns the name of the controller that an event is about, or NULL. For a ReplicaSet, returns the name of its
 * Deployment.
 */
static char *controller_of(const struct kube_event *event, enum kube_workload *ret_kind)
{
	const char *kind = event->object.kind;
	const char *name = event->object.name, *dash = strrchr(name, '-');

	if (str_equal(kind, "ReplicaSet") && dash) {
		*ret_kind = KUBE_DEPLOYMENT;
		return xstrndup(name, (size_t)(dash - name));
	}
	if (!str_equal(kind, "StatefulSet") && !str_equal(kind, "DaemonSet"))
		return NULL;
	*ret_kind = str_equal(kind, "DaemonSet") ? KUBE_DAEMONSET : KUBE_STATEFULSET;
	return xstrdup(name);
}

/* ------------------------------------------------------------------------------------- of one workload */

static struct inventory_pod *unready_pod_of(const struct inventory_workload *workload, const struct kube_event *event)
{
	const char *uid = event->object.uid;

	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (uid && !pod->ready && !pod->deleting && str_equal(pod->uid, uid))
			return pod;
	return NULL;
}

static void add_warning(struct inventory_pod *pod, const struct kube_event *event)
{
	_cleanup_(inventory_event_release) struct inventory_event shown = event_of(event, NULL);
	_cleanup_free_ char *text = xasprintf("%s: %s", shown.reason, shown.message);

	strv_add_once(&pod->warnings, text);
}

/*
 * If the event is about a current problem of the workload, returns the name of the event's object as a new string, such
 * as "pod/shop-x7k2p". Otherwise returns NULL.
 */
static char *object_in(const struct inventory_workload *workload, const struct kube_event *event)
{
	const struct inventory_pod *pod = unready_pod_of(workload, event);
	enum kube_workload kind = KUBE_DEPLOYMENT;
	_cleanup_free_ char *controller = controller_of(event, &kind);
	_cleanup_free_ char *name = controller ? xasprintf("%s/%s", kube_workload_word(kind), controller) : NULL;

	if (pod)
		return xasprintf("pod/%s", pod->name);
	return str_equal(name, workload->name) && inventory_missing_pods(workload) > 0 ? TAKE(name) : NULL;
}

static void take_event(struct inventory_workload *workload, const struct kube_event *event)
{
	struct inventory_pod *pod = unready_pod_of(workload, event);
	char *object;

	if (pod)
		add_warning(pod, event);
	if (event->last_at < workload->event.last_at)
		return;
	object = object_in(workload, event);
	if (!object)
		return;
	inventory_event_release(&workload->event);
	workload->event = event_of(event, object);
}

void workload_take_event(struct inventory_workload *workload, const cJSON *list, int64_t now_s)
{
	JSON_FOR_EACH (item, json_get(list, "items")) {
		const struct kube_event event = kube_event_of(item);

		if (is_usable(&event, now_s))
			take_event(workload, &event);
	}
}

/* -------------------------------------------------------------------------------------- of the webhook */

static int compare_rejections(const void *a, const void *b)
{
	const struct rejection *left = a, *right = b;

	if (left->event.last_at != right->event.last_at)
		return left->event.last_at > right->event.last_at ? -1 : 1;
	return strcmp(left->name, right->name);
}

static void add_rejection(struct rejections *rejections, const struct kube_event *event)
{
	const char *namespace_name = event->object.namespace_name;
	enum kube_workload kind = KUBE_DEPLOYMENT;
	_cleanup_free_ char *name = controller_of(event, &kind);
	struct rejection *found = NULL;

	if (!name || !namespace_name)
		return;
	ARRAY_FOR_EACH (item, rejections->items, rejections->count)
		if (item->kind == kind && str_equal(item->name, name) &&
		    str_equal(item->namespace_name, namespace_name))
			found = item;
	if (!found) {
		found = ARRAY_PUSH(rejections->items, rejections->count);
		*found =
		    (struct rejection){ .kind = kind, .namespace_name = xstrdup(namespace_name), .name = TAKE(name) };
	}
	if (event->last_at < found->event.last_at)
		return;
	inventory_event_release(&found->event);
	found->event = event_of(event, xasprintf("%s/%s", kube_workload_word(kind), found->name));
	found->event.is_tls_error = str_has_any(event->message, WORDS("x509", "tls: "));
}

void rejections_find(const cJSON *list, const struct inventory_webhook *webhook, int64_t now_s,
                     struct rejections *ret_rejections)
{
	JSON_FOR_EACH (item, json_get(list, "items")) {
		const struct kube_event event = kube_event_of(item);
		_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(event.message);

		if (is_usable(&event, now_s) && rejection.is_unreachable && str_equal(rejection.name, webhook->name))
			add_rejection(ret_rejections, &event);
	}
	if (ret_rejections->count > 1)
		qsort(ret_rejections->items, ret_rejections->count, sizeof(*ret_rejections->items), compare_rejections);
}

void rejections_release(struct rejections *rejections)
{
	ARRAY_FOR_EACH (item, rejections->items, rejections->count) {
		free(item->namespace_name);
		free(item->name);
		inventory_event_release(&item->event);
	}
	free(rejections->items);
	*rejections = (struct rejections){ 0 };
}

bool workload_misses_pods(const cJSON *controller)
{
	if (json_find(json_at(controller, "status.conditions"), "type", "ReplicaFailure"))
		return true;
	return json_int_at(controller, "status.replicas", 0) < json_int_at(controller, "spec.replicas", 0) ||
	       json_int_at(controller, "status.currentNumberScheduled", 0) <
	           json_int_at(controller, "status.desiredNumberScheduled", 0);
}

void webhook_add_rejection(struct inventory_webhook *webhook, struct rejection *rejection, const char *home)
{
	if (str_equal(rejection->namespace_name, home))
		strv_add(&webhook->rejected, rejection->event.object);
	else
		strv_addf(&webhook->rejected, "%s in namespace %s", rejection->event.object, rejection->namespace_name);
	if (webhook->event.object)
		return;
	webhook->event = rejection->event;
	webhook->event_namespace = xstrdup(rejection->namespace_name);
	rejection->event = (struct inventory_event){ 0 };
}
