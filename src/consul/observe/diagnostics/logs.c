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
 * Returns the API path of the container's recent log. The first START_S seconds after the container's start are left
 * out, provided that at least REPEATS_S seconds of log follow them.
 */
static char *log_path(const struct kube_pod *pod, const struct kube_container *container, int64_t now_s)
{
	struct kube_log_query query = { .container = container->name, .timestamps = true, .tail_lines = LOG_LINES };
	int64_t running_at = container->started_at + START_S;

	if (now_s - running_at < REPEATS_S || now_s - running_at >= DIAGNOSTICS_LOG_S)
		query.since_s = DIAGNOSTICS_LOG_S;
	else
		query.since_time = running_at;
	return kube_log_path(pod->namespace_name, pod->name, &query);
}

/* Returns the time from which `text`, the response for log_path, has every line of the container. */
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

/* Returns the call for the server's log, or NULL if the log was not requested. */
static struct kube_call *log_of(const struct kube_batch *batch, const struct server *server, int64_t now_s)
{
	_cleanup_free_ char *path =
	    diagnostics_can_read(server) ? log_path(&server->pod, server->container, now_s) : NULL;

	return path ? kube_batch_find(batch, path) : NULL;
}

void recent_logs_request(struct kube_batch *batch, const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++) {
		const struct server *server = &state->servers[i];
		struct kube_call *call = log_of(batch, server, state->taken_at);

		if (!call && diagnostics_can_read(server))
			call = kube_batch_add(batch, log_path(&server->pod, server->container, state->taken_at),
			                      (struct kube_call){ .wants_text = true });
		if (call && server->view.self_err.kind == ERR_TIMEOUT)
			kube_batch_give_up(batch, call);
	}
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

void recent_logs_take(const struct kube_batch *batch, const cJSON *pods, struct cluster_state *state)
{
	_cleanup_strv_ struct strv agents = STRV_INIT, machines = STRV_INIT, peerings = STRV_INIT;
	struct log_context context = { .agents = &agents, .machines = &machines, .peerings = &peerings };
	const struct datacenters *datacenters = &state->inventory.datacenters;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct kube_call *call = log_of(batch, server, state->taken_at);
		const int64_t at = call && cJSON_IsString(call->json) ? log_restored_at(call->json->valuestring) : 0;

		if (at > state->diagnostics.restored_at)
			state->diagnostics.restored_at = at;
	}
	context.settled_at = settled_at(state);
	list_agents(state, pods, &agents);
	machines_add_names(&state->inventory.machines, &machines);
	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count)
		strv_add(&peerings, peering->id);
	for (size_t i = 0; i < state->server_count; i++) {
		struct kube_call *call = log_of(batch, &state->servers[i], state->taken_at);
		struct recent_log *log = &state->servers[i].diagnostics.log;
		const char *text = call ? cJSON_GetStringValue(call->json) : NULL;

		context.primary_datacenter = state->servers[i].view.self.primary_datacenter;
		if (!call || err_move(&log->err, &call->err) < 0)
			continue;
		recent_log_read(text ? text : "", &context, log);
		log->begins_at = log_begins_at(text ? text : "", state->servers[i].container, state->taken_at);
		startup_log_take_current(text ? text : "", state->taken_at, &state->servers[i]);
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

/* Returns the API path of the pod's log, or NULL if there is no log or it has already been read. */
static char *client_log_path(const struct client_pod *pod, int64_t now_s)
{
	const struct kube_container *container = container_to_read(pod);

	if (!container || pod->pod.node_lost || pod->log.known || pod->controller.known || pod->quote.container ||
	    err_is_set(&pod->log.err) || !kube_container_has_run(container))
		return NULL;
	if (is_working(pod))
		return log_path(&pod->pod, container, now_s);
	return kube_log_path(pod->pod.namespace_name, pod->pod.name,
	                     &(struct kube_log_query){ .container = container->name, .tail_lines = LOG_LINES });
}

/* Returns the API path for the log of a container that has crashed beside a running agent, or NULL. */
static char *sidecar_log_path(const struct client_pod *pod, int64_t now_s)
{
	const struct kube_container *sidecar = kube_pod_crashing(&pod->pod, pod->agent, now_s);

	if (!sidecar || !pod->agent || !pod->agent->running || pod->pod.node_lost || pod->quote.container)
		return NULL;
	return kube_log_path(pod->pod.namespace_name, pod->pod.name,
	                     &(struct kube_log_query){
	                         .container = sidecar->name, .previous = sidecar->running, .tail_lines = LOG_LINES });
}

static void take_sidecar_log(const struct kube_batch *batch, struct client_pod *pod, int64_t now_s)
{
	_cleanup_free_ char *path = sidecar_log_path(pod, now_s);
	const struct kube_call *call = path ? kube_batch_find(batch, path) : NULL;

	if (!call || !cJSON_IsString(call->json))
		return;
	pod->quote.container = xstrdup(kube_pod_crashing(&pod->pod, pod->agent, now_s)->name);
	container_quote_read(call->json->valuestring, &pod->quote);
}

void client_logs_request(struct kube_batch *batch, const struct cluster_state *state)
{
	ARRAY_FOR_EACH (pod, state->inventory.inspected.items, state->inventory.inspected.count) {
		_cleanup_free_ char *path = client_log_path(pod, state->taken_at);
		_cleanup_free_ char *sidecar = sidecar_log_path(pod, state->taken_at);

		if (sidecar && !kube_batch_find(batch, sidecar))
			kube_batch_add(batch, TAKE(sidecar), (struct kube_call){ .wants_text = true });
		if (path && !kube_batch_find(batch, path))
			kube_batch_add(batch, TAKE(path), (struct kube_call){ .wants_text = true });
	}
}

void client_logs_take(const struct kube_batch *batch, struct cluster_state *state)
{
	_cleanup_strv_ struct strv agents = STRV_INIT, machines = STRV_INIT;
	const struct log_context context = { .settled_at = settled_at(state),
		                             .agents = &agents,
		                             .machines = &machines };

	list_agents(state, NULL, &agents);
	machines_add_names(&state->inventory.machines, &machines);
	ARRAY_FOR_EACH (pod, state->inventory.inspected.items, state->inventory.inspected.count) {
		_cleanup_free_ char *path = client_log_path(pod, state->taken_at);
		struct kube_call *call = path ? kube_batch_find(batch, path) : NULL;
		const char *text = call && cJSON_IsString(call->json) ? call->json->valuestring : "";

		take_sidecar_log(batch, pod, state->taken_at);
		if (!call || err_move(&pod->log.err, &call->err) < 0)
			continue;
		if (!is_working(pod)) {
			pod->quote.container = xstrdup(container_to_read(pod)->name);
			container_quote_read(text, &pod->quote);
		} else if (pod->agent) {
			recent_log_read(text, &context, &pod->log);
			pod->log.begins_at = log_begins_at(text, pod->agent, state->taken_at);
		} else {
			controller_log_read(text, state->taken_at, &pod->controller);
		}
	}
}
