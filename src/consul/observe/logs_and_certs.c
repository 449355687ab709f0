#include "logs_and_certs.h"

#include <stdlib.h>

#include "consul/model/encryption.h"
#include "consul/model/log_patterns.h"
#include "consul/observe/diagnostics.h"
#include "tls_files.h"
#include "util/base64.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define LOG_LINES 500
/* A server that starts or stops causes elections and lost gossip for this long. */
#define SETTLE_S ((int64_t)15)
/* Consul logs some hundred lines in its first seconds, and the kubelet sends each line by itself. */
#define START_S ((int64_t)10)
/* An error that lasts is in the log again within this time: the leader repeats a write every ten seconds. */
#define REPEATS_S ((int64_t)15)
/* How long the requests may take longer than the servers. */
#define REST_MS ((int64_t)3000)
/* Of a Secret. */
#define FILE_MAX ((size_t)1024 * 1024)

struct request {
	struct request *next;
	char *path;
	char *pod; /* whose log it is; NULL: it is an object */
	struct kube_call call;
	bool is_over;
};

struct logs_and_certs {
	struct kube_client *client;
	const cJSON *volumes; /* of the pod template: what a server finds that starts now */
	int64_t deadline_ms;
	struct request *requests;
};

/* -------------------------------------------------------------------------------------------- requests */

static void on_done(void *context, struct kube_call *call)
{
	struct request *request = context;

	(void)call;
	request->is_over = true;
}

/* Starts it, unless that has been done. Takes path. */
static struct request *request_for(struct logs_and_certs *reading, char *path, const char *pod)
{
	struct request *request;

	for (request = reading->requests; request; request = request->next) {
		if (!str_equal(request->path, path))
			continue;
		free(path);
		return request;
	}
	request = xcalloc(1, sizeof(*request));
	*request = (struct request){ .next = reading->requests, .path = path, .pod = xstrdup_null(pod) };
	request->call = (struct kube_call){ .method = KUBE_GET, .path = path, .wants_text = pod != NULL };
	reading->requests = request;
	kube_client_start(reading->client, &request->call, reading->deadline_ms, on_done, request);
	return request;
}

static void give_up(struct logs_and_certs *reading, struct request *request)
{
	if (request->is_over)
		return;
	kube_client_cancel(reading->client, &request->call);
	request->is_over = true;
	err_set(&request->call.err, ERR_TIMEOUT, "no answer in time");
}

static bool is_all_over(void *context)
{
	const struct logs_and_certs *reading = context;

	for (const struct request *request = reading->requests; request; request = request->next)
		if (!request->is_over)
			return false;
	return true;
}

/* ------------------------------------------------------------------------------------------------ logs */

/* The recent log, without the server's start once there is enough after it. sinceTime is by the node's clock, as
 * started_at. */
static void add_since(struct buf *path, const struct server *server, int64_t now_s)
{
	int64_t running_at = server->container->started_at + START_S;
	_cleanup_free_ char *time = NULL;

	if (now_s - running_at < REPEATS_S || now_s - running_at >= DIAGNOSTICS_LOG_S) {
		buf_addf(path, "sinceSeconds=%d", DIAGNOSTICS_LOG_S);
		return;
	}
	time = clock_format_rfc3339(running_at);
	buf_adds(path, "sinceTime=");
	buf_add_url(path, time);
}

static void start_log(struct logs_and_certs *reading, const struct server *server, int64_t now_s)
{
	_cleanup_free_ char *pod = kube_path("/api/v1", server->pod.namespace_name, "pods", server->name);
	struct buf path = BUF_TEXT;

	buf_addf(&path, "%s/log?timestamps=true&", pod);
	add_since(&path, server, now_s);
	buf_addf(&path, "&tailLines=%d&container=", LOG_LINES);
	buf_add_url(&path, server->container->name);
	request_for(reading, buf_detach(&path), server->name);
}

static struct request *log_of(const struct logs_and_certs *reading, const struct server *server)
{
	struct request *request = reading->requests;

	while (request && !str_equal(request->pod, server->name))
		request = request->next;
	return request;
}

static void start_logs(struct logs_and_certs *reading, const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++)
		if (diagnostics_can_read(&state->servers[i]))
			start_log(reading, &state->servers[i], state->taken_at);
}

/* Since when no server has started. One that is away now is the cause of what the others say. */
static int64_t settled_at(const struct cluster_state *state)
{
	int64_t latest = 0;

	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (!diagnostics_can_read(server) || server->pod.deleting)
			return INT64_MAX;
		if (server->container->started_at > latest)
			latest = server->container->started_at;
	}
	return latest + SETTLE_S;
}

static void take_logs(const struct logs_and_certs *reading, struct cluster_state *state)
{
	int64_t settled = settled_at(state);

	for (size_t i = 0; i < state->server_count; i++) {
		struct request *request = log_of(reading, &state->servers[i]);
		struct recent_log *log = &state->servers[i].diagnostics.log;
		const char *text = request ? cJSON_GetStringValue(request->call.json) : NULL;

		if (request && err_move(&log->err, &request->call.err) == 0)
			log_patterns_count(text ? text : "", settled, log);
	}
}

/* ---------------------------------------------------------------------------------------- certificates */

static struct request *object_of(struct logs_and_certs *reading, const struct cluster_state *state,
                                 const struct tls_source *source)
{
	const char *resource = source->is_secret ? "secrets" : "configmaps";

	return request_for(reading, kube_path("/api/v1", state->namespace_name, resource, source->name), NULL);
}

static void start_file(struct logs_and_certs *reading, const struct cluster_state *state, const char *path)
{
	struct tls_source sources[TLS_SOURCES_MAX];
	size_t count = path ? tls_files_sources(state->agent.container, reading->volumes, path, sources) : 0;

	for (size_t i = 0; i < count; i++)
		object_of(reading, state, &sources[i]);
}

/* All servers of a StatefulSet mount the same objects: the files of the one that tells most. */
static size_t pairs_of(const struct cluster_state *state, struct tls_pair ret_pairs[static TLS_PORTS])
{
	const struct server *best = NULL;

	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (server->other || !server->has_pod || cluster_state_has_old_pod(state, server))
			continue;
		if (!best || (server->view.self.data_dir && !best->view.self.data_dir))
			best = server;
	}
	if (!best && state->server_count > 0)
		best = &state->servers[0];
	return best ? tls_files_of(best, ret_pairs) : 0;
}

static void start_files(struct logs_and_certs *reading, const struct cluster_state *state)
{
	struct tls_pair pairs[TLS_PORTS];
	size_t count = pairs_of(state, pairs);

	for (size_t i = 0; i < count; i++) {
		start_file(reading, state, pairs[i].leaf);
		start_file(reading, state, pairs[i].authorities);
	}
}

/* A file that was read, or not. */
struct file {
	struct buf text;
	char *place; /* NULL: it was not */
};

static void file_release(struct file *file)
{
	buf_release(&file->text);
	free(file->place);
}

static int read_key(const struct kube_call *call, const struct tls_source *source, struct file *ret_file,
                    struct err *err)
{
	const char *value = cJSON_GetStringValue(json_get(json_get(call->json, "data"), source->key));
	const char *kind = source->is_secret ? "secret" : "configmap";

	if (call->err.kind == ERR_FORBIDDEN)
		return err_set(err, ERR_FORBIDDEN, "you may not get %s/%s", kind, source->name);
	if (err_is_set(&call->err))
		return err_set(err, call->err.kind, "%s/%s: %s", kind, source->name, call->err.message);
	if (!value)
		return err_set(err, ERR_NOT_FOUND, "%s/%s has no key %s", kind, source->name, source->key);
	if (!source->is_secret)
		buf_adds(&ret_file->text, value);
	else if (base64_decode(value, &ret_file->text, err) < 0)
		return err_wrap(err, "%s/%s", kind, source->name);
	ret_file->place = xasprintf("%s of %s/%s", source->key, kind, source->name);
	return 0;
}

/* Why it cannot be read goes into the state's certs. */
static void read_file(struct logs_and_certs *reading, struct cluster_state *state, const char *path,
                      struct file *ret_file)
{
	struct tls_source sources[TLS_SOURCES_MAX];
	size_t count = path ? tls_files_sources(state->agent.container, reading->volumes, path, sources) : 0;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (path && count == 0)
		err_set(&failure, ERR_NOT_FOUND, "%s is in no Secret or ConfigMap: --deep reads it", path);
	for (size_t i = 0; i < count && !ret_file->place; i++) {
		err_release(&failure);
		buf_clear(&ret_file->text);
		(void)read_key(&object_of(reading, state, &sources[i])->call, &sources[i], ret_file, &failure);
	}
	if (!err_is_set(&state->diagnostics.certs.err))
		err_move(&state->diagnostics.certs.err, &failure);
}

static void take_files(struct logs_and_certs *reading, struct cluster_state *state)
{
	struct tls_pair pairs[TLS_PORTS];
	size_t count = pairs_of(state, pairs);

	for (size_t i = 0; i < count; i++) {
		_cleanup_(file_release) struct file leaf = { .text = { .max = 2 * FILE_MAX, .secret = true } };
		_cleanup_(file_release) struct file authorities = { .text = { .max = 2 * FILE_MAX, .secret = true } };

		read_file(reading, state, pairs[i].authorities, &authorities);
		read_file(reading, state, pairs[i].leaf, &leaf);
		certificates_add(&state->diagnostics.certs, pairs[i].uses, leaf.place ? buf_text(&leaf.text) : NULL,
		                 leaf.place, authorities.place ? buf_text(&authorities.text) : NULL, authorities.place);
		if (leaf.place && authorities.place)
			tls_files_find_untrusted(state, &pairs[i], buf_text(&leaf.text), buf_text(&authorities.text));
	}
}

/* ---------------------------------------------------------------------------------------- all together */

struct logs_and_certs *logs_and_certs_start(struct kube_client *client, const struct cluster_state *state,
                                            const cJSON *set, int64_t deadline_ms)
{
	struct logs_and_certs *reading = xcalloc(1, sizeof(*reading));

	*reading = (struct logs_and_certs){ .client = client,
		                            .volumes = json_at(set, "spec.template.spec.volumes"),
		                            .deadline_ms = deadline_ms };
	start_logs(reading, state);
	start_files(reading, state);
	/* The configuration that deploy made is not read. */
	if (encryption_has_our_certificates(&state->set)) {
		_cleanup_free_ char *name = xasprintf("%s-tls", state->set.name);

		object_of(reading, state, &(struct tls_source){ .is_secret = true, .name = name });
	}
	return reading;
}

/* The node of a server that is silent may be lost, and its log with it. */
static void give_up_silent(struct logs_and_certs *reading, const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++) {
		struct request *request = log_of(reading, &state->servers[i]);

		if (request && state->servers[i].view.self_err.kind == ERR_TIMEOUT)
			give_up(reading, request);
	}
}

int logs_and_certs_finish(struct logs_and_certs *reading, struct cluster_state *state, struct err *err)
{
	_cleanup_err_ struct err late = ERR_INIT;

	if (!reading)
		return 0;
	start_logs(reading, state); /* of other StatefulSets */
	start_files(reading, state);
	give_up_silent(reading, state);
	if (loop_run(kube_client_loop(reading->client), is_all_over, reading, clock_monotonic_ms() + REST_MS, &late) <
	        0 &&
	    late.kind == ERR_INTERRUPTED)
		return err_move(err, &late);
	for (struct request *request = reading->requests; request; request = request->next)
		give_up(reading, request);
	take_logs(reading, state);
	take_files(reading, state);
	return 0;
}

void logs_and_certs_free(struct logs_and_certs *reading)
{
	while (reading && reading->requests) {
		struct request *request = reading->requests;

		reading->requests = request->next;
		kube_client_cancel(reading->client, &request->call);
		kube_call_release(&request->call);
		free(request->path);
		free(request->pod);
		free(request);
	}
	free(reading);
}
