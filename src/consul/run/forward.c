#include "consul/run/forward.h"

#include "consul/model/ports.h"
#include "consul/run/server_choice.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/json.h"

/*
 * This is the interval for polling the pod and for trying to find another server. A server that is leaving keeps
 * responding for 5 more seconds, so this interval leaves time to switch before the server stops.
 */
#define INTERVAL_MS ((int64_t)1000)

static int ask(struct forward *forward, const struct server *server, const struct agent_settings *agent,
               struct agent_call *call, struct err *err)
{
	call->endpoint = forward->endpoint = agent_endpoint_of(agent);
	return agent_call(forward->cluster->client, server, NULL, call,
	                  kube_deadline(forward->cluster->client, REQUEST_VERDICT, CLOCK_NEVER), err);
}

int forward_choose(struct forward *forward, struct agent_call *call, struct cluster_state *ret_state,
                   const struct server **ret_server, struct err *err)
{
	_cleanup_err_ struct err no_plain = ERR_INIT;
	struct agent_settings plain;

	if (server_choose(forward->cluster, SERVER_FOR_USER(forward->pod), &forward->progress, ret_state, ret_server,
	                  err) < 0)
		return -1;
	forward->server = xstrdup((*ret_server)->name);
	plain = (*ret_server)->agent;
	plain.prefers_https = false;
	plain.http_port = plain.http_port > 0 ? plain.http_port : PORT_HTTP;
	if (ask(forward, *ret_server, &plain, call, &no_plain) == 0)
		return 0;
	if (no_plain.kind == ERR_INTERRUPTED || no_plain.kind == ERR_FORBIDDEN)
		return err_move(err, &no_plain);
	return ask(forward, *ret_server, &(*ret_server)->agent, call, err);
}

static void on_failure(void *context, const struct err *err)
{
	struct forward *forward = context;

	if (!forward->has_failed)
		progress_notify(&forward->progress, "%s", err->message);
	forward->has_failed = true;
}

int forward_open(struct forward *forward, uint16_t local_port, struct err *err)
{
	const struct kube_local_port_options options = {
		.namespace_name = forward->cluster->namespace_name,
		.pod = forward->server,
		.port = forward->endpoint.port,
		.local_port = local_port,
		.on_failure = on_failure,
		.context = forward,
	};

	return kube_local_port_open(forward->cluster->client, &options, &forward->port, err);
}

char *forward_address(const struct forward *forward)
{
	return xasprintf("%s://127.0.0.1:%u", forward->endpoint.https ? "https" : "http",
	                 kube_local_port_number(forward->port));
}

static bool is_going(const struct forward *forward)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, forward->cluster->namespace_name, forward->server);
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *pod = NULL;

	if (kube_client_get(forward->cluster->client, path,
	                    kube_deadline(forward->cluster->client, REQUEST_VERDICT, CLOCK_NEVER), &pod, &failure) < 0)
		return failure.kind == ERR_NOT_FOUND;
	return json_at(pod, "metadata.deletionTimestamp") != NULL;
}

/* Selects a server again, and forwards the local port to that server. Changes nothing if no server can be selected. */
static void find_another(struct forward *forward)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err ignored = ERR_INIT;
	const struct server *server;

	if (server_choose(forward->cluster, SERVER_FOR_USER(forward->pod), &forward->progress, &state, &server,
	                  &ignored) < 0)
		return;
	if (forward->has_failed || !str_equal(server->name, forward->server))
		progress_notify(&forward->progress, "Connected to %s.", server->name);
	replace_string(&forward->server, xstrdup(server->name));
	kube_local_port_aim(forward->port, server->name);
	forward->has_failed = false;
}

static bool has_failed(void *context)
{
	const struct forward *forward = context;

	return forward->has_failed;
}

void forward_serve(struct forward *forward, struct err *err)
{
	struct loop *loop = kube_client_loop(forward->cluster->client);

	while (loop_run(loop, has_failed, forward, clock_monotonic_ms() + INTERVAL_MS, err) == 0 ||
	       err->kind == ERR_TIMEOUT) {
		err_release(err);
		if (!forward->has_failed && (forward->pod || !is_going(forward)))
			continue;
		find_another(forward);
		if (cluster_sleep(forward->cluster, INTERVAL_MS, err) < 0)
			return;
	}
}

void forward_release(struct forward *forward)
{
	kube_local_port_free(forward->port);
	free(forward->server);
}
