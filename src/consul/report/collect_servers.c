/* See include/consul/report/archive.h: the servers' answers and logs. No question reads Consul's data. */
#include "consul/report/archive.h"

#include <inttypes.h>

#include "consul/agent/cli.h"
#include "consul/agent/exec_error.h"
#include "consul/agent/query_transport.h"
#include "util/json.h"

/* A server without a leader holds some questions for 7 s. */
#define ANSWER_MS ((int64_t)15 * 1000)
#define LOG_MS    ((int64_t)30 * 1000)

#define LOG_MAX ((size_t)16 * 1024 * 1024)

enum {
	AT_ONCE = 16, /* servers */
	HTTP_OK = 200,
	HTTP_UNHEALTHY = 429, /* autopilot's answer has the details then, too */
};

struct question {
	const char *name;
	const char *path;
	const char *command[5]; /* for a server that is asked by exec; none: it is not asked */
	bool is_for_leader;
};

/* Those that a server may hold come last. */
static const struct question questions[] = {
	{ .name = "self", .path = "/v1/agent/self", .command = { "info" } },
	{ .name = "members", .path = "/v1/agent/members", .command = { "members", "-detailed" } },
	{ .name = "members-wan", .path = "/v1/agent/members?wan=1", .command = { "members", "-detailed", "-wan" } },
	{ .name = "metrics", .path = "/v1/agent/metrics" },
	{ .name = "raft",
	  .path = "/v1/operator/raft/configuration?stale",
	  .command = { "operator", "raft", "list-peers", "-stale=true" } },
	{ .name = "autopilot", .path = "/v1/operator/autopilot/health", .is_for_leader = true },
};

struct collecting {
	struct bundle *bundle;
	const struct handle *handle;
	int64_t log_lines;
	size_t left; /* requests under way */
};

/* What is under way for one server. */
struct visit {
	const struct server *server;
	struct kube_tunnel *tunnel;
	struct kube_tunnel_call answers[ARRAY_SIZE(questions)];
	struct kube_call *logs;
	struct strv log_paths;
	struct strv log_names;
};

/* --------------------------------------------------------------------------------------------- answers */

/* That with which the server has answered (consul/agent/query.h). */
static const char *token_for(const struct server *server, const struct access *access)
{
	const struct err *refusal = &server->view.peers_err;

	if (server->view.self_known && err_is_set(refusal) && access_is_unknown_token(refusal->message))
		return access_recovery(access);
	return access_token(access);
}

static void on_answer(void *context, struct kube_tunnel_call *call)
{
	(void)call;
	((struct collecting *)context)->left--;
}

static void start_answers(struct collecting *collecting, struct visit *visit)
{
	const struct handle *handle = collecting->handle;
	const struct server *server = visit->server;
	const struct kube_tunnel_options options =
	    ask_tunnel_options(&server->pod, ask_endpoint_of(&server->agent), token_for(server, &handle->access));

	visit->tunnel = kube_tunnel_open(handle->client, &options);
	for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
		if (questions[i].is_for_leader && server->view.self.role != RAFT_LEADER)
			continue;
		visit->answers[i] = (struct kube_tunnel_call)KUBE_TUNNEL_CALL_INIT;
		visit->answers[i].path = questions[i].path;
		collecting->left++;
		kube_tunnel_start(visit->tunnel, &visit->answers[i], handle_in_ms(handle, ANSWER_MS), on_answer,
		                  collecting);
	}
}

static int decode(struct kube_tunnel_call *call, cJSON **ret_json, struct err *err)
{
	const struct buf *body = &call->body_out;
	_cleanup_free_ char *words = NULL;

	if (err_is_set(&call->err))
		return err_move(err, &call->err);
	if (call->http_status == HTTP_OK || (call->http_status == HTTP_UNHEALTHY && *buf_text(body) == '{'))
		return json_parse(buf_text(body), body->len, ret_json, err);
	words = shell_last_words(buf_text(body), body->len);
	return err_set(err, ERR_UNAVAILABLE, "Consul answers with %ld: %s", call->http_status, words);
}

static void take_answer(struct bundle *bundle, const struct server *server, const struct question *question,
                        struct kube_tunnel_call *call)
{
	_cleanup_free_ char *name = xasprintf("%s.json", question->name);
	_cleanup_err_ struct err failure = ERR_INIT;
	cJSON *json = NULL;

	if (decode(call, &json, &failure) < 0) {
		bundle_miss(bundle, &failure, "%s of %s", question->path, server->name);
		return;
	}
	hide_in_answer(&bundle->hider, json);
	bundle_add(bundle, server->name, name, json);
}

static int add_output(void *text, const void *bytes, size_t count, struct err *err)
{
	return buf_add(text, bytes, count) < 0 ? err_set(err, ERR_TOO_LARGE, "the output is too long") : 0;
}

static int ask_by_exec(struct collecting *collecting, const struct server *server, const struct question *question,
                       struct err *err)
{
	const struct handle *handle = collecting->handle;
	const struct access access = { .given = token_for(server, &handle->access) };
	_cleanup_buf_ struct buf text = BUF_INIT(LOG_MAX);
	_cleanup_free_ char *name = xasprintf("%s.txt", question->name), *words = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;
	struct cli_call call = CLI_CALL_INIT;

	call.arguments = question->command;
	call.sink = add_output;
	call.sink_context = &text;
	if (cli_run(handle->client, server, &access, &call, handle_in_ms(handle, ANSWER_MS), &failure) == 0 &&
	    call.exit_code != 0) {
		words = shell_last_words(buf_text(&call.error_output), call.error_output.len);
		err_set(&failure, ERR_FAILED, "%s", words);
	}
	buf_release(&call.error_output);
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (err_is_set(&failure))
		bundle_miss(collecting->bundle, &failure, "%s of %s", name, server->name);
	else
		bundle_add(collecting->bundle, server->name, name, json_string(buf_text(&text)));
	return 0;
}

/* ------------------------------------------------------------------------------------------------ logs */

static void add_log(const struct collecting *collecting, struct visit *visit, const char *container, bool previous)
{
	_cleanup_free_ char *pod =
	    kube_path("/api/v1", collecting->handle->namespace_name, "pods", visit->server->name);
	struct buf path = BUF_TEXT;

	buf_addf(&path, "%s/log?timestamps=true&tailLines=%" PRId64 "&limitBytes=%zu%s&container=", pod,
	         collecting->log_lines, LOG_MAX, previous ? "&previous=true" : "");
	buf_add_url(&path, container);
	strv_take(&visit->log_paths, buf_detach(&path));
	strv_addf(&visit->log_names, "%s%s.log", container, previous ? ".previous" : "");
}

static void add_logs(const struct collecting *collecting, struct visit *visit, const struct kube_container *containers,
                     size_t count)
{
	for (size_t i = 0; i < count; i++) {
		add_log(collecting, visit, containers[i].name, false);
		if (containers[i].was_terminated || containers[i].restarts > 0)
			add_log(collecting, visit, containers[i].name, true);
	}
}

static void on_log(void *context, struct kube_call *call)
{
	(void)call;
	((struct collecting *)context)->left--;
}

static void start_logs(struct collecting *collecting, struct visit *visit)
{
	const struct kube_pod *pod = &visit->server->pod;

	add_logs(collecting, visit, pod->init_containers, pod->init_count);
	add_logs(collecting, visit, pod->containers, pod->container_count);
	visit->logs = xcalloc(visit->log_paths.count + 1, sizeof(*visit->logs));
	for (size_t i = 0; i < visit->log_paths.count; i++) {
		visit->logs[i] = (struct kube_call){ .path = visit->log_paths.items[i], .wants_text = true };
		collecting->left++;
		kube_client_start(collecting->handle->client, &visit->logs[i], handle_in_ms(collecting->handle, LOG_MS),
		                  on_log, collecting);
	}
}

static void take_log(struct bundle *bundle, const struct server *server, const char *name, struct kube_call *call)
{
	if (err_is_set(&call->err)) {
		bundle_miss(bundle, &call->err, "%s of %s", name, server->name);
		return;
	}
	if (cJSON_IsString(call->json) && strlen(call->json->valuestring) >= LOG_MAX) {
		err_set(&call->err, ERR_TOO_LARGE, "it has more than 16 MiB; give a lower --tail");
		bundle_miss(bundle, &call->err, "the end of %s of %s", name, server->name);
	}
	bundle_add(bundle, server->name, name, cJSON_IsString(call->json) ? TAKE(call->json) : json_string(""));
}

/* ---------------------------------------------------------------------------------------- all together */

static bool is_asked(const struct server *server, enum ask_way way)
{
	return view_answered(&server->view) && server->view.way == way;
}

static void start_visit(struct collecting *collecting, struct visit *visit)
{
	const struct server *server = visit->server;

	if (is_asked(server, ASK_TUNNEL))
		start_answers(collecting, visit);
	else if (!view_answered(&server->view) && view_first_err(&server->view))
		bundle_miss(collecting->bundle, view_first_err(&server->view), "answers of %s", server->name);
	if (server->has_pod && collecting->log_lines > 0)
		start_logs(collecting, visit);
}

/* Also after an interrupt. */
static void end_visit(struct collecting *collecting, struct visit *visit)
{
	kube_tunnel_free(visit->tunnel);
	for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
		if (visit->answers[i].path)
			take_answer(collecting->bundle, visit->server, &questions[i], &visit->answers[i]);
		kube_tunnel_call_release(&visit->answers[i]);
	}
	for (size_t i = 0; i < visit->log_paths.count; i++) {
		kube_client_cancel(collecting->handle->client, &visit->logs[i]);
		take_log(collecting->bundle, visit->server, visit->log_names.items[i], &visit->logs[i]);
		kube_call_release(&visit->logs[i]);
	}
	free(visit->logs);
	strv_release(&visit->log_paths);
	strv_release(&visit->log_names);
}

static int visit_all(struct collecting *collecting, const struct server *servers, size_t count, struct err *err)
{
	_cleanup_free_ struct visit *visits = xcalloc(count, sizeof(*visits));
	int status;

	for (size_t i = 0; i < count; i++) {
		visits[i].server = &servers[i];
		start_visit(collecting, &visits[i]);
	}
	status = loop_run_all(kube_client_loop(collecting->handle->client), &collecting->left, err);
	for (size_t i = 0; i < count; i++)
		end_visit(collecting, &visits[i]);
	for (const struct server *server = servers; server < servers + count; server++)
		for (size_t i = 0; i < ARRAY_SIZE(questions) && status == 0; i++)
			if (is_asked(server, ASK_EXEC) && questions[i].command[0])
				status = ask_by_exec(collecting, server, &questions[i], err);
	return status;
}

/* The IDs of nodes are no secrets, though they look like tokens. */
static void add_ids(struct hider *hider, const struct view *view)
{
	hider_add_id(hider, view->self.id);
	hider_add_name(hider, view->self.name);
	hider_add_name(hider, view->self.datacenter);
	for (size_t i = 0; i < view->peer_count; i++)
		hider_add_id(hider, view->peers[i].id);
}

int bundle_collect_servers(struct bundle *bundle, const struct handle *handle, const struct snapshot *snapshot,
                           int64_t log_lines, struct err *err)
{
	struct collecting collecting = { .bundle = bundle, .handle = handle, .log_lines = log_lines };

	hider_add_secret(&bundle->hider, access_token(&handle->access));
	hider_add_secret(&bundle->hider, handle->access.recovery);
	for (size_t i = 0; i < snapshot->server_count; i++)
		add_ids(&bundle->hider, &snapshot->servers[i].view);
	for (size_t first = 0; first < snapshot->server_count; first += AT_ONCE) {
		const size_t rest = snapshot->server_count - first;

		if (visit_all(&collecting, snapshot->servers + first, rest < AT_ONCE ? rest : AT_ONCE, err) < 0)
			return -1;
	}
	return 0;
}
