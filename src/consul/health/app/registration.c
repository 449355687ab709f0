/* This file judges the addresses of a registration: the one that callers get, and the one that receives the updates. */
#include "judge.h"

bool judge_pod_name(const struct judge *judge, const cJSON *instance)
{
	const struct app *app = judge->app;
	const char *address = json_string_at(instance, "Service.Address");

	/* A pod with the host's network can be named like its node, whose name may resolve. */
	if (!address || !str_equal(address, app->status.name) || kube_find_named(app->services, address) ||
	    app_has_node_address(app))
		return false;
	step_set(judge, err_is_set(&app->services_err) ? APP_WARNING : APP_FAILED,
	         "%s is registered with the pod's name as its address", json_string_at(instance, "Service.Service"));
	step_cause(judge,
	           "Kubernetes DNS does not resolve %s, so callers cannot connect. Register the pod's IP address for "
	           "the service and for its check.",
	           address);
	judge->step->is_observed = true;
	if (!app->settings.address.name || !strcasestr(app->settings.address.name, "spring") ||
	    !next_set_variable(judge, "SPRING_CLOUD_CONSUL_DISCOVERY_PREFER_IP_ADDRESS", "true"))
		next_edit(judge, NULL);
	return true;
}

static bool sends_heartbeats(const struct app *app)
{
	JSON_FOR_EACH (check, json_get(app_instance_of(app, app->pod), "Checks"))
		if (str_equal(json_string_at(check, "Type"), "ttl") && !app_is_in_mesh(app))
			return true;
	return false;
}

void judge_spread(const struct judge *judge)
{
	const struct app_route *route = &judge->app->route;
	const bool is_headless = str_equal(json_string_at(route->service, "spec.clusterIP"), "None");
	_cleanup_free_ char *name = NULL;

	if (route->kind != ROUTE_SERVICE || route->ready < 2 || route->is_node_local ||
	    (!is_headless && str_equal(json_string_at(route->service, "spec.sessionAffinity"), "ClientIP")))
		return;
	if (!logged_error(judge, APP_LINE_REGISTRATION).line && !sends_heartbeats(judge->app))
		return;
	if (judge->step->result < APP_WARNING)
		step_set(judge, APP_WARNING, "requests that belong to one agent are spread over several");
	step_cause(judge,
	           "service/%s leads to %zu agents, but only the agent that accepted a registration knows the service "
	           "and its checks. The permanent remedy is a client agent on each node.",
	           route->service_name, route->ready);
	strv_release(&judge->step->next);
	if (is_headless) {
		step_next(judge, judge->servers, "kubectl consul explain agents");
		return;
	}
	name = shell_quote(route->service_name);
	step_cause(judge, "Session affinity helps temporarily, until that agent restarts.");
	step_next(judge, target_of_object(judge, route->service),
	          "kubectl patch service %s {namespace} -p '{\"spec\":{\"sessionAffinity\":\"ClientIP\"}}'", name);
	next_restart(judge);
}
