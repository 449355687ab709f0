/* Chooses the side that accepts the connection, and an address of its servers that outlives their pods. */
#include "peer_parts.h"

#include <inttypes.h>

#include "consul/model/tls/encryption.h"
#include "kube/objects/network_policy.h"
#include "kube/objects/selector.h"
#include "util/format.h"

enum { NODES_MAX = 5 };

static int64_t grpc_tls_port(const struct peer_side *side)
{
	return json_int_at(side->leader->view.self.loaded, "GRPCTLSPort", 0);
}

/* -------------------------------------------------------------------------------------------- Services */

static bool targets_grpc_tls(const struct peer_side *side, const cJSON *port)
{
	const struct kube_container *container = side->leader->container;
	const char *name = json_string_at(port, "targetPort");

	if (!name)
		return json_int_at(port, "targetPort", json_int_at(port, "port", 0)) == grpc_tls_port(side);
	ARRAY_FOR_EACH (declared, container->ports, container->port_count)
		if (str_equal(declared->name, name))
			return declared->number == grpc_tls_port(side);
	return false;
}

/* The dialer reconnects until it reaches the leader, which session affinity would prevent. */
static const cJSON *find_port(const struct peer_side *side, const cJSON *service)
{
	const cJSON *selector = json_at(service, "spec.selector");

	if (!json_first(selector) || !kube_labels_match(selector, json_at(side->template, "metadata.labels")))
		return NULL;
	if (str_equal(json_string_at(service, "spec.clusterIP"), "None") ||
	    str_equal(json_string_at(service, "spec.sessionAffinity"), "ClientIP"))
		return NULL;
	JSON_FOR_EACH (port, json_at(service, "spec.ports"))
		if (targets_grpc_tls(side, port))
			return port;
	return NULL;
}

static void add_address(struct strv *addresses, const char *host, int64_t port)
{
	_cleanup_free_ char *visible = NULL, *address = NULL;

	if (str_is_empty(host) || port <= 0 || addresses->count >= NODES_MAX)
		return;
	visible = str_visible(host, 0);
	address =
	    strchr(host, ':') ? xasprintf("[%s]:%" PRId64, visible, port) : xasprintf("%s:%" PRId64, visible, port);
	strv_add_once(addresses, address);
}

static void add_service_addresses(const struct peer_side *side, const cJSON *service, const cJSON *port,
                                  bool is_internal, struct strv *addresses)
{
	_cleanup_free_ char *name =
	    xasprintf("%s.%s.svc", json_string_or(service, "metadata.name", ""), side->state.namespace_name);

	if (is_internal) {
		add_address(addresses, name, json_int_at(port, "port", 0));
		return;
	}
	JSON_FOR_EACH (ingress, json_at(service, "status.loadBalancer.ingress"))
		add_address(addresses, json_string_or(ingress, "hostname", json_string_at(ingress, "ip")),
		            json_int_at(port, "port", 0));
	/* With the policy Local, a node stops forwarding when its server moves. */
	if (!str_equal(json_string_at(service, "spec.type"), "NodePort") ||
	    str_equal(json_string_at(service, "spec.externalTrafficPolicy"), "Local"))
		return;
	ARRAY_FOR_EACH (server, side->state.servers, side->state.server_count)
		if (!server->pod.node_lost)
			add_address(addresses, server->pod.host_ip, json_int_at(port, "nodePort", 0));
}

static const char *find_service_of_type(const struct peer_sites *sites, size_t i, const char *type,
                                        struct strv *addresses)
{
	const struct peer_side *side = &sites->sides[i];

	JSON_FOR_EACH (service, json_get(side->services, "items")) {
		const cJSON *port = find_port(side, service);

		if (port && str_equal(json_string_or(service, "spec.type", "ClusterIP"), type))
			add_service_addresses(side, service, port, sites->share_kubernetes, addresses);
		if (addresses->count > 0)
			return json_string_or(service, "metadata.name", "");
	}
	return NULL;
}

/* Fills the empty list `addresses`, and returns the name of the Service. Returns NULL if there is none. */
static const char *find_service(const struct peer_sites *sites, size_t i, struct strv *addresses)
{
	static const char *const types[] = { "ClusterIP", "LoadBalancer", "NodePort" };
	const char *name = NULL;

	for (size_t type = 0; type < ARRAY_SIZE(types) && !name && grpc_tls_port(&sites->sides[i]) > 0; type++)
		name = find_service_of_type(sites, i, types[type], addresses);
	strv_sort(addresses);
	return name;
}

/* -------------------------------------------------------------------------------------------- refusals */

static int check_tls(const struct peer_side *side, struct err *err)
{
	if (grpc_tls_port(side) > 0)
		return 0;
	err_set(err, ERR_REFUSED, "the servers in %s have no gRPC port with TLS, so they cannot accept a peering",
	        side->title);
	if (!statefulset_is_ours(&side->state.set) || side->state.owner.kind != OWNER_NONE)
		return err_hint(err, "enable TLS and ports.grpc_tls with the tool that manages these servers");
	return printed_hint_command(err, cluster_state_target(&side->state), "to enable TLS", "deploy --tls");
}

static int refuse_without_address(const struct peer_sites *sites, size_t i, struct err *err)
{
	const struct peer_side *side = &sites->sides[i];
	_cleanup_free_ char *selector = shell_quote(side->state.set.selector ? side->state.set.selector : "");

	if (check_tls(side, err) < 0)
		return -1;
	if (err_is_set(&side->services_err)) {
		err_copy(err, &side->services_err);
		err_wrap(err, "cannot find an address for the servers in %s", side->title);
		return err_hint(err, "pass the address of the servers with --address");
	}
	err_set(err, ERR_REFUSED, "the servers in %s have no lasting address that %s can connect to", side->title,
	        sites->sides[!i].title);
	JSON_FOR_EACH (service, json_get(side->services, "items"))
		if (str_equal(json_string_at(service, "spec.type"), "LoadBalancer") && find_port(side, service))
			return err_hint(
			    err,
			    "a load balancer for the gRPC port has no address yet. Wait for it, or use --address.");
	return printed_hint(err, cluster_state_target(&side->state),
	                    "expose only the gRPC port%s, and repeat the command:\n"
	                    "  kubectl expose pod %s --name %s-peering --type %s --port %" PRId64
	                    " --selector %s --labels app.kubernetes.io/component=peering {namespace}",
	                    sites->share_kubernetes ? "" : " (the type LoadBalancer also works)", side->leader->name,
	                    side->state.set.name, sites->share_kubernetes ? "ClusterIP" : "NodePort",
	                    grpc_tls_port(side), selector);
}

/* ------------------------------------------------------------------------------------- NetworkPolicies */

static struct kube_flow_end flow_end(const struct peer_side *side)
{
	return (struct kube_flow_end){ side->state.namespace_name, side->namespace_labels, side->template };
}

/* This is only a risk, because the network plugin may not enforce policies. */
static void check_policies(const struct peer_sites *sites, size_t i, struct peer_plan *plan)
{
	const struct peer_side *side = &sites->sides[i];
	const bool accepts = i == plan->acceptor;
	_cleanup_json_ cJSON *no_labels = cJSON_CreateObject();
	const struct kube_flow_end own = flow_end(side), outside = { "", no_labels, no_labels };
	const struct kube_flow_end other = sites->share_kubernetes ? flow_end(&sites->sides[!i]) : outside;
	struct kube_flow flow = { accepts ? other : own, accepts ? own : other, "TCP", 0 };
	const char *colon = strrchr(plan->addresses.items[0], ':');
	int64_t port = 0;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (accepts || sites->share_kubernetes || !colon || str_to_int64(colon + 1, &port) < 0)
		port = grpc_tls_port(&sites->sides[plan->acceptor]);
	flow.port = (int)port;
	if (!kube_policies_deny_flow(json_get(side->policies, "items"), &flow, accepts ? KUBE_INGRESS : KUBE_EGRESS,
	                             &names))
		return;
	list = list_names(&names);
	promises_add(
	    &plan->promises, RISK_UNCHECKED, side->title,
	    "NetworkPolicies in %s (%s) deny the connection. If they come from `deploy`, add {ports: [{port: %d}]} "
	    "to networkPolicy.%s in the values file",
	    side->title, list, flow.port, accepts ? "ingress" : "egress");
}

/* -------------------------------------------------------------------------------------------- choosing */

static bool has_connected(const struct peering *peering)
{
	if (!peering || peering->state == PEERING_DELETING)
		return false;
	return peering->acceptor_id ? peering->state != PEERING_PENDING : peering->datacenter != NULL;
}

/*
 * Keeps the recorded address, unless it came from a Service whose addresses have changed. The dialing side's record is
 * the last resort, because Consul writes it even if the address does not work.
 */
static void take_recorded(const struct peer_sites *sites, struct peer_plan *plan, bool is_fixed)
{
	const struct peering *accepting = plan->ends[plan->acceptor].peering;
	const size_t i = accepting ? plan->acceptor : !plan->acceptor;
	const struct peering *peering = plan->ends[i].peering;
	const char *service = peer_meta(&sites->sides[i], peering, PEER_META_SERVICE);
	_cleanup_strv_ struct strv recorded = STRV_INIT, gone = STRV_INIT;

	if (!peering || !peering->address)
		return;
	strv_split(&recorded, peering->address, ',');
	strv_add_except(&gone, &recorded, &plan->addresses);
	if (service && gone.count > 0 && !peering_works(peering, sites->sides[i].listed_at) &&
	    (plan->addresses.count > 0 || !is_fixed))
		return;
	strv_release(&plan->addresses);
	strv_add_all(&plan->addresses, &recorded);
	replace_string(&plan->service, xstrdup_null(service));
}

static int take_given(const struct peer_sites *sites, const struct peer_request *request, bool is_fixed,
                      struct peer_plan *plan, struct err *err)
{
	if (is_fixed && plan->acceptor != PEER_HERE) {
		err_set(err, ERR_REFUSED,
		        "--address is an address of %s, but %s accepts the connection of this peering",
		        sites->sides[PEER_HERE].title, sites->sides[PEER_THERE].title);
		return err_hint(err, "to change the address, run the command from the other side");
	}
	plan->acceptor = PEER_HERE;
	strv_merge(&plan->addresses, &request->addresses);
	return 0;
}

static int take_found(const struct peer_sites *sites, bool is_fixed, struct peer_plan *plan, struct err *err)
{
	plan->service = xstrdup_null(find_service(sites, plan->acceptor, &plan->addresses));
	take_recorded(sites, plan, is_fixed);
	if (plan->addresses.count > 0)
		return 0;
	if (is_fixed)
		return refuse_without_address(sites, plan->acceptor, err);
	plan->acceptor = !plan->acceptor;
	plan->service = xstrdup_null(find_service(sites, plan->acceptor, &plan->addresses));
	if (plan->service)
		return 0;
	/* Exposing a port is a smaller change than enabling TLS. */
	if (grpc_tls_port(&sites->sides[PEER_HERE]) <= 0 && grpc_tls_port(&sites->sides[PEER_THERE]) > 0)
		return refuse_without_address(sites, PEER_THERE, err);
	return refuse_without_address(sites, PEER_HERE, err);
}

int peer_choose_address(const struct peer_sites *sites, const struct peer_request *request, struct peer_plan *plan,
                        struct err *err)
{
	bool is_fixed = false; /* Firewalls may allow only the direction that has worked. */

	for (size_t i = 0; i < PEER_SIDES && !is_fixed; i++) {
		const struct peering *peering = plan->ends[i].peering;

		if (peering && peering->state != PEERING_DELETING)
			plan->acceptor = peering->acceptor_id ? !i : i;
		is_fixed = has_connected(peering);
	}
	if (request->addresses.count > 0 && take_given(sites, request, is_fixed, plan, err) < 0)
		return -1;
	if (request->addresses.count == 0 && take_found(sites, is_fixed, plan, err) < 0)
		return -1;
	return check_tls(&sites->sides[plan->acceptor], err);
}

void peer_check_policies(const struct peer_sites *sites, struct peer_plan *plan)
{
	for (size_t i = 0; i < PEER_SIDES; i++)
		check_policies(sites, i, plan);
}
