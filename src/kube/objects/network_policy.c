#include "kube/objects/network_policy.h"

#include "kube/objects/selector.h"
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

static bool is_peer(const cJSON *peer, const cJSON *pod, const cJSON *namespace_labels)
{
	const cJSON *namespaces = json_get(peer, "namespaceSelector"), *pods = json_get(peer, "podSelector");

	if (!pod)
		return namespaces || json_get(peer, "ipBlock");
	if (namespaces && namespace_labels && !kube_selector_matches(namespaces, namespace_labels))
		return false;
	return !pods || kube_selector_matches(pods, json_at(pod, "metadata.labels"));
}

static bool allows(const cJSON *rule, const struct kube_connection *connection, bool is_ingress)
{
	const cJSON *peers = json_get(rule, is_ingress ? "from" : "to");
	bool has_peer = !json_first(peers);

	JSON_FOR_EACH (peer, peers)
		has_peer |= is_peer(peer, is_ingress ? connection->from : connection->to, connection->namespace_labels);
	return has_peer && has_port(json_get(rule, "ports"), connection);
}

/* Only a policy from a file may lack its types. */
static bool has_type(const cJSON *spec, bool is_ingress)
{
	JSON_FOR_EACH (type, json_get(spec, "policyTypes"))
		if (str_equal(cJSON_GetStringValue(type), is_ingress ? "Ingress" : "Egress"))
			return true;
	return !json_get(spec, "policyTypes") && (is_ingress || json_first(json_get(spec, "egress")));
}

static bool deny(const cJSON *policies, const struct kube_connection *connection, bool is_ingress, struct strv *names)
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
			if (allows(rule, connection, is_ingress))
				return false;
	}
	for (size_t i = 0; i < isolating.count; i++)
		strv_add_once(names, isolating.items[i]);
	return isolating.count > 0;
}

bool kube_policies_deny(const cJSON *policies, const struct kube_connection *connection, struct strv *names)
{
	const bool at_source = deny(policies, connection, false, names);

	return (connection->to && deny(policies, connection, true, names)) || at_source;
}
