#include "consul/model/app/app.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/tls/client_copy.h"
#include "kube/objects/selector.h"
#include "util/json.h"

const cJSON *app_client_secret(const struct app *app, const struct kube_value *value)
{
	const struct kube_content *object = kube_contents_find(&app->objects, &value->source);

	if (!object || !str_equal(object->kind, "secret") || !client_secret_is_well_formed(object->json))
		return NULL;
	return object->json;
}

const struct kube_container *app_container_status(const struct app *app)
{
	const char *name = json_string_at(app->settings.container, "name");

	return name ? kube_pod_container(&app->status, name) : NULL;
}

bool app_is_selected_by(const struct app *app, const cJSON *service)
{
	const cJSON *selector = json_at(service, "spec.selector");

	return str_equal(json_string_at(service, "metadata.namespace"), app->reference.namespace_name) &&
	       json_first(selector) && kube_labels_match(selector, json_at(app->pod, "metadata.labels"));
}

bool app_is_in_mesh(const struct app *app)
{
	if (!app->has_pod)
		return str_equal(json_string_at(app->pod, APP_INJECT_ANNOTATION), "true");
	return json_at(app->pod, "metadata.labels|consul.hashicorp.com/connect-inject-status") ||
	       json_at(app->pod, "metadata.annotations|consul.hashicorp.com/connect-inject-status");
}

const char *app_mesh_service(const struct app *app)
{
	const char *name = json_string_at(app->pod, "metadata.annotations|consul.hashicorp.com/connect-service");

	if (!app_is_in_mesh(app))
		return NULL;
	if (!str_is_empty(name))
		return strchr(name, ',') ? NULL : name;
	name = NULL;
	JSON_FOR_EACH (service, app->services) {
		if (!app_is_selected_by(app, service))
			continue;
		if (name)
			return NULL;
		name = json_string_at(service, "metadata.name");
	}
	return name;
}

bool app_instance_is_of(const cJSON *instance, const cJSON *pod)
{
	const char *name = json_string_at(pod, "metadata.name"), *ip = json_string_at(pod, "status.podIP");
	const char *address = json_string_at(instance, "Service.Address");

	if (!name || !ip)
		return false;
	if (json_string_at(instance, "Service.Meta.pod-name"))
		return str_equal(json_string_at(instance, "Service.Meta.pod-name"), name);
	if (str_is_empty(address))
		address = json_string_at(instance, "Node.Address");
	return str_equal(address, ip) ||
	       (address && str_starts_with(address, name) && strchr(".", address[strlen(name)]));
}

const cJSON *app_instance_of(const struct app *app, const cJSON *pod)
{
	JSON_FOR_EACH (instance, app->instances)
		if (app_pod_is_active(pod) && app_instance_is_of(instance, pod))
			return instance;
	return NULL;
}

bool app_uses_other_cluster(const struct app *app, const struct cluster_state *state)
{
	const char *leader = cJSON_GetStringValue(app->probe.leader.json);

	if (str_is_empty(leader) || route_leads_to_member(&app->route, state))
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server_has_address(server, leader))
			return false;
	return true;
}

bool app_may_use_other_cluster(const struct app *app, const struct cluster_state *state)
{
	const char *namespace_name = json_string_at(app->route.pod, "metadata.namespace");

	if ((app->route.kind == ROUTE_UNKNOWN && !app->traffic.agent) || app_uses_other_cluster(app, state))
		return true;
	if (route_leads_to_member(&app->route, state) || !str_is_empty(cJSON_GetStringValue(app->probe.leader.json)))
		return false;
	return app->route.kind == ROUTE_SERVICE && namespace_name && !app->traffic.agent &&
	       !str_equal(namespace_name, state->namespace_name);
}

bool app_may_send_token(const struct app *app, const struct cluster_state *state)
{
	const cJSON *secret = app_client_secret(app, &app->settings.token);
	const char *name = json_string_at(secret, "metadata.annotations|" CLIENT_ANNOTATION_NAME);

	if (app_may_use_other_cluster(app, state))
		return false;
	/*
	 * If the application's agent reports a leader, the agent belongs to this cluster. The check above has already
	 * ruled out a leader that is not one of this cluster's servers.
	 */
	if (route_leads_to_member(&app->route, state) || !str_is_empty(cJSON_GetStringValue(app->probe.leader.json)))
		return true;
	return (app->has_named_servers && app->route.kind != ROUTE_UNKNOWN) || app->settings.is_token_guessed ||
	       (app->traffic.agent && !app->settings.host) ||
	       (secret && client_secret_is_of_app(secret, state->namespace_name, state->set.name, name));
}

const struct kube_container *app_failing_container(const struct app *app)
{
	const struct kube_pod *pod = &app->status;
	const struct kube_container *container = kube_pod_unready_container(pod, NULL);

	if (!app->has_pod || pod->ready || !pod->node || !container)
		return NULL;
	if (str_equal(container->terminated_reason, "Completed") && container->restarts == 0)
		return NULL;
	return !container->running || container == kube_pod_blocker(pod) ? container : NULL;
}

const struct server *app_server_to_ask(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	if (leader)
		return leader;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (agent_view_answered(&server->view))
			return server;
	return NULL;
}

bool app_has_acls(const struct cluster_state *state)
{
	const struct server *server = app_server_to_ask(state);

	return !server || server->view.self.acls_enabled != 0;
}

bool app_has_node_address(const struct app *app)
{
	return json_bool_at(app->pod, "spec.hostNetwork", false);
}

bool app_is_server(const struct app *app, const struct cluster_state *state)
{
	return app->has_pod && route_server(&(struct app_route){ .pod = app->pod }, state);
}

bool app_logs_connection_error(const struct app *app, int64_t now_s)
{
	return !fact_is_no(app_log_error(&app->log, APP_LINE_ADDRESS, now_s).is_current) ||
	       !fact_is_no(app_log_error(&app->log, APP_LINE_TIMEOUT, now_s).is_current);
}

void app_response_release(struct app_response *response)
{
	json_free_secret(response->json);
	free(response->words);
	err_release(&response->err);
	*response = (struct app_response){ 0 };
}

static void namespace_release(struct app_namespace *space)
{
	cJSON_Delete(space->object);
	cJSON_Delete(space->policies);
	err_release(&space->err);
}

static void pod_release(struct app *app)
{
	json_free_secret(app->pod);
	kube_pod_release(&app->status);
	inventory_event_release(&app->event);
	kube_contents_release(&app->objects);
	app_settings_release(&app->settings);
	free(app->log_container);
	app_log_release(&app->log);
	err_release(&app->agent_log_err);
	strv_release(&app->denied_upstreams);
	gaps_release(&app->upstream_gaps);
	err_release(&app->log_err);
	container_quote_release(&app->last_words);
	free_secret(app->token_text);
	free(app->permissions);
	cJSON_Delete(app->policies);
	free(app->lists.filtered);
	app_response_release(&app->mesh_roots);
	app_response_release(&app->binding_rules);
	cJSON_Delete(app->services);
	err_release(&app->services_err);
	route_release(&app->route);
	app_response_release(&app->probe.leader);
	free(app->probe.chain);
	strv_release(&app->probe.listeners);
	cJSON_Delete(app->probe.ports);
	ARRAY_FOR_EACH (hop, app->hops.of, APP_HOPS) {
		free(hop->address);
		free(hop->failure);
	}
	err_release(&app->hops.err);
	namespace_release(&app->source);
	namespace_release(&app->destination);
	app_response_release(&app->token);
	app_response_release(&app->auth_method);
	strv_release(&app->service_names);
	cJSON_Delete(app->instances);
	err_release(&app->instances_err);
	free(app->dns.name);
	free(app->dns.cluster_dns_ip);
	route_release(&app->dns.route);
	namespace_release(&app->dns.destination);
	err_release(&app->dns.err);
}

void app_release(struct app *app)
{
	ARRAY_FOR_EACH (replica, app->replicas, app->replica_count)
		pod_release(replica);
	free(app->replicas);
	pod_release(app);
	app_watch_release(&app->watch);
	app_reference_release(&app->reference);
	json_free_secret(app->workload);
	json_free_secret(app->pods);
	*app = (struct app){ 0 };
}
