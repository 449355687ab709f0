#include "consul/observe/pod_wait.h"

#include <string.h>

#include "consul/model/errors/not_ready_reason.h"
#include "kube/rest/resource.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define TICK_MS ((int64_t)1000)
#define POLL_MS ((int64_t)1000)
/* An event contains one pod, and etcd stores no object of more than 1.5 MiB by default. */
#define EVENT_MAX ((size_t)4 * 1024 * 1024)

/* ------------------------------------------------------------------------------------------ changes */

static bool has_container_changed(const struct kube_container *before, const struct kube_container *now)
{
	return !before || before->running != now->running || before->restarts != now->restarts ||
	       not_ready_kind_of(before->waiting_reason) != not_ready_kind_of(now->waiting_reason);
}

static bool has_pod_changed(const struct kube_pod *before, const struct kube_pod *now)
{
	if (!str_equal(before->uid, now->uid) || before->deleting != now->deleting)
		return true;
	if (now->deleting)
		return false; /* Only the removal ends the wait for a pod that is being deleted. */
	if (before->ready != now->ready || !str_equal(before->unscheduled_message, now->unscheduled_message))
		return true;
	ARRAY_FOR_EACH (container, now->containers, now->container_count)
		if (has_container_changed(kube_pod_container(before, container->name), container))
			return true;
	return false;
}

/* `json` is the pod, or NULL if there is none. A pod that cannot be decoded counts as changed. */
static bool differs_from(const struct server *server, const cJSON *json)
{
	_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;
	_cleanup_err_ struct err undecoded = ERR_INIT;

	if (!server->has_pod || !json)
		return server->has_pod != (json != NULL);
	return kube_pod_decode(json, &pod, &undecoded) < 0 || has_pod_changed(&server->pod, &pod);
}

/* ----------------------------------------------------------------------------------------- watching */

struct watch {
	const struct server *server;
	bool has_successor;
	struct buf line; /* The part of the next event that has arrived. */
	bool has_changed;
};

/* Fails to end the request, if the event shows a change or is not about a pod. */
static int take_event(struct watch *watch, struct err *err)
{
	_cleanup_json_ cJSON *event = json_parse_or_null(buf_text(&watch->line), watch->line.len);
	const char *type = json_string_at(event, "type");

	buf_clear(&watch->line);
	if (str_equal(type, "DELETED"))
		watch->has_changed = !watch->has_successor;
	else if (str_equal(type, "ADDED") || str_equal(type, "MODIFIED"))
		watch->has_changed = differs_from(watch->server, json_get(event, "object"));
	else
		return err_set(err, ERR_PROTOCOL, "the watch of pod %s has failed", watch->server->name);
	if (watch->has_changed)
		return err_set(err, ERR_FAILED, "pod %s has changed", watch->server->name);
	return 0;
}

/* Splits the response into events, each of which is one line. This is a kube_sink. */
static int take_events(void *context, const void *data, size_t length, struct err *err)
{
	struct watch *watch = context;
	const char *at = data, *end = at + length;

	while (at < end) {
		const char *line_end = memchr(at, '\n', (size_t)(end - at));

		if (buf_add(&watch->line, at, (size_t)((line_end ? line_end : end) - at)) < 0)
			return err_set(err, ERR_TOO_LARGE, "an event of pod %s is too large", watch->server->name);
		if (!line_end)
			break;
		if (take_event(watch, err) < 0)
			return -1;
		at = line_end + 1;
	}
	return 0;
}

/* Without a resourceVersion, the watch starts with an event for the pod, if the pod has been created by then. */
static char *watch_path(const struct pod_wait *wait)
{
	_cleanup_free_ char *list = kube_list_path(KUBE_PODS, wait->namespace_name, "watch=true");
	_cleanup_free_ char *selector = xasprintf("metadata.name=%s", wait->server->name);
	struct buf path = BUF_TEXT;

	buf_adds(&path, list);
	buf_add_query(&path, "fieldSelector", selector);
	buf_add_query(&path, "resourceVersion", wait->server->pod.resource_version);
	return buf_detach(&path);
}

/* Sets *ret_over to false if the watch has failed before the pod has changed. */
static int watch_pod(struct kube_client *client, const struct pod_wait *wait, bool *ret_over, bool *ret_forbidden,
                     struct err *err)
{
	_cleanup_free_ char *path = watch_path(wait);
	struct watch watch = { .server = wait->server,
		               .has_successor = wait->has_successor,
		               .line = BUF_INIT(EVENT_MAX) };
	_cleanup_(
	    kube_call_release) struct kube_call call = { .path = path, .sink = take_events, .sink_context = &watch };
	int status = kube_client_try(client, &call, wait->deadline_ms, err);

	*ret_over = watch.has_changed || call.err.kind == ERR_TIMEOUT;
	*ret_forbidden = call.err.kind == ERR_FORBIDDEN;
	buf_release(&watch.line);
	return status;
}

/* ------------------------------------------------------------------------------------------ polling */

static int poll_pod(struct kube_client *client, const struct pod_wait *wait, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, wait->namespace_name, wait->server->name);

	while (clock_monotonic_ms() < wait->deadline_ms) {
		_cleanup_(kube_call_release) struct kube_call call = { .path = path };

		if (kube_client_try(client, &call, wait->deadline_ms, err) < 0)
			return -1;
		if (err_is_set(&call.err) && call.err.kind != ERR_NOT_FOUND)
			return 0;
		if (differs_from(wait->server, call.json))
			return 0;
		if (kube_client_sleep(client, POLL_MS, wait->deadline_ms, err) < 0)
			return -1;
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------ waiting */

struct ticker {
	const struct pod_wait *wait;
	struct loop_timer *timer;
};

static void on_tick(void *context)
{
	const struct ticker *ticker = context;

	ticker->wait->tick(ticker->wait->context);
	loop_timer_set(ticker->timer, clock_monotonic_ms() + TICK_MS);
}

int pod_wait(struct kube_client *client, const struct pod_wait *wait, bool *is_watch_forbidden, struct err *err)
{
	struct ticker ticker = { .wait = wait };
	bool over = false;
	int status = 0;

	ticker.timer = loop_timer_new(kube_client_loop(client), on_tick, &ticker);
	loop_timer_set(ticker.timer, clock_monotonic_ms() + TICK_MS);
	if (!*is_watch_forbidden)
		status = watch_pod(client, wait, &over, is_watch_forbidden, err);
	if (status == 0 && !over)
		status = poll_pod(client, wait, err);
	loop_timer_free(ticker.timer);
	return status;
}
