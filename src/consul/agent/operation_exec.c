/*
 * Gives orders by exec of the consul CLI. A shell is used only to read a token
 * from stdin; arguments are never part of its script.
 */
#include "consul/agent/operation_transport.h"

#include <string.h>

#include "consul/agent/query_transport.h"
#include "kube/stream/exec.h"
#include "util/mem.h"
#include "util/str.h"

#define RESPONSE_CODE "Unexpected response code: "

/* CONSUL_HTTP_TOKEN_FILE would win over the token. */
static const char with_token[] = "IFS= read -r CONSUL_HTTP_TOKEN || exit\n"
                                 "export CONSUL_HTTP_TOKEN\n"
                                 "unset CONSUL_HTTP_TOKEN_FILE\n"
                                 "exec \"$@\"\n";

/* The CLI would read an argument that begins with - as an option. */
static int add_argument(struct strv *words, struct operation_try *attempt, struct err *err)
{
	const char *flag = attempt->row->flag, *argument = attempt->argument;

	if (!flag || !*argument)
		return 0;
	if (str_has_control(argument) || (!*flag && *argument == '-')) {
		_cleanup_free_ char *shown = str_visible(argument, OPERATION_SHOWN_BYTES);

		attempt->untouched = true;
		return err_set(err, ERR_INVALID, "\"%s\" cannot be passed to the consul command", shown);
	}
	strv_addf(words, "%s%s", flag, argument);
	return 0;
}

/* --------------------------------------------------------------------------------- errors of the CLI */

/* "…: Unexpected response code: 500 (WORDS)": the agent's answer. */
static bool take_response(struct operation_try *attempt, const char *words, struct err *err)
{
	const char *code = strstr(words, RESPONSE_CODE);
	_cleanup_free_ char *inner = NULL, *trimmed = NULL;
	const char *open, *close;
	long status = 0;

	if (!code)
		return false;
	for (code += strlen(RESPONSE_CODE); *code >= '0' && *code <= '9' && status < 1000; code++)
		status = status * 10 + (*code - '0');
	open = strchr(code, '(');
	close = open ? strrchr(open, ')') : NULL;
	inner = close ? xstrndup(open + 1, (size_t)(close - open - 1)) : xstrdup(code);
	trimmed = str_one_line(inner, strlen(inner));
	operation_refused(attempt, status, trimmed, err);
	return true;
}

/* "Put "http://127.0.0.1:8500/…": EOF": the CLI cannot talk to the agent, or the agent has ended. */
static int take_connection(struct operation_try *attempt, const char *words, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(words, OPERATION_SHOWN_BYTES);

	err_set(err, ERR_UNREACHABLE, "the consul command on %s: %s", attempt->server->name, shown);
	return strstr(words, "dial ") ? operation_not_sent(attempt, err) : -1;
}

static int take_failure(struct operation_try *attempt, int exit_code, const char *words, struct err *err)
{
	const char *name = attempt->server->name;

	if (exit_code > 128)
		return err_set(err, ERR_PROTOCOL, "the consul command on %s was killed (exit code %d)", name,
		               exit_code);
	if (strstr(words, "flag provided but not defined") || str_starts_with(words, "Usage:"))
		return operation_unknown(attempt, err);
	if (exit_code == 126 || exit_code == 127) {
		attempt->untouched = true;
		return err_set(err, ERR_FAILED, "the container of %s has no consul command", name);
	}
	if (take_response(attempt, words, err))
		return -1;
	if (strstr(words, "http://") || strstr(words, "https://") || strstr(words, "dial "))
		return take_connection(attempt, words, err);
	return operation_refused(attempt, 0, words, err);
}

static int take_outcome(struct operation_try *attempt, struct kube_exec *exec, struct err *err)
{
	const struct buf *text = exec->error_output.len > 0 ? &exec->error_output : &exec->output;
	_cleanup_free_ char *words = NULL;

	if (exec->exit_code != 0) {
		words = str_one_line(buf_text(text), text->len);
		return take_failure(attempt, exec->exit_code, words, err);
	}
	attempt->answer = exec->output;
	exec->output = (struct buf)BUF_INIT(KUBE_EXEC_OUTPUT_MAX);
	return 0;
}

/* ---------------------------------------------------------------------------------------- errors of exec */

/*
 * Messages of the container runtime, the kubelet and the API server for a command that was not started. Other errors
 * may mean that a connection broke while the command ran.
 */
static bool was_not_started(const struct err *cause)
{
	static const char *const words[] = { "executable file",         "no such file or directory",
		                             "OCI runtime exec failed", "container not found",
		                             "is in CONTAINER_",        "container is not running",
		                             "stopped container",       "error dialing backend" };

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strcasestr(cause->message, words[i]))
			return true;
	return false;
}

/*
 * The command did not end normally. It did not start if the upgrade was refused (FORBIDDEN, NOT_FOUND) or the runtime
 * could not start it; for a timeout, exec's message says so.
 */
static int take_exec_error(struct operation_try *attempt, struct err *cause, struct err *err)
{
	bool not_begun = cause->kind == ERR_FORBIDDEN || cause->kind == ERR_UNAUTHORIZED ||
	                 cause->kind == ERR_NOT_FOUND || (cause->kind == ERR_FAILED && was_not_started(cause)) ||
	                 (cause->kind == ERR_TIMEOUT && strstr(cause->message, "to start the command"));

	if (cause->kind == ERR_FAILED && !not_begun)
		cause->kind = ERR_PROTOCOL;
	err_move(err, cause);
	return not_begun ? operation_not_sent(attempt, err) : -1;
}

/* If the command is missing, sh reports that as its exit code; if sh is missing, exec fails. */
static void add_shell(struct strv *words)
{
	strv_add(words, "sh");
	strv_add(words, "-c");
	strv_add(words, with_token);
	strv_add(words, "sh");
}

/* Variables that the command needs and the container lacks. */
static void add_environment(const struct server *server, struct strv *words)
{
	_cleanup_strv_ struct strv environment = STRV_INIT;

	agent_cli_environment(&server->agent, server->pod.ip, &environment);
	if (environment.count > 0)
		strv_add(words, "env");
	for (size_t i = 0; i < environment.count; i++)
		strv_add(words, environment.items[i]);
}

int operation_by_exec(struct operation_try *attempt, struct err *err)
{
	const struct server *server = attempt->server;
	_cleanup_buf_ struct buf input = { .max = BUF_TEXT_MAX, .secret = true };
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_(kube_exec_release) struct kube_exec exec = KUBE_EXEC_INIT;

	if (attempt->token) {
		add_shell(&words);
		buf_adds(&input, attempt->token);
		buf_addc(&input, '\n');
	}
	add_environment(server, &words);
	for (const char *const *word = attempt->row->command; *word; word++)
		strv_add(&words, *word);
	if (add_argument(&words, attempt, err) < 0)
		return -1;
	exec = kube_exec_in(&server->pod, server->container, (const char *const *)words.items);
	exec.input = input.data;
	exec.input_length = input.len;
	if (kube_exec_perform(attempt->client, &exec, 1, attempt->deadline_ms, err) < 0)
		return -1;
	return err_is_set(&exec.err) ? take_exec_error(attempt, &exec.err, err) : take_outcome(attempt, &exec, err);
}
