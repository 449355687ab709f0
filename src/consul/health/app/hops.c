/* This file explains an address that should lead to the agent according to the specs, but does not. */
#include <inttypes.h>

#include "consul/model/app/listeners.h"
#include "judge.h"

static const struct {
	const char *name;
	enum cure_id cure;
} hops[APP_HOPS] = {
	[HOP_POD] = { "the pod's address", CURE_POD_ADDRESS_UNREACHABLE },
	[HOP_HOST_PORT] = { "the host port", CURE_HOST_PORT_UNMAPPED },
	[HOP_SERVICE] = { "the Service's address", CURE_SERVICE_ADDRESS_UNREACHABLE },
	[HOP_NODE_PORT] = { "the Service's node port", CURE_SERVICE_ADDRESS_UNREACHABLE },
};

void explain_listener(const struct judge *judge, int64_t port)
{
	_cleanup_free_ char *text = listener_text(judge->app->probe.ports, port);

	if (text)
		step_cause(judge, "%s", text);
	if (listener_at(judge->app->probe.ports, port).state == LISTENER_DISABLED)
		step_cure(judge, CURE_LISTENER_DISABLED);
}

static const struct app_line *connection_error(const struct judge *judge)
{
	const struct app_line *line = logged_error(judge, APP_LINE_ADDRESS).line;

	return line ? line : logged_error(judge, APP_LINE_TIMEOUT).line;
}

/* Returns the port in the last mention of the route's host in the line, or 0. */
static int64_t port_in(const struct app_route *route, const struct app_line *line)
{
	const char *const hosts[] = { route->host, json_string_at(route->service, "spec.clusterIP"),
		                      json_string_at(route->pod, "status.podIP") };
	int64_t port = 0;

	ARRAY_FOR_EACH (host, hosts, ARRAY_SIZE(hosts))
		for (const char *at = line->words; !str_is_empty(*host) && (at = strstr(at, *host)); at++)
			if (at[strlen(*host)] == ':')
				port = strtol(at + strlen(*host) + 1, NULL, 10);
	return port <= UINT16_MAX ? port : 0;
}

/* Returns the port of the agent's pod to which the logged error refers, or 0 if that is the route's own port. */
static int64_t other_port(const struct judge *judge, const struct app_line *line)
{
	const struct app_route *route = &judge->app->route;
	const int64_t port = line && route->pod ? port_in(route, line) : 0;

	return port > 0 && port != route->port && port != route->target_port ? route_target_of(route, port) : 0;
}

/* A proxy gets its configuration over gRPC, in addition to using the HTTP API. */
void judge_logged_port(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct app_line *line = judge->step->result == APP_OK ? connection_error(judge) : NULL;
	const int64_t port = other_port(judge, line);
	const struct listener listener = listener_at(app->probe.ports, port);
	const bool is_closed = listener.state == LISTENER_DISABLED || listener.state == LISTENER_MOVED;

	if (!line || !listener.name)
		return;
	step_set(judge, is_closed ? APP_FAILED : APP_WARNING, "the pod cannot connect to port %" PRId64 " of %s", port,
	         json_string_at(app->route.pod, "metadata.name"));
	step_cure(judge, CURE_APP_CANNOT_CONNECT);
	explain_listener(judge, port);
	judge->step->is_observed = true;
}

static enum app_hop_id first_failure(const struct app_hops *results)
{
	enum app_hop_id id = HOP_POD;

	while (id < APP_HOPS && !results->of[id].failure)
		id++;
	return id;
}

static void list_results(const struct judge *judge)
{
	const struct app *app = judge->app;
	_cleanup_strv_ struct strv parts = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (enum app_hop_id id = HOP_POD; id < APP_HOPS; id++)
		if (app->hops.of[id].address)
			strv_addf(&parts, "%s %s: %s", hops[id].name, app->hops.of[id].address,
			          app->hops.of[id].failure ? app->hops.of[id].failure : "connected");
	list = strv_join(&parts, "; ", "; ");
	if (app->probe.leader.status != 0)
		step_cause(judge, "The agent responds on port %" PRId64 " inside its pod.", app->route.target_port);
	if (parts.count > 0)
		step_cause(judge, "The plugin tested the connections from %s: %s.", app->hops.from->name, list);
	else if (err_is_set(&app->hops.err))
		step_cause(judge, "The other addresses could not be tested: %s.",
		           fact_why(fact_unread(&app->hops.err)));
}

/* A policy can block the server but allow the application, and not every network lets a pod reach its own Service. */
static bool may_affect_only_server(const struct judge *judge, enum app_hop_id failed)
{
	const struct app *app = judge->app;

	return app->hops.from == route_server(&app->route, judge->state) ||
	       (failed == HOP_POD && app->hops.of[failed].timed_out);
}

void judge_hops(const struct judge *judge, enum app_step_id id)
{
	const struct app *app = judge->app;
	const struct app_line *line = connection_error(judge);
	const enum app_hop_id failed = first_failure(&app->hops);
	const bool is_timeout =
	    failed < APP_HOPS ? app->hops.of[failed].timed_out : line && line->kind == APP_LINE_TIMEOUT;

	if (!app->hops.from || judge->step->result >= APP_WARNING ||
	    judge->report->steps[APP_ADDRESS].result >= APP_WARNING || id != (is_timeout ? APP_NETWORK : APP_ADDRESS))
		return;
	if (!line && (failed == APP_HOPS || may_affect_only_server(judge, failed)))
		return;
	list_results(judge);
	if (failed == APP_HOPS)
		return;
	step_set(judge, line ? APP_FAILED : APP_WARNING, "%s cannot be reached through %s %s",
	         json_string_at(app->route.pod, "metadata.name"), hops[failed].name, app->hops.of[failed].address);
	if (failed == HOP_HOST_PORT)
		step_cause(judge,
		           "The agent's pod declares host port %" PRId64
		           " on node %s, so the network plugin probably does not "
		           "implement host ports (portmap), or a firewall blocks the port.",
		           app->route.port, app->status.node);
	step_cure(judge, hops[failed].cure);
	judge->step->is_observed = true;
}
