#include "consul/observe/start/network.h"

#include "consul/model/labels.h"
#include "consul/model/traffic.h"
#include "util/format.h"
#include "util/json.h"

static bool has_policy(const struct apply_list *list, const char *name)
{
	for (size_t i = 0; list && i < list->count; i++)
		if (apply_is_kind(&list->items[i], "NetworkPolicy") &&
		    str_equal(json_string_at(list->items[i].json, "metadata.name"), name))
			return true;
	return false;
}

cJSON *startcheck_policies_after(const cJSON *live, const struct apply_list *applied, const struct apply_list *removed)
{
	cJSON *policies = cJSON_CreateArray();

	JSON_FOR_EACH (policy, live) {
		const char *name = json_string_at(policy, "metadata.name");

		if (!has_policy(applied, name) && !has_policy(removed, name))
			cJSON_AddItemToArray(policies, cJSON_Duplicate(policy, true));
	}
	for (size_t i = 0; applied && i < applied->count; i++)
		if (apply_is_kind(&applied->items[i], "NetworkPolicy"))
			cJSON_AddItemToArray(policies, cJSON_Duplicate(applied->items[i].json, true));
	return policies;
}

/*
 * Returns a server that joined the cluster although the NetworkPolicies deny its connections, or NULL if there is none.
 * Such a server suggests that the policies are not enforced.
 *
 * `denied` describes the servers' future pods, whose labels can differ from those of the running pods. The function
 * therefore checks that the policies also deny the connections of the server's running pod.
 */
static const struct server *find_witness(const struct network_check *check, const struct cluster_state *state,
                                         const struct denied_traffic *denied)
{
	const struct server *witness = traffic_find_witness(state, check->policies, denied);
	const cJSON *pod = witness ? kube_find_named(check->pods, witness->name) : NULL;
	const struct traffic_party running = traffic_servers(state, pod, check->policies);
	_cleanup_denied_traffic_ struct denied_traffic now = { 0 };

	if (!pod)
		return NULL;
	traffic_check_servers(state, &running, &now);
	return now.has_tcp ? witness : NULL;
}

static int declared_port(const cJSON *template, const char *name, int otherwise)
{
	const cJSON *ports = json_get(json_named(json_at(template, "spec.containers"), "consul"), "ports");
	const int64_t port = json_int_at(json_named(ports, name), "containerPort", 0);

	return port > 0 && port <= UINT16_MAX ? (int)port : otherwise;
}

/*
 * Describes the labels and ports with which the next pods will communicate. In a cluster created by `deploy`, these
 * pods use different ports than the running servers if the hostPorts setting has changed.
 */
static struct traffic_party next_servers(const struct network_check *check, const struct cluster_state *state)
{
	struct traffic_party servers = traffic_servers(state, check->template, check->policies);

	if (manifest_is_ours(check->set)) {
		servers.rpc_port = declared_port(check->template, "server", servers.rpc_port);
		servers.gossip_port = declared_port(check->template, "serf-lan-tcp", servers.gossip_port);
	}
	return servers;
}

void startcheck_network(const struct network_check *check, struct cluster_state *state)
{
	const struct traffic_party servers = next_servers(check, state);
	const bool lacks_own =
	    traffic_has_own_policies(check->set) && traffic_lacks_own_policy(state, check->policies, "servers");
	_cleanup_denied_traffic_ struct denied_traffic denied = { 0 };
	_cleanup_free_ char *text = NULL, *names = NULL;
	const struct server *witness;
	struct start_blocker *blocker;

	traffic_check_servers(state, &servers, &denied);
	if (denied.connections.count == 0)
		return;
	text = denied_traffic_text(&denied);
	names = shell_quote_all(&denied.policies);
	/*
	 * If a server has joined despite the policies, the policies may not be enforced, so the blocker is only a
	 * warning. Do not look for such a server if the NetworkPolicy that `deploy` creates is missing. The server may
	 * have joined while that policy still existed and allowed its connections.
	 */
	witness = lacks_own ? NULL : find_witness(check, state, &denied);
	if (witness)
		blocker = start_blockers_add(
		    &state->blockers, BLOCKER_NETWORK,
		    "%s. These policies might not be enforced, because %s started after they were last changed and "
		    "still joined the cluster. However, another policy, since deleted, might have allowed that server "
		    "to join. In that case, a server that is stopped now cannot rejoin",
		    text, witness->name);
	else
		blocker = start_blockers_add(&state->blockers, BLOCKER_NETWORK, "%s; " TRAFFIC_NOT_CHECKED, text);
	/*
	 * The blocker becomes a warning if the policies may not be enforced, or if they deny only UDP or DNS. Without
	 * UDP, gossip falls back to TCP. Without DNS, a server still knows the addresses of its former peers.
	 */
	blocker->is_transient = witness || !denied.has_tcp;
	if (lacks_own)
		blocker->hint =
		    printed_text(cluster_state_target(state),
		                 "restore the servers' own NetworkPolicy first: kubectl consul deploy {set}");
	else
		blocker->hint = printed_text(
		    cluster_state_target(state),
		    "allow these connections first; details: kubectl describe networkpolicy%s {namespace}", names);
}
