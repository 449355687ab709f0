#include "logs.h"

#include "consul/model/logs/log_groups.h"
#include "consul/observe/diagnostics/data_dir.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "kube/objects/exits.h"
#include "util/clock.h"
#include "util/json.h"

#define LOG_LINES 500
/* After a server starts or stops, elections and lost gossip messages are normal for this long. */
#define SETTLE_S ((int64_t)15)
/*
 * The first seconds of a container's log are skipped if enough time has passed since then. They are slow to read,
 * because Consul logs a few hundred lines in that time, and the kubelet sends each line separately.
 */
#define START_S ((int64_t)10)
/*
 * This many seconds of log are enough to show a persistent error, because the leader repeats a write every ten seconds.
 */
#define REPEATS_S ((int64_t)15)

/*
 * Returns the query for the container's recent log. The first START_S seconds after the container's start are left
 * out, provided that at least REPEATS_S seconds of log follow them.
 */
static struct kube_log_query recent_query(const struct kube_container *container, int64_t now_s)
{
	struct kube_log_query query = { .container = container->name, .timestamps = true, .tail_lines = LOG_LINES };
	int64_t running_at = container->started_at + START_S;

	if (now_s - running_at < REPEATS_S || now_s - running_at >= DIAGNOSTICS_LOG_S)
		query.since_s = DIAGNOSTICS_LOG_S;
	else
		query.since_time = running_at;
	return query;
}

/* Returns the time from which `text`, the response for recent_query, has every line of the container. */
static int64_t log_begins_at(const char *text, const struct kube_container *container, int64_t now_s)
{
	const int64_t running_at = container->started_at + START_S;
	size_t lines = 0;
	int64_t first_ms;

	for (const char *at = text; (at = strchr(at, '\n')); at++)
		lines++;
	if (lines >= LOG_LINES && clock_scan_ms(text, &first_ms))
		return first_ms / 1000;
	return running_at > now_s - DIAGNOSTICS_LOG_S ? running_at : now_s - DIAGNOSTICS_LOG_S;
}

/* Returns the request for the server's log, or NULL if the log was not requested. */
static const struct store_entry *log_of(const struct store *store, const struct server *server, int64_t now_s)
{
	struct kube_log_query query;

	if (!diagnostics_can_read(server))
		return NULL;
	query = recent_query(server->container, now_s);
	return store_find_log(store, server->pod.namespace_name, server->pod.name, &query);
}

void recent_logs_request(struct store *store, const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++) {
		const struct server *server = &state->servers[i];
		struct kube_log_query query;
		struct store_entry *entry;

		if (!diagnostics_can_read(server))
			continue;
		query = recent_query(server->container, state->taken_at);
		entry = store_log(store, server->pod.namespace_name, server->pod.name, &query);
		if (server->view.self_err.kind == ERR_TIMEOUT)
			store_cancel(entry);
	}
}

/* Returns the log's text. Returns NULL if it was not requested, or if the request has failed, which sets log->err. */
static const char *text_or_error(const struct store_entry *entry, struct recent_log *log)
{
	const cJSON *text;

	if (!entry || store_require(entry, &text, &log->err) < 0)
		return NULL;
	return cJSON_GetStringValue(text);
}

/*
 * Returns the time at which the most recently started server had been running for SETTLE_S. Log errors before that time
 * may be a normal effect of the start. A restore counts as a start, because earlier errors were about other data.
 * Returns INT64_MAX if a server is down now, because the other servers are then expected to log errors.
 */
static int64_t settled_at(const struct cluster_state *state)
{
	int64_t latest = state->diagnostics.restored_at;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!diagnostics_can_read(server) || server->pod.deleting)
			return INT64_MAX;
		if (server->container->started_at > latest)
			latest = server->container->started_at;
	}
	return latest + SETTLE_S;
}

/*
 * Collects the addresses of all known agents. These are the servers' pods, the members in the first usable member list,
 * and the pods that run an agent, which may have been unable to join.
 */
static void list_agents(const struct cluster_state *state, const cJSON *pods, struct strv *ret_addresses)
{
	bool has_members = false;

	JSON_FOR_EACH (pod, json_get(pods, "items"))
		if (json_string_at(pod, "status.podIP") && pod_agent_container(pod))
			strv_add(ret_addresses, json_string_at(pod, "status.podIP"));
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (server->pod.ip)
			strv_add(ret_addresses, server->pod.ip);
		for (size_t i = 0; !has_members && i < server->view.member_count; i++)
			strv_add(ret_addresses, server->view.members[i].address);
		has_members |= server->view.member_count > 1;
	}
}

void recent_logs_take(const struct store *store, const cJSON *pods, struct cluster_state *state)
{
	_cleanup_strv_ struct strv agents = STRV_INIT, machines = STRV_INIT, peerings = STRV_INIT;
	struct log_context context = { .agents = &agents, .machines = &machines, .peerings = &peerings };
	const struct datacenters *datacenters = &state->inventory.datacenters;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const char *text = store_peek_text(log_of(store, server, state->taken_at));
		const int64_t at = text ? log_restored_at(text) : 0;

		if (at > state->diagnostics.restored_at)
			state->diagnostics.restored_at = at;
	}
	context.settled_at = settled_at(state);
	list_agents(state, pods, &agents);
	machines_add_names(&state->inventory.machines, &machines);
	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count)
		strv_add(&peerings, peering->id);
	for (size_t i = 0; i < state->server_count; i++) {
		struct recent_log *log = &state->servers[i].diagnostics.log;
		const char *text = text_or_error(log_of(store, &state->servers[i], state->taken_at), log);

		context.primary_datacenter = state->servers[i].view.self.primary_datacenter;
		if (!text)
			continue;
		recent_log_read(text, &context, log);
		log->begins_at = log_begins_at(text, state->servers[i].container, state->taken_at);
		startup_log_take_current(text, state->taken_at, &state->servers[i]);
	}
}

/* --------------------------------------------------------------------------------------------- clients */

/*
 * Returns whether the pod is working. The log of a working pod is searched for repeated errors. The log of any other
 * pod is searched for the reason why it failed to start.
 */
static bool is_working(const struct client_pod *pod)
{
	return pod->agent ? pod->agent->running : pod->pod.ready;
}

static const struct kube_container *container_to_read(const struct client_pod *pod)
{
	const struct kube_container *blocker = kube_pod_blocker(&pod->pod);

	if (pod->agent)
		return blocker && !pod->agent->running ? blocker : pod->agent;
	if (!pod->wants_log)
		return NULL;
	return pod->pod.ready ? pod->pod.containers : kube_pod_unready_container(&pod->pod, NULL);
}

/* Returns false if the pod has no log, or if it has already been read. */
static bool query_client_log(const struct client_pod *pod, int64_t now_s, struct kube_log_query *ret_query)
{
	const struct kube_container *container = container_to_read(pod);

	if (!container || pod->pod.node_lost || !kube_container_has_run(container))
		return false;
	if (pod->log.known || pod->controller.known || pod->quote.container || err_is_set(&pod->log.err))
		return false;
	if (is_working(pod))
		*ret_query = recent_query(container, now_s);
	else
		*ret_query = (struct kube_log_query){ .container = container->name, .tail_lines = LOG_LINES };
	return true;
}

/* Returns false unless a container has crashed beside a running agent. */
static bool query_sidecar_log(const struct client_pod *pod, int64_t now_s, struct kube_log_query *ret_query)
{
	const struct kube_container *sidecar = kube_pod_crashing(&pod->pod, pod->agent, now_s);

	if (!sidecar || !pod->agent || !pod->agent->running || pod->pod.node_lost || pod->quote.container)
		return false;
	*ret_query = (struct kube_log_query){ .container = sidecar->name,
		                              .previous = sidecar->running,
		                              .tail_lines = LOG_LINES };
	return true;
}

static void take_sidecar_log(const struct store *store, struct client_pod *pod, int64_t now_s)
{
	struct kube_log_query query;
	const char *text;

	if (!query_sidecar_log(pod, now_s, &query))
		return;
	text = store_peek_text(store_find_log(store, pod->pod.namespace_name, pod->pod.name, &query));
	if (!text)
		return;
	pod->quote.container = xstrdup(query.container);
	container_quote_read(text, &pod->quote);
}

void client_logs_request(struct store *store, const struct cluster_state *state)
{
	ARRAY_FOR_EACH (pod, state->inventory.inspected.items, state->inventory.inspected.count) {
		struct kube_log_query query;

		if (query_sidecar_log(pod, state->taken_at, &query))
			store_optional(store_log(store, pod->pod.namespace_name, pod->pod.name, &query));
		if (query_client_log(pod, state->taken_at, &query))
			store_optional(store_log(store, pod->pod.namespace_name, pod->pod.name, &query));
	}
}

void client_logs_take(const struct store *store, struct cluster_state *state)
{
	_cleanup_strv_ struct strv agents = STRV_INIT, machines = STRV_INIT;
	const struct log_context context = { .settled_at = settled_at(state),
		                             .agents = &agents,
		                             .machines = &machines };

	list_agents(state, NULL, &agents);
	machines_add_names(&state->inventory.machines, &machines);
	ARRAY_FOR_EACH (pod, state->inventory.inspected.items, state->inventory.inspected.count) {
		struct kube_log_query query = { 0 };
		const char *text = NULL;

		if (query_client_log(pod, state->taken_at, &query))
			text = text_or_error(store_find_log(store, pod->pod.namespace_name, pod->pod.name, &query),
			                     &pod->log);
		take_sidecar_log(store, pod, state->taken_at);
		if (!text)
			continue;
		if (!is_working(pod)) {
			pod->quote.container = xstrdup(query.container);
			container_quote_read(text, &pod->quote);
		} else if (pod->agent) {
			recent_log_read(text, &context, &pod->log);
			pod->log.begins_at = log_begins_at(text, pod->agent, state->taken_at);
		} else {
			controller_log_read(text, state->taken_at, &pod->controller);
		}
	}
}
