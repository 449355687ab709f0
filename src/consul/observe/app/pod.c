/*
 * This file reads the newest warning event about the application, the application's logs, and the agents' log lines
 * about its requests.
 */
#include "consul/model/inventory/events.h"
#include "consul/observe/events.h"
#include "consul/model/redact.h"
#include "observer.h"
#include "kube/objects/event.h"
#include "util/clock.h"
#include "util/json.h"

enum { LOG_TAIL_LINES = 500, AGENT_TAIL_LINES = 2000, LOG_BYTES_MAX = 2 * 1024 * 1024 };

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

static void take_event(struct app *app, const struct kube_event *event, int64_t now_s)
{
	const char *kind = event->object.kind;
	const char *name = event->object.name;
	const char *reason = event->reason, *message = event->message;
	const bool is_about_pod = app->has_pod && !app->status.ready && str_equal(event->object.uid, app->status.uid);

	if (!kind || !name || !reason || !message || event->last_at < app->event.last_at ||
	    now_s - event->last_at > EVENT_AGE_MAX_S)
		return;
	if (!is_about_pod && !(is_about_workload(app, kind, name) && !str_equal(kind, "Pod")))
		return;
	inventory_event_release(&app->event);
	app->event = (struct inventory_event){ .object = redact_quote(name),
		                               .reason = redact_quote(reason),
		                               .message = event_quote(message),
		                               .last_at = event->last_at };
}

int app_read_event(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	_cleanup_store_ struct store *store = APP_STORE(observer->cluster);
	const struct store_entry *warnings;

	if (app->status.ready && !workload_misses_pods(app->workload))
		return 0;
	warnings = events_request(store, app->reference.namespace_name, EVENTS_ALL_WARNINGS);
	if (store_wait(store, err) < 0)
		return -1;
	JSON_FOR_EACH (item, json_get(store_peek(warnings), "items")) {
		const struct kube_event event = kube_event_of(item);

		take_event(app, &event, observer->state->taken_at);
	}
	return 0;
}

/* Watching the requests takes seconds. A pod that a rollout stops meanwhile deregisters, or fails its checks. */
int app_recheck_pod(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	_cleanup_batch_ struct kube_batch batch = APP_BATCH(observer->cluster);
	const struct kube_call *call;

	if (!app->instances || !app_pod_is_active(app->pod))
		return 0;
	call = kube_batch_get(&batch, kube_object_path(KUBE_PODS, app->reference.namespace_name, app->status.name));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (err_is_set(&call->err))
		app->has_stopped = call->err.kind == ERR_NOT_FOUND;
	else
		app->has_stopped = !app_pod_is_active(call->json) ||
		                   !str_equal(json_string_at(call->json, "metadata.uid"), app->status.uid);
	return 0;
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

void app_take_traffic(struct app *app, const struct app_watch *watch)
{
	const struct app_traffic *traffic = app_pod_is_active(app->pod) ? app_watch_find(watch, app->status.ip) : NULL;
	_cleanup_(redactor_release) struct redactor redactor = { 0 };
	_cleanup_free_ char *now = clock_format_rfc3339(clock_wall_s()), *line = NULL;

	if (traffic)
		app->traffic = *traffic;
	if (!app->traffic.error)
		return;
	learn_secrets(app, &redactor);
	line = xasprintf("%s %s", now, app->traffic.error);
	app_log_add(&app->log,
	            &(struct app_log_source){ .logger = app->traffic.rejecter,
	                                      .sender = app->status.ip,
	                                      .is_watched = true,
	                                      .is_proof = app->traffic.failed > 1 || app->traffic.succeeded == 0 },
	            &redactor, line);
}

/* Returns the IP addresses of the servers and of their Services. */
static struct strv consul_addresses(const struct app_observer *observer)
{
	struct strv addresses = STRV_INIT;

	ARRAY_FOR_EACH (server, observer->state->servers, observer->state->server_count)
		if (server->pod.ip)
			strv_add(&addresses, server->pod.ip);
	JSON_FOR_EACH (service, observer->app->services) {
		const char *name = json_string_at(service, "metadata.name"),
		           *ip = json_string_at(service, "spec.clusterIP");

		if (name && ip && str_starts_with(name, observer->state->set.name))
			strv_add(&addresses, ip);
	}
	return addresses;
}

/* A log is incomplete if it has as many lines as were requested. Otherwise, it covers the application's container. */
static void note_log_start(struct app *app, const char *text, size_t lines_max)
{
	const struct kube_container *own = app_container_status(app);
	int64_t from = own && own->restarts > 0 ? own->started_at : app->status.created_at, first_ms;
	size_t lines = 0;

	for (const char *at = text; (at = strchr(at, '\n')); at++)
		lines++;
	if (lines >= lines_max && clock_scan_ms(text, &first_ms))
		from = first_ms / 1000;
	if (from > app->log.read_from)
		app->log.read_from = from;
}

/* Adds a log to app->log if source is given, and otherwise takes the container's last words from it. */
static int read_log(const struct app_observer *observer, const char *namespace_name, const char *pod,
                    const struct kube_log_query *query, const struct app_log_source *source, struct err *err)
{
	struct app *app = observer->app;
	struct err *reason = source && source->sender ? &app->agent_log_err : &app->log_err;
	_cleanup_(redactor_release) struct redactor redactor = { 0 };
	_cleanup_store_ struct store *store = APP_STORE(observer->cluster);
	const struct store_entry *log = store_log(store, namespace_name, pod, query);
	_cleanup_secret_ char *hidden = NULL;
	const char *text;

	if (store_wait(store, err) < 0)
		return -1;
	if (!err_is_set(reason))
		err_copy(reason, store_error(log));
	text = store_peek_text(log);
	if (!text)
		return 0;
	learn_secrets(app, &redactor);
	if (source) {
		app_log_add(&app->log, source, &redactor, text);
		note_log_start(app, text, source->sender ? AGENT_TAIL_LINES : LOG_TAIL_LINES);
		return 0;
	}
	hidden = redact_in_text(&redactor, text);
	container_quote_read(hidden, &app->last_words);
	return 0;
}

/* An init container that has completed cannot have a current fault, and `health` itself reads the log of an agent. */
static int read_container(const struct app_observer *observer, const struct kube_container *container, struct err *err)
{
	struct app *app = observer->app;
	const char *namespace_name = app->reference.namespace_name;
	const bool is_failing = container == app_failing_container(app);
	_cleanup_strv_ struct strv addresses = consul_addresses(observer);
	const struct app_log_source source = { .logger = container->name,
		                               .host = app->settings.host,
		                               .port = app->settings.port,
		                               .grpc_port = app->settings.grpc_port,
		                               .own_address = app->status.ip,
		                               .addresses = &addresses,
		                               .has_nameservers = json_at(app->pod, "spec.dnsConfig.nameservers") };
	struct kube_log_query query = { .container = container->name,
		                        .previous = container->waiting_reason && container->was_terminated,
		                        .tail_lines = LOG_TAIL_LINES,
		                        .limit_bytes = LOG_BYTES_MAX };

	if (!kube_container_has_run(container) || (!container->running && !is_failing && app_pod_is_active(app->pod)))
		return 0;
	if (is_failing && read_log(observer, namespace_name, app->status.name, &query, NULL, err) < 0)
		return -1;
	if (str_equal(container->name, json_string_at(pod_agent_container(app->pod), "name")))
		return 0;
	if (!app->log_container || container == app_container_status(app))
		replace_string(&app->log_container, xstrdup(container->name));
	query.timestamps = true;
	return read_log(observer, namespace_name, app->status.name, &query, &source, err);
}

int app_read_log(const struct app_observer *observer, struct err *err)
{
	const struct kube_container *container;

	for (size_t i = 0; (container = kube_pod_container_at(&observer->app->status, i)); i++)
		if (read_container(observer, container, err) < 0)
			return -1;
	return 0;
}

/* Lines from before the application started are about earlier settings, or about another pod with the same address. */
static int read_agent_log(const struct app_observer *observer, const char *namespace_name, const char *pod,
                          const char *container, struct err *err)
{
	const struct app *app = observer->app;
	const struct kube_container *own = app_container_status(app);
	const struct app_log_source source = {
		.logger = pod,
		.accessor = app_has_node_address(app) ? json_string_at(app->token.json, "AccessorID") : NULL,
		.sender = app->route.kind == ROUTE_OWN_POD ? "127.0.0.1" : app->status.ip
	};
	const struct kube_log_query query = { .container = container,
		                              .timestamps = true,
		                              .since_time =
		                                  own && own->running ? own->started_at : app->status.created_at,
		                              .tail_lines = AGENT_TAIL_LINES,
		                              .limit_bytes = LOG_BYTES_MAX };

	return read_log(observer, namespace_name, pod, &query, &source, err);
}

int app_read_agent_logs(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const struct cluster_state *state = observer->state;
	const char *agent = json_string_at(pod_agent_container(app->route.pod), "name");

	if (!app->status.ip || !app_pod_is_active(app->pod) || (app->route.kind == ROUTE_OWN_POD && !agent))
		return 0;
	if (app_has_node_address(app) && !app->permissions) {
		err_set(&app->agent_log_err, ERR_FAILED, "the pod shares its address with its node");
		return 0;
	}
	if (agent && !route_server(&app->route, state))
		return read_agent_log(observer, json_string_at(app->route.pod, "metadata.namespace"),
		                      json_string_at(app->route.pod, "metadata.name"), agent, err);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->container && server->container->running && !server->pod.node_lost &&
		    read_agent_log(observer, state->namespace_name, server->name, server->container->name, err) < 0)
			return -1;
	return 0;
}
