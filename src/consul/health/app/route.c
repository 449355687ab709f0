/*
 * This file explains why an address does not lead to a pod that receives traffic. The "address" and "dns" steps both
 * use it.
 */
#include <inttypes.h>

#include "consul/model/inventory/client_address.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "judge.h"

void next_address(const struct judge *judge, bool uses_tls, const char *host, int64_t port)
{
	const struct app_settings *settings = &judge->app->settings;
	const struct kube_value *address = &settings->address;
	const char *plain = address->text && strstr(address->text, "://") ? "http://" : "";
	const bool is_node = strstr(host, "HOST_IP");
	const bool has_only_host =
	    address->text && !strchr(address->text, ':') && port == settings->port && uses_tls == settings->uses_tls;
	_cleanup_free_ char *text = xasprintf("%s%s:%" PRId64, uses_tls ? "https://" : plain, host, port);

	/*
	 * The host is the IP address of this pod's node. Pods on other nodes need a different address, so the advice
	 * names only the scheme and the port.
	 */
	if (str_equal(host, judge->app->status.host_ip)) {
		step_cause(judge, "Use %s on port %" PRId64 ".", uses_tls ? "https" : "http", port);
		next_edit(judge, address);
		return;
	}
	if (has_only_host)
		replace_string(&text, xstrdup(host));
	if (address->is_variable && !address->source.kind && (settings->is_full_url || has_only_host) && !is_node &&
	    next_set_variable(judge, address->name, text))
		return;
	if (address->name && address->text)
		step_cause(judge, "Change the address in %s to %s.", address->name, text);
	else
		step_cause(judge, "Change the address to %s.", text);
	if (is_node)
		step_cause(judge, "HOST_IP stands for the address of the pod's node (status.hostIP).");
	next_edit(judge, address);
}

/*
 * An application keeps using TLS or gRPC, which only the servers may offer. Kubernetes cannot put the node's address
 * into a Secret or ConfigMap, but Vault's chart replaces the word HOST_IP in its configuration file.
 */
static bool can_use_agents(const struct app_settings *settings, const char *url)
{
	if (!url || settings->uses_grpc || (settings->uses_tls && !str_starts_with(url, "https:")))
		return false;
	return !strstr(url, CLIENT_NODE_HOST) || !settings->address.source.kind ||
	       (!settings->address.is_variable && json_named(json_get(settings->container, "env"), "HOST_IP"));
}

void next_working_address(const struct judge *judge)
{
	const struct app_settings *settings = &judge->app->settings;
	const struct cluster_state *state = judge->state;
	const struct server *server = app_server_to_ask(state);
	const struct inventory_workload *agents = inventory_first(&state->inventory, COMPONENT_AGENT);
	const bool has_agents = agents && agents->ready > 0 && agents->is_ours == statefulset_is_ours(&state->set);
	_cleanup_free_ char *url = has_agents ? client_address_of_agents(state, agents->template) : NULL;
	_cleanup_free_ char *service = client_address_service(state), *host = NULL;
	int64_t port;

	if (!service || !server ||
	    (judge->app->route.kind == ROUTE_OWN_POD && fact_is_no(settings->address.is_set) && !settings->is_guess)) {
		next_client_app(judge, &settings->address);
	} else if (can_use_agents(settings, url)) {
		host = parse_split_address(strstr(url, "://") + strlen("://"), &port);
		if (str_equal(host, CLIENT_NODE_HOST) && settings->address.source.kind)
			replace_string(&host, xstrdup("HOST_IP"));
		next_address(judge, str_starts_with(url, "https:"), host, port);
	} else {
		const bool has_tls = server->view.self.https_port > 0;

		host = xasprintf("%s.%s.svc", service, state->namespace_name);
		port = has_tls ? server->view.self.https_port : agent_endpoint_of(&server->agent).port;
		next_address(judge, settings->uses_grpc ? settings->uses_tls : has_tls, host,
		             settings->uses_grpc ? settings->port : port);
	}
}

static void judge_no_service(const struct judge *judge, const struct app_route *route)
{
	if (err_is_set(&judge->app->services_err)) {
		step_unread(judge, "the Services", &judge->app->services_err);
		return;
	}
	step_set(judge, APP_FAILED, "there is no service/%s in namespace %s", route->service_name,
	         route->namespace_name);
	step_cause(judge, "The name %s does not resolve. Consul is in namespace %s.", route->host,
	           judge->state->namespace_name);
	if (route == &judge->app->route)
		next_working_address(judge);
	else
		step_next(judge, judge->servers, "kubectl get services {namespace}");
}

static void judge_no_port(const struct judge *judge, const struct app_route *route)
{
	_cleanup_strv_ struct strv ports = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	int64_t api_port = 0;
	bool is_https = false;

	JSON_FOR_EACH (port, json_at(route->service, "spec.ports")) {
		const int64_t number = json_int_at(port, "port", 0);
		const char *name = json_string_at(port, "name"), *protocol = json_string_at(port, "protocol");

		if (str_equal(protocol ? protocol : "TCP", route->protocol))
			strv_addf(&ports, "%" PRId64, number);
		if (number == PORT_HTTPS || str_equal(name, "https")) {
			api_port = number;
			is_https = true;
		} else if (!is_https && (number == PORT_HTTP || str_equal(name, "http"))) {
			api_port = number;
		}
	}
	list = list_names(&ports);
	step_set(judge, APP_FAILED, "service/%s has no port %" PRId64 "/%s", route->service_name, route->port,
	         route->protocol);
	explain_listener(judge, route->port);
	if (ports.count > 0)
		step_cause(judge, "The Service has the port%s %s.", PLURAL(ports.count), list);
	if (api_port && route == &judge->app->route && !judge->app->settings.uses_grpc) {
		next_address(judge, is_https, route->host, api_port);
	} else {
		struct command_target target = target_of_object(judge, route->service);
		_cleanup_free_ char *name = shell_quote(route->service_name);

		step_next(judge, target, "kubectl describe service %s {namespace}", name);
	}
}

static bool node_is_member(const struct judge *judge)
{
	const struct server *server = app_server_to_ask(judge->state);
	const char *address = judge->app->status.host_ip;

	return server && address && agent_view_member_by_address(&server->view, address);
}

static void judge_no_host_port(const struct judge *judge, const struct app_route *route)
{
	const struct inventory_workload *agents = inventory_first(&judge->state->inventory, COMPONENT_AGENT);

	if (node_is_member(judge)) {
		step_set(judge, APP_NOT_CHECKED,
		         "Consul lists an agent at the node's address, but no pod has host port %" PRId64, route->port);
		return;
	}
	step_set(judge, APP_FAILED, "no pod has host port %" PRId64 " on node %s", route->port,
	         judge->app->status.node);
	explain_listener(judge, route->port);
	if (agents && agents->is_ours && route == &judge->app->route) {
		step_cause(
		    judge,
		    "Agents deployed with `client agent` have a host port only if you specify --host-port. Without a "
		    "host port, connect to the agents' Service, which routes to the agent on the application's node.");
		next_working_address(judge);
	} else if (agents) {
		step_cause(judge, "The application connects to its node's address, so a client agent with that host "
		                  "port must run on the node.");
		step_next(judge, judge->servers, "kubectl get pods -o wide {namespace}");
	} else {
		step_cause(
		    judge,
		    "The application connects to its node's address, but the installation has no client agents.");
		next_working_address(judge);
	}
}

static void judge_no_endpoint(const struct judge *judge, const struct app_route *route)
{
	struct command_target target = target_of_object(judge, route->service);
	_cleanup_free_ char *name = shell_quote(route->service_name);

	if (route->is_node_local && json_first(route->pods)) {
		step_set(judge, APP_FAILED, "no agent runs on node %s", judge->app->status.node);
		step_cause(judge,
		           "service/%s has internalTrafficPolicy Local, so it routes traffic only to pods on the "
		           "application's node. Check the tolerations and the nodeSelector of the agents.",
		           route->service_name);
		step_next(judge, target, "kubectl get daemonsets,pods -o wide {namespace}");
	} else if (route->pod_name) {
		step_set(judge, APP_FAILED, "service/%s has no pod %s", route->service_name, route->pod_name);
		step_next(judge, target, "kubectl get pods {namespace}");
	} else {
		step_set(judge, APP_FAILED, "service/%s has no endpoints", route->service_name);
		step_cause(judge, "No running pod matches the Service's selector. Either the pods do not exist, or the "
		                  "selector is wrong.");
		step_next(judge, judge->servers, "kubectl consul health {set}");
		step_next(judge, target, "kubectl describe service %s {namespace}", name);
	}
}

/*
 * Returns whether all server pods were created after the agent's containers started. A client agent joins the cluster
 * only at startup, so it loses contact if all servers move to new addresses at once.
 */
static bool has_outlived_servers(const struct judge *judge, const struct kube_pod *agent)
{
	if (!judge->assessment->leader || agent->container_count == 0)
		return false;
	ARRAY_FOR_EACH (container, agent->containers, agent->container_count)
		ARRAY_FOR_EACH (server, judge->state->servers, judge->state->server_count)
			if (!container->running || (server->has_pod && server->pod.created_at <= container->started_at))
				return false;
	return true;
}

void explain_unready_agent(const struct judge *judge, const struct app_route *route)
{
	const struct command_target target = target_of_object(judge, route->pod);
	_cleanup_(kube_pod_release) struct kube_pod agent = KUBE_POD_INIT;
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_free_ char *workload = NULL, *pod = NULL;
	const char *sidecar = json_string_at(pod_agent_container(route->pod), "name");
	const struct inventory_workload *known;

	judge->step->is_observed = str_equal(judge->app->traffic.agent, json_string_at(route->pod, "metadata.name"));
	if (route->kind == ROUTE_OWN_POD && sidecar && judge->assessment->leader &&
	    !has_outlived_servers(judge, &judge->app->status)) {
		_cleanup_free_ char *container = shell_quote(sidecar);

		pod = shell_quote(judge->app->status.name);
		step_cause(judge, "The servers have a leader. The sidecar's log shows why it has not reached them; "
		                  "check its retry_join, gossip key and CA.");
		step_next(judge, target, "kubectl logs %s -c %s --tail 20 {namespace}", pod, container);
		return;
	}
	if (route_server(route, judge->state) || kube_pod_decode(route->pod, &agent, &invalid) < 0 ||
	    route_leads_to_member(route, judge->state) || !has_outlived_servers(judge, &agent)) {
		step_next(judge, judge->servers, "kubectl consul health {set}");
		return;
	}
	step_cause(judge, "The agent is not a member of the cluster. An agent looks up the servers' addresses only "
	                  "when it starts, and all server pods have been replaced since this agent started.");
	workload = pod_workload_name(route->pod, &agent);
	known = inventory_find(&judge->state->inventory, agent.namespace_name, workload);
	pod = shell_quote(agent.name);
	ARRAY_FOR_EACH (finding, judge->assessment->findings.items, judge->assessment->findings.count) {
		if (finding_is(finding, FINDING_AGENT_ERRORS) && finding->command && !finding->is_lookup &&
		    finding_has_client(finding, agent.namespace_name, workload)) {
			strv_add(&judge->step->next, finding->command);
			return;
		}
	}
	if (known && known->ready == 0 && inventory_can_restart(known))
		strv_take(&judge->step->next, inventory_restart_command(known, judge->servers));
	else if (agent.owner_name)
		step_next(judge, target, "kubectl delete pod %s {namespace}", pod);
	else
		step_next(judge, judge->servers, "kubectl consul health {set}");
}

static void judge_no_pod(const struct judge *judge, const struct app_route *route)
{
	if (err_is_set(&route->err))
		step_unread(judge, "the agents' pods", &route->err);
	else if (route->is_node_local && !judge->app->status.node)
		step_set(judge, APP_NOT_CHECKED,
		         "the pod is not assigned to a node yet, so it is unknown which agent it will use");
	else if (route->kind == ROUTE_NODE)
		judge_no_host_port(judge, route);
	else if (route->kind == ROUTE_SERVICE)
		judge_no_endpoint(judge, route);
	else
		step_set(judge, APP_NOT_CHECKED, "the pod at %s no longer exists", route->host);
}

bool judge_broken_route(const struct judge *judge, const struct app_route *route)
{
	const bool is_service = route->kind == ROUTE_SERVICE;
	const char *pod = json_string_at(route->pod, "metadata.name");

	if (route->kind == ROUTE_NO_SERVICE) {
		judge_no_service(judge, route);
	} else if (is_service && !json_first(json_at(route->service, "spec.selector"))) {
		step_set(judge, APP_NOT_CHECKED, "service/%s has no selector", route->service_name);
	} else if (is_service && !route->service_port &&
	           !str_equal(json_string_at(route->service, "spec.clusterIP"), "None")) {
		judge_no_port(judge, route);
	} else if (!route->pod) {
		judge_no_pod(judge, route);
	} else if (route->target_port == 0) {
		step_set(judge, APP_FAILED, "%s has no container port that matches the targetPort of service/%s", pod,
		         route->service_name);
		step_next(judge, target_of_object(judge, route->pod), "kubectl get services -o yaml {namespace}");
	} else if (route->ready == 0 && route->kind != ROUTE_OWN_POD) {
		step_set(judge, APP_FAILED, "%s leads to %s, which is not ready", route->host, pod);
		if (route == &judge->app->route && judge->app->probe.leader.words)
			step_cause(judge, "The agent responds with \"%s\".", judge->app->probe.leader.words);
		explain_unready_agent(judge, route);
	} else {
		return false;
	}
	return true;
}
