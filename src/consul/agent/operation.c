/* The orders, and whether tunnel or exec is used. */
#include "consul/agent/operation.h"

#include <string.h>

#include "consul/agent/operation_transport.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define AUTOPILOT_PATH "/v1/operator/autopilot/configuration"
#define PEER_PATH      "/v1/operator/raft/peer"

static const struct operation_row rows[] = {
	[OPERATION_JOIN] = {
	    .what = "join",
	    .right = "agent:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/join",
	    .before = "/",
	    .command = { "consul", "join" },
	    .flag = "",
	},
	[OPERATION_LEAVE] = {
	    .what = "leave",
	    .right = "agent:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/leave",
	    .command = { "consul", "leave" },
	},
	[OPERATION_FORCE_LEAVE] = {
	    .what = "force-leave",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/force-leave",
	    .before = "/",
	    .command = { "consul", "force-leave" },
	    .flag = "",
	},
	[OPERATION_PRUNE] = {
	    .what = "force-leave and prune",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/force-leave",
	    .before = "/",
	    .after = "?prune",
	    .command = { "consul", "force-leave", "-prune" },
	    .flag = "",
	},
	[OPERATION_REMOVE_PEER_ID] = {
	    .what = "remove the raft peer with the id",
	    .right = "operator:write",
	    .method = KUBE_DELETE,
	    .path = PEER_PATH,
	    .before = "?id=",
	    .command = { "consul", "operator", "raft", "remove-peer" },
	    .flag = "-id=",
	},
	[OPERATION_REMOVE_PEER_ADDRESS] = {
	    .what = "remove the raft peer with the address",
	    .right = "operator:write",
	    .method = KUBE_DELETE,
	    .path = PEER_PATH,
	    .before = "?address=",
	    .command = { "consul", "operator", "raft", "remove-peer" },
	    .flag = "-address=",
	},
	[OPERATION_TRANSFER_LEADER] = {
	    .what = "transfer leadership to",
	    .any_server = "another server",
	    .right = "operator:write",
	    .method = KUBE_POST,
	    .path = "/v1/operator/raft/transfer-leader",
	    .before = "?id=",
	    .command = { "consul", "operator", "raft", "transfer-leader" },
	    .flag = "-id=",
	    .check = operation_check_transferred,
	},
	[OPERATION_MIN_QUORUM] = {
	    .what = "set min_quorum to",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = AUTOPILOT_PATH,
	    .command = { "consul", "operator", "autopilot", "set-config" },
	    .flag = "-min-quorum=",
	    .edit = operation_edit_min_quorum,
	    .check = operation_check_changed,
	},
	[OPERATION_STOP_MIGRATION] = {
	    .what = "set disable_upgrade_migration to",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = AUTOPILOT_PATH,
	    .command = { "consul", "operator", "autopilot", "set-config" },
	    .flag = "-disable-upgrade-migration=",
	    .edit = operation_edit_migration,
	    .check = operation_check_changed,
	},
};

/* A question, but sent in the same ways. */
static const struct operation_row get_autopilot = {
	.what = "read autopilot's settings",
	.right = "operator:read",
	.method = KUBE_GET,
	.path = AUTOPILOT_PATH,
	.command = { "consul", "operator", "autopilot", "get-config" },
};

/* -------------------------------------------------------------------------------------------- errors */

int operation_not_sent(struct operation_try *attempt, struct err *err)
{
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	attempt->untouched = true;
	if (err->kind == ERR_TIMEOUT || err->kind == ERR_NOT_FOUND || err->kind == ERR_PROTOCOL)
		err->kind = ERR_UNREACHABLE;
	return -1;
}

char *operation_text(const struct operation_try *attempt)
{
	const struct operation_row *row = attempt->row;
	_cleanup_free_ char *shown = str_visible(attempt->argument, OPERATION_SHOWN_BYTES);
	const char *argument = *shown || !row->any_server ? shown : row->any_server;

	return xasprintf("%s%s%s", row->what, *argument ? " " : "", argument);
}

int operation_unknown(const struct operation_try *attempt, struct err *err)
{
	_cleanup_free_ char *order = operation_text(attempt);

	return err_set(err, ERR_NOT_FOUND, "Consul on %s cannot %s: its version does not support that",
	               attempt->server->name, order);
}

/* Consul's errors have no codes; these messages are the same from 0.8 to 1.22. The first match counts. */
static enum err_kind meaning_of(long http_status, const char *words)
{
	static const struct {
		const char *words;
		enum err_kind kind;
	} meanings[] = {
		{ "No node found with name", ERR_NOT_FOUND },
		{ "was not found in the Raft configuration", ERR_NOT_FOUND },
		{ "Permission denied", ERR_FORBIDDEN },
		{ "ACL not found", ERR_FORBIDDEN },
		{ "could not be atomically updated", ERR_CONFLICT },
		{ "No cluster leader", ERR_UNAVAILABLE },
		{ "Raft leader not found in server lookup mapping", ERR_UNAVAILABLE },
		{ "not the leader", ERR_UNAVAILABLE },
		{ "leadership lost", ERR_UNAVAILABLE },
		{ "leadership transfer in progress", ERR_UNAVAILABLE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(meanings); i++)
		if (strstr(words, meanings[i].words))
			return meanings[i].kind;
	if (http_status == 401 || http_status == 403)
		return ERR_FORBIDDEN;
	return http_status == 429 || http_status == 503 ? ERR_UNAVAILABLE : ERR_FAILED;
}

int operation_refused(struct operation_try *attempt, long http_status, const char *words, struct err *err)
{
	_cleanup_free_ char *order = operation_text(attempt), *shown = str_visible(words, OPERATION_SHOWN_BYTES);
	enum err_kind kind = meaning_of(http_status, words);
	const char *name = attempt->server->name;

	if (http_status == 404 && kind != ERR_NOT_FOUND)
		return operation_unknown(attempt, err);
	if (kind == ERR_FORBIDDEN) {
		attempt->untouched = true;
		return err_set(err, kind, "Consul on %s refuses to %s: %s (it needs %s)", name, order,
		               *shown ? shown : "permission denied", attempt->row->right);
	}
	return err_set(err, kind, "Consul on %s refuses to %s: %s", name, order, *shown ? shown : "it gives no reason");
}

/* ------------------------------------------------------------------------------------ tunnel or exec */

static int try_via(struct operation_try *attempt, enum agent_via via, struct err *err)
{
	int status;

	attempt->untouched = false;
	status = via == VIA_EXEC ? operation_by_exec(attempt, err) : operation_by_tunnel(attempt, err);
	/* A question changes nothing. Without a leader the other way would fail, too. */
	if (status < 0 && attempt->row->method == KUBE_GET && err->kind != ERR_INTERRUPTED &&
	    err->kind != ERR_UNAVAILABLE)
		attempt->untouched = true;
	return status;
}

/* Both ways failed without effect: one err with both messages, of the first one's kind. */
static int both_failed(enum agent_via first_via, struct err *first, struct err *second, struct err *err)
{
	const struct err *tunnel = first_via == VIA_TUNNEL ? first : second;
	const struct err *exec = first_via == VIA_TUNNEL ? second : first;

	if (!str_equal(first->message, second->message)) {
		char *message = xasprintf("by tunnel: %s; by exec: %s", tunnel->message, exec->message);

		replace_string(&first->message, message);
	}
	err_release(second);
	return err_move(err, first);
}

/* *ret_via is the way that was used last. */
static int go(struct operation_try *attempt, enum agent_via wanted, enum agent_via *ret_via, struct err *err)
{
	enum agent_via via = wanted == VIA_NONE ? attempt->server->view.via : wanted;
	struct err first = ERR_INIT, second = ERR_INIT;

	if (via == VIA_NONE)
		via = VIA_TUNNEL;
	*ret_via = via;
	if (try_via(attempt, via, &first) == 0)
		return 0;
	if (wanted != VIA_NONE || !attempt->untouched ||
	    clock_left_ms(attempt->deadline_ms, clock_monotonic_ms()) < OPERATION_SEND_MS)
		return err_move(err, &first);
	*ret_via = via == VIA_EXEC ? VIA_TUNNEL : VIA_EXEC;
	if (try_via(attempt, *ret_via, &second) < 0 && attempt->untouched)
		return both_failed(via, &first, &second, err);
	err_release(&first);
	return err_move(err, &second);
}

int operation_check_server(const struct server *server, struct err *err)
{
	if (!server->has_pod)
		return err_set(err, ERR_UNREACHABLE, "%s has no pod", server->name);
	if (!server->container)
		return err_set(err, ERR_UNREACHABLE, "pod %s: cannot tell which container runs Consul", server->name);
	return 0;
}

/* Servers shorten a path like "a/../b", which then means another request. The CLI does not escape its arguments. */
static bool is_plain_path(const char *argument)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;

	strv_split(&parts, argument, '/');
	for (size_t i = 0; i < parts.count; i++)
		if (!*parts.items[i] || str_equal(parts.items[i], ".") || str_equal(parts.items[i], ".."))
			return false;
	return true;
}

/* Refuses what neither way can send. */
static int check_argument(const struct operation_row *row, const char *argument, struct err *err)
{
	int64_t number;

	if (row->edit && (str_to_int64(argument, &number) < 0 || number < 0))
		return err_set(err, ERR_INVALID, "cannot %s a value that is not a whole number", row->what);
	if (row->flag && !row->any_server && !*argument)
		return err_set(err, ERR_INVALID, "cannot %s an empty name", row->what);
	if (str_equal(row->before, "/") && !is_plain_path(argument)) {
		_cleanup_free_ char *shown = str_visible(argument, OPERATION_SHOWN_BYTES);

		return err_set(err, ERR_INVALID, "cannot %s \"%s\": that would be another path of Consul's API",
		               row->what, shown);
	}
	return 0;
}

/*
 * deploy creates the Secret before Consul knows its token (consul/security/acl.h), and Consul refuses every request
 * with an unknown token. The recovery token suffices to join and leave.
 */
static int go_by_access(struct operation_try *attempt, const struct access *access, enum agent_via *ret_via,
                        struct err *err)
{
	const char *const others[] = { access_recovery(access), NULL };
	int status = go(attempt, access_via(access), ret_via, err);

	if (status == 0 || !attempt->token || access->given || err->kind != ERR_FORBIDDEN ||
	    !access_is_unknown_token(err->message))
		return status;
	for (size_t i = others[0] ? 0 : 1; status < 0 && err->kind == ERR_FORBIDDEN && i < ARRAY_SIZE(others); i++) {
		err_release(err);
		attempt->token = others[i];
		status = go(attempt, access_via(access), ret_via, err);
	}
	return status;
}

int operation_send(struct kube_client *client, const struct server *server, const struct operation *order,
                   const struct access *access, int64_t deadline_ms, struct err *err)
{
	const struct operation_row *row = &rows[order->kind];
	struct operation_try attempt = {
		.client = client,
		.server = server,
		.token = access_token(access),
		.row = row,
		.argument = row->flag ? order->argument : "",
		.deadline_ms = deadline_ms,
	};
	enum agent_via via;
	int status;

	if (operation_check_server(server, err) < 0 || check_argument(row, attempt.argument, err) < 0)
		return -1;
	status = go_by_access(&attempt, access, &via, err);
	buf_release(&attempt.answer);
	return status;
}

int autopilot_read(struct kube_client *client, const struct server *server, const struct access *access,
                   int64_t deadline_ms, struct autopilot_state *ret_autopilot, struct err *err)
{
	struct operation_try attempt = {
		.client = client,
		.server = server,
		.token = access_token(access),
		.row = &get_autopilot,
		.argument = "",
		.deadline_ms = deadline_ms,
	};
	struct err failure = ERR_INIT;
	enum agent_via via;

	if (operation_check_server(server, &failure) == 0 && go_by_access(&attempt, access, &via, &failure) == 0) {
		const char *text = buf_text(&attempt.answer);
		int status = via == VIA_EXEC ? autopilot_decode_text(text, attempt.answer.len, ret_autopilot, &failure)
		                             : autopilot_decode_json(text, attempt.answer.len, ret_autopilot, &failure);

		if (status < 0)
			err_wrap(&failure, "%s: autopilot's settings", server->name);
	}
	buf_release(&attempt.answer);
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	err_move(&ret_autopilot->err, &failure);
	return 0;
}
