#include "consul/manifest/network_policy.h"

#include <stdlib.h>

#include "consul/manifest/host_ports.h"
#include "consul/manifest/snapshot_pod.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "util/json.h"

#define HEALTH_CHECK_EGRESS "healthCheckEgress"

enum traffic { RPC = 1, GOSSIP = 2, WAN = 4, API = 8, CLIENTS = 16, KUBE_DNS = 32, BUCKET = 64 };

static const struct {
	unsigned int traffic;
	int port;
	bool has_udp;
} ports[] = {
	{ RPC, PORT_SERVER, false },
	{ GOSSIP, PORT_SERF_LAN, true },
	{ WAN, PORT_SERF_WAN, true },
	{ API | CLIENTS, PORT_HTTP, false },
	{ API | CLIENTS, PORT_HTTPS, false },
	{ CLIENTS, PORT_GRPC, false },
	{ CLIENTS, PORT_GRPC_TLS, false },
	{ CLIENTS, PORT_DNS, true },
	{ KUBE_DNS, 53, true },
	{ KUBE_DNS, 5353, true }, /* on OpenShift */
	{ BUCKET, 443, false },
};

static cJSON *port_of(int number, const char *protocol)
{
	return json_object("port", json_int(number), "protocol", json_string(protocol), NULL);
}

static cJSON *ports_of(unsigned int traffic)
{
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; i < ARRAY_SIZE(ports); i++) {
		if (!(ports[i].traffic & traffic))
			continue;
		cJSON_AddItemToArray(list, port_of(ports[i].port, "TCP"));
		if (ports[i].has_udp)
			cJSON_AddItemToArray(list, port_of(ports[i].port, "UDP"));
	}
	return list;
}

/* Returns a rule that allows traffic from or to the selected pods. direction is "from" or "to". */
static cJSON *with_pods(const char *direction, const cJSON *selector, unsigned int traffic)
{
	return json_object(direction, json_array(json_object("podSelector", cJSON_Duplicate(selector, true), NULL)),
	                   "ports", ports_of(traffic), NULL);
}

/* Returns NULL if there are no clients, because a rule with an empty list of peers would allow all traffic. */
static cJSON *from_clients(const cJSON *clients)
{
	if (!json_first(clients))
		return NULL;
	return json_object("from", cJSON_Duplicate(clients, true), "ports", ports_of(CLIENTS), NULL);
}

static cJSON *to_anywhere(unsigned int traffic)
{
	return json_object("ports", ports_of(traffic), NULL);
}

/*
 * Returns a NetworkPolicy rule that allows all traffic on the host ports, or NULL if there are no host ports. The rule
 * has no selectors, because selectors cannot match this traffic. The traffic is sent to a node's address, and can come
 * from a node or from a machine outside Kubernetes. An egress rule also allows Consul's default gossip port 8301, which
 * those machines use.
 */
static cJSON *through_host_ports(const struct manifest_settings *settings, bool is_egress)
{
	const struct host_ports host_ports = host_ports_of(settings->values);
	_cleanup_(former_ports_release) struct former_ports former = { 0 };
	_cleanup_strv_ struct strv open = STRV_INIT;
	cJSON *list;

	host_ports_list(&host_ports, &open);
	former_ports_read(settings->former_ports, &former);
	strv_add_except(&open, &former.open, &open);
	if (open.count == 0)
		return NULL;
	if (is_egress) {
		strv_add_once(&open, "8301/TCP");
		strv_add_once(&open, "8301/UDP");
	}
	list = cJSON_CreateArray();
	for (size_t i = 0; i < open.count; i++) {
		char *slash;
		const long number = strtol(open.items[i], &slash, 10);

		cJSON_AddItemToArray(list, port_of((int)number, slash + 1));
	}
	return json_object("ports", list, NULL);
}

/* Appends copies of the rules in `more` to the array `rules`, and returns that array. */
static cJSON *add_rules(cJSON *rules, const cJSON *more)
{
	JSON_FOR_EACH (rule, more)
		cJSON_AddItemToArray(rules, cJSON_Duplicate(rule, true));
	return rules;
}

/*
 * Returns the egress rules that servers and agents share. By default, the rules allow connections to all ports of the
 * clients, because a health check can use any port. Existing clusters depend on that default.
 */
static cJSON *shared_egress(const cJSON *value)
{
	const cJSON *clients = json_get(value, "clients"), *health_checks = json_get(value, HEALTH_CHECK_EGRESS);
	cJSON *rules = json_array(to_anywhere(KUBE_DNS));

	if (health_checks)
		add_rules(rules, health_checks);
	else if (json_first(clients))
		cJSON_AddItemToArray(rules, json_object("to", cJSON_Duplicate(clients, true), NULL));
	return add_rules(rules, json_get(value, "egress"));
}

void network_policies_warn(const cJSON *values, struct strv *warnings)
{
	const cJSON *value = json_get(values, VALUES_NETWORK_POLICY);
	_cleanup_strv_ struct strv ranges = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (value && host_ports_of(values).enabled)
		strv_add(warnings,
		         "with " VALUES_NODE_ADDRESSES ", the NetworkPolicies allow RPC and gossip on the host ports "
		         "from and to any address. To restrict these ports, use the nodes' firewall.");
	JSON_FOR_EACH (client, json_get(value, "clients"))
		if (json_string_at(client, "ipBlock.cidr"))
			strv_add_once(&ranges, json_string_at(client, "ipBlock.cidr"));
	if (ranges.count == 0 || json_get(value, HEALTH_CHECK_EGRESS))
		return;
	list = strv_join(&ranges, ", ", " and ");
	strv_addf(warnings,
	          "networkPolicy.clients also allows the servers and agents to connect to every port of %s, for health "
	          "checks. To restrict this egress, set networkPolicy." HEALTH_CHECK_EGRESS ".",
	          list);
}

/* The functions below are formatted to resemble the YAML that they produce. */
/* clang-format off */

static cJSON *selector_of(const struct manifest_settings *settings, const char *name, const char *component)
{
	return json_object("matchLabels", json_object("app.kubernetes.io/name", json_string(name),
						      "app.kubernetes.io/instance", json_string(settings->name),
						      "app.kubernetes.io/component", json_string(component),
						      NULL), NULL);
}

static cJSON *policy(const struct manifest_settings *settings, const char *suffix, const cJSON *selector, cJSON *ingress,
		     cJSON *egress)
{
	return json_object("apiVersion", json_string("networking.k8s.io/v1"),
			   "kind", json_string("NetworkPolicy"),
			   "metadata", manifest_metadata(settings, suffix),
			   "spec", json_object("podSelector", cJSON_Duplicate(selector, true),
					       "policyTypes", json_array(json_string("Ingress"), json_string("Egress")),
					       "ingress", ingress,
					       "egress", egress,
					       NULL),
			   NULL);
}

void network_policies_add(const struct manifest_settings *settings, cJSON *objects)
{
	const cJSON *value = json_get(settings->values, VALUES_NETWORK_POLICY), *clients = json_get(value, "clients");
	const cJSON *ingress = json_get(value, "ingress"), *to_bucket = json_get(value, "snapshotEgress");
	_cleanup_json_ cJSON *egress = shared_egress(value);
	_cleanup_json_ cJSON *servers = json_object("matchLabels", manifest_selector_of(settings->name), NULL);
	_cleanup_json_ cJSON *agents = selector_of(settings, CLIENT_AGENT_NAME, "client");
	_cleanup_json_ cJSON *jobs = selector_of(settings, NULL, SCHEDULE_COMPONENT);

	if (!value)
		return;
	cJSON_AddItemToArray(objects, policy(settings, "-servers", servers,
		add_rules(json_array(with_pods("from", servers, RPC | GOSSIP | WAN),
				     with_pods("from", agents, RPC | GOSSIP),
				     with_pods("from", jobs, API),
				     through_host_ports(settings, false),
				     from_clients(clients)), ingress),
		add_rules(json_array(with_pods("to", servers, RPC | GOSSIP | WAN),
				     with_pods("to", agents, GOSSIP),
				     through_host_ports(settings, true)), egress)));
	cJSON_AddItemToArray(objects, policy(settings, "-agents", agents,
		add_rules(json_array(with_pods("from", servers, GOSSIP),
				     with_pods("from", agents, GOSSIP),
				     through_host_ports(settings, false),
				     from_clients(clients)), ingress),
		add_rules(json_array(with_pods("to", servers, RPC | GOSSIP),
				     with_pods("to", agents, GOSSIP),
				     through_host_ports(settings, true)), egress)));
	cJSON_AddItemToArray(objects, policy(settings, "-snapshot", jobs, NULL,
		add_rules(json_array(with_pods("to", servers, API),
				     to_anywhere(KUBE_DNS),
				     to_bucket ? NULL : to_anywhere(BUCKET)), to_bucket)));
}

/* clang-format on */
