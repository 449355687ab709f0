/* Findings 322 and 606: client agents that gossip has as failed, that do not run, or that log errors. */
#include "consul/health/evidence/log_quotes.h"

#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "consul/model/logs/log_patterns.h"
#include "util/format.h"

/* What was seen of a failed agent. */
enum sighting {
	SEEN_RUNNING, /* the agent in a pod with its address goes on logging */
	SEEN_POD,     /* a pod has its address */
	SEEN_JOINING, /* it failed soon after it had joined */
	SEEN_GONE,    /* no pod on a working node has its address */
	SEEN_UNCHECKED,
	SIGHTINGS,
};

static void look_at_pod(const struct client_pod *pod, struct finding *finding)
{
	finding->target.namespace_name = pod->pod.namespace_name;
	if (pod->quote.words)
		remedy_container_log(&pod->pod, pod->quote.container, false, finding);
	else if (pod->agent && pod->agent->running)
		remedy_container_log(&pod->pod, pod->agent->name, false, finding);
	else
		remedy_describe_client(&pod->pod, finding);
}

/* While the servers have a leader, an agent that finds none is at fault, or its network is. */
static bool is_fault(const struct diagnosis *diagnosis, const struct log_group *group)
{
	return group->meaning != LOG_OF_CLIENT && diagnosis_works(diagnosis);
}

/* For an agent that is known to have failed, recent lines count even if they do not repeat. */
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
			finding_set_cause(finding, "%s", sign->cause);
	}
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
	const struct recent_log *log = &diagnosis->members_of->diagnostics.log;

	ARRAY_FOR_EACH (stay, log->stays, log->stay_count)
		if (str_equal(stay->name, member->name) && stay->failed_at > 0 &&
		    stay->failed_at - stay->joined_at < JOIN_S)
			return stay;
	return NULL;
}

/* A container that runs may have lost its agent: a script may have started that. */
static bool still_logs(const struct diagnosis *diagnosis, const struct client_pod *pod)
{
	ARRAY_FOR_EACH (group, pod->log.groups, pod->log.group_count)
		if (!log_group_is_over(group, diagnosis->state->taken_at))
			return true;
	return false;
}

/* Pods reuse addresses. */
static bool has_successor(const struct diagnosis *diagnosis, const struct client_pod *pod, const struct member *member)
{
	const struct member *alive = diagnosis_member_of_client(diagnosis, pod, MEMBER_ALIVE);

	FOR_EACH_SERVER (info, diagnosis)
		if (str_equal(info->server->pod.uid, pod->pod.uid) && !pod->has_node_address)
			return true;
	return alive && (str_equal(alive->address, member->address) || str_equal(alive->address, pod->pod.ip));
}

static enum sighting sighting_of(const struct diagnosis *diagnosis, const struct member *member)
{
	const struct client_pod *pod = pod_of(diagnosis, member);

	if (pod && (pod->pod.node_lost || has_successor(diagnosis, pod, member)))
		return SEEN_GONE;
	if (pod)
		return still_logs(diagnosis, pod) ? SEEN_RUNNING : SEEN_POD;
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
		finding_add_evidence(finding, EVIDENCE_STATE, "pod %s/%s on node %s %s the address of %s, %s",
		                     pod->pod.namespace_name, pod->pod.name, pod->pod.node,
		                     still_logs(diagnosis, pod) ? "runs an agent at" : "has", member->name,
		                     member->address);
	if (stay)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s failed %" PRId64 " s after it had joined",
		                     member->name, stay->failed_at - stay->joined_at);
	if (!pod)
		return;
	log_quotes_add(&quotes, diagnosis, pod->pod.name, &pod->log);
	quote_logs(diagnosis, &quotes, finding);
}

static void explain_failed(const struct diagnosis *diagnosis, enum sighting sighting, const struct member *first,
                           const struct strv *names, struct finding *finding)
{
	const struct client_pod *pod = pod_of(diagnosis, first);
	_cleanup_free_ char *forget = remedy_forget_clients(diagnosis->state, names);

	if (sighting == SEEN_GONE) {
		finding_guess(finding, "an agent's pod or node is gone, and the agent did not leave; agents outside "
		                       "Kubernetes were not checked. Remove only agents that will not return");
		if (names->count > CLIENTS_NAMED_MAX)
			finding_set_lookup(finding, "kubectl consul reap --agents --dry-run {set}");
		else
			finding_set_command(finding, "%s", forget);
		return;
	}
	if (sighting == SEEN_UNCHECKED) {
		finding_guess(finding, "an agent has stopped without leaving, or is cut off; it was not checked "
		                       "whether a pod has its address");
		finding_set_lookup(finding, "kubectl consul reap --agents --dry-run {set}");
		return;
	}
	describe_failed(diagnosis, first, finding);
	remedy_explain(finding);
	if (sighting != SEEN_POD)
		finding_guess(finding,
		              "the network: gossip (port 8301, TCP and UDP) does not get through between the addresses "
		              "that this agent and the others advertise%s",
		              pod ? "" : "; or the agent ran only for a moment");
	else
		finding_guess(
		    finding,
		    "the agent there has ended, hangs or is cut off by the network; or the address was reused");
	if (sighting == SEEN_POD && pod && pod->agent)
		look_at_pod(pod, finding);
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

static bool does_not_run(const struct diagnosis *diagnosis, const struct client_pod *pod)
{
	const struct kube_container *agent = pod->agent;
	const int64_t now_s = diagnosis->state->taken_at;

	if (!agent || agent->running || pod->pod.node_lost)
		return false;
	/* Kubernetes restarts a container at once that ends for the first time in a while. */
	if (agent->terminated_reason)
		return agent->was_terminated && now_s - agent->last_finished_at < RECENT_RESTART_S;
	return agent->restarts > 0 || now_s - pod->pod.created_at >= STARTING_S;
}

/* Every member logs such lines while other agents come and go. */
static bool is_about_others(const struct log_group *group)
{
	return !group->sign && (strstr(group->words, "memberlist: ") || strstr(group->words, "serf: ")) &&
	       !strstr(group->words, "onflict");
}

static bool logs_faults(const struct diagnosis *diagnosis, const struct client_pod *pod)
{
	/* CON322 quotes the log of a failed member. */
	if (diagnosis_member_of_client(diagnosis, pod, MEMBER_FAILED) &&
	    !diagnosis_member_of_client(diagnosis, pod, MEMBER_ALIVE))
		return false;
	ARRAY_FOR_EACH (group, pod->log.groups, pod->log.group_count)
		if (is_fault(diagnosis, group) && !is_about_others(group) &&
		    log_group_goes_on(group, diagnosis->state->taken_at))
			return true;
	return false;
}

/* One finding for the agents of one workload, from this pod on. */
static void report_workload(struct diagnosis *diagnosis, const struct client_pod *first, const char *workload)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;
	_cleanup_(log_quotes_release) struct log_quotes quotes = { 0 };
	_cleanup_strv_ struct strv names = STRV_INIT, outside = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	const bool runs = !does_not_run(diagnosis, first);
	struct finding *finding;

	ARRAY_FOR_EACH (pod, pods->items, pods->count) {
		_cleanup_free_ char *its = client_workload_text(diagnosis, pod);

		if (!str_equal(its, workload) || !(runs ? logs_faults : does_not_run)(diagnosis, pod))
			continue;
		strv_add(&names, pod->pod.name);
		if (!diagnosis_member_of_client(diagnosis, pod, MEMBER_ALIVE))
			strv_add(&outside, pod->pod.name);
		log_quotes_add(&quotes, diagnosis, pod->pod.name, &pod->log);
	}
	finding =
	    diagnosis_add(diagnosis, FINDING_AGENT_ERRORS, NULL, "%s: %s%zu client agent%s %s", workload,
	                  pods->unread_agents > 0 ? "at least " : "", names.count, names.count == 1 ? " is" : "s are",
	                  runs ? "logging errors again and again" : "not running");
	quote_logs(diagnosis, &quotes, finding);
	list = list_names(&outside);
	if (runs && outside.count > 0 && diagnosis->members_of)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s lists no alive member with the address of %s",
		                     diagnosis->members_of->name, list);
	if (first->quote.words)
		finding_add_container_quote(finding, &first->quote);
	if (runs)
		remedy_explain(finding);
	else
		look_at_pod(first, finding);
}

static void check_pods(struct diagnosis *diagnosis)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;
	_cleanup_strv_ struct strv reported = STRV_INIT;

	ARRAY_FOR_EACH (pod, pods->items, pods->count) {
		_cleanup_free_ char *workload = client_workload_text(diagnosis, pod);

		if (strv_contains(&reported, workload) || !diagnosis_works(diagnosis) ||
		    (!does_not_run(diagnosis, pod) && !logs_faults(diagnosis, pod)))
			continue;
		strv_add(&reported, workload);
		report_workload(diagnosis, pod, workload);
	}
}

const struct diagnosis_check client_agent_checks[] = { { .cluster = check_failed }, { .cluster = check_pods }, { 0 } };
