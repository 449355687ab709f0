#include "consul/agent/operation.h"

#include <inttypes.h>
#include <string.h>

#include "consul/agent/cli.h"
#include "consul/agent/http.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define AUTOPILOT_PATH "/v1/operator/autopilot/configuration"
#define PEER_PATH      "/v1/operator/raft/peer"

/* Describes one operation: its HTTP API request, its CLI command, and the ACL permission that it requires. */
struct operation_row {
	const char *what; /* The verb that follows "refuses to" in errors, such as "force-leave". */
	/*
	 * The text that error messages show for an empty argument, such as "another server". NULL if an empty argument
	 * is not allowed.
	 */
	const char *any_server;
	const char *right; /* The required ACL permission. */

	enum kube_method method;
	const char *path;
	const char *before; /* The text before the argument in the URL ("?id="), or NULL if the URL has no argument. */
	const char *after;  /* The text after the argument in the URL, or NULL. */

	const char *command[5]; /* The words after "consul", NULL-terminated. */
	const char *flag;       /* The prefix of the CLI argument ("-id=" or ""), or NULL if there is no argument. */
	bool takes_number;      /* The argument must be a whole number. */

	/*
	 * If this function is set, the operation is a read-modify-write, and the argument is not part of the URL. A GET
	 * request reads the current settings, and this function applies the argument to them. The result is written
	 * back with check-and-set (?cas).
	 */
	int (*edit)(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
	            struct err *err);
	/*
	 * Checks a response with status 200. ERR_PROTOCOL means that the outcome is unknown. If check is NULL, status
	 * 200 means success.
	 */
	int (*check)(const char *text, size_t length, struct err *err);
};

/* Holds the state of one attempt to send an operation. */
struct attempt {
	/* These inputs are borrowed. */
	struct kube_client *client;
	const struct server *server;
	const char *token; /* The ACL token (secret), or NULL. */
	const struct operation_row *row;
	const char *argument;
	int64_t deadline_ms;
	struct kube_tunnel *tunnel; /* Set only while the tunnel is being tried. */
	/* The remaining fields are outputs. */
	enum agent_via via; /* The transport that was used last. */
	long http_status;
	struct buf answer; /* The response body, or the output of the CLI. */
	bool untouched;    /* The attempt failed without any effect, so the other transport may be tried. */
};

static const struct operation_row rows[] = {
	[OPERATION_JOIN] = {
	    .what = "join",
	    .right = "agent:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/join",
	    .before = "/",
	    .command = { "join" },
	    .flag = "",
	},
	[OPERATION_LEAVE] = {
	    .what = "leave",
	    .right = "agent:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/leave",
	    .command = { "leave" },
	},
	[OPERATION_RELOAD] = {
	    .what = "reload",
	    .right = "agent:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/reload",
	    .command = { "reload" },
	},
	[OPERATION_FORCE_LEAVE] = {
	    .what = "force-leave",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/force-leave",
	    .before = "/",
	    .command = { "force-leave" },
	    .flag = "",
	},
	[OPERATION_PRUNE] = {
	    .what = "force-leave and prune",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = "/v1/agent/force-leave",
	    .before = "/",
	    .after = "?prune",
	    .command = { "force-leave", "-prune" },
	    .flag = "",
	},
	[OPERATION_REMOVE_PEER_ID] = {
	    .what = "remove the raft peer with the ID",
	    .right = "operator:write",
	    .method = KUBE_DELETE,
	    .path = PEER_PATH,
	    .before = "?id=",
	    .command = { "operator", "raft", "remove-peer" },
	    .flag = "-id=",
	},
	[OPERATION_REMOVE_PEER_ADDRESS] = {
	    .what = "remove the raft peer with the address",
	    .right = "operator:write",
	    .method = KUBE_DELETE,
	    .path = PEER_PATH,
	    .before = "?address=",
	    .command = { "operator", "raft", "remove-peer" },
	    .flag = "-address=",
	},
	[OPERATION_TRANSFER_LEADER] = {
	    .what = "transfer leadership to",
	    .any_server = "another server",
	    .right = "operator:write",
	    .method = KUBE_POST,
	    .path = "/v1/operator/raft/transfer-leader",
	    .before = "?id=",
	    .command = { "operator", "raft", "transfer-leader" },
	    .flag = "-id=",
	    .check = operation_check_transferred,
	},
	[OPERATION_MIN_QUORUM] = {
	    .what = "set min_quorum to",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = AUTOPILOT_PATH,
	    .command = { "operator", "autopilot", "set-config" },
	    .flag = "-min-quorum=",
	    .takes_number = true,
	    .edit = operation_edit_min_quorum,
	    .check = operation_check_changed,
	},
	[OPERATION_STABILIZATION] = {
	    .what = "set server_stabilization_time to",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = AUTOPILOT_PATH,
	    .command = { "operator", "autopilot", "set-config" },
	    .flag = "-server-stabilization-time=",
	    .edit = operation_edit_stabilization,
	    .check = operation_check_changed,
	},
	[OPERATION_STOP_MIGRATION] = {
	    .what = "set disable_upgrade_migration to",
	    .right = "operator:write",
	    .method = KUBE_PUT,
	    .path = AUTOPILOT_PATH,
	    .command = { "operator", "autopilot", "set-config" },
	    .flag = "-disable-upgrade-migration=",
	    .takes_number = true,
	    .edit = operation_edit_migration,
	    .check = operation_check_changed,
	},
};

/* This request only reads, but it is sent like an operation, through a tunnel or exec. */
static const struct operation_row get_autopilot = {
	.what = "read autopilot's settings",
	.right = "operator:read",
	.method = KUBE_GET,
	.path = AUTOPILOT_PATH,
	.command = { "operator", "autopilot", "get-config" },
};

/* -------------------------------------------------------------------------------------------- errors */

/*
 * Sets attempt->untouched for an attempt that failed before the operation was sent. ERR_TIMEOUT, ERR_NOT_FOUND and
 * ERR_PROTOCOL become ERR_UNREACHABLE, because callers would mistake them for the result of the operation itself.
 */
static int not_sent(struct attempt *attempt, struct err *err)
{
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	attempt->untouched = true;
	if (err->kind == ERR_TIMEOUT || err->kind == ERR_NOT_FOUND || err->kind == ERR_PROTOCOL)
		err->kind = ERR_UNREACHABLE;
	return -1;
}

/* Returns a printable description of the operation, such as "force-leave consul-7". */
static char *describe(const struct attempt *attempt)
{
	const struct operation_row *row = attempt->row;
	_cleanup_free_ char *shown = str_visible(attempt->argument, AGENT_SHOWN_BYTES);
	const char *argument = *shown || !row->any_server ? shown : row->any_server;

	return xasprintf("%s%s%s", row->what, *argument ? " " : "", argument);
}

static int fail_as_unsupported(const struct attempt *attempt, struct err *err)
{
	_cleanup_free_ char *order = describe(attempt);

	return err_set(err, ERR_NOT_FOUND,
	               "Consul on %s cannot %s: this version of Consul does not support the operation",
	               attempt->server->name, order);
}

/*
 * Returns the error kind for an error message from Consul, whose errors have no codes. These messages are identical
 * from Consul 0.8 to 1.22. The first match is used.
 */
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

/*
 * Sets err for an operation that Consul refused. words is Consul's message as one line, and may be "". http_status is 0
 * if it is unknown.
 */
static int fail_as_refused(struct attempt *attempt, long http_status, const char *words, struct err *err)
{
	_cleanup_free_ char *order = describe(attempt), *shown = str_visible(words, AGENT_SHOWN_BYTES);
	enum err_kind kind = meaning_of(http_status, words);
	const char *name = attempt->server->name;

	if (http_status == 404 && kind != ERR_NOT_FOUND)
		return fail_as_unsupported(attempt, err);
	if (kind == ERR_FORBIDDEN) {
		attempt->untouched = true;
		return err_set(err, kind, "Consul on %s refuses to %s: %s (the ACL token needs %s)", name, order,
		               *shown ? shown : "permission denied", attempt->row->right);
	}
	return err_set(err, kind, "Consul on %s refuses to %s: %s", name, order,
	               *shown ? shown : "no reason was given");
}

/* ----------------------------------------------------------------------------------------- by tunnel */

/* Sends one request and stores the response in attempt->answer. Fails if the response is missing or incomplete. */
static int request(struct attempt *attempt, enum kube_method method, const char *path, const char *body,
                   struct err *err)
{
	struct kube_tunnel_call call = KUBE_TUNNEL_CALL_INIT;
	int status;

	call.method = method;
	call.path = path;
	call.body = body;
	status = kube_tunnel_perform(attempt->tunnel, &call, attempt->deadline_ms, err);
	buf_release(&attempt->answer);
	attempt->answer = call.body_out;
	attempt->http_status = call.http_status;
	err_release(&call.err);
	if (status < 0 && err->kind == ERR_NOT_FOUND) /* This error is from Kubernetes: the pod was deleted. */
		err->kind = ERR_UNREACHABLE;
	return status;
}

static char *answer_words(const struct attempt *attempt)
{
	return str_one_line(buf_text(&attempt->answer), attempt->answer.len);
}

static int check_status(struct attempt *attempt, struct err *err)
{
	_cleanup_free_ char *words = answer_words(attempt);

	return attempt->http_status == 200 ? 0 : fail_as_refused(attempt, attempt->http_status, words, err);
}

/*
 * Tests the tunnel with a harmless request before the operation is sent. If this request fails, it is certain that
 * nothing was changed.
 */
static int check_tunnel(struct attempt *attempt, struct err *err)
{
	const char *name = attempt->server->name;

	if (request(attempt, KUBE_GET, AGENT_ANY_PATH, NULL, err) < 0)
		return -1;
	if (attempt->http_status != 200 || *buf_text(&attempt->answer) != '"') {
		_cleanup_free_ char *words = answer_words(attempt), *shown = str_visible(words, AGENT_SHOWN_BYTES);

		return err_set(err, ERR_UNREACHABLE, "Consul on %s responded to %s with HTTP %ld: %s", name,
		               AGENT_ANY_PATH, attempt->http_status, shown);
	}
	if (clock_left_ms(attempt->deadline_ms, clock_monotonic_ms()) < OPERATION_SEND_MS)
		return err_set(err, ERR_TIMEOUT,
		               "pod %s: reached Consul, but too little time was left to send the request", name);
	return 0;
}

static void add_path(const struct attempt *attempt, struct buf *path)
{
	const struct operation_row *row = attempt->row;

	buf_adds(path, row->path);
	if (!row->before || !*attempt->argument)
		return;
	buf_adds(path, row->before);
	buf_add_url(path, attempt->argument);
	buf_adds(path, row->after ? row->after : "");
}

/*
 * Reads autopilot's current settings, and appends "?cas=" and their ModifyIndex to `path`. *ret_body receives the
 * changed settings, or NULL if nothing changes.
 */
static int edit(struct attempt *attempt, struct buf *path, char **ret_body, struct err *err)
{
	const struct buf *settings = &attempt->answer;
	int64_t index;

	if (request(attempt, KUBE_GET, buf_text(path), NULL, err) < 0)
		return not_sent(attempt, err);
	if (check_status(attempt, err) < 0)
		return -1;
	if (attempt->row->edit(buf_text(settings), settings->len, attempt->argument, ret_body, &index, err) < 0)
		return err->kind == ERR_NOT_FOUND ? err_wrap(err, "Consul on %s", attempt->server->name)
		                                  : err_wrap(err, "%s %s", attempt->server->name, attempt->row->path);
	buf_addf(path, "?cas=%" PRId64, index);
	return 0;
}

static int send_requests(struct attempt *attempt, struct err *err)
{
	const struct operation_row *row = attempt->row;
	_cleanup_buf_ struct buf path = BUF_TEXT;
	_cleanup_free_ char *body = NULL;

	if (row->method != KUBE_GET && check_tunnel(attempt, err) < 0)
		return not_sent(attempt, err);
	add_path(attempt, &path);
	if (row->edit && edit(attempt, &path, &body, err) < 0)
		return -1;
	if (row->edit && !body)
		return 0;
	if (request(attempt, row->method, buf_text(&path), body, err) < 0 || check_status(attempt, err) < 0)
		return -1;
	if (row->check && row->check(buf_text(&attempt->answer), attempt->answer.len, err) < 0) {
		_cleanup_free_ char *order = describe(attempt);

		return err_wrap(err, "Consul on %s, request to %s", attempt->server->name, order);
	}
	return 0;
}

static int send_by_tunnel(struct attempt *attempt, struct err *err)
{
	const struct server *server = attempt->server;
	const struct kube_tunnel_options options =
	    agent_tunnel_options(&server->pod, agent_endpoint_of(&server->agent), attempt->token);
	int status;

	attempt->tunnel = kube_tunnel_open(attempt->client, &options);
	status = send_requests(attempt, err);
	kube_tunnel_free(TAKE(attempt->tunnel));
	return status;
}

/* ------------------------------------------------------------------------------------------- by exec */

/*
 * Appends the operation's argument to words. Rejects a plain argument that starts with "-", because the CLI would treat
 * it as an option.
 */
static int add_argument(struct strv *words, struct attempt *attempt, struct err *err)
{
	const char *flag = attempt->row->flag, *argument = attempt->argument;

	if (!flag || !*argument)
		return 0;
	if (str_has_control(argument) || (!*flag && *argument == '-')) {
		_cleanup_free_ char *shown = str_visible(argument, AGENT_SHOWN_BYTES);

		attempt->untouched = true;
		return err_set(err, ERR_INVALID,
		               "\"%s\" cannot be passed to the consul command, because it contains a control character "
		               "or starts with \"-\"",
		               shown);
	}
	strv_addf(words, "%s%s", flag, argument);
	return 0;
}

/*
 * Sets err and returns true if the CLI's message quotes a response from the agent: "…: Unexpected response code: 500
 * (WORDS)".
 */
static bool take_response(struct attempt *attempt, const char *words, struct err *err)
{
	_cleanup_free_ char *inner = NULL, *trimmed = NULL;
	const long status = cli_http_status(words, &inner);

	if (status == 0)
		return false;
	trimmed = str_one_line(inner, strlen(inner));
	fail_as_refused(attempt, status, trimmed, err);
	return true;
}

/*
 * Handles a connection error such as "Put "http://127.0.0.1:8500/…": EOF". Either the CLI cannot connect to the agent,
 * or the agent has exited.
 */
static int take_connection(struct attempt *attempt, const char *words, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(words, AGENT_SHOWN_BYTES);

	err_set(err, ERR_UNREACHABLE, "the consul command on %s: %s", attempt->server->name, shown);
	return strstr(words, "dial ") ? not_sent(attempt, err) : -1;
}

static int take_failure(struct attempt *attempt, int exit_code, const char *words, struct err *err)
{
	const char *name = attempt->server->name;

	if (exit_code > 128)
		return err_set(err, ERR_PROTOCOL, "the consul command on %s was killed (exit code %d)", name,
		               exit_code);
	if (strstr(words, "flag provided but not defined") || str_starts_with(words, "Usage:"))
		return fail_as_unsupported(attempt, err);
	if (exit_code == 126 || exit_code == 127) {
		attempt->untouched = true;
		return err_set(err, ERR_FAILED, "the container of %s has no consul command", name);
	}
	if (take_response(attempt, words, err))
		return -1;
	if (strstr(words, "http://") || strstr(words, "https://") || strstr(words, "dial "))
		return take_connection(attempt, words, err);
	return fail_as_refused(attempt, 0, words, err);
}

/*
 * Returns whether cause is a message with which the container runtime, the kubelet or the API server reports that a
 * command was not started. Other errors may mean that a connection broke while the command was running.
 */
static bool was_not_started(const struct err *cause)
{
	static const char *const words[] = {
		"executable file",     "no such file or directory", "OCI runtime exec failed",
		"container not found", "is in CONTAINER_",          "container is not running",
		"stopped container",   "error dialing backend",     NULL
	};

	return str_has_any_nocase(cause->message, words);
}

/*
 * Handles a command that did not exit normally, and determines whether the command was started at all. It was not
 * started if the API server rejected the exec request (ERR_FORBIDDEN, ERR_UNAUTHORIZED, ERR_NOT_FOUND), or if the
 * container runtime could not start it. After a timeout, ERR_CAUSE_NOT_STARTED shows that it was not started.
 */
static int take_exec_error(struct attempt *attempt, struct err *cause)
{
	bool not_begun = cause->kind == ERR_FORBIDDEN || cause->kind == ERR_UNAUTHORIZED ||
	                 cause->kind == ERR_NOT_FOUND || (cause->kind == ERR_FAILED && was_not_started(cause)) ||
	                 cause->cause == ERR_CAUSE_NOT_STARTED;

	if (cause->kind == ERR_FAILED && !not_begun)
		cause->kind = ERR_PROTOCOL;
	return not_begun ? not_sent(attempt, cause) : -1;
}

static int send_by_exec(struct attempt *attempt, struct err *err)
{
	_cleanup_pod_command_ struct pod_command command =
	    cli_command(attempt->server, attempt->token, attempt->row->command, NULL);
	_cleanup_buf_ struct buf path = BUF_TEXT;

	command.purpose = NULL; /* Keep the original exec error, which shows whether the command started. */
	if (add_argument(&command.words, attempt, err) < 0)
		return -1;
	add_path(attempt, &path);
	if (cli_perform(attempt->client, &command, attempt->row->method, buf_text(&path), attempt->deadline_ms, err) <
	    0)
		return take_exec_error(attempt, err);
	if (command.exit_code != 0) {
		const struct buf *text = command.error_output.len > 0 ? &command.error_output : &command.output;
		_cleanup_free_ char *words = str_one_line(buf_text(text), text->len);

		return take_failure(attempt, command.exit_code, words, err);
	}
	buf_release(&attempt->answer);
	attempt->answer = command.output;
	command.output = (struct buf)BUF_TEXT;
	return 0;
}

/* ------------------------------------------------------------------------------------ tunnel or exec */

static int try_via(struct attempt *attempt, enum agent_via via, struct err *err)
{
	int status;

	attempt->via = via;
	attempt->untouched = false;
	status = via == VIA_EXEC ? send_by_exec(attempt, err) : send_by_tunnel(attempt, err);
	/*
	 * A GET request changes nothing, so the other transport may be tried. If there is no leader, however, the other
	 * transport would also fail.
	 */
	if (status < 0 && attempt->row->method == KUBE_GET && err->kind != ERR_INTERRUPTED &&
	    err->kind != ERR_UNAVAILABLE)
		attempt->untouched = true;
	return status;
}

/* Sends the operation through one transport, and falls back to the other if that is allowed. */
static int send_either_way(struct attempt *attempt, enum agent_via wanted, struct err *err)
{
	enum agent_via via = wanted == VIA_NONE ? attempt->server->view.via : wanted;
	_cleanup_err_ struct err first = ERR_INIT, second = ERR_INIT;

	if (via == VIA_NONE)
		via = VIA_TUNNEL;
	if (try_via(attempt, via, &first) == 0)
		return 0;
	if (wanted != VIA_NONE || !attempt->untouched ||
	    clock_left_ms(attempt->deadline_ms, clock_monotonic_ms()) < OPERATION_SEND_MS)
		return err_move(err, &first);
	if (try_via(attempt, via == VIA_EXEC ? VIA_TUNNEL : VIA_EXEC, &second) == 0 || !attempt->untouched)
		return err_move(err, &second);
	/* Both transports failed without any effect. The result has both messages, and the kind of the first error. */
	agent_errors_join(&first, via == VIA_TUNNEL ? &first : &second, via == VIA_TUNNEL ? &second : &first);
	return err_move(err, &first);
}

/*
 * Returns whether argument is safe to use in a URL path. HTTP servers normalize a path such as "a/../b", which would
 * turn it into a different request. The CLI does not escape its arguments.
 */
static bool is_plain_path(const char *argument)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;

	strv_split(&parts, argument, '/');
	for (size_t i = 0; i < parts.count; i++)
		if (!*parts.items[i] || str_equal(parts.items[i], ".") || str_equal(parts.items[i], ".."))
			return false;
	return true;
}

/* Rejects an argument that cannot be sent through either the tunnel or exec. */
static int check_argument(const struct operation_row *row, const char *argument, struct err *err)
{
	int64_t number;

	if (row->takes_number && (str_to_int64(argument, &number) < 0 || number < 0))
		return err_set(err, ERR_INVALID, "cannot %s a value that is not a whole number", row->what);
	if (row->flag && !row->any_server && !*argument)
		return err_set(err, ERR_INVALID, "cannot %s \"\": the argument is empty", row->what);
	if (str_equal(row->before, "/") && !is_plain_path(argument)) {
		_cleanup_free_ char *shown = str_visible(argument, AGENT_SHOWN_BYTES);

		return err_set(err, ERR_INVALID,
		               "cannot %s \"%s\": the name is not safe in a URL path, because it has an empty, \".\" "
		               "or \"..\" segment",
		               row->what, shown);
	}
	return 0;
}

/*
 * Sends the operation. If Consul does not know the Secret's token, retries with the recovery token, and then without a
 * token. This is needed because `deploy` creates the Secret before Consul knows the token (consul/security/acl.h), and
 * Consul refuses every request with an unknown token. The recovery token is sufficient to join and leave.
 */
static int send_by_access(struct attempt *attempt, const struct access *access, struct err *err)
{
	const char *const others[] = { access_recovery(access), NULL };
	int status = send_either_way(attempt, access_via(access), err);

	if (status == 0 || !attempt->token || access->given || err->kind != ERR_FORBIDDEN ||
	    !access_is_unknown_token(err->message))
		return status;
	for (size_t i = others[0] ? 0 : 1; status < 0 && err->kind == ERR_FORBIDDEN && i < ARRAY_SIZE(others); i++) {
		err_release(err);
		attempt->token = others[i];
		status = send_either_way(attempt, access_via(access), err);
	}
	return status;
}

int operation_send(struct kube_client *client, const struct server *server, const struct operation *order,
                   const struct access *access, int64_t deadline_ms, struct err *err)
{
	const struct operation_row *row = &rows[order->kind];
	struct attempt attempt = {
		.client = client,
		.server = server,
		.token = access_token(access),
		.row = row,
		.argument = row->flag ? order->argument : "",
		.deadline_ms = deadline_ms,
	};
	int status;

	if (agent_check_server(server, err) < 0 || check_argument(row, attempt.argument, err) < 0)
		return -1;
	status = send_by_access(&attempt, access, err);
	buf_release(&attempt.answer);
	return status;
}

int autopilot_read(struct kube_client *client, const struct server *server, const struct access *access,
                   int64_t deadline_ms, struct autopilot_state *ret_autopilot, struct err *err)
{
	struct attempt attempt = {
		.client = client,
		.server = server,
		.token = access_token(access),
		.row = &get_autopilot,
		.argument = "",
		.deadline_ms = deadline_ms,
	};
	struct err failure = ERR_INIT;

	if (agent_check_server(server, &failure) == 0 && send_by_access(&attempt, access, &failure) == 0) {
		const char *text = buf_text(&attempt.answer);
		int status = attempt.via == VIA_EXEC
		                 ? autopilot_decode_text(text, attempt.answer.len, ret_autopilot, &failure)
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
