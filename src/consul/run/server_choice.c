#include "cmd/common/choose_server.h"

#include "consul/model/errors/permission_error.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

static bool is_running(const struct server *server)
{
	return server->container && server->container->running;
}

static const struct server *find_answering(const struct cluster_state *state)
{
	const struct server *found = NULL;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!is_running(server) || !server->view.self_known)
			continue;
		if (server->view.self.role == RAFT_LEADER && !server->pod.deleting)
			return server;
		found = found && !found->pod.deleting ? found : server;
	}
	return found;
}

static const struct server *find_refusing(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (is_running(&state->servers[i]) && !state->servers[i].pod.deleting &&
		    permission_error_first(&state->servers[i].view))
			return &state->servers[i];
	return NULL;
}

int choose_hint_servers(const struct cluster_state *state, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; i < state->server_count; i++)
		strv_add(&names, state->servers[i].name);
	list = list_names(&names);
	if (names.count == 1)
		return err_hint(err, "the only server is %s", list);
	return names.count > 0 ? err_hint(err, "the servers are %s", list) : -1;
}

int choose_fail_unknown(const struct cluster_state *state, const char *pod, struct err *err)
{
	err_set(err, ERR_NOT_FOUND, "no server is named \"%s\" in namespace %s", pod, state->namespace_name);
	return choose_hint_servers(state, err);
}

static int fail_silent(const struct cluster_state *state, struct err *err)
{
	_cleanup_free_ char *why = NULL;
	const struct err *cause = NULL;

	for (size_t i = 0; i < state->server_count && !cause; i++)
		cause = agent_view_first_err(&state->servers[i].view);
	why = cause ? permission_error_message(cause) : NULL;
	err_set(err, ERR_UNAVAILABLE, "no Consul server of %s in namespace %s responds%s%s", state->set.name,
	        state->namespace_name, why ? ": " : "", why ? why : "");
	return printed_hint_command(err, cluster_state_target(state), "to see why", "health");
}

static int pick(const struct cmd_context *context, const char *pod, bool may_refuse, unsigned wants,
                struct cluster_state *ret_state, const struct server **ret_server, struct err *err)
{
	int64_t timeout_ms = global_timeout_ms(context->global, CLUSTER_OBSERVE_MS);
	struct consul_cluster *cluster = NULL;
	const struct server *server;

	if (connect_open(context, &cluster, err) < 0 ||
	    cluster_observe(cluster, OBSERVE_ANY_WORKLOAD | wants, timeout_ms, ret_state, err) < 0)
		return -1;
	server = pod ? cluster_state_server_by_name(ret_state, pod) : find_answering(ret_state);
	if (!server && !pod && may_refuse)
		server = find_refusing(ret_state);
	if (!server && pod)
		return choose_fail_unknown(ret_state, pod, err);
	if (!server)
		return fail_silent(ret_state, err);
	if (!is_running(server))
		return err_set(err, ERR_UNAVAILABLE, "the Consul container of pod %s is not running", server->name);
	connect_notify_found(context, ret_state);
	*ret_server = server;
	return 0;
}

int choose_server(const struct cmd_context *context, const char *pod, struct cluster_state *ret_state,
                  const struct server **ret_server, struct err *err)
{
	return pick(context, pod, false, 0, ret_state, ret_server, err);
}

int choose_server_for_user(const struct cmd_context *context, const char *pod, struct cluster_state *ret_state,
                           const struct server **ret_server, struct err *err)
{
	return pick(context, pod, true, 0, ret_state, ret_server, err);
}

int choose_server_observing(const struct cmd_context *context, unsigned wants, struct cluster_state *ret_state,
                            const struct server **ret_server, struct err *err)
{
	return pick(context, NULL, true, wants, ret_state, ret_server, err);
}
