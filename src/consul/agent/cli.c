#include "consul/agent/cli.h"

#include <stdlib.h>

#include "util/mem.h"
#include "util/str.h"

/*
 * This script runs a command with an ACL token and input. The first line of stdin is the token, or is empty. The
 * command's input follows, and $0 is its length in bytes ("none" for no input). The script needs the length because
 * stdin is never closed. If there is a token, the script unsets CONSUL_HTTP_TOKEN_FILE, because the consul CLI would
 * prefer that file to CONSUL_HTTP_TOKEN.
 */
static const char with_input[] = "IFS= read -r t || exit\n"
                                 "[ -z \"$t\" ] || { export CONSUL_HTTP_TOKEN=\"$t\"; unset CONSUL_HTTP_TOKEN_FILE; }\n"
                                 "unset t\n"
                                 "if [ \"$0\" = none ]; then exec \"$@\"; fi\n"
                                 "head -c \"$0\" | \"$@\"\n";

/*
 * This script reads an ACL token from stdin, and takes NAME=VALUE variables as arguments. It writes `export` commands
 * for the resulting environment to a private temporary file, and prints the file's path.
 */
static const char keep_environment[] = "IFS= read -r t || exit\n"
                                       "[ -z \"$t\" ] || export CONSUL_HTTP_TOKEN=\"$t\"\n"
                                       "unset t\n"
                                       "for e; do export \"$e\"; done\n"
                                       "umask 077 && f=$(mktemp) && export -p >\"$f\" && printf %s \"$f\"\n";

static struct pod_command command_with_input(const struct server *server, const char *token, const struct buf *input)
{
	_cleanup_free_ char *length = input ? xasprintf("%zu", input->len) : xstrdup("none");
	struct pod_command command = pod_program(server, "sh", "-c", with_input, length, NULL);

	buf_addf(&command.input, "%s\n", token ? token : "");
	if (input && buf_add(&command.input, buf_text(input), input->len) < 0)
		abort();
	command.purpose = "passing an ACL token or input";
	return command;
}

struct pod_command cli_command(const struct server *server, const char *token, const char *const *arguments,
                               const struct buf *input)
{
	struct pod_command command = { .server = server, .purpose = "the consul command", .exit_code = -1 };
	_cleanup_strv_ struct strv environment = STRV_INIT;

	if (token || input)
		command = command_with_input(server, token, input);
	agent_cli_environment(&server->agent, server->pod.ip, &environment);
	if (environment.count > 0)
		strv_add(&command.words, "env");
	strv_add_all(&command.words, &environment);
	strv_add(&command.words, "consul");
	for (; *arguments; arguments++)
		strv_add(&command.words, *arguments);
	return command;
}

int cli_write_environment(struct kube_client *client, const struct server *server, const struct access *access,
                          int64_t deadline_ms, char **ret_path, struct err *err)
{
	const char *token = access_token(access);
	_cleanup_pod_command_ struct pod_command command = pod_script(server, keep_environment, NULL);

	agent_cli_environment(&server->agent, server->pod.ip, &command.words);
	buf_addf(&command.input, "%s\n", token ? token : "");
	command.purpose = "a shell";
	if (pod_run(client, &command, deadline_ms, err) < 0)
		return -1;
	if (command.exit_code != 0)
		return err_set(err, ERR_FAILED, "cannot write a file in pod %s: %s", server->name, command.last_error);
	*ret_path = xstrdup(buf_text(&command.output));
	return 0;
}

void cli_remove_environment(struct kube_client *client, const struct server *server, const char *path,
                            int64_t deadline_ms)
{
	_cleanup_pod_command_ struct pod_command command = pod_program(server, "rm", "-f", path, NULL);
	_cleanup_err_ struct err ignored = ERR_INIT;
	int status = pod_run(client, &command, deadline_ms, &ignored);

	(void)status;
}
