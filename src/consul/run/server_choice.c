#include "consul/run/server_choice.h"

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

int server_hint_names(const struct cluster_state *state, struct err *err)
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

int server_fail_unknown(const struct cluster_state *state, const char *pod, struct err *err)
{
	err_set(err, ERR_NOT_FOUND, "no server is named \"%s\" in namespace %s", pod, state->namespace_name);
	return server_hint_names(state, err);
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

int server_fail_no_leader(const struct cluster_state *state, struct err *err)
{
	if (!find_answering(state))
		return fail_silent(state, err);
	err_set(err, ERR_UNAVAILABLE, "none of the responding servers is the leader");
	return printed_hint_command(err, cluster_state_target(state), "to see why", "health");
}

int server_choose(struct consul_cluster *cluster, struct server_choice choice, const struct progress *progress,
                  struct cluster_state *ret_state, const struct server **ret_server, struct err *err)
{
	const int64_t timeout_ms = cluster_timeout_ms(cluster, CLUSTER_OBSERVE_MS);
	const struct server *server;

	if (cluster_observe(cluster, OBSERVE_ANY_WORKLOAD | choice.wants, timeout_ms, ret_state, err) < 0)
		return -1;
	server = choice.pod ? cluster_state_server_by_name(ret_state, choice.pod) : find_answering(ret_state);
	if (!server && choice.pod)
		return server_fail_unknown(ret_state, choice.pod, err);
	if (!server && choice.accepts_denial)
		server = find_refusing(ret_state);
	if (!server)
		return fail_silent(ret_state, err);
	if (!is_running(server))
		return err_set(err, ERR_UNAVAILABLE, "the Consul container of pod %s is not running", server->name);
	progress_found(progress, ret_state);
	*ret_server = server;
	return 0;
}
