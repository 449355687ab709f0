/*
 * This file reads what Kubernetes and the application itself report: the newest warning event, and the log lines about
 * Consul.
 */
#include "consul/model/inventory/events.h"
#include "consul/model/redact.h"
#include "observer.h"
#include "util/json.h"

enum { LOG_SINCE_S = 10 * 60, LOG_TAIL_LINES = 500, LOG_BYTES_MAX = 1024 * 1024, LOG_LINES_KEPT = 20 };

/*
 * Returns whether an event's object is the application's workload, or a ReplicaSet or Job of that workload. The events
 * of a ReplicaSet or Job explain why the Deployment or CronJob has no pod. A ReplicaSet or Job is named after its
 * workload, with one suffix added.
 */
static bool is_about_workload(const struct app *app, const char *kind, const char *name)
{
	const struct app_reference *reference = &app->reference;
	const char *dash = strrchr(name, '-');
	const bool is_child = (reference->kind->resource == KUBE_DEPLOYMENTS && str_equal(kind, "ReplicaSet")) ||
	                      (reference->kind->resource == KUBE_CRONJOBS && str_equal(kind, "Job"));

	if (is_child)
		return dash && (size_t)(dash - name) == strlen(reference->name) &&
		       str_starts_with(name, reference->name);
	return str_equal_nocase(kind, reference->kind->word) && str_equal(name, reference->name);
}

static void take_event(struct app *app, const cJSON *event, int64_t now_s)
{
	const char *kind = json_string_at(event, "involvedObject.kind");
	const char *name = json_string_at(event, "involvedObject.name");
	const char *reason = json_string_at(event, "reason"), *message = json_string_at(event, "message");
	const bool is_about_pod = app->has_pod && !app->status.ready &&
	                          str_equal(json_string_at(event, "involvedObject.uid"), app->status.uid);

	if (!kind || !name || !reason || !message || event_time(event) < app->event.last_at ||
	    now_s - event_time(event) > EVENT_AGE_MAX_S)
		return;
	if (!is_about_pod && !(is_about_workload(app, kind, name) && !str_equal(kind, "Pod")))
		return;
	inventory_event_release(&app->event);
	app->event = (struct inventory_event){ .object = redact_quote(name),
		                               .reason = redact_quote(reason),
		                               .message = event_quote(message),
		                               .last_at = event_time(event) };
}

int app_read_event(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	_cleanup_batch_ struct kube_batch batch = APP_BATCH(observer->cluster);
	const struct kube_call *call;

	if (app->status.ready && !app_lacks_pods(app))
		return 0;
	call = kube_batch_get(
	    &batch, kube_list_path(KUBE_EVENTS, app->reference.namespace_name, "fieldSelector=type%3DWarning"));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	JSON_FOR_EACH (event, json_get(call->json, "items"))
		take_event(app, event, observer->state->taken_at);
	return 0;
}

static bool is_about_consul(const struct app *app, const char *line)
{
	static const char *const ports[] = { ":8500", ":8501", ":8502", ":8503", ":8600", NULL };
	static const char *const paths[] = {
		"/v1/kv/", "/v1/agent/", "/v1/catalog/", "/v1/session/", "/v1/acl/", NULL
	};
	static const char *const words[] = { "consul",
		                             "ACL not found",
		                             "lacks permission",
		                             "No cluster leader",
		                             "Unexpected response code",
		                             "Error loading CA",
		                             NULL };
	static const char *const failed_lookups[] = { "can't find", "no such host", "server misbehaving", NULL };

	/* If the pod sets its own nameservers, one of them could be Consul, so failed DNS lookups are relevant. */
	if (json_at(app->pod, "spec.dnsConfig.nameservers") && str_has_any(line, failed_lookups))
		return true;
	/* Everything that the injector's init container logs concerns Consul. */
	return str_has_any_nocase(line, words) || str_has_any(line, ports) || str_has_any(line, paths) ||
	       str_starts_with(app->log_container, "consul-connect-inject-init") ||
	       (!str_is_empty(app->settings.host) && strchr(app->settings.host, '.') &&
	        strstr(line, app->settings.host) && !str_equal(app->settings.host, "127.0.0.1"));
}

static void learn_secrets(const struct app *app, struct redactor *redactor)
{
	_cleanup_secret_ char *token = app->settings.token.text ? str_trim(app->settings.token.text, SIZE_MAX) : NULL;

	redactor_add_secret(redactor, token);
	/*
	 * In a Secret created by `client app`, only the token is secret. The address and paths in that Secret are not
	 * redacted, because they help the user to understand the quoted log lines.
	 */
	ARRAY_FOR_EACH (object, app->objects.items, app->objects.count)
		if (str_equal(object->kind, "secret") &&
		    (!token || object->json != app_client_secret(app, &app->settings.token)))
			redactor_read_secret(redactor, object->json);
}

static void take_last_words(struct app *app, const char *text)
{
	_cleanup_(redactor_release) struct redactor redactor = { 0 };
	_cleanup_secret_ char *hidden = NULL;

	learn_secrets(app, &redactor);
	hidden = redact_in_text(&redactor, text);
	container_quote_read(hidden, &app->last_words);
}

static void take_log(struct app *app, const char *text)
{
	_cleanup_(redactor_release) struct redactor redactor = { 0 };
	_cleanup_(strv_release_secret) struct strv lines = STRV_INIT;

	learn_secrets(app, &redactor);
	while (*text) {
		_cleanup_secret_ char *line = str_next_line(&text);

		if (is_about_consul(app, line))
			strv_take(&lines, TAKE(line));
	}
	for (size_t i = lines.count > LOG_LINES_KEPT ? lines.count - LOG_LINES_KEPT : 0; i < lines.count; i++) {
		_cleanup_free_ char *hidden = redact_in_text(&redactor, lines.items[i]);

		strv_take(&app->log, redact_quote(hidden));
	}
}

/* Returns the container that blocks the pod from starting, or else the application's container. */
static const struct kube_container *container_to_quote(const struct app *app)
{
	const struct kube_pod *pod = &app->status;
	const struct kube_container *own = app_container_status(app), *blocker = kube_pod_blocker(pod);
	const struct kube_container *sidecar =
	    kube_container_find(pod->containers, pod->container_count, "consul-dataplane");

	if (blocker)
		return blocker;
	if (own && !own->running && str_equal(own->terminated_reason, "Completed") && app_pod_is_active(app->pod) &&
	    pod->container_count > 0)
		return sidecar ? sidecar : &pod->containers[0];
	return own;
}

/*
 * Adds a request for the container's log to batch. Returns NULL if there is no container, or if the container has never
 * run.
 */
static struct kube_call *request_log(const struct app *app, const struct kube_container *container,
                                     struct kube_batch *batch)
{
	struct kube_log_query query = { .tail_lines = LOG_TAIL_LINES, .limit_bytes = LOG_BYTES_MAX };

	if (!container || !kube_container_has_run(container))
		return NULL;
	query.container = container->name;
	query.previous = container->waiting_reason && container->was_terminated;
	query.since_s = container->running ? LOG_SINCE_S : 0;
	return kube_batch_add(batch, kube_log_path(app->reference.namespace_name, app->status.name, &query),
	                      (struct kube_call){ .wants_text = true });
}

int app_read_log(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const struct kube_container *container = app->has_pod ? container_to_quote(app) : NULL;
	const struct kube_container *failing = app_failing_container(app);
	_cleanup_batch_ struct kube_batch batch = APP_BATCH(observer->cluster);
	struct kube_call *call = request_log(app, container, &batch);
	const struct kube_call *failing_call = failing == container ? call : request_log(app, failing, &batch);

	if (!call && !failing_call)
		return 0;
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (failing_call && cJSON_IsString(failing_call->json))
		take_last_words(app, failing_call->json->valuestring);
	if (!call)
		return 0;
	app->log_container = xstrdup(container->name);
	err_move(&app->log_err, &call->err);
	if (cJSON_IsString(call->json))
		take_log(app, call->json->valuestring);
	return 0;
}
