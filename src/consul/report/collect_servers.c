/* The servers' answers and logs. No question reads Consul's data. */
#include "consul/report/archive.h"

#include "consul/agent/cli.h"
#include "consul/agent/http.h"
#include "consul/model/exec_error.h"
#include "kube/rest/batch.h"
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
};

/* The logs of one server, and their names in the archive. */
struct logs {
	struct kube_batch batch;
	struct strv names;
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

static bool is_asked(const struct server *server, enum agent_via via)
{
	return agent_view_answered(&server->view) && server->view.via == via;
}

/* ret_calls: one for each question. */
static void make_calls(const struct server *server, const struct access *access, struct agent_call *ret_calls)
{
	for (size_t i = 0; i < ARRAY_SIZE(questions); i++)
		if (!questions[i].is_for_leader || server->view.self.role == RAFT_LEADER)
			ret_calls[i] = (struct agent_call){ .server = server,
				                            .path = questions[i].path,
				                            .token = token_for(server, access) };
}

static int decode(struct agent_call *call, cJSON **ret_json, struct err *err)
{
	const struct buf *body = &call->answer;
	_cleanup_free_ char *words = NULL;

	if (err_is_set(&call->err))
		return err_move(err, &call->err);
	if (call->http_status == HTTP_OK || (call->http_status == HTTP_UNHEALTHY && *buf_text(body) == '{'))
		return json_parse(buf_text(body), body->len, ret_json, err);
	words = exec_error_last_line(buf_text(body), body->len);
	return err_set(err, ERR_UNAVAILABLE, "Consul answers with %ld: %s", call->http_status, words);
}

static void take_answer(struct report_archive *archive, const struct question *question, struct agent_call *call)
{
	_cleanup_free_ char *name = xasprintf("%s.json", question->name);
	_cleanup_err_ struct err failure = ERR_INIT;
	cJSON *json = NULL;

	if (decode(call, &json, &failure) < 0) {
		report_miss(archive, &failure, "%s of %s", question->path, call->server->name);
		return;
	}
	redact_in_answer(&archive->redactor, json);
	report_add(archive, call->server->name, name, json);
}

static int ask_by_exec(struct collect_run *run, const struct server *server, const struct question *question,
                       struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_pod_command_ struct pod_command command =
	    cli_command(server, token_for(server, &cluster->access), question->command, NULL);
	_cleanup_free_ char *name = xasprintf("%s.txt", question->name);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (pod_run(cluster->client, &command, cluster_deadline(cluster, ANSWER_MS), &failure) == 0 &&
	    command.exit_code != 0)
		err_set(&failure, ERR_FAILED, "%s", command.last_error);
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (err_is_set(&failure))
		report_miss(run->archive, &failure, "%s of %s", name, server->name);
	else
		report_add(run->archive, server->name, name, json_string(buf_text(&command.output)));
	return 0;
}

/* ------------------------------------------------------------------------------------------------ logs */

static void start_log(const struct collect_run *run, const struct server *server, const char *container, bool previous,
                      struct logs *logs)
{
	const struct kube_log_query query = { .container = container,
		                              .previous = previous,
		                              .timestamps = true,
		                              .tail_lines = run->log_lines,
		                              .limit_bytes = (int64_t)LOG_MAX };

	kube_batch_add(&logs->batch, kube_log_path(run->cluster->namespace_name, server->name, &query),
	               (struct kube_call){ .wants_text = true });
	strv_addf(&logs->names, "%s%s.log", container, previous ? ".previous" : "");
}

static void start_logs(const struct collect_run *run, const struct server *server, struct logs *logs)
{
	const struct kube_pod *pod = &server->pod;

	logs->batch = KUBE_BATCH(run->cluster->client, cluster_deadline(run->cluster, LOG_MS));
	for (size_t i = 0; i < pod->init_count + pod->container_count; i++) {
		const struct kube_container *container =
		    i < pod->init_count ? &pod->init_containers[i] : &pod->containers[i - pod->init_count];

		start_log(run, server, container->name, false, logs);
		if (container->was_terminated || container->restarts > 0)
			start_log(run, server, container->name, true, logs);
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

/* Blocks until the server's logs are there. calls: one for each question. */
static int take_server(struct report_archive *archive, const struct server *server, struct agent_call *calls,
                       struct logs *logs, struct err *err)
{
	if (logs->batch.count > 0 && kube_batch_wait(&logs->batch, err) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(questions); i++)
		if (calls[i].path)
			take_answer(archive, &questions[i], &calls[i]);
	for (size_t i = 0; i < logs->batch.count; i++)
		take_log(archive, server, logs->names.items[i], logs->batch.calls[i]);
	return 0;
}

/* count: at most AT_ONCE. */
static int visit_all(struct collect_run *run, const struct server *servers, size_t count, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	struct agent_call calls[AT_ONCE * ARRAY_SIZE(questions)] = { 0 };
	struct logs logs[AT_ONCE] = { 0 };
	int status;

	for (size_t i = 0; i < count; i++) {
		const struct server *server = &servers[i];

		if (is_asked(server, VIA_TUNNEL))
			make_calls(server, &cluster->access, &calls[i * ARRAY_SIZE(questions)]);
		else if (!agent_view_answered(&server->view) && agent_view_first_err(&server->view))
			report_miss(run->archive, agent_view_first_err(&server->view), "answers of %s", server->name);
		if (server->has_pod && run->log_lines > 0)
			start_logs(run, server, &logs[i]);
	}
	status =
	    agent_call_all(cluster->client, NULL, calls, ARRAY_SIZE(calls), cluster_deadline(cluster, ANSWER_MS), err);
	for (size_t i = 0; i < count; i++) {
		if (status == 0)
			status =
			    take_server(run->archive, &servers[i], &calls[i * ARRAY_SIZE(questions)], &logs[i], err);
		kube_batch_release(&logs[i].batch);
		strv_release(&logs[i].names);
	}
	agent_calls_release(calls, ARRAY_SIZE(calls));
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
