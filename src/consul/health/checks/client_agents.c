/*
 * This file reports the findings clients-failed (CON322) and agent-errors (CON606). It compares the client agents' pods
 * with the gossip members, and examines the agents' logs.
 */
#include "consul/health/evidence/log_quotes.h"

#include <inttypes.h>

#include "consul/health/remedies/clients.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/inventory/client_modes.h"
#include "consul/model/inventory/membership.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/node_addresses.h"
#include "consul/model/ports.h"
#include "consul/model/redact.h"
#include "kube/objects/sidecar.h"
#include "util/format.h"

/* The evidence that was found about a failed agent. */
enum sighting {
	SEEN_RUNNING, /* A pod has the agent's address, and its agent is still logging. */
	SEEN_POD,     /* A pod has the agent's address. */
	SEEN_NAME,    /* The agent in a pod with another address has the same name. */
	SEEN_JOINING, /* The agent failed soon after it joined. */
	SEEN_GONE,    /* The agent's address is unused, reused by another agent, or held by a pod on a lost node. */
	SEEN_UNCHECKED,
	SIGHTINGS,
};

/*
 * Returns whether an agent's log lines indicate a fault of the agent or its network. That can be concluded only while
 * the servers are working, because every agent logs errors during an outage.
 */
static bool is_fault(const struct diagnosis *diagnosis, const struct log_group *group)
{
	return group->meaning != LOG_OF_CLIENT && diagnosis_works(diagnosis);
}

/*
 * Quotes the log lines that indicate a fault as evidence in the finding. Normally, only lines that keep appearing are
 * quoted. For the finding clients-failed, other recent lines are quoted too.
 */
static void quote_logs(const struct diagnosis *diagnosis, struct log_quotes *quotes, struct finding *finding)
{
	ARRAY_FOR_EACH (quote, quotes->items, quotes->count) {
		const struct log_pattern *sign = quote->latest->sign;

		if (!is_fault(diagnosis, quote->latest) ||
		    (!quote->goes_on && !finding_is(finding, FINDING_CLIENTS_FAILED)) ||
		    log_quotes_repeat(quotes, quote, finding))
			continue;
		finding_add_quote(finding, diagnosis, quote);
		if (sign && sign->is_of_any_agent && !finding->cause)
			finding_explain(finding, sign->cure, "%s", sign->cause);
	}
}

static void name_proxy(const struct client_pod *pod, struct finding *finding)
{
	const struct kube_container *proxy = pod ? kube_pod_proxy(&pod->pod, PORT_SERVER) : NULL;

	if (proxy)
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "the proxy %s intercepts the TCP traffic of %s; see `kubectl consul explain proxy-bypass`",
		    proxy->name, pod->pod.name);
}

/* -------------------------------------------------------------------------------------- failed members */

static const struct client_pod *pod_of(const struct diagnosis *diagnosis, const struct member *member)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;
	const struct client_pod *found = client_pods_at(pods, member->address);

	ARRAY_FOR_EACH (pod, pods->items, pods->count)
		if (client_pod_is_member(pod, member))
			found = pod;
	return found;
}

static const struct member_stay *short_stay_of(const struct diagnosis *diagnosis, const struct member *member)
{
	const struct member_stay *stay = recent_log_stay(&diagnosis->members_of->diagnostics.log, member->name);

	return stay && stay->failed_at > 0 && stay->failed_at - stay->joined_at < JOIN_S ? stay : NULL;
}

/*
 * Returns whether the pod has logged recently, which shows that its agent is running. A running container does not
 * prove that the agent is running, because a startup script can keep running after the agent has exited.
 */
static bool still_logs(const struct diagnosis *diagnosis, const struct client_pod *pod)
{
	ARRAY_FOR_EACH (group, pod->log.groups, pod->log.group_count)
		if (!log_group_is_over(group, diagnosis->state->taken_at))
			return true;
	return false;
}

/*
 * Returns whether `pod` runs a server or another live agent instead of the failed member. A pod that was matched with
 * the member by address can run a different agent, because Kubernetes reuses pod IP addresses.
 */
static bool has_successor(const struct diagnosis *diagnosis, const struct client_pod *pod, const struct member *member)
{
	const struct member *alive = diagnosis_member_of_client(diagnosis, pod, MEMBER_ALIVE);

	FOR_EACH_SERVER (info, diagnosis)
		if (str_equal(info->server->pod.uid, pod->pod.uid) && !pod->has_node_address)
			return true;
	return alive && (str_equal(alive->address, member->address) || str_equal(alive->address, pod->pod.ip));
}

/*
 * Returns the inspected agent pod that has the same name as the member, or NULL if there is none. Pods on unreachable
 * nodes (node_lost) are ignored.
 */
static const struct client_pod *namesake_of(const struct diagnosis *diagnosis, const struct member *member)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;

	ARRAY_FOR_EACH (pod, pods->items, pods->count)
		if (pod->agent && !pod->pod.node_lost && str_equal(pod->pod.name, member->name))
			return pod;
	return NULL;
}

static enum sighting sighting_of(const struct diagnosis *diagnosis, const struct member *member)
{
	const struct client_pod *pod = pod_of(diagnosis, member);

	if (pod && !pod->pod.node_lost && !has_successor(diagnosis, pod, member))
		return still_logs(diagnosis, pod) ? SEEN_RUNNING : SEEN_POD;
	if (inventory_find_agent(&diagnosis->state->inventory, member, inventory_pod_has_name, NULL) ||
	    namesake_of(diagnosis, member))
		return SEEN_NAME;
	if (!inventory_knows_agent_pods(&diagnosis->state->inventory) && !short_stay_of(diagnosis, member))
		return SEEN_UNCHECKED;
	if (pod)
		return SEEN_GONE;
	if (short_stay_of(diagnosis, member))
		return SEEN_JOINING;
	return strv_contains(&diagnosis->state->inventory.inspected.searched, member->address) ? SEEN_GONE
	                                                                                       : SEEN_UNCHECKED;
}

static void describe_failed(const struct diagnosis *diagnosis, const struct member *member, struct finding *finding)
{
	const struct client_pod *pod = pod_of(diagnosis, member);
	const struct member_stay *stay = short_stay_of(diagnosis, member);
	_cleanup_(log_quotes_release) struct log_quotes quotes = { 0 };

	if (pod)
		finding_add_evidence(
		    finding, EVIDENCE_STATE, "pod %s/%s on node %s %s the address of the failed member %s (%s)",
		    pod->pod.namespace_name, pod->pod.name, pod->pod.node,
		    still_logs(diagnosis, pod) ? "runs an agent at" : "has", member->name, member->address);
	if (stay)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s failed %" PRId64 " s after it joined", member->name,
		                     stay->failed_at - stay->joined_at);
	if (!pod)
		return;
	log_quotes_add(&quotes, diagnosis, pod->pod.name, &pod->log);
	quote_logs(diagnosis, &quotes, finding);
	name_proxy(pod, finding);
}

/*
 * Explains a failed member whose name is used by the agent in another pod. force-leave is not suggested, because it
 * would also remove the new agent as soon as that agent joins.
 */
static void explain_taken_name(const struct diagnosis *diagnosis, const struct member *member, struct finding *finding)
{
	const struct inventory *inventory = &diagnosis->state->inventory;
	const struct inventory_workload *workload = NULL;
	const struct inventory_pod *listed = inventory_find_agent(inventory, member, inventory_pod_has_name, &workload);
	const struct client_pod *pod =
	    listed ? client_pods_named(&inventory->inspected, workload->namespace_name, listed->name)
	           : namesake_of(diagnosis, member);
	const struct finding *cause =
	    listed ? finding_of_workload(diagnosis, FINDING_AGENT_ERRORS, workload->namespace_name, workload->name)
	           : NULL;
	_cleanup_free_ char *object = listed ? xasprintf("pod/%s", listed->name) : NULL;

	finding->cause_id = cause ? cause->id : 0;
	if (pod)
		remedy_inspect_client(pod, finding);
	else if (listed)
		remedy_describe_object(workload->namespace_name, object, finding);
	else
		return;
	finding_explain(
	    finding, CURE_AGENT_DOWN,
	    "the agent in pod %s uses the failed member's name, %s, but gossip does not report that agent as alive",
	    pod ? pod->pod.name : listed->name, member->name);
}

static void explain_failed(const struct diagnosis *diagnosis, enum sighting sighting, const struct member *first,
                           const struct strv *names, struct finding *finding)
{
	const struct client_pod *pod = pod_of(diagnosis, first);
	_cleanup_free_ char *forget = remedy_forget_clients(diagnosis->state, names);

	if (sighting == SEEN_NAME) {
		explain_taken_name(diagnosis, first, finding);
		return;
	}
	if (sighting == SEEN_GONE) {
		finding->is_advisory = true;
		finding_suspect(
		    finding, CURE_AGENT_GONE,
		    "an agent's pod or node was deleted before the agent could leave the cluster. The plugin did not "
		    "check agents outside Kubernetes, so remove only agents that you know will not return");
		if (names->count > CLIENTS_NAMED_MAX)
			finding_set_lookup(finding, "kubectl consul reap --agents --dry-run {set}");
		else
			finding_set_command(finding, "%s", forget);
		return;
	}
	if (sighting == SEEN_UNCHECKED) {
		finding->is_advisory = true;
		finding_suspect(finding, CURE_AGENT_GONE,
		                "an agent stopped without leaving the cluster, or is unreachable; the plugin "
		                "did not check whether any pod has the agent's IP address");
		finding_set_lookup(finding, "kubectl consul reap --agents --dry-run {set}");
		return;
	}
	finding->is_advisory = sighting == SEEN_POD && pod && !pod->agent;
	describe_failed(diagnosis, first, finding);
	if (pod)
		remedy_inspect_client(pod, finding);
	else
		remedy_find_address(first->address, finding);
	if (sighting != SEEN_POD)
		finding_suspect(finding, CURE_AGENT_UNREACHABLE,
		                "the network blocks gossip (port 8301, TCP and UDP) between the addresses that this "
		                "agent and the other agents advertise%s",
		                pod ? "" : "; or the agent ran only briefly");
	else
		finding_suspect(finding, CURE_AGENT_DOWN,
		                "the agent in that pod has exited, is hung or is unreachable; or another pod "
		                "has reused the address");
}

static void check_failed(struct diagnosis *diagnosis)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (enum sighting sighting = 0; view && sighting < SIGHTINGS; sighting++) {
		_cleanup_strv_ struct strv names = STRV_INIT, addresses = STRV_INIT;
		_cleanup_free_ char *list = NULL;
		const struct member *first = NULL;
		struct finding *finding;

		ARRAY_FOR_EACH (member, view->members, view->member_count) {
			if (member->is_server || member->status != MEMBER_FAILED ||
			    machines_find(&diagnosis->state->inventory.machines, member->name) ||
			    sighting_of(diagnosis, member) != sighting)
				continue;
			first = first ? first : member;
			strv_add(&names, member->name);
			strv_add(&addresses, member->address);
		}
		if (!first)
			continue;
		list = list_names(&names);
		finding = diagnosis_add(diagnosis, FINDING_CLIENTS_FAILED, NULL, "%zu client agent%s failed: %s",
		                        names.count, names.count == 1 ? " has" : "s have", list);
		strv_add_all(&finding->addresses, &addresses);
		explain_failed(diagnosis, sighting, first, &names, finding);
	}
}

/* ------------------------------------------------------------------------------------- the agents' pods */

/*
 * Returns whether the log lines are gossip messages about other agents. Every member logs such lines when other agents
 * join or leave.
 */
static bool is_about_others(const struct log_group *group)
{
	return !group->sign && (strstr(group->words, "memberlist: ") || strstr(group->words, "serf: ")) &&
	       !strstr(group->words, "onflict");
}

static bool logs_faults(const struct diagnosis *diagnosis, const struct client_pod *pod)
{
	/* The pod of a failed member is skipped, because the finding clients-failed already quotes its log. */
	if (diagnosis_member_of_client(diagnosis, pod, MEMBER_FAILED) &&
	    !diagnosis_member_of_client(diagnosis, pod, MEMBER_ALIVE))
		return false;
	ARRAY_FOR_EACH (group, pod->log.groups, pod->log.group_count)
		if (is_fault(diagnosis, group) && !is_about_others(group) &&
		    log_group_goes_on(group, diagnosis->state->taken_at))
			return true;
	return false;
}

/*
 * The client agents of one workload. The workload may be missing from the inventory, if it was discovered only by
 * looking up which pod has a client's address.
 */
struct agents {
	const char *namespace_name, *name;
	const struct inventory_workload *workload; /* The workload, or NULL if it is not in the inventory. */
	const struct client_pod *example;          /* The first pod that logs faults. */
	struct log_quotes quotes;
	size_t logging; /* The number of pods that log faults. */
	/*
	 * The names of the pods whose agent is running but is not an alive member.
	 *
	 * If the workload is in the inventory, all of its pods are considered, with some exceptions. A pod is omitted
	 * if it has just started, is being deleted or is on a lost node, or if its agent is a failed member. If the
	 * workload is not in the inventory, only the pods that log faults are considered.
	 */
	struct strv outside;
	int64_t newest_start; /* The latest start time among the pods in `outside`. */
	bool are_left_over;   /* A pod in `outside` is from `client agent`, and older than the StatefulSet. */
};

static void agents_release(struct agents *agents)
{
	log_quotes_release(&agents->quotes);
	strv_release(&agents->outside);
}

static void read_logs(const struct diagnosis *diagnosis, struct agents *agents)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;

	ARRAY_FOR_EACH (pod, pods->items, pods->count) {
		if (!str_equal(pod->workload, agents->name) ||
		    !str_equal(pod->pod.namespace_name, agents->namespace_name) || !logs_faults(diagnosis, pod))
			continue;
		agents->example = agents->example ? agents->example : pod;
		agents->logging++;
		log_quotes_add(&agents->quotes, diagnosis, pod->pod.name, &pod->log);
		if (!agents->workload && diagnosis->members_of &&
		    !diagnosis_member_of_client(diagnosis, pod, MEMBER_ALIVE))
			strv_add(&agents->outside, pod->pod.name);
	}
}

/*
 * Returns whether the pod's agent is an alive or failed member. Failed members are included because the finding
 * clients-failed already reports them.
 */
static bool is_listed(const struct agent_view *view, const struct inventory_pod *pod)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if ((member->status == MEMBER_ALIVE || member->status == MEMBER_FAILED) &&
		    inventory_pod_is_member(pod, member))
			return true;
	return false;
}

static void find_outsiders(const struct diagnosis *diagnosis, struct agents *agents)
{
	ARRAY_FOR_EACH (pod, agents->workload->pods, agents->workload->pod_count) {
		const bool is_older = agents->workload->is_ours && pod->created_at < diagnosis->state->set.created_at;

		if (pod->started_at == 0 || (!is_older && diagnosis->state->taken_at - pod->started_at < JOIN_S) ||
		    pod->deleting || pod->node_lost || is_listed(&diagnosis->members_of->view, pod))
			continue;
		strv_add(&agents->outside, pod->name);
		agents->are_left_over |= is_older;
		if (pod->started_at > agents->newest_start)
			agents->newest_start = pod->started_at;
	}
}

static bool has_namesakes(const struct diagnosis *diagnosis, const struct agents *agents)
{
	const struct agent_view *view = &diagnosis->members_of->view;

	ARRAY_FOR_EACH (pod, agents->workload->pods, agents->workload->pod_count)
		ARRAY_FOR_EACH (member, view->members, view->member_count)
			if (member->status == MEMBER_ALIVE && inventory_pod_has_name(pod, member) &&
			    strv_contains(&agents->outside, pod->name))
				return true;
	return false;
}

/*
 * Returns whether the agents that are missing from the member list are expected to be in it. Their absence alone is not
 * a fault: agents that are ready and log no errors may belong to another cluster, or may advertise an address other
 * than their pod's address.
 */
static bool should_be_members(const struct diagnosis *diagnosis, const struct agents *agents)
{
	const struct inventory_workload *workload = agents->workload;

	return workload && agents->outside.count > 0 &&
	       membership_is_complete(diagnosis->state, &diagnosis->members_of->view) &&
	       !has_namesakes(diagnosis, agents) &&
	       (fact_is_yes(workload->uses_servers) || workload->is_ours ||
	        (workload->release && fact_is_unknown(workload->uses_servers)));
}

static bool quotes_mention(const struct log_quotes *quotes, const char *const *words)
{
	ARRAY_FOR_EACH (quote, quotes->items, quotes->count)
		if (quote->goes_on && str_has_any_nocase(quote->latest->words, words))
			return true;
	return false;
}

/*
 * Returns whether the agents joined once, but have lost contact because all servers restarted later. An agent that has
 * never joined keeps trying, and logs its attempts.
 */
static bool are_stranded(const struct diagnosis *diagnosis, const struct agents *agents)
{
	if (agents->newest_start == 0 || quotes_mention(&agents->quotes, WORDS("join")))
		return false;
	FOR_EACH_SERVER (info, diagnosis)
		if (info->running && info->server->container->started_at < agents->newest_start)
			return false;
	return quotes_mention(&agents->quotes, WORDS("No known Consul servers", "No servers available"));
}

/*
 * Advises that the servers join a stranded agent, which keeps the agents' registrations. Each server joins twice, for
 * the reasons in consul/run/agents_rejoin.c. Returns false if the join could merge two clusters, or replay a key
 * rotation.
 */
static bool advise_join(const struct diagnosis *diagnosis, const struct agents *agents, struct finding *finding)
{
	const struct inventory_workload *workload = agents->workload;
	_cleanup_strv_ struct strv servers = STRV_INIT;
	_cleanup_free_ char *pods = NULL, *address = NULL;

	if (!workload->is_ours && !workload->joins_only_here)
		return false;
	FOR_EACH_SERVER (info, diagnosis) {
		if (info->server->view.self.queued_queries > 0)
			return false;
		if (info->live)
			strv_add(&servers, server_name(info));
	}
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (!address && pod->ip && !pod->has_node_address && strv_contains(&agents->outside, pod->name))
			address = node_addresses_join_argument(diagnosis->members_of, pod->ip, PORT_SERF_LAN);
	if (!address)
		return false;
	pods = shell_quote_all(&servers);
	replace_string(&address, shell_quote(address));
	finding_set_command(finding, "for p in%s; do kubectl consul exec {set} --pod \"$p\" -- join %s %s; done", pods,
	                    address, address);
	return true;
}

/*
 * If a join is not possible, advises restarting only the agents that have lost the servers, because the other agents
 * would lose their sessions in a restart.
 */
static void explain_stranded(const struct diagnosis *diagnosis, const struct agents *agents, struct finding *finding)
{
	const struct inventory_workload *workload = agents->workload;
	_cleanup_free_ char *pods = shell_quote_all(&agents->outside);
	const bool can_join = advise_join(diagnosis, agents, finding);

	finding_explain(
	    finding, CURE_AGENTS_STRANDED,
	    "all servers have restarted since these agents started, and agents use retry_join only at startup; %s",
	    can_join ? "a join reconnects the agents, and keeps their registrations"
	             : "restart the agents so that they rejoin (applications may then need to register again)");
	if (can_join)
		return;
	if (agents->outside.count == workload->pod_count) {
		remedy_restart_workload(diagnosis, workload, finding);
	} else if (inventory_can_restart(workload)) {
		finding->target.namespace_name = workload->namespace_name;
		finding_set_command(finding, "kubectl delete pod%s {namespace}", pods);
	}
}

/* A restart alone cannot repair agents whose Secret `uninstall` has deleted, or whose manifest is for other servers. */
static void explain_left_over(const struct diagnosis *diagnosis, const struct agents *agents, struct finding *finding)
{
	_cleanup_free_ char *command = client_agents_reset_command(cluster_state_target(diagnosis->state));

	if (agents->are_left_over && should_be_members(diagnosis, agents))
		finding_guess(finding, "the agents are older than the servers' StatefulSet, and still use the keys of "
		                       "an earlier installation");
	else if (!agents->workload || !agents->workload->is_ours ||
	         !str_equal(agents->workload->event.reason, "FailedMount"))
		return;
	finding_set_command(finding, "%s", command);
}

static void explain_wrong_address(const struct diagnosis *diagnosis, const struct inventory_workload *workload,
                                  struct finding *finding)
{
	_cleanup_strv_ struct strv addresses = STRV_INIT;
	_cleanup_free_ char *names = NULL, *list = NULL;

	client_server_addresses(workload->template, workload->namespace_name, &addresses);
	names = list_names(&addresses);
	list = redact_quote(names);
	if (diagnosis->state->set.service_name)
		finding_suspect(finding, CURE_AGENT_JOIN_ADDRESS,
		                "the agents are configured to join %s, but the Service of these servers is %s.%s.svc",
		                list, diagnosis->state->set.service_name, diagnosis->state->namespace_name);
}

static struct finding *finding_for(struct diagnosis *diagnosis, const struct agents *agents)
{
	const struct cluster_state *state = diagnosis->state;
	const bool is_home = str_equal(agents->namespace_name, state->namespace_name);
	const size_t count = agents->logging > 0 ? agents->logging : agents->outside.count;
	struct finding *finding =
	    finding_of_workload(diagnosis, FINDING_AGENT_ERRORS, agents->namespace_name, agents->name);

	if (finding || (agents->logging == 0 && !should_be_members(diagnosis, agents)))
		return finding;
	finding = diagnosis_add(diagnosis, FINDING_AGENT_ERRORS, NULL, "%s%s%s: %s%zu client agent%s %s", agents->name,
	                        is_home ? "" : " in namespace ", is_home ? "" : agents->namespace_name,
	                        agents->logging > 0 && state->inventory.inspected.unread_agents > 0 ? "at least " : "",
	                        count, count == 1 ? " is" : "s are",
	                        agents->logging > 0 ? "logging errors repeatedly"
	                                            : "running, but missing from the Consul cluster");
	finding_set_workload(finding, agents->namespace_name, agents->name);
	return finding;
}

static void check_agents_of(struct diagnosis *diagnosis, const char *namespace_name, const char *name)
{
	_cleanup_(agents_release) struct agents agents = {
		.namespace_name = namespace_name,
		.name = name,
		.workload = inventory_find(&diagnosis->state->inventory, namespace_name, name),
	};
	_cleanup_free_ char *outside = NULL, *object = NULL;
	struct finding *finding;

	read_logs(diagnosis, &agents);
	if (agents.workload && diagnosis->members_of)
		find_outsiders(diagnosis, &agents);
	finding = finding_for(diagnosis, &agents);
	if (!finding)
		return;
	quote_logs(diagnosis, &agents.quotes, finding);
	name_proxy(agents.example, finding);
	if (agents.example && !finding_has_cure(finding))
		remedy_inspect_client(agents.example, finding);
	explain_left_over(diagnosis, &agents, finding);
	if (agents.outside.count == 0)
		return;
	outside = list_names(&agents.outside);
	finding_add_evidence(finding, EVIDENCE_STATE,
	                     "the member list of %s has no alive member with the address of %s",
	                     diagnosis->members_of->name, outside);
	object = xasprintf("pod/%s", agents.outside.items[0]);
	if (!finding->command)
		remedy_describe_object(namespace_name, object, finding);
	if (!finding->cause && are_stranded(diagnosis, &agents))
		explain_stranded(diagnosis, &agents, finding);
	else if (!finding->cause && agents.workload && fact_is_no(agents.workload->uses_servers))
		explain_wrong_address(diagnosis, agents.workload, finding);
}

/*
 * Returns true if the pod is not in the inventory, but might still belong to this installation. The inventory can miss
 * a pod in another namespace. It can also miss a pod in the servers' namespace if not all pods there were listed
 * (GAP_KEY_ALL_PODS). Any other pod that is not in the inventory belongs to another Consul cluster.
 */
static bool is_outside_inventory(const struct cluster_state *state, const struct client_pod *pod)
{
	return (gaps_have(&state->gaps, GAP_KEY_ALL_PODS) ||
	        !str_equal(pod->pod.namespace_name, state->namespace_name)) &&
	       !inventory_find(&state->inventory, pod->pod.namespace_name, pod->workload);
}

static void check_pods(struct diagnosis *diagnosis)
{
	const struct inventory *inventory = &diagnosis->state->inventory;

	if (!diagnosis_works(diagnosis))
		return;
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->component == COMPONENT_AGENT)
			check_agents_of(diagnosis, workload->namespace_name, workload->name);
	ARRAY_FOR_EACH (pod, inventory->inspected.items, inventory->inspected.count)
		if (pod->agent && is_outside_inventory(diagnosis->state, pod) &&
		    !finding_of_workload(diagnosis, FINDING_AGENT_ERRORS, pod->pod.namespace_name, pod->workload))
			check_agents_of(diagnosis, pod->pod.namespace_name, pod->workload);
}

const struct diagnosis_check client_agent_checks[] = { { .cluster = check_pods }, { .cluster = check_failed }, { 0 } };
