/* This file defines the order in which the parts of an application are observed. */
#include "consul/model/app/guess.h"
#include "observer.h"
#include "util/json.h"

/* This many pods are examined in any case. As many again are examined if they stand out from the others. */
enum { PODS_MAX = 10 };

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

/* Reads what does not depend on the watched requests. */
static int observe_path(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const char *token = app->settings.token.text;

	if (token && access_parse_token(token, strlen(token), &app->token_text, &app->token.err) < 0)
		app->token_text = NULL;
	if (app_read_event(observer, err) < 0 || app_read_services(observer, err) < 0 ||
	    app_read_log(observer, err) < 0)
		return -1;
	app_take_address_from_log(app);
	if ((app->has_address_from_log && app_read_services(observer, err) < 0) ||
	    app_read_namespace(observer, app->reference.namespace_name, &app->source, err) < 0 ||
	    observe_address(observer, err) < 0 ||
	    (!app_has_node_address(app) && app_read_agent_logs(observer, err) < 0))
		return -1;
	return app_read_dns(observer, err);
}

static int observe_access(const struct app_observer *first, struct app *app, struct err *err)
{
	const struct app_observer observer = { first->cluster, first->state, app, first->app };

	app_take_traffic(app, &first->app->watch);
	if (app_may_use_other_cluster(app, first->state))
		return 0;
	if (app_test_hops(&observer, err) < 0 || app_read_mesh_roots(&observer, err) < 0 ||
	    app_read_token(&observer, err) < 0 || app_read_lists(&observer, err) < 0 ||
	    app_read_instances(&observer, err) < 0 || app_recheck_pod(&observer, err) < 0)
		return -1;
	/* A pod that shares its node's address can be recognized only by its token. */
	if (app_has_node_address(app) && app_read_agent_logs(&observer, err) < 0)
		return -1;
	return app_read_upstreams(&observer, err);
}

/* Does nothing for the first pod, or for a pod that is starting or has ended. */
static int add_replica(const struct app_observer *first, const cJSON *pod, struct err *err)
{
	struct app *app = first->app;
	struct app_observer observer = *first;

	if (str_equal(json_string_at(pod, "metadata.name"), app->status.name) ||
	    !app_pod_is_settled(pod, first->state->taken_at))
		return 0;
	observer.app = ARRAY_PUSH(app->replicas, app->replica_count);
	*observer.app = (struct app){ .reference = app->reference,
		                      .workload = app->workload,
		                      .pods = app->pods,
		                      .has_named_servers = app->has_named_servers };
	return app_take_pod(first->cluster, observer.app, pod, err) < 0 ? -1 : observe_path(&observer, err);
}

static bool stands_out(const struct app *app, const cJSON *pod)
{
	const struct app_traffic *traffic = app_watch_find(&app->watch, json_string_at(pod, "status.podIP"));
	const cJSON *instance = app_instance_of(app, pod);

	if (json_find(json_get(instance, "Checks"), "Status", "critical"))
		return true;
	return !app_pod_is_ready(pod) || !traffic || traffic->failed > 0 || (!traffic->agent && app->traffic.agent) ||
	       (!instance && app_instance_of(app, app->pod)) ||
	       (app->route.is_node_local && !route_serves_node(&app->route, json_string_at(pod, "spec.nodeName")));
}

int app_observe(const struct consul_cluster *cluster, const struct cluster_state *state, struct app *app,
                struct err *err)
{
	const struct app_observer observer = { cluster, state, app, app };
	_cleanup_(sampler_release) struct sampler sampler = { 0 };
	const cJSON *pod = json_first(app->pods);

	if (observe_path(&observer, err) < 0 || app_start_watch(&observer, &sampler, err) < 0)
		return -1;
	for (; pod && app->replica_count + 1 < PODS_MAX; pod = pod->next)
		if (add_replica(&observer, pod, err) < 0)
			return -1;
	if (app_finish_watch(&observer, &sampler, err) < 0 || observe_access(&observer, app, err) < 0)
		return -1;
	for (; pod && app->replica_count + 1 < (size_t)2 * PODS_MAX; pod = pod->next)
		if (stands_out(app, pod) && add_replica(&observer, pod, err) < 0)
			return -1;
	ARRAY_FOR_EACH (replica, app->replicas, app->replica_count)
		if (observe_access(&observer, replica, err) < 0)
			return -1;
	return 0;
}
