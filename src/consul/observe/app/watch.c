/* This file watches the requests and connections of the application's pods at the servers and agents. */
#include "consul/observe/diagnostics/connections.h"
#include "observer.h"
#include "util/clock.h"
#include "util/json.h"

/* These times cover a full cycle of an application that sends requests every second, or every five seconds. */
#define SHORTEST_MS ((int64_t)1300)
#define LONGEST_MS  ((int64_t)6000)
/* This time applies if the application is known to have a slower cycle, or if its pods compete for a lock. */
#define PATIENT_MS ((int64_t)17000)

/* Returns the entry of the application's pod in which the agent runs, or NULL. */
static struct app_traffic *host_of(const struct app *app, const struct sampled *agent)
{
	ARRAY_FOR_EACH (traffic, app->watch.pods, app->watch.count)
		if (str_equal(json_string_at(traffic->pod, "metadata.name"), agent->target.name) &&
		    str_equal(app->reference.namespace_name, agent->target.pod.namespace_name))
			return traffic;
	return NULL;
}

static void take_line(void *context, const struct sampled *agent, const char *line)
{
	struct app *app = context;

	app_watch_take_line(&app->watch, agent->target.name, host_of(app, agent), line);
}

static bool is_on_node_of(const struct app *app, const char *node)
{
	ARRAY_FOR_EACH (traffic, app->watch.pods, app->watch.count)
		if (str_equal(json_string_at(traffic->pod, "spec.nodeName"), node))
			return true;
	return false;
}

static void add_agent(const struct app *app, struct sampler *sampler, const char *namespace_name, const char *pod)
{
	struct sampled *agent;

	ARRAY_FOR_EACH (known, sampler->agents, sampler->count)
		if (str_equal(known->target.name, pod) && str_equal(known->target.pod.namespace_name, namespace_name))
			return;
	agent = sampler_add_agent(sampler, pod, namespace_name, pod);
	if (sampler->count > SAMPLER_AGENTS_MAX)
		err_set(&agent->err, ERR_TOO_LARGE, "at most %zu agents are watched", SAMPLER_AGENTS_MAX);
	if (app->probe.leader.json && pod_runs_client_agent(app->route.pod))
		agent->endpoint = (struct agent_endpoint){ .port = (uint16_t)app->route.target_port,
			                                   .https = app->settings.uses_tls };
	/* A sidecar that must not get the user's token gets the token that its own pod already has. */
	if (agent->token && host_of(app, agent) && app->token_text)
		agent->token = app->token_text;
}

/* Adds the servers, the sidecars, the agents behind the application's address, and the agents on its nodes. */
static void add_agents(const struct app_observer *observer, struct sampler *sampler)
{
	const struct app *app = observer->app;
	const struct cluster_state *state = observer->state;
	const cJSON *const lists[] = { app->pods, app->route.pods };

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (agent_view_answered(&server->view))
			sampler_add_server(sampler, server);
	ARRAY_FOR_EACH (list, lists, ARRAY_SIZE(lists))
		JSON_FOR_EACH (pod, *list)
			if (route_leads_to_member(&(struct app_route){ .pod = pod }, state) &&
			    pod_agent_container(pod) && (!app->route.is_node_local || pod == app->route.pod))
				add_agent(app, sampler, json_string_at(pod, "metadata.namespace"),
				          json_string_at(pod, "metadata.name"));
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (workload->component == COMPONENT_AGENT && pod->wanted_node && pod->ready &&
			    is_on_node_of(app, pod->node))
				add_agent(app, sampler, workload->namespace_name, pod->name);
}

int app_start_watch(const struct app_observer *observer, struct sampler *sampler, struct err *err)
{
	struct app *app = observer->app;

	*sampler = (struct sampler){ .cluster = observer->cluster, .take_line = take_line, .context = app };
	JSON_FOR_EACH (pod, app->pods)
		if (app_pod_is_active(pod) && json_at(pod, "status.podIP") &&
		    !json_bool_at(pod, "spec.hostNetwork", false))
			ARRAY_PUSH(app->watch.pods, app->watch.count)->pod = pod;
	if (app_has_node_address(app))
		gaps_skip(&app->watch.gaps, GAP_CLIENTS, NULL,
		          "cannot identify the requests of a pod with hostNetwork");
	else if (app->watch.count == 0)
		gaps_skip(&app->watch.gaps, GAP_CLIENTS, NULL, "no pod is running");
	else if (access_via(&observer->cluster->access) == VIA_EXEC)
		gaps_skip(&app->watch.gaps, GAP_CLIENTS, NULL,
		          "watching needs port forwarding, which --via exec disables");
	else if (!app_uses_other_cluster(app, observer->state) && !app_is_server(app, observer->state))
		add_agents(observer, sampler);
	return sampler_probe(sampler, err) < 0 ? -1 : sampler_start(sampler, err);
}

static void take_connections(struct app *app, const struct pod_command *command)
{
	_cleanup_strv_ struct strv clients = STRV_INIT;
	const int64_t port = app->probe.leader.json ? app->route.target_port : 0;

	connections_add_clients(buf_text(&command->output), port, &clients);
	ARRAY_FOR_EACH (client, clients.items, clients.count) {
		struct app_traffic *traffic = app_watch_find(&app->watch, *client);

		if (traffic && traffic->connections++ == 0)
			replace_string(&traffic->agent, xstrdup(command->server->name));
	}
	if (command->err.kind == ERR_FORBIDDEN)
		gaps_skip(&app->watch.gaps, GAP_CLIENTS, NULL,
		          "cannot list open connections: permission denied (pods/exec)");
	else if (command->exit_code != 0)
		gaps_skip(&app->watch.gaps, GAP_CLIENTS, NULL, "cannot list the open connections of %s",
		          command->server->name);
}

/* Consul logs a blocking query only when it ends. Sidecars are skipped, because nothing may start in those pods. */
static int read_connections(const struct app_observer *observer, const struct sampler *sampler, struct err *err)
{
	_cleanup_free_ struct pod_command *commands = xcalloc(sampler->count + 1, sizeof(*commands));
	size_t count = 0;
	int status;

	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count)
		if (!host_of(observer->app, agent) && (!err_is_set(&agent->err) || agent->err.kind == ERR_FORBIDDEN))
			commands[count++] = connections_command(&agent->target);
	status = pod_run_all(observer->cluster->client, commands, count,
	                     cluster_deadline(observer->cluster, REQUEST_VERDICT), err);
	ARRAY_FOR_EACH (command, commands, count) {
		take_connections(observer->app, command);
		pod_command_release(command);
	}
	return status;
}

/* With ACLs, an open connection is not enough, because only a request shows what the token must be allowed to do. */
static bool has_seen_enough(const struct app_observer *observer)
{
	const size_t contenders = app_watch_count_contenders(&observer->app->watch, NULL);

	if (contenders > 0 && contenders < observer->app->watch.count)
		return false;
	ARRAY_FOR_EACH (traffic, observer->app->watch.pods, observer->app->watch.count)
		if (app_has_acls(observer->state) ? traffic->succeeded + traffic->failed == 0 : !traffic->agent)
			return false;
	return true;
}

/* The watch takes at most half of the time that is left of --timeout. */
static int wait_for_requests(const struct app_observer *observer, const struct sampler *sampler, int64_t longest_ms,
                             struct err *err)
{
	const int64_t limit_ms = (observer->cluster->deadline_ms - sampler->started_ms) / 2;
	int64_t *elapsed_ms = &observer->app->watch.duration_ms;

	while (sampler_has_agent(sampler)) {
		if (loop_sleep(kube_client_loop(observer->cluster->client), 50, err) < 0)
			return -1;
		*elapsed_ms = clock_monotonic_ms() - sampler->started_ms;
		if (*elapsed_ms >= (has_seen_enough(observer) ? SHORTEST_MS : longest_ms) || *elapsed_ms >= limit_ms)
			break;
	}
	return 0;
}

static int64_t longest_watch_ms(const struct app *app)
{
	const int64_t cycle_ms = 1000 * app_log_last_pause(&app->log) + LONGEST_MS / 3;

	if (cycle_ms > LONGEST_MS && cycle_ms <= PATIENT_MS)
		return cycle_ms;
	return app_watch_count_contenders(&app->watch, NULL) > 0 ? PATIENT_MS : LONGEST_MS;
}

/* The watch continues for a moment, because a pod may have acquired the lock just before the plugin read it. */
static int read_content(const struct app_observer *observer, const struct sampler *sampler, struct err *err)
{
	struct app_watch *watch = &observer->app->watch;

	if (app_read_content(observer, sampler, err) < 0)
		return -1;
	if (watch->content.lock.path && loop_sleep(kube_client_loop(observer->cluster->client), SHORTEST_MS, err) < 0)
		return -1;
	if (watch->content.lock.path && app_watch_has_session(watch, watch->content.lock.session))
		app_lock_release(&watch->content.lock);
	return 0;
}

int app_finish_watch(const struct app_observer *observer, struct sampler *sampler, struct err *err)
{
	_cleanup_free_ char *failures = NULL;

	if (wait_for_requests(observer, sampler, LONGEST_MS / 3, err) < 0)
		return -1;
	if (!has_seen_enough(observer) &&
	    (read_connections(observer, sampler, err) < 0 || wait_for_requests(observer, sampler, LONGEST_MS, err) < 0))
		return -1;
	if (!has_seen_enough(observer) &&
	    wait_for_requests(observer, sampler, longest_watch_ms(observer->app), err) < 0)
		return -1;
	if (read_content(observer, sampler, err) < 0)
		return -1;
	sampler_stop(sampler);
	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count)
		if (agent->token && agent->stream.http_status == 403 && host_of(observer->app, agent))
			replace_string(&agent->err.message,
			               xstrdup("the application's token needs agent:read for its sidecar"));
	failures = sampler_failures(sampler);
	if (failures)
		gaps_skip(&observer->app->watch.gaps, GAP_CLIENTS, NULL, "cannot watch %s", failures);
	if (failures && !app_watch_total(&observer->app->watch).agent)
		observer->app->watch.duration_ms = 0;
	return 0;
}
