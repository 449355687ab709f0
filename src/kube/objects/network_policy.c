#include "kube/objects/network_policy.h"

#include "kube/objects/containers.h"
#include "kube/objects/selector.h"
#include "util/cidr.h"
#include "util/json.h"

static bool has_protocol(const cJSON *port, const struct kube_flow *flow)
{
	return str_equal(json_string_or(port, "protocol", "TCP"), flow->protocol);
}

static bool has_named_port(const struct kube_flow *flow, const char *name)
{
	JSON_FOR_EACH (container, kube_containers(flow->to.pod)) {
		const cJSON *port = json_named(json_get(container, "ports"), name);

		if (json_int_at(port, "containerPort", 0) == flow->port && has_protocol(port, flow))
			return true;
	}
	return !flow->to.pod;
}

static bool has_port(const cJSON *ports, const struct kube_flow *flow)
{
	JSON_FOR_EACH (item, ports) {
		const char *name = json_string_at(item, "port");
		const int64_t first = json_int_at(item, "port", flow->port), last = json_int_at(item, "endPort", first);

		if (has_protocol(item, flow) &&
		    (name ? has_named_port(flow, name) : first <= flow->port && flow->port <= last))
			return true;
	}
	return !json_first(ports);
}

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

/* `other` is the end of the flow that is opposite to the pod that the policies select. */
static bool is_peer(const cJSON *peer, const struct kube_flow *flow, const struct kube_flow_end *other)
{
	const cJSON *namespaces = json_get(peer, "namespaceSelector"), *pods = json_get(peer, "podSelector");

	if (json_get(peer, "ipBlock"))
		return is_in_block(json_get(peer, "ipBlock"), json_string_at(other->pod, "status.podIP"));
	if (!namespaces && !str_equal(flow->from.namespace_name, flow->to.namespace_name))
		return false;
	if (namespaces && other->namespace_labels && !kube_selector_matches(namespaces, other->namespace_labels))
		return false;
	return !pods || !other->pod || kube_selector_matches(pods, json_at(other->pod, "metadata.labels"));
}

static bool allows(const cJSON *rule, const struct kube_flow *flow, bool is_ingress)
{
	const cJSON *peers = json_get(rule, is_ingress ? "from" : "to");
	bool has_peer = !json_first(peers);

	JSON_FOR_EACH (peer, peers)
		has_peer |= is_peer(peer, flow, is_ingress ? &flow->from : &flow->to);
	return has_peer && has_port(json_get(rule, "ports"), flow);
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

bool kube_policies_deny_flow(const cJSON *policies, const struct kube_flow *flow, enum kube_direction direction,
                             struct strv *names)
{
	const bool is_ingress = direction == KUBE_INGRESS;
	const cJSON *labels = json_at(is_ingress ? flow->to.pod : flow->from.pod, "metadata.labels");
	_cleanup_strv_ struct strv isolating = STRV_INIT;

	JSON_FOR_EACH (policy, policies) {
		const cJSON *spec = json_get(policy, "spec");
		const char *name = json_string_at(policy, "metadata.name");

		if (!name || !has_type(spec, is_ingress) ||
		    !kube_selector_matches(json_get(spec, "podSelector"), labels))
			continue;
		strv_add(&isolating, name);
		JSON_FOR_EACH (rule, json_get(spec, is_ingress ? "ingress" : "egress"))
			if (allows(rule, flow, is_ingress))
				return false;
	}
	for (size_t i = 0; i < isolating.count; i++)
		strv_add_once(names, isolating.items[i]);
	return isolating.count > 0;
}
