/*
 * Implements `kubectl consul shell`, which opens a shell in a server's container, with the environment set up for the
 * consul CLI.
 */
#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "consul/agent/cli.h"
#include "kube/stream/terminal.h"
#include "util/mem.h"

/* In this script, $0 is the file with the environment variables. The file is deleted after it has been read. */
static const char start_shell[] = ". \"$0\"; rm -f \"$0\"\n"
                                  "[ -z \"$CONSUL_HTTP_TOKEN\" ] || unset CONSUL_HTTP_TOKEN_FILE\n"
                                  "if command -v bash >/dev/null; then exec bash; fi\n"
                                  "exec sh\n";

struct shell_options {
	const char *pod;
};

static const struct option shell_option_table[] = {
	OPTION(struct shell_options, pod, OPTION_STRING, "pod", .value_name = "POD", .complete = COMPLETE_SERVER,
	       .help = "Server pod in which to open the shell. Defaults to the leader."),
	{ 0 },
};

static int open_shell(const struct cmd_context *context, struct consul_cluster *cluster, const struct server *server,
                      int *ret_exit_code, struct err *err)
{
	_cleanup_free_ char *file = NULL;
	const char *argv[] = { "sh", "-c", start_shell, NULL, NULL };
	struct kube_terminal_options options = {
		.namespace_name = server->pod.namespace_name,
		.pod = server->name,
		.container = server->container->name,
		.argv = argv,
		.fd = context->input_fd,
		.resized_fd = live_resizes(),
	};
	int status;

	if (cli_write_environment(cluster->client, server, &cluster->access,
	                          cluster_deadline(cluster, REQUEST_REQUIRED), &file, err) < 0)
		return -1;
	argv[3] = file;
	fprintf(context->messages, "Opening a shell in %s, with `consul` configured. Type `exit` to quit.\n",
	        server->name);
	fflush(context->messages);
	status = kube_terminal_run(cluster->client, &options, ret_exit_code, err);
	if (status < 0)
		cli_remove_environment(cluster->client, server, file, cluster_deadline(cluster, REQUEST_VERDICT));
	return status;
}

static int run_shell(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct shell_options *options = context->options;
	struct consul_cluster *cluster = NULL;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;

	if (!cmd_environment_term(context->environment, context->input_fd).is_tty || !context->output_term.is_tty) {
		err_set(err, ERR_USAGE, "a shell requires a terminal");
		return err_hint(err, "to run a single consul command without a terminal, use the `exec` command");
	}
	if (connect_open(context, &cluster, err) < 0 ||
	    connect_server(context, SERVER_FOR_USER(options->pod), &state, &server, err) < 0)
		return -1;
	return open_shell(context, cluster, server, ret_exit_code, err);
}

const struct command cmd_shell = {
	.name = "shell",
	.group = "Access, Debugging and Backup Commands",
	.summary = "Open a shell in a server",
	.also = "sh bash attach",
	.options = shell_option_table,
	.options_size = sizeof(struct shell_options),
	.run = run_shell,
};
