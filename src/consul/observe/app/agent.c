/*
 * This file sends the requests to Consul. It probes the agent at the application's address, and queries a server about
 * the application's service.
 */
#include "consul/agent/http.h"
#include "consul/model/app/listeners.h"
#include "consul/model/ports.h"
#include "consul/model/redact.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/client_copy.h"
#include "observer.h"
#include "util/format.h"
#include "util/json.h"

enum { SERVICE_NAMES_MAX = 8 };

int app_check_tunnels(const struct app_observer *observer, struct err *reason)
{
	if (access_via(&observer->cluster->access) == VIA_EXEC)
		return err_set(reason, ERR_REFUSED, "this step needs port forwarding, which --via exec disables");
	return 0;
}

/*
 * Stores an HTTP response in `response`, and moves the request's error from `failure` to response->err. Fails only if
 * the request was interrupted.
 */
static int take_response(long status, const struct buf *body, struct err *failure, struct app_response *response,
                         struct err *err)
{
	if (failure->kind == ERR_INTERRUPTED)
		return err_move(err, failure);
	err_move(&response->err, failure);
	response->status = status;
	if (status == 200)
		response->json = json_parse_or_null(buf_text(body), body->len);
	else if (status != 0)
		response->words = redact_quote(buf_text(body));
	return 0;
}

/* ------------------------------------------------------- querying the agent at the application's Consul address */

struct pod_request {
	const char *path;
	bool https;
	uint16_t port; /* 0 for the port that the application connects to. */
	const char *token;
	char **ret_chain; /* If not NULL, receives the certificates from a separate TLS handshake. */
};

static int ask_pod(const struct app_observer *observer, const struct pod_request *request,
                   struct app_response *response, struct err *err)
{
	const struct app_route *route = &observer->app->route;
	const struct kube_tunnel_options options = {
		.namespace_name = json_string_at(route->pod, "metadata.namespace"),
		.pod = json_string_at(route->pod, "metadata.name"),
		.port = request->port > 0 ? request->port : (uint16_t)route->target_port,
		.https = request->https,
		.token = request->token,
	};
	const int64_t deadline_ms = cluster_deadline(observer->cluster, REQUEST_VERDICT);
	struct kube_tunnel *tunnel = kube_tunnel_open(observer->cluster->client, &options);
	_cleanup_(kube_tunnel_call_release) struct kube_tunnel_call call = KUBE_TUNNEL_CALL_INIT;
	_cleanup_(kube_tunnel_call_release) struct kube_tunnel_call handshake = KUBE_TUNNEL_CALL_INIT;
	size_t left = request->ret_chain ? 2 : 1;
	int status;

	call.path = handshake.path = request->path;
	handshake.handshake_port = options.port;
	handshake.wants_chain = true;
	kube_tunnel_start(tunnel, &call, deadline_ms, kube_tunnel_count_down, &left);
	if (request->ret_chain)
		kube_tunnel_start(tunnel, &handshake, deadline_ms, kube_tunnel_count_down, &left);
	status = loop_run_all(kube_client_loop(observer->cluster->client), &left, err);
	kube_tunnel_free(tunnel);
	if (status < 0)
		return -1;
	if (request->ret_chain)
		*request->ret_chain = TAKE(handshake.certificate);
	return take_response(call.http_status, &call.body_out, &call.err, response, err);
}

/* Returns a request to the client agent. The user's token goes only to members in the servers' namespace. */
static struct pod_request agent_request(const struct app_observer *observer, const char *path)
{
	const struct app *app = observer->app;
	const bool is_trusted =
	    route_leads_to_member(&app->route, observer->state) &&
	    str_equal(json_string_at(app->route.pod, "metadata.namespace"), observer->state->namespace_name);

	return (struct pod_request){ .path = path,
		                     .https = app->settings.uses_tls != app->probe.has_other_scheme,
		                     .token = is_trusted ? access_token(&observer->cluster->access) : NULL };
}

static int read_listeners(const struct app_observer *observer, struct err *err)
{
	static const char *const lists[] = { "HTTPAddrs", "HTTPSAddrs", "GRPCAddrs", "GRPCTLSAddrs" };
	struct app *app = observer->app;
	const struct server *server = route_server(&app->route, observer->state);
	const struct pod_request request = agent_request(observer, "/v1/agent/self");
	_cleanup_(app_response_release) struct app_response self = { 0 };

	if (server) {
		strv_add_all(&app->probe.listeners, &server->view.self.network.listens);
		return 0;
	}
	if (app->route.kind == ROUTE_OWN_POD || !app->probe.leader.json)
		return 0;
	if (ask_pod(observer, &request, &self, err) < 0)
		return -1;
	app->probe.ports = listeners_read(json_get(self.json, "DebugConfig"));
	ARRAY_FOR_EACH (list, lists, ARRAY_SIZE(lists))
		JSON_FOR_EACH (item, json_get(json_get(self.json, "DebugConfig"), *list))
			if (cJSON_IsString(item) && str_starts_with(item->valuestring, "tcp://"))
				strv_add(&app->probe.listeners, item->valuestring + strlen("tcp://"));
	return 0;
}

/* Reads the agent's ports if they could explain a failure. A client agent is asked at the usual ports of its API. */
static int read_ports(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	struct pod_request request = agent_request(observer, "/v1/agent/self");
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = route_server(&app->route, observer->state), .path = request.path);
	const bool may_work = app->probe.leader.json || (app->settings.uses_grpc && app->probe.chain);

	if (!pod_agent_container(app->route.pod) || app->probe.leader.err.kind == ERR_FORBIDDEN ||
	    (may_work && !app_logs_connection_error(app, observer->state->taken_at)))
		return 0;
	for (request.port = PORT_HTTP; request.port <= (call.server ? PORT_HTTP : PORT_HTTPS) && !app->probe.ports;
	     request.port++) {
		_cleanup_(app_response_release) struct app_response self = { 0 };

		request.https = request.port == PORT_HTTPS;
		if ((call.server ? app_call_server(observer, &call, &self, err)
		                 : ask_pod(observer, &request, &self, err)) < 0)
			return -1;
		app->probe.ports = listeners_read(json_get(self.json, "DebugConfig"));
	}
	return 0;
}

/*
 * Tests whether the agent uses the opposite scheme (HTTP or HTTPS) from the application. This is tried only after a
 * failure, because the agent logs each failed TLS handshake.
 */
static int try_other_scheme(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const struct app_response *first = &app->probe.leader;
	_cleanup_(app_response_release) struct app_response other = { 0 };
	_cleanup_free_ char *chain = NULL;
	const struct pod_request request = { .path = AGENT_ANY_PATH,
		                             .https = !app->settings.uses_tls,
		                             .ret_chain = app->settings.uses_tls ? NULL : &chain };

	if (app->probe.chain || (first->status != 0 && first->status != 400) || first->err.kind == ERR_FORBIDDEN ||
	    first->err.kind == ERR_TIMEOUT || err_with_cause(&first->err, ERR_CAUSE_PORT_CLOSED))
		return 0;
	if (ask_pod(observer, &request, &other, err) < 0)
		return -1;
	app->probe.has_other_scheme = chain || other.status == 200 || other.status == 500;
	return 0;
}

int app_probe_agent(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const struct pod_request request = { .path = AGENT_ANY_PATH,
		                             .https = app->settings.uses_tls,
		                             .ret_chain = app->settings.uses_tls ? &app->probe.chain : NULL };

	if (app->route.target_port == 0 || !json_string_at(app->route.pod, "status.podIP") ||
	    !app_pod_is_active(app->route.pod) || app_check_tunnels(observer, &app->probe.leader.err) < 0)
		return 0;
	if (ask_pod(observer, &request, &app->probe.leader, err) < 0 || try_other_scheme(observer, err) < 0)
		return -1;
	return read_listeners(observer, err) < 0 ? -1 : read_ports(observer, err);
}

/* ----------------------------------------------------------------------------------------- the servers */

int app_call_server(const struct app_observer *observer, struct agent_call *call, struct app_response *response,
                    struct err *err)
{
	if (app_check_tunnels(observer, &response->err) < 0)
		return 0;
	if (!call->server) {
		err_set(&response->err, ERR_UNAVAILABLE, "no server responded");
		return 0;
	}
	if (agent_call_all(observer->cluster->client, &observer->cluster->access, call, 1,
	                   cluster_deadline(observer->cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	if (call->is_filtered && !call->token)
		err_set(&call->err, ERR_FORBIDDEN, "your ACL token is not allowed to read all services and nodes");
	return take_response(call->http_status, &call->answer, &call->err, response, err);
}

int app_ask_server(const struct app_observer *observer, const char *path, const char *token,
                   struct app_response *response, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = app_server_to_ask(observer->state), .path = path, .token = token);

	return app_call_server(observer, &call, response, err);
}

int app_read_mesh_roots(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	_cleanup_err_ struct err invalid = ERR_INIT;

	if (!app->probe.chain || route_server(&app->route, observer->state))
		return 0;
	/*
	 * The mesh's root CAs are requested only if the application might reject the agent's certificate, because they
	 * can explain the rejection. An unnecessary request is avoided because a server without a mesh logs it as an
	 * error.
	 */
	if (app->settings.skips_verification ||
	    (app->settings.ca.text &&
	     certificate_verify(app->probe.chain, app->settings.ca.text, observer->state->taken_at, &invalid) == 0))
		return 0;
	return app_ask_server(observer, "/v1/connect/ca/roots?stale", NULL, &app->mesh_roots, err);
}

static void add_service_name(struct app *app, const char *name)
{
	if (!str_is_empty(name) && !str_equal(name, "consul") && app->service_names.count < SERVICE_NAMES_MAX)
		strv_add_once(&app->service_names, name);
}

static void add_likely_names(struct app *app)
{
	const char *annotation = json_string_at(app->pod, "metadata.annotations|consul.hashicorp.com/connect-service");
	_cleanup_strv_ struct strv annotated = STRV_INIT;

	if (annotation)
		strv_split(&annotated, annotation, ',');
	ARRAY_FOR_EACH (name, annotated.items, annotated.count)
		add_service_name(app, *name);
	add_service_name(app, app->settings.service);
	add_service_name(app, json_string_at(app_client_secret(app, &app->settings.address),
	                                     "metadata.annotations|" CLIENT_ANNOTATION_NAME));
	JSON_FOR_EACH (identity, json_get(app->token.json, "ServiceIdentities"))
		add_service_name(app, json_string_at(identity, "ServiceName"));
	JSON_FOR_EACH (service, app->services)
		if (app_is_selected_by(app, service))
			add_service_name(app, json_string_at(service, "metadata.name"));
	add_service_name(app, app->reference.name);
}

/*
 * Adds the names of the services at the pod's IP address. Consul before 1.14 ignores the filter. This is harmless,
 * because each instance is compared with the pod later.
 */
static int add_names_at_address(const struct app_observer *observer, struct err *err)
{
	_cleanup_free_ char *filter = xasprintf("ServiceAddress == \"%s\"", observer->app->status.ip);
	_cleanup_free_ char *path = format_url("/v1/catalog/services?stale&filter=", filter, "");
	_cleanup_(app_response_release) struct app_response names = { 0 };

	if (app_ask_server(observer, path, NULL, &names, err) < 0)
		return -1;
	JSON_FOR_EACH (name, names.json)
		add_service_name(observer->app, name->string);
	return 0;
}

/* An agent writes new output of a health check to the catalog only after minutes, so the agent itself is asked. */
static int refresh_checks(const struct app_observer *observer, cJSON *instance, struct err *err)
{
	const struct pod_request request = agent_request(observer, "/v1/agent/checks");
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = request.path);
	_cleanup_(app_response_release) struct app_response current = { 0 };
	cJSON *checks = json_member(instance, "Checks"), *check;

	ARRAY_FOR_EACH (server, observer->state->servers, observer->state->server_count)
		if (str_equal(server->view.self.name, json_string_at(instance, "Node.Node")))
			call.server = server;
	if (call.server && app_call_server(observer, &call, &current, err) < 0)
		return -1;
	if (!call.server && observer->app->probe.leader.json && ask_pod(observer, &request, &current, err) < 0)
		return -1;
	cJSON_ArrayForEach (check, checks) {
		const char *id = json_string_at(check, "CheckID");
		const cJSON *own = id ? json_get(current.json, id) : NULL;

		if (own && json_equal(json_get(own, "Node"), json_get(check, "Node")))
			json_set(check, "Output", json_string(json_string_at(own, "Output")));
	}
	return 0;
}

int app_read_instances(const struct app_observer *observer, struct err *err)
{
	const struct server *server = app_server_to_ask(observer->state);
	struct app *app = observer->app;

	if (!app->status.ip)
		return 0;
	/* Without a token, Consul hides services and does not say so. */
	if (server && server->view.self.acls_enabled != 0 && server->view.self.acls_allow != 1 &&
	    !access_token(&observer->cluster->access))
		err_set(&app->instances_err, ERR_FORBIDDEN, "you have no ACL token");
	add_likely_names(app);
	if (add_names_at_address(observer, err) < 0)
		return -1;
	app->instances = cJSON_CreateArray();
	for (size_t i = 0; i < app->service_names.count && !err_is_set(&app->instances_err); i++) {
		_cleanup_free_ char *path = format_url("/v1/health/service/", app->service_names.items[i], "?stale");
		_cleanup_(app_response_release) struct app_response response = { 0 };

		if (app_ask_server(observer, path, NULL, &response, err) < 0)
			return -1;
		if (err_move(&app->instances_err, &response.err) == 0 && !cJSON_IsArray(response.json))
			err_set(&app->instances_err, ERR_FAILED, "Consul responded with status %ld", response.status);
		while (cJSON_IsArray(response.json) && response.json->child)
			cJSON_AddItemToArray(app->instances, cJSON_DetachItemFromArray(response.json, 0));
	}
	for (cJSON *instance = app->instances->child; instance; instance = instance->next)
		if (app_instance_is_of(instance, app->pod) && refresh_checks(observer, instance, err) < 0)
			return -1;
	return 0;
}

/* Consul's check also denies a connection for which an intention has HTTP rules, although some requests may pass. */
static int check_upstream(const struct app_observer *observer, const char *source, const char *upstream,
                          struct fact *ret_is_allowed, struct err *err)
{
	_cleanup_free_ char *prefix = format_url("/v1/connect/intentions/check?source=", source, "");
	_cleanup_free_ char *check = xasprintf("%s&destination=%s", prefix, upstream);
	_cleanup_free_ char *match = format_url("/v1/connect/intentions/match?by=destination&name=", upstream, "");
	_cleanup_(app_response_release) struct app_response result = { 0 }, intentions = { 0 };

	if (app_ask_server(observer, check, NULL, &result, err) < 0 ||
	    app_ask_server(observer, match, NULL, &intentions, err) < 0)
		return -1;
	JSON_FOR_EACH (intention, json_first(intentions.json))
		if (json_first(json_get(intention, "Permissions")))
			return 0;
	if (json_get(result.json, "Allowed") && intentions.json)
		*ret_is_allowed = fact_of(json_bool_at(result.json, "Allowed", true));
	return 0;
}

/* Only upstreams of the form SERVICE:PORT are checked. The other forms refer to other datacenters or namespaces. */
int app_read_upstreams(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const char *text =
	    json_string_at(app->pod, "metadata.annotations|consul.hashicorp.com/connect-service-upstreams");
	const char *source = app_mesh_service(app);
	_cleanup_strv_ struct strv items = STRV_INIT;

	if (!str_is_empty(text))
		strv_split(&items, text, ',');
	ARRAY_FOR_EACH (item, items.items, items.count) {
		_cleanup_free_ char *name =
		    str_trim(*item, strchr(*item, ':') ? (size_t)(strrchr(*item, ':') - *item) : 0);
		const bool is_plain = *name && !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_")];
		struct fact is_allowed = fact_unknown(NULL);

		if (source && is_plain && check_upstream(observer, source, name, &is_allowed, err) < 0)
			return -1;
		if (fact_is_no(is_allowed))
			strv_add(&app->denied_upstreams, name);
		else if (fact_is_unknown(is_allowed))
			gaps_skip(&app->upstream_gaps, GAP_CATALOG, NULL, "%s", name);
	}
	return 0;
}
