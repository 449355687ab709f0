/* This file defines the order in which the parts of an application are observed. */
#include "consul/model/app/address_guess.h"
#include "observer.h"
#include "util/json.h"

static int observe_address(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;

	if (!app->settings.host || app->settings.port == 0)
		return 0;
	app->route.host = xstrdup(app->settings.host);
	app->route.port = app->settings.port;
	app->route.protocol = "TCP";
	if (app_follow_route(observer, &app->route, err) < 0)
		return -1;
	if (app->route.kind == ROUTE_NO_SERVICE)
		return app_read_server_pod(observer, err);
	/* A guessed address can belong to another program, which must not receive requests. */
	if (app->settings.is_guess && app->route.pod && !pod_agent_container(app->route.pod) &&
	    !route_leads_to_member(&app->route, observer->state))
		app->route.kind = ROUTE_UNKNOWN;
	if (!app->route.pod || app->route.kind == ROUTE_UNKNOWN)
		return 0;
	if (app_read_namespace(observer, json_string_at(app->route.pod, "metadata.namespace"), &app->destination, err) <
	    0)
		return -1;
	return app_probe_agent(observer, err);
}

int app_observe(const struct consul_cluster *cluster, const struct cluster_state *state, struct app *app,
                struct err *err)
{
	const struct app_observer observer = { cluster, state, app };

	if (app_read_event(&observer, err) < 0 || app_read_log(&observer, err) < 0)
		return -1;
	app_take_address_from_log(app);
	if (app_read_services(&observer, err) < 0 ||
	    app_read_namespace(&observer, app->reference.namespace_name, &app->source, err) < 0 ||
	    observe_address(&observer, err) < 0 || app_read_agent_logs(&observer, err) < 0)
		return -1;
	if (!app_may_use_other_cluster(app, state) &&
	    (app_read_mesh_roots(&observer, err) < 0 || app_read_token(&observer, err) < 0 ||
	     app_read_instances(&observer, err) < 0 || app_read_upstreams(&observer, err) < 0))
		return -1;
	return app_read_dns(&observer, err);
}
