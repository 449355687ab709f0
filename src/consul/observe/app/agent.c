/*
 * This file sends the requests to Consul. It probes the agent at the application's address, and queries a server about
 * the application's token and service.
 */
#include "consul/agent/http.h"
#include "consul/model/redact.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/client_copy.h"
#include "observer.h"
#include "util/json.h"

#define ANONYMOUS_TOKEN_PATH "/v1/acl/token/00000000-0000-0000-0000-000000000002"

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
		.port = (uint16_t)route->target_port,
		.https = request->https,
		.token = request->token,
	};
	const int64_t deadline_ms = cluster_deadline(observer->cluster, APP_ROUND_MS);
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

static int read_listeners(const struct app_observer *observer, struct err *err)
{
	static const char *const lists[] = { "HTTPAddrs", "HTTPSAddrs", "GRPCAddrs", "GRPCTLSAddrs" };
	struct app *app = observer->app;
	const struct server *server = route_server(&app->route, observer->state);
	const bool is_trusted =
	    route_leads_to_member(&app->route, observer->state) &&
	    str_equal(json_string_at(app->route.pod, "metadata.namespace"), observer->state->namespace_name);
	const struct pod_request request = { .path = "/v1/agent/self",
		                             .https = app->settings.uses_tls != app->probe.has_other_scheme,
		                             .token = is_trusted ? access_token(&observer->cluster->access) : NULL };
	_cleanup_(app_response_release) struct app_response self = { 0 };

	if (server) {
		strv_add_all(&app->probe.listeners, &server->view.self.network.listens);
		return 0;
	}
	if (app->route.kind == ROUTE_OWN_POD || !app->probe.leader.json)
		return 0;
	if (ask_pod(observer, &request, &self, err) < 0)
		return -1;
	ARRAY_FOR_EACH (list, lists, ARRAY_SIZE(lists))
		JSON_FOR_EACH (item, json_get(json_get(self.json, "DebugConfig"), *list))
			if (cJSON_IsString(item) && str_starts_with(item->valuestring, "tcp://"))
				strv_add(&app->probe.listeners, item->valuestring + strlen("tcp://"));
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
	return read_listeners(observer, err);
}

/* ----------------------------------------------------------------------------------------- the servers */

/* Sends a GET request to a server. If token is NULL, the user's token is sent. */
static int ask_server(const struct app_observer *observer, const char *path, const char *token,
                      struct app_response *response, struct err *err)
{
	const struct server *server = app_server_to_ask(observer->state);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.server = server, .path = path, .token = token);

	if (app_check_tunnels(observer, &response->err) < 0)
		return 0;
	if (!server) {
		err_set(&response->err, ERR_UNAVAILABLE, "no server responded");
		return 0;
	}
	if (agent_call_all(observer->cluster->client, &observer->cluster->access, &call, 1,
	                   cluster_deadline(observer->cluster, APP_ROUND_MS), err) < 0)
		return -1;
	if (call.is_filtered && !token)
		err_set(&call.err, ERR_FORBIDDEN, "your ACL token is not allowed to read all services and nodes");
	return take_response(call.http_status, &call.answer, &call.err, response, err);
}

static char *path_with_name(const char *prefix, const char *name)
{
	struct buf path = BUF_TEXT;

	buf_adds(&path, prefix);
	buf_add_url(&path, name);
	return buf_detach(&path);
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
	return ask_server(observer, "/v1/connect/ca/roots?stale", NULL, &app->mesh_roots, err);
}

static int read_auth_method(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	_cleanup_free_ char *method = path_with_name("/v1/acl/auth-method/", app->settings.auth_method);
	_cleanup_free_ char *rules = path_with_name("/v1/acl/binding-rules?authmethod=", app->settings.auth_method);

	if (ask_server(observer, method, NULL, &app->auth_method, err) < 0)
		return -1;
	return app->auth_method.json ? ask_server(observer, rules, NULL, &app->binding_rules, err) : 0;
}

int app_read_token(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const struct app_value *value = &app->settings.token;
	const struct server *server = app_server_to_ask(observer->state);
	_cleanup_secret_ char *token = NULL;

	if (server && server->view.self.acls_enabled == 0)
		return 0;
	if (app->settings.auth_method)
		return read_auth_method(observer, err);
	if (value->state == VALUE_UNSET)
		return ask_server(observer, ANONYMOUS_TOKEN_PATH, NULL, &app->token, err);
	if (!app_may_send_token(app, observer->state))
		return 0;
	if (!value->text || access_parse_token(value->text, strlen(value->text), &token, &app->token.err) < 0)
		return 0;
	return ask_server(observer, "/v1/acl/token/self", token, &app->token, err);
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
	_cleanup_free_ char *path = path_with_name("/v1/catalog/services?stale&filter=", filter);
	_cleanup_(app_response_release) struct app_response names = { 0 };

	if (ask_server(observer, path, NULL, &names, err) < 0)
		return -1;
	JSON_FOR_EACH (name, names.json)
		add_service_name(observer->app, name->string);
	return 0;
}

int app_read_instances(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;

	if (!app->status.ip)
		return 0;
	add_likely_names(app);
	if (add_names_at_address(observer, err) < 0)
		return -1;
	app->instances = cJSON_CreateArray();
	for (size_t i = 0; i < app->service_names.count && !err_is_set(&app->instances_err); i++) {
		_cleanup_free_ char *base = path_with_name("/v1/health/service/", app->service_names.items[i]);
		_cleanup_free_ char *path = xasprintf("%s?stale", base);
		_cleanup_(app_response_release) struct app_response response = { 0 };

		if (ask_server(observer, path, NULL, &response, err) < 0)
			return -1;
		if (err_move(&app->instances_err, &response.err) == 0 && !cJSON_IsArray(response.json))
			err_set(&app->instances_err, ERR_FAILED, "Consul responded with status %ld", response.status);
		while (cJSON_IsArray(response.json) && response.json->child)
			cJSON_AddItemToArray(app->instances, cJSON_DetachItemFromArray(response.json, 0));
	}
	return 0;
}
