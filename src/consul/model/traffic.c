#include "consul/model/traffic.h"

#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "kube/objects/network_policy.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/spans.h"

#define NAME_LABEL "kubernetes.io/metadata.name"

/* On OpenShift, the DNS pods listen on port 5353 instead of 53. */
enum { PORT_KUBE_DNS = 53, PORT_OPENSHIFT_DNS = 5353 };

void denied_traffic_release(struct denied_traffic *denied)
{
	strv_release(&denied->connections);
	strv_release(&denied->policies);
	*denied = (struct denied_traffic){ 0 };
}

char *denied_traffic_text(const struct denied_traffic *denied)
{
	_cleanup_free_ char *names = list_names(&denied->policies);
	_cleanup_free_ char *connections = strv_join(&denied->connections, "; ", ", and ");
	const bool is_one = denied->policies.count == 1;

	return xasprintf("%s %s %s %s", is_one ? "NetworkPolicy" : "NetworkPolicies", names, is_one ? "denies" : "deny",
	                 connections);
}

/* ---------------------------------------------------------------------------------------- one connection */

static bool selects_by_other_labels(const cJSON *selector)
{
	JSON_FOR_EACH (label, json_get(selector, "matchLabels"))
		if (!str_equal(label->string, NAME_LABEL))
			return true;
	JSON_FOR_EACH (expression, json_get(selector, "matchExpressions"))
		if (!str_equal(json_string_at(expression, "key"), NAME_LABEL))
			return true;
	return false;
}

/* Returns whether any namespaceSelector in json uses a label other than the namespace's name. */
static bool needs_namespace_labels(const cJSON *json)
{
	JSON_FOR_EACH (part, json)
		if (str_equal(part->string, "namespaceSelector") ? selects_by_other_labels(part)
		                                                 : needs_namespace_labels(part))
			return true;
	return false;
}

/*
 * Returns the labels of the party's namespace as a new object. If only the namespace's name is known, the object
 * contains just the label for that name. Returns NULL if the name is unknown too, or if the policies select namespaces
 * by a label that is not known.
 */
static cJSON *labels_for(const struct traffic_party *party, const cJSON *policies)
{
	if (party->namespace_labels)
		return cJSON_Duplicate(party->namespace_labels, true);
	if (!party->namespace_name || needs_namespace_labels(policies))
		return NULL;
	return json_object(NAME_LABEL, json_string(party->namespace_name), NULL);
}

/*
 * Returns true if the pods use hostNetwork. Such pods are not evaluated, because it depends on the network plugin
 * whether policies apply to them.
 */
static bool has_host_network(const struct traffic_party *party)
{
	return json_bool_at(party->template, "spec.hostNetwork", false);
}

/* Evaluates the source's policies for egress, and the destination's policies for ingress. */
static bool is_denied_at(const struct traffic_party *from, const struct traffic_party *to, struct kube_flow flow,
                         enum kube_direction direction, struct strv *names)
{
	const cJSON *policies = direction == KUBE_EGRESS ? from->policies : to->policies;
	_cleanup_json_ cJSON *from_labels = labels_for(from, policies), *to_labels = labels_for(to, policies);

	flow.from = (struct kube_flow_end){ from->namespace_name, from_labels, from->template };
	flow.to = (struct kube_flow_end){ to->namespace_name, to_labels, to->template };
	return kube_policies_deny_flow(policies, &flow, direction, names);
}

bool traffic_is_denied(const struct traffic_party *from, const struct traffic_party *to, const char *protocol, int port,
                       struct denied_traffic *denied)
{
	const struct kube_flow flow = { .protocol = protocol, .port = port };
	bool at_source;

	if (has_host_network(from) || has_host_network(to))
		return false;
	at_source = is_denied_at(from, to, flow, KUBE_EGRESS, &denied->policies);
	return is_denied_at(from, to, flow, KUBE_INGRESS, &denied->policies) || at_source;
}

/* ------------------------------------------------------------------------------------ Consul's connections */

void traffic_check(const struct traffic_party *from, const struct traffic_party *to, const char *direction,
                   struct denied_traffic *denied)
{
	const struct {
		const char *protocol;
		int port;
	} needs[] = { { "TCP", to->rpc_port }, { "TCP", to->gossip_port }, { "UDP", to->gossip_port } };
	_cleanup_strv_ struct strv ports = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (need, needs, ARRAY_SIZE(needs)) {
		if (need->port == 0 || !traffic_is_denied(from, to, need->protocol, need->port, denied))
			continue;
		strv_addf(&ports, "%d/%s", need->port, need->protocol);
		denied->has_tcp |= str_equal(need->protocol, "TCP");
	}
	list = list_names(&ports);
	if (ports.count > 0)
		strv_addf(&denied->connections, "%s %s", list, direction);
}

void traffic_check_dns(const struct traffic_party *servers, struct denied_traffic *denied)
{
	/* The source has no namespace name, so the DNS server always counts as a pod in another namespace. */
	struct kube_flow lookup = { .from.pod = servers->template,
		                    .to.namespace_name = "kube-system",
		                    .protocol = "UDP",
		                    .port = PORT_KUBE_DNS };
	_cleanup_strv_ struct strv unused = STRV_INIT;

	if (has_host_network(servers) || !kube_policies_deny_flow(servers->policies, &lookup, KUBE_EGRESS, &unused))
		return;
	lookup.port = PORT_OPENSHIFT_DNS;
	if (kube_policies_deny_flow(servers->policies, &lookup, KUBE_EGRESS, &denied->policies))
		strv_add(&denied->connections, "the servers' DNS lookups");
}

static bool joins_by_name(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct strv *addresses = &server->view.self.network.retry_join;

		for (size_t i = 0; i < addresses->count; i++) {
			int64_t port;
			_cleanup_free_ char *host = parse_split_address(addresses->items[i], &port);

			if (!parse_is_ip(host) && !strchr(addresses->items[i], '='))
				return true;
		}
	}
	return false;
}

void traffic_check_servers(const struct cluster_state *state, const struct traffic_party *servers,
                           struct denied_traffic *denied)
{
	traffic_check(servers, servers, "between the servers", denied);
	if (joins_by_name(state))
		traffic_check_dns(servers, denied);
}

static int port_of(const char *address, int otherwise)
{
	int64_t port = 0;

	if (address)
		free(parse_split_address(address, &port));
	return port > 0 && port <= UINT16_MAX ? (int)port : otherwise;
}

struct traffic_party traffic_servers(const struct cluster_state *state, const cJSON *template, const cJSON *policies)
{
	struct traffic_party party = { .template = template,
		                       .policies = policies,
		                       .namespace_name = state->namespace_name,
		                       .rpc_port = PORT_SERVER,
		                       .gossip_port = PORT_SERF_LAN };

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct member *own = server_member_in(&server->view, server);

		if (own && own->port > 0 && own->port <= UINT16_MAX)
			party.gossip_port = (int)own->port;
		party.rpc_port = port_of(server->view.self.network.rpc_address, party.rpc_port);
	}
	return party;
}

/* ------------------------------------------------------------------------------------- signs of enforcement */

bool traffic_has_own_policies(const cJSON *set)
{
	const char *text = json_string_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_VALUES);
	_cleanup_json_ cJSON *values = text ? json_parse_or_null(text, strlen(text)) : NULL;

	return cJSON_IsObject(json_get(values, "networkPolicy"));
}

bool traffic_lacks_own_policy(const struct cluster_state *state, const cJSON *policies, const char *suffix)
{
	_cleanup_free_ char *name = xasprintf("%s-%s", state->set.name, suffix);

	return !kube_find_named(policies, name);
}

/*
 * Returns when the policy's spec was last changed. A policy without a creation time has not been created yet, so the
 * result is INT64_MAX, which is later than the start of any server.
 */
static int64_t changed_at(const cJSON *policy)
{
	int64_t created_at;

	if (clock_parse_rfc3339(json_string_at(policy, "metadata.creationTimestamp"), &created_at) < 0)
		return INT64_MAX;
	return later(created_at, json_time_at(owner_last_writer(policy, "fieldsV1.f:spec"), "time"));
}

static bool has_joined(const struct cluster_state *state, const struct server *server)
{
	ARRAY_FOR_EACH (other, state->servers, state->server_count)
		if (other != server && server_sees_alive(other, server) && server_peer_in(&other->view, server))
			return server->view.self.leader_address != NULL;
	return false;
}

const struct server *traffic_find_witness(const struct cluster_state *state, const cJSON *policies,
                                          const struct denied_traffic *denied)
{
	int64_t newest = 0;

	for (size_t i = 0; i < denied->policies.count; i++)
		newest = later(newest, changed_at(kube_find_named(policies, denied->policies.items[i])));
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!server->other && server_is_running(server) && server->container->started_at > newest &&
		    has_joined(state, server))
			return server;
	return NULL;
}
