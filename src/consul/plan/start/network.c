/* This file judges whether NetworkPolicies would keep a starting server from joining the other servers. */
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "topics.h"
#include "kube/objects/containers.h"
#include "util/format.h"
#include "util/json.h"

static bool removes_policy(const struct start_question *question, const char *name)
{
	return kube_find_named(question->removed_policies, name) != NULL;
}

/* Returns the NetworkPolicies that will exist when the pod starts, as a new array. */
static cJSON *predict_policies(const struct start_question *question, const cJSON *live)
{
	cJSON *policies = cJSON_CreateArray();

	JSON_FOR_EACH (policy, live) {
		const char *name = json_string_or(policy, "metadata.name", "");

		if (!kube_find_named(question->applied_policies, name) && !removes_policy(question, name))
			cJSON_AddItemToArray(policies, cJSON_Duplicate(policy, true));
	}
	JSON_FOR_EACH (policy, question->applied_policies)
		cJSON_AddItemToArray(policies, cJSON_Duplicate(policy, true));
	return policies;
}

static int declared_port(const cJSON *template, const char *name, int otherwise)
{
	const cJSON *ports = json_get(kube_named_container(template, "consul"), "ports");
	const int64_t port = json_int_at(json_named(ports, name), "containerPort", 0);

	return port > 0 && port <= UINT16_MAX ? (int)port : otherwise;
}

/*
 * Describes the labels and ports with which the next pods will communicate. In a cluster created by `deploy`, these
 * pods use different ports than the running servers if the hostPorts setting has changed.
 */
static struct traffic_party describe_next_servers(const struct start_case *judged)
{
	const struct start_question *question = judged->question;
	struct traffic_party servers = { .template = question->template,
		                         .policies = judged->verdict->policies,
		                         .namespace_name = question->target.namespace_name,
		                         .rpc_port = PORT_SERVER,
		                         .gossip_port = PORT_SERF_LAN };

	if (question->state)
		servers = traffic_servers(question->state, question->template, judged->verdict->policies);
	servers.namespace_labels = json_at(judged->facts->namespace_object.json, "metadata.labels");
	if (manifest_is_ours(question->workload)) {
		servers.rpc_port = declared_port(question->template, "server", servers.rpc_port);
		servers.gossip_port = declared_port(question->template, "serf-lan-tcp", servers.gossip_port);
	}
	return servers;
}

/* Without observed servers, it is unknown how they join, so they are assumed to need DNS. */
static void find_denied_traffic(const struct cluster_state *state, struct start_verdict *verdict)
{
	if (state) {
		traffic_check_servers(state, &verdict->servers, &verdict->denied);
		return;
	}
	traffic_check(&verdict->servers, &verdict->servers, "between the servers", &verdict->denied);
	traffic_check_dns(&verdict->servers, &verdict->denied);
}

/*
 * Returns a server that joined the cluster although the NetworkPolicies deny its connections, or NULL if there is none.
 * Such a server suggests that the policies are not enforced.
 *
 * The verdict describes the servers' future pods, whose labels can differ from those of the running pods. The function
 * therefore checks that the policies also deny the connections of the server's running pod.
 */
static const struct server *find_witness(const struct start_case *judged)
{
	const struct cluster_state *state = judged->question->state;
	const cJSON *policies = judged->verdict->policies;
	const struct server *witness = traffic_find_witness(state, policies, &judged->verdict->denied);
	const cJSON *pod = witness ? kube_find_named(judged->facts->pods.json, witness->name) : NULL;
	const struct traffic_party running = traffic_servers(state, pod, policies);
	_cleanup_denied_traffic_ struct denied_traffic now = { 0 };

	if (!pod)
		return NULL;
	traffic_check_servers(state, &running, &now);
	return now.has_tcp ? witness : NULL;
}

/* `witness` may be NULL. */
static struct start_blocker *add_denial(const struct start_case *judged, const struct server *witness)
{
	_cleanup_free_ char *text = denied_traffic_text(&judged->verdict->denied);

	if (!witness)
		return start_blockers_add(judged->blockers, BLOCKER_NETWORK, BLOCKED_BY_POLICY,
		                          "%s; " TRAFFIC_NOT_CHECKED, text);
	return start_blockers_add(
	    judged->blockers, BLOCKER_NETWORK, BLOCKED_BY_POLICY,
	    "%s. These policies might not be enforced, because %s started after they were last changed and "
	    "still joined the cluster. However, another policy, since deleted, might have allowed that server "
	    "to join. In that case, a server that is stopped now cannot rejoin",
	    text, witness->name);
}

static char *hint_to_allow(const struct start_case *judged)
{
	_cleanup_free_ char *names = shell_quote_all(&judged->verdict->denied.policies);

	return printed_text(judged->question->target,
	                    "allow these connections first; details: kubectl describe networkpolicy%s {namespace}",
	                    names);
}

/*
 * The blocker is only a warning if the policies may not be enforced, or if they deny only UDP or DNS. Without UDP,
 * gossip falls back to TCP. Without DNS, a server still knows the addresses of its former peers.
 */
static void block_observed_servers(const struct start_case *judged)
{
	const struct start_question *question = judged->question;
	const bool lacks_own_policy = traffic_has_own_policies(question->workload) &&
	                              traffic_lacks_own_policy(question->state, judged->verdict->policies, "servers");
	/* If the policy from `deploy` is missing, a server may have joined while that policy still allowed it to. */
	const struct server *witness = lacks_own_policy ? NULL : find_witness(judged);
	struct start_blocker *blocker = add_denial(judged, witness);

	blocker->is_transient = witness || !judged->verdict->denied.has_tcp;
	if (lacks_own_policy)
		blocker->hint = printed_text(
		    question->target, "restore the servers' own NetworkPolicy first: kubectl consul deploy {set}");
	else
		blocker->hint = hint_to_allow(judged);
}

/*
 * Nothing shows whether the CNI plugin enforces NetworkPolicies, or allows the traffic through its own kinds of policy.
 * The blocker is therefore only a warning, unless the command removes the policy that has allowed the traffic.
 */
static void block_unobserved_servers(const struct start_case *judged)
{
	struct start_blocker *blocker = add_denial(judged, NULL);

	blocker->is_transient = !judged->verdict->loses_own_policy;
	blocker->hint = hint_to_allow(judged);
}

void start_judge_network(const struct start_case *judged)
{
	const struct start_fact *live = &judged->facts->policies;
	_cleanup_free_ char *own =
	    xasprintf("%s-servers", json_string_or(judged->question->workload, "metadata.name", ""));
	struct start_verdict *verdict = judged->verdict;

	/* Any policy that was not read could allow what the other policies deny. */
	start_case_depend_on(judged, live);
	if (live->state != START_FACT_READ)
		return;
	verdict->policies = predict_policies(judged->question, live->json);
	verdict->loses_own_policy = removes_policy(judged->question, own);
	verdict->servers = describe_next_servers(judged);
	find_denied_traffic(judged->question->state, verdict);
	if (verdict->denied.connections.count == 0)
		return;
	if (judged->question->state)
		block_observed_servers(judged);
	else
		block_unobserved_servers(judged);
}
