/* This file sends the diagnostic queries that depend on the servers' first responses. */
#include "consul/observe/diagnostics/diagnostics.h"

#include <string.h>

#include "consul/agent/http.h"
#include "consul/agent/query_transport.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "consul/model/errors/permission_error.h"
#include "consul/model/ports.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define WATCH_EVERY_MS ((int64_t)250)

bool diagnostics_can_read(const struct server *server)
{
	return server->container && server->container->running && !server->pod.node_lost;
}

/* ------------------------------------------------------------------------------------------ questions */

/* Fails unless the call received a response with status 200. */
static int check_answer(struct agent_call *call, struct err *err)
{
	_cleanup_free_ char *words = NULL;

	if (err_is_set(&call->err) || call->http_status == 200)
		return err_move(err, &call->err);
	words = agent_message(call);
	err_set(err, call->http_status >= 429 ? ERR_UNAVAILABLE : ERR_FAILED,
	        "Consul responded to %s with HTTP %ld: %s", call->path, call->http_status, words);
	return err_set_cause(err, agent_status_cause(call->http_status), NULL);
}

/*
 * Calls agent_call_all for one server that has already responded. If the server was reached through exec, every call
 * gets an error, because the CLI has no equivalent commands.
 */
static int ask_one(struct kube_client *client, const struct access *access, struct agent_call *calls, size_t count,
                   int64_t deadline_ms, struct err *err)
{
	const struct server *server = calls[0].server;

	if (server->view.via == VIA_TUNNEL)
		return agent_call_all(client, access, calls, count, deadline_ms, err);
	for (size_t i = 0; i < count; i++)
		err_set(&calls[i].err, ERR_FAILED, "this requires a tunnel, but %s was queried through exec",
		        server->name);
	return 0;
}

/* -------------------------------------------------------------------------------- too many connections */

static bool says_connection_limit(const struct err *err)
{
	return err->message && (strstr(err->message, "too many concurrent connections") ||
	                        err_with_cause(err, ERR_CAUSE_TOO_MANY) || strstr(err->message, "response code: 429"));
}

/*
 * Returns whether err may be caused by the connection limit. On the HTTPS port, Consul closes a connection over the
 * limit without sending a response.
 */
static bool may_be_at_limit(const struct err *err)
{
	return says_connection_limit(err) ||
	       (err->kind == ERR_UNREACHABLE && err->message &&
	        (strstr(err->message, "SSL") || strstr(err->message, "connection reset")) &&
	        !strstr(err->message, "certificate") && !strstr(err->message, "wrong version"));
}

static bool any_plane(const struct agent_view *view, bool (*has)(const struct err *err))
{
	return has(&view->self_err) || has(&view->members_err) || has(&view->peers_err);
}

/*
 * Sets at_connection_limit for each server. On the HTTPS port, a server at its limit just closes the connection, which
 * can also have other causes. After such a failure, the function therefore sends a request to the plain HTTP port. That
 * port shares the limit, and reports it explicitly.
 */
static int find_connection_limit(struct kube_client *client, const struct access *access, struct cluster_state *state,
                                 int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct agent_call *calls = xcalloc(state->server_count + 1, sizeof(*calls));
	int status;

	for (size_t i = 0; i < state->server_count; i++) {
		struct server *server = &state->servers[i];
		uint16_t port = (uint16_t)(server->agent.http_port > 0 ? server->agent.http_port : PORT_HTTP);

		server->view.at_connection_limit = any_plane(&server->view, says_connection_limit);
		if (!server->view.at_connection_limit && access->via != VIA_EXEC &&
		    any_plane(&server->view, may_be_at_limit))
			calls[i] =
			    (struct agent_call){ .server = server, .path = AGENT_ANY_PATH, .endpoint.port = port };
	}
	status = agent_call_all(client, NULL, calls, state->server_count, deadline_ms, err);
	for (size_t i = 0; i < state->server_count; i++) {
		_cleanup_err_ struct err failure = ERR_INIT;

		if (calls[i].path && check_answer(&calls[i], &failure) < 0)
			state->servers[i].view.at_connection_limit = says_connection_limit(&failure);
	}
	agent_calls_release(calls, state->server_count);
	return status;
}

/* Holds the state of one server while it is queried again through its pod's IP address. */
struct exec_retry {
	struct server *server;
	struct agent_settings agent; /* A shallow copy of the server's settings. */
	struct agent_view view;
};

static void retry_by_exec(struct exec_retry *retry)
{
	struct agent_view *view = &retry->server->view;
	bool at_connection_limit = view->at_connection_limit;

	if (retry->view.self_known) {
		/*
		 * The retry succeeded, and it came from the pod's IP address instead of the loopback address. Consul
		 * limits connections for each client address. If Consul closed the first connection without a response,
		 * that limit was therefore the cause.
		 */
		at_connection_limit = at_connection_limit || !view->self_known;
		agent_view_release(view);
		*view = retry->view;
	} else {
		agent_view_release(&retry->view);
	}
	view->at_connection_limit = at_connection_limit;
}

int diagnostics_ask_connection_limit(struct kube_client *client, const struct access *access,
                                     struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct exec_retry *retries = xcalloc(state->server_count + 1, sizeof(*retries));
	_cleanup_free_ struct query_target *targets = xcalloc(state->server_count + 1, sizeof(*targets));
	struct access by_exec = *access; /* A shallow copy. */
	size_t count = 0;
	int status = 0;

	if (find_connection_limit(client, access, state, deadline_ms, err) < 0)
		return -1;
	by_exec.via = VIA_EXEC;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		struct exec_retry *retry = &retries[count];

		if (!any_plane(&server->view, may_be_at_limit) || access->via == VIA_TUNNEL || !server->pod.ip)
			continue;
		*retry = (struct exec_retry){ .server = server, .agent = server->agent, .view = AGENT_VIEW_INIT };
		retry->agent.on_pod_address = retry->agent.cli_needs_address = true;
		/*
		 * The retry prefers HTTPS, because an agent with HTTPS often serves plain HTTP only on the loopback
		 * address.
		 */
		retry->agent.prefers_https = true;
		targets[count++] = (struct query_target){ .pod = &server->pod,
			                                  .container = server->container,
			                                  .agent = &retry->agent,
			                                  .view = &retry->view };
	}
	if (count > 0)
		status = query_servers(client, targets, count, &by_exec, deadline_ms, err);
	for (size_t i = 0; i < count; i++)
		retry_by_exec(&retries[i]);
	return status;
}

/* ------------------------------------------------------------------------------------ without a token */

static cJSON *json_of(const struct agent_call *call)
{
	return call->http_status == 200 ? json_parse_or_null(buf_text(&call->answer), call->answer.len) : NULL;
}

static void take_status(const struct agent_call calls[2], struct status_view *status)
{
	_cleanup_json_ cJSON *leader = json_of(&calls[0]), *peers = json_of(&calls[1]);

	if (!cJSON_IsString(leader) || !(cJSON_IsArray(peers) || cJSON_IsNull(peers)))
		return;
	status->known = true;
	status->leader_address = parse_text_or_null(leader->valuestring);
	JSON_FOR_EACH (peer, peers)
		if (cJSON_IsString(peer))
			strv_take(&status->peers, parse_text(peer->valuestring));
}

int diagnostics_ask_status(struct kube_client *client, const struct access *access, struct cluster_state *state,
                           int64_t deadline_ms, struct err *err)
{
	static const char *const paths[] = { "/v1/status/leader", "/v1/status/peers" };
	const size_t count = 2 * state->server_count;
	_cleanup_free_ struct agent_call *calls = xcalloc(count + 1, sizeof(*calls));
	int status;

	for (size_t i = 0; access->via != VIA_EXEC && i < count; i++) {
		const struct server *server = &state->servers[i / 2];

		if (!server->view.self_known && !server->view.status.known && permission_error_first(&server->view))
			calls[i] = (struct agent_call){ .server = server, .path = paths[i % 2] };
	}
	status = agent_call_all(client, NULL, calls, count, deadline_ms, err);
	for (size_t i = 0; status == 0 && i < state->server_count; i++)
		take_status(&calls[2 * i], &state->servers[i].view.status);
	agent_calls_release(calls, count);
	return status;
}

/* -------------------------------------------------------------------------------------------- commits */

bool diagnostics_may_stall(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	uint64_t committed = leader ? leader->view.self.commit_index : 0;
	size_t voters = 0, ahead = 0;

	if (!leader || leader->view.self.last_log_index <= committed)
		return false;
	for (size_t i = 0; i < leader->view.peer_count; i++)
		voters += leader->view.peers[i].voter;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct peer *peer = server_peer_in(&leader->view, server);
		const struct self *self = &server->view.self;

		if (!peer || !peer->voter || self->last_log_term != leader->view.self.term)
			continue;
		if (self->commit_index > committed)
			return false;
		ahead += self->last_log_index > committed;
	}
	/*
	 * If a majority has stored an uncommitted entry of the current term, the leader is about to commit it. A stall
	 * is therefore possible only without such a majority.
	 */
	return ahead <= voters / 2;
}

static int ask_again(struct kube_client *client, const struct access *access, const struct server *server,
                     int64_t deadline_ms, struct agent_view *ret_view, struct err *err)
{
	struct query_target target = {
		.pod = &server->pod, .container = server->container, .agent = &server->agent, .view = ret_view
	};

	return query_servers(client, &target, 1, access, deadline_ms, err);
}

int diagnostics_watch_commits(struct kube_client *client, const struct access *access, struct cluster_state *state,
                              int64_t deadline_ms, struct err *err)
{
	int64_t begun_ms = clock_monotonic_ms();
	bool stands = diagnostics_may_stall(state);

	while (stands) {
		const struct server *leader = cluster_state_claimed_leader(state);
		_cleanup_(agent_view_release) struct agent_view view = AGENT_VIEW_INIT;
		int64_t watched_ms = clock_monotonic_ms() - begun_ms;

		if (ask_again(client, access, leader, deadline_ms, &view, err) < 0)
			return -1;
		state->diagnostics.stall.is_undecided = !view.self_known;
		stands = view.self_known && view.self.role == RAFT_LEADER && view.self.term == leader->view.self.term &&
		         view.self.commit_index == leader->view.self.commit_index;
		if (stands && watched_ms >= DIAGNOSTICS_STALL_MS) {
			state->diagnostics.stall.watched_ms = watched_ms;
			return 0;
		}
		if (stands && loop_sleep(kube_client_loop(client), WATCH_EVERY_MS, err) < 0)
			return -1;
	}
	return 0;
}

bool diagnostics_is_behind(const struct cluster_state *state, const struct server *server)
{
	const struct peer *own = server_peer_in(&server->view, server);

	if (!own || !own->voter || !server->view.self.leader_address)
		return false;
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self.commit_index > server->view.self.last_log_index)
			return true;
	return false;
}

/*
 * Checks whether a server that appears to be behind still stores Raft entries. Polls the server until its Raft log
 * grows, or until until_ms. A single observation is not enough: the servers respond at different moments, so even a
 * healthy server often appears to be behind. The next response of a healthy server then shows more entries.
 */
static int watch_store(struct kube_client *client, const struct access *access, struct server *server, int64_t until_ms,
                       int64_t deadline_ms, struct err *err)
{
	for (;;) {
		_cleanup_(agent_view_release) struct agent_view view = AGENT_VIEW_INIT;

		if (ask_again(client, access, server, deadline_ms, &view, err) < 0)
			return -1;
		server->diagnostics.stores_nothing = view.self.last_log_index <= server->view.self.last_log_index;
		if (!server->diagnostics.stores_nothing || !view.self_known || clock_monotonic_ms() >= until_ms)
			return 0;
		if (loop_sleep(kube_client_loop(client), WATCH_EVERY_MS, err) < 0)
			return -1;
	}
}

int diagnostics_watch_stores(struct kube_client *client, const struct access *access, struct cluster_state *state,
                             int64_t deadline_ms, struct err *err)
{
	const int64_t until_ms = clock_monotonic_ms() + DIAGNOSTICS_STALL_MS;

	for (size_t i = 0; i < state->server_count; i++)
		if (diagnostics_is_behind(state, &state->servers[i]) &&
		    watch_store(client, access, &state->servers[i], until_ms, deadline_ms, err) < 0)
			return -1;
	return 0;
}

/* ------------------------------------------------------------------------------------ ACL replication */

void diagnostics_take_replication(const char *text, size_t length, struct acl_replication *replication)
{
	_cleanup_json_ cJSON *json = NULL;
	const char *words;

	if (json_parse(text, length, &json, &replication->err) < 0 || !json_bool_at(json, "Enabled", false))
		return;
	words = json_string_at(json, "LastErrorMessage");
	replication->known = true;
	replication->succeeded_at = json_time_at(json, "LastSuccess");
	replication->fails = json_time_at(json, "LastError") > replication->succeeded_at;
	replication->words = str_is_empty(words) ? NULL : str_visible(words, AGENT_SHOWN_BYTES);
}

int diagnostics_ask_replication(struct kube_client *client, const struct access *access, struct cluster_state *state,
                                int64_t deadline_ms, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	struct acl_replication *replication = &state->diagnostics.replication;
	_cleanup_agent_call_ struct agent_call call = { .server = leader, .path = "/v1/acl/replication" };

	/* Only the leader replicates ACLs. If ACLs are disabled, this query makes Consul log an error. */
	if (!leader || !self_is_secondary(&leader->view.self) || leader->view.self.acls_enabled != 1)
		return 0;
	if (ask_one(client, access, &call, 1, deadline_ms, err) < 0)
		return -1;
	if (check_answer(&call, &replication->err) == 0)
		diagnostics_take_replication(buf_text(&call.answer), call.answer.len, replication);
	return 0;
}

/* --------------------------------------------------------------------------------------- service mesh */

/*
 * Returns whether the renewal of the mesh's intermediate CA is overdue. Consul renews it after half of its lifetime, so
 * the renewal is overdue if less than a quarter remains. The limit is a fraction because the whole lifetime may be only
 * a few days.
 */
static bool is_overdue(const char *pem, int64_t now_s)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	return pem && certificate_read(pem, &certificate, &unreadable) == 0 &&
	       certificate.not_after - now_s < (certificate.not_after - certificate.not_before) / 4;
}

void diagnostics_take_mesh(const char *text, size_t length, int64_t now_s, struct certificates *certs)
{
	_cleanup_json_ cJSON *json = NULL;
	const cJSON *roots;

	if (json_parse(text, length, &json, &certs->mesh_err) < 0)
		return;
	roots = json_get(json, "Roots");
	certs->mesh_lacks_root = roots && (cJSON_IsNull(roots) || (cJSON_IsArray(roots) && !roots->child));
	JSON_FOR_EACH (root, roots) {
		const cJSON *intermediates = json_get(root, "IntermediateCerts");
		const char *signer =
		    cJSON_GetStringValue(cJSON_GetArrayItem(intermediates, cJSON_GetArraySize(intermediates) - 1));

		if (!json_bool_at(root, "Active", false))
			continue;
		certificates_add(certs, 1u << CERT_USE_MESH, NULL, NULL, json_string_at(root, "RootCert"),
		                 "Consul's active root");
		if (is_overdue(signer, now_s))
			certificates_add(certs, 1u << CERT_USE_MESH, NULL, NULL, signer, "Consul's intermediate");
	}
}

bool diagnostics_expects_mesh(const struct cluster_state *state, const struct server *server)
{
	const bool is_managed = str_equal(cluster_state_set_of(state, server)->managed_by, MANIFEST_MANAGED_BY);

	/* Servers created by `deploy` declare a gRPC port only if the mesh is enabled. */
	for (size_t i = 0; is_managed && server->container && i < server->container->port_count; i++)
		if (server->container->ports[i].number == PORT_GRPC ||
		    server->container->ports[i].number == PORT_GRPC_TLS)
			return true;
	return server->agent.has_mesh;
}

/* `consul info` reports neither the node name nor whether the mesh is enabled. In that case, the pod spec decides. */
static bool has_mesh_ca(const struct cluster_state *state, const struct server *leader)
{
	return leader->view.self.name ? query_has_mesh(&leader->view) : diagnostics_expects_mesh(state, leader);
}

void diagnostics_take_leaders_mesh(struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	const struct kept_response *mesh = leader && has_mesh_ca(state, leader) ? &leader->view.mesh : NULL;
	struct certificates *certs = &state->diagnostics.certs;

	if (mesh && mesh->known)
		diagnostics_take_mesh(mesh->json, strlen(mesh->json), state->taken_at, certs);
	else if (mesh && err_is_set(&mesh->err))
		err_copy(&certs->mesh_err, &mesh->err);
	else if (mesh && leader->view.via != VIA_TUNNEL)
		err_set(&certs->mesh_err, ERR_FORBIDDEN,
		        "reading it requires port forwarding, but %s responded only through exec", leader->name);
	else if (mesh)
		err_set(&certs->mesh_err, ERR_TIMEOUT, "%s did not respond in time", leader->name);
}
