#include "kube/objects/network_policy.h"

#include "kube/objects/selector.h"
#include "util/cidr.h"
#include "util/json.h"

static bool has_protocol(const cJSON *port, const struct kube_connection *connection)
{
	const char *protocol = json_string_at(port, "protocol");

	return str_equal(protocol ? protocol : "TCP", connection->protocol);
}

static bool has_named_port(const struct kube_connection *connection, const char *name)
{
	JSON_FOR_EACH (container, json_at(connection->to, "spec.containers")) {
		const cJSON *port = json_named(json_get(container, "ports"), name);

		if (json_int_at(port, "containerPort", 0) == connection->port && has_protocol(port, connection))
			return true;
	}
	return !connection->to;
}

static bool has_port(const cJSON *ports, const struct kube_connection *connection)
{
	JSON_FOR_EACH (item, ports) {
		const char *name = json_string_at(item, "port");
		const int64_t first = json_int_at(item, "port", connection->port),
		              last = json_int_at(item, "endPort", first);

		if (has_protocol(item, connection) &&
		    (name ? has_named_port(connection, name) : first <= connection->port && connection->port <= last))
			return true;
	}
	return !json_first(ports);
}

/* This struct describes the other end of a connection, as seen from the pod that the policies select. */
struct other_end {
	const cJSON *pod; /* The peer's pod or pod template, or NULL if its labels are unknown. */
	const cJSON *namespace_labels;
	const char *address; /* The peer's IP address, or NULL if it is unknown. */
	bool is_elsewhere;   /* True if the peer is outside the policies' namespace. */
};

static bool is_in_block(const cJSON *block, const char *address)
{
	const char *range = json_string_at(block, "cidr");

	if (!address || !range)
		return true;
	JSON_FOR_EACH (exception, json_get(block, "except"))
		if (cJSON_IsString(exception) && cidr_contains(exception->valuestring, address))
			return false;
	return str_ends_with(range, "/0") || cidr_contains(range, address);
}

static bool is_peer(const cJSON *peer, const struct other_end *other)
{
	const cJSON *namespaces = json_get(peer, "namespaceSelector"), *pods = json_get(peer, "podSelector");

	if (json_get(peer, "ipBlock"))
		return is_in_block(json_get(peer, "ipBlock"), other->address);
	if (!namespaces && other->is_elsewhere)
		return false;
	if (namespaces && other->namespace_labels && !kube_selector_matches(namespaces, other->namespace_labels))
		return false;
	return !pods || !other->pod || kube_selector_matches(pods, json_at(other->pod, "metadata.labels"));
}

static bool allows(const cJSON *rule, const struct kube_connection *connection, bool is_ingress,
                   const struct other_end *other)
{
	const cJSON *peers = json_get(rule, is_ingress ? "from" : "to");
	bool has_peer = !json_first(peers);

	JSON_FOR_EACH (peer, peers)
		has_peer |= is_peer(peer, other);
	return has_peer && has_port(json_get(rule, "ports"), connection);
}

/*
 * Returns true if the policy applies to this direction. The API server always fills in policyTypes, but a policy that
 * was read from a file may lack it. Kubernetes' defaults then apply: Ingress always, and Egress if there are egress
 * rules.
 */
static bool has_type(const cJSON *spec, bool is_ingress)
{
	JSON_FOR_EACH (type, json_get(spec, "policyTypes"))
		if (str_equal(cJSON_GetStringValue(type), is_ingress ? "Ingress" : "Egress"))
			return true;
	return !json_get(spec, "policyTypes") && (is_ingress || json_first(json_get(spec, "egress")));
}

static bool deny(const cJSON *policies, const struct kube_connection *connection, bool is_ingress,
                 const struct other_end *other, struct strv *names)
{
	const cJSON *labels = json_at(is_ingress ? connection->to : connection->from, "metadata.labels");
	_cleanup_strv_ struct strv isolating = STRV_INIT;

	JSON_FOR_EACH (policy, policies) {
		const cJSON *spec = json_get(policy, "spec");
		const char *name = json_string_at(policy, "metadata.name");

		if (!name || !has_type(spec, is_ingress) ||
		    !kube_selector_matches(json_get(spec, "podSelector"), labels))
			continue;
		strv_add(&isolating, name);
		JSON_FOR_EACH (rule, json_get(spec, is_ingress ? "ingress" : "egress"))
			if (allows(rule, connection, is_ingress, other))
				return false;
	}
	for (size_t i = 0; i < isolating.count; i++)
		strv_add_once(names, isolating.items[i]);
	return isolating.count > 0;
}

bool kube_policies_deny(const cJSON *policies, const struct kube_connection *connection, struct strv *names)
{
	const struct other_end source = { .pod = connection->from, .namespace_labels = connection->namespace_labels };
	const struct other_end destination = {
		.pod = connection->to,
		.namespace_labels = connection->to ? connection->namespace_labels : NULL,
		.is_elsewhere = !connection->to,
	};
	const bool at_source = deny(policies, connection, false, &destination, names);

	return (connection->to && deny(policies, connection, true, &source, names)) || at_source;
}

bool kube_policies_deny_flow(const cJSON *policies, const struct kube_flow *flow, enum kube_direction direction,
                             struct strv *names)
{
	const bool is_ingress = direction == KUBE_INGRESS;
	const struct kube_flow_end *own = is_ingress ? &flow->to : &flow->from;
	const struct kube_flow_end *peer = is_ingress ? &flow->from : &flow->to;
	const struct kube_connection connection = { NULL, flow->from.pod, flow->to.pod, flow->protocol, flow->port };
	const struct other_end other = {
		.pod = peer->pod,
		.namespace_labels = peer->namespace_labels,
		.address = json_string_at(peer->pod, "status.podIP"),
		.is_elsewhere = !str_equal(own->namespace_name, peer->namespace_name),
	};

	return deny(policies, &connection, is_ingress, &other, names);
}
