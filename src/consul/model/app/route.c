#include "consul/model/app/route.h"

#include "consul/model/app/app.h"
#include "consul/model/app/dns_names.h"
#include "consul/model/parse.h"
#include "kube/objects/selector.h"
#include "kube/objects/service_name.h"
#include "util/json.h"

/* ----------------------------------------------------------------------------------------------- names */

char *route_namespace_of(const char *host)
{
	_cleanup_service_name_ struct kube_service_name name = kube_service_name_of(host);

	return name.has_svc || !name.pod ? xstrdup_null(name.namespace_name) : NULL;
}

bool route_uses_node_resolver(const cJSON *pod)
{
	const char *policy = json_string_at(pod, "spec.dnsPolicy");

	if (!policy || str_equal(policy, "ClusterFirst"))
		return json_bool_at(pod, "spec.hostNetwork", false);
	return str_equal(policy, "Default");
}

char *route_consul_domain(const struct cluster_state *state)
{
	const struct server *server = app_server_to_ask(state);
	const char *domain = server ? server->view.self.network.dns_domain : NULL;

	return domain ? xstrndup(domain, strlen(domain) - str_ends_with(domain, ".")) : xstrdup("consul");
}

/* -------------------------------------------------------------------------------------------- Services */

static bool has_protocol(const struct app_route *route, const cJSON *port)
{
	const char *protocol = json_string_at(port, "protocol");

	return str_equal(protocol ? protocol : "TCP", route->protocol);
}

static bool is_headless(const cJSON *service)
{
	return str_equal(json_string_at(service, "spec.clusterIP"), "None");
}

/*
 * Returns the Service's port entry in which the field named `key` ("port" or "nodePort") equals the route's port, or
 * NULL.
 */
static const cJSON *port_of(const struct app_route *route, const cJSON *service, const char *key)
{
	JSON_FOR_EACH (port, json_at(service, "spec.ports"))
		if (has_protocol(route, port) && json_int_at(port, key, 0) == route->port)
			return port;
	return NULL;
}

static void take_service(struct app_route *route, const cJSON *service, const char *port_key)
{
	route->kind = ROUTE_SERVICE;
	route->service = service;
	route->service_port = port_of(route, service, port_key);
	route->is_node_local =
	    !is_headless(service) && str_equal(json_string_at(service, "spec.internalTrafficPolicy"), "Local");
	replace_string(&route->namespace_name, xstrdup_null(json_string_at(service, "metadata.namespace")));
	replace_string(&route->service_name, xstrdup_null(json_string_at(service, "metadata.name")));
}

/* Returns whether the pod may resolve the name, although there is no such Service. */
static bool may_resolve(const struct kube_service_name *name, const cJSON *from, const char *home)
{
	const char *own = json_string_at(from, "metadata.namespace");
	_cleanup_free_ char *own_domain = xasprintf("%s.svc.cluster.local", own);

	if (!name->service || json_first(json_at(from, "spec.hostAliases")) || kube_service_name_has_other_domain(name))
		return true;
	if (name->has_svc)
		return false;
	JSON_FOR_EACH (domain, json_at(from, "spec.dnsConfig.searches"))
		if (!str_is_one_of(domain->valuestring, WORDS(own_domain, "svc.cluster.local", "cluster.local")))
			return true;
	return route_uses_node_resolver(from) ||
	       (name->namespace_name && !str_is_one_of(name->namespace_name, WORDS(own, home)));
}

static void resolve_name(struct app_route *route, const char *host, const cJSON *from, const cJSON *services,
                         const char *home)
{
	const char *own = json_string_at(from, "metadata.namespace"), *pod;
	_cleanup_service_name_ struct kube_service_name name = kube_service_name_of(host);

	JSON_FOR_EACH (service, services) {
		if (!kube_service_name_is(&name, own, json_string_at(service, "metadata.name"),
		                          json_string_at(service, "metadata.namespace"), &pod) ||
		    (pod && !is_headless(service)))
			continue;
		take_service(route, service, "port");
		replace_string(&route->pod_name, xstrdup_null(pod));
		return;
	}
	route->kind = may_resolve(&name, from, home) ? ROUTE_UNKNOWN : ROUTE_NO_SERVICE;
	replace_string(&route->service_name, xstrdup_null(name.service));
	replace_string(&route->namespace_name, xstrdup_null(name.namespace_name ? name.namespace_name : own));
}

/* ------------------------------------------------------------------------------------------- addresses */

static void take_pod(struct app_route *route, const char *namespace_name, const char *name)
{
	route->kind = ROUTE_POD;
	route->namespace_name = xstrdup(namespace_name);
	route->pod_name = xstrdup(name);
}

static void resolve_ip(struct app_route *route, const cJSON *services, const struct cluster_state *state)
{
	route->kind = ROUTE_UNKNOWN;
	JSON_FOR_EACH (service, services)
		if (str_equal(json_string_at(service, "spec.clusterIP"), route->host)) {
			take_service(route, service, "port");
			return;
		}
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (str_equal(server->pod.ip, route->host)) {
			take_pod(route, state->namespace_name, server->name);
			return;
		}
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (workload->component == COMPONENT_AGENT && str_equal(pod->ip, route->host)) {
				take_pod(route, workload->namespace_name, pod->name);
				return;
			}
}

static void resolve_node(struct app_route *route, const cJSON *services)
{
	route->kind = ROUTE_NODE;
	route->is_node_local = true;
	JSON_FOR_EACH (service, services)
		if (port_of(route, service, "nodePort")) {
			take_service(route, service, "nodePort");
			route->is_node_local = false;
			return;
		}
}

void route_resolve(struct app_route *route, const cJSON *from, const cJSON *services, const struct cluster_state *state)
{
	const char *host = route->host, *alias;
	const bool is_own = str_equal(host, "localhost") || parse_address_is_loopback(host) ||
	                    parse_address_is_any(host) || str_equal(host, json_string_at(from, "status.podIP"));
	const struct server *server = app_server_to_ask(state);
	_cleanup_free_ char *domain = route_consul_domain(state);

	if (is_own && (!json_bool_at(from, "spec.hostNetwork", false) || pod_agent_container(from)))
		route->kind = ROUTE_OWN_POD;
	else if (is_own || str_equal(host, json_string_at(from, "status.hostIP")) ||
	         str_equal(host, json_string_at(from, "spec.nodeName")))
		resolve_node(route, services);
	else if (parse_is_ip(host))
		resolve_ip(route, services, state);
	else if (!dns_is_consul_name(host, domain))
		resolve_name(route, host, from, services, state->namespace_name);
	else if (server && str_starts_with(host, "consul.service."))
		take_pod(route, state->namespace_name, server->name);
	else
		route->kind = ROUTE_UNKNOWN;
	alias = json_string_at(route->service, "spec.externalName");
	if (alias) {
		route->service = route->service_port = NULL;
		resolve_name(route, alias, from, services, state->namespace_name);
		/*
		 * The ExternalName can point to a Service outside the servers' namespace. Those Services might not have
		 * been listed, so a failed lookup does not prove that the Service is missing.
		 */
		if (route->kind == ROUTE_NO_SERVICE && !str_equal(route->namespace_name, state->namespace_name))
			route->kind = ROUTE_UNKNOWN;
	}
}

/* ------------------------------------------------------------------------------------------------ pods */

/*
 * Finds the pod's container port whose field `key` equals `wanted`, and returns its port number. Returns 0 if there is
 * no such port.
 */
static int64_t container_port(const struct app_route *route, const cJSON *pod, const char *key, const cJSON *wanted)
{
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(pod, NULL, NULL);

	ARRAY_FOR_EACH (scope, spec.scopes, spec.count) {
		JSON_FOR_EACH (port, json_get(scope->json, "ports"))
			if (has_protocol(route, port) && cJSON_Compare(json_get(port, key), wanted, true))
				return json_int_at(port, "containerPort", 0);
	}
	return 0;
}

static int64_t target_port_in(const struct app_route *route, const cJSON *pod)
{
	const cJSON *target = json_get(route->service_port, "targetPort");
	_cleanup_json_ cJSON *number = json_int(route->port);

	if (route->kind == ROUTE_NODE) {
		if (json_bool_at(pod, "spec.hostNetwork", false) && pod_agent_container(pod))
			return route->port;
		return container_port(route, pod, "hostPort", number);
	}
	/* The name of a headless Service resolves directly to the pods, so the port is not translated. */
	if (route->kind != ROUTE_SERVICE || is_headless(route->service))
		return route->port;
	if (cJSON_IsString(target))
		return container_port(route, pod, "name", target);
	return json_int_at(route->service_port, "targetPort", json_int_at(route->service_port, "port", 0));
}

static bool selects(const struct app_route *route, const cJSON *pod, const char *node)
{
	if (route->kind == ROUTE_OWN_POD)
		return true;
	if (!app_pod_is_active(pod) || (route->is_node_local && !str_equal(json_string_at(pod, "spec.nodeName"), node)))
		return false;
	if (route->pod_name && !str_equal(json_string_at(pod, "metadata.name"), route->pod_name))
		return false;
	if (route->kind == ROUTE_NODE)
		return target_port_in(route, pod) > 0;
	return kube_labels_match(json_at(route->service, "spec.selector"), json_at(pod, "metadata.labels"));
}

/* Returns true if the route can send traffic to the pod. Readiness matters only if the route goes through a Service. */
static bool receives_traffic(const struct app_route *route, const cJSON *pod)
{
	if (route->kind == ROUTE_SERVICE && !json_bool_at(route->service, "spec.publishNotReadyAddresses", false))
		return app_pod_is_ready(pod);
	return json_string_at(pod, "status.podIP");
}

/*
 * Returns a score for choosing among the pods. Readiness counts most, then receiving traffic, and then being a Consul
 * server.
 */
static int merit_of(const struct app_route *route, const cJSON *pod, const struct cluster_state *state)
{
	const bool is_server = cluster_state_server_by_name(state, json_string_at(pod, "metadata.name"));

	return 4 * app_pod_is_ready(pod) + 2 * receives_traffic(route, pod) + is_server;
}

void route_choose(struct app_route *route, const cJSON *from, const struct cluster_state *state)
{
	JSON_FOR_EACH (pod, route->pods) {
		if (!json_string_at(pod, "metadata.name") || !json_string_at(pod, "metadata.namespace") ||
		    !selects(route, pod, json_string_at(from, "spec.nodeName")))
			continue;
		route->ready += receives_traffic(route, pod);
		if (!route->pod || merit_of(route, pod, state) > merit_of(route, route->pod, state))
			route->pod = pod;
	}
	route->target_port = route->pod ? target_port_in(route, route->pod) : 0;
	if (route->target_port < 0 || route->target_port > UINT16_MAX)
		route->target_port = 0;
}

bool route_serves_node(const struct app_route *route, const char *node)
{
	JSON_FOR_EACH (pod, route->pods)
		if (selects(route, pod, node) && receives_traffic(route, pod))
			return true;
	return false;
}

int64_t route_target_of(const struct app_route *route, int64_t port)
{
	struct app_route other = *route;
	int64_t target;

	other.port = port;
	other.service_port = port_of(&other, route->service, "port");
	target = target_port_in(&other, route->pod);
	return target > 0 ? target : port;
}

const struct server *route_server(const struct app_route *route, const struct cluster_state *state)
{
	if (!str_equal(json_string_at(route->pod, "metadata.namespace"), state->namespace_name))
		return NULL;
	return cluster_state_server_by_name(state, json_string_at(route->pod, "metadata.name"));
}

bool route_leads_to_member(const struct app_route *route, const struct cluster_state *state)
{
	const struct server *server = app_server_to_ask(state);
	const char *pod_ip = json_string_at(route->pod, "status.podIP");
	const char *host_ip = pod_agent_has_host_port(route->pod) ? json_string_at(route->pod, "status.hostIP") : NULL;

	if (route_server(route, state))
		return true;
	if (!server || !pod_ip)
		return false;
	ARRAY_FOR_EACH (member, server->view.members, server->view.member_count)
		if (member->status == MEMBER_ALIVE && member->address &&
		    (str_equal(member->address, pod_ip) || str_equal(member->address, host_ip)))
			return true;
	return false;
}

void route_release(struct app_route *route)
{
	free(route->host);
	free(route->namespace_name);
	free(route->service_name);
	free(route->pod_name);
	json_free_secret(route->pods);
	err_release(&route->err);
	*route = (struct app_route){ 0 };
}
