/*
 * Findings 137, 605 and 607 report requests that fail repeatedly, according to the logs of servers and client agents.
 */
#include "consul/health/evidence/log_quotes.h"

#include "consul/health/evidence/evidence.h"
#include "consul/health/evidence/onset.h"
#include "consul/health/remedies/clients.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/logs/log_lines.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/parse.h"
#include "util/format.h"

/*
 * A sender of malformed requests to at least this many endpoints is treated as a scanner that probes paths, not as a
 * real client.
 */
#define SCANNED_ENDPOINTS ((size_t)4)
/* At most this many errors get their own warning. The remaining errors are combined in one informational finding. */
#define WARNINGS_MAX ((size_t)4)
/* A repeating request may be this much later than usual. */
#define OVERDUE_S ((int64_t)3)

/* The requests that keep failing with the same error. */
struct failure {
	const struct failed_request *request; /* One of the requests, as an example. */
	struct strv endpoints, senders;
	double per_minute;
	int64_t last_at;
	struct onset onset;
};

static void failure_release(struct failure *failure)
{
	strv_release(&failure->endpoints);
	strv_release(&failure->senders);
}

/* ------------------------------------------------------------------------------- a warning, or a note */

static bool is_scanner(const struct log_quotes *quotes, const char *address)
{
	size_t endpoints = 0;

	ARRAY_FOR_EACH (quote, quotes->items, quotes->count)
		endpoints +=
		    quote->latest->request.failure == REQUEST_MALFORMED && strv_contains(&quote->senders, address);
	return endpoints >= SCANNED_ENDPOINTS;
}

static bool is_of_scanners(const struct log_quotes *quotes, const struct log_quote *quote)
{
	for (size_t i = 0; i < quote->senders.count; i++)
		if (!is_scanner(quotes, quote->senders.items[i]))
			return false;
	return quote->senders.count > 0;
}

/*
 * Returns whether Consul keeps denying requests from more than one client. The loopback address is ignored, because
 * those requests may come from a person who uses a port-forward.
 */
static bool denies_several(const struct log_quotes *quotes)
{
	_cleanup_strv_ struct strv clients = STRV_INIT;

	ARRAY_FOR_EACH (quote, quotes->items, quotes->count) {
		if (!quote->goes_on || quote->latest->request.failure != REQUEST_DENIED)
			continue;
		ARRAY_FOR_EACH (address, quote->senders.items, quote->senders.count)
			if (!parse_address_is_loopback(*address) && !is_scanner(quotes, *address))
				strv_add_once(&clients, *address);
	}
	return clients.count > 1;
}

static bool keeps_denying(const struct diagnosis *diagnosis, const struct log_quote *quote, const char *address)
{
	const struct log_times times = log_quote_times_of(quote, address);

	return quote->latest->request.failure == REQUEST_DENIED && !parse_address_is_loopback(address) &&
	       log_times_go_on(&times, diagnosis->state->taken_at);
}

/* Returns whether Consul keeps denying a running pod, or an address whose pod could not be looked up. */
static bool denies_workload(const struct diagnosis *diagnosis, const struct log_quote *quote)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;

	ARRAY_FOR_EACH (address, quote->senders.items, quote->senders.count) {
		const struct client_pod *pod = client_pods_at(pods, *address);

		if (!keeps_denying(diagnosis, quote, *address))
			continue;
		if (pod ? !pod->has_node_address && pod->pod.created_at <= log_quote_times_of(quote, *address).last_at
		        : gaps_have(&diagnosis->state->gaps, GAP_KEY_POD_SEARCH) &&
		              !strv_contains(&pods->searched, *address))
			return true;
	}
	return false;
}

/* Returns the controller or gateway that sent some of the requests, or NULL. */
static const struct inventory_workload *component_among(const struct diagnosis *diagnosis, const struct strv *senders)
{
	ARRAY_FOR_EACH (address, senders->items, senders->count) {
		const struct inventory_workload *workload = inventory_at(&diagnosis->state->inventory, *address);

		if (workload && workload->component > COMPONENT_AGENT && workload->component < COMPONENT_MESH)
			return workload;
	}
	return NULL;
}

/* Returns whether no pod has the address of any sender, and the next failure is overdue. */
static bool senders_are_gone(const struct diagnosis *diagnosis, const struct log_quote *quote)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;

	ARRAY_FOR_EACH (address, quote->senders.items, quote->senders.count)
		if (!strv_contains(&pods->searched, *address) || client_pods_at(pods, *address))
			return false;
	return quote->senders.count > 0 &&
	       diagnosis->state->taken_at - quote->settled.last_at > quote->latest->all.last_gap_s + OVERDUE_S;
}

static bool stops_work(const struct diagnosis *diagnosis, const struct log_quotes *quotes,
                       const struct log_quote *quote)
{
	const enum request_failure failure = quote->latest->request.failure;

	if (!quote->goes_on || failure == REQUEST_NONE || failure == REQUEST_ABSENT || is_of_scanners(quotes, quote))
		return false;
	if (log_pattern_stops_clients(quote->latest->sign) || senders_are_gone(diagnosis, quote))
		return false;
	if (failure == REQUEST_MAY_NOT_WRITE)
		return quote->senders.count != 1 || !parse_address_is_loopback(quote->senders.items[0]);
	return failure != REQUEST_DENIED || denies_workload(diagnosis, quote) || denies_several(quotes) ||
	       component_among(diagnosis, &quote->senders);
}

/* ------------------------------------------------------------------------------------------- warnings */

static bool is_part(const struct diagnosis *diagnosis, const struct log_quotes *quotes, const struct log_quote *quote,
                    const struct failure *failure)
{
	return str_equal(quote->latest->request.error_pattern, failure->request->error_pattern) &&
	       stops_work(diagnosis, quotes, quote);
}

static void add_part(struct failure *failure, const struct log_quote *quote)
{
	const int64_t span_s = quote->settled.last_at - quote->settled.first_at;

	if (quote->latest->request.endpoint)
		strv_add_once(&failure->endpoints, quote->latest->request.endpoint);
	for (size_t i = 0; i < quote->senders.count; i++)
		strv_add_once(&failure->senders, quote->senders.items[i]);
	failure->per_minute += (double)(quote->settled.count - 1) * 60 / (double)(span_s > 0 ? span_s : 1);
	if (quote->settled.last_at > failure->last_at)
		failure->last_at = quote->settled.last_at;
}

/* Earlier errors of other senders, such as a person's mistakes, say nothing about the senders that fail now. */
static void add_onset(struct failure *failure, const struct log_quote *quote)
{
	struct onset *onset = &failure->onset;

	ARRAY_FOR_EACH (source, quote->sources, quote->source_count) {
		if (source->log->begins_at > onset->read_from)
			onset->read_from = source->log->begins_at;
		ARRAY_FOR_EACH (sender, source->group->senders, source->group->sender_count)
			if (strv_contains(&quote->senders, sender->address) &&
			    (quote->senders.count == 1 || !parse_address_is_loopback(sender->address)))
				log_times_merge(&onset->times, &sender->all);
	}
}

static void name_onset(const struct diagnosis *diagnosis, struct failure *failure, struct finding *finding)
{
	const struct client_pod *sender =
	    failure->senders.count == 1
	        ? client_pods_at(&diagnosis->state->inventory.inspected, failure->senders.items[0])
	        : NULL;
	_cleanup_free_ char *since = NULL, *change = NULL;

	if (failure->onset.times.count == 0)
		return;
	if (sender && !sender->has_node_address)
		failure->onset.pod = &sender->pod;
	since = onset_text(&failure->onset, diagnosis->state->taken_at);
	change = onset_change_text(&failure->onset, diagnosis->state);
	finding_add_evidence(finding, change ? EVIDENCE_CHANGE : EVIDENCE_STATE, "the requests have failed %s%s%s",
	                     since, change ? "; " : "", change ? change : "");
}

static bool has_refused(const struct server *server, const char *address)
{
	const struct recent_log *log = &server->diagnostics.log;

	ARRAY_FOR_EACH (group, log->groups, log->group_count)
		ARRAY_FOR_EACH (sender, group->senders, group->sender_count)
			if (group->request.failure == REQUEST_NOT_REGISTERED && str_equal(sender->address, address))
				return true;
	return false;
}

static bool reaches_several_servers(const struct diagnosis *diagnosis, const struct failure *failure)
{
	ARRAY_FOR_EACH (address, failure->senders.items, failure->senders.count) {
		size_t servers = 0;

		FOR_EACH_SERVER (info, diagnosis)
			servers += has_refused(info->server, *address);
		if (servers > 1 && !parse_address_is_loopback(*address))
			return true;
	}
	return false;
}

static void explain_not_registered(const struct diagnosis *diagnosis, const struct failure *failure,
                                   struct finding *finding)
{
	const struct instance_counts *instances = &diagnosis->state->diagnostics.instances;
	_cleanup_free_ char *services = list_names(&instances->doubtful_services);

	if (reaches_several_servers(diagnosis, failure))
		finding_set_cause(
		    finding,
		    "the requests of one client reach several servers, but a service or check "
		    "is known only to the agent where it was registered. The temporary remedy is sessionAffinity: "
		    "ClientIP in the Service, and the permanent remedy is a client agent on each node");
	else
		finding_guess(
		    finding,
		    "the service or check was registered with another agent or under another ID. Alternatively, this "
		    "agent lost the registration in a restart, or removed it because a health check stayed critical");
	if (instances->doubtful > 0)
		finding_add_evidence(finding, EVIDENCE_STATE,
		                     "%zu service instance%s may be dead, because a health check is failing or the pod "
		                     "was not found; affected services: %s",
		                     instances->doubtful, PLURAL(instances->doubtful), services);
}

static void advise(const struct diagnosis *diagnosis, const struct failure *failure, struct finding *finding)
{
	const struct inventory_workload *component = component_among(diagnosis, &failure->senders);
	const struct client_pod *sender = NULL;

	ARRAY_FOR_EACH (address, failure->senders.items, failure->senders.count)
		sender = sender ? sender : client_pods_at(&diagnosis->state->inventory.inspected, *address);
	if (sender && !sender->has_node_address && sender->pod.created_at <= failure->last_at)
		remedy_check_application(sender, finding);
	else if (finding->addresses.count > 0)
		remedy_find_address(finding->addresses.items[0], finding);
	else
		remedy_explain(finding);
	if (!component || failure->request->failure != REQUEST_DENIED ||
	    !strstr(failure->request->error_pattern, "ACL not found"))
		return;
	finding_set_workload(finding, component->namespace_name, component->name);
	finding_set_cause(
	    finding,
	    "Consul does not recognize the ACL token of %s; that component gets a new token only when it restarts",
	    component->name);
	remedy_restart_workload(diagnosis, component, finding);
	FOR_EACH_FINDING (cause, diagnosis)
		if ((finding_is(cause, FINDING_CONTROLLER_REJECTED) || finding_is(cause, FINDING_LOGIN_TOKEN_LOST)) &&
		    finding_is_client_fault(cause) &&
		    finding_has_client(cause, component->namespace_name, component->name))
			finding->cause_id = cause->id;
}

/* Directs the user to the server or client agent that logged the error, instead of to the sender of the requests. */
static void blame_agent(const struct diagnosis *diagnosis, const struct log_quote *quote, struct finding *finding)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;
	const struct server *server = cluster_state_server_by_name(diagnosis->state, quote->pods.items[0]);

	if (server) {
		evidence_of_request(diagnosis, server, &quote->latest->request, finding);
		return;
	}
	finding->setting = quote->latest->request.setting;
	ARRAY_FOR_EACH (pod, pods->items, pods->count) {
		const struct finding *own =
		    finding_of_workload(diagnosis, FINDING_AGENT_ERRORS, pod->pod.namespace_name, pod->workload);

		if (!str_equal(pod->pod.name, quote->pods.items[0]))
			continue;
		finding->cause_id = own && !finding->setting ? own->id : 0;
		remedy_inspect_client(pod, finding);
	}
}

static void explain_error(const struct failed_request *request, struct finding *finding)
{
	const struct log_pattern *sign = log_pattern_find(LOG_ROLE_REQUEST_ERROR, request->error);

	finding_set_cause(finding, "%s", request->cause);
	finding_set_cure(finding, sign ? sign->cure : CURE_NONE);
}

static void warn(struct diagnosis *diagnosis, struct log_quotes *quotes, const struct log_quote *first)
{
	const struct failed_request *request = &first->latest->request;
	_cleanup_(failure_release) struct failure failure = { .request = request };
	_cleanup_free_ char *senders = NULL, *endpoints = NULL, *rate = NULL;
	const bool is_not_registered = request->failure == REQUEST_NOT_REGISTERED;
	struct finding *finding = diagnosis_add(
	    diagnosis, is_not_registered ? FINDING_NOT_REGISTERED : FINDING_REQUESTS_FAIL, NULL, "requests fail");

	ARRAY_FOR_EACH (quote, quotes->items, quotes->count) {
		if (!is_part(diagnosis, quotes, quote, &failure))
			continue;
		add_part(&failure, quote);
		add_onset(&failure, quote);
		finding_add_quote(finding, diagnosis, quote);
	}
	name_onset(diagnosis, &failure, finding);
	senders = finding_name_senders(finding, diagnosis, &failure.senders, failure.last_at);
	endpoints = list_names(&failure.endpoints);
	rate = failure.per_minute < 1.5 ? xstrdup("once") : xasprintf("%.0f times", failure.per_minute);
	replace_string(&finding->message,
	               xasprintf("requests from %s fail about %s a minute: %s", senders, rate, endpoints));
	if (is_not_registered)
		explain_not_registered(diagnosis, &failure, finding);
	else if (request->cause)
		explain_error(request, finding);
	if (request->failure == REQUEST_AGENT_FAULT)
		blame_agent(diagnosis, first, finding);
	else
		advise(diagnosis, &failure, finding);
}

/* ------------------------------------------------------------------------------------------- the note */

static void note_the_rest(struct diagnosis *diagnosis, struct log_quotes *quotes)
{
	_cleanup_(failure_release) struct failure all = { 0 };
	struct finding *finding = NULL;

	ARRAY_FOR_EACH (quote, quotes->items, quotes->count) {
		if (quote->latest->meaning != LOG_OF_CLIENT || !quote->goes_on || quote->finding_id)
			continue;
		if (!finding)
			finding = diagnosis_add(diagnosis, FINDING_CLIENT_ERRORS, NULL,
			                        "some requests, connections or health checks fail repeatedly");
		if (!log_quotes_repeat(quotes, quote, finding))
			finding_add_quote(finding, diagnosis, quote);
		add_part(&all, quote);
		finding->is_about_checks |= log_words_are_of_check(quote->latest->words);
		ARRAY_FOR_EACH (address, quote->senders.items, quote->senders.count)
			finding->is_about_denials |= keeps_denying(diagnosis, quote, *address);
	}
	if (!finding)
		return;
	finding_add_senders(finding, diagnosis, &all.senders, all.last_at);
	finding_set_lookup(finding, "kubectl consul logs {set}");
}

static void check_requests(struct diagnosis *diagnosis)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;
	_cleanup_(log_quotes_release) struct log_quotes quotes = { 0 };
	size_t warnings = 0;

	log_quotes_add_servers(&quotes, diagnosis);
	ARRAY_FOR_EACH (pod, pods->items, pods->count)
		if (diagnosis_member_of_client(diagnosis, pod, MEMBER_ALIVE))
			log_quotes_add(&quotes, diagnosis, pod->pod.name, &pod->log);
	ARRAY_FOR_EACH (quote, quotes.items, quotes.count)
		if (!quote->finding_id && stops_work(diagnosis, &quotes, quote) && warnings++ < WARNINGS_MAX)
			warn(diagnosis, &quotes, quote);
	note_the_rest(diagnosis, &quotes);
}

const struct diagnosis_check request_checks[] = { { .cluster = check_requests }, { 0 } };
