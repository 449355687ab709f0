#include "consul/top/sample.h"

#include <string.h>

#include "consul/agent/http.h"
#include "consul/model/ports.h"
#include "consul/observe/inventory.h"
#include "senders.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json_stream.h"

#define ROUND_MS     ((int64_t)10 * 1000)
#define LOG_LINE_MAX ((size_t)64 * 1024)

/* The log streams get at least this long to open before their lines are counted. */
#define LEAD_MS ((int64_t)300)

#define MONITOR_PATH "/v1/agent/monitor?loglevel=debug&logjson=true"
#define CHECKS_PATH  "/v1/agent/checks"

struct sampler;

/* This struct describes a server or a client agent whose log is read. */
struct watched {
	struct sampler *sampler;
	struct sampled_agent agent;
	struct server target; /* a shallow copy of a server, or a stub for a client agent's pod; never released */
	struct agent_endpoint endpoint; /* if the port is 0, the server's own settings are used */
	const char *token;              /* the ACL token; "" sends none, and NULL sends the usual token */
	cJSON *checks;                  /* the agent's checks at the start of the sample */
	struct buf line;                /* the part of the current log line that has arrived so far */
	struct err err;                 /* why the agent is not sampled */
};

struct sampler {
	struct consul_cluster *cluster;
	const struct sample_request *request;
	struct writes *writes;
	struct strv *gaps;
	struct watched *watched;
	size_t count;
	int64_t count_from_ms;
	uint64_t start_index; /* 0 if it is unknown */
	int64_t start_ms;     /* when start_index was read */
};

static void release_sampler(struct sampler *sampler)
{
	ARRAY_FOR_EACH (watched, sampler->watched, sampler->count) {
		cJSON_Delete(watched->checks);
		buf_release(&watched->line);
		err_release(&watched->err);
	}
	free(sampler->watched);
}

/* ------------------------------------------------------------------------------------- whom to watch */

static struct watched *add_watched(struct sampler *sampler, const char *name, bool is_server)
{
	struct watched *watched = ARRAY_PUSH(sampler->watched, sampler->count);

	watched->sampler = sampler;
	watched->agent = (struct sampled_agent){ name, is_server };
	watched->line = (struct buf)BUF_INIT(LOG_LINE_MAX);
	return watched;
}

/*
 * Adds a client agent to the sample. The ACL token is not sent to pods in other namespaces, because the users who
 * control those pods may not be entitled to it.
 */
static void add_agent(struct sampler *sampler, const struct member *member, const struct inventory_workload *workload,
                      const struct inventory_pod *pod)
{
	static const struct kube_container any_container;
	struct watched *watched = add_watched(sampler, member->name, false);

	watched->target = (struct server){ .name = pod->name,
		                           .has_pod = true,
		                           .pod = { .name = pod->name, .namespace_name = workload->namespace_name },
		                           .container = &any_container };
	watched->endpoint = (struct agent_endpoint){ .port = PORT_HTTP };
	watched->token = str_equal(workload->namespace_name, sampler->cluster->namespace_name) ? NULL : "";
}

static void add_agents(struct sampler *sampler, const struct inventory *inventory)
{
	const struct agent_view *view = &sampler->request->server->view;
	size_t added = 0, without_pod = 0, omitted = 0;
	_cleanup_strv_ struct strv machines = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (member, view->members, view->member_count) {
		const struct inventory_workload *workload = NULL;
		const struct inventory_pod *pod;

		if (member->is_server || member->status != MEMBER_ALIVE)
			continue;
		pod = inventory_find_agent(inventory, member, inventory_pod_is_member, &workload);
		if (!pod && machines_find(&inventory->machines, member->name))
			strv_add(&machines, member->name);
		else if (!pod)
			without_pod++;
		else if (added++ < SAMPLE_AGENTS_MAX)
			add_agent(sampler, member, workload, pod);
		else
			omitted++;
	}
	list = list_names(&machines);
	if (machines.count > 0)
		strv_addf(sampler->gaps, "requests through the machine%s %s, outside Kubernetes",
		          PLURAL(machines.count), list);
	if (without_pod > 0)
		strv_addf(sampler->gaps, "requests sent through %zu client agent%s for which no pod was found",
		          without_pod, PLURAL(without_pod));
	if (omitted > 0)
		strv_addf(sampler->gaps, "requests through %zu more client agent%s: only %zu are sampled", omitted,
		          PLURAL(omitted), SAMPLE_AGENTS_MAX);
}

static int choose_watched(struct sampler *sampler, struct cluster_state *state, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server_is_running(server))
			add_watched(sampler, server->view.self.name ? server->view.self.name : server->name, true)
			    ->target = *server;
	/* If the pods cannot be listed, their agents are reported as members without a pod. */
	if (inventory_read_agent_pods(sampler->cluster->client, state, cluster_deadline(sampler->cluster, ROUND_MS),
	                              &failure) < 0 &&
	    failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	add_agents(sampler, &state->inventory);
	return 0;
}

/* ------------------------------------------------------------------------------------------ the agents */

typedef void round_result(struct watched *watched, struct agent_call *call);

/* Sends a request for like->path to every agent that has not failed, and passes each finished call to `take`. */
static int run_round(struct sampler *sampler, const struct agent_call *like, int64_t deadline_ms, round_result *take,
                     struct err *err)
{
	_cleanup_free_ struct agent_call *calls = xcalloc(sampler->count + 1, sizeof(*calls));
	int status;

	for (size_t i = 0; i < sampler->count; i++) {
		struct watched *watched = &sampler->watched[i];

		if (!err_is_set(&watched->err))
			calls[i] = (struct agent_call)AGENT_CALL(.server = &watched->target, .path = like->path,
			                                         .endpoint = watched->endpoint, .token = watched->token,
			                                         .sink = like->sink, .sink_context = watched);
	}
	status = agent_call_all(sampler->cluster->client, &sampler->cluster->access, calls, sampler->count, deadline_ms,
	                        err);
	for (size_t i = 0; status == 0 && i < sampler->count; i++)
		if (calls[i].path)
			take(&sampler->watched[i], &calls[i]);
	agent_calls_release(calls, sampler->count);
	return status;
}

/*
 * Handles the result of probing an agent. If a client agent's HTTP port is closed, later requests use its HTTPS port.
 */
static void take_probe(struct watched *watched, struct agent_call *call)
{
	if (!watched->agent.is_server && err_with_cause(&call->err, ERR_CAUSE_PORT_CLOSED))
		watched->endpoint = (struct agent_endpoint){ .port = PORT_HTTPS, .https = true };
	else if (call->err.kind == ERR_FORBIDDEN)
		err_set(&watched->err, ERR_FORBIDDEN, "permission denied (pods/portforward)");
	else
		err_move(&watched->err, &call->err);
}

static void take_first_checks(struct watched *watched, struct agent_call *call)
{
	if (err_move(&watched->err, &call->err) == 0)
		watched->checks = json_parse_or_null(buf_text(&call->answer), call->answer.len);
}

static void take_last_checks(struct watched *watched, struct agent_call *call)
{
	_cleanup_json_ cJSON *checks = json_parse_or_null(buf_text(&call->answer), call->answer.len);

	writes_take_agent_checks(watched->sampler->writes, watched->agent, watched->checks, checks);
}

/*
 * Receives a chunk of an agent's log, as a kube_sink. If a line exceeds the buffer, its start is dropped, and the rest
 * is then ignored as invalid JSON.
 */
static int take_log(void *context, const void *data, size_t length, struct err *err)
{
	struct watched *watched = context;
	const char *at = data, *end = at + length;

	(void)err;
	while (at < end) {
		const char *newline = memchr(at, '\n', (size_t)(end - at));

		if (buf_add(&watched->line, at, (size_t)((newline ? newline : end) - at)) < 0)
			buf_clear(&watched->line);
		if (!newline)
			break;
		if (clock_monotonic_ms() >= watched->sampler->count_from_ms)
			writes_take_log_line(watched->sampler->writes, watched->agent, buf_text(&watched->line),
			                     watched->line.len);
		buf_clear(&watched->line);
		at = newline + 1;
	}
	return 0;
}

/*
 * Records why an agent's log stream ended. The stream is endless, so a timeout after the response has started is the
 * normal result and is not an error.
 */
static void take_log_end(struct watched *watched, struct agent_call *call)
{
	const bool is_complete = call->err.kind == ERR_TIMEOUT && call->answered_at > 0;

	watched->sampler->writes->reads.is_known |= is_complete;
	if (is_complete || err_move(&watched->err, &call->err) < 0)
		return;
	if (call->http_status == 403 && watched->token)
		err_set(&watched->err, ERR_FORBIDDEN,
		        "the agent requires an ACL token, but the plugin does not send the token to pods outside the "
		        "servers' namespace");
	else if (call->http_status == 403)
		err_set(&watched->err, ERR_FORBIDDEN, "the ACL token needs agent:read");
	else
		err_set(&watched->err, ERR_FAILED, "the log stream ended early with HTTP status %ld",
		        call->http_status);
}

static void report_unwatched(const struct sampler *sampler)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	const char *reason = NULL;

	ARRAY_FOR_EACH (watched, sampler->watched, sampler->count)
		if (err_is_set(&watched->err)) {
			strv_add(&names, watched->agent.name);
			reason = reason ? reason : watched->err.message;
		}
	if (!reason)
		return;
	list = list_names(&names);
	strv_addf(sampler->gaps, "requests through %s: %s", list, reason);
}

/* ------------------------------------------------------------------------------------------ one server */

/*
 * Queries `path` on the sampled server into *ret_json. If the query fails, leaves *ret_json NULL and adds a line about
 * `subject` to sampler->gaps. Returns -1 only if interrupted.
 */
static int query_server(const struct sampler *sampler, const char *path, const char *subject, cJSON **ret_json,
                        struct err *err)
{
	struct consul_cluster *cluster = sampler->cluster;
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.server = sampler->request->server, .path = path);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (agent_call_all(cluster->client, &cluster->access, &call, 1, cluster_deadline(cluster, ROUND_MS), err) < 0)
		return -1;
	if (agent_json(&call, "report it", "agent:read", ret_json, &failure) < 0)
		strv_addf(sampler->gaps, "%s: %s", subject, failure.message);
	return 0;
}

/* Reads the server's applied Raft index. Leaves *ret_index at 0 if the index cannot be read. */
static int read_index(const struct sampler *sampler, uint64_t *ret_index, struct err *err)
{
	_cleanup_json_ cJSON *self = NULL;

	if (query_server(sampler, "/v1/agent/self", "the total rate of writes", &self, err) < 0)
		return -1;
	if (str_to_uint64(json_string_at(self, "Stats.raft.applied_index"), ret_index) < 0)
		*ret_index = 0;
	return 0;
}

static int read_rates(const struct sampler *sampler, struct err *err)
{
	struct writes *writes = sampler->writes;
	_cleanup_json_ cJSON *metrics = NULL;
	uint64_t index = 0;

	if (sampler->start_index > 0 && read_index(sampler, &index, err) < 0)
		return -1;
	writes->has_total = sampler->start_index > 0 && index >= sampler->start_index;
	if (writes->has_total)
		writes->entries_per_s = 1000.0 * (double)(index - sampler->start_index) /
		                        (double)(clock_monotonic_ms() - sampler->start_ms);
	if (query_server(sampler, "/v1/agent/metrics", "writes by kind", &metrics, err) < 0)
		return -1;
	writes_take_metrics(writes, metrics);
	return 0;
}

static int take_catalog_check(void *context, const cJSON *check, struct err *err)
{
	const struct sampler *sampler = context;

	(void)err;
	writes_take_catalog_check(sampler->writes, check, sampler->start_index);
	return 0;
}

/*
 * Finds the checks that changed in the catalog during the sample. The agents' logs do not name all of them, because
 * programs such as catalog sync write checks directly to the catalog.
 */
static int read_catalog_checks(struct sampler *sampler, struct err *err)
{
	struct consul_cluster *cluster = sampler->cluster;
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = take_catalog_check, .context = sampler);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = sampler->request->server, .path = "/v1/health/state/any?stale",
	               .sink = json_stream_feed, .sink_context = &stream);

	if (sampler->writes->entries_per_s <= 0)
		return 0;
	if (sampler->request->lists_checks &&
	    agent_call_all(cluster->client, &cluster->access, &call, 1, cluster_deadline(cluster, ROUND_MS), err) < 0)
		return -1;
	if (!sampler->request->lists_checks)
		strv_add(sampler->gaps, "health checks that are written directly to the catalog: listing all checks "
		                        "could overload the server");
	else if (call.http_status != 200 || call.is_filtered)
		strv_add(sampler->gaps, "health checks that are written directly to the catalog: Consul did not return "
		                        "the complete list of checks");
	return 0;
}

/* ------------------------------------------------------------------------------------------ the sample */

/*
 * Streams the agents' logs for the duration of the sample. The streams take time to open, so the function waits before
 * it starts counting log lines. It waits for `round_ms`, which is how long the previous requests to the agents took,
 * but at least for LEAD_MS.
 */
static int watch_logs(struct sampler *sampler, int64_t round_ms, struct err *err)
{
	sampler->count_from_ms = clock_monotonic_ms() + (round_ms > LEAD_MS ? round_ms : LEAD_MS);
	sampler->writes->sample_ms = sampler->request->duration_ms;
	return run_round(sampler, &(struct agent_call){ .path = MONITOR_PATH, .sink = take_log },
	                 sampler->count_from_ms + sampler->request->duration_ms, take_log_end, err);
}

int sample_writes(struct consul_cluster *cluster, struct cluster_state *state, const struct sample_request *request,
                  struct writes *ret_writes, struct strv *gaps, struct err *err)
{
	_cleanup_(release_sampler) struct sampler sampler = {
		.cluster = cluster, .request = request, .writes = ret_writes, .gaps = gaps
	};
	const struct agent_call probe = { .path = AGENT_ANY_PATH }, checks = { .path = CHECKS_PATH };
	int64_t round_start_ms;

	if (choose_watched(&sampler, state, err) < 0 ||
	    run_round(&sampler, &probe, cluster_deadline(cluster, ROUND_MS), take_probe, err) < 0)
		return -1;
	round_start_ms = clock_monotonic_ms();
	if (run_round(&sampler, &checks, cluster_deadline(cluster, ROUND_MS), take_first_checks, err) < 0 ||
	    read_index(&sampler, &sampler.start_index, err) < 0)
		return -1;
	sampler.start_ms = clock_monotonic_ms();
	if (watch_logs(&sampler, sampler.start_ms - round_start_ms, err) < 0 || read_rates(&sampler, err) < 0 ||
	    run_round(&sampler, &checks, cluster_deadline(cluster, ROUND_MS), take_last_checks, err) < 0 ||
	    read_catalog_checks(&sampler, err) < 0)
		return -1;
	report_unwatched(&sampler);
	writes_add_gaps(ret_writes, gaps);
	writes_rank(ret_writes);
	return senders_identify(cluster, ret_writes, gaps, err);
}
