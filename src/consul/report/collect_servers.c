/* The servers' answers and logs. No question reads Consul's data. */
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

struct collect_run {
	struct report_archive *archive;
	const struct consul_cluster *cluster;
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
	((struct collect_run *)context)->left--;
}

static void start_answers(struct collect_run *run, struct visit *visit)
{
	const struct consul_cluster *cluster = run->cluster;
	const struct server *server = visit->server;
	const struct kube_tunnel_options options =
	    agent_tunnel_options(&server->pod, agent_endpoint_of(&server->agent), token_for(server, &cluster->access));

	visit->tunnel = kube_tunnel_open(cluster->client, &options);
	for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
		if (questions[i].is_for_leader && server->view.self.role != RAFT_LEADER)
			continue;
		visit->answers[i] = (struct kube_tunnel_call)KUBE_TUNNEL_CALL_INIT;
		visit->answers[i].path = questions[i].path;
		run->left++;
		kube_tunnel_start(visit->tunnel, &visit->answers[i], cluster_deadline(cluster, ANSWER_MS), on_answer,
		                  run);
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
	words = exec_error_last_line(buf_text(body), body->len);
	return err_set(err, ERR_UNAVAILABLE, "Consul answers with %ld: %s", call->http_status, words);
}

static void take_answer(struct report_archive *archive, const struct server *server, const struct question *question,
                        struct kube_tunnel_call *call)
{
	_cleanup_free_ char *name = xasprintf("%s.json", question->name);
	_cleanup_err_ struct err failure = ERR_INIT;
	cJSON *json = NULL;

	if (decode(call, &json, &failure) < 0) {
		report_miss(archive, &failure, "%s of %s", question->path, server->name);
		return;
	}
	redact_in_answer(&archive->redactor, json);
	report_add(archive, server->name, name, json);
}

static int add_output(void *text, const void *bytes, size_t count, struct err *err)
{
	return buf_add(text, bytes, count) < 0 ? err_set(err, ERR_TOO_LARGE, "the output is too long") : 0;
}

static int ask_by_exec(struct collect_run *run, const struct server *server, const struct question *question,
                       struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	const struct access access = { .given = token_for(server, &cluster->access) };
	_cleanup_buf_ struct buf text = BUF_INIT(LOG_MAX);
	_cleanup_free_ char *name = xasprintf("%s.txt", question->name), *words = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;
	struct cli_call call = CLI_CALL_INIT;

	call.arguments = question->command;
	call.sink = add_output;
	call.sink_context = &text;
	if (cli_run(cluster->client, server, &access, &call, cluster_deadline(cluster, ANSWER_MS), &failure) == 0 &&
	    call.exit_code != 0) {
		words = exec_error_last_line(buf_text(&call.error_output), call.error_output.len);
		err_set(&failure, ERR_FAILED, "%s", words);
	}
	buf_release(&call.error_output);
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (err_is_set(&failure))
		report_miss(run->archive, &failure, "%s of %s", name, server->name);
	else
		report_add(run->archive, server->name, name, json_string(buf_text(&text)));
	return 0;
}

/* ------------------------------------------------------------------------------------------------ logs */

static void add_log(const struct collect_run *run, struct visit *visit, const char *container, bool previous)
{
	_cleanup_free_ char *pod = kube_path("/api/v1", run->cluster->namespace_name, "pods", visit->server->name);
	struct buf path = BUF_TEXT;

	buf_addf(&path, "%s/log?timestamps=true&tailLines=%" PRId64 "&limitBytes=%zu%s&container=", pod, run->log_lines,
	         LOG_MAX, previous ? "&previous=true" : "");
	buf_add_url(&path, container);
	strv_take(&visit->log_paths, buf_detach(&path));
	strv_addf(&visit->log_names, "%s%s.log", container, previous ? ".previous" : "");
}

static void add_logs(const struct collect_run *run, struct visit *visit, const struct kube_container *containers,
                     size_t count)
{
	for (size_t i = 0; i < count; i++) {
		add_log(run, visit, containers[i].name, false);
		if (containers[i].was_terminated || containers[i].restarts > 0)
			add_log(run, visit, containers[i].name, true);
	}
}

static void on_log(void *context, struct kube_call *call)
{
	(void)call;
	((struct collect_run *)context)->left--;
}

static void start_logs(struct collect_run *run, struct visit *visit)
{
	const struct kube_pod *pod = &visit->server->pod;

	add_logs(run, visit, pod->init_containers, pod->init_count);
	add_logs(run, visit, pod->containers, pod->container_count);
	visit->logs = xcalloc(visit->log_paths.count + 1, sizeof(*visit->logs));
	for (size_t i = 0; i < visit->log_paths.count; i++) {
		visit->logs[i] = (struct kube_call){ .path = visit->log_paths.items[i], .wants_text = true };
		run->left++;
		kube_client_start(run->cluster->client, &visit->logs[i], cluster_deadline(run->cluster, LOG_MS), on_log,
		                  run);
	}
}

static void take_log(struct report_archive *archive, const struct server *server, const char *name,
                     struct kube_call *call)
{
	if (err_is_set(&call->err)) {
		report_miss(archive, &call->err, "%s of %s", name, server->name);
		return;
	}
	if (cJSON_IsString(call->json) && strlen(call->json->valuestring) >= LOG_MAX) {
		err_set(&call->err, ERR_TOO_LARGE, "it has more than 16 MiB; give a lower --tail");
		report_miss(archive, &call->err, "the end of %s of %s", name, server->name);
	}
	report_add(archive, server->name, name, cJSON_IsString(call->json) ? TAKE(call->json) : json_string(""));
}

/* ---------------------------------------------------------------------------------------- all together */

static bool is_asked(const struct server *server, enum agent_via via)
{
	return agent_view_answered(&server->view) && server->view.via == via;
}

static void start_visit(struct collect_run *run, struct visit *visit)
{
	const struct server *server = visit->server;

	if (is_asked(server, VIA_TUNNEL))
		start_answers(run, visit);
	else if (!agent_view_answered(&server->view) && agent_view_first_err(&server->view))
		report_miss(run->archive, agent_view_first_err(&server->view), "answers of %s", server->name);
	if (server->has_pod && run->log_lines > 0)
		start_logs(run, visit);
}

/* Also after an interrupt. */
static void end_visit(struct collect_run *run, struct visit *visit)
{
	kube_tunnel_free(visit->tunnel);
	for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
		if (visit->answers[i].path)
			take_answer(run->archive, visit->server, &questions[i], &visit->answers[i]);
		kube_tunnel_call_release(&visit->answers[i]);
	}
	for (size_t i = 0; i < visit->log_paths.count; i++) {
		kube_client_cancel(run->cluster->client, &visit->logs[i]);
		take_log(run->archive, visit->server, visit->log_names.items[i], &visit->logs[i]);
		kube_call_release(&visit->logs[i]);
	}
	free(visit->logs);
	strv_release(&visit->log_paths);
	strv_release(&visit->log_names);
}

static int visit_all(struct collect_run *run, const struct server *servers, size_t count, struct err *err)
{
	_cleanup_free_ struct visit *visits = xcalloc(count, sizeof(*visits));
	int status;

	for (size_t i = 0; i < count; i++) {
		visits[i].server = &servers[i];
		start_visit(run, &visits[i]);
	}
	status = loop_run_all(kube_client_loop(run->cluster->client), &run->left, err);
	for (size_t i = 0; i < count; i++)
		end_visit(run, &visits[i]);
	for (const struct server *server = servers; server < servers + count; server++)
		for (size_t i = 0; i < ARRAY_SIZE(questions) && status == 0; i++)
			if (is_asked(server, VIA_EXEC) && questions[i].command[0])
				status = ask_by_exec(run, server, &questions[i], err);
	return status;
}

/* The IDs of nodes are no secrets, though they look like tokens. */
static void add_ids(struct redactor *redactor, const struct agent_view *view)
{
	redactor_add_id(redactor, view->self.id);
	redactor_add_name(redactor, view->self.name);
	redactor_add_name(redactor, view->self.datacenter);
	for (size_t i = 0; i < view->peer_count; i++)
		redactor_add_id(redactor, view->peers[i].id);
}

int report_collect_servers(struct report_archive *archive, const struct consul_cluster *cluster,
                           const struct cluster_state *state, int64_t log_lines, struct err *err)
{
	struct collect_run run = { .archive = archive, .cluster = cluster, .log_lines = log_lines };

	redactor_add_secret(&archive->redactor, access_token(&cluster->access));
	redactor_add_secret(&archive->redactor, cluster->access.recovery);
	for (size_t i = 0; i < state->server_count; i++)
		add_ids(&archive->redactor, &state->servers[i].view);
	for (size_t first = 0; first < state->server_count; first += AT_ONCE) {
		const size_t rest = state->server_count - first;

		if (visit_all(&run, state->servers + first, rest < AT_ONCE ? rest : AT_ONCE, err) < 0)
			return -1;
	}
	return 0;
}
