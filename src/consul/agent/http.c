#include "consul/agent/http.h"

#include <string.h>

#include "consul/agent/operation_transport.h"
#include "consul/agent/query_transport.h"
#include "util/mem.h"
#include "util/str.h"

/* Every agent answers this at once, without a leader and for any token. */
#define ANY_PATH "/v1/status/leader"

void agent_call_release(struct agent_call *call)
{
	buf_release(&call->answer);
}

/* Opens a tunnel for call, and blocks until the answer. */
static int perform(struct kube_client *client, const struct server *server, struct agent_endpoint endpoint,
                   const char *token, struct kube_tunnel_call *call, int64_t deadline_ms, struct err *err)
{
	const struct kube_tunnel_options options = agent_tunnel_options(&server->pod, endpoint, token);
	struct kube_tunnel *tunnel = kube_tunnel_open(client, &options);
	int status = kube_tunnel_perform(tunnel, call, deadline_ms, err);

	kube_tunnel_free(tunnel);
	return status;
}

int agent_call(struct kube_client *client, const struct server *server, const struct access *access,
               struct agent_call *call, int64_t deadline_ms, struct err *err)
{
	const char *token = call->token ? call->token : access_token(access);
	struct kube_tunnel_call tunnel_call = KUBE_TUNNEL_CALL_INIT;
	int status;

	if (operation_check_server(server, err) < 0)
		return -1;
	buf_release(&call->answer);
	tunnel_call.method = call->method;
	tunnel_call.path = call->path;
	tunnel_call.body = call->body;
	tunnel_call.body_out.secret = true;
	status = perform(client, server, agent_endpoint_of(&server->agent), str_is_empty(token) ? NULL : token,
	                 &tunnel_call, deadline_ms, err);
	call->http_status = tunnel_call.http_status;
	call->answer = tunnel_call.body_out;
	return status;
}

char *agent_message(const struct agent_call *call)
{
	_cleanup_free_ char *words = str_one_line(buf_text(&call->answer), call->answer.len);

	return str_visible(words, OPERATION_SHOWN_BYTES);
}

int agent_refused(const struct agent_call *call, const struct server *server, const char *what, const char *right,
                  struct err *err)
{
	static const char *const denials[] = { "Permission denied", "ACL not found", "denied by ACLs" };
	_cleanup_free_ char *words = agent_message(call);
	bool is_denied = call->http_status == 403;

	for (size_t i = 0; i < ARRAY_SIZE(denials); i++)
		is_denied |= strstr(words, denials[i]) != NULL;
	if (!is_denied)
		return err_set(err, ERR_FAILED, "Consul on %s did not %s: it answered %ld: %s", server->name, what,
		               call->http_status, words);
	err_set(err, ERR_FORBIDDEN, "Consul on %s refuses to %s: %s", server->name, what, words);
	return err_hint(err, "the ACL token needs %s; give another one with --token-file", right);
}

int agent_certificate(struct kube_client *client, const struct server *server, int64_t deadline_ms, char **ret_pem,
                      struct err *err)
{
	_cleanup_(kube_tunnel_call_release) struct kube_tunnel_call call = KUBE_TUNNEL_CALL_INIT;
	struct agent_endpoint endpoint;

	if (operation_check_server(server, err) < 0)
		return -1;
	endpoint = agent_certificate_endpoint_of(&server->agent);
	*ret_pem = NULL;
	if (!endpoint.https)
		return 0;
	call.method = KUBE_GET;
	call.path = ANY_PATH;
	call.wants_certificate = true;
	if (perform(client, server, endpoint, NULL, &call, deadline_ms, err) < 0)
		return -1;
	if (!call.certificate)
		return err_set(err, ERR_PROTOCOL, "pod %s: libcurl did not report the certificate of port %u",
		               server->name, endpoint.port);
	*ret_pem = TAKE(call.certificate);
	return 0;
}
