/* See include/consul/observe/diagnostics.h: further questions to the agents. */
#include "consul/observe/diagnostics.h"

#include <stdlib.h>
#include <string.h>

#include "consul/agent/permission_error.h"
#include "consul/agent/query_transport.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define WATCH_EVERY_MS ((int64_t)250)
#define WORDS_BYTES    300

bool signals_can_read(const struct server *server)
{
	return server->container && server->container->running && !server->pod.node_lost;
}

const struct server *signals_leader(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct view *view = &snapshot->servers[i].view;

		if (view->self_known && view->self.role == RAFT_LEADER)
			return &snapshot->servers[i];
	}
	return NULL;
}

/* ------------------------------------------------------------------------------------------ questions */

/* Up to two GETs through one tunnel. */
struct asking {
	const struct server *server;
	const char *paths[2]; /* NULL: not asked */
	bool is_plain;        /* on the HTTP port, also if the server was asked by HTTPS */
	struct kube_tunnel *tunnel;
	struct kube_tunnel_call calls[2];
};

static void asking_release(struct asking *asking)
{
	for (size_t i = 0; i < ARRAY_SIZE(asking->calls); i++)
		kube_tunnel_call_release(&asking->calls[i]);
}

static void on_answer(void *context, struct kube_tunnel_call *call)
{
	size_t *left = context;
	_cleanup_free_ char *line = NULL, *words = NULL;

	--*left;
	if (err_is_set(&call->err) || call->http_status == 200)
		return;
	line = str_one_line(buf_text(&call->body_out), call->body_out.len);
	words = str_visible(line, WORDS_BYTES);
	err_set(&call->err, ERR_FAILED, "Consul answers %s with %ld: %s", call->path, call->http_status, words);
}

static void start(struct kube_client *client, struct asking *asking, const char *token, int64_t deadline_ms,
                  size_t *left)
{
	const struct agent_settings *agent = &asking->server->agent;
	const struct ask_endpoint plain = { .port = (uint16_t)(agent->http_port > 0 ? agent->http_port : PORT_HTTP) };
	const struct kube_tunnel_options options =
	    ask_tunnel_options(&asking->server->pod, asking->is_plain ? plain : ask_endpoint_of(agent), token);

	asking->tunnel = kube_tunnel_open(client, &options);
	for (size_t i = 0; i < ARRAY_SIZE(asking->calls); i++) {
		if (!asking->paths[i])
			continue;
		asking->calls[i] = (struct kube_tunnel_call)KUBE_TUNNEL_CALL_INIT;
		asking->calls[i].method = KUBE_GET;
		asking->calls[i].path = asking->paths[i];
		++*left;
		kube_tunnel_start(asking->tunnel, &asking->calls[i], deadline_ms, on_answer, left);
	}
}

/* Each call then has an answer of status 200, or an err. */
static int ask_all(struct kube_client *client, struct asking *askings, size_t count, const char *token,
                   int64_t deadline_ms, struct err *err)
{
	size_t left = 0;
	int status;

	for (size_t i = 0; i < count; i++)
		start(client, &askings[i], token, deadline_ms, &left);
	status = loop_run_all(kube_client_loop(client), &left, err);
	for (size_t i = 0; i < count; i++)
		kube_tunnel_free(TAKE(askings[i].tunnel));
	return status;
}

/* The same for one server that has answered. The CLI has no such questions. */
static int ask_one(struct kube_client *client, const struct access *access, struct asking *asking, int64_t deadline_ms,
                   struct err *err)
{
	if (asking->server->view.way == ASK_TUNNEL)
		return ask_all(client, asking, 1, access_token(access), deadline_ms, err);
	for (size_t i = 0; i < ARRAY_SIZE(asking->calls); i++)
		err_set(&asking->calls[i].err, ERR_UNAVAILABLE, "it needs a tunnel, and %s was asked by exec",
		        asking->server->name);
	return 0;
}

/* The leader, else any server that tells its state; NULL: none does. */
static const struct server *find_speaker(const struct snapshot *snapshot)
{
	const struct server *speaker = signals_leader(snapshot);

	for (size_t i = 0; !speaker && i < snapshot->server_count; i++)
		if (snapshot->servers[i].view.self_known)
			speaker = &snapshot->servers[i];
	return speaker;
}

/* -------------------------------------------------------------------------------- too many connections */

static bool says_crowded(const struct err *err)
{
	return err->message && (strstr(err->message, "too many concurrent connections") ||
	                        strstr(err->message, "with 429") || strstr(err->message, "response code: 429"));
}

/* On the HTTPS port Consul closes such a connection without a word. */
static bool may_be_crowded(const struct err *err)
{
	return says_crowded(err) || (err->kind == ERR_UNREACHABLE && err->message &&
	                             (strstr(err->message, "SSL") || strstr(err->message, "connection reset")) &&
	                             !strstr(err->message, "certificate") && !strstr(err->message, "wrong version"));
}

static bool any_plane(const struct view *view, bool (*has)(const struct err *err))
{
	return has(&view->self_err) || has(&view->members_err) || has(&view->peers_err);
}

/* Sets is_crowded. Where the answers leave a doubt, the HTTP port tells: both ports count the same connections. */
static int find_crowded(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                        int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct asking *askings = xcalloc(snapshot->server_count + 1, sizeof(*askings));
	size_t count = 0;
	int status;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct server *server = &snapshot->servers[i];

		server->view.is_crowded = any_plane(&server->view, says_crowded);
		if (!server->view.is_crowded && access->via != ASK_EXEC && any_plane(&server->view, may_be_crowded))
			askings[count++] =
			    (struct asking){ .server = server, .paths = { "/v1/status/leader" }, .is_plain = true };
	}
	status = count > 0 ? ask_all(client, askings, count, NULL, deadline_ms, err) : 0;
	for (size_t i = 0; i < count; i++) {
		snapshot->servers[askings[i].server - snapshot->servers].view.is_crowded =
		    says_crowded(&askings[i].calls[0].err);
		asking_release(&askings[i]);
	}
	return status;
}

/* One server, as it is asked through its own address. */
struct detour {
	struct server *server;
	struct agent_settings agent; /* borrows from the server's */
	struct view view;
};

static void take_detour(struct detour *detour)
{
	struct view *view = &detour->server->view;
	bool is_crowded = view->is_crowded;

	if (detour->view.self_known) {
		/* Where Consul only closed the connection, it was for the limit if another address is served. */
		is_crowded = is_crowded || !view->self_known;
		view_release(view);
		*view = detour->view;
	} else {
		view_release(&detour->view);
	}
	view->is_crowded = is_crowded;
}

int signals_ask_crowded(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                        int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct detour *detours = xcalloc(snapshot->server_count + 1, sizeof(*detours));
	_cleanup_free_ struct ask_target *targets = xcalloc(snapshot->server_count + 1, sizeof(*targets));
	struct access by_exec = *access; /* borrows */
	size_t count = 0;
	int status = 0;

	if (find_crowded(client, access, snapshot, deadline_ms, err) < 0)
		return -1;
	by_exec.via = ASK_EXEC;
	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct server *server = &snapshot->servers[i];
		struct detour *detour = &detours[count];

		if (!any_plane(&server->view, may_be_crowded) || access->via == ASK_TUNNEL || !server->pod.ip)
			continue;
		*detour = (struct detour){ .server = server, .agent = server->agent, .view = VIEW_INIT };
		detour->agent.on_pod_address = detour->agent.cli_needs_address = true;
		detour->agent.prefers_https =
		    true; /* beside HTTPS, plain HTTP often listens on the loopback address only */
		targets[count++] = (struct ask_target){ .pod = &server->pod,
			                                .container = server->container,
			                                .agent = &detour->agent,
			                                .view = &detour->view };
	}
	if (count > 0)
		status = ask_views(client, targets, count, &by_exec, deadline_ms, err);
	for (size_t i = 0; i < count; i++)
		take_detour(&detours[i]);
	return status;
}

/* ------------------------------------------------------------------------------------ without a token */

static cJSON *json_of(const struct kube_tunnel_call *call)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	cJSON *json = NULL;

	if (err_is_set(&call->err) || json_parse(buf_text(&call->body_out), call->body_out.len, &json, &unreadable) < 0)
		return NULL;
	return json;
}

static void take_status(const struct asking *asking, struct status_view *status)
{
	_cleanup_json_ cJSON *leader = json_of(&asking->calls[0]), *peers = json_of(&asking->calls[1]);
	const cJSON *peer;

	if (!cJSON_IsString(leader) || !(cJSON_IsArray(peers) || cJSON_IsNull(peers)))
		return;
	status->known = true;
	status->leader_address = value_or_null(leader->valuestring);
	cJSON_ArrayForEach (peer, peers)
		if (cJSON_IsString(peer))
			strv_take(&status->peers, value_text(peer->valuestring));
}

int signals_ask_status(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                       int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct asking *askings = xcalloc(snapshot->server_count + 1, sizeof(*askings));
	size_t count = 0;
	int status;

	for (size_t i = 0; access->via != ASK_EXEC && i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];

		if (!server->view.self_known && !server->view.status.known && refusal_first(&server->view))
			askings[count++] =
			    (struct asking){ .server = server, .paths = { "/v1/status/leader", "/v1/status/peers" } };
	}
	status = count > 0 ? ask_all(client, askings, count, NULL, deadline_ms, err) : 0;
	for (size_t i = 0; i < count; i++) {
		if (status == 0)
			take_status(&askings[i], &snapshot->servers[askings[i].server - snapshot->servers].view.status);
		asking_release(&askings[i]);
	}
	return status;
}

/* -------------------------------------------------------------------------------------------- commits */

bool signals_may_stall(const struct snapshot *snapshot)
{
	const struct server *leader = signals_leader(snapshot);
	uint64_t committed = leader ? leader->view.self.commit_index : 0;
	size_t voters = 0, ahead = 0;

	if (!leader || leader->view.self.last_log_index <= committed)
		return false;
	for (size_t i = 0; i < leader->view.peer_count; i++)
		voters += leader->view.peers[i].voter;
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];
		const struct peer *peer = view_peer_by_ip(&leader->view, server->pod.ip);
		const struct self *self = &server->view.self;

		if (!peer || !peer->voter || self->last_log_term != leader->view.self.term)
			continue;
		if (self->commit_index > committed)
			return false;
		ahead += self->last_log_index > committed;
	}
	/* An entry of this term that a majority has stored is committed with the leader's next step. */
	return ahead <= voters / 2;
}

/* *ret_stands: the server still leads in the same term, with the same commit index. */
static int look_again(struct kube_client *client, const struct access *access, const struct server *leader,
                      int64_t deadline_ms, bool *ret_stands, struct stall *stall, struct err *err)
{
	_cleanup_(view_release) struct view view = VIEW_INIT;
	struct ask_target target = {
		.pod = &leader->pod, .container = leader->container, .agent = &leader->agent, .view = &view
	};

	if (ask_views(client, &target, 1, access, deadline_ms, err) < 0)
		return -1;
	stall->is_undecided = !view.self_known;
	*ret_stands = view.self_known && view.self.role == RAFT_LEADER && view.self.term == leader->view.self.term &&
	              view.self.commit_index == leader->view.self.commit_index;
	return 0;
}

int signals_watch_commits(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                          int64_t deadline_ms, struct err *err)
{
	int64_t begun_ms = clock_monotonic_ms();
	bool stands = signals_may_stall(snapshot);

	while (stands) {
		int64_t watched_ms = clock_monotonic_ms() - begun_ms;

		if (look_again(client, access, signals_leader(snapshot), deadline_ms, &stands, &snapshot->signals.stall,
		               err) < 0)
			return -1;
		if (stands && watched_ms >= SIGNALS_STALL_MS) {
			snapshot->signals.stall.watched_ms = watched_ms;
			return 0;
		}
		if (stands && loop_sleep(kube_client_loop(client), WATCH_EVERY_MS, err) < 0)
			return -1;
	}
	return 0;
}

/* ----------------------------------------------------------------------------------------- federation */

static bool has_live_server(const struct view *wan, const char *datacenter)
{
	for (size_t i = 0; i < wan->member_count; i++)
		if (wan->members[i].status == MEMBER_ALIVE && str_equal(wan->members[i].datacenter, datacenter))
			return true;
	return false;
}

static bool is_secondary(const struct self *self)
{
	return self->primary_datacenter && self->datacenter && !str_equal(self->primary_datacenter, self->datacenter);
}

void signals_take_wan(const struct self *self, const char *text, size_t length, struct federation *federation)
{
	_cleanup_(view_release) struct view wan = VIEW_INIT;

	if (ask_questions[ASK_MEMBERS].decode_json(text, length, &wan, &federation->err) < 0)
		return;
	for (size_t i = 0; i < wan.member_count; i++) {
		const char *datacenter = wan.members[i].datacenter;

		if (wan.members[i].status == MEMBER_FAILED && datacenter && !str_equal(datacenter, self->datacenter) &&
		    !has_live_server(&wan, datacenter))
			strv_add_once(&federation->lost, datacenter);
	}
	/* Others may leave for good; the primary datacenter is needed also if it has left, or was forgotten. */
	if (is_secondary(self) && !has_live_server(&wan, self->primary_datacenter))
		strv_add_once(&federation->lost, self->primary_datacenter);
	strv_sort(&federation->lost);
}

/* Go's time for "never" is in the year 1. */
static int64_t time_at(const cJSON *json, const char *path)
{
	int64_t at;

	return clock_parse_rfc3339(json_string_at(json, path), &at) == 0 && at > 0 ? at : 0;
}

void signals_take_replication(const char *text, size_t length, struct federation *federation)
{
	_cleanup_json_ cJSON *json = NULL;
	const char *words;

	if (json_parse(text, length, &json, &federation->replication_err) < 0 || !json_bool_at(json, "Enabled", false))
		return;
	words = json_string_at(json, "LastErrorMessage");
	federation->replication_known = true;
	federation->replicated_at = time_at(json, "LastSuccess");
	federation->replication_fails = time_at(json, "LastError") > federation->replicated_at;
	federation->replication_words = str_is_empty(words) ? NULL : str_visible(words, WORDS_BYTES);
}

int signals_ask_federation(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                           int64_t deadline_ms, struct err *err)
{
	_cleanup_(asking_release) struct asking asking = { .server = find_speaker(snapshot) };
	const struct self *self = asking.server ? &asking.server->view.self : NULL;
	struct federation *federation = &snapshot->signals.federation;
	struct kube_tunnel_call *wan = &asking.calls[0], *replication = &asking.calls[1];

	if (!self || (!is_secondary(self) && !(self->wan_failed > 0 && self->datacenters > 1)))
		return 0;
	asking.paths[0] = "/v1/agent/members?wan=1";
	/* Only the leader replicates. Without ACLs the question makes Consul log an error. */
	if (is_secondary(self) && self->acls_enabled == 1 && self->role == RAFT_LEADER)
		asking.paths[1] = "/v1/acl/replication";
	if (ask_one(client, access, &asking, deadline_ms, err) < 0)
		return -1;
	if (err_move(&federation->err, &wan->err) == 0)
		signals_take_wan(self, buf_text(&wan->body_out), wan->body_out.len, federation);
	if (asking.paths[1] && err_move(&federation->replication_err, &replication->err) == 0)
		signals_take_replication(buf_text(&replication->body_out), replication->body_out.len, federation);
	return 0;
}

/* --------------------------------------------------------------------------------------- service mesh */

/* Consul renews the intermediate authority by itself after half of its life, which may be a few days. */
static bool is_overdue(const char *pem, int64_t now_s)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	return pem && certificate_read(pem, &certificate, &unreadable) == 0 &&
	       certificate.not_after - now_s < (certificate.not_after - certificate.not_before) / 4;
}

void signals_take_mesh(const char *text, size_t length, int64_t now_s, struct trust *trust)
{
	_cleanup_json_ cJSON *json = NULL;
	const cJSON *roots, *root;

	if (json_parse(text, length, &json, &trust->mesh_err) < 0)
		return;
	roots = json_get(json, "Roots");
	cJSON_ArrayForEach (root, roots) {
		const cJSON *intermediates = json_get(root, "IntermediateCerts");
		const char *signer =
		    cJSON_GetStringValue(cJSON_GetArrayItem(intermediates, cJSON_GetArraySize(intermediates) - 1));

		if (!json_bool_at(root, "Active", false))
			continue;
		trust_add(trust, 1u << TRUST_MESH, NULL, NULL, json_string_at(root, "RootCert"),
		          "Consul's active root");
		if (is_overdue(signer, now_s))
			trust_add(trust, 1u << TRUST_MESH, NULL, NULL, signer, "Consul's intermediate");
	}
}

int signals_ask_mesh(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                     int64_t deadline_ms, struct err *err)
{
	_cleanup_(asking_release) struct asking asking = { .server = signals_leader(snapshot),
		                                           .paths = { "/v1/connect/ca/roots" } };
	struct kube_tunnel_call *roots = &asking.calls[0];
	struct trust *trust = &snapshot->signals.trust;

	if (!asking.server || !asking.server->view.self.has_mesh)
		return 0;
	if (ask_one(client, access, &asking, deadline_ms, err) < 0)
		return -1;
	if (err_move(&trust->mesh_err, &roots->err) == 0)
		signals_take_mesh(buf_text(&roots->body_out), roots->body_out.len, snapshot->taken_at, trust);
	return 0;
}
