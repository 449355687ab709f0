#include "tasks/top/sample.h"

#include "consul/observe/inventory/inventory.h"
#include "consul/observe/sampler.h"
#include "senders.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json_stream.h"

/* An agent flushes its log stream every 200 ms, so lines are counted only once they arrive at a steady rate. */
#define LEAD_MS ((int64_t)300)

#define CHECKS_PATH "/v1/agent/checks"

#define CATALOG_CHECKS "health checks that are written directly to the catalog"

struct sample {
	struct consul_cluster *cluster;
	const struct sample_request *request;
	struct writes *writes;
	struct gaps *gaps;
	struct sampler logs;
	cJSON *checks; /* each agent's checks at the start of the sample, by the agent's name */
	bool is_counting;
	uint64_t start_index; /* 0 if it is unknown */
	int64_t start_ms;     /* when start_index was read */
};

static void release_sample(struct sample *sample)
{
	sampler_release(&sample->logs);
	cJSON_Delete(sample->checks);
}

/* ------------------------------------------------------------------------------------- whom to watch */

static void add_agents(struct sample *sample, const struct inventory *inventory)
{
	const struct agent_view *view = &sample->request->server->view;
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
		else if (added++ < SAMPLER_AGENTS_MAX)
			sampler_add_agent(&sample->logs, member->name, workload->namespace_name, pod->name);
		else
			omitted++;
	}
	list = list_names(&machines);
	if (machines.count > 0)
		gaps_skip(sample->gaps, GAP_USAGE, NULL, "requests through the machine%s %s, outside Kubernetes",
		          PLURAL(machines.count), list);
	if (without_pod > 0)
		gaps_skip(sample->gaps, GAP_USAGE, NULL,
		          "requests sent through %zu client agent%s for which no pod was found", without_pod,
		          PLURAL(without_pod));
	if (omitted > 0)
		gaps_skip(sample->gaps, GAP_USAGE, NULL,
		          "requests through %zu more client agent%s: only %zu are sampled", omitted, PLURAL(omitted),
		          SAMPLER_AGENTS_MAX);
}

static int choose_watched(struct sample *sample, struct cluster_state *state, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server_is_running(server))
			sampler_add_server(&sample->logs, server);
	/* If the pods cannot be listed, their agents are reported as members without a pod. */
	if (inventory_read_agent_pods(sample->cluster->client, state,
	                              cluster_deadline(sample->cluster, REQUEST_VERDICT), &failure) < 0 &&
	    failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	add_agents(sample, &state->inventory);
	return 0;
}

/* ------------------------------------------------------------------------------------------ the agents */

static void take_first_checks(struct sampled *agent, struct agent_call *call)
{
	const struct sample *sample = agent->sampler->context;

	if (err_move(&agent->err, &call->err) == 0)
		json_set(sample->checks, agent->name, json_parse_or_null(buf_text(&call->answer), call->answer.len));
}

static void take_last_checks(struct sampled *agent, struct agent_call *call)
{
	const struct sample *sample = agent->sampler->context;
	_cleanup_json_ cJSON *checks = json_parse_or_null(buf_text(&call->answer), call->answer.len);

	writes_take_agent_checks(sample->writes, (struct sampled_agent){ agent->name, agent->is_server },
	                         json_get(sample->checks, agent->name), checks);
}

static void take_line(void *context, const struct sampled *agent, const char *line)
{
	const struct sample *sample = context;

	if (sample->is_counting)
		writes_take_log_line(sample->writes, (struct sampled_agent){ agent->name, agent->is_server }, line,
		                     strlen(line));
}

/* ------------------------------------------------------------------------------------------ one server */

/* Reads the server's applied Raft index. If that fails, leaves *ret_index at 0 and adds a gap. */
static int read_index(const struct sample *sample, uint64_t *ret_index, struct err *err)
{
	struct consul_cluster *cluster = sample->cluster;
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = sample->request->server, .path = "/v1/agent/self");
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *self = NULL;

	if (agent_call_all(cluster->client, &cluster->access, &call, 1, cluster_deadline(cluster, REQUEST_VERDICT),
	                   err) < 0)
		return -1;
	if (agent_json(&call, "report it", "agent:read", &self, &failure) < 0)
		gaps_add(sample->gaps, GAP_USAGE, "the total rate of writes", &failure, NULL);
	if (str_to_uint64(json_string_at(self, "Stats.raft.applied_index"), ret_index) < 0)
		*ret_index = 0;
	return 0;
}

/* All servers apply the same entries, so the others are asked if the sampled server has no metrics yet. */
static int read_metrics(const struct sample *sample, const struct cluster_state *state, struct err *err)
{
	struct consul_cluster *cluster = sample->cluster;
	const int64_t deadline_ms = cluster_deadline(cluster, REQUEST_VERDICT);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = sample->request->server, .path = "/v1/agent/metrics");
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *metrics = NULL;
	bool is_early;

	if (agent_call_all(cluster->client, &cluster->access, &call, 1, deadline_ms, err) < 0)
		return -1;
	is_early = agent_check_metrics(&call, &failure) < 0;
	for (size_t i = 0; is_early && call.http_status != 200 && i < state->server_count; i++) {
		if (&state->servers[i] == sample->request->server || !state->servers[i].view.self.leader_address)
			continue;
		agent_call_release(&call);
		call.server = &state->servers[i];
		if (agent_call_all(cluster->client, &cluster->access, &call, 1, deadline_ms, err) < 0)
			return -1;
	}
	if (call.http_status == 200)
		err_release(&failure);
	if (err_is_set(&failure) || agent_json(&call, "report it", "agent:read", &metrics, &failure) < 0)
		gaps_add(sample->gaps, GAP_USAGE, "writes by kind", &failure, NULL);
	writes_take_metrics(sample->writes, metrics);
	return 0;
}

static int read_rates(const struct sample *sample, struct err *err)
{
	struct writes *writes = sample->writes;
	uint64_t index = 0;

	if (sample->start_index > 0 && read_index(sample, &index, err) < 0)
		return -1;
	writes->has_total = sample->start_index > 0 && index >= sample->start_index;
	if (writes->has_total)
		writes->entries_per_s =
		    1000.0 * (double)(index - sample->start_index) / (double)(clock_monotonic_ms() - sample->start_ms);
	return 0;
}

static int take_catalog_check(void *context, const cJSON *check, struct err *err)
{
	const struct sample *sample = context;

	(void)err;
	writes_take_catalog_check(sample->writes, check, sample->start_index);
	return 0;
}

/*
 * Finds the checks that changed in the catalog during the sample. The agents' logs do not name all of them, because
 * programs such as catalog sync write checks directly to the catalog.
 */
static int read_catalog_checks(struct sample *sample, struct err *err)
{
	struct consul_cluster *cluster = sample->cluster;
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = take_catalog_check, .context = sample);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = sample->request->server, .path = "/v1/health/state/any?stale",
	               .sink = json_stream_feed, .sink_context = &stream);

	if (sample->writes->entries_per_s <= 0)
		return 0;
	if (sample->request->lists_checks && agent_call_all(cluster->client, &cluster->access, &call, 1,
	                                                    cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	if (!sample->request->lists_checks)
		gaps_skip(sample->gaps, GAP_USAGE, "listing all checks could overload the server", CATALOG_CHECKS);
	else if (call.http_status != 200 || call.is_filtered)
		gaps_skip(sample->gaps, GAP_USAGE, "Consul did not return the complete list of checks", CATALOG_CHECKS);
	return 0;
}

/* ------------------------------------------------------------------------------------------ the sample */

static int watch_logs(struct sample *sample, struct err *err)
{
	struct loop *loop = kube_client_loop(sample->cluster->client);

	sample->writes->sample_ms = sample->request->duration_ms;
	if (sampler_start(&sample->logs, err) < 0 || loop_sleep(loop, LEAD_MS, err) < 0)
		return -1;
	sample->is_counting = true;
	if (sampler_has_agent(&sample->logs) && loop_sleep(loop, sample->request->duration_ms, err) < 0)
		return -1;
	sampler_stop(&sample->logs);
	sample->writes->reads.is_known = sampler_has_agent(&sample->logs);
	return 0;
}

int sample_writes(struct consul_cluster *cluster, struct cluster_state *state, const struct sample_request *request,
                  struct writes *ret_writes, struct gaps *gaps, struct err *err)
{
	_cleanup_(release_sample) struct sample sample = { .cluster = cluster,
		                                           .request = request,
		                                           .writes = ret_writes,
		                                           .gaps = gaps,
		                                           .checks = cJSON_CreateObject() };
	_cleanup_free_ char *failures = NULL;

	sample.logs = (struct sampler){ .cluster = cluster, .take_line = take_line, .context = &sample };
	if (choose_watched(&sample, state, err) < 0 || sampler_probe(&sample.logs, err) < 0 ||
	    sampler_ask(&sample.logs, CHECKS_PATH, take_first_checks, err) < 0 ||
	    read_index(&sample, &sample.start_index, err) < 0)
		return -1;
	sample.start_ms = clock_monotonic_ms();
	if (watch_logs(&sample, err) < 0 || read_rates(&sample, err) < 0 || read_metrics(&sample, state, err) < 0 ||
	    sampler_ask(&sample.logs, CHECKS_PATH, take_last_checks, err) < 0 || read_catalog_checks(&sample, err) < 0)
		return -1;
	failures = sampler_failures(&sample.logs);
	if (failures)
		gaps_skip(gaps, GAP_USAGE, NULL, "requests through %s", failures);
	writes_add_gaps(ret_writes, gaps);
	writes_rank(ret_writes);
	return senders_identify(cluster, ret_writes, gaps, err);
}
