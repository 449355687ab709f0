#include "consul/agent/cli.h"

#include <string.h>

#include "consul/agent/exec_error.h"
#include "consul/agent/query_transport.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * The first line of stdin is the token, or empty. $0 is the number of bytes that follow, because stdin does not end.
 * The CLI would prefer the token file to the token.
 */
static const char with_input[] = "IFS= read -r t || exit\n"
                                 "[ -z \"$t\" ] || { export CONSUL_HTTP_TOKEN=\"$t\"; unset CONSUL_HTTP_TOKEN_FILE; }\n"
                                 "unset t\n"
                                 "if [ \"$0\" = none ]; then exec \"$@\"; fi\n"
                                 "head -c \"$0\" | \"$@\"\n";

/* Writes a file that exports the token of stdin and the variables in the arguments, and prints its path. */
static const char keep_environment[] = "IFS= read -r t || exit\n"
                                       "[ -z \"$t\" ] || export CONSUL_HTTP_TOKEN=\"$t\"\n"
                                       "unset t\n"
                                       "for e; do export \"$e\"; done\n"
                                       "umask 077 && f=$(mktemp) && export -p >\"$f\" && printf %s \"$f\"\n";

/* Adds the token's line, and the input. */
static int add_input(const char *token, const struct cli_call *call, struct buf *input, struct err *err)
{
	buf_adds(input, token ? token : "");
	buf_addc(input, '\n');
	if (!call->input || buf_add(input, call->input, call->input_length) == 0)
		return 0;
	return err_set(err, ERR_TOO_LARGE, "the command's input has more than %zu bytes", input->max);
}

static void add_command(const struct server *server, const struct cli_call *call, bool by_shell, struct strv *words)
{
	_cleanup_strv_ struct strv environment = STRV_INIT;

	if (by_shell) {
		strv_add(words, "sh");
		strv_add(words, "-c");
		strv_add(words, with_input);
		if (call->input)
			strv_addf(words, "%zu", call->input_length);
		else
			strv_add(words, "none");
	}
	agent_cli_environment(&server->agent, server->pod.ip, &environment);
	if (environment.count > 0)
		strv_add(words, "env");
	for (size_t i = 0; i < environment.count; i++)
		strv_add(words, environment.items[i]);
	strv_add(words, "consul");
	for (const char *const *argument = call->arguments; *argument; argument++)
		strv_add(words, *argument);
}

int cli_run(struct kube_client *client, const struct server *server, const struct access *access, struct cli_call *call,
            int64_t deadline_ms, struct err *err)
{
	const char *token = access_token(access);
	_cleanup_buf_ struct buf input = { .max = KUBE_EXEC_OUTPUT_MAX + BUF_TEXT_MAX, .secret = true };
	_cleanup_strv_ struct strv words = STRV_INIT;
	bool by_shell = token || call->input;
	struct kube_exec exec;
	int status;

	if (by_shell && add_input(token, call, &input, err) < 0)
		return -1;
	add_command(server, call, by_shell, &words);
	exec = kube_exec_in(&server->pod, server->container, (const char *const *)words.items);
	exec.sink = call->sink;
	exec.sink_context = call->sink_context;
	if (by_shell) {
		exec.input = input.data;
		exec.input_length = input.len;
	}
	status = kube_exec_perform(client, &exec, 1, deadline_ms, err);
	if (status == 0 && err_is_set(&exec.err))
		status = exec_error_set(client, server, by_shell ? "an ACL token or an input" : "the consul command",
		                        &exec.err, err);
	call->exit_code = exec.exit_code;
	call->error_output = exec.error_output;
	exec.error_output = (struct buf)BUF_INIT(KUBE_EXEC_OUTPUT_MAX);
	kube_exec_release(&exec);
	return status;
}

int cli_write_environment(struct kube_client *client, const struct server *server, const struct access *access,
                          int64_t deadline_ms, char **ret_path, struct err *err)
{
	const struct cli_call nothing = CLI_CALL_INIT;
	_cleanup_buf_ struct buf input = { .max = BUF_TEXT_MAX, .secret = true };
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_(kube_exec_release) struct kube_exec exec = KUBE_EXEC_INIT;

	strv_add(&words, "sh");
	strv_add(&words, "-c");
	strv_add(&words, keep_environment);
	strv_add(&words, "sh");
	agent_cli_environment(&server->agent, server->pod.ip, &words);
	if (add_input(access_token(access), &nothing, &input, err) < 0)
		return -1;
	exec = kube_exec_in(&server->pod, server->container, (const char *const *)words.items);
	exec.input = input.data;
	exec.input_length = input.len;
	if (kube_exec_perform(client, &exec, 1, deadline_ms, err) < 0)
		return -1;
	if (err_is_set(&exec.err))
		return exec_error_set(client, server, "a shell", &exec.err, err);
	if (exec.exit_code != 0) {
		_cleanup_free_ char *said = exec_error_last_line(buf_text(&exec.error_output), exec.error_output.len);

		return err_set(err, ERR_FAILED, "cannot write a file in pod %s: %s", server->name, said);
	}
	*ret_path = xstrdup(buf_text(&exec.output));
	return 0;
}

void cli_remove_environment(struct kube_client *client, const struct server *server, const char *path,
                            int64_t deadline_ms)
{
	const char *const words[] = { "rm", "-f", path, NULL };
	struct kube_exec exec = kube_exec_in(&server->pod, server->container, words);
	_cleanup_err_ struct err ignored = ERR_INIT;
	int status = kube_exec_perform(client, &exec, 1, deadline_ms, &ignored);

	(void)status;
	kube_exec_release(&exec);
}
