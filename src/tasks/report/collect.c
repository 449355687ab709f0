/* Collects the Kubernetes objects, the servers' responses and the logs for a report. */
#include "tasks/report/archive.h"

#include <inttypes.h>

#include "consul/agent/cli.h"
#include "consul/agent/http.h"
#include "consul/model/errors/exec_error.h"
#include "consul/model/labels.h"
#include "kube/objects/selector.h"
#include "consul/observe/store.h"
#include "kube/rest/batch.h"
#include "util/json.h"

/* ----------------------------- Kubernetes' objects, without those of other programs in the namespace */

/*
 * Objects are read in three steps, because each step depends on the previous one: the cluster's workloads, pods and
 * PVCs, then the objects related to them, and finally the events.
 */
enum step { STEP_OWN, STEP_NAMED, STEP_EVENTS };

struct collect_run;

struct kind {
	enum kube_resource resource;
	enum step step;
	/*
	 * Each kind sets one of these functions. find_names lists the names of the objects, which are expected to
	 * exist. `belongs` selects the cluster's objects from a list of all objects.
	 */
	void (*find_names)(const struct collect_run *run, const struct kind *kind, struct strv *names);
	bool (*belongs)(const struct collect_run *run, const cJSON *object);
	enum kube_workload workload; /* The workload type, for find_workloads. */
	const char *paths[5];        /* For find_references: the JSON paths that refer to objects of this kind. */
};

enum { KIND_SETS, KIND_DEPLOYMENTS, KIND_DAEMONSETS, KIND_PODS, KIND_CLAIMS, KIND_SECRETS, KIND_EVENTS, KINDS = 14 };

struct collect_run {
	struct report_archive *archive;
	const struct consul_cluster *cluster;
	const struct cluster_state *state;
	const char *name;      /* The name of the servers' workload. */
	cJSON *objects[KINDS]; /* A JSON array of objects for each kind. */
};

/* --------------------------------------------------------------------------------------- which objects */

static void find_workloads(const struct collect_run *run, const struct kind *kind, struct strv *names)
{
	const struct cluster_state *state = run->state;

	if (state->set.workload == kind->workload)
		strv_add(names, run->name);
	for (size_t i = 0; i < state->other_count; i++)
		if (state->others[i].workload == kind->workload)
			strv_add(names, state->others[i].name);
}

static void find_pods(const struct collect_run *run, const struct kind *kind, struct strv *names)
{
	(void)kind;
	for (size_t i = 0; i < run->state->server_count; i++)
		if (run->state->servers[i].has_pod)
			strv_add(names, run->state->servers[i].name);
}

/*
 * Searches `json` recursively. Looks up each of the `paths` relative to every nested value, and adds the non-empty
 * strings that it finds to `names`, without duplicates.
 */
static void find_strings(const cJSON *json, const char *const *paths, struct strv *names)
{
	for (const char *const *path = paths; *path; path++)
		if (!str_is_empty(json_string_at(json, *path)))
			strv_add_once(names, json_string_at(json, *path));
	for (const cJSON *item = json->child; item; item = item->next)
		find_strings(item, paths, names);
}

static void find_references(const struct collect_run *run, const struct kind *kind, struct strv *names)
{
	for (int i = KIND_SETS; i <= KIND_CLAIMS; i++)
		find_strings(run->objects[i], kind->paths, names);
}

static bool is_claim(const struct collect_run *run, const cJSON *object)
{
	const struct cluster_state *state = run->state;
	const char *name = json_string_at(object, "metadata.name");

	for (size_t i = 0; i < state->server_count; i++)
		if (strv_contains(&state->servers[i].pod.claims, name))
			return true;
	return state->set.name && cluster_state_claim_pod(state, name);
}

static bool selects_servers(const struct collect_run *run, const cJSON *selector)
{
	for (int kind = KIND_SETS; kind <= KIND_PODS; kind++)
		JSON_FOR_EACH (object, run->objects[kind])
			if (kube_labels_match(selector,
			                      json_at(object, kind == KIND_PODS ? "metadata.labels"
			                                                        : "spec.template.metadata.labels")))
				return true;
	return false;
}

/* The StatefulSet's own Service is included even if its selector is wrong. */
static bool is_service(const struct collect_run *run, const cJSON *object)
{
	const cJSON *selector = json_at(object, "spec.selector");

	return str_equal(json_string_at(object, "metadata.name"), run->state->set.service_name) ||
	       (selector && selector->child && selects_servers(run, selector));
}

static bool is_budget(const struct collect_run *run, const cJSON *object)
{
	return selects_servers(run, json_at(object, "spec.selector.matchLabels"));
}

static bool is_network_policy(const struct collect_run *run, const cJSON *object)
{
	return selects_servers(run, json_at(object, "spec.podSelector.matchLabels"));
}

static bool is_schedule(const struct collect_run *run, const cJSON *object)
{
	_cleanup_free_ char *name = schedule_cron_job_name(run->name);

	return str_equal(json_string_at(object, "metadata.name"), name);
}

/* Returns true if the event concerns the cluster. The name prefix "NAME-" also matches pods that no longer exist. */
static bool is_event(const struct collect_run *run, const cJSON *object)
{
	const char *name = json_string_at(object, "involvedObject.name");
	_cleanup_free_ char *prefix = xasprintf("%s-", run->name);

	return name && (strv_contains(&run->archive->redactor.names, name) || str_starts_with(name, prefix));
}

/* clang-format off */
static const struct kind kinds[] = {
	[KIND_SETS] =        { KUBE_STATEFULSETS, STEP_OWN, .find_names = find_workloads, .workload = KUBE_STATEFULSET },
	[KIND_DEPLOYMENTS] = { KUBE_DEPLOYMENTS, STEP_OWN, .find_names = find_workloads, .workload = KUBE_DEPLOYMENT },
	[KIND_DAEMONSETS] =  { KUBE_DAEMONSETS, STEP_OWN, .find_names = find_workloads, .workload = KUBE_DAEMONSET },
	[KIND_PODS] =        { KUBE_PODS, STEP_OWN, .find_names = find_pods },
	[KIND_CLAIMS] =      { KUBE_CLAIMS, STEP_OWN, .belongs = is_claim },
	[KIND_SECRETS] =     { KUBE_SECRETS, STEP_NAMED, .find_names = find_references,
		.paths = { "secret.secretName", "secret.name", "secretKeyRef.name", "secretRef.name" } },
	[KIND_EVENTS] =      { KUBE_EVENTS, STEP_EVENTS, .belongs = is_event },
	{ KUBE_CONFIGMAPS, STEP_NAMED, .find_names = find_references,
		.paths = { "configMap.name", "configMapKeyRef.name", "configMapRef.name" } },
	{ KUBE_SERVICES, STEP_NAMED, .belongs = is_service },
	{ KUBE_NODES, STEP_NAMED, .find_names = find_references, .paths = { "spec.nodeName" } },
	{ KUBE_VOLUMES, STEP_NAMED, .find_names = find_references, .paths = { "spec.volumeName" } },
	{ KUBE_BUDGETS, STEP_NAMED, .belongs = is_budget },
	{ KUBE_NETWORK_POLICIES, STEP_NAMED, .belongs = is_network_policy },
	{ KUBE_CRONJOBS, STEP_NAMED, .belongs = is_schedule },
};
/* clang-format on */

_Static_assert(ARRAY_SIZE(kinds) == KINDS, "each kind has an array of objects");

/* --------------------------------------------------------------------------------------------- reading */

/* Holds the requests for one step of the collection (see enum step). */
struct requests {
	struct kube_batch batch;
	struct strv titles; /* "configmaps/consul-server" */
	size_t *kinds;
	size_t count;
};

static void add_request(const struct collect_run *run, struct requests *requests, size_t index, const char *name)
{
	const char *namespace_name = run->cluster->namespace_name;
	enum kube_resource resource = kinds[index].resource;

	if (resource == KUBE_BUDGETS && run->state->budget.old_policy)
		resource = KUBE_BUDGETS_BETA;
	*ARRAY_PUSH(requests->kinds, requests->count) = index;
	strv_addf(&requests->titles, "%s%s%s", kube_resource_type(resource)->plural, name ? "/" : "", name ? name : "");
	kube_batch_get(&requests->batch, name ? kube_object_path(resource, namespace_name, name)
	                                      : kube_list_path(resource, namespace_name, NULL));
}

static void add_requests(const struct collect_run *run, struct requests *requests, size_t index)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (!kinds[index].find_names) {
		add_request(run, requests, index, NULL);
		return;
	}
	kinds[index].find_names(run, &kinds[index], &names);
	for (size_t i = 0; i < names.count; i++)
		add_request(run, requests, index, names.items[i]);
}

/* Stores a copy of the object. apiVersion and kind are added, because the items of a list do not have them. */
static void keep(struct collect_run *run, size_t index, const cJSON *object)
{
	const struct kube_resource_type *type = kube_resource_type(kinds[index].resource);
	cJSON *copy = json_object("apiVersion", json_string(strchr(type->api + 1, '/') + 1), "kind",
	                          json_string(type->kind), NULL);

	for (const cJSON *item = object->child; item; item = item->next)
		if (item->string)
			json_set(copy, item->string, cJSON_Duplicate(item, true));
	/* Remove a Kubernetes node's list of images, because the list would reveal other users' applications. */
	cJSON_DeleteItemFromObjectCaseSensitive(json_member(copy, "status"), "images");
	if (index != KIND_EVENTS)
		redactor_add_name(&run->archive->redactor, json_string_at(copy, "metadata.name"));
	cJSON_AddItemToArray(run->objects[index], copy);
}

static void take(struct collect_run *run, size_t index, const char *title, const struct kube_call *call)
{
	if (err_is_set(&call->err))
		report_miss(run->archive, &call->err, "%s%s", title,
		            index == KIND_SECRETS ? " (needed to redact the Secret's values from the logs)" : "");
	else if (index == KIND_SECRETS)
		redactor_read_secret(&run->archive->redactor, call->json);
	else if (kinds[index].find_names && call->json)
		keep(run, index, call->json);
	else
		JSON_FOR_EACH (item, json_get(call->json, "items"))
			if (json_string_at(item, "metadata.name") && kinds[index].belongs(run, item))
				keep(run, index, item);
}

static int read_step(struct collect_run *run, enum step step, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	struct requests requests = { .batch = KUBE_BATCH(cluster->client, cluster_deadline(cluster, REQUEST_VERDICT)) };
	int status;

	for (size_t i = 0; i < KINDS; i++)
		if (kinds[i].step == step)
			add_requests(run, &requests, i);
	status = kube_batch_wait(&requests.batch, err);
	for (size_t i = 0; i < requests.count; i++)
		take(run, requests.kinds[i], requests.titles.items[i], requests.batch.calls[i]);
	kube_batch_release(&requests.batch);
	strv_release(&requests.titles);
	free(requests.kinds);
	return status;
}

/* ----------------------------------------------------------------------------------------------- files */

/*
 * Returns the message without any quoted shell script, as a new string. The event for a failed probe or hook may quote
 * the script.
 */
static char *without_script(const char *message)
{
	for (const char *at = message; (at = strstr(at, "sh -"));) {
		at += strlen("sh -");
		at += strspn(at, "ceilux");
		if (at[-1] == 'c' && *at == ' ')
			return xasprintf("%.*s " HIDDEN, (int)(at - message), message);
	}
	return xstrdup(message);
}

/* Adds events.txt, with one line per event, oldest first. */
static void add_events(struct report_archive *archive, const cJSON *events)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	JSON_FOR_EACH (event, events) {
		_cleanup_free_ char *message = without_script(json_string_or(event, "message", ""));
		_cleanup_free_ char *line = xasprintf(
		    "%s %s %s/%s %s (x%" PRId64 "): %s",
		    json_string_or(event, "lastTimestamp", json_string_or(event, "metadata.creationTimestamp", "?")),
		    json_string_or(event, "type", "?"), json_string_or(event, "involvedObject.kind", "?"),
		    json_string_or(event, "involvedObject.name", "?"), json_string_or(event, "reason", "?"),
		    json_int_at(event, "count", 1), message);

		strv_take(&lines, str_one_line(line, strlen(line)));
	}
	if (lines.count == 0)
		return;
	strv_sort(&lines);
	text = strv_join(&lines, "\n", "\n");
	report_add(archive, NULL, "events.txt", json_stringf("%s\n", text));
}

static void add_files(struct collect_run *run)
{
	add_events(run->archive, run->objects[KIND_EVENTS]);
	for (size_t i = 0; i < KINDS; i++) {
		_cleanup_free_ char *name = xasprintf("%s.yaml", kube_resource_type(kinds[i].resource)->plural);

		if (i == KIND_EVENTS || !run->objects[i]->child)
			continue;
		redact_in_object(&run->archive->redactor, run->objects[i]);
		report_add(run->archive, NULL, name,
		           json_object("apiVersion", json_string("v1"), "kind", json_string("List"), "items",
		                       TAKE(run->objects[i]), NULL));
	}
}

int report_collect_objects(struct report_archive *archive, const struct consul_cluster *cluster,
                           const struct cluster_state *state, struct err *err)
{
	struct collect_run run = { .archive = archive,
		                   .cluster = cluster,
		                   .state = state,
		                   .name = state->set.name ? state->set.name : cluster_name(cluster) };
	int status = 0;

	redactor_add_name(&archive->redactor, cluster->namespace_name);
	for (size_t i = 0; i < KINDS; i++)
		run.objects[i] = cJSON_CreateArray();
	for (enum step step = STEP_OWN; step <= STEP_EVENTS && status == 0; step++)
		status = read_step(&run, step, err);
	if (status == 0)
		add_files(&run);
	for (size_t i = 0; i < KINDS; i++)
		json_free_secret(run.objects[i]);
	return status;
}

/* ------------------------- the servers' responses and logs; no query reads the data stored in Consul */

#define LOG_MAX ((size_t)16 * 1024 * 1024)

enum {
	AT_ONCE = 16, /* The number of servers that are queried in parallel. */
	HTTP_OK = 200,
	HTTP_UNHEALTHY = 429, /* Autopilot's response with this status still contains the details. */
};

struct question {
	const char *name;
	const char *path;
	/* The consul CLI arguments for this query. If empty, servers reached through exec are not asked. */
	const char *command[5];
	bool is_for_leader;
};

/* The queries that a server without a leader may be slow to answer come last. */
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

struct servers_run {
	struct report_archive *archive;
	const struct consul_cluster *cluster;
	int64_t log_lines;
};

/* Holds the log requests for one server, and the logs' file names in the archive. */
struct logs {
	struct store *store; /* NULL if no log was requested. */
	struct store_entry **entries;
	size_t count;
	struct strv names;
};

/* --------------------------------------------------------------------------------------------- answers */

/* Returns the token that the server accepted during the observation (see consul/agent/query.h). */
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

/* Prepares the requests for one server. ret_calls must have one element for each entry in `questions`. */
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
	if (agent_check_metrics(call, err) < 0)
		return -1;
	if (call->http_status == HTTP_OK || (call->http_status == HTTP_UNHEALTHY && *buf_text(body) == '{'))
		return json_parse(buf_text(body), body->len, ret_json, err);
	words = exec_error_last_line(buf_text(body), body->len);
	return err_set(err, ERR_UNAVAILABLE, "Consul responded with HTTP %ld: %s", call->http_status, words);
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

static int ask_by_exec(struct servers_run *run, const struct server *server, const struct question *question,
                       struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_pod_command_ struct pod_command command =
	    cli_command(server, token_for(server, &cluster->access), question->command, NULL);
	_cleanup_free_ char *name = xasprintf("%s.txt", question->name);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (pod_run(cluster->client, &command, cluster_deadline(cluster, REQUEST_VERDICT), &failure) == 0 &&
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

static void start_log(const struct servers_run *run, const struct server *server, const char *container, bool previous,
                      struct logs *logs)
{
	const struct kube_log_query query = { .container = container,
		                              .previous = previous,
		                              .timestamps = true,
		                              .tail_lines = run->log_lines,
		                              .limit_bytes = (int64_t)LOG_MAX };
	struct store_entry *entry = store_log(logs->store, run->cluster->namespace_name, server->name, &query);

	*ARRAY_PUSH(logs->entries, logs->count) = entry;
	strv_addf(&logs->names, "%s%s.log", container, previous ? ".previous" : "");
}

static void start_logs(const struct servers_run *run, const struct server *server, struct logs *logs)
{
	const struct kube_pod *pod = &server->pod;

	logs->store = store_new(run->cluster->client, cluster_deadline(run->cluster, REQUEST_VERDICT));
	for (size_t i = 0; i < pod->init_count + pod->container_count; i++) {
		const struct kube_container *container =
		    i < pod->init_count ? &pod->init_containers[i] : &pod->containers[i - pod->init_count];

		start_log(run, server, container->name, false, logs);
		if (container->was_terminated || container->restarts > 0)
			start_log(run, server, container->name, true, logs);
	}
}

static void take_log(struct report_archive *archive, const struct server *server, const char *name,
                     struct store_entry *entry)
{
	const char *text = store_peek_text(entry);
	_cleanup_err_ struct err too_large = ERR_INIT;

	if (!text) {
		report_miss(archive, store_error(entry), "%s of %s", name, server->name);
		return;
	}
	if (strlen(text) >= LOG_MAX) {
		err_set(&too_large, ERR_TOO_LARGE, "the log is larger than 16 MiB; use a lower --tail");
		report_miss(archive, &too_large, "the end of %s of %s", name, server->name);
	}
	report_add(archive, server->name, name, store_detach(entry));
}

/* ---------------------------------------------------------------------------------------- all together */

/*
 * Waits for the server's logs, and adds them and the server's responses to the archive. `calls` has one element for
 * each entry in `questions`.
 */
static int take_server(struct report_archive *archive, const struct server *server, struct agent_call *calls,
                       struct logs *logs, struct err *err)
{
	if (logs->store && store_wait(logs->store, err) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(questions); i++)
		if (calls[i].path)
			take_answer(archive, &questions[i], &calls[i]);
	for (size_t i = 0; i < logs->count; i++)
		take_log(archive, server, logs->names.items[i], logs->entries[i]);
	return 0;
}

/* Collects the responses and logs of `count` servers, which must be at most AT_ONCE. */
static int visit_all(struct servers_run *run, const struct server *servers, size_t count, struct err *err)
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
			report_miss(run->archive, agent_view_first_err(&server->view), "responses of %s", server->name);
		if (server->has_pod && run->log_lines > 0)
			start_logs(run, server, &logs[i]);
	}
	status = agent_call_all(cluster->client, NULL, calls, ARRAY_SIZE(calls),
	                        cluster_deadline(cluster, REQUEST_VERDICT), err);
	for (size_t i = 0; i < count; i++) {
		if (status == 0)
			status =
			    take_server(run->archive, &servers[i], &calls[i * ARRAY_SIZE(questions)], &logs[i], err);
		store_free(logs[i].store);
		free(logs[i].entries);
		strv_release(&logs[i].names);
	}
	agent_calls_release(calls, ARRAY_SIZE(calls));
	ARRAY_FOR_EACH (server, servers, count)
		for (size_t i = 0; i < ARRAY_SIZE(questions) && status == 0; i++)
			if (is_asked(server, VIA_EXEC) && questions[i].command[0])
				status = ask_by_exec(run, server, &questions[i], err);
	return status;
}

/*
 * Registers the node IDs and names with the redactor, so that they are not redacted. Node IDs look like tokens, but are
 * not secret.
 */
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
	struct servers_run run = { .archive = archive, .cluster = cluster, .log_lines = log_lines };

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
