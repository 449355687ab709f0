/* See include/cmd/common/choose_server.h. */
#include "cmd/common/choose_server.h"

#include "consul/agent/permission_error.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

static bool is_running(const struct server *server)
{
	return server->container && server->container->running;
}

static const struct server *find_answering(const struct snapshot *snapshot)
{
	const struct server *found = NULL;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];

		if (!is_running(server) || !server->view.self_known)
			continue;
		if (server->view.self.role == RAFT_LEADER)
			return server;
		found = found ? found : server;
	}
	return found;
}

static const struct server *find_refusing(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		if (is_running(&snapshot->servers[i]) && refusal_first(&snapshot->servers[i].view))
			return &snapshot->servers[i];
	return NULL;
}

int pick_fail_unknown(const struct snapshot *snapshot, const char *pod, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; i < snapshot->server_count; i++)
		strv_add(&names, snapshot->servers[i].name);
	list = list_names(&names);
	err_set(err, ERR_NOT_FOUND, "no server is named \"%s\" in namespace %s", pod, snapshot->namespace_name);
	return names.count > 0 ? err_hint(err, "the servers are %s", list) : -1;
}

static int fail_silent(const struct snapshot *snapshot, struct err *err)
{
	_cleanup_free_ char *why = NULL;
	const struct err *cause = NULL;

	for (size_t i = 0; i < snapshot->server_count && !cause; i++)
		cause = view_first_err(&snapshot->servers[i].view);
	why = cause ? refusal_words(cause) : NULL;
	err_set(err, ERR_UNAVAILABLE, "no Consul server of %s in namespace %s answers%s%s", snapshot->set.name,
	        snapshot->namespace_name, why ? ": " : "", why ? why : "");
	return where_hint_command(err, snapshot_where(snapshot), "to see why", "health");
}

static int pick(const struct cmd_context *context, const char *pod, bool may_refuse, struct snapshot *ret_snapshot,
                const struct server **ret_server, struct err *err)
{
	int64_t patience_ms = global_timeout_ms(context->global, HANDLE_OBSERVE_MS);
	struct handle *handle = NULL;
	const struct server *server;

	if (connect_open(context, &handle, err) < 0 ||
	    handle_observe(handle, OBSERVE_ANY_WORKLOAD, patience_ms, ret_snapshot, err) < 0)
		return -1;
	server = pod ? snapshot_server_by_name(ret_snapshot, pod) : find_answering(ret_snapshot);
	if (!server && !pod && may_refuse)
		server = find_refusing(ret_snapshot);
	if (!server && pod)
		return pick_fail_unknown(ret_snapshot, pod, err);
	if (!server)
		return fail_silent(ret_snapshot, err);
	if (!is_running(server))
		return err_set(err, ERR_UNAVAILABLE, "the Consul container of pod %s does not run", server->name);
	connect_tell_found(context, ret_snapshot);
	*ret_server = server;
	return 0;
}

int pick_server(const struct cmd_context *context, const char *pod, struct snapshot *ret_snapshot,
                const struct server **ret_server, struct err *err)
{
	return pick(context, pod, false, ret_snapshot, ret_server, err);
}

int pick_server_for_user(const struct cmd_context *context, const char *pod, struct snapshot *ret_snapshot,
                         const struct server **ret_server, struct err *err)
{
	return pick(context, pod, true, ret_snapshot, ret_server, err);
}
