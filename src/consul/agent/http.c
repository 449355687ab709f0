#include "consul/agent/http.h"

#include "kube/rest/resource.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* A tunnel's queue and the timers are lists, whose cost grows with their length. Further calls wait outside them. */
enum { QUEUED_MAX = 32 };

/* Holds the state of one call while the call is in progress. */
struct transfer {
	struct kube_tunnel *tunnel;
	bool owns_tunnel;
	struct kube_tunnel_call call;
	int64_t deadline_ms;
	struct transfer *successor; /* Starts when this transfer has finished. */
	size_t *left;
};

struct kube_tunnel_options agent_tunnel_options(const struct kube_pod *pod, struct agent_endpoint endpoint,
                                                const char *token)
{
	return (struct kube_tunnel_options){
		.namespace_name = pod->namespace_name,
		.pod = pod->name,
		.port = endpoint.port,
		.https = endpoint.https,
		.token = token,
	};
}

int agent_read_pod(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
                   struct server *ret_agent, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, namespace_name, name);
	_cleanup_json_ cJSON *json = NULL;

	*ret_agent = (struct server){
		.name = xstrdup(name), .has_pod = true, .agent = AGENT_SETTINGS_INIT, .view = AGENT_VIEW_INIT
	};
	if (kube_client_get(client, path, deadline_ms, &json, err) < 0 ||
	    kube_pod_decode(json, &ret_agent->pod, err) < 0)
		return -1;
	agent_settings_of_pod(&ret_agent->pod, NULL, &ret_agent->agent);
	ret_agent->container = ret_agent->agent.container;
	return 0;
}

int agent_check_server(const struct server *server, struct err *err)
{
	if (!server->has_pod)
		return err_set(err, ERR_UNREACHABLE, "%s has no pod", server->name);
	if (!server->container)
		return err_set(err, ERR_UNREACHABLE, "pod %s: cannot determine which container runs Consul",
		               server->name);
	return 0;
}

void agent_call_release(struct agent_call *call)
{
	call->http_status = 0;
	buf_release(&call->answer);
	replace_string(&call->certificate, NULL);
	replace_string(&call->reason, NULL);
	err_release(&call->err);
}

void agent_calls_release(struct agent_call *calls, size_t count)
{
	for (size_t i = 0; i < count; i++)
		agent_call_release(&calls[i]);
}

static struct kube_tunnel *open_tunnel(struct kube_client *client, const struct access *access,
                                       const struct agent_call *call)
{
	const struct agent_endpoint endpoint =
	    call->endpoint.port ? call->endpoint : agent_endpoint_of(&call->server->agent);
	struct kube_tunnel_options options = agent_tunnel_options(&call->server->pod, endpoint, access_token(access));

	options.all_at_once = call->all_at_once;
	return kube_tunnel_open(client, &options);
}

static struct kube_tunnel_call request_of(const struct agent_call *call)
{
	return (struct kube_tunnel_call){
		.method = call->method,
		.path = call->path,
		.body = call->body,
		.token = call->token,
		.body_length = call->body_length,
		.file = call->file,
		.file_size = call->file_size,
		.sink = call->sink,
		.sink_context = call->sink_context,
		.idle_ms = call->idle_ms,
		.wants_certificate = call->wants_certificate,
		.body_out = { .max = KUBE_TUNNEL_BODY_MAX, .secret = true },
	};
}

/* A successor would reopen a tunnel that has just failed, so it gets the same error instead. */
static void start_successor(void *context, struct kube_tunnel_call *call)
{
	const struct transfer *done = context;
	struct transfer *next = done->successor;
	const bool has_tunnel_failed = err_is_set(&call->err) && call->err.kind != ERR_TOO_LARGE && !call->sink;

	(*done->left)--;
	for (; next && has_tunnel_failed; next = next->successor) {
		err_copy(&next->call.err, &call->err);
		(*done->left)--;
	}
	if (next)
		kube_tunnel_start(next->tunnel, &next->call, next->deadline_ms, start_successor, next);
}

int agent_call_all(struct kube_client *client, const struct access *access, struct agent_call *calls, size_t count,
                   int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct transfer *transfers = xcalloc(count + 1, sizeof(*transfers));
	struct transfer *latest[QUEUED_MAX] = { NULL };
	const struct server *server = NULL;
	struct kube_tunnel *tunnel = NULL;
	size_t left = 0, position = 0;
	int status;

	for (size_t i = 0; i < count; i++) {
		struct transfer *transfer = &transfers[i];

		agent_call_release(&calls[i]);
		if (!calls[i].path || agent_check_server(calls[i].server, &calls[i].err) < 0)
			continue;
		if (calls[i].server != server) {
			tunnel = open_tunnel(client, access, &calls[i]);
			position = 0;
		}
		server = calls[i].server;
		*transfer = (struct transfer){ tunnel, position == 0, request_of(&calls[i]), deadline_ms, NULL, &left };
		left++;
		if (position < QUEUED_MAX)
			kube_tunnel_start(tunnel, &transfer->call, deadline_ms, start_successor, transfer);
		else
			latest[position % QUEUED_MAX]->successor = transfer;
		latest[position++ % QUEUED_MAX] = transfer;
	}
	status = left > 0 ? loop_run_all(kube_client_loop(client), &left, err) : 0;
	for (size_t i = 0; i < count; i++) {
		if (transfers[i].owns_tunnel)
			kube_tunnel_free(transfers[i].tunnel);
		calls[i].http_status = transfers[i].call.http_status;
		calls[i].answer = transfers[i].call.body_out;
		calls[i].is_filtered = transfers[i].call.is_filtered;
		calls[i].reason = transfers[i].call.reason;
		calls[i].index = transfers[i].call.index;
		calls[i].answered_at = transfers[i].call.answered_at;
		calls[i].is_in_doubt = transfers[i].call.retry.is_in_doubt;
		calls[i].certificate = transfers[i].call.certificate;
		if (err_is_set(&transfers[i].call.err))
			err_move(&calls[i].err, &transfers[i].call.err);
	}
	return status;
}

int agent_call(struct kube_client *client, const struct server *server, const struct access *access,
               struct agent_call *call, int64_t deadline_ms, struct err *err)
{
	call->server = server;
	return agent_call_all(client, access, call, 1, deadline_ms, err) < 0 ? -1 : err_move(err, &call->err);
}

char *agent_message(const struct agent_call *call)
{
	_cleanup_free_ char *words = str_one_line(buf_text(&call->answer), call->answer.len);

	return str_visible(words, AGENT_SHOWN_BYTES);
}

int agent_refused(const struct agent_call *call, const struct server *server, const char *what, const char *right,
                  struct err *err)
{
	static const char *const denials[] = { "Permission denied", "ACL not found", "denied by ACLs", NULL };
	_cleanup_free_ char *words = agent_message(call);

	if (call->http_status != 403 && !str_has_any(words, denials)) {
		err_set(err, ERR_FAILED, "Consul on %s did not %s: it returned HTTP %ld: %s", server->name, what,
		        call->http_status, words);
		return err_set_cause(err, ERR_CAUSE_AGENT_FAILED, NULL);
	}
	err_set(err, ERR_FORBIDDEN, "Consul on %s refuses to %s: %s", server->name, what, words);
	return err_hint(err, "the ACL token needs %s; provide another token with --token-file", right);
}

int agent_json(const struct agent_call *call, const char *what, const char *right, cJSON **ret_json, struct err *err)
{
	if (err_is_set(&call->err)) {
		err_copy(err, &call->err);
		return -1;
	}
	if (call->http_status != 200)
		return agent_refused(call, call->server, what, right, err);
	*ret_json = json_parse_or_null(buf_text(&call->answer), call->answer.len);
	return *ret_json ? 0
	                 : err_set(err, ERR_PROTOCOL, "the response from %s for %s is not JSON", call->server->name,
	                           call->path);
}

int agent_check_metrics(const struct agent_call *call, struct err *err)
{
	if (call->http_status != 500 || !strstr(buf_text(&call->answer), "unsupported value: NaN"))
		return 0;
	return err_set(err, ERR_UNAVAILABLE,
	               "%s cannot report metrics yet, which is normal after a start or a loss of leadership; try again "
	               "in 20 seconds",
	               call->server->name);
}

int agent_certificate(struct kube_client *client, const struct server *server, int64_t deadline_ms, char **ret_pem,
                      struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = AGENT_ANY_PATH, .wants_certificate = true);

	if (agent_check_server(server, err) < 0)
		return -1;
	call.endpoint = agent_certificate_endpoint_of(&server->agent);
	*ret_pem = NULL;
	if (!call.endpoint.https)
		return 0;
	if (agent_call(client, server, NULL, &call, deadline_ms, err) < 0)
		return -1;
	if (!call.certificate)
		return err_set(err, ERR_PROTOCOL, "pod %s: libcurl did not report the certificate of port %u",
		               server->name, call.endpoint.port);
	*ret_pem = TAKE(call.certificate);
	return 0;
}
