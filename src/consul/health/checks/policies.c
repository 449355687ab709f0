/* Findings 318 and 319 report NetworkPolicies that deny connections which the servers or the client agents need. */
#include "consul/health/remedies/clients.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/ports.h"
#include "consul/model/traffic.h"
#include "util/format.h"
#include "util/json.h"

/* Returns whether a finding about failed connection tests exists. That finding already mentions the policies. */
static bool is_reported(const struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis)
		if (finding_is(finding, FINDING_CANNOT_CONNECT))
			return true;
	return false;
}

static void check_servers(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	const struct network_policies *policies = &state->diagnostics.policies;
	const struct traffic_party servers = traffic_servers(state, policies->servers, policies->items);
	_cleanup_denied_traffic_ struct denied_traffic denied = { 0 };
	_cleanup_free_ char *text = NULL;
	const struct server *witness;
	struct finding *finding;

	if (cluster_state_size(state) < 2 || is_reported(diagnosis))
		return;
	traffic_check_servers(state, &servers, &denied);
	if (denied.connections.count == 0)
		return;
	text = denied_traffic_text(&denied);
	finding = diagnosis_add(diagnosis, FINDING_POLICY_BLOCKS_SERVERS, NULL, "%s", text);
	finding_guess(
	    finding,
	    "open connections keep working, but a server that restarts may be unable to rejoin; " TRAFFIC_NOT_CHECKED);
	if (remedy_policies(diagnosis, &denied.policies, "servers", finding))
		return;
	witness = traffic_find_witness(state, policies->items, &denied);
	if (witness)
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "%s joined the cluster although it started after the last change to these NetworkPolicies. Either "
		    "the policies are not enforced, or another policy allowed the traffic and has since been deleted",
		    witness->name);
}

/* --------------------------------------------------------------------------------------- client agents */

/* Returns the policies of a namespace as a new array, which is empty if they were not read. */
static cJSON *policies_in(const struct cluster_state *state, const char *namespace_name)
{
	const struct network_policies *policies = &state->diagnostics.policies;
	cJSON *found;

	if (str_equal(namespace_name, state->namespace_name))
		return cJSON_Duplicate(policies->items, true);
	found = cJSON_CreateArray();
	JSON_FOR_EACH (policy, policies->foreign)
		if (str_equal(json_string_at(policy, "metadata.namespace"), namespace_name))
			cJSON_AddItemToArray(found, cJSON_Duplicate(policy, true));
	return found;
}

/* Returns the port that one of the workload's agents advertises, or else the default port. */
static int gossip_port_of(const struct diagnosis *diagnosis, const struct inventory_workload *workload)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (size_t i = 0; view && workload->pod_count > 0 && i < view->member_count; i++) {
		const struct member *member = &view->members[i];

		if (inventory_pod_is_member(&workload->pods[0], member) && member->port > 0 &&
		    member->port <= UINT16_MAX)
			return (int)member->port;
	}
	return PORT_SERF_LAN;
}

static void add_agents(struct diagnosis *diagnosis, const struct inventory_workload *workload,
                       const struct denied_traffic *denied)
{
	_cleanup_free_ char *text = denied_traffic_text(denied);
	_cleanup_free_ char *name = inventory_workload_text(workload, diagnosis->state->namespace_name);
	struct finding *finding = diagnosis_add(diagnosis, FINDING_POLICY_BLOCKS_AGENTS, NULL, "%s: %s", name, text);

	finding_set_workload(finding, workload->namespace_name, workload->name);
	finding_guess(
	    finding,
	    "open connections keep working, but an agent that restarts may be unable to rejoin; " TRAFFIC_NOT_CHECKED);
	if (str_equal(workload->namespace_name, diagnosis->state->namespace_name)) {
		remedy_policies(diagnosis, &denied->policies, workload->is_ours ? "agents" : NULL, finding);
	} else {
		_cleanup_free_ char *space = shell_quote(workload->namespace_name);

		finding_set_lookup(finding,
		                   "kubectl describe networkpolicies {namespace} && "
		                   "kubectl describe networkpolicies -n %s {context}",
		                   space);
	}
}

static void check_workload(struct diagnosis *diagnosis, const struct inventory_workload *workload)
{
	const struct cluster_state *state = diagnosis->state;
	const struct network_policies *policies = &state->diagnostics.policies;
	_cleanup_json_ cJSON *own = policies_in(state, workload->namespace_name);
	const struct traffic_party servers = traffic_servers(state, policies->servers, policies->items);
	const struct traffic_party agents = { .template = workload->template,
		                              .policies = own,
		                              .namespace_name = workload->namespace_name,
		                              .gossip_port = gossip_port_of(diagnosis, workload) };
	_cleanup_denied_traffic_ struct denied_traffic denied = { 0 };

	traffic_check(&agents, &servers, "from its agents to the servers", &denied);
	traffic_check(&servers, &agents, "from the servers to its agents", &denied);
	if (workload->desired > 1)
		traffic_check(&agents, &agents, "between its agents", &denied);
	if (denied.connections.count > 0)
		add_agents(diagnosis, workload, &denied);
}

static void check_agents(struct diagnosis *diagnosis)
{
	const struct inventory *inventory = &diagnosis->state->inventory;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->component == COMPONENT_AGENT && workload->template && workload->desired > 0 &&
		    diagnosis->state->diagnostics.policies.servers)
			check_workload(diagnosis, workload);
}

const struct diagnosis_check policy_checks[] = { { .cluster = check_servers }, { .cluster = check_agents }, { 0 } };
