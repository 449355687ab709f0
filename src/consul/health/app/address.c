/* The "address" step checks whether the application's Consul address leads to an agent that has a leader. */
#include <inttypes.h>

#include "consul/model/app/listeners.h"
#include "consul/model/parse.h"
#include "judge.h"

static void judge_no_address(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct kube_value *address = &app->settings.address;

	if (!address->text && !fact_is_no(address->is_set)) {
		step_unknown_value(judge, address);
		return;
	}
	if (address->text) {
		step_set(judge, APP_NOT_CHECKED,
		         "%s does not specify a known network address; it may be a Unix socket, an exec= command, or "
		         "HOST_IP in a pod that has no node yet",
		         address->name);
		return;
	}
	ARRAY_FOR_EACH (object, app->objects.items, app->objects.count) {
		_cleanup_free_ char *name = xasprintf("%s/%s", object->kind, object->name);

		if (err_is_set(&object->err) && object->err.kind != ERR_NOT_FOUND) {
			step_unread(judge, name, &object->err);
			return;
		}
	}
	if (app->dns.has_answer && (app->dns.name || app->dns.path == DNS_NAMESERVER)) {
		step_set(judge, APP_NOT_USED, "the pod's spec contains no address for Consul's API");
		return;
	}
	step_set(judge, APP_NOT_CHECKED, "the pod's spec contains no address for Consul's API");
	if (app_is_in_mesh(app))
		step_set(judge, APP_NOT_CHECKED, "the injector adds the address when the pod is created");
}

static void judge_invalid_address(const struct judge *judge)
{
	const struct app_settings *settings = &judge->app->settings;

	if (strchr(settings->host, '$')) {
		step_set(judge, APP_FAILED, "%s contains the unexpanded text %s", settings->address.name,
		         settings->host);
		step_cause(judge, "Kubernetes expands only references of the form $(NAME), only in the env list, and "
		                  "only if NAME is defined earlier in that list or in envFrom.");
	} else {
		step_set(judge, APP_FAILED, "%s has no valid host and port", settings->address.name);
	}
	next_edit(judge, &settings->address);
}

static void judge_unknown_address(const struct judge *judge)
{
	const struct app *app = judge->app;

	if (err_is_set(&app->services_err)) {
		step_unread(judge, "the Services", &app->services_err);
		return;
	}
	step_set(judge, APP_NOT_CHECKED, "%s is not a Service or an agent of this cluster", app->route.host);
	if (parse_is_ip(app->route.host))
		step_cause(judge, "The address may belong to a load balancer, or to a pod that has been replaced.");
	else
		step_cause(judge, "The name may lead to a load balancer or to another cluster.");
	step_next(judge, judge->servers, "kubectl get services,pods -o wide {namespace}");
}

static enum listening listening_of(const struct app *app)
{
	return parse_listening(&app->probe.listeners, app->route.target_port);
}

/*
 * Returns whether the agent listens on the pod's IP address. The caller has already failed to reach the port through a
 * tunnel, but a tunnel connects only to the pod's loopback address. If the agent listens on the pod's IP address
 * instead, the application may still be able to reach it.
 */
static bool listens_only_on_pod_address(const struct app *app)
{
	_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;
	_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;
	_cleanup_err_ struct err invalid = ERR_INIT;

	if (app->route.kind == ROUTE_OWN_POD && !str_equal(app->route.host, app->status.ip))
		return false;
	if (listening_of(app) != LISTENS_UNKNOWN)
		return listening_of(app) == LISTENS_FOR_PODS;
	if (kube_pod_decode(app->route.pod, &pod, &invalid) == 0)
		agent_settings_of_pod(&pod, NULL, &agent);
	return agent.on_pod_address;
}

/*
 * Recommends the agent's port for the HTTP API if the application could use it. Otherwise, adds the command that edits
 * the address, unless the application needs a listener that is disabled.
 */
static void next_working_port(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct server *server = route_server(&app->route, judge->state);
	const int64_t port = server ? server->view.self.https_port : 0;
	const struct listener listener = listener_at(app->probe.ports, app->route.target_port);
	const bool is_direct = app->route.port == app->route.target_port;
	bool uses_tls;
	const int64_t api_port = listeners_api_port(app->probe.ports, &uses_tls);

	if (port > 0 && port != app->route.target_port && !app->settings.uses_grpc) {
		step_cause(judge, "The servers offer HTTPS on port %" PRId64 ".", port);
		next_address(judge, true, app->route.host, port);
	} else if (api_port > 0 && api_port != app->route.target_port && is_direct && !app->settings.uses_grpc) {
		next_address(judge, uses_tls, app->route.host, api_port);
	} else if (listener.state != LISTENER_DISABLED) {
		next_edit(judge, &app->settings.address);
	}
}

static void judge_closed_port(const struct judge *judge, const char *pod)
{
	const struct app *app = judge->app;

	if (listens_only_on_pod_address(app)) {
		step_set(judge, APP_NOT_CHECKED,
		         "cannot port-forward to %s, which does not listen on its loopback address", pod);
		return;
	}
	step_set(judge, APP_FAILED, "nothing listens on port %" PRId64 " of %s", app->route.target_port, pod);
	if (app->route.kind == ROUTE_OWN_POD && !pod_agent_container(app->pod)) {
		step_cause(judge, "The address %s points to the application's own pod, which has no Consul agent.",
		           app->route.host);
		next_working_address(judge);
	} else if (!app_pod_is_ready(app->route.pod)) {
		step_cause(judge, "That pod is not ready.");
		step_next(judge, judge->servers, "kubectl consul health {set}");
	} else {
		explain_listener(judge, app->route.target_port);
		next_working_port(judge);
	}
}

static void judge_response(const struct judge *judge, const char *pod)
{
	const struct app *app = judge->app;
	const struct app_response *response = &app->probe.leader;
	const struct server *server = route_server(&app->route, judge->state);
	const char *leader = cJSON_GetStringValue(response->json);
	const bool has_listener = app->settings.uses_tls
	                              ? app->probe.chain != NULL
	                              : app->settings.uses_grpc && listening_of(app) == LISTENS_FOR_PODS;

	if (app_uses_other_cluster(app, judge->state)) {
		step_set(judge, APP_NOT_CHECKED, "%s belongs to another Consul cluster", pod);
		step_next(judge, judge->servers, "kubectl consul health -A {context}");
	} else if (!str_is_empty(leader) ||
	           (server && has_listener && (!response->status || app->settings.uses_grpc))) {
		step_set(judge, APP_OK, "%s:%" PRId64 " leads to %s%s", app->route.host, app->route.port,
		         server ? "" : "agent ", pod);
	} else if (leader || response->status == 500) {
		step_set(judge, APP_FAILED, "the agent in %s has no leader", pod);
		if (response->words)
			step_cause(judge, "The agent responds with \"%s\".", response->words);
		explain_unready_agent(judge, &app->route);
	} else if (response->status != 0 && !app->settings.uses_grpc) {
		step_set(judge, APP_FAILED, "port %" PRId64 " of %s responds with status %ld", app->route.target_port,
		         pod, response->status);
		step_cause(judge, "That port does not appear to be Consul's HTTP API. The API returns the leader's "
		                  "address to any client, even without a token.");
		explain_listener(judge, app->route.target_port);
		next_working_port(judge);
	} else if (response->err.kind == ERR_FORBIDDEN) {
		step_set(judge, APP_NOT_CHECKED, "cannot connect to %s: permission denied for pods/portforward", pod);
	} else {
		step_set(judge, APP_NOT_CHECKED, "%s:%" PRId64 " leads to %s, which could not be reached",
		         app->route.host, app->route.port, pod);
		if (response->err.message)
			step_cause(judge, "%s", response->err.message);
	}
}

static void judge_agent(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *pod = json_string_at(app->route.pod, "metadata.name");
	const char *text = app->settings.address.text;
	const bool uses_tls = app->settings.uses_tls;
	const struct listener listener = listener_at(app->probe.ports, app->route.target_port);

	if (app->route.kind != ROUTE_OWN_POD && listening_of(app) == LISTENS_ON_LOOPBACK) {
		step_set(judge, APP_FAILED, "port %" PRId64 " of %s is not open to other pods", app->route.target_port,
		         pod);
		step_cause(
		    judge,
		    "The agent's client_addr and addresses settings bind that port to the loopback address only.");
		next_working_port(judge);
	} else if (err_with_cause(&app->probe.leader.err, ERR_CAUSE_PORT_CLOSED)) {
		judge_closed_port(judge, pod);
	} else if (listener.state == LISTENER_OPEN && !listener.is_http_api && !app->settings.uses_grpc) {
		step_set(judge, APP_FAILED, "port %" PRId64 " of %s is not the HTTP API", app->route.target_port, pod);
		explain_listener(judge, app->route.target_port);
		next_working_port(judge);
	} else if (app->probe.has_other_scheme) {
		step_set(judge, APP_FAILED, "port %" PRId64 " of %s %s TLS", app->route.target_port, pod,
		         uses_tls ? "does not use" : "requires");
		step_cause(judge, "The application connects %s TLS.", uses_tls ? "with" : "without");
		if (app->settings.uses_grpc || !text || (uses_tls && !str_starts_with(text, "https://")))
			next_edit(judge, &app->settings.address);
		else
			next_address(judge, !uses_tls, app->route.host, app->route.port);
	} else {
		judge_response(judge, pod);
	}
}

void judge_address(const struct judge *judge)
{
	const struct app *app = judge->app;

	if (!app->settings.host)
		judge_no_address(judge);
	else if (app->settings.port == 0 || !*app->settings.host || strpbrk(app->settings.host, "$ \n"))
		judge_invalid_address(judge);
	else if (app->route.kind == ROUTE_UNKNOWN)
		judge_unknown_address(judge);
	else if (app->route.kind == ROUTE_OWN_POD && (!app->status.ip || !app_pod_is_active(app->pod)))
		step_set(judge, APP_NOT_CHECKED, "%s is the application's own pod, which is not running",
		         app->route.host);
	else if (!judge_broken_route(judge, &app->route))
		judge_agent(judge);
	if (judge->step->result == APP_OK && value_is_newer_than_container(judge, &app->settings.address) &&
	    (logged_error(judge, APP_LINE_ADDRESS).line || logged_error(judge, APP_LINE_LOOKUP).line)) {
		step_set(judge, APP_WARNING, "%s changed after the container started", app->settings.address.name);
		step_cause(judge,
		           "The current address leads to Consul, but the application may still use the previous one.");
		next_restart(judge);
	}
	judge_logged_port(judge);
	judge_hops(judge, APP_ADDRESS);
	if (app->has_address_from_log && judge->step->result != APP_OK)
		step_cause(judge, "The pod's spec does not reveal the address, so %s was taken from the log.",
		           app->settings.host);
}
