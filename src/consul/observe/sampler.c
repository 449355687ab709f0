#include "consul/observe/sampler.h"

#include "consul/model/ports.h"
#include "util/clock.h"
#include "util/format.h"

#define LOG_LINE_MAX ((size_t)64 * 1024)

static struct sampled *add_sampled(struct sampler *sampler, const char *name)
{
	struct sampled *agent = ARRAY_PUSH(sampler->agents, sampler->count);

	*agent = (struct sampled){
		.sampler = sampler, .name = name, .stream = KUBE_TUNNEL_CALL_INIT, .line = BUF_INIT(LOG_LINE_MAX)
	};
	return agent;
}

void sampler_add_server(struct sampler *sampler, const struct server *server)
{
	struct sampled *agent = add_sampled(sampler, server->view.self.name ? server->view.self.name : server->name);

	agent->is_server = true;
	agent->target = *server;
	agent->endpoint = agent_endpoint_of(&server->agent);
}

struct sampled *sampler_add_agent(struct sampler *sampler, const char *name, const char *namespace_name,
                                  const char *pod)
{
	static const struct kube_container any_container;
	struct sampled *agent = add_sampled(sampler, name);

	agent->target = (struct server){ .has_pod = true,
		                         .pod = { .name = xstrdup(pod), .namespace_name = xstrdup(namespace_name) },
		                         .container = &any_container };
	agent->target.name = agent->target.pod.name;
	agent->endpoint = (struct agent_endpoint){ .port = PORT_HTTP };
	agent->token = str_equal(namespace_name, sampler->cluster->namespace_name) ? NULL : "";
	return agent;
}

int sampler_ask(struct sampler *sampler, const char *path, void (*take)(struct sampled *agent, struct agent_call *call),
                struct err *err)
{
	_cleanup_free_ struct agent_call *calls = xcalloc(sampler->count + 1, sizeof(*calls));
	int status;

	for (size_t i = 0; i < sampler->count; i++) {
		const struct sampled *agent = &sampler->agents[i];

		if (!err_is_set(&agent->err))
			calls[i] = (struct agent_call)AGENT_CALL(.server = &agent->target, .path = path,
			                                         .endpoint = agent->endpoint, .token = agent->token);
	}
	status = agent_call_all(sampler->cluster->client, &sampler->cluster->access, calls, sampler->count,
	                        cluster_deadline(sampler->cluster, REQUEST_VERDICT), err);
	for (size_t i = 0; status == 0 && i < sampler->count; i++)
		if (calls[i].path)
			take(&sampler->agents[i], &calls[i]);
	agent_calls_release(calls, sampler->count);
	return status;
}

static void take_probe(struct sampled *agent, struct agent_call *call)
{
	if (!agent->is_server && err_with_cause(&call->err, ERR_CAUSE_PORT_CLOSED))
		agent->endpoint = (struct agent_endpoint){ .port = PORT_HTTPS, .https = true };
	else if (call->err.kind == ERR_FORBIDDEN)
		err_set(&agent->err, ERR_FORBIDDEN, "permission denied (pods/portforward)");
	else
		err_move(&agent->err, &call->err);
}

int sampler_probe(struct sampler *sampler, struct err *err)
{
	return sampler_ask(sampler, AGENT_ANY_PATH, take_probe, err);
}

/*
 * Receives a chunk of an agent's log, as a kube_sink. If a line exceeds the buffer, its start is dropped, and the rest
 * is then ignored as invalid JSON.
 */
static int take_log(void *context, const void *data, size_t length, struct err *err)
{
	struct sampled *agent = context;
	const char *at = data, *end = at + length;

	(void)err;
	while (at < end) {
		const char *newline = memchr(at, '\n', (size_t)(end - at));

		if (buf_add(&agent->line, at, (size_t)((newline ? newline : end) - at)) < 0)
			buf_clear(&agent->line);
		if (!newline)
			break;
		agent->sampler->take_line(agent->sampler->context, agent, buf_text(&agent->line));
		buf_clear(&agent->line);
		at = newline + 1;
	}
	return 0;
}

/* The stream is endless, so every end is a failure. */
static void take_end(void *context, struct kube_tunnel_call *call)
{
	struct sampled *agent = context;

	if (err_is_set(&agent->err) || err_move(&agent->err, &call->err) < 0)
		return;
	if (call->http_status == 403 && agent->token)
		err_set(&agent->err, ERR_FORBIDDEN,
		        "the agent requires an ACL token, but the plugin does not send the token to pods outside the "
		        "servers' namespace");
	else if (call->http_status == 403)
		err_set(&agent->err, ERR_FORBIDDEN, "the ACL token needs agent:read");
	else
		err_set(&agent->err, ERR_FAILED, "the log stream ended early with HTTP status %ld", call->http_status);
}

static bool is_opening(const struct sampled *agent)
{
	return !err_is_set(&agent->err) && agent->stream.answered_at == 0;
}

static bool has_started(void *context)
{
	const struct sampler *sampler = context;

	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count)
		if (is_opening(agent))
			return false;
	return true;
}

int sampler_start(struct sampler *sampler, struct err *err)
{
	const struct consul_cluster *cluster = sampler->cluster;
	_cleanup_err_ struct err failure = ERR_INIT;

	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count) {
		const char *token = agent->token ? agent->token : access_token(&cluster->access);
		const struct kube_tunnel_options options =
		    agent_tunnel_options(&agent->target.pod, agent->endpoint, str_is_empty(token) ? NULL : token);

		if (err_is_set(&agent->err))
			continue;
		agent->tunnel = kube_tunnel_open(cluster->client, &options);
		agent->stream.path = "/v1/agent/monitor?loglevel=debug&logjson=true";
		agent->stream.sink = take_log;
		agent->stream.sink_context = agent;
		kube_tunnel_start(agent->tunnel, &agent->stream, CLOCK_NEVER, take_end, agent);
	}
	if (loop_run(kube_client_loop(cluster->client), has_started, sampler,
	             cluster_deadline(cluster, REQUEST_VERDICT), &failure) < 0 &&
	    failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count)
		if (is_opening(agent))
			err_set(&agent->err, ERR_TIMEOUT, "the log stream did not open in time");
	sampler->started_ms = clock_monotonic_ms();
	return 0;
}

void sampler_stop(struct sampler *sampler)
{
	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count)
		kube_tunnel_free(TAKE(agent->tunnel));
}

bool sampler_has_agent(const struct sampler *sampler)
{
	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count)
		if (!err_is_set(&agent->err))
			return true;
	return false;
}

char *sampler_failures(const struct sampler *sampler)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	const char *reason = NULL;

	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count)
		if (err_is_set(&agent->err)) {
			strv_add(&names, agent->name);
			reason = reason ? reason : agent->err.message;
		}
	list = list_names(&names);
	return reason ? xasprintf("%s: %s", list, reason) : NULL;
}

void sampler_release(struct sampler *sampler)
{
	sampler_stop(sampler);
	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count) {
		if (!agent->is_server)
			kube_pod_release(&agent->target.pod);
		kube_tunnel_call_release(&agent->stream);
		buf_release(&agent->line);
		err_release(&agent->err);
	}
	free(sampler->agents);
}
