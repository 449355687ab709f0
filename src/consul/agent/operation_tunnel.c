/* Gives orders by tunnel, through the agent's HTTP API. */
#include "consul/agent/operation_transport.h"

#include <inttypes.h>
#include <string.h>

#include "consul/agent/query_transport.h"
#include "kube/stream/tunnel.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * Requested before the order: if this fails, nothing was changed for sure. Every agent answers it at once, without a
 * leader and for any token.
 */
#define KNOCK_PATH "/v1/status/leader"

/* One tunnel, and the request in it. */
struct session {
	struct operation_try *attempt;
	struct kube_tunnel *tunnel;
	struct kube_tunnel_call call;
	struct buf path;
	char *body;
};

static void session_open(struct session *session, struct operation_try *attempt)
{
	const struct server *server = attempt->server;
	struct kube_tunnel_options options =
	    agent_tunnel_options(&server->pod, agent_endpoint_of(&server->agent), attempt->token);

	*session = (struct session){ .attempt = attempt, .call = KUBE_TUNNEL_CALL_INIT, .path = BUF_TEXT };
	session->tunnel = kube_tunnel_open(attempt->client, &options);
}

static void session_close(struct session *session)
{
	kube_tunnel_free(session->tunnel);
	kube_tunnel_call_release(&session->call);
	buf_release(&session->path);
	free(session->body);
}

/* Sends session->path and body; the answer is in session->call. Fails if it is missing or incomplete. */
static int request(struct session *session, enum kube_method method, struct err *err)
{
	kube_tunnel_call_release(&session->call);
	session->call = (struct kube_tunnel_call)KUBE_TUNNEL_CALL_INIT;
	session->call.method = method;
	session->call.path = buf_text(&session->path);
	session->call.body = session->body;
	if (kube_tunnel_perform(session->tunnel, &session->call, session->attempt->deadline_ms, err) == 0)
		return 0;
	if (err->kind == ERR_NOT_FOUND) /* from Kubernetes: the pod is gone */
		err->kind = ERR_UNREACHABLE;
	return -1;
}

static char *answer_words(const struct session *session)
{
	return str_one_line(buf_text(&session->call.body_out), session->call.body_out.len);
}

/* ---------------------------------------------------------------------------------- before the order */

static void set_path(struct session *session)
{
	const struct operation_row *row = session->attempt->row;

	buf_clear(&session->path);
	buf_adds(&session->path, row->path);
	if (!row->before || !*session->attempt->argument)
		return;
	buf_adds(&session->path, row->before);
	buf_add_url(&session->path, session->attempt->argument);
	buf_adds(&session->path, row->after ? row->after : "");
}

static int knock(struct session *session, struct err *err)
{
	struct operation_try *attempt = session->attempt;
	const char *name = attempt->server->name;

	buf_clear(&session->path);
	buf_adds(&session->path, KNOCK_PATH);
	if (request(session, KUBE_GET, err) < 0)
		return operation_not_sent(attempt, err);
	if (session->call.http_status != 200 || *buf_text(&session->call.body_out) != '"') {
		_cleanup_free_ char *words = answer_words(session), *shown = str_visible(words, OPERATION_SHOWN_BYTES);

		err_set(err, ERR_UNREACHABLE, "Consul on %s answers %s with %ld: %s", name, KNOCK_PATH,
		        session->call.http_status, shown);
		return operation_not_sent(attempt, err);
	}
	if (clock_left_ms(attempt->deadline_ms, clock_monotonic_ms()) < OPERATION_SEND_MS) {
		err_set(err, ERR_TIMEOUT, "pod %s: no time was left after reaching Consul", name);
		return operation_not_sent(attempt, err);
	}
	return 0;
}

/* Sets the body to the changed settings, and adds their index to the path. *ret_changes is false if nothing changes. */
static int edit(struct session *session, bool *ret_changes, struct err *err)
{
	struct operation_try *attempt = session->attempt;
	int64_t index;

	if (request(session, KUBE_GET, err) < 0)
		return operation_not_sent(attempt, err);
	if (session->call.http_status != 200) {
		_cleanup_free_ char *words = answer_words(session);

		return operation_refused(attempt, session->call.http_status, words, err);
	}
	if (attempt->row->edit(buf_text(&session->call.body_out), session->call.body_out.len, attempt->argument,
	                       &session->body, &index, err) < 0)
		return err->kind == ERR_NOT_FOUND ? err_wrap(err, "Consul on %s", attempt->server->name)
		                                  : err_wrap(err, "%s %s", attempt->server->name, attempt->row->path);
	*ret_changes = session->body != NULL;
	buf_addf(&session->path, "?cas=%" PRId64, index);
	return 0;
}

/* ------------------------------------------------------------------------------------------- the order */

static int give(struct session *session, struct err *err)
{
	struct operation_try *attempt = session->attempt;
	const struct operation_row *row = attempt->row;
	_cleanup_free_ char *words = NULL;
	bool changes = true;

	if (row->method != KUBE_GET && knock(session, err) < 0)
		return -1;
	set_path(session);
	if (row->edit && edit(session, &changes, err) < 0)
		return -1;
	if (!changes)
		return 0;
	if (request(session, row->method, err) < 0)
		return -1;
	words = answer_words(session);
	if (session->call.http_status != 200)
		return operation_refused(attempt, session->call.http_status, words, err);
	if (row->check && row->check(buf_text(&session->call.body_out), session->call.body_out.len, err) < 0) {
		_cleanup_free_ char *order = operation_text(attempt);

		return err_wrap(err, "Consul on %s, asked to %s", attempt->server->name, order);
	}
	attempt->answer = session->call.body_out;
	session->call.body_out = (struct buf)BUF_INIT(KUBE_TUNNEL_BODY_MAX);
	return 0;
}

int operation_by_tunnel(struct operation_try *attempt, struct err *err)
{
	struct session session;
	int status;

	session_open(&session, attempt);
	status = give(&session, err);
	session_close(&session);
	return status;
}
