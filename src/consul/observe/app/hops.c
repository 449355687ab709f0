/* This file opens a connection to each address between the application and its agent. */
#include <inttypes.h>

#include "consul/model/parse.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "consul/observe/diagnostics/investigation.h"
#include "observer.h"
#include "util/json.h"

static const char *const hop_names[APP_HOPS] = { "pod address", "host port", "Service", "node port" };

static bool needs_test(const struct app_observer *observer)
{
	const struct app *app = observer->app;
	const struct app_route *route = &app->route;

	if (route->ready == 0 || route->target_port == 0 || !app->has_pod || route->kind == ROUTE_OWN_POD ||
	    route->kind == ROUTE_UNKNOWN || !route_leads_to_member(route, observer->state))
		return false;
	if (app->traffic.succeeded + app->traffic.failed > 0)
		return false;
	if (app_logs_connection_error(app, observer->state->taken_at))
		return true;
	return !app->traffic.agent &&
	       (route->kind == ROUTE_NODE || (route->kind == ROUTE_SERVICE && app == observer->first));
}

/* A server on the application's node has the most similar path. Not every network lets a pod reach itself. */
static const struct server *choose_server(const struct app *app, const struct cluster_state *state)
{
	const struct server *best = NULL;
	int best_merit = -1;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const int merit =
		    2 * (server != route_server(&app->route, state)) + str_equal(server->pod.node, app->status.node);

		if (diagnostics_can_read(server) && !server->pod.deleting && merit > best_merit) {
			best = server;
			best_merit = merit;
		}
	}
	return best;
}

static void add_hop(struct investigation *wanted, enum app_hop_id id, const char *host, int64_t port)
{
	if (host && parse_is_ip(host) && port > 0)
		*ARRAY_PUSH(wanted->tests, wanted->test_count) =
		    (struct connection_test){ .to = xstrdup(hop_names[id]), .host = xstrdup(host), .port = port };
}

static void list_hops(const struct app *app, struct investigation *wanted)
{
	const struct app_route *route = &app->route;
	const bool has_same_endpoints = !route->is_node_local || str_equal(app->hops.from->pod.node, app->status.node);

	add_hop(wanted, HOP_POD, json_string_at(route->pod, "status.podIP"), route->target_port);
	if (route->kind == ROUTE_NODE && !json_bool_at(route->pod, "spec.hostNetwork", false))
		add_hop(wanted, HOP_HOST_PORT, app->status.host_ip, route->port);
	if (route->kind != ROUTE_SERVICE || !has_same_endpoints)
		return;
	add_hop(wanted, HOP_SERVICE, json_string_at(route->service, "spec.clusterIP"),
	        json_int_at(route->service_port, "port", 0));
	if (str_equal(route->host, app->status.host_ip))
		add_hop(wanted, HOP_NODE_PORT, route->host, route->port);
}

static void take_result(struct app_hops *hops, struct connection_test *test)
{
	const char *bracket = strchr(test->host, ':') ? "[" : "";

	for (enum app_hop_id id = HOP_POD; id < APP_HOPS; id++) {
		struct app_hop *hop = &hops->of[id];

		if (!str_equal(test->to, hop_names[id]))
			continue;
		hop->address = xasprintf("%s%s%s:%" PRId64, bracket, test->host, *bracket ? "]" : "", test->port);
		hop->failure = TAKE(test->failure);
		hop->timed_out = test->timed_out;
	}
}

int app_test_hops(const struct app_observer *observer, struct err *err)
{
	struct app_hops *hops = &observer->app->hops;
	_cleanup_(investigation_release) struct investigation wanted = { 0 }, results = { 0 };

	hops->from = needs_test(observer) ? choose_server(observer->app, observer->state) : NULL;
	if (!hops->from)
		return 0;
	if (access_via(&observer->cluster->access) == VIA_TUNNEL) {
		err_set(&hops->err, ERR_REFUSED, "this requires exec, which --via tunnel disables");
		return 0;
	}
	list_hops(observer->app, &wanted);
	if (connection_tests_run_from(observer->cluster->client, hops->from, wanted.tests, wanted.test_count,
	                              cluster_deadline(observer->cluster, REQUEST_VERDICT), &results, err) < 0)
		return -1;
	ARRAY_FOR_EACH (test, results.tests, results.test_count)
		take_result(hops, test);
	err_move(&hops->err, &results.tests_err);
	return 0;
}
